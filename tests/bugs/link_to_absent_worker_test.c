/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member's slot went to a node with fewer workers. The others kept their links to the workers
 * that were gone, and probed them. Nobody answered, so the healthy node was isolated for ever.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "engine/wire/control.h"
#include "tests/harness/group.h"
#include "tests/harness/tale.h"

#define DATA_AWAY_NS (80 * TALE_MS)

/* Nodes 1 to 4 are members, with three workers each. Node 5 has one, and is down. */
static struct world *cluster(void)
{
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 5,
        .members = 4,
        .workers = 3,
        .partitions = 12,
        .data_away_ns = DATA_AWAY_NS});
    world_kill(world, 5);
    world_workers(world, 5, 1);
    world_run(world, 100 * TALE_MS);
    assert_true(world_whole(world));
    return world;
}

static bool is_whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

static bool is_any_isolated(struct world *world, void *context)
{
    (void)context;
    const struct state *state = world_newest(world);
    for (uint16_t i = 0; i < state->slots; i++)
        if (state_is_isolated(&state->member[i]))
            return true;
    return false;
}

static bool is_removed(struct world *world, void *context)
{
    (void)context;
    return state_slot(world_newest(world), 4) == STATE_NO_SLOT;
}

static void assert_serves(struct world *world, unsigned id)
{
    assert_false(world_run_until(world, is_any_isolated, NULL, 4 * DATA_AWAY_NS));
    assert_true(world_run_until(world, is_whole, NULL, 1000 * TALE_MS));
    const struct state *state = world_newest(world);
    assert_int_equal(state->member[state_slot(state, id)].workers, 1);
    assert_true(state_replicas_of(state, state_slot(state, id)) > 0);
}

static void a_member_restarts_with_fewer_workers(void **unused)
{
    (void)unused;
    struct world *world = cluster();
    world_kill(world, 4);
    world_workers(world, 4, 1);
    world_start(world, 4);
    assert_serves(world, 4);
    world_destroy(world);
}

static void a_node_with_fewer_workers_gets_the_slot(void **unused)
{
    (void)unused;
    struct world *world = cluster();
    const uint16_t slot = state_slot(world_newest(world), 4);
    const struct torc_addr address = world_address(5, 0);
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_REMOVE, .id = 4});
    assert_true(world_run_until(world, is_removed, NULL, 1000 * TALE_MS));
    world_kill(world, 4);
    world_start(world, 5);
    world_run(world, 50 * TALE_MS); /* a leader takes one command at a time */
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_ADD,
                            .id = 5,
                            .ip = address.ip,
                            .port = address.port,
                            .workers = 1,
                            .name = "n5"});
    assert_serves(world, 5);
    assert_int_equal(state_slot(world_newest(world), 5), slot);
    world_destroy(world);
}

TEST_GROUP(link_to_absent_worker)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_restarts_with_fewer_workers),
        cmocka_unit_test(a_node_with_fewer_workers_gets_the_slot),
    };
    return GROUP_RUN(tests);
}
