/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A follower accepted an append, or refused it.
 */
#include "engine/raft/internal.h"

/* Returns the last index at which a log with such an entry may agree with this one. */
static uint64_t agreement(const struct raft *r, uint64_t index, uint64_t term)
{
    if (index > r->log.last)
        index = r->log.last;
    while (index > r->log.base && raft_log_term(&r->log, index) > term)
        index--;
    /* This log does not go back far enough: the member needs a snapshot. */
    return index == r->log.base && r->log.base_term > term ? index - 1 : index;
}

/* True if a refusal comes late, and no longer applies. */
static bool stale(const struct raft_member *member, const struct raft_append_result *result)
{
    /* It names less than the member had on disk: it is late, or the member lost its storage. */
    if (result->received < member->match)
        return result->round <= member->taken_round;
    if (member->state == RAFT_PROBE)
        return result->previous_index != member->next - 1;
    return member->state == RAFT_PIECES || result->previous_index >= member->next;
}

/* "If AppendEntries fails because of log inconsistency: decrement nextIndex and retry" */
static void refused(
    struct raft *r, struct raft_member *member, const struct raft_append_result *result)
{
    if (stale(member, result)) {
        r->counters.drop_stale++;
        return;
    }
    const uint64_t index = agreement(r, result->received, result->received_term);
    if (index < member->match)
        member->match = index;
    raft_member_probe(member, index + 1);
}

/* "If successful: update nextIndex and matchIndex for follower" */
static void taken(
    struct raft *r, struct raft_member *member, const struct raft_append_result *result)
{
    if (result->received > r->log.last) {
        r->counters.drop_unexpected++;
        return;
    }
    if (result->durable > member->match)
        member->match = result->durable;
    if (result->round > member->taken_round)
        member->taken_round = result->round;
    if (member->state == RAFT_REPLICATE) {
        if (result->received > member->received)
            member->received = result->received;
        if (member->next <= member->received)
            member->next = member->received + 1;
    } else if (result->received >= r->log.base) {
        const uint64_t index = result->received > member->match ? result->received : member->match;
        const bool due = member->due;
        raft_member_probe(member, index + 1);
        member->state = RAFT_REPLICATE;
        member->due = due;
    }
}

void raft_recv_append_result(struct raft *r, const struct raft_message *message)
{
    const struct raft_append_result *result = &message->append_result;
    struct raft_member *member = raft_heard(r, message->peer, result->round);
    if (member == NULL)
        return;
    if (result->refused)
        refused(r, member, result);
    else
        taken(r, member, result);
    if (message->peer == r->transfer_to)
        raft_transfer_go_on(r);
}
