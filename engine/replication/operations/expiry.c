/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Expires keys although no client writes. Every entry has a time, and a key is gone once the log
 * has reached its expiry. If no entry comes by then, the head appends a TIME entry, at most every
 * VNODE_TIME_MS.
 */
#include "engine/base/mutant.h"
#include "engine/replication/vnode_internal.h"

#define VNODE_TIME_MS 10u

bool vnode_may_append_unasked(struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    const struct chain *chain = &set->chains.chain[vnode];
    return state->gave_up == 0 &&
           (chain->refuses == 0 ||
               (chain->refuses == CHAIN_REFUSES_UNLEASED && set->chains.lease)) &&
           vnode_may_append(set, vnode);
}

/* Appends a TIME entry if it is due. Returns when to look again, in ms since 1970. */
static uint64_t time_of_vnode(struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    const struct chain *chain = &set->chains.chain[vnode];
    if (state->use != VNODE_IN_CHAIN || !chain_is_head(chain))
        return UINT64_MAX;
    const uint64_t due_ms = set->service->ops->due(set->service, vnode);
    if (due_ms == 0)
        return UINT64_MAX;
    const uint64_t next_ms = chain->made_ms + VNODE_TIME_MS;
    const uint64_t at_ms = due_ms > next_ms ? due_ms : next_ms;
    if (at_ms > set->time_ms)
        return at_ms;
    const bool under_way = log_last(set->chains.log, vnode) > chain->applied;
    if ((under_way && chain->made_ms >= due_ms) || !vnode_may_append_unasked(set, vnode) ||
        MUTANT(time_never_added))
        return set->time_ms + VNODE_TIME_MS;
    struct wire_request request = {.length = sizeof request, .operation = WIRE_OP_TIME};
    vnode_append_own(set, vnode, &request);
    return set->time_ms + VNODE_TIME_MS;
}

void vnode_time_look(struct vnode_set *set, uint64_t *wake_ns)
{
    if (TORC_LIKELY(set->due_ms == UINT64_MAX) || set->time_ms == 0 ||
        set->service->ops->due == NULL)
        return;
    if (set->time_ms >= set->due_ms) {
        set->due_ms = UINT64_MAX;
        for (uint32_t i = 0; i < set->chains.vnodes; i++)
            vnode_due_at(set, time_of_vnode(set, i));
        if (set->due_ms < set->time_ms + VNODE_TIME_MS)
            set->due_ms = set->time_ms + VNODE_TIME_MS; /* a walk takes long with many vnodes */
    }
    const uint64_t left_ms = set->due_ms - set->time_ms;
    if (left_ms < VNODE_TIME_MS * 100 && set->chains.now_ns + left_ms * 1000000 < *wake_ns)
        *wake_ns = set->chains.now_ns + left_ms * 1000000;
}

bool vnode_time_matters(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request)
{
    const struct torc_service_ops *ops = set->service->ops;
    const struct log_stream *log = set->chains.log;
    const uint64_t then_ms = wire_entry_time(log_entry(log, vnode, log_last(log, vnode)));
    const uint64_t due_ms = ops->due == NULL ? 0 : ops->due(set->service, vnode);
    if (due_ms == 0 || due_ms > then_ms || MUTANT(due_is_clean))
        return false;
    struct torc_command command =
        vnode_command(request, vnode_usual_hash(request), 0, set->chains.chain[vnode].time_ms);
    struct torc_answer now = {0}, then = {0};
    uint8_t none[1];
    ops->read(set->service, vnode, &command, none, 0, &now);
    command.time_ms = then_ms;
    ops->read(set->service, vnode, &command, none, 0, &then);
    return now.status != then.status || now.version != then.version;
}
