/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The queue of large values that wait for a slot. They get their slots in the order of their calls,
 * and a new write joins the queue if another write waits there. That order saves work, such as
 * sending a log's batch again. No outcome depends on it, since calls in flight have no order.
 *
 * Long values may be stuck at a partition that is unavailable, and the queue then stands still. So
 * a short value does not wait for long ones of another partition, and takes any slot that is free.
 * A short write waits its turn only while all long writes with a slot go to its own partition.
 */
#include "engine/client/core.h"

/* A set of partitions is CLIENT_NONE, its only member, or this. */
#define SEVERAL (CLIENT_NONE - 1u)

static uint32_t with_partition(uint32_t set, uint32_t partition)
{
    return set == CLIENT_NONE || set == partition ? partition : SEVERAL;
}

/* Returns the set of partitions whose long writes have a slot. */
static uint32_t long_writers(const struct client_core *core)
{
    uint32_t set = CLIENT_NONE;
    uint16_t slot = core->large_active != 0 ? core->large_oldest : CLIENT_NO_LARGE;
    for (; slot != CLIENT_NO_LARGE && set != SEVERAL; slot = core->large[slot].newer)
        if (core->large[slot].written_bytes > CLIENT_SHORT_BYTES)
            set = with_partition(set, core->requests[core->large[slot].request].partition);
    return set;
}

static bool is_short(const struct client_core *core, const struct client_request *request)
{
    return client_large_bytes(core, request) <= CLIENT_SHORT_BYTES;
}

bool client_large_must_queue(const struct client_core *core, const struct client_request *request)
{
    const struct client_request *last = client_request_at(core, core->large_last_parked);
    if (client_is_read(request) || last == NULL || last->state != CLIENT_LARGE ||
        client_is_read(last))
        return false;
    /* A slot that has just become free is offered to the short values in the queue first. */
    const bool is_offer_due = core->large_freed && core->large_short_parked != CLIENT_NONE;
    return !is_short(core, request) || is_offer_due || long_writers(core) == request->partition;
}

void client_large_park(struct client_core *core, struct client_request *request)
{
    if (!client_is_read(request))
        core->large_last_parked = client_index(core, request);
    if (is_short(core, request)) /* a read may always pass, so it must be searched for */
        core->large_short_parked =
            client_is_read(request) ? SEVERAL
                                    : with_partition(core->large_short_parked, request->partition);
    client_park(core, request, CLIENT_LARGE);
}

/* Dispatches a request of the queue, for which there is a slot. */
static void leave_queue(struct client_core *core, struct client_request *request)
{
    const uint32_t last_parked = core->large_last_parked;
    client_unlist(core, request);
    request->state = CLIENT_DELAYED;
    core->large_last_parked = CLIENT_NONE; /* it has had its turn */
    client_dispatch(core, request);
    core->large_last_parked = last_parked;
}

/* Call it when the first of the queue has no slot. Gives the free ones to short values. */
static void let_short_values_pass(struct client_core *core)
{
    if (core->large_short_parked == CLIENT_NONE)
        return;
    const uint32_t writers = long_writers(core);
    if (writers != SEVERAL && writers == core->large_short_parked)
        return; /* all of them wait their turn, so a long queue need not be searched */
    uint32_t short_parked = CLIENT_NONE, last_write = CLIENT_NONE;
    for (uint32_t at = core->large_waiting.first, next; at != CLIENT_NONE; at = next) {
        struct client_request *request = &core->requests[at];
        const bool is_write = !client_is_read(request);
        if (core->large_active == core->config.large)
            return;
        next = request->link.next;
        if (!is_short(core, request)) {
            last_write = is_write ? at : last_write;
        } else if (is_write && request->partition == writers) {
            last_write = at;
            short_parked = writers;
        } else {
            if (at == core->large_last_parked)
                core->large_last_parked = last_write;
            leave_queue(core, request);
        }
    }
    core->large_short_parked = short_parked;
}

void client_dispatch_large(struct client_core *core)
{
    core->large_freed = false;
    while (!client_list_empty(&core->large_waiting)) {
        struct client_request *request = &core->requests[core->large_waiting.first];
        if (client_large_find(core, request, client_large_bytes(core, request)) == NULL)
            break;
        leave_queue(core, request);
    }
    let_short_values_pass(core);
}
