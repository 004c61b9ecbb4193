/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The end of a log was cut, and its node crashed again soon after its start: a new segment was
 * there, and nothing in it yet. So the log seemed to end as it should, and nobody doubted it any
 * more.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/shared/shared.h"
#include "engine/wire/control.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/scar.h"

#define US 1000u

static uint8_t suspect_of(struct world *world, unsigned id)
{
    return ((const struct shared *)world_node(world, id))->kept[0].suspect;
}

static void it_is_known_after_another_crash(void **state)
{
    (void)state;
    for (uint64_t after_ns = 60 * US; after_ns < 400 * US; after_ns += 5 * US) {
        struct hand hand;
        struct world *world = durable_small(after_ns, &hand, 3);
        for (unsigned id = 1; id <= 3; id++)
            world_kill(world, id);
        scar_tear(world, 1);
        world_start(world, 1);
        assert_int_equal(suspect_of(world, 1), WIRE_KEPT_TORN);
        world_run(world, after_ns);
        world_kill(world, 1);
        world_start(world, 1);
        assert_int_equal(suspect_of(world, 1), WIRE_KEPT_TORN);
        world_destroy(world);
    }
}

TEST_GROUP(cut_end_forgotten)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_is_known_after_another_crash)};
    return GROUP_RUN(tests);
}
