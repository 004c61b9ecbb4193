/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of lists of actions and collections. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_ACTIONS_H
#define BASE_MUTANT_LIST_ACTIONS_H

#define ACTIONS_MUTANTS(X)                                                                         \
    X(serials_repeat, "C1: all items that one entry writes get the same serial")                   \
    X(record_without_index, "C1: a record lacks the index of its write")                           \
    X(snapshot_by_index, "C1: a snapshot orders items by their index before their version")        \
    X(scan_of_hidden, "C2: a scan shows hidden items")                                             \
    X(hidden_divided_alone, "C3: a division places a hidden item by its own key")                  \
    X(refused_list_written, "C4: the actions before a failed condition take effect")               \
    X(expect_blind, "C4: EXPECT accepts any version")                                              \
    X(list_beyond_quota, "C4: a list is written although the quota is too small")                  \
    X(list_evicts_its_keys, "C4: a list evicts keys of its own draft")                             \
    X(draft_in_any_order, "C4: items that grow are written before those that shrink")              \
    X(kept_expiry_renewed, "a PUT that keeps the expiry gives an old key its bucket's time")       \
    X(eviction_gives_up, "C4: a cache is FULL if three samples have no key that may go")           \
    X(eviction_searches_all, "C4: eviction searches all pages of a list's own collection")         \
    X(eviction_unbounded, "C4: one entry searches any number of items for keys to evict")          \
    X(buried_pages_unused, "C4: a full vnode refuses to replace a collection with pages")          \
    X(reused_pages_stay, "C4: a write counts on the pages of remains, and frees none")             \
    X(remains_are_overdue, "C6: remains count as a key that should have expired")                  \
    X(remains_hide_expiry, "C6: an expiry is overlooked while there are remains")                  \
    X(own_collection_stays, "C4: a cache is FULL if the list's own collection fills it")           \
    X(buried_pages_written, "C6: a list writes pages of a collection that it has deleted")         \
    X(remains_not_counted, "C6: a list does not count the blocks of remains")                      \
    X(pages_left_behind, "C6: a collection goes without remains")                                  \
    X(remains_cut_at_once, "C6: one entry frees all that is due")                                  \
    X(remains_wait_for_writes, "C6: the head appends no TIME entry for new remains")               \
    X(page_evicted_alone, "C6: eviction takes a page instead of its owner")

#endif
