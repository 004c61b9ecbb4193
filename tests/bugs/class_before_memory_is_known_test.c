/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A new leader has not heard yet how much memory the members have. It made any class that an
 * operator asked for; then no quota fitted, and partitions without members stayed so for ever.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "engine/control/control.h"
#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define MS 1000000u

/* More than all nodes have together. */
static const struct ring_class too_large = {
    .replicas = 2, .partitions = 4, .hash = TORC_HASH_SHA1, .min_members = 1, .kv_blocks = 100000};

/* Asks whoever leads, as an operator's packets do. True: it was answered. */
static bool is_answered(struct world *world, void *context)
{
    const char **why = context;
    const unsigned leader = world_leader(world);
    uint16_t number;
    if (leader == 0 ||
        !raft_may_lead(world_node(world, leader)->control->membership->consensus.raft))
        return false;
    return class_choose(world_node(world, leader)->control->membership, &too_large, "kv", &number,
               why) != CLASS_PENDING;
}

static void a_class_waits_until_memory_is_known(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){
        .seed = 5, .nodes = 3, .places = 12, .memory = 1, .class = {.kv_blocks = 100}});
    const char *why = NULL;
    assert_true(world_serving(world, 3000 * (uint64_t)MS));
    for (unsigned i = 0; i < 4; i++) {
        for (unsigned id = 1; id <= 3; id++)
            world_kill(world, id);
        for (unsigned id = 1; id <= 3; id++)
            world_start(world, id);
        assert_true(world_run_until(world, is_answered, &why, 3000 * (uint64_t)MS));
        assert_non_null(why);
        assert_non_null(strstr(why, "raise memory.total"));
        world_run(world, 100 * MS);
        assert_int_equal(world_newest(world)->classes, 1);
    }
    world_destroy(world);
}

TEST_GROUP(class_before_memory_is_known)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_class_waits_until_memory_is_known),
    };
    return GROUP_RUN(tests);
}
