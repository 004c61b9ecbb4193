/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A replica that differed joined again with nothing. The tail's log still had every entry, so the
 * joiner got no snapshot and executed all of them again. A faulty service then reached the same
 * wrong state.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/wire/control.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/tamper.h"

static void a_repair_is_a_snapshot_however_short_the_log(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(19, &hand, 1);
    const unsigned tail = tamper_member(world, 0, 2);
    uint64_t serial = 0;
    *tamper_byte(tamper_replica(world, tail, 0), &serial) ^= 1;
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_COMPARE});
    world_run(world, 200 * TALE_MS);
    durable_whole(world);
    assert_int_equal(WORLD_COUNTER(world, tail, replicas_differed), 1);
    assert_int_equal(WORLD_COUNTER(world, tail, joins_by_log), 0);
    assert_int_equal(WORLD_COUNTER(world, tail, joins_by_snapshot), 1);
    world_destroy(world);
}

TEST_GROUP(repair_replays_the_log)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_repair_is_a_snapshot_however_short_the_log)};
    return GROUP_RUN(tests);
}
