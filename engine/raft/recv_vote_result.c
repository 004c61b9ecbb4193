/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An answer to a candidate.
 */
#include "engine/raft/internal.h"

/* True if this is an answer to the present question. */
static bool expected(const struct raft *r, const struct raft_message *message)
{
    const struct raft_vote_result *result = &message->vote_result;
    if (result->pre)
        return r->role == RAFT_PRE_CANDIDATE && result->asked_term == r->term + 1;
    return r->role == RAFT_CANDIDATE && result->asked_term == r->term && message->term == r->term;
}

/* A leader that hears nothing still sends heartbeats, and each one makes a pre-candidate follow it
 * again. On a long path, that may happen before the answers of every attempt. So they still count
 * for a member that doubts the leader. */
static void resume_pre_vote(struct raft *r, const struct raft_vote_result *result)
{
    const bool is_support = result->pre && result->granted && result->asked_term == r->term + 1;
    if (is_support && r->role == RAFT_FOLLOWER && raft_doubts_leader(r) && raft_may_campaign(r)) {
        r->role = RAFT_PRE_CANDIDATE;
        r->leader = 0;
    }
}

void raft_recv_vote_result(struct raft *r, const struct raft_message *message)
{
    struct raft_member *member = raft_member_find(r, message->peer);
    resume_pre_vote(r, &message->vote_result);
    if (!expected(r, message)) {
        r->counters.drop_stale++;
        return;
    }
    if (!message->vote_result.granted) {
        /* A refused pre-vote may soon be granted; a refused vote is final in this term. */
        member->refused = r->role == RAFT_CANDIDATE;
        return;
    }
    member->granted = true;
    raft_count_votes(r);
}
