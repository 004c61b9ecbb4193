/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs that the simulator does not reach soon. tests/mutants_of_tests.txt names a test
 * that detects each.
 */
#ifndef BASE_MUTANT_LIST_TESTS_H
#define BASE_MUTANT_LIST_TESTS_H

#include "engine/base/mutant_list_features.h"

#define TEST_MUTANTS(X)                                                                            \
    FEATURE_MUTANTS(X)                                                                             \
    X(member_not_asked, "clients send reads that name a member to any replica")                    \
    X(refused_is_stored, "what a service's refused command did to its record is kept")             \
    X(quota_without_the_dead, "the quota is raised to more than a member that is down can hold")   \
    X(request_incarnation_unchecked, "requests to a node's former life are taken")                 \
    X(link_classes_ignored, "entries that a peer withholds hold up others and commit numbers")     \
    X(withheld_acknowledged, "a packet that there was no room for is acknowledged")                \
    X(busy_silent, "a node that has no room says nothing")                                         \
    X(reply_incarnation_unchecked, "clients believe answers of nodes' former lives")               \
    X(resent_in_new_session, "what was sent in a lost session is sent again in the next")          \
    /* sessions that grow */                                                                       \
    X(appended_without_window, "a head appends a request for whose answer it has no window")       \
    X(window_taken_in_use, "a session loses its window while its client awaits several answers")   \
    X(window_kept_for_log, "a head defers an entry for a window that other members lend")          \
    X(window_loses_result, "a session that gets or loses a window forgets its last result")        \
    X(window_loses_mark, "a session that gets a window takes a deferred request for appended")     \
    X(deferred_stays_in_flight, "a head drops the repetitions of a request that was deferred")     \
    X(large_write_keeps_header, "a large write asks for a window after it has become the oldest")  \
    X(sessions_by_memory, "each member opens as many sessions as it has memory for")               \
    X(up_before_sessions, "a member is up although it lacks memory for the limit of sessions")     \
    X(sessions_never_shrink, "a head keeps more sessions than a member has memory for")            \
    X(joiner_gets_any_sessions, "a tail feeds a joiner that lacks memory for its sessions")        \
    X(session_ended_early, "a session that its client may still use ends for another client")      \
    X(full_sessions_awaited, "a client beyond the limit of sessions waits until its deadline")     \
    /* what writes answer */                                                                       \
    X(result_forgotten, "a repeated request is answered without its result")                       \
    X(kv_delete_blind, "a key is deleted whatever its version is")                                 \
    X(kv_add_wraps, "a sum beyond 64 bits begins again at the other end")                          \
    /* time */                                                                                     \
    X(time_goes_back, "the entries of a head go back in time with its clock")                      \
    X(one_round_suffices, "the time of day follows a round that mixes old and new clocks")         \
    X(slew_believed, "time that NTP adds to the steady clock counts as elapsed")                   \
    X(own_clock_believed, "a head goes by its own time of day")                                    \
    X(leader_clock_believed, "the leader's clock needs no confirmation after a long step")         \
    X(one_clock_suffices, "one member's time of day counts as a majority")                         \
    X(long_step_believed, "all of a long step of the steady clock counts as elapsed")              \
    X(drift_ignored, "a node stays as sure of the time without a leader")                          \
    X(margin_left_out, "a time to live begins at the earliest possible time")                      \
    X(time_follows_day, "the cluster time steps with the time of day")                             \
    X(time_by_day_alone, "a new leader takes the time of day, although members know the time")     \
    X(offset_never_changes, "the time of day is never corrected")                                  \
    X(offset_forgotten, "after a restart of all nodes, the cluster time is the time of day")       \
    X(log_stays_ahead, "a log that is ahead of the cluster time waits for it")                     \
    X(lead_forgotten, "a CLOCK entry sets the expiries' time back")                                \
    X(day_goes_back, "a service sees the time of day go back")                                     \
    X(time_base_not_given, "a snapshot does not say how its times convert")                        \
    X(expiry_before_clock, "a write gets an expiry before the vnode has the offset")               \
    X(overdue_is_read, "a key is shown for as long as no entry ends it")                           \
    X(write_without_time, "a write sees expired keys while the time is not known")                 \
    X(wait_begins_again, "each pause of the leader restarts its wait for clocks")                  \
    X(any_put_is_blind, "a service's first operation counts as a put")                             \
    X(time_fills_grant, "the cluster time may begin at the limit of a GRANT")                      \
    X(future_grant_taken, "a GRANT that was sent after a step began counts")                       \
    X(cleared_keeps_time, "a cleared vnode keeps the time of its last entry")                      \
    X(pause_loses_delay, "each pause of the leader loses the network's delay")                     \
    X(time_not_given, "a snapshot does not say how late it is")                                    \
    X(time_never_added, "where nobody writes, no time passes")                                     \
    X(due_forgotten, "a member that gets a snapshot does not know when keys end")                  \
    X(due_by_clock, "a member takes a key for ended before an entry says so")                      \
    X(due_is_clean, "a key that an uncommitted entry ends is answered at once")                    \
    X(due_in_any_order, "members end keys in different orders")                                    \
    /* quotas */                                                                                   \
    X(kv_split_loses, "keys that go to a new segment of the index are lost")                       \
    X(kv_shrunk_refuses, "a vnode above its quota refuses to replace a value by one as long")      \
    X(raise_ignores_loans, "the equal share rises into memory that a chain has borrowed")          \
    X(lent_before_lowered, "a quota rises before the lenders' heads have confirmed lower ones")    \
    X(lent_by_head_alone, "a quota rises although only the head's worker has memory for it")       \
    X(usage_of_any_epoch, "a head's report from an earlier ring confirms a lower quota")           \
    X(new_leader_lends_blindly, "a new leader takes all quotas for confirmed")                     \
    X(outgrown_counts_as_lowered, "a chain that uses more than its lower quota confirms it")       \
    X(outgrown_stays_uncovered, "a chain that uses more than its lower quota gets no higher one")  \
    X(lenders_ask_in_turn, "crowded chains take memory from each other without end")               \
    X(even_use_borrows, "chains borrow although all are equally full")                             \
    X(borrower_takes_all, "a chain borrows more than half of a worker")                            \
    X(borrower_holds_share_up, "the equal share cannot fall below what a borrower uses")           \
    X(joiner_finds_no_lender, "no quota falls for a joiner that has borrowed memory")              \
    X(reset_ignores_loans, "a chain that begins again takes memory that others have borrowed")     \
    X(short_chain_keeps_clock, "a chain that is too short for writes takes no CLOCK entry")        \
    X(stand_in_of_any_rack, "a stand-in shares a rack with its chain although it need not")        \
    X(stand_ins_uncounted, "the stand-ins of one command exceed a member's capacity")              \
    X(stand_in_dropped, "a stand-in is dropped before it has the data")                            \
    X(short_chain_insists, "a replica stays missing although another member has memory for it")    \
    X(refused_join_untold, "the status does not say that a replica fits no member")                \
    X(join_ignores_use, "a chain joins a worker that has no memory for its data")                  \
    X(loans_never_end, "a chain keeps its own quota when that of its class is enough")             \
    X(loan_ends_during_join, "a loan ends while a joiner may still use it")                        \
    X(class_ignores_use, "a new bucket gets memory that a borrower uses")                          \
    X(class_before_use_is_known, "a new leader admits a bucket before heads have reported")        \
    X(class_counted_by_blocks, "a small bucket is refused for replicas that it would not get")     \
    X(resize_ignores_use, "a bucket gets memory that a borrower uses")                             \
    X(never_capped, "the leader does not say that a quota cannot rise")                            \
    X(full_before_the_leader, "a write is FULL although its partition could get more memory")      \
    X(deferred_by_ring, "each member decides by its ring whether a write is FULL or BUSY")         \
    X(waits_for_leader_for_ever, "without a leader, a write that lacks memory never ends")         \
    X(limit_at_once, "a head has another quota as soon as its ring says so")                       \
    X(limit_repeated, "a head appends a quota although one is not committed yet")                  \
    X(limit_beyond_memory, "a head appends a quota that its worker has no memory for")             \
    X(class_unread, "a frame of any class is taken for one of class 0")                            \
    X(class_twice, "the same class is made twice")                                                 \
    X(evicts_the_first, "eviction takes the first key that a member finds in its index")           \
    X(evicts_the_written, "a key may be evicted to make room for its own new value")               \
    X(evicts_at_once, "a member evicts as soon as its ring says so")                               \
    X(shrinks_without_evicting, "a vnode that is to evict no more keeps what its quota lacks")     \
    X(evicted_is_clean, "a key is read at once that an entry under way may evict")                 \
    X(eviction_mixed, "a bucket that evicts shares partitions with one that does not")             \
    X(evicts_expiring_first, "a vnode that is to evict by age takes keys with an expiry first")    \
    X(eviction_order_not_given, "a snapshot does not say that the vnode evicts by age")            \
    X(eviction_order_below_level, "a cluster of level 0 makes a class for a refused bucket")       \
    X(eviction_order_mixed, "buckets that share memory get different orders of eviction")          \
    X(record_put_in_place, "the store overwrites a record without asking its service")             \
    X(frozen_put_in_place, "a put overwrites a value that a snapshot needs")                       \
    X(expiring_put_in_place, "a put in a burst frees no expired keys, but one alone does")         \
    X(expiries_overlooked, "small puts never look for expired keys")                               \
    X(due_by_cluster_time, "a put in a burst compares expiries with the cluster time")             \
    X(due_floor_stays, "a new expiry that is the earliest frees its key late")                     \
    X(due_outlives_put, "a key that was overwritten still expires at its former time")             \
    X(due_match_skipped, "a home bucket that wins a match again does not play the next one")       \
    X(moved_put_in_place, "a put overwrites an item that an earlier entry of its burst has freed") \
    X(service_mistaken, "the key-value store executes the writes of a bucket with a service")      \
    X(service_not_asked, "a bucket is made although a member lacks its service")                   \
    X(earlier_raise_forgotten, "a new class takes memory that a LIMITS entry on its way needs")    \
    X(class_begins_beyond_memory,                                                                  \
        "vnodes of a new class are there before others have lower quotas")                         \
    X(class_without_memory, "a class is made for which members have no memory")                    \
    X(ring_pieces_overtaken, "a client's pieces of a ring are gone when the next ring is there")   \
    X(fetch_held_for_memory, "a joiner keeps others from joining while it waits for memory")       \
    X(failed_join_at_once, "a joiner that cannot restore a snapshot asks again at once")           \
    X(joiner_before_full_log, "a new joiner gets the vnode that a full log needs a snapshot of")   \
    X(kept_despite_failed_join, "outdated data stays although a snapshot found no memory")         \
    X(late_vnode_unscanned, "a vnode that waited for memory never gets its first quota")           \
    X(joiners_take_all_slots, "joiners leave a full log no slot for its snapshot")                 \
    X(short_kept_despite_failure,                                                                  \
        "data of short chains stays although a snapshot found no memory")                          \
    X(full_forgotten_between_scans, "a worker with many vnodes reports its full disk too seldom")  \
    X(fetch_counts_as_stuck, "a tail repeats its entries each second while its joiner fetches")    \
    X(fetch_begins_with_gap, "entries that a joiner ignored come again only after its snapshot")   \
    X(fetch_keeps_gap, "a joiner that dropped fragments withholds the entries behind them")        \
    X(snapshot_not_declined, "a joiner that failed leaves its snapshot at the tail")               \
    X(withholding_is_a_pause, "a repeated acknowledgement does not restore a link's credit")       \
    X(compaction_forgets, "moving entries does not tell the index where they went")                \
    X(late_ack_frees_credit, "a peer that works off its queue gets the whole credit on top")       \
    X(late_ack_frees_nothing, "a link whose probes were lost idles until its next timeout")        \
    X(repeated_ack_finds_loss, "packets that a peer withholds are sent again without a pause")     \
    X(dropped_joiner_fetches, "a joiner that was dropped, and keeps its data, goes on fetching")   \
    X(datagram_on_dead_link, "frames that no link repeats are sent to peers that are gone")        \
    X(writes_sent_on_twice, "a head that has stopped serving answers its open writes again")       \
    X(withheld_in_silence, "a worker that withholds a packet sends no acknowledgement")            \
    X(whole_credit_after_timeout, "each timeout sends a whole credit of packets again")            \
    X(credit_for_all_peers, "peers that are no neighbours in any chain get a share of the credit") \
    X(window_never_shrinks, "loss and marks leave a congestion window as it is")                   \
    X(window_never_grows, "a congestion window stays as small as it once was")                     \
    X(silence_shrinks_window, "each timeout of a silent peer shrinks the window")                  \
    X(each_loss_shrinks_window, "the losses of one round trip shrink a link's window each")        \
    X(late_counts_as_lost, "packets that were only late shrink a link's window for good")          \
    X(link_ignores_marks, "a link does not slow down for ECN marks")                               \
    X(client_ignores_marks, "a client does not slow down for ECN marks")                           \
    X(client_ignores_loss, "a client does not slow down for timeouts")                             \
    X(retry_queues_again, "a retry waits behind all calls that wait for the window")               \
    X(fetch_ignores_loss, "a joiner requests as many pieces after a loss as before")               \
    X(fetches_take_no_turns, "each fetch of a worker has the whole share of time")                 \
    X(long_fetch_below_level, "a joiner requests more pieces than an older tail sends")            \
    X(round_trip_ignored, "joins, SYNC and read index requests assume a short path")               \
    X(returns_only_if_near, "a member that was down stays down if its round trip is long")         \
    X(long_pieces_unlimited, "a client keeps a worker busy with long pieces of a scan")            \
    X(commits_never_wait, "each step sends its commit indexes in a packet of their own")           \
    X(commits_fill_window, "commit indexes wait while the head's window fills")                    \
    X(commits_hold_credit, "commit indexes wait while the predecessor has no credit")              \
    X(opening_waits_for_commit, "the head learns late that a session is open")                     \
    X(reads_wait_for_commits, "commit indexes wait although reads need them")                      \
    X(credit_for_absent_members, "a worker keeps credit for members that might be added")          \
    X(fetch_kept_without_memory, "a joiner keeps its fetch after it lost its share of memory")     \
    X(joiners_block_others, "a joiner waits for memory that it has")                               \
    X(joins_before_said, "a member joins before it said on which workers it has data")             \
    X(kept_beside_joiner, "a worker keeps data that another worker of its node gets anew")         \
    X(class_divided_evenly, "each member gets as many vnodes of a class, whatever memory it has")  \
    X(memory_class_written, "vnodes of a class in memory are written to the disk")                 \
    X(limit_not_given, "a snapshot does not say which quota the vnode has")                        \
    X(limit_of_later, "a snapshot gives the quota of entries that come behind it")                 \
    /* chains that change, and reads on all members */                                             \
    X(dirty_last_only, "only the last uncommitted entry makes its key dirty")                      \
    X(dirty_answered, "a key that is not clean is answered without asking the tail")               \
    X(word_unsettled, "a tail gives its word before it settled")                                   \
    X(word_without_lease, "a tail gives its word without a lease")                                 \
    X(lease_ignored, "reads are answered without a lease")                                         \
    X(lease_epoch_ignored, "a lease counts whatever the worker's ring is")                         \
    X(stopped_shown_up, "the status shows a stopped member as up until its lease ends")            \
    X(stop_unheard, "the leader does not take out who says that it is about to stop")              \
    X(stop_of_another_incarnation, "a restarted member's stop counts for its former incarnation")  \
    X(stop_leaves_one, "who stops leaves a chain even to a single other member")                   \
    X(stop_forgets, "who stops gives up what it has on disk")                                      \
    X(gave_up_reads, "who gave a chain up goes on answering reads of it")                          \
    X(read_down_counted, "a read goes down the chain past a joiner that is counted")               \
    X(link_forgotten_unanswered, "what came on a link is not acknowledged before another has it")  \
    X(link_outlives_worker, "a link goes on to a worker that its member does not have any more")   \
    X(link_given_away, "a chain's new successor may get the link of its new predecessor")          \
    X(suffix_kept, "a joiner keeps entries that the chain does not have")                          \
    X(delta_base_unchecked, "a joiner's state counts as one of this history, whatever it is")      \
    X(delta_mended_blindly, "what a delta that broke off brought counts as of this history")       \
    X(removals_forgotten, "who comes back with its state does not hear of removed keys")           \
    X(ack_unwhole, "a joiner acknowledges a snapshot before it is whole")                          \
    X(report_unready, "a tail reports a joiner before it is open and settled")                     \
    X(report_unheard, "a tail reports a joiner that it has not heard, or that lacks something")    \
    X(joiner_not_counted, "a tail does not wait for a joiner that it reported")                    \
    X(gate_open, "a promoted joiner acts as the tail at once")                                     \
    X(synced_ignored, "after a change, what the successor lacks is not sent")                      \
    /* members come and go: control */                                                             \
    X(last_member_removed, "a chain shrinks although none of those who stay is up")                \
    X(step_epoch_unchecked, "a step from a chain epoch that is gone counts")                       \
    X(control_incarnations_unchecked, "what members' former lives say to control counts")          \
    X(reset_of_any_epoch, "an operator's word about a lost chain meets the one that followed it")  \
    X(facts_of_any_epoch, "what was said in another chain epoch counts for the present one")       \
    X(lease_clock_leaps, "a leader whose clock leaps takes leases for ended")                      \
    X(lease_leader_hurries, "a new leader does not wait for leases that others granted")           \
    X(lease_without_round, "a leader grants without hearing a majority first")                     \
    X(lease_to_doomed, "a leader grants to one whom an entry of its log removes")                  \
    X(lease_not_awaited, "a member is removed before its lease has ended")                         \
    X(lease_clock_back, "a lease is kept although the clock went back")                            \
    X(lease_from_grant, "a member counts its lease from when it is granted")                       \
    X(lease_own_length, "a new leader waits only for leases of the length that it grants itself")  \
    X(lease_beyond_own, "a member takes a longer lease than the cluster state says it does")       \
    X(isolated_leaves_last, "a member out of reach of data leaves chains that nobody else serves") \
    X(isolated_by_one, "whom one member does not hear goes, however many that one accuses")        \
    X(isolated_by_net, "members go one by one although it is the network that is broken")          \
    X(silent_to_itself, "a member that was added again does not hear itself, and stays isolated")  \
    X(isolated_swings, "a member returns once it is heard, however often it was isolated")         \
    X(isolated_with_lease, "a member out of reach of data is removed before its lease has ended")  \
    X(disks_not_compared, "a member goes for a slow disk although all disks are as slow")          \
    X(isolated_last, "a member goes for its disk although its chains cannot do without it")        \
    X(slow_disk_leads, "a member goes on leading although its disk hangs")                         \
    X(slow_disk_returns, "a member gets its chains back although its disk is as slow as before")   \
    X(restarts_forgiven, "a member that goes down again and again gets its chains at once")        \
    X(moved_unproven, "a member is believed at another address whatever disk it shows")            \
    X(slow_disk_keeps_out, "a member stays isolated for a disk that its chains do not wait for")   \
    X(slow_disks_take_turns, "whose disk is slowest at a look is to go, whoever was before")       \
    X(full_disk_slow, "a disk without space counts as one that hangs")                             \
    X(drained_dies_early, "a member that held no chain any more when it stopped has to wait")      \
    X(slow_disk_never_needed, "a member stays isolated though writes are refused without it")      \
    X(second_copy_waits, "a member waits for its chains although only one other has their data")   \
    X(place_taken, "who takes a member's place is not looked at")                                  \
    X(forced_vote_for_shorter_log, "a forced election is won without the newest log")              \
    X(recovery_without_votes, "a forced election does not wait for the survivors' votes")          \
    X(forced_voter_campaigns, "a survivor campaigns before it has the winner's snapshot")          \
    X(recovery_takes_fenced, "a forced election takes in a node that an earlier one left out")     \
    X(recovery_of_applied, "a forced election drops the entries that are not known as committed")  \
    X(forced_snapshot_unwritten, "the snapshot of a forced election does not reach the disk")      \
    X(recovery_keeps_epoch, "a forced election skips no epochs")                                   \
    X(recovery_keeps_ids, "a forced election skips no ids of buckets and accounts")                \
    X(lost_member_stays_up, "an empty node that was up before a forced election gets no state")    \
    X(silent_peer_fenced, "a lost node that does not run is reported as running with old data")    \
    X(recovery_keeps_versions, "a forced election skips no versions")                              \
    X(recovery_safe_until_now, "the report calls all writes up to the survey safe")                \
    X(recovery_of_any_report, "a command for an earlier report begins a forced election")          \
    X(recovered_cluster_ignored, "a client never returns to a cluster that was recovered")         \
    X(members_rise_despite_down, "the limit of members rises while a member is down")              \
    X(few_members_admitted, "a node without memory for the limit of members is taken up")          \
    X(revision_despite_down, "a service's revision rises while a member is down")                  \
    X(revision_not_given, "a snapshot lacks the revision of its service")                          \
    X(older_revision_serves, "a node serves although it lacks the revision in force")              \
    X(other_revision_is_up, "a member is up although it acts as another revision")                 \
    X(leader_takes_forced_voter, "a leader takes up a node that has voted in a forced election")   \
    X(fenced_node_serves, "a node that a forced election left out goes on serving")                \
    X(generation_zero, "every new cluster has generation 0")                                       \
    X(generation_alone, "a first voter begins a generation although another cannot")               \
    X(generation_unchecked, "a node of another generation is taken in")                            \
    X(older_history_taken, "a node of an older release is taken in with unknown state")            \
    X(unknown_disks_mix, "without generations, nodes mix that know nothing of each other")         \
    X(foreign_dismisses, "a node of another history is told that it is no member")                 \
    X(forms_although_never, "empty voters form a cluster in spite of form: never")                 \
    X(removed_asks_as_member, "who was removed tells others the epoch that it knew")               \
    X(last_drained_first, "who was drained first is not safe to stop once another is drained")     \
    X(removal_goes_on, "who is added again while it is removed is removed all the same")           \
    X(seconds_alike, "the heads of a lost member all go to the same one")                          \
    X(seconds_turn_for_ever, "chains are turned although that does not balance their successors")  \
    X(later_command_skipped, "a member skips a command that its release does not know")            \
    X(command_above_level, "a leader proposes a command above the cluster's level")                \
    X(first_level_of_leader,                                                                       \
        "a new cluster begins at its leader's level, whatever others support")                     \
    X(operation_above_level, "a head accepts an operation above its ring's level")                 \
    X(level_despite_down, "the level rises while a member is down")                                \
    X(level_despite_older, "the level rises above that of a member")                               \
    X(level_keeps_epochs, "chains keep their epochs when the level rises")                         \
    X(published_unlocked, "a ring is published before the data directory has its level")           \
    X(unlocked_stays, "chains wait for ever for a member that cannot record the level")            \
    X(directory_above_level, "a release opens a data directory above its own level")               \
    X(meaning_by_ring, "a member takes a new meaning from its ring, not from an entry")            \
    X(older_admitted, "a member accepts a node below the cluster's level")                         \
    X(older_peer_stays, "a peer that was accepted stays when the level rises above its own")       \
    X(old_request_refused, "a request of level 0 is answered with UPGRADE")                        \
    X(client_above_level, "a client sends a request above its ring's level")                       \
    X(plan_committed_unseen, "a commit carries out another plan than the operator saw")            \
    X(plan_acts_early, "a member that a plan adds gets replicas before the commit")                \
    X(plan_of_today, "a plan shows the chains without the staged changes")                         \
    X(plan_made_anew, "while a committed plan is carried out, another one takes its place")        \
    X(pause_ignored, "a joiner goes on fetching while transfers are paused")                       \
    X(pause_shortens, "a member leaves a chain of N to join it again while transfers are paused")  \
    X(count_ignored, "the leader starts more transfers than the operator's limits allow")          \
    X(bandwidth_ignored, "a joiner fetches more than the operator's limit allows")                 \
    X(stall_unnamed, "a transfer that waits for memory or for other transfers names no reason")    \
    X(queue_unnamed, "a transfer that waits for a limit names no reason")                          \
    X(long_snapshot_dropped, "a joiner that falls behind loses what it has fetched")               \
    X(snapshot_awaits_disk, "a tail withholds entries while its joiner writes a snapshot to disk") \
    X(plan_lost_before_quota, "a committed plan is replaced while the quota has yet to fall")      \
    X(refused_steps_forgotten, "steps that Raft refused during a hand-over are not planned again") \
    X(plan_shows_any_order,                                                                        \
        "a plan shows an order of a chain that the leader will not bring about")                   \
    X(dismissed_unasked, "a member believes anybody that it was removed")                          \
    X(voters_as_at_first, "a cluster that grows goes on with its first voters alone")              \
    X(voters_even, "one more member votes, although no other can follow it")                       \
    X(vote_taken_for_nobody, "a voter that is away loses its vote though nobody can have it")      \
    X(vote_left_to_the_dead, "a voter goes though one that is left may have died a moment ago")    \
    X(vote_taken_from_the_last, "one that is away loses its vote though the others are too few")   \
    X(stops_with_majority, "a member is said to be safe to stop though its vote is needed")        \
    X(transfer_target_leaves, "a leader that is to go hands over to another that is to go")        \
    X(chain_left_to_the_dead, "a member leaves its chain to who may have died a moment ago")       \
    X(mates_unasked, "a chain is left to a member that was not asked whether it still runs")       \
    X(late_packet_revives, "what a dead member said counts for what it says now")                  \
    X(former_self_counts, "a leader that restarted takes itself for who it was")                   \
    X(plan_capacity_ignored, "a plan gives a member what it has no room for")                      \
    X(plan_moves_more, "a plan moves more replicas than it must")                                  \
    X(quota_without_spare,                                                                         \
        "a member that holds all it can has no memory for a replica that moves")                   \
    X(quota_while_moving, "the quota is raised while members still hold more than fits under it")  \
    X(quota_below_used, "the quota is lowered below what a vnode holds")                           \
    X(quota_flutters, "the quota follows each small change")                                       \
    /* members come and go: clients */                                                             \
    X(unknown_is_logged, "a head logs operations that its service does not know")                  \
    X(refusals_hide_timeouts, "a client whose calls are refused never searches the path's MTU")    \
    X(late_ring_dropped, "a client far from its nodes never gets a newer ring")                    \
    X(late_pieces_hurried, "a distant client gives up a long ring after its first piece")          \
    X(ring_pause_kept, "a new ring is fetched late since fetches before the last were in vain")    \
    X(ring_older_taken, "a client takes a ring older than the one it has")                         \
    X(moved_renumbered, "a write in flight gets another number when its head changes")             \
    X(read_tail_anywhere, "a read of level tail goes to any member")                               \
    X(read_numbers_restart, "a client's next life numbers its reads like its last")                \
    X(session_of_anybody, "who guesses a session's number writes in it")                           \
    X(session_ended_in_use, "where no session is free, one that is in use is ended")               \
    X(sessions_to_come_uncounted, "heads do not count sessions that are in the log only")          \
    X(bucket_ttl_ignored, "keys of a bucket never end by themselves")                              \
    X(kept_expiry_without_ttl, "a new key that is to keep its expiry gets none in a bucket")       \
    X(settled_renumbered, "an unknown write is settled under another number")                      \
    X(settled_unawaited, "a client says that it no longer awaits a write that it settles")         \
    X(settling_takes_all_slots, "unknown writes may take all slots for large values")              \
    X(settling_keeps_slot, "an unknown write keeps its slot for as long as it takes")              \
    X(new_cluster_ignored, "a client never follows a cluster that was created again")              \
    X(new_cluster_unproven, "an old ring of a removed node passes for a new cluster")              \
    X(new_cluster_at_once, "a stray new cluster draws clients away from one that answers")         \
    X(idle_counts_as_silence, "a cluster counts as silent while nobody asks it")                   \
    X(refused_ring_skips_node, "after a refused ring, a client skips the next node")               \
    X(old_cluster_again, "a survivor of the former cluster draws a client back")                   \
    X(bucket_numbers_kept, "a bucket's number names another bucket in a new cluster")              \
    X(count_from_zero, "the counts of all senders begin alike")                                    \
    X(count_begins_anywhere, "a signature may begin with a packet's magic number")                 \
    X(ring_asked_at_length,                                                                        \
        "a client that heard nobody asks for the ring with long packets alone")                    \
    /* the log on disk */                                                                          \
    X(disk_synced_ignored, "recovery does not believe what later batches say was synced")          \
    X(disk_torn_always, "a damaged batch at the end of a log is cut off")                          \
    X(disk_torn_never, "a write that a crash cut short counts as damage")                          \
    X(disk_old_end_torn, "batches that an older segment lacks at its end are cut off")             \
    X(disk_cut_comes_back, "what was cut counts again, though a newer segment took its numbers")   \
    X(disk_batch_anywhere, "a batch counts wherever in its segment it lies")                       \
    X(disk_synced_overstated, "a batch says of those under way that they are synced")              \
    X(disk_segment_hurries, "a segment begins while batches before it are under way")              \
    X(disk_buffer_reused, "a batch is built in memory that the disk still reads")                  \
    X(disk_gap_synced, "a synced batch counts for those before it")                                \
    X(mirror_first_counts, "a batch counts once one of two copies has it")                         \
    X(mirror_failed_goes_on, "a copy that lacks a batch is written on like the other")             \
    X(mirror_empty_believed, "a copy without a batch says that none was written")                  \
    X(store_state_once, "a batch does not begin with term and vote")                               \
    X(store_prunes_entries, "segments go whose entries no snapshot stands for")                    \
    X(store_prunes_pieces, "segments go in which the newest snapshot begins")                      \
    X(store_removes_unsaid, "segments go before the log says that nobody needs them")              \
    X(store_unproven_counts, "a member speaks for what only one copy of its log has")              \
    X(idle_not_renewed, "where nothing is decided a log is not written anew")                      \
    X(store_persisted_early, "a persist counts before its batch is synced")                        \
    X(store_commit_first, "a snapshot is whole before its pieces are written")                     \
    X(store_replaced_restored, "entries are restored that were replaced later")                    \
    X(store_beginning_unmissed, "a log may lack its first segments without a snapshot")            \
    /* rule 4, durability disk, and section 5 */                                                   \
    X(last_batch_unconfirmed, "nothing on disk says that the last batch was there")                \
    X(unsynced_is_durable, "a member reports unsynced entries as durable")                         \
    X(predecessor_unsynced, "the tail commits without its predecessors' disks")                    \
    X(joiner_unsynced, "a joiner acknowledges what its disk has not synced")                       \
    X(journal_void_ignored, "a late completion marks a newer entry of that number durable")        \
    X(cut_unwritten, "the disk is not told that the log was cut")                                  \
    X(released_unwritten, "the log forgets entries that the disk still has to get")                \
    X(snapshot_without_suffix, "what is not committed is not written again behind a snapshot")     \
    X(cut_unread, "a cut of the log is not replayed")                                              \
    X(anew_goes_on, "what was written of a new state is read as if it followed the old one")       \
    X(cut_end_forgotten, "a second crash hides that the end of the log was cut")                   \
    X(anew_hides_damage,                                                                           \
        "a log counts as whole although a lost batch may have ended its snapshot")                 \
    X(late_heartbeat_votes, "a heartbeat that was overtaken votes on the time of day")             \
    X(lost_snapshot_unmissed, "a member whose only snapshot is damaged says it had none")          \
    X(bucket_forgotten_early, "a removed bucket is forgotten before all heads cleared it")         \
    X(removed_keys_stay, "the keys of a bucket that was removed take up memory for ever")          \
    X(removed_bucket_serves, "a head takes writes for a bucket that was removed")                  \
    X(scan_of_ended, "a scan has keys whose time is over")                                         \
    X(scan_place_halved, "a piece of a scan ends although keys of its last place are missing")     \
    X(scan_sum_constant, "parts of a scan's long answer are put together whatever they have")      \
    X(scan_skips, "a scan leaves out every other home bucket")                                     \
    X(frozen_scan_of_another, "a frozen scan whose snapshot is gone goes on in another")           \
    X(frozen_scan_of_now, "a frozen scan gets what was written after its moment")                  \
    X(scans_do_not_yield, "a joiner's snapshot breaks for the sake of a scan's")                   \
    /* restored records */                                                                         \
    X(raise_ignored, "what is restored gets versions that the backup may have had")                \
    X(raise_not_given, "joiners do not get by how much versions were raised")                      \
    X(delta_over_raise, "a joiner builds on a state from before versions were raised")             \
    X(buckets_share_keys, "the same key in two buckets is one")                                    \
    X(bucket_id_again, "a new bucket gets the id of one that was there")                           \
    X(answer_uncut, "a retry is told less of a service's answer than the first attempt")           \
    X(target_keeps_replicas, "the plan does not notice another number of replicas")                \
    X(replicas_fall_early,                                                                         \
        "a class loses a replica while a chain has a joiner or a member too many")                 \
    X(replicas_without_memory, "a class gets more replicas than the nodes have memory for")        \
    X(settings_while_waiting, "settings change while a partition waits for a log")                 \
    X(settings_of_others,                                                                          \
        "a change of one bucket silently changes those that share its partitions")                 \
    X(disk_without_logs, "a class moves to disk although a member keeps no logs")                  \
    X(leader_without_logs, "a node without logs leads a cluster whose data is on disk")            \
    X(prepared_by_successor, "a node that restarted reports a stage for its former incarnation")   \
    X(logs_count_unawaited, "chains restart from logs that commits have not waited for")           \
    X(first_snapshots_awaited,                                                                     \
        "writes wait for the first snapshots of a class that moves to disk")                       \
    X(prepared_unsynced, "a member reports a stage as prepared before its disk has synced")        \
    X(logged_behind_base, "a log counts that lacks entries which were committed in memory")        \
    X(stage_unprepared, "the leader begins the next stage before all members have prepared")       \
    X(snapshot_skips_unwritten, "a snapshot begins behind entries that are not written yet")       \
    X(forms_with_other_settings, "nodes whose replicas or durability differ form a cluster")       \
    X(misfit_taken, "a node serves a cluster that was created with another configuration")         \
    X(former_quota_lost, "a log of a former release is replayed with less than it was written")    \
    X(salvage_committed_only, "a backup of a stopped node lacks its uncommitted entries")          \
    X(salvage_without_quota, "a backup of a stopped node applies entries without their quota")     \
    X(former_believed, "an old log counts although what may be newer is damaged")                  \
    X(failed_removal_forgotten, "later segments go while one that could not be removed stays")     \
    X(former_log_removed, "logs of former workers go before others have what is in them")          \
    X(suspect_unpinned, "segments go that a suspect vnode may need")                               \
    X(cleaned_for_nothing, "vnodes are written anew although there is nothing to win")             \
    X(reserve_written, "entries take the room that is left to snapshots")                          \
    X(one_is_kept, "older snapshots go, however many are wanted")                                  \
    X(places_unread, "who lacks its last records is taken for whole")                              \
    X(salvaged_proves, "a record out of a damaged batch shows that none behind it was lost")       \
    X(gap_unseen, "records that are missing are not missed")                                       \
    X(suspect_ignored, "a chain is restarted from a log that may lack its end")                    \
    X(damaged_wins, "a chain goes on from a damaged log though there is a sound one")              \
    X(shortest_resumes, "a chain is restarted from the shortest log that was kept")                \
    X(failed_disk_heard, "a member whose disk failed is taken up again and again")                 \
    X(full_disk_ignored, "heads take writes although the disk is full")                            \
    X(full_disk_ends_sessions, "a head whose disk is full ends sessions for new ones")             \
    X(full_disk_unsaid, "heads do not hear that the disk of a member behind them is full")         \
    /* protected packets (engine/seal/seal.h) */                                                   \
    X(tag_unchecked, "signed packets are taken whatever their tag says")                           \
    X(unsigned_taken, "unsigned packets are taken where signed ones are asked for")                \
    X(encrypt_sends_plain, "with protect: encrypt, packets are only signed")                       \
    X(sign_without_waiting, "a running node insists on signatures before all members sign")        \
    X(unsigned_member_overlooked, "a member that sends unsigned packets counts as signing")        \
    X(lost_key_file_unprotects, "a node stops signing when its key file is lost or refused")       \
    X(readable_key_file_taken, "a key file that other users may read is used")                     \
    X(window_unchecked, "a signed packet counts as often as it comes")                             \
    X(floor_forgotten, "old packets of a sender that lost its place count again")                  \
    X(reflection_taken, "a node takes the packets that it signed itself")                          \
    X(command_to_anybody, "an operator's signed command is carried out by any member")             \
    X(nonce_again, "one nonce serves for all packets")                                             \
    X(digest_of_later, "a member sums up what was applied in the same burst as the mark")          \
    X(digest_of_now, "a sum of a state that is not frozen goes on behind a write")                 \
    X(snapshot_cuts_expiry, "a snapshot changes an expiry beyond the range of times")              \
    X(digest_without_expiry, "a digest leaves out when a key ends")                                \
    X(digest_holds_on, "a digest keeps its vnode frozen while a snapshot is wanted")               \
    X(digest_starves, "a chain is compared only if its workers happen to be free at once")         \
    X(half_is_majority, "half of the replicas decide which ones differ")                           \
    X(differing_builds_on, "a replica that differs joins with the state that it has")              \
    X(differing_replays, "a replica that differed executes a short log again, from its beginning") \
    X(differing_is_source, "a replica that differs is copied to a joiner")                         \
    X(differing_unwritten, "the disk does not learn that a replica differs")                       \
    X(differing_unsynced, "a replica is reported as differing before its disk has that")           \
    X(differing_overtaken, "a chain gets a joiner while a member is told that it differs")         \
    X(differing_for_ever, "the last replica of a chain is never copied if it differed")            \
    X(one_set_of_places, "a sender may have a place in one set only")                              \
    X(first_snapshot_waits_for_joins, "a joiner's snapshot on disk waits for other joins")         \
    X(sync_timed_from_last, "a sync is timed from the end of the one before")                      \
    X(replicas_go_before_quota, "chains give up replicas though the quota is about to fall")       \
    X(kept_holds_memory, "data of repaired chains keeps its memory after a restart")               \
    X(halted_on_first_worker, "chains that wait for a log count as the first worker's")            \
    X(plan_counts_stopping, "a commit counts on a member that is stopping")                        \
    X(turn_leaves_one_copy, "a chain of two is reordered by way of a single copy")                 \
    X(drain_to_one_taken, "a drain to one copy is accepted while a member is down")                \
    X(plan_to_one_taken, "a plan with one copy is committed while a member is down")               \
    X(drain_goes_on_to_one, "a drain goes on to one copy after a member went down")                \
    X(force_outlasts_drain, "a forced drain also forces the member's next one")                    \
    X(full_stays_full, "a partition counts as full after keys were deleted")                       \
    X(partial_keys_shown, "a sum that lacks some members' keys counts as the cluster's")           \
    X(ring_asked_of_the_restarted,                                                                 \
        "a client keeps asking a node that has restarted for the rest of a ring")                  \
    X(search_stays_with_the_dead,                                                                  \
        "a new client probes the path to the next seed only a round later")                        \
    X(kept_while_chain_is_short,                                                                   \
        "recovered data of a short chain keeps its memory while joins wait for it")                \
    X(status_before_command, "the status after a command may be the text from before it")          \
    X(lowest_not_raised, "sessions forget what their clients do not await any more")               \
    X(refused_secret_kept, "an account's client goes on with the secret that a node has dropped")  \
    X(login_by_name, "the Redis door takes any secret for an account that is logged in")           \
    X(login_for_ever, "the Redis door does not ask the nodes about a secret that it has seen")     \
    X(logins_of_one_host, "one host may take all places for logins in progress")                   \
    X(failed_select_keeps_database, "after a SELECT that fails, commands use the former database") \
    X(refused_exec_keeps_database, "the same after a refused MULTI with a SELECT")                 \
    X(script_select_ignored, "the same in a script that goes on after its SELECT")                 \
    X(backlog_overtaken, "new requests pass those that wait in the backlog")                       \
    X(backlog_unlimited, "a client that does not read may take all memory")                        \
    X(runs_after_quit, "commands behind a QUIT take effect")                                       \
    X(expired_copy_stays, "a MULTI or script sees a key whose expiry is in the past")              \
    X(kept_expiry_rewritten, "a command that keeps an expiry sends it as a time")                  \
    X(unknown_write_overtaken, "a command passes an unknown write of its key")                     \
    X(flush_overtakes, "a flush passes an unknown write of its database")                          \
    X(unsettled_unlimited, "unknown writes of one partition may take all calls")                   \
    X(revoked_stays_connected, "a connection of a revoked account goes on")                        \
    X(page_without_login, "the status page asks for no login although one is required")            \
    X(health_needs_login, "health checks over HTTP need a login")                                  \
    X(page_ignores_refusal, "the status page admits a login that the node refused")                \
    X(page_ignores_timeout, "the status page admits a login that the node did not check")          \
    X(page_takes_any_secret, "a node takes any secret for an account's name")                      \
    X(page_takes_one_key, "a node takes an account's secret only under the older key")             \
    X(page_for_any_account, "the status page needs no right")                                      \
    X(metrics_need_admin, "the right read is not enough for the metrics")                          \
    X(page_keeps_oldest, "a new HTTP connection does not end the oldest one")                      \
    X(page_without_tls, "the status page takes plain HTTP although it has a certificate")          \
    X(page_takes_old_tls, "the status page takes TLS before 1.2")                                  \
    X(certificate_not_renewed, "the status page does not read a changed certificate")              \
    X(bad_certificate_taken, "files that are not valid replace the former certificate")            \
    X(readable_key_taken, "a private key that other users may read is used")                       \
    X(spare_without_memory, "a member that has memory for no replica is to hold one for a while")  \
    X(blocks_beyond_memory,                                                                        \
        "a first chain of blocks waits for a member that has no memory to return")                 \
    X(blocks_stay_overfull, "a first layout of blocks leaves no memory for a new bucket")          \
    X(unfit_class_untold, "the status does not say that a bucket's partitions lack memory")        \
    X(older_key_for_ever, "who had only the older key is never tried with the newest")             \
    X(old_question_noted, "an old question says which packets its address takes")                  \
    X(snapshots_repeated, "a recorded question makes a node write snapshots again")                \
    X(control_by_all_workers, "a packet for control counts once for each worker")                  \
    X(old_command_taken, "an operator's command counts whenever it comes")                         \
    X(refusal_measures_path, "a refusal that anybody may have sent counts as an answer")           \
    X(time_runs_away, "ends that take over each other's time speed it up")                         \
    X(signed_is_train, "one signed packet is taken for a train of packets")                        \
    X(train_cuts_signature, "the packets of a train lose their signatures")                        \
    /* cards and processors */                                                                     \
    X(workers_share_a_core, "two workers poll on siblings of one core while another core is free") \
    X(control_beside_a_worker, "control stays on an isolated processor on which a worker polls")   \
    X(passed_packet_wakes_nobody, "a packet that is passed on leaves its worker asleep")           \
    X(rss_bits_in_order, "the RSS table ignores that the hash reverses the bits of the port")      \
    /* the driver xdp */                                                                           \
    X(xdp_takes_any_address, "the program takes packets for other addresses")                      \
    X(xdp_takes_any_port, "the program takes packets for other ports")                             \
    X(xdp_hop_kept_for_ever, "a next hop is never asked for again")                                \
    X(xdp_ignores_gateway, "a peer behind a router counts as a neighbour")                         \
    X(xdp_use_not_told, "the kernel never checks a neighbour that only AF_XDP sends to")           \
    X(xdp_frames_of_others, "a queue keeps sent frames of other queues")                           \
    /* accounts (engine/seal/account.h) */                                                         \
    X(account_as_member, "an account's key signs packets of any type")                             \
    X(account_sets_time, "nodes take over the time of an account's packets")                       \
    X(account_in_any_place, "an account's sender is found by its life alone")                      \
    X(account_takes_all_places, "one account may have all places of a set")                        \
    X(dead_account_keeps_places, "senders of a removed account keep their places")                 \
    X(renewal_keeps_secret, "an account's secret does not depend on its salt")                     \
    X(account_key_kept, "a worker keeps the key of an account that was renewed")                   \
    X(answer_by_cluster_key, "answers to accounts are signed with the cluster's key")              \
    X(answers_mixed, "answers for several accounts share a packet")                                \
    X(account_never_encrypts, "an account's client does not encrypt although nodes do")            \
    X(session_of_any_account, "a request may name the session of another account")                 \
    X(opener_of_any_account, "an opening finds the session of another account")                    \
    X(frozen_scan_of_any_account, "an account continues the frozen scan of another")               \
    X(account_takes_all_sessions, "one account may have all sessions of a partition")              \
    X(account_takes_all_assemblies, "one account may have all buffers for large values")           \
    X(account_holds_frozen_scan, "an account keeps its frozen scan by repeating a question")       \
    X(future_takes_all_places, "senders whose time is ahead may have all places")                  \
    X(rights_unchecked, "every account may read and write")                                        \
    X(anybody_restores, "an account without the right admin may raise versions")                   \
    X(prefix_unchecked, "an account may use keys outside its prefixes")                            \
    X(large_key_unchecked, "the key of a write in fragments is not checked")                       \
    X(bucket_of_anybody, "an account may use all buckets")                                         \
    X(scan_of_all_prefixes, "an account's scan lists keys outside its prefixes")                   \
    X(backup_of_all_buckets, "an account's frozen scan may read all buckets")                      \
    X(rate_unlimited, "an account's rate is not kept")                                             \
    X(accounts_fill_mailbox, "accounts may fill the mailbox of control")                           \
    X(anybody_administers, "every account has the right admin")                                    \
    X(accounts_make_accounts, "an account with the right admin may change accounts")               \
    X(old_renewal_taken, "a renewal that comes late brings its secret back")                       \
    X(time_unheard, "ends do not take over the time of whoever is ahead")

#endif
