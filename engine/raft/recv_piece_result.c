/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member says which pieces of the snapshot it has.
 */
#include "engine/raft/internal.h"

/* Sends missing pieces again that are before an arrived one: each once, then after a timeout. */
static void find_holes(struct raft_member *member)
{
    if (member->beyond == 0)
        return;
    const uint32_t highest = member->piece_base + 64 - (uint32_t)__builtin_clzll(member->beyond);
    for (uint32_t number = member->repaired; number < highest; number++) {
        const uint32_t bit = number - member->piece_base;
        if (bit == 0 || (member->beyond >> (bit - 1) & 1) == 0)
            member->resend |= UINT64_C(1) << bit;
    }
    if (highest > member->repaired)
        member->repaired = highest;
}

void raft_recv_piece_result(struct raft *r, const struct raft_message *message)
{
    const struct raft_piece_result *result = &message->piece_result;
    const struct raft_image *image = &raft_current(r)->image;
    struct raft_member *member = raft_heard(r, message->peer, result->round);
    if (member == NULL || member->state != RAFT_PIECES || member->image_serial != r->image_serial ||
        result->image.index != image->index || result->image.crc != image->crc ||
        result->image.bytes != image->bytes)
        return;
    if (result->base < member->piece_base && result->round > member->taken_round)
        raft_pieces_begin(r, member); /* it began again */
    if (result->round > member->taken_round)
        member->taken_round = result->round;
    if (result->base == raft_image_pieces(image)) {
        raft_member_probe(member, image->index + 1);
        return;
    }
    if (result->base < member->piece_base ||
        (result->base == member->piece_base && (result->beyond & ~member->beyond) == 0))
        return; /* no piece has arrived since the last answer */
    const uint32_t advance = result->base - member->piece_base;
    member->resend = advance < 64 ? member->resend >> advance : 0;
    member->piece_base = result->base;
    if (member->piece_next < result->base)
        member->piece_next = result->base;
    if (member->repaired < result->base)
        member->repaired = result->base;
    member->beyond = result->beyond;
    member->moved_ns = r->now_ns;
    find_holes(member);
}
