/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A chain below min_members answers reads. A read of an expired key waits for a TIME entry, so the
 * chain has to append that entry.
 */
#include "tests/cluster/clocks_fixture.h"
#include "tests/harness/group.h"

static void a_key_expires_in_a_chain_that_is_too_short_for_writes(void **unused)
{
    (void)unused;
    struct scene scene = scene_of((struct world_config){.seed = 1, .class.min_members = NODES});
    const uint64_t end_ns = put_for(&scene, scene.key, 1000);
    world_kill(scene.world, 3);
    ends_at(&scene, scene.key, end_ns, 200);
    world_destroy(scene.world);
}

TEST_GROUP(short_chain_keeps_expired)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_expires_in_a_chain_that_is_too_short_for_writes),
    };
    return GROUP_RUN(tests);
}
