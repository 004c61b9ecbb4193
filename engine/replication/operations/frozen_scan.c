/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Frozen scans: a client reads a vnode as it was at one moment, a piece at a time. The tail freezes
 * the vnode as for a joiner, and every request names its snapshot. So answers of two moments are
 * never mixed: if the snapshot is gone, the client gets MISMATCH, and begins again.
 *
 *   client                          tail
 *     | snapshot 0, from the start --> |  freezes the vnode
 *     | <-- snapshot 7, keys, next --- |
 *     | snapshot 7, from next -------> |  frees the old values before `next`
 *     | <-- snapshot 7, keys, end ---- |  thaws soon
 *
 * A worker has one such snapshot at a time. It ends if its client stops asking, if the chain
 * changes, and if the node needs the vnode, or the memory, for a joiner or for its disk.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/replication/vnode_internal.h"

#define SCAN_ENDED_NS UINT64_C(50000000)  /* to repeat the request for the last piece */
#define SCAN_SLOW_NS  UINT64_C(500000000) /* without a request, until others get the slot */
#define SCAN_ID_BITS  24u                 /* of a snapshot's id; the rest is the chain epoch */

/* Returns the snapshot for a scan's first request, also if this is a repetition. NULL: the worker
 * has no free slot now. */
static struct vnode_frozen *scan_begin(
    struct vnode_set *set, uint32_t vnode, uint64_t life, const struct wire_request *request)
{
    const uint64_t number = request->number;
    const uint16_t account = wire_session_account(&request->session);
    struct vnode_frozen *frozen = NULL;

    for (uint32_t i = 0; i < VNODE_FROZEN; i++)
        if (set->frozen[i].id != 0 && set->frozen[i].for_whom == VNODE_FOR_SCAN)
            frozen = &set->frozen[i];
    if (frozen != NULL && !frozen->thawing) {
        if (frozen->vnode == vnode && frozen->scan_life == life && frozen->scan_number == number &&
            frozen->scan_account == account)
            return frozen;
        if (!frozen->ended && set->chains.now_ns - frozen->touched_ns < SCAN_SLOW_NS)
            return NULL;
        vnode_frozen_give(set, frozen);
    }
    uint64_t time_ms = set->chains.chain[vnode].time_ms;
    if (!vnode_late_read_time(set, vnode, request, WIRE_READ_TAIL, &time_ms))
        return NULL;
    frozen = vnode_frozen_begin(set, vnode, VNODE_FOR_SCAN);
    if (frozen == NULL)
        return NULL;
    frozen->time_ms = time_ms;
    /* An epoch has one tail, so no other member ever uses this id. */
    frozen->id = set->chains.chain[vnode].epoch << SCAN_ID_BITS |
                 (frozen->id & ((UINT64_C(1) << SCAN_ID_BITS) - 1));
    if (set->service->ops->frozen_yields != NULL)
        set->service->ops->frozen_yields(set->service, vnode);
    frozen->scan_life = life;
    frozen->scan_number = number;
    frozen->scan_account = account;
    frozen->scan_from = (struct torc_cursor){0};
    frozen->touched_ns = set->chains.now_ns;
    return frozen;
}

/* Returns the snapshot that a later request names. NULL: it has ended, or is another account's. */
static struct vnode_frozen *scan_named(
    struct vnode_set *set, uint32_t vnode, uint64_t id, uint16_t account)
{
    struct vnode_frozen *frozen = vnode_frozen_of(set, vnode, VNODE_FOR_SCAN);

    if (frozen == NULL || frozen->id != id)
        return NULL;
    return frozen->scan_account == account || MUTANT(frozen_scan_of_any_account) ? frozen : NULL;
}

/* Answers from the snapshot. True if the answer is a piece of it. */
static bool scan_answer(struct vnode_set *set, struct vnode_frozen *frozen,
    const struct vnode_caller *caller, const struct wire_request *request)
{
    const uint32_t capacity = wire_read_value_max(request);
    struct torc_command command =
        vnode_command(request, 0, 0, MUTANT(due_by_clock) ? set->time_ms : frozen->time_ms);
    vnode_clock_convert(set, &frozen->time_base, &command);
    struct torc_answer answer = {0};
    struct torc_scan_frozen_head head;
    struct wire_builder *builder = outbox_open(
        &set->outbox, caller->address, wire_pad((uint32_t)sizeof(struct wire_reply) + capacity));
    if (builder == NULL)
        return false; /* the client repeats its request */
    struct wire_reply *reply =
        vnode_reply_frame(builder, vnode_reply_epoch(set, caller), caller, capacity);
    set->service->ops->read(
        set->service, frozen->vnode, &command, (uint8_t *)(reply + 1), capacity, &answer);
    reply->status = answer.status;
    reply->version = frozen->id;
    reply->total = answer.total;
    reply->bytes = (uint16_t)answer.bytes;
    memcpy(&head, reply + 1, sizeof head);
    outbox_trim(builder, &reply->frame, (uint32_t)sizeof *reply + answer.bytes);
    COUNT(set->counters->reads);
    COUNT(set->counters->client_replies);
    if (answer.status == TORC_STATUS_OK)
        frozen->ended |= head.ended != 0;
    else if (answer.status != TORC_STATUS_INVALID) /* INVALID may be for a late request */
        vnode_frozen_give(set, frozen);
    return answer.status == TORC_STATUS_OK;
}

void vnode_frozen_scan(struct vnode_set *set, uint32_t vnode, const struct wire_frame *frame,
    const struct wire_request *request, struct vnode_client client)
{
    const struct vnode_caller caller = vnode_caller_of(frame, request, client.address);
    struct torc_scan_frozen asked;
    memcpy(&asked, wire_request_key(request), sizeof asked);
    struct vnode_frozen *frozen =
        asked.snapshot == 0
            ? scan_begin(set, vnode, client.life, request)
            : scan_named(set, vnode, asked.snapshot, wire_session_account(&request->session));
    if (frozen == NULL && MUTANT(frozen_scan_of_another))
        frozen = scan_begin(set, vnode, client.life, request);
    if (frozen == NULL) {
        const bool waits = asked.snapshot == 0;
        vnode_reply(set, &caller, waits ? TORC_STATUS_BUSY : TORC_STATUS_MISMATCH, 0,
            waits ? 5 * VNODE_BUSY_DELAY_US : 0);
        return;
    }
    /* An account's scan must move on, or it would keep others out by repeating one request. */
    const bool moves_on = memcmp(&asked.from, &frozen->scan_from, sizeof asked.from) != 0;
    if (frozen->scan_account == 0 || MUTANT(account_holds_frozen_scan))
        frozen->touched_ns = set->chains.now_ns;
    (void)set->service->ops->frozen_done(set->service, vnode, &asked.from);
    if (scan_answer(set, frozen, &caller, request) && moves_on) {
        frozen->touched_ns = set->chains.now_ns;
        frozen->scan_from = asked.from;
    }
}

void vnode_frozen_scan_tidy(struct vnode_set *set, struct vnode_frozen *frozen)
{
    const uint64_t idle_ns = frozen->ended ? SCAN_ENDED_NS : VNODE_FROZEN_IDLE_NS;
    if (set->chains.now_ns - frozen->touched_ns > idle_ns)
        vnode_frozen_give(set, frozen);
}
