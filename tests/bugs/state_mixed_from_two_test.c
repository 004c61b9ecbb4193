/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that had been away got its chain's state anew, and crashed when its log held new
 * entries, but not the whole of that state. At the next start the new entries were taken for the
 * continuation of the old state. It joined as one that had it all, and its chain came to say what
 * it said.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "drivers/disk/sim.h"
#include "engine/cluster/state.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define MS   TALE_MS
#define KEYS 2000u

/* Of four members; the seven other partitions keep the oldest segments in use. */
static struct world *filled(struct hand *hand)
{
    char key[16], text[1001];
    struct world *world = world_create(&(struct world_config){.seed = 21,
        .nodes = 4,
        .workers = 1,
        .partitions = 8,
        .claim = TORC_CLAIM_SPREAD,
        .large_logs = true,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 200000}});
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = 0;
    durable_whole(world);
    durable_open(hand, world, 1);
    for (unsigned i = 0; i < KEYS; i++) {
        hand_key(world, 0, 10 + i, key);
        assert_int_equal(hand_do(hand, 0, WIRE_OP_PUT, key, text, 0).status, TORC_STATUS_OK);
    }
    durable_put(hand, 0, 1, 1);
    world_run(world, 200 * MS);
    return world;
}

static unsigned length(const struct world *world)
{
    return world_newest(world)->chain[0].length;
}

/* The head writes what nobody else hears of, and dies; the chain goes on. Returns who that was. */
static unsigned lose_head(struct world *world, struct hand *hand)
{
    const struct state *state = world_newest(world);
    const unsigned head = state->member[state_replicas(state, 0)[0].member].id;
    durable_unheard(world, hand, head, 4);
    while (state_position(world_newest(world), 0, state_slot(world_newest(world), head)) >= 0)
        world_run(world, MS / 4);
    hand->awaited = 0;
    durable_put(hand, 0, 1, 77);
    while (length(world) < 3)
        world_run(world, MS / 4);
    world_run(world, 100 * MS);
    return head;
}

static bool joined(struct world *world, unsigned id)
{
    return WORLD_COUNTER(world, id, joins_by_snapshot) + WORLD_COUNTER(world, id, joins_by_delta) >
           0;
}

static void what_follows_a_new_state_does_not_follow_the_old_one(void **state)
{
    (void)state;
    struct hand hand;
    char key[16];
    struct world *world = filled(&hand);
    const unsigned head = lose_head(world, &hand);
    const struct state *newest = world_newest(world);
    const unsigned first = newest->member[state_replicas(newest, 0)[0].member].id;
    disk_sim_faults(world_disk(world, head), &(struct disk_sim_faults){.delay_ns = 20 * MS});
    world_start(world, head);
    for (unsigned i = 0; !joined(world, head); i++) {
        assert_true(i < 100000);
        if (i == 10000)
            world_kill(world, first); /* so that it is needed */
        world_run(world, MS / 50);
    }
    for (unsigned i = 0; i < 60; i++) {
        hand_key(world, 0, 2 + i % 5, key);
        hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, key, "more", 0);
        world_run(world, MS);
    }
    world_kill(world, head);
    world_start(world, head);
    world_run(world, 300 * MS);
    if (world_node(world, first) == NULL)
        world_start(world, first);
    durable_whole(world);
    durable_is_there(&hand, 0, 1, 77);
    world_destroy(world);
}

TEST_GROUP(state_mixed_from_two)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_follows_a_new_state_does_not_follow_the_old_one)};
    return GROUP_RUN(tests);
}
