/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader sends entries, or none: a heartbeat.
 */
#include "engine/raft/internal.h"

/*
 * Refuses an append, and names the last index at which both logs may agree. So the leader need not
 * try index by index. This is the last entry up to the leader's index with no later term.
 */
static void refuse(struct raft *r, const struct raft_append *append)
{
    uint64_t index = r->log.last < append->previous_index ? r->log.last : append->previous_index;
    r->counters.appends_refused++;
    if (!raft_state_durable(r))
        return; /* the next heartbeat asks again */
    while (index > r->commit && raft_log_term(&r->log, index) > append->previous_term)
        index--;
    struct raft_message *message = raft_message_new(r, r->leader, RAFT_APPEND_RESULT);
    if (message == NULL)
        return;
    message->append_result = (struct raft_append_result){.round = append->round,
        .refused = true,
        .previous_index = append->previous_index,
        .received = index,
        .received_term = raft_log_term(&r->log, index)};
}

/* True if an entry contradicts a committed one. */
static bool conflicts(const struct raft *r, uint64_t index, uint64_t term)
{
    return index <= r->commit && index >= r->log.base && raft_log_term(&r->log, index) != term;
}

static bool any_conflicts(const struct raft *r, const struct raft_append *append)
{
    bool any = conflicts(r, append->previous_index, append->previous_term);
    for (uint32_t i = 0; i < append->count && !any; i++)
        any = conflicts(r, append->entries[i].index, append->entries[i].term);
    return any;
}

static bool agrees(const struct raft *r, const struct raft_append *append)
{
    /* Every later leader has all committed entries, which may have left this log. */
    if (append->previous_index <= r->commit)
        return true;
    return append->previous_index <= r->log.last &&
           raft_log_term(&r->log, append->previous_index) == append->previous_term;
}

/* Takes one entry. False: the rest of the message cannot be taken. */
static bool take(struct raft *r, const struct raft_entry *entry)
{
    if (entry->index <= r->commit ||
        (entry->index <= r->log.last && raft_log_term(&r->log, entry->index) == entry->term))
        return true;
    /* "If an existing entry conflicts with a new one (same index but different terms), delete the
     * existing entry and all that follow it" - and only then: an old message that came late must
     * not shorten the log. */
    if (entry->index <= r->log.last)
        raft_drop_from(r, entry->index);
    if (!raft_change_fits(r, entry)) {
        r->counters.drop_bad_change++;
        return false;
    }
    /* "Append any new entries not already in the log" */
    if (raft_append_entry(r, entry))
        return true;
    r->counters.drop_full++;
    return false;
}

void raft_recv_append(struct raft *r, const struct raft_message *message)
{
    const struct raft_append *append = &message->append;
    /* The sender may be an old copy. A member that followed it would vote for no other leader. */
    if (any_conflicts(r, append)) {
        r->counters.drop_conflict++;
        r->anomaly = RAFT_ANOMALY_CONFLICT;
        return;
    }
    /* "If AppendEntries RPC received from new leader: convert to follower" */
    if (!raft_follow(r, message->peer, append->round))
        return;
    /* "Reply false if log doesn't contain an entry at prevLogIndex whose term matches
     * prevLogTerm" */
    if (!agrees(r, append)) {
        refuse(r, append);
        return;
    }
    uint64_t matched = append->previous_index;
    for (uint32_t i = 0; i < append->count && take(r, &append->entries[i]); i++)
        matched = append->entries[i].index;
    if (matched > r->matched)
        r->matched = matched;
    /* "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new
     * entry)": later entries here may be another leader's. */
    const uint64_t known = r->matched;
    raft_commit_to(r, append->commit < known ? append->commit : known);
    r->answer_owed = true;
}
