/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/client/silence.h"

#include "engine/client/core.h"

struct address_set {
    struct torc_addr *address;
    uint32_t count, max;
};

static void add(struct address_set *set, struct torc_addr address)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->address[i].ip == address.ip && set->address[i].port == address.port)
            return;
    if (set->count < set->max && address.port != 0)
        set->address[set->count++] = address;
}

/* Nobody asks a member again once it has left its chains, so its timeouts stay. */
static bool holds_calls_up(const struct client_core *core, const struct client_destination *worker)
{
    return worker->timeouts != 0 && ring_member_serves(core->ring->member[worker->member].state);
}

uint32_t client_core_unanswered(
    const struct client_core *core, struct torc_addr *address, uint32_t max)
{
    struct address_set set = {.address = address, .max = max};
    for (uint32_t i = 0; core->ring != NULL && i < core->destinations_used; i++)
        if (holds_calls_up(core, &core->destinations[i]))
            add(&set, core->destinations[i].address);
    const struct client_questions *asked = &core->ring_questions;
    if (core->ring == NULL || core->ring_unanswered != 0)
        for (uint32_t i = 0; i < asked->count && i < CLIENT_QUESTIONS; i++)
            add(&set, asked->question[i].to);
    if (core->timed_out_done == core->counters.done)
        add(&set, core->timed_out_at);
    return set.count;
}
