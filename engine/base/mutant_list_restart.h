/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of restarts and of late quotas (Q7, Q8). They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_RESTART_H
#define BASE_MUTANT_LIST_RESTART_H

#define RESTART_MUTANTS(X)                                                                         \
    X(growth_by_length, "an entry is taken to need no more memory than its own length")            \
    X(uncommitted_needs_no_memory, "a node starts although its last entries do not fit")           \
    X(former_quota_serves, "a recovered head takes writes under a quota that does not fit")        \
    X(former_log_given, "a joiner applies entries of disk format 1 under a lower quota")           \
    X(former_quota_not_saved, "a snapshot lacks the quota of a log of disk format 1")              \
    X(former_quota_joins, "a recovered vnode joins under a quota that does not fit")               \
    X(logged_raise_forgotten, "a joiner gets memory that an uncommitted LIMITS entry will need")   \
    X(logged_raise_reaches_joiner, "a joiner gets a higher quota than it has reserved")            \
    X(joiner_takes_late_raise, "a joiner gets memory that a LIMITS entry on its way will need")    \
    X(late_raise_reaches_joiner, "a tail begins a join while a higher quota is on its way")        \
    X(raise_expected_for_ever, "joins wait for a LIMITS entry that no head has appended")          \
    X(early_fall_is_a_raise, "joins wait after a lower quota that came before its ring")           \
    X(new_cache_is_full, "a new bucket that evicts takes writes before it can evict")              \
    X(joiners_quota_ignored, "a tail with an older ring gives a joiner a higher quota")            \
    X(usage_from_before_division, "the leader covers keys that have moved to another partition")   \
    X(snapshot_before_commits, "a log has a new vnode, but not the commits that made room for it") \
    X(logged_raise_blocks_joins, "joiners wait for the memory of quotas in their own old logs")    \
    X(joiners_keep_first_quota, "joiners that wait keep more memory than their chains have")       \
    X(outgrown_snapshot_joins, "a snapshot beyond its quota takes memory that others will get")    \
    X(resumed_waits_for_ever, "a recovered head takes no delete until the ring's quota fits")      \
    X(snapshots_restored_first, "a start needs memory for the snapshots of all times at once")     \
    X(full_replay_refused, "a start needs memory for an entry of a partition that is full")        \
    X(replay_counts_too_early, "a replay with too little memory overlooks entries of its batch")

#endif
