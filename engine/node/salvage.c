/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/node/salvage.h"

#include <string.h>
#include <torc/error.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/node/internal.h"
#include "engine/node/restore_streams.h"
#include "engine/replication/vnode_internal.h"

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
    struct chain *chain = &set->chains.chain[vnode];
    const struct log_stream *log = set->chains.log;
    if (!MUTANT(salvage_without_quota))
        vnode_limits_wake(set, vnode);
    while (chain->committed < log_last(log, vnode) && !MUTANT(salvage_committed_only)) {
        if (!vnode_limits_replay(
                set, wire_entry_bytes(log_entry(log, vnode, chain->committed + 1))))
            return false;
        chain->committed++;
        vnode_advance(set, vnode);
    }
    TORC_ASSERT(chain->applied == chain->committed);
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
    *replica = (struct node_salvaged){.begun = set->chains.cold[found->slot].begun,
        .last_epoch = chain->last_epoch,
        .last = chain->applied,
        .time_ms = chain->time_ms,
        .suspect = set->disk->vnode[found->slot].suspect,
        .worker = found->worker,
        .vnode = found->slot};
    return 0;
}

int node_salvage_read(struct node *node, const struct node_salvaged *replica, const void *prefix,
    uint32_t prefix_bytes, node_salvage_take *take, void *context)
{
    const struct vnode_set *set = &node->worker[replica->worker]->vnodes;
    struct torc_service *service = set->service;
    struct torc_scan_frozen question = {.wanted = TORC_SCAN_RECORDS, .all_buckets = 1};
    struct torc_command scan = {.operation = TORC_OPERATION_SCAN,
        .key = (const uint8_t *)&question,
        .key_bytes = sizeof question,
        .value = prefix,
        .value_bytes = prefix_bytes,
        .time_ms = replica->time_ms};
    vnode_command_time(set, replica->vnode, &scan); /* so expiries come as times of day */
    struct torc_scan_frozen_head head = {0};
    uint8_t piece[SALVAGE_PIECE_BYTES];
    int result = service->ops->freeze(
        service, replica->vnode, vnode_service_number(set, replica->vnode, replica->last));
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
