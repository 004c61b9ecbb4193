/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/durable.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MS TALE_MS

static bool is_whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

/* All chains are at full strength, and all workers know; and whoever restarted was noticed. */
void durable_whole(struct world *world)
{
    world_run(world, 50 * MS);
    if (!world_run_until(world, is_whole, NULL, 5000 * MS)) {
        char want[256];
        world_want(world, want, sizeof want);
        fail_msg("the cluster does not become whole: %s", want);
    }
    world_run(world, 10 * MS);
}

struct world *durable_world(uint64_t seed, unsigned nodes, unsigned workers, uint32_t partitions)
{
    struct world *world = world_create(&(struct world_config){.seed = seed,
        .nodes = nodes,
        .workers = workers,
        .partitions = partitions,
        .claim = TORC_CLAIM_SPREAD,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 2000}});
    durable_whole(world);
    return world;
}

void durable_put(struct hand *hand, uint32_t partition, unsigned key, unsigned value)
{
    char name[16], text[16];
    hand_key(hand->world, partition, key, name);
    snprintf(text, sizeof text, "v%u", value);
    const struct hand_reply reply = hand_do(hand, partition, WIRE_OP_PUT, name, text, 0);
    assert_true(reply.came);
    assert_int_equal(reply.status, TORC_STATUS_OK);
}

/* Asks until there is an answer that says something. */
static struct hand_reply durable_get(struct hand *hand, uint32_t partition, unsigned key)
{
    char name[16];
    struct hand_reply reply = {0};
    hand_key(hand->world, partition, key, name);
    for (unsigned i = 0; i < 100; i++) {
        reply = hand_do(hand, partition, WIRE_OP_GET, name, NULL, 0);
        if (reply.came && (reply.status == TORC_STATUS_OK || reply.status == TORC_STATUS_NOT_FOUND))
            return reply;
        world_run(hand->world, 5 * MS);
    }
    return reply;
}

void durable_is_there(struct hand *hand, uint32_t partition, unsigned key, unsigned value)
{
    char text[16];
    const struct hand_reply reply = durable_get(hand, partition, key);
    snprintf(text, sizeof text, "v%u", value);
    assert_int_equal(reply.status, TORC_STATUS_OK);
    assert_int_equal(reply.total, strlen(text));
    assert_memory_equal(reply.value, text, strlen(text));
}

void durable_open(struct hand *hand, struct world *world, uint32_t partitions)
{
    for (uint32_t p = 0; p < partitions; p++) {
        hand[p] = hand_new(world, p);
        assert_true(hand_open(&hand[p], p, 70 + p));
    }
}

void durable_down_and_up(struct world *world, unsigned nodes)
{
    for (unsigned id = 1; id <= nodes; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= nodes; id++)
        world_start(world, id);
    durable_whole(world);
}

/* Three members with a few entries of one partition, in batches of one. */
struct world *durable_small(uint64_t seed, struct hand *hand, unsigned puts)
{
    struct world *world = durable_world(seed, 3, 1, 1);
    durable_open(hand, world, 1);
    for (unsigned i = 0; i < puts; i++)
        durable_put(hand, 0, i, i);
    world_run(world, 20 * MS);
    return world;
}

void durable_unheard(struct world *world, struct hand *hand, unsigned head, unsigned nodes)
{
    char key[16];
    for (unsigned id = 1; id <= nodes; id++)
        world_cut(world, head, id, id != head);
    hand_key(world, 0, 1, key);
    for (unsigned i = 0; i < 3; i++)
        hand_send(hand, head, 0, WIRE_OP_PUT, ++hand->number, key, "never", 0);
    world_run(world, 5 * MS);
    world_kill(world, head);
    world_heal(world);
}

unsigned durable_dropped(struct world *world, struct hand *hand)
{
    const struct ring *ring = world_ring(world);
    const unsigned head = ring->member[ring_chain(ring, 0)[0].member].id;
    durable_unheard(world, hand, head, 3);
    world_run(world, 100 * MS);
    durable_put(hand, 0, 1, 77);
    world_start(world, head);
    durable_whole(world);
    return head;
}
