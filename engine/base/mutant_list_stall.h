/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs that stall a short chain or its repair. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_STALL_H
#define BASE_MUTANT_LIST_STALL_H

#define STALL_MUTANTS(X)                                                                           \
    X(down_source_unnamed, "a transfer from a running member that is down has no reason")          \
    X(sourceless_join_counts, "joins whose source is down keep others from beginning")             \
    X(sourceless_join_keeps_fetch, "joiners whose source is down keep others from fetching")       \
    X(held_chain_counts, "a chain that takes no joiner keeps other joins from beginning")          \
    X(unfit_join_counts, "a chain that fits no member keeps smaller ones from being repaired")     \
    X(replan_unnamed, "a join that fits since keys were deleted waits without a reason")           \
    X(empty_chain_needs_nothing, "a join begins that lacks the blocks of empty chains")            \
    X(stand_in_needs_share, "a chain stays short although a member has memory for its data")       \
    X(bucket_restarts_without_memory, "a bucket's empty chain begins on a member that is full")    \
    X(short_chain_keeps_expired, "no key expires in a chain below min_members")

#endif
