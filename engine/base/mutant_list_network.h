/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of addresses, racks, MTUs, clocks and plans. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_NETWORK_H
#define BASE_MUTANT_LIST_NETWORK_H

#define NETWORK_MUTANTS(X)                                                                         \
    X(head_hides_deferral, "a client behind NAT does not learn that its write was deferred")       \
    X(change_forgets_awaited, "a head forgets who awaits its answers when the chain changes")      \
    X(long_timeouts_count_once,                                                                    \
        "a client waits for three long timeouts before it fetches the ring")                       \
    X(ring_shuffles_writes, "a new ring changes the order of writes that wait for their session")  \
    X(removed_is_isolated, "the leader isolates a member that was removed after it was chosen")    \
    X(failed_node_leads, "a leader whose disk has failed still reports as the leader")             \
    X(moved_leader_unsought, "a learner does not look up the name of a leader that has moved")     \
    X(gaps_double_timeout, "a joiner doubles its timeout although pieces behind a lost one come")  \
    X(long_timeouts_hide_nat, "a client behind NAT waits for three timeouts, however long")        \
    X(stall_hides_nat, "a new client behind NAT learns of a late commit only at its next retry")   \
    X(head_answers_all, "a head answers clients that did not ask for it")                          \
    X(head_answers_once, "a head answers only the first of the writes that wait")                  \
    X(head_answers_for_ever, "a client asks heads to answer although tails do")                    \
    X(handle_taken_over, "an IPv6 sender gets the answers of another one with its handle")         \
    X(moved_while_heard, "a copy of a member's disk takes the place of the running member")        \
    X(replaced_leader_refused, "a node that missed the replacement of a member refuses its lead")  \
    X(replaced_candidate_refused, "a voter that missed a replacement never votes for that member") \
    X(moved_when_silent, "a silent member takes its last address back from a running one")         \
    X(address_kept, "a member that is down keeps others from its address")                         \
    X(stale_offset_proposed, "an offset that was counted against an earlier one is proposed")      \
    X(helper_without_memory, "a temporary replica is planned on a member that it does not fit")    \
    X(votes_ignore_racks, "votes go to the first members, whatever their racks are")               \
    X(path_stays_long, "a link keeps a length of packets that its path drops")                     \
    X(probe_unawaited, "a link takes a length whose probe was not acknowledged")                   \
    X(fragments_of_two_lengths,                                                                    \
        "a link that changes its length goes on in the middle of an entry")                        \
    X(jumbo_below_level, "jumbo frames are sent before the cluster has their level")               \
    X(jumbo_entries_unparked, "an early entry that is longer than a usual packet is withheld")     \
    X(wide_node_clears_all, "a client searches no other path after one that carries all")          \
    X(jumbo_for_ever, "a client keeps sending jumbo frames that do not arrive")                    \
    X(mtu_unsearched, "a client sends packets that get lost for their length again and again")     \
    X(damage_acknowledged_twice, "the last fragment of a damaged request gets two answers")        \
    X(probes_restart_ring,                                                                         \
        "each search for the MTU makes a distant client begin its first ring anew")                \
    X(relayed_to_placeholder, "a resolver's question goes to a member that has no address")        \
    X(first_probe_stays, "a client keeps the length that let its first ring through")              \
    X(pieces_unprobed, "a link does not search for its MTU although snapshots get lost")

#endif
