/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/node/recovery/salvage.h"

#include <string.h>
#include <torc/error.h>

#include "engine/base/assert.h"
#include "engine/node/internal.h"
#include "engine/node/recovery/restore_streams.h"
#include "engine/replication/vnode_internal.h"
#include "engine/store/kv/tx/kv_actions.h"

#define SALVAGE_PIECE_BYTES 32768u

void node_salvage_begin(struct node *node, uint32_t kv_blocks)
{
    for (uint32_t i = 0; i < node->shared.workers; i++)
        vnode_limits_formed(&node->worker[i]->vnodes, kv_blocks);
}

/* Applies the uncommitted entries under the vnode's own quota, so that each has the result that the
 * tail answered. False: the worker lacks memory. */
static bool apply_rest(struct vnode_set *set, uint32_t vnode)
{
    vnode_limits_wake(set, vnode);
    if (vnode_restore_commit(set, vnode, UINT64_MAX) != 0)
        return false;
    TORC_ASSERT(set->chains.chain[vnode].applied == set->chains.chain[vnode].committed);
    return true;
}

int node_salvage_find(
    struct node *node, uint16_t class, uint16_t partition, struct node_salvaged *replica)
{
    const uint32_t index = restore_index(node->restore, class, partition);
    if (index == RESTORE_NONE || node->restore->vnode[index].worker == RESTORE_NOWHERE)
        return -TORC_ENOTFOUND;
    const struct restore_vnode *found = &node->restore->vnode[index];
    struct vnode_set *set = &node->worker[found->worker]->vnodes;
    const struct chain *chain = &set->chains.chain[found->slot];
    TORC_ASSERT(set->ring == NULL); /* the node has made no step */
    if (!apply_rest(set, found->slot))
        return -TORC_ENOMEM;
    const struct shared_kept *kept = &node->shared.kept[set->disk->vnode[found->slot].kept];
    *replica = (struct node_salvaged){.begun = set->chains.cold[found->slot].begun,
        .last_epoch = chain->last_epoch,
        .last = chain->applied,
        .time_ms = chain->time_ms,
        .committed = found->last_commit.index,
        .lineage = kept->lineage,
        .stopped = kept->is_marked ? node->shared.stopped : 0,
        .suspect = set->disk->vnode[found->slot].suspect,
        .worker = found->worker,
        .vnode = found->slot};
    return 0;
}

/* ---- a replica of a running cluster ---- */

int node_salvage_copy_begin(
    struct node *node, const struct wire_replica_head *head, struct node_salvaged *replica)
{
    struct vnode_set *set = &node->worker[0]->vnodes;
    TORC_ASSERT(set->ring == NULL && set->disk == NULL);
    if (head->class >= RING_CLASSES_MAX || head->quota == 0)
        return -TORC_EINVAL;
    set->first_blocks[head->class] = head->quota;
    const struct vnode_base base = {
        .number = head->applied, .class = head->class, .served_by = set->served_by[0]};
    *replica = (struct node_salvaged){
        .last = head->applied, .vnode = vnode_restore_begin(set, head->partition, &base)};
    if (replica->vnode == VNODE_NONE)
        return -TORC_ENOMEM;
    const size_t record_at = offsetof(struct wire_replica_head, record);
    return vnode_piece_restore(set, replica->vnode, head->applied, WIRE_SNAPSHOT_VNODE, true,
        (const uint8_t *)head + record_at, (uint32_t)(sizeof *head - record_at), NULL);
}

int node_salvage_copy_store(
    struct node *node, const struct node_salvaged *replica, struct torc_bytes records)
{
    struct vnode_set *set = &node->worker[0]->vnodes;
    if (records.bytes == 0)
        return 0;
    const uint64_t room = vnode_limits_piece_begin(set, replica->vnode, (uint32_t)records.bytes);
    const int result = vnode_piece_restore(set, replica->vnode, replica->last,
        WIRE_SNAPSHOT_SERVICE, false, records.data, (uint32_t)records.bytes, NULL);
    vnode_limits_piece_end(set, replica->vnode, room);
    return result;
}

/* Applies the first of the entries, and takes it off. */
static int apply_copied(struct vnode_set *set, uint32_t vnode, struct torc_bytes *entries)
{
    const struct chain *chain = &set->chains.chain[vnode];
    const struct wire_entry *entry = entries->data;
    if (entries->bytes < sizeof *entry || entry->request.length > WIRE_ENTRY_BYTES_MAX)
        return -TORC_EINVAL;
    const uint32_t bytes = wire_pad(wire_entry_bytes(entry));
    if (bytes > entries->bytes || wire_entry_check(entry, wire_entry_bytes(entry)) != WIRE_TAKEN ||
        entry->sequence != chain->log.last + 1 || entry->epoch < chain->last_epoch)
        return -TORC_EINVAL;
    *entries = (struct torc_bytes){(const uint8_t *)entry + bytes, entries->bytes - bytes};
    const int result = chain_restore_entry(&set->chains, vnode, entry);
    return result != 0 ? result : vnode_restore_commit(set, vnode, entry->sequence);
}

int node_salvage_copy_end(struct node *node, struct node_salvaged *replica,
    struct torc_bytes sessions, struct torc_bytes entries)
{
    struct vnode_set *set = &node->worker[0]->vnodes;
    const uint32_t vnode = replica->vnode;
    int result = set->service->ops->restore_end(set->service, vnode);
    if (result == 0)
        result = vnode_piece_restore(set, vnode, replica->last, WIRE_SNAPSHOT_SESSIONS, true,
            sessions.data, (uint32_t)sessions.bytes, NULL);
    if (result != 0)
        return result;
    vnode_limits_wake(set, vnode);
    while (result == 0 && entries.bytes != 0)
        result = apply_copied(set, vnode, &entries);
    replica->last = set->chains.chain[vnode].applied;
    replica->time_ms = set->chains.chain[vnode].time_ms;
    return result;
}

/* ---- transactions ---- */

static struct kv_call call_of(const struct vnode_set *set, const struct node_salvaged *replica,
    uint8_t operation, struct wire_key key)
{
    struct kv_call call = {
        .command = {.operation = operation,
            .key = key.key.data,
            .key_bytes = (uint16_t)key.key.bytes,
            .bucket = key.bucket,
            .hash = set->service->hash(key.bucket, key.key.data, key.key.bytes),
            .sequence = vnode_service_number(set, replica->vnode, replica->last + replica->ends),
            .time_ms = replica->time_ms},
        .out_bytes = SALVAGE_PIECE_BYTES};
    vnode_command_time(set, replica->vnode, &call.command);
    return call;
}

bool node_salvage_doubts(struct node *node, const struct node_salvaged *replica,
    enum wire_tx_state state, node_salvage_visit *visit, void *context)
{
    const struct vnode_set *set = &node->worker[replica->worker]->vnodes;
    struct wire_doubts_ask ask = {.states = 1u << state};
    uint8_t piece[SALVAGE_PIECE_BYTES]; /* `visit` may call the store */
    if (!store_serves(set, replica->vnode))
        return true;
    do {
        const struct kv_call call =
            call_of(set, replica, WIRE_OP_DOUBTS, (struct wire_key){.key = {&ask, sizeof ask}});
        struct wire_doubts_head head;
        struct kv_outcome outcome;
        kv_ask(store_kv(set), replica->vnode, &call, &outcome);
        TORC_ASSERT(outcome.status == TORC_STATUS_OK && outcome.body.bytes <= sizeof piece);
        memcpy(piece, outcome.body.data, outcome.body.bytes);
        memcpy(&head, piece, sizeof head);
        struct torc_bytes doubts = {piece + sizeof head, outcome.body.bytes - sizeof head};
        for (struct wire_doubt doubt; wire_doubt_next(&doubts, &doubt);)
            if (!visit(context, &doubt))
                return false;
        ask.from = head.next;
    } while (ask.from != 0);
    return true;
}

bool node_salvage_end(
    struct node *node, struct node_salvaged *replica, const struct wire_doubt *hold)
{
    const struct vnode_set *set = &node->worker[replica->worker]->vnodes;
    const struct wire_end_step first = wire_end_first(hold->key);
    const struct wire_end_step step = {
        .verb = WIRE_END_WRITE, .name = hold->name, .key = hold->key};
    uint8_t body[1 + sizeof step.name]; /* the key is the request's */
    struct wire_writer writer = {.out = body, .capacity = sizeof body};
    struct kv_outcome outcome;
    wire_end_put(&writer, &step, &first);
    TORC_ASSERT(wire_writer_fits(&writer));
    replica->ends++;
    struct kv_call call = call_of(set, replica, WIRE_OP_END, hold->key);
    call.command.value = body;
    call.command.value_bytes = (uint32_t)writer.bytes;
    kv_act(store_kv(set), replica->vnode, &call, &outcome);
    return outcome.status == TORC_STATUS_OK;
}

/* ---- keys ---- */

int node_salvage_read(struct node *node, const struct node_salvaged *replica, const void *prefix,
    uint32_t prefix_bytes, node_salvage_take *take, void *context)
{
    const struct vnode_set *set = &node->worker[replica->worker]->vnodes;
    struct torc_service *service = set->service;
    struct torc_scan_frozen question = {.wanted = KV_SCAN_ITEMS, .all_buckets = 1};
    struct torc_command scan = {.operation = TORC_OPERATION_SCAN,
        .key = (const uint8_t *)&question,
        .key_bytes = sizeof question,
        .value = prefix,
        .value_bytes = prefix_bytes,
        .time_ms = replica->time_ms};
    vnode_command_time(set, replica->vnode, &scan); /* so expiries come as times of day */
    struct torc_scan_frozen_head head = {0};
    uint8_t piece[SALVAGE_PIECE_BYTES];
    int result = service->ops->freeze(service, replica->vnode,
        vnode_service_number(set, replica->vnode, replica->last + replica->ends));
    while (result == 0 && head.ended == 0) {
        struct torc_answer answer = {0};
        service->ops->read(service, replica->vnode, &scan, piece, sizeof piece, &answer);
        if (answer.status != TORC_STATUS_OK || answer.bytes < sizeof head) {
            result = -TORC_EINVAL;
            break;
        }
        memcpy(&head, piece, sizeof head);
        question.from = head.next;
        if (!take(context, piece + sizeof head, answer.bytes - (uint32_t)sizeof head))
            result = -TORC_ESTOPPED;
    }
    while (!service->ops->thaw(service, replica->vnode, UINT32_MAX))
        ;
    return result;
}
