/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The names of all planted bugs (mutant.h), and the switch. Only tests include this file.
 */
#ifndef BASE_MUTANT_LIST_H
#define BASE_MUTANT_LIST_H

#include "engine/base/mutant_list_tests.h"

/* X(name, what is wrong), by the rules of docs/internals/rules.md */
#define MUTANTS(X)                                                                                 \
    /* rule 1: one writer */                                                                       \
    X(number_skipped, "the head leaves a number out")                                              \
    X(two_writers, "any member of a chain creates entries, and clients use that")                  \
    /* rule 2: prefix */                                                                           \
    X(append_out_of_order, "a member appends whatever comes, early or not")                        \
    X(duplicate_appended, "a member appends an entry that it has")                                 \
    X(park_forgets, "entries that come early are forgotten, although the packet is acknowledged")  \
    X(park_order, "entries that come early are kept in the order in which they come")              \
    X(park_drops_first, "the first parked entry is dropped instead of appended")                   \
    X(full_packet_skips, "the entry that does not fit into a packet any more is never sent")       \
    X(released_early, "the log releases one entry more than is committed")                         \
    X(resend_released, "a lost frame of a committed entry is built again from what the log has")   \
    X(large_slot_twice, "two large entries get one place in the log")                              \
    /* rule 3: fence */                                                                            \
    X(incarnations_unchecked, "packets of members' former lives are taken")                        \
    X(epoch_unchecked, "frames of another chain epoch are taken")                                  \
    X(entry_crc_unchecked, "entries and requests are taken whatever their CRCs say")               \
    X(packet_crc_unchecked, "packets are taken whatever their CRC says")                           \
    /* rule 4: commit */                                                                           \
    X(head_commits, "the head takes for committed what it creates")                                \
    X(middle_commits, "a member in the middle commits what it appends, like a tail")               \
    X(commit_ahead, "a member takes one entry more for committed than it was told")                \
    X(commit_beyond, "a member tells its predecessor a number that it was not told")               \
    X(commit_goes_back, "a commit number that comes late counts")                                  \
    X(commit_unsent, "the middle does not pass the commit number on")                              \
    X(reply_before_commit, "the head answers a write when it created the entry")                   \
    /* rule 5: read */                                                                             \
    X(read_anywhere, "any member answers reads at once, and clients use that")                     \
    /* rule 11: exactly once */                                                                    \
    X(apply_uncommitted, "a member applies what it appended")                                      \
    X(dedupe_off, "neither the head nor applying looks for a request's first answer")              \
    X(dedupe_at_head_off, "the head makes an entry of a request that was answered")                \
    X(dedupe_at_apply_off, "a second entry of a request, which the head lets through, is applied") \
    X(in_flight_forgotten, "the head forgets which requests are in flight")                        \
    X(answer_not_kept, "the answers to requests are not remembered")                               \
    X(answer_slot_unchecked, "whatever lies in the slot of a number is its answer")                \
    X(answer_of_another, "a retry gets the answer to the session's newest request")                \
    X(stale_taken, "a request that its client does not await any more is taken")                   \
    X(window_one_more, "a session's window is taken for one larger than it is")                    \
    X(unknown_session_created, "a session that is not known is created")                           \
    X(deletes_at_tail_only, "deletes change the state of the tail alone")                          \
    /* rule 12: say what is known */                                                               \
    X(refused_although_sent, "a call that was sent ends as refused at its deadline")               \
    X(deadline_never, "calls do not end at their deadline")                                        \
    X(reply_number_unchecked, "a write's answer is matched by its place in the window alone")      \
    X(read_reply_unchecked, "a read takes the answer to an earlier one of its slot")               \
    /* links */                                                                                    \
    X(link_credit_ignored, "a link sends one packet more than its peer has room for")              \
    X(ack_bitmap_shifted, "an acknowledgement's bitmap counts from one packet too low")            \
    X(ack_bitmap_wide, "a packet at the end of the bitmap counts as received")                     \
    X(loss_forgets, "of a lost packet the first frame is not sent again")                          \
    X(timeout_forgets, "packets that time out count as arrived")                                   \
    X(resend_forgets, "a lost frame that finds no room in a packet is forgotten")                  \
    /* large values */                                                                             \
    X(part_counted_twice, "a part that comes twice counts for one that did not come")              \
    X(part_short, "the last part of a large value lacks its last bytes")                           \
    /* no amplification */                                                                         \
    X(chunk_longer, "a CHUNK is longer than what asked for it")                                    \
    X(refuse_anything, "a packet of another version is refused whatever it is")                    \
    X(ack_echo, "an acknowledgement is acknowledged")                                              \
    X(answered_by_all, "every member answers a write, not the tail alone")                         \
    /* the key-value store */                                                                      \
    X(kv_keeps_tail, "a shorter value keeps the end of the longer one before it")                  \
    X(kv_delete_keeps, "a deleted key is still there")                                             \
    X(kv_cas_blind, "compare-and-set does not compare")                                            \
    /* memory */                                                                                   \
    X(joins_beyond_memory, "a replica joins though the worker's memory is reserved for others")

/* Those of Raft, likewise for the tests that tests/mutants_of_tests.txt names. */
#define RAFT_MUTANTS(X)                                                                            \
    X(raft_vote_undurable, "a vote is spoken of before it is on disk")                             \
    X(raft_votes_twice, "a member votes for every candidate of a term")                            \
    X(raft_vote_for_shorter_log, "a member votes for one whose log lacks what it has")             \
    X(raft_minority_elects, "one vote of another member makes a leader")                           \
    X(raft_previous_unchecked, "a follower appends without looking at the term before")            \
    X(raft_ack_undurable, "a follower counts as written what it only received")                    \
    X(raft_commit_received, "a leader counts what others received, written or not")                \
    X(raft_old_term_commits, "a leader commits entries of earlier terms by counting")              \
    X(raft_commit_unmatched, "an empty append commits what was not matched")                       \
    X(raft_truncation_keeps_change, "a truncated change of the configuration stays in force")      \
    X(raft_change_at_once, "a leader changes the configuration before it committed in its term")   \
    X(raft_two_changes, "a change is proposed before the one before it is committed")              \
    X(raft_removed_waits, "a removed voter does not campaign although its removal is uncommitted") \
    X(raft_quorum_unchecked, "a leader that no majority answers leads on")                         \
    X(raft_round_from_now, "a confirmed round counts from its last answer, not from its sending")  \
    X(raft_heard_now, "who answered long ago lives now, if its packet comes now")                  \
    X(raft_leads_at_once, "a leader acts before it committed in its term")                         \
    X(raft_rivals_wait, "candidates that split the votes each wait for a whole timeout")           \
    X(raft_generations_mix, "a member takes Raft messages of another generation")                  \
    X(raft_winner_unawaited, "who has just voted for one encourages another")

#define MUTANT_NAME(name, what) MUTANT_##name,
enum mutant {
    MUTANT_NONE,
    MUTANTS(MUTANT_NAME) MUTANT_COUNT,
    RAFT_MUTANTS(MUTANT_NAME) TEST_MUTANTS(MUTANT_NAME) MUTANT_COUNT_OF_ALL
};
#undef MUTANT_NAME

/* Switches one bug on and all others off; MUTANT_NONE switches all off. Call it before the engine
 * runs. Exists only in a build with -Dmutants=true. */
void mutant_switch_on(enum mutant mutant);

#endif
