/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that came up asked for its first lease only with its next heartbeat. By then it could be
 * the head or the tail of its chains again, and calls that need a lease waited.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define MS 1000000ull

static bool is_up(struct world *world, void *context)
{
    const unsigned id = *(unsigned *)context;
    const struct state_member *member = state_member(world_newest(world), id);
    return member->state == STATE_UP && member->incarnation == world_incarnation(world, id);
}

static void a_member_has_a_lease_as_soon_as_it_is_up(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 3,
        .heartbeat_ns = 100 * MS,
        .lease_ns = 400 * MS,
        .restart_wait_ns = WORLD_NO_RESTART_WAIT});
    assert_true(world_serving(world, 10000 * MS));
    unsigned id = world_leader(world) % 3 + 1;
    for (unsigned phase_ms = 0; phase_ms < 100; phase_ms += 20) {
        world_kill(world, id);
        world_run(world, (1000 + phase_ms) * MS);
        world_start(world, id);
        assert_true(world_run_until(world, is_up, &id, 1000 * MS));
        world_run(world, 15 * MS);
        assert_true(world_node(world, id)->worker[0]->vnodes.chains.lease);
    }
    world_destroy(world);
}

TEST_GROUP(lease_asked_for_late)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_has_a_lease_as_soon_as_it_is_up),
    };
    return GROUP_RUN(tests);
}
