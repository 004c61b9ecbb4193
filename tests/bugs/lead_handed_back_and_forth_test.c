/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A drained leader handed the lead to a member that had just restarted. The others still accused
 * its former process, and deposed it at once. The first one won again, and handed over again. No
 * leader lasted for a lease, so the restart was never recorded, and the member's chains never
 * served.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"
#include "tests/harness/tale.h"

#define MS TALE_MS

static bool leads(struct world *world, void *context)
{
    (void)context;
    return world_leader(world) == 3;
}

static bool has_returned(struct world *world, void *context)
{
    (void)context;
    return state_member(world_newest(world), 3)->incarnation == world_incarnation(world, 3);
}

static void the_only_member_that_is_not_drained_returns(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 3,
        .replicas = 1,
        .max_lag_ns = 2500000,
        .data_away_ns = 75 * MS,
        .restart_wait_ns = WORLD_NO_RESTART_WAIT,
        .class.durability = RING_DURABILITY_DISK});
    assert_true(world_serving(world, 1000 * MS));
    for (unsigned id = 1; id <= 2; id++) {
        tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_DRAIN, .id = id, .first = 1});
        world_run(world, 300 * MS);
    }
    struct load *load = load_create(
        world, &(struct load_config){
                   .keys = 8, .value_bytes = 20, .every_ns = MS, .deadline_ns = 500 * MS});
    load_resume(load); /* its overdue calls make the nodes look for a member that lags */
    for (uint64_t away_ns = 0; away_ns <= 12 * MS; away_ns += 3 * MS) {
        assert_true(world_run_until(world, leads, NULL, 2000 * MS));
        world_run(world, 50 * MS);
        world_kill(world, 3);
        world_run(world, away_ns);
        world_start(world, 3);
        assert_true(world_run_until(world, has_returned, NULL, 200 * MS));
    }
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(lead_handed_back_and_forth)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_only_member_that_is_not_drained_returns),
    };
    return GROUP_RUN(tests);
}
