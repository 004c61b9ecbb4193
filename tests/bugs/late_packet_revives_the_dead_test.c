/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A packet of a member that had died was long under way. It came when the cluster had just taken
 * the member for down, which so was up again, with all that it had had: the chain went on from it,
 * and without the one that was there.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define MS TALE_MS

static uint8_t state_of(const struct world *world, unsigned id)
{
    const struct state *state = world_newest(world);
    return state->member[state_slot(state, id)].state;
}

static void the_dead_stay_down(void **unused)
{
    (void)unused;
    struct world *world = durable_world(51, 4, 1, 8);
    const unsigned leader = world_leader(world), id = leader % 4 + 1;
    struct tale_kept kept = {
        .which = {.from = id, .to = leader, .type = WIRE_FRAME_HEARTBEAT, .count = 1}};
    world_lose_if(world, tale_keep, &kept);
    while (kept.bytes == 0)
        world_run(world, MS / 10);
    world_kill(world, id);
    for (unsigned i = 0; state_of(world, id) != STATE_DOWN; i++) {
        assert_true(i < 1000);
        world_run(world, MS);
    }
    world_lose_if(world, NULL, NULL);
    tale_deliver(world, &kept);
    for (unsigned i = 0; i < 200; i++) {
        world_run(world, MS / 10);
        assert_int_equal(state_of(world, id), STATE_DOWN);
    }
    world_start(world, id);
    durable_whole(world);
    world_destroy(world);
}

TEST_GROUP(late_packet_revives_the_dead)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_dead_stay_down)};
    return GROUP_RUN(tests);
}
