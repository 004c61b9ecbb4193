/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Addresses that change, and NAT. The network and the tests know a node by world_address, which
 * never changes. Nodes and clients see other addresses, and these are translated at each step.
 *
 * There are two more addresses than nodes, so a node that starts often gets one that another had.
 * Clients also reach a node at its world_address, as by a name.
 */
#include "engine/base/prng.h"
#include "engine/node/internal.h"
#include "engine/wire/control.h"
#include "tests/harness/world_inside.h"

#define POOL_IP    0x0a000200u
#define NAT_PORT   20000u /* plus the index of the end that a client has sent to */
#define NOWHERE    ((struct torc_addr){.ip = 1, .port = 1})
#define LOOK_UP_NS 20000000u

static bool has_pool(const struct world *world)
{
    return world->config.names || world->config.ipv6 || world->config.moves != 0;
}

static void place_member(struct world *world, unsigned id, unsigned place)
{
    struct ring_member *member = &world->member[id - 1];
    world->node[id].place = place;
    if (world->config.ipv6)
        member->ipv6 = (struct ipv6){.byte = {0xfd, [15] = (uint8_t)place}};
    member->address.ip = world->config.ipv6 ? ipv6_handle(&member->ipv6) : POOL_IP + place;
    world->node[id].ip = world->pool_ip[place] = member->address.ip;
    world->pool_last[place] = id;
}

void world_addresses_begin(struct world *world, unsigned id)
{
    const struct world_config *config = &world->config;
    world->addresses_prng.state = config->seed ^ 0xadd2e55u;
    world->translates = has_pool(world) || config->nat != 0;
    world->member[id - 1].is_named = config->names;
    world->member[id - 1].is_witness = id == config->witness;
    if (config->racks != 0)
        world->member[id - 1].rack = (uint16_t)(1 + (id - 1) * config->racks / config->nodes);
    if (has_pool(world))
        place_member(world, id, id);
}

/* The node that has the address of the pool; 0: none. */
static unsigned holder_of(const struct world *world, unsigned place)
{
    for (unsigned id = 1; id <= world->config.nodes; id++)
        if (world->node[id].place == place)
            return id;
    return 0;
}

void world_move(struct world *world, unsigned id, unsigned place)
{
    const unsigned holder = holder_of(world, place);
    assert(has_pool(world) && world->node[id].node == NULL);
    if (holder != 0) {
        assert(world->node[holder].node == NULL);
        world->node[holder].place = 0;
        if (world->config.names)
            world->member[holder - 1].address.ip = 0; /* its name is gone */
    }
    place_member(world, id, place);
}

void world_addresses_start(struct world *world, unsigned id)
{
    struct prng *prng = &world->addresses_prng;
    const bool is_first = world->node[id].incarnation == 0;
    if (!has_pool(world) || is_first ||
        (world->node[id].place != 0 && prng_below(prng, 100) >= world->config.moves))
        return;
    unsigned place, holder;
    do {
        place = 1 + prng_below(prng, world->config.nodes + 2);
        holder = holder_of(world, place);
    } while (holder != 0 && world->node[holder].node != NULL);
    world_move(world, id, place);
}

struct ring_member *world_member(struct world *world, unsigned id)
{
    return &world->member[id - 1];
}

void world_addresses_look_up(struct world *world, unsigned id)
{
    struct world_node *node = &world->node[id];
    if (!world->config.names || world->now_ns < node->look_up_ns)
        return;
    node->look_up_ns = world->now_ns + LOOK_UP_NS;
    for (unsigned i = 0; i < node->config.ring.members; i++) {
        const struct ring_member *member = &world->member[i];
        if (member->address.ip != 0 && node_member_is_sought(node->node, member->id))
            node_member_resolved(node->node, member->id, member->address.ip, &member->ipv6);
    }
}

/* ---- translation ---- */

static bool is_behind_nat(const struct world *world, uint32_t ip)
{
    const uint32_t client = ip - world_client_address(0).ip;
    return client < WORLD_CLIENTS_MAX && (world->config.nat >> client & 1) != 0;
}

static uint16_t nat_port(const struct world *world, const struct world_end *end)
{
    return (uint16_t)(NAT_PORT + (end - world->end));
}

static bool is_node(const struct world *world, uint32_t ip)
{
    return ip - world_address(1, 0).ip < world->config.nodes;
}

struct torc_addr world_source(
    const struct world *world, const struct world_end *end, struct torc_addr from)
{
    if (is_behind_nat(world, from.ip))
        from.port = nat_port(world, end);
    else if (has_pool(world) && is_node(world, from.ip))
        from.ip = world->node[1 + from.ip - world_address(1, 0).ip].ip;
    return from;
}

struct torc_addr world_destination(
    const struct world *world, const struct world_end *end, struct torc_addr to)
{
    if (is_behind_nat(world, to.ip))
        return to.port == nat_port(world, end)
                   ? world_client_address(to.ip - world_client_address(0).ip)
                   : NOWHERE;
    for (unsigned id = 1; has_pool(world) && id <= world->config.nodes; id++)
        if (world->node[id].place != 0 && world->member[id - 1].address.ip == to.ip)
            return (struct torc_addr){.ip = world_address(id, 0).ip, .port = to.port};
    return to;
}

/* The member of the ring that has that address and incarnation; 0: none. */
static unsigned member_in(const struct ring *ring, uint32_t ip, uint64_t incarnation)
{
    for (uint16_t i = 0; ring != NULL && i < ring->members; i++)
        if (ring->member[i].address.ip == ip && ring->member[i].incarnation == incarnation)
            return ring->member[i].id;
    return 0;
}

/* The other end of a packet of data, by the node's own ring. A worker may still have an older one,
 * until the read leases that it has granted are over (F3). */
static unsigned member_meant(
    const struct world *world, const struct world_heard *heard, uint64_t incarnation)
{
    const struct node *node = world->node[heard->id].node;
    const unsigned id = member_in(node->shared.ring.current, heard->other.ip, incarnation);
    if (id != 0 || heard->worker >= node->shared.workers)
        return id;
    const struct worker *worker = node->worker[heard->worker];
    const bool keeps_ring = worker->grants.awaited > worker->revision;
    return keeps_ring ? member_in(worker->ring, heard->other.ip, incarnation) : 0;
}

struct torc_addr world_heard_address(const struct world *world, const struct world_heard *heard)
{
    const struct wire_packet *header = heard->packet;
    const struct wire_present *present = (const struct wire_present *)(header + 1);
    const struct torc_addr other = heard->other;
    unsigned id = 0;
    if (is_behind_nat(world, other.ip))
        return world_client_address(other.ip - world_client_address(0).ip);
    if (!has_pool(world) || heard->bytes < sizeof *header)
        return other;
    const bool asks = heard->sent && header->type == WIRE_PRESENT && present->echo == 0;
    if (header->type == WIRE_DATA && heard->sent) {
        id = member_meant(world, heard, header->receiver_incarnation);
    } else if (header->type == WIRE_DATA) { /* another node may have the address by now */
        id = member_meant(world, heard, header->sender_incarnation);
    }
    const bool is_unknown = header->type == WIRE_DATA && !heard->sent && id == 0;
    if (is_unknown || header->type == WIRE_CONTROL || asks) {
        for (unsigned place = 1; place <= world->config.nodes + 2; place++)
            id = world->pool_ip[place] == other.ip ? world->pool_last[place] : id;
    }
    return id != 0 ? (struct torc_addr){world_address(id, 0).ip, other.port} : other;
}
