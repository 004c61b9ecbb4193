/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of the trees of collections, and of their backups. They are a part of
 * TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_TREE_H
#define BASE_MUTANT_LIST_TREE_H

#define TREE_MUTANTS(X)                                                                            \
    X(page_values_unchecked, "C5: the lengths of a page's values are trusted")                     \
    X(tree_splits_in_halves, "C5: a queue leaves half-empty pages behind")                         \
    X(blocks_scattered, "the blocks of items that grow do not follow each other in memory")        \
    X(tree_never_merges, "C5: pages that are nearly empty stay")                                   \
    X(merge_keeps_first_name, "C5: a merged inner page keeps a first name that was not compared")  \
    X(long_value_stays, "C5: a long value outlives its element")                                   \
    X(sorted_keeps_old_score, "a new score is stored in only one of the element's two slots")      \
    X(empty_stream_forgets_id, "a stream without elements gives out old ids")                      \
    X(changes_without_removals, "a scan of changes does not say that keys were removed")           \
    X(changes_without_expired, "a scan of changes leaves out a changed key that has expired")      \
    X(items_of_any_bucket, "an account's scan of items has the keys of other buckets")             \
    X(account_sees_removals, "a scan of changes tells an account of others' removed keys")         \
    X(cursor_probes_any_item, "a cursor within another bucket's item tells that it exists")        \
    X(element_fills_list, "an element may be so long that no restore can write it")                \
    X(backup_ignores_counts,                                                                       \
        "T18: a backup counts although a transaction has committed during it")                     \
    X(backup_ignores_records, "T18: a backup counts although an END may have been missing")        \
    X(backup_trusts_silence, "T18: a partition that does not answer counts as deciding nothing")   \
    X(backup_forgets_class, "T18: the counts of a class that was removed are not missed")          \
    X(backup_mixes_histories, "a backup adds changes to keys that their chain has lost since")     \
    X(backup_changes_of_parent, "a backup takes the changes of a half for those of its parent")    \
    X(backup_keeps_removed, "a backup has keys that a later round shows as removed")               \
    X(backup_keeps_replaced, "a backup has the old value of a key beside the new one")             \
    X(backup_keeps_broken_round, "a round that lacks a partition replaces the round before")       \
    X(backup_never_pauses, "a backup lets transactions go on during its last round")               \
    X(backup_never_rewinds, "a cluster's first transaction makes a backup incomplete")             \
    X(restore_continues_evicted, "a restore writes the rest of a collection that was evicted")     \
    X(salvage_without_ends, "a backup of stopped nodes lacks the held part of a transaction")      \
    X(cursor_divides_hash, "a cursor ends between names with the same hash")                       \
    X(tree_work_unbounded, "a list may visit any number of pages")                                 \
    X(partly_never_stops, "an action with PARTLY exceeds the limits of its list")                  \
    X(remains_keep_long, "C6: the long values of remains are never freed")

#endif
