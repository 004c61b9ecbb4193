/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of rules that keep a call or a chain from waiting needlessly. They are a part of
 * TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_LIVENESS_H
#define BASE_MUTANT_LIST_LIVENESS_H

#define LIVENESS_MUTANTS(X)                                                                        \
    X(old_damage_spreads, "a former worker's log is suspect for older damage in another stream")   \
    X(damage_dated_early, "a lost batch is dated by a record of an earlier segment")               \
    X(orphans_ignored, "a log is believed although a damaged stream has later records of it")      \
    X(outdated_forgotten, "a log is suspect only while another stream keeps its damaged segment")  \
    X(move_in_one_batch, "no record follows the snapshot of a vnode that moved")                   \
    X(newest_retry_first, "a retry overtakes the retries that wait for the window")                \
    X(pieces_awaited_long, "a client waits as long for each piece of a ring as for a seed")

#endif
