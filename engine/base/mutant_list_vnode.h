/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of engine/replication/lists, and of how clients get results. They are a part of
 * TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_VNODE_H
#define BASE_MUTANT_LIST_VNODE_H

#define VNODE_MUTANTS(X)                                                                           \
    X(holds_met_stay, "T15: a hold that refuses a request is left to the next walk")               \
    X(holds_unmet_stay, "T15: no walk looks for old holds and records")                            \
    X(young_holds_resolved, "T15: the resolver ends transactions that are under way")              \
    X(timeless_holds_are_old, "T15: a hold from before the cluster knew the time is old")          \
    X(dropped_without_void, "T6: the resolver drops a hold without asking its anchor")             \
    X(committed_dropped, "T7: the resolver drops the hold of a committed transaction")             \
    X(prepared_resolved, "T13: the resolver drops the hold of a prepared branch")                  \
    X(prepared_takes_entries, "each look at a prepared branch costs a VOID entry")                 \
    X(record_forgotten_first, "T9: the resolver removes a record before its keys are written")     \
    X(list_keys_anywhere, "a list may have keys of other partitions")                              \
    X(list_of_any_keys, "only the first key of a list must be the account's")                      \
    X(list_reads_without_right, "a list reads without the right to")                               \
    X(list_costs_one, "a list counts as one request for the rate")                                 \
    X(name_of_any_account, "T8: an account uses the name of another's transaction")                \
    X(anybody_voids, "VOID needs no admin right")                                                  \
    X(pause_takes_holds, "T18: a head takes HOLDs during a pause")                                 \
    X(list_without_ttl, "a list ignores its bucket's time to live")                                \
    X(list_never_due, "no TIME entry follows the expiry that a list has set")                      \
    X(list_full_at_once, "Q4: a list is FULL although the quota may rise")                         \
    X(lookup_dirty_by_first_key, "only the first key of a LOOKUP can be dirty")                    \
    X(held_write_keeps_number, "T11: a write is repeated under the number that got HELD")          \
    X(results_of_any_account, "C7: an account fetches the results of another")                     \
    X(results_of_one_member, "C7: a client asks only one member for results")                      \
    X(needed_results_overwritten, "C7: long reads overwrite each other's results")                 \
    X(tried_list_took_effect, "a list without effect is unknown if its results find no memory")    \
    X(lost_results_refused, "C7: a write whose results are gone counts as refused")

#endif
