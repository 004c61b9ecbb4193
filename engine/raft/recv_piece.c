/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader sends a piece of its snapshot, since its log lacks entries that this member needs.
 */
#include "engine/raft/internal.h"

static bool same(const struct raft_image *one, const struct raft_image *other)
{
    return one->index == other->index && one->term == other->term && one->bytes == other->bytes &&
           one->crc == other->crc;
}

/* Prepares the spare buffer for this snapshot. False: it is in use, or too small. */
static bool take_in(struct raft *r, const struct raft_image *image)
{
    if (r->incoming && same(&raft_spare(r)->image, image))
        return true;
    if (image->bytes > r->image_bytes_max) {
        r->counters.drop_image++;
        return false;
    }
    if (r->incoming && image->index < raft_spare(r)->image.index) {
        r->counters.drop_stale++;
        return false;
    }
    if (!raft_spare_free(r))
        return false;
    r->incoming = true;
    raft_spare(r)->image = *image;
    memset(r->pieces, 0, (raft_image_pieces(image) + 63) / 64 * sizeof *r->pieces);
    r->pieces_base = 0;
    return true;
}

static bool have(const struct raft *r, uint32_t total, uint32_t number)
{
    return number < total && (r->pieces[number / 64] >> number % 64 & 1) != 0;
}

static void answer(struct raft *r, const struct raft_piece *piece)
{
    const uint32_t total = raft_image_pieces(&piece->image);
    if (!raft_state_durable(r))
        return;
    struct raft_message *message = raft_message_new(r, r->leader, RAFT_PIECE_RESULT);
    if (message == NULL)
        return;
    message->piece_result = (struct raft_piece_result){
        .image = piece->image, .round = r->answer_round, .base = r->pieces_base};
    for (uint32_t i = 0; i < 64; i++) {
        if (have(r, total, r->pieces_base + 1 + i))
            message->piece_result.beyond |= UINT64_C(1) << i;
    }
}

void raft_recv_piece(struct raft *r, const struct raft_message *message)
{
    const struct raft_piece *piece = &message->piece;
    if (!raft_follow(r, message->peer, piece->round))
        return;
    if (piece->image.index <= r->commit) {
        r->answer_owed = true; /* the log has all of it already */
        return;
    }
    if (!take_in(r, &piece->image))
        return;
    const uint32_t total = raft_image_pieces(&piece->image);
    memcpy(raft_spare(r)->bytes + (uint64_t)piece->number * RAFT_PIECE_BYTES, piece->data,
        piece->bytes);
    r->pieces[piece->number / 64] |= UINT64_C(1) << piece->number % 64;
    while (have(r, total, r->pieces_base))
        r->pieces_base++;
    answer(r, piece);
    if (r->pieces_base < total)
        return;
    if (!raft_image_sound(r, raft_spare(r))) {
        r->counters.drop_image++;
        r->incoming = false;
        return;
    }
    raft_snapshot_install(r);
    r->counters.installed++;
    r->answer_owed = true;
}
