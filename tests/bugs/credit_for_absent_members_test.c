/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker divided its receive descriptors among all links that it had memory for, also those to
 * members that might be added one day. So each link of a real cluster had the least credit, four
 * packets, and waited for acknowledgements all the time.
 */
#include "engine/node/internal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

static void the_members_that_exist_share_all_credit(void **unused)
{
    (void)unused;
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 4,
        .partitions = 3,
        .claim = TORC_CLAIM_SPREAD,
        .receive_packets = 240});
    durable_whole(world);
    struct load *load = load_create(world,
        &(struct load_config){
            .keys = 30, .value_bytes = 10, .every_ns = TALE_MS, .deadline_ns = 1000 * TALE_MS});
    const struct wire_admin remove = {.verb = WIRE_VERB_REMOVE, .id = 4};
    assert_int_equal(load_admin(load, &remove), TORC_STATUS_OK);
    world_run(world, 500 * TALE_MS);
    load_resume(load);
    world_run(world, 50 * TALE_MS);
    for (unsigned id = 1; id <= 3; id++) {
        const struct chain_set *chains = &world_node(world, id)->worker[0]->vnodes.chains;
        unsigned links = 0;
        for (uint32_t i = 0; i < chains->links; i++)
            links += !chains->link[i].dead && chains->link[i].credit_now == 240 / 2 / 3;
        assert_int_equal(links, 2);
    }
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(credit_for_absent_members)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_members_that_exist_share_all_credit)};
    return GROUP_RUN(tests);
}
