/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A snapshot goes to a member in pieces, a window of them under way. The receiver names what it
 * has, so that only what was lost goes again, and a transfer goes on where it was.
 *
 *   base       first piece that it lacks
 *   beyond     which of the 64 behind that it has
 */
#include "engine/raft/internal.h"

#define STALLED_HEARTBEATS 3u /* without progress, then all missing pieces go again */

void raft_pieces_begin(struct raft *r, struct raft_member *member)
{
    TORC_ASSERT(raft_snapshot_index(r) > 0 && raft_snapshot_index(r) >= r->log.base);
    member->state = RAFT_PIECES;
    member->image_serial = r->image_serial;
    member->moved_ns = r->now_ns;
    member->beyond = member->resend = 0;
    member->piece_base = member->piece_next = member->repaired = 0;
}

static bool arrived(const struct raft_member *member, uint32_t number)
{
    if (number <= member->piece_base)
        return number < member->piece_base;
    const uint32_t bit = number - member->piece_base - 1;
    return bit < 64 && (member->beyond >> bit & 1) != 0;
}

static bool send_piece(struct raft *r, struct raft_member *member, uint32_t number)
{
    const struct raft_snapshot *snapshot = raft_current(r);
    struct raft_message *message = raft_message_new(r, member->id, RAFT_PIECE);
    if (message == NULL)
        return false;
    message->piece = (struct raft_piece){.image = snapshot->image,
        .round = r->round,
        .number = number,
        .bytes = raft_image_piece_bytes(&snapshot->image, number),
        .data = snapshot->bytes + (uint64_t)number * RAFT_PIECE_BYTES};
    r->counters.pieces_sent++;
    member->due = false;
    return true;
}

void raft_pieces_send(struct raft *r, struct raft_member *member)
{
    if (member->image_serial != r->image_serial)
        raft_pieces_begin(r, member);
    if (member->due &&
        r->now_ns - member->moved_ns >= STALLED_HEARTBEATS * r->config.heartbeat_ns) {
        member->piece_next = member->repaired = member->piece_base;
        member->resend = 0;
        member->moved_ns = r->now_ns;
    }
    for (; member->resend != 0; member->resend &= member->resend - 1) {
        const uint32_t number = member->piece_base + (uint32_t)__builtin_ctzll(member->resend);
        if (arrived(member, number))
            continue;
        if (!send_piece(r, member, number))
            return;
        r->counters.pieces_resent++;
    }
    const uint32_t total = raft_image_pieces(&raft_current(r)->image);
    const uint32_t end = member->piece_base + r->config.window_pieces;
    for (; member->piece_next < total && member->piece_next < end; member->piece_next++) {
        if (!arrived(member, member->piece_next) && !send_piece(r, member, member->piece_next))
            return;
    }
    /* The heartbeat contains a piece: the one that is most likely missing. */
    if (member->due && send_piece(r, member, member->piece_base))
        r->counters.pieces_resent++;
}
