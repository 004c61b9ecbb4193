/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member was removed, and added again in the same life: others numbered their packets to it from
 * 0 again, and it took them for old ones until they had caught up.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS 1000000ull

static bool whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

static bool without_4(struct world *world, void *context)
{
    (void)context;
    return state_slot(world_newest(world), 4) == STATE_NO_SLOT;
}

static void who_is_a_member_again_hears_the_others(void **unused)
{
    (void)unused;
    struct world *world =
        world_create(&(struct world_config){.seed = 1, .nodes = 4, .replicas = 2});
    struct torc_addr address = world_address(4, 0);
    struct wire_admin remove = {.verb = WIRE_VERB_REMOVE, .id = 4};
    struct wire_admin add = {.verb = WIRE_VERB_ADD,
        .id = 4,
        .ip = address.ip,
        .port = address.port,
        .workers = 1,
        .name = "n4"};
    assert_true(world_run_until(world, whole, NULL, 3000 * MS));
    struct load *load = load_create(
        world, &(struct load_config){.keys = 3000, .every_ns = MS, .deadline_ns = 1000 * MS});
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), 3000);
    assert_int_equal(load_admin(load, &remove), TORC_STATUS_OK);
    assert_true(world_run_until(world, without_4, NULL, 3000 * MS));
    world_run(world, 100 * MS);
    assert_int_equal(load_admin(load, &add), TORC_STATUS_OK);
    assert_true(world_run_until(world, whole, NULL, 200 * MS));
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(link_numbers_begin_again)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_a_member_again_hears_the_others),
    };
    return GROUP_RUN(tests);
}
