/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A former member returned with too little memory for its read-only chains. The leader joined it,
 * since former members go first, and dropped it, since its worker was overfull. That went on for
 * ever, and each step began a new chain epoch.
 */
#include "tests/cluster/lending_fixture.h"
#include "tests/harness/group.h"

#define PARTITIONS 4u

/* Node 1 reports so much memory for each worker. It has more, so that it can load its copies. */
static void restart_with(struct world *world, uint32_t blocks)
{
    world_kill(world, 1);
    world_run(world, 1000 * MS);
    world->node[1].config.membership.kv_blocks = blocks;
    world_start(world, 1);
}

static unsigned worker_on_node_1(const struct state *state, uint32_t place)
{
    return state_replicas(state, place)[state_position(state, place, 0)].worker;
}

static uint64_t epochs_during(struct world *world, uint64_t ns)
{
    const uint64_t before = world_newest(world)->epoch;
    world_run(world, ns);
    return world_newest(world)->epoch - before;
}

static void returns_with_too_little(unsigned workers)
{
    struct world_config config = world_shipped();
    config.protect = SEAL_NONE; /* a hand does not sign */
    config.workers = workers;
    config.partitions = PARTITIONS;
    config.class.min_members = 3;
    config.large_logs = true;
    config.restart_wait_ns = WORLD_NO_RESTART_WAIT;
    struct world *world = new_world(config);
    uint32_t neighbour = 1;
    while (worker_on_node_1(world_newest(world), neighbour) !=
           worker_on_node_1(world_newest(world), 0))
        neighbour++;
    struct hand hand;
    assert_int_equal(fill(&hand, world, neighbour, 14), 140);
    assert_int_equal(fill(&hand, world, 0, 19), 190);

    restart_with(world, 300);
    world_run(world, 1000 * MS);
    const struct state *state = world_newest(world);
    assert_int_equal(state_is_former(state, 0, 0) + state_is_former(state, neighbour, 0), 1);
    assert_int_equal(epochs_during(world, 1000 * MS), 0);
    world_run(world, leader_of(world)->config.data_away_ns);
    assert_int_equal(epochs_during(world, 1000 * MS), 0);
    assert_true(leader_of(world)->quotas.join_is_refused);

    restart_with(world, (PARTITIONS + 1) * FIRST);
    durable_whole(world);
    assert_int_equal(write_key(&hand, 0, WIRE_OP_GET, 18), TORC_STATUS_OK);
    world_destroy(world);
}

static void it_waits_for_memory(void **unused)
{
    (void)unused;
    returns_with_too_little(1);
}

static void it_also_waits_if_a_worker_without_the_copy_has_memory(void **unused)
{
    (void)unused;
    returns_with_too_little(2);
}

TEST_GROUP(former_member_joined_in_a_loop)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_waits_for_memory),
        cmocka_unit_test(it_also_waits_if_a_worker_without_the_copy_has_memory),
    };
    return GROUP_RUN(tests);
}
