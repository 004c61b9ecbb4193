/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/vnode_internal.h"

uint64_t vnode_reply_epoch(const struct vnode_set *set, const struct vnode_caller *caller)
{
    uint32_t vnode = vnode_find(set, caller->class, caller->partition);
    if (vnode != VNODE_NONE)
        return set->chains.chain[vnode].epoch;
    return set->ring != NULL ? set->ring->epoch : 0;
}

bool vnode_waits(const struct vnode_set *set, const struct wire_frame *frame)
{
    const uint32_t place =
        set->ring != NULL ? ring_place(set->ring, frame->class, frame->partition) : RING_NO_PLACE;
    return place != RING_NO_PLACE && (set->ring->chain_flags[place] & RING_CHAIN_WAITING) != 0;
}

/* Adds a REPLY with room for `bytes` of value. NULL: there is no send buffer. */
static struct wire_reply *reply_add(
    struct vnode_set *set, uint64_t epoch, const struct vnode_caller *caller, uint32_t bytes)
{
    struct wire_builder *builder =
        outbox_open(&set->outbox, caller->address, (uint32_t)sizeof(struct wire_reply) + bytes);

    if (builder == NULL)
        return NULL;
    COUNT(set->counters->client_replies);
    return vnode_reply_frame(builder, epoch, caller, bytes);
}

__attribute__((noinline)) void vnode_reply(struct vnode_set *set, const struct vnode_caller *caller,
    uint16_t status, uint64_t version, uint32_t delay_us)
{
    struct wire_reply *reply = reply_add(set, vnode_reply_epoch(set, caller), caller, 0);

    failing_note_reply(set, caller, status, delay_us);
    if (reply == NULL)
        return;
    reply->status = status;
    reply->version = version;
    reply->delay_us = delay_us;
}

__attribute__((noinline)) void vnode_reply_answer(struct vnode_set *set, uint64_t epoch,
    const struct vnode_caller *caller, const struct torc_answer *answer)
{
    const uint16_t bytes = answer->bytes != 0 ? sizeof answer->result : 0;
    struct wire_reply *reply = reply_add(set, epoch, caller, bytes);

    if (reply == NULL)
        return;
    reply->status = answer->status;
    reply->version = answer->version;
    reply->total = reply->bytes = bytes;
    memcpy(reply + 1, &answer->result, bytes);
}

struct vnode_caller vnode_caller_of(
    const struct wire_frame *frame, const struct wire_request *request, struct torc_addr address)
{
    const bool opens = request->operation == WIRE_OP_SESSION_OPEN; /* and so names none yet */
    return (struct vnode_caller){.address = address,
        .class = frame->class,
        .partition = frame->partition,
        .session = opens ? wire_no_session(request->session.number) : request->session,
        .number = request->number};
}

struct vnode_caller vnode_caller_of_entry(const struct wire_entry *entry)
{
    return (struct vnode_caller){.address = {.ip = entry->client_ip, .port = entry->client_port},
        .class = entry->class,
        .partition = entry->partition,
        .session = entry->request.session,
        .number = entry->request.number};
}

void vnode_refuse_frame(struct vnode_set *set, const struct wire_frame *frame,
    struct torc_addr client, uint16_t status, uint32_t delay_us)
{
    struct vnode_caller caller = {
        .address = client, .class = frame->class, .partition = frame->partition};
    uint64_t version = 0;
    if (frame->type == WIRE_FRAME_WRITE_FRAGMENT) {
        const struct wire_write_fragment *fragment = (const struct wire_write_fragment *)frame;
        caller.session = fragment->session;
        caller.number = fragment->number;
    } else {
        const struct wire_request *request = (const struct wire_request *)(frame + 1);
        caller = vnode_caller_of(frame, request, client);
        if (request->operation == WIRE_OP_SESSION_OPEN)
            version = request->argument;
    }
    vnode_reply(set, &caller, status, version, delay_us);
}

__attribute__((noinline)) void vnode_refuse_packet(struct vnode_set *set,
    const struct wire_view *view, struct torc_addr client, uint16_t status, uint32_t delay_us)
{
    const uint8_t *cursor = view->frames;
    const struct wire_frame *frame;
    while ((frame = wire_next(view, &cursor)) != NULL)
        vnode_refuse_frame(set, frame, client, status, delay_us);
}
