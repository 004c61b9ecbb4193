/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The workers and the memory that a node starts with. With config.unequal, nodes differ from each
 * other. A node with an empty disk is another server, and one restart in two changes a node, too.
 *
 * A node must have memory for all that its logs on disk hold, or it refuses to start. So while it
 * keeps these logs, neither the node nor any of its workers gets less memory for keys or sessions.
 * With config.memory_shrinks it may, and gets the memory back if it refuses to start.
 */
#include <stdlib.h>

#include "engine/base/prng.h"
#include "engine/replication/log.h"
#include "tests/harness/world_inside.h"

#define QUOTAS_MAX 1024u /* of a worker; a node that would need more keeps its workers */

unsigned world_workers_of(const struct world *world, unsigned id)
{
    return world->member[id - 1].workers;
}

void world_workers(struct world *world, unsigned id, unsigned workers)
{
    if (workers > world->config.workers || world->node[id].node != NULL)
        abort();
    world->plan->member[ring_member_by_id(world->plan, id)].workers = (uint16_t)workers;
    world->member[id - 1].workers = (uint16_t)workers; /* what the node says of itself */
}

void world_memory(struct world *world, unsigned id, uint32_t quotas)
{
    struct node_config *config = &world->node[id].config;
    const uint32_t slots = config->vnodes_max, blocks = quotas * world->config.class.kv_blocks;
    world->node[id].quotas = quotas;
    if (world->config.has_memory_kv)
        config->kv_vnodes = quotas;
    else /* memory.total gives each slot the same number of blocks */
        config->store_blocks = (blocks + slots - 1) / slots * slots;
}

/* As in torcd, a worker has a slot and a quota more than it needs, for a vnode that moves. */
void world_first_memory(struct world *world, unsigned id)
{
    const struct world_config *config = &world->config;
    world->node[id].config.vnodes_max =
        (config->places > config->partitions ? config->places : config->partitions) + 1;
    world_memory(world, id, config->partitions + config->spare + 1);
}

void world_sessions(struct world *world, unsigned id, uint16_t sessions)
{
    world->node[id].config.membership.sessions = sessions;
}

void world_members_max(struct world *world, unsigned id, uint16_t members_max)
{
    world->node[id].config.members_max = members_max;
    world->node[id].config.membership.members_max = members_max;
}

void world_service(struct world *world, unsigned id, const struct torc_service_type *const *type)
{
    world->node[id].config.services = type;
}

unsigned world_first_workers(const struct world_config *config, unsigned id)
{
    struct prng prng = {config->seed ^ 0xc07e5ull * id};
    return config->unequal ? 1 + prng_below(&prng, config->workers) : config->workers;
}

/* The least that a log can have, or a few segments more. Where logs need not be small, the default
 * half of the time. */
static uint64_t draw_log_bytes(const struct world_config *config, struct prng *prng)
{
    const uint64_t small = log_bytes_min() + (uint64_t)prng_below(prng, 8) * LOG_SEGMENT_BYTES;
    return config->log_bytes != 0 || prng_below(prng, 2) == 0 ? small : 0;
}

/* Changes the node's workers and logs. Returns the fewest quotas that each worker needs now. */
static uint32_t change(struct world *world, unsigned id, bool is_first)
{
    struct world_node *node = &world->node[id];
    struct prng prng = {node->incarnation ^ 0x4a2d3a2eull};
    const uint32_t before = world_workers_of(world, id);
    const uint32_t workers = is_first ? before : 1 + prng_below(&prng, world->config.workers);
    if (node->has_run && prng_below(&prng, 2) == 0)
        return node->quotas;
    const uint64_t log_bytes = node->config.log_bytes;
    node->config.log_bytes = draw_log_bytes(&world->config, &prng);
    node_config_defaults(&node->config);
    /* One worker may inherit the vnodes of all that are gone. */
    const uint32_t gone = workers < before ? before - workers : 0;
    const uint32_t least = node->has_run && world->logs ? node->quotas * (1 + gone) : 0;
    if (node->config.log_bytes < log_bytes * (1 + gone))
        node->former_log_bytes = log_bytes * (1 + gone);
    if (least > QUOTAS_MAX)
        return node->quotas;
    world_workers(world, id, workers);
    return least;
}

/* Each worker gets memory for a drawn number of quotas, and for `least` at least. */
static void draw_memory(struct world *world, struct world_node *node, uint32_t least)
{
    struct prng prng = {node->incarnation};
    const uint32_t quotas = node->config.vnodes_max + prng_below(&prng, world->config.memory);
    world_memory(world, node->config.self, quotas > least ? quotas : least);
}

static void draw_sessions(const struct world *world, struct world_node *node)
{
    struct prng prng = {node->incarnation ^ 0x5e5510ull};
    const struct world_config *config = &world->config;
    uint16_t *sessions = &node->config.membership.sessions;
    const uint16_t drawn = (uint16_t)(config->sessions >> prng_below(&prng, 3));
    if (!config->sessions_differ)
        *sessions = *sessions != 0 ? *sessions : config->sessions;
    else if (!node->has_run || !world->logs || drawn > *sessions)
        *sessions = drawn;
}

void world_equip(struct world *world, unsigned id)
{
    struct world_node *node = &world->node[id];
    const bool is_first = node->memory_bytes == 0;
    node->former_log_bytes = 0;
    const uint32_t least = world->config.unequal ? change(world, id, is_first) : node->quotas;
    const bool shrinks = world->config.memory_shrinks && (node->incarnation >> 8) % 2 == 0;
    if (world->config.memory != 0)
        draw_memory(world, node, shrinks ? 0 : least);
    node->former_quotas = node->quotas < least ? least : 0;
    draw_sessions(world, node);
    node->has_run = true;
}

void world_give_memory_back(struct world *world, struct world_node *node)
{
    if (node->former_log_bytes != 0)
        node->config.log_bytes = node->former_log_bytes;
    node->former_log_bytes = 0;
    if (node->former_quotas == 0)
        return;
    if (world->config.memory != 0)
        draw_memory(world, node, node->former_quotas);
    else
        world_memory(world, node->config.self, node->former_quotas);
    node->former_quotas = 0;
}
