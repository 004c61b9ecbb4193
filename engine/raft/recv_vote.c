/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A candidate asks for a vote, or whether it would get one.
 */
#include "engine/raft/internal.h"

/* Answers a pre-vote, or refuses a vote. A refusal is left out while the term is not on disk. */
static void answer(struct raft *r, const struct raft_message *message, bool granted)
{
    if (!message->vote.pre && !raft_state_durable(r))
        return;
    struct raft_message *result = raft_message_new(r, message->peer, RAFT_VOTE_RESULT);
    if (result == NULL)
        return;
    result->vote_result = (struct raft_vote_result){
        .asked_term = message->term, .pre = message->vote.pre, .granted = granted};
}

/*
 * True if the candidate that got this member's vote may have won, and not yet said so. For the
 * shortest election timeout, the member then gives no pre-vote to another one.
 */
static bool awaits_winner(const struct raft *r, uint32_t asking)
{
    return r->vote != 0 && r->vote != r->config.id && r->vote != asking &&
           r->now_ns - r->voted_ns < r->config.election_min_ns;
}

/* Thesis, 9.6: a pre-vote changes nothing in the member that answers. */
static void pre_vote(struct raft *r, const struct raft_message *message)
{
    const struct raft_vote *vote = &message->vote;
    const bool is_free =
        raft_doubts_leader(r) || (!raft_hears_leader(r) && !awaits_winner(r, message->peer));
    const bool granted =
        message->term > r->term && is_free && raft_up_to_date(r, vote->last_index, vote->last_term);
    if (raft_hears_leader(r))
        r->counters.vote_stays++;
    answer(r, message, granted);
}

/*
 * Resolves a split vote between two candidates of one term. "Raft uses randomized election timeouts
 * to ensure that split votes are rare and that they are resolved quickly", but each of them costs
 * a whole timeout. So the candidate with the better log, or with equal logs the lower id, asks
 * again after one heartbeat. The other one does not wait for it: its timeout continues, in case the
 * first one has failed. So this has none of the problems of ranks, which the paper's authors gave
 * up ("after each adjustment new corner cases appeared").
 */
static void meet_rival(struct raft *r, const struct raft_message *message)
{
    const struct raft_vote *vote = &message->vote;
    const bool behind = !raft_up_to_date(r, vote->last_index, vote->last_term);
    const bool equal =
        vote->last_index == r->log.last && vote->last_term == raft_log_term(&r->log, r->log.last);
    const uint64_t soon_ns = r->now_ns + r->config.heartbeat_ns;
    if ((behind || (equal && r->config.id < message->peer)) && soon_ns < r->election_at_ns)
        r->election_at_ns = soon_ns;
}

/* Votes in this term. The answer waits until the vote is on disk. */
static void real_vote(struct raft *r, const struct raft_message *message)
{
    const struct raft_vote *vote = &message->vote;
    /* "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as
     * receiver's log, grant vote" */
    const bool free = (r->role == RAFT_FOLLOWER || r->role == RAFT_PRE_CANDIDATE) &&
                      r->leader == 0 && (r->vote == 0 || r->vote == message->peer);
    if (r->role == RAFT_CANDIDATE)
        meet_rival(r, message);
    if (!free || !raft_up_to_date(r, vote->last_index, vote->last_term)) {
        answer(r, message, false);
        return;
    }
    raft_become_follower(r, r->term);
    if (r->vote == 0)
        raft_set_state(r, r->term, message->peer);
    /* "[...] without receiving AppendEntries RPC from current leader or granting vote to
     * candidate" */
    raft_election_timer(r);
    r->voted_ns = r->now_ns;
    r->vote_owed = message->peer;
}

void raft_recv_vote(struct raft *r, const struct raft_message *message)
{
    if (message->vote.pre) {
        pre_vote(r, message);
        return;
    }
    /* Thesis, 4.2.3: "This change conflicts with the leadership transfer mechanism [...] in which a
     * server legitimately starts an election without waiting an election timeout. [...] Those
     * RequestVote requests can include a special flag". */
    if (raft_hears_leader(r) && !raft_doubts_leader(r) && !message->vote.transfer) {
        r->counters.vote_stays++;
        return;
    }
    /* "Reply false if term < currentTerm" */
    if (message->term < r->term) {
        r->counters.drop_stale++;
        answer(r, message, false);
        return;
    }
    if (message->term > r->term)
        raft_become_follower(r, message->term);
    real_vote(r, message);
}
