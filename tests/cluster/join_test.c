/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that joins asks the tails of its chains for what it lacks, and leaves them alone for the
 * rest of the time: all its joins together keep to the share that was configured.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS   1000000ull
#define KEYS 20000u

struct share {
    uint64_t at_ns;
    uint64_t fetching_ns; /* something was fetched */
    uint64_t asking_ns;   /* answers were on their way, each by itself */
    bool fetching;
    unsigned asking; /* fetches */
};

static bool whole(struct world *world, void *context)
{
    struct share *share = context;
    if (share == NULL)
        return world_whole(world);
    const uint64_t passed_ns = world_now_ns(world) - share->at_ns;
    const struct vnode_set *set = &world_node(world, 2)->worker[0]->vnodes;
    share->at_ns = world_now_ns(world);
    share->fetching_ns += share->fetching ? passed_ns : 0;
    share->asking_ns += share->asking * passed_ns;
    share->fetching = false;
    share->asking = 0;
    for (uint32_t i = 0; i < VNODE_FETCHES; i++) {
        share->fetching |= set->fetch[i].vnode != VNODE_NONE;
        share->asking += set->fetch[i].vnode != VNODE_NONE && set->fetch[i].asked_ns != 0;
    }
    return world_whole(world);
}

/* Of 100 parts of the time that it took a member to fetch 16 partitions. */
static unsigned share_of(unsigned percent)
{
    struct world *world = world_create(&(struct world_config){.seed = percent,
        .nodes = 3,
        .partitions = 16,
        .delay_ns = 10000,
        .class = {.window = 256, .kv_blocks = 100000}});
    assert_true(world_run_until(world, whole, NULL, 3000 * MS));
    struct load *load = load_create(world,
        &(struct load_config){
            .keys = KEYS, .value_bytes = 1000, .every_ns = MS / 20, .deadline_ns = 2000 * MS});
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), KEYS);
    world_kill(world, 2);
    world_run(world, 300 * MS);
    world_start(world, 2);
    world_node(world, 2)->worker[0]->vnodes.join_percent = percent;
    struct share share = {.at_ns = world_now_ns(world)};
    assert_true(world_run_until(world, whole, &share, 30000 * MS));
    load_destroy(load);
    world_destroy(world);
    print_message("%u%% allowed: %llu of %llu us\n", percent,
        (unsigned long long)share.asking_ns / 1000, (unsigned long long)share.fetching_ns / 1000);
    assert_true(share.asking_ns > 0);
    return (unsigned)(100 * share.asking_ns / share.fetching_ns);
}

static void a_join_keeps_to_its_share(void **state)
{
    (void)state;
    static const unsigned percents[] = {5, 25, 50};
    for (unsigned i = 0; i < sizeof percents / sizeof *percents; i++) {
        const unsigned share = share_of(percents[i]);
        assert_in_range(share, percents[i] / 3, percents[i] + percents[i] / 10);
    }
}

TEST_GROUP(join)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_join_keeps_to_its_share)};
    return GROUP_RUN(tests);
}
