/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader hands leadership over to this member.
 */
#include "engine/raft/internal.h"

void raft_recv_timeout_now(struct raft *r, const struct raft_message *message)
{
    /* Thesis, 3.10: "This is equivalent to the target server's election timer elapsing: it
     * increments its term and starts an election" - at once, without asking whether it would win:
     * all hear a leader. */
    if (r->role != RAFT_FOLLOWER || !raft_is_voter(r, r->config.id) ||
        (r->leader != 0 && r->leader != message->peer)) {
        r->counters.drop_unexpected++;
        return;
    }
    raft_campaign(r);
    r->transfer = true;
}
