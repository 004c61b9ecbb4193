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
    X(salvage_without_ends, "a backup of stopped nodes lacks the held part of a transaction")      \
    X(cursor_divides_hash, "a cursor ends between names with the same hash")                       \
    X(tree_work_unbounded, "a list may visit any number of pages")                                 \
    X(partly_never_stops, "an action with PARTLY exceeds the limits of its list")                  \
    X(remains_keep_long, "C6: the long values of remains are never freed")

#endif
