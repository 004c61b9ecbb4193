/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A link outlives the failures of its peer. Its silence was added up over all peers that had its
 * slot, so members that had been cut off never came back. And if the peer returned as the same
 * incarnation, packets in flight never timed out, so the node never drained.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/tale.h"

#define MS TALE_MS

static bool is_data(
    void *unused, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)unused, (void)from, (void)to, (void)bytes;
    return ((const struct wire_packet *)packet)->type == WIRE_DATA;
}

/* One chain, of nodes 1 and 2. */
static struct world *begin(void)
{
    return tale_world(&(struct world_config){.nodes = 3,
        .replicas = 2,
        .partitions = 1,
        .heartbeat_ns = MS,
        .lease_ns = 10 * MS,
        .data_away_ns = 3000 * MS});
}

static void silence_begins_again_with_each_incarnation(void **unused)
{
    (void)unused;
    struct world *world = begin();
    world_lose_if(world, is_data, NULL);
    for (unsigned restarts = 0; restarts < 3; restarts++) {
        world_kill(world, 2);
        world_start(world, 2);
        world_run(world, 900 * MS);
        assert_in_range(
            world_node(world, 1)->shared.worker[0].silent[1], SHARED_ANSWERS, SHARED_ANSWERS + 900);
    }
    world_destroy(world);
}

static bool is_alive(struct world *world, void *link)
{
    (void)world;
    return !((const struct link *)link)->dead;
}

static void packets_time_out_once_the_peer_is_up_again(void **unused)
{
    (void)unused;
    char key[16];
    struct world *world = begin();
    struct hand hand = tale_hand(world, 0, key);
    struct worker *worker = world_node(world, 1)->worker[0];
    struct link *link = &worker->vnodes.chains.link[worker_link(worker, 1, 0)];
    world_lose_if(world, is_data, NULL);
    world_pause(world, 2, 100 * MS);
    hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, key, "v", 0);
    world_run(world, 90 * MS);
    const uint64_t timeout_ns = link->rto_at_ns;
    assert_true(link->dead && timeout_ns != 0);
    assert_true(world_run_until(world, is_alive, link, 1000 * MS));
    assert_true(link->rto_at_ns != timeout_ns);
    world_destroy(world);
}

TEST_GROUP(link_outlives_peer)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(silence_begins_again_with_each_incarnation),
        cmocka_unit_test(packets_time_out_once_the_peer_is_up_again),
    };
    return GROUP_RUN(tests);
}
