/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Packets between members' controls. Both incarnations must be right: ours, and one of the sender
 * that was proven to live.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/membership/internal.h"

static struct wire_packet header_to(const struct membership *m, const struct peer *peer)
{
    struct wire_packet header = control_header(m->control, WIRE_CONTROL);
    header.receiver_incarnation = peer->incarnation;
    return header;
}

static bool seal_and_send(
    struct membership *m, const struct peer *peer, struct wire_builder *builder)
{
    uint32_t bytes = wire_seal(builder, m->control->cluster);
    return control_send(m->control, builder->packet, bytes, peer->address);
}

bool packet_send(struct membership *m, const struct peer *peer, enum wire_frame_type type,
    const void *frame, uint32_t bytes)
{
    uint8_t buffer[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    struct wire_packet header = header_to(m, peer);
    if (peer->incarnation == 0)
        return false;
    wire_start(&builder, buffer, sizeof buffer, &header);
    struct wire_frame *at = wire_add(&builder, type, bytes);
    memcpy(at + 1, (const uint8_t *)frame + sizeof *at, bytes - sizeof *at);
    return seal_and_send(m, peer, &builder);
}

void packet_send_raft(struct membership *m, const struct raft_message *message)
{
    const struct peer *peer = peer_find_by_raft(m, message->peer);
    uint8_t buffer[WIRE_PACKET_BYTES];
    uint8_t body[RAFT_MESSAGE_BYTES_MAX];
    struct wire_builder builder;
    if (peer == NULL)
        return; /* not heard yet, or not any more: Raft asks again */
    struct wire_packet header = header_to(m, peer);
    uint32_t bytes = raft_message_encode(message, body);
    wire_start(&builder, buffer, sizeof buffer, &header);
    struct wire_raft *frame = (struct wire_raft *)wire_add(
        &builder, WIRE_FRAME_RAFT, (uint32_t)sizeof(struct wire_raft) + bytes);
    frame->from = m->consensus.id;
    frame->to = message->peer;
    memcpy(frame + 1, body, bytes);
    m->counters.raft_sent += seal_and_send(m, peer, &builder);
}

/* ---- what comes ---- */

static void receive_raft(
    struct membership *m, const struct peer *peer, const struct wire_raft *frame)
{
    struct raft_message message;
    struct raft_event event = {.kind = RAFT_EVENT_RECEIVE, .message = &message};
    size_t bytes = frame->frame.length - sizeof *frame;
    if (frame->to != m->consensus.id || frame->from != state_raft_id(peer->disk) ||
        !raft_message_decode(&message, frame->from, (const uint8_t *)(frame + 1), bytes)) {
        m->counters.drop_raft++;
        return;
    }
    m->counters.raft_received++;
    if (m->consensus.phase == PHASE_RUNNING)
        (void)consensus_event(m, &event);
    if (peer == consensus_leader(m))
        heartbeat_follow_raft(m);
}

static void receive_report(struct membership *m, uint32_t id, const struct wire_frame *frame)
{
    const struct wire_fact *fact = (const struct wire_fact *)(frame + 1);
    size_t facts = (frame->length - sizeof *frame) / sizeof *fact;
    for (size_t i = 0; i < facts; i++)
        leader_note_fact(m, id, &fact[i]);
}

static void receive_frame(
    struct membership *m, const struct peer *peer, const struct wire_frame *frame)
{
    switch ((enum wire_frame_type)frame->type) {
    case WIRE_FRAME_RAFT:
        receive_raft(m, peer, (const struct wire_raft *)frame);
        break;
    case WIRE_FRAME_HEARTBEAT:
        leader_heartbeat(m, peer->id, peer->incarnation, (const struct wire_heartbeat *)frame);
        break;
    case WIRE_FRAME_GRANT:
        heartbeat_granted(m, (const struct wire_grant *)frame);
        break;
    case WIRE_FRAME_REPORT:
        receive_report(m, peer->id, frame);
        break;
    case WIRE_FRAME_DIGEST:
        digests_receive(m, peer, (const struct wire_digest *)frame);
        break;
    default:
        break; /* wire_open lets no others through */
    }
}

/* A stranger to us may be a member that restarted: it is asked to prove itself, now and then. */
static bool fenced(struct membership *m, const struct wire_packet *header, struct peer *peer)
{
    if (peer == NULL) {
        m->counters.drop_stranger++;
        return true;
    }
    bool own = header->receiver_incarnation == m->control->config.incarnation;
    if (own &&
        (header->sender_incarnation == peer->incarnation || MUTANT(control_incarnations_unchecked)))
        return false;
    m->counters.drop_fence++;
    m->control->counters.refused[PEER_OTHER_INCARNATION] +=
        header->sender_incarnation != peer->incarnation;
    if (own && peer->ask_at_ns > membership_now(m) + m->control->config.present_interval_ns)
        peer->ask_at_ns = membership_now(m) + m->control->config.present_interval_ns;
    return true;
}

void packet_receive(struct membership *m, const struct wire_view *view)
{
    struct peer *peer = peer_find(m, view->header.sender);
    const uint8_t *cursor = view->frames;
    const struct wire_frame *frame;
    if (fenced(m, &view->header, peer))
        return;
    peer->heard_ns = membership_now(m);
    while ((frame = wire_next(view, &cursor)) != NULL)
        receive_frame(m, peer, frame);
}
