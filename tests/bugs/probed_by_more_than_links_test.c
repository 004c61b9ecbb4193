/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker has as many links as its chains need. Out of all chains, for no data had reached it, it
 * was asked by more peers at once than that: the link to one was forgotten for the next, and with
 * it that an acknowledgement was due. So one of them never heard it again, and it never came back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/harness/forge.h"
#include "tests/harness/group.h"

#define NODES 9u /* with one partition a worker has 7 links */
#define MS    1000000u

static void hear(void *context, const struct world_heard *heard)
{
    bool *answered = context;
    if (((const struct wire_packet *)heard->packet)->type != WIRE_DATA)
        return;
    for (unsigned id = 2; heard->sent && heard->id == 1 && id <= NODES; id++)
        answered[id] |= heard->other.ip == world_address(id, 0).ip;
}

static void each_peer_is_answered(void **state)
{
    (void)state;
    bool answered[NODES + 1] = {false};
    struct world *world = world_create(
        &(struct world_config){.seed = 1, .nodes = NODES, .partitions = 1, .replicas = 1});
    assert_true(world_serving(world, 100 * MS));
    world_run(world, 10 * MS);
    world_overhear(world, hear, answered);
    for (unsigned id = 2; id <= NODES; id++) {
        struct forge forge;
        forge_data(&forge, world, id, 1, 1000);
        struct wire_frame *probe = forge_frame(&forge, WIRE_FRAME_PROBE, 0, 64);
        probe->epoch = 0;
        forge_send(&forge);
    }
    world_run(world, MS);
    for (unsigned id = 2; id <= NODES; id++)
        assert_true(answered[id]);
    world_destroy(world);
}

TEST_GROUP(probed_by_more_than_links)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_peer_is_answered)};
    return GROUP_RUN(tests);
}
