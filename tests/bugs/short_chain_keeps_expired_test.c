/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A chain below min_members answers reads. A read of an expired key waits for a TIME entry, so the
 * chain has to append that entry. From level 5 on it is read-only, and refuses such a read (N3).
 */
#include "tests/cluster/clocks_fixture.h"
#include "tests/harness/group.h"

static void a_key_expires_in_a_chain_that_is_too_short_for_writes(void **unused)
{
    (void)unused;
    struct scene scene = scene_of((struct world_config){
        .seed = 1, .older = 1, .older_level = LEVEL_0_4, .class.min_members = NODES});
    const uint64_t end_ns = put_for(&scene, scene.key, 1000);
    world_kill(scene.world, 3);
    ends_at(&scene, scene.key, end_ns, 200);
    world_destroy(scene.world);
}

static void a_read_only_chain_never_answers_with_an_expired_key(void **unused)
{
    (void)unused;
    struct scene scene = scene_of((struct world_config){.seed = 1, .class.min_members = NODES});
    (void)put_for(&scene, scene.key, 1000);
    world_kill(scene.world, 3);
    world_run(scene.world, 1300 * TALE_MS);
    assert_int_equal(
        hand_do(&scene.hand, 0, WIRE_OP_GET, scene.key, NULL, 0).status, TORC_STATUS_TOO_FEW);
    world_start(scene.world, 3);
    world_run(scene.world, 1000 * TALE_MS);
    assert_int_equal(
        hand_do(&scene.hand, 0, WIRE_OP_GET, scene.key, NULL, 0).status, TORC_STATUS_NOT_FOUND);
    world_destroy(scene.world);
}

TEST_GROUP(short_chain_keeps_expired)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_expires_in_a_chain_that_is_too_short_for_writes),
        cmocka_unit_test(a_read_only_chain_never_answers_with_an_expired_key),
    };
    return GROUP_RUN(tests);
}
