/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Receives a message: checks its term, and passes it to the function for its type.
 */
#include "engine/raft/internal.h"

/* "If a server receives a request with a stale term number, it rejects the request", so that a
 * leader of an old term learns of the new one, as does a member that alone has a newer term. */
static void answer_stale(struct raft *r, const struct raft_message *message)
{
    r->counters.drop_stale++;
    if ((message->type != RAFT_APPEND && message->type != RAFT_PIECE) || !raft_state_durable(r))
        return;
    struct raft_message *answer = raft_message_new(r, message->peer, RAFT_APPEND_RESULT);
    if (answer != NULL)
        answer->append_result = (struct raft_append_result){.refused = true};
}

/* True for a message of another group. Term 0 is that of a member without state, which may become a
 * member of any. */
static bool is_foreign(const struct raft *r, const struct raft_message *message)
{
    return r->term != 0 && message->term != 0 &&
           raft_generation_of(message->term) != raft_generation_of(r->term);
}

/* True if the message shows a leader that the only voter has not voted for. A configuration in
 * another log differs by one member at most, so each of its majorities has that voter, too. */
static bool shows_other_election(const struct raft *r, const struct raft_message *message)
{
    if (message->type == RAFT_VOTE)
        return message->vote.last_term > r->term;
    const bool has_own_vote = r->role == RAFT_LEADER || r->role == RAFT_CANDIDATE;
    return (message->type == RAFT_APPEND || message->type == RAFT_PIECE) &&
           (message->term > r->term || (message->term == r->term && has_own_vote));
}

void raft_recv(struct raft *r, const struct raft_message *message)
{
    if (is_foreign(r, message)) {
        r->counters.drop_generation++;
        return;
    }
    /* A request may come from a member of a newer configuration. An answer may not. */
    const bool is_answer = message->type == RAFT_VOTE_RESULT ||
                           message->type == RAFT_APPEND_RESULT ||
                           message->type == RAFT_PIECE_RESULT;
    if (message->peer == r->config.id ||
        (is_answer && raft_member_find(r, message->peer) == NULL)) {
        r->counters.drop_unexpected++;
        return;
    }
    if (raft_is_lone_voter(r) && shows_other_election(r, message)) {
        r->counters.drop_unexpected++;
        r->anomaly = RAFT_ANOMALY_OWN_LOG;
        return;
    }
    if (message->type == RAFT_VOTE) {
        if (!raft_listens(r))
            raft_recv_vote(r, message);
        return;
    }
    if (message->term < r->term && message->type != RAFT_VOTE_RESULT) {
        answer_stale(r, message);
        return;
    }
    /* "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to
     * follower" */
    if (message->term > r->term)
        raft_become_follower(r, message->term);
    switch ((enum raft_message_type)message->type) {
    case RAFT_VOTE:
        break; /* handled above */
    case RAFT_VOTE_RESULT:
        raft_recv_vote_result(r, message);
        break;
    case RAFT_APPEND:
        raft_recv_append(r, message);
        break;
    case RAFT_APPEND_RESULT:
        raft_recv_append_result(r, message);
        break;
    case RAFT_PIECE:
        raft_recv_piece(r, message);
        break;
    case RAFT_PIECE_RESULT:
        raft_recv_piece_result(r, message);
        break;
    case RAFT_TIMEOUT_NOW:
        raft_recv_timeout_now(r, message);
        break;
    }
}
