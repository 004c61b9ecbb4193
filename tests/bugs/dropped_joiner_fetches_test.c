/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A joiner on disk was dropped from its chain while its node stopped, so it kept its data. It also
 * kept its fetch, and asked its former tail for ever. Once that member was removed, the requests
 * went to address 0.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "engine/replication/send/datagram.h"
#include "engine/replication/vnode_internal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

static struct vnode_set *vnodes_of(struct world *world, unsigned id)
{
    return &world_node(world, id)->worker[0]->vnodes;
}

static bool has_fetch(struct world *world, void *context)
{
    const struct vnode_set *set = vnodes_of(world, *(unsigned *)context);
    return set->by_place[0] != VNODE_NONE && vnode_fetch_of(set, set->by_place[0]) != NULL;
}

static bool is_fetching(struct world *world, void *context)
{
    const struct vnode_set *set = vnodes_of(world, *(unsigned *)context);
    return has_fetch(world, context) && set->vnode[set->by_place[0]].join == VNODE_JOIN_STAGE;
}

static void a_joiner_that_keeps_its_data_stops_asking(void **unused)
{
    (void)unused;
    struct hand hand;
    struct world *world = durable_small(1, &hand, 1);
    unsigned id = 1 + world_leader(world) % 3;
    struct tale_loss pieces = {.type = WIRE_FRAME_SNAPSHOT_PIECE, .count = UINT32_MAX};
    world_lose_if(world, tale_lose, &pieces);
    world_kill(world, id);
    world_run(world, 50 * TALE_MS);
    for (unsigned i = 0; i < 600; i++) /* more than the logs keep */
        durable_put(&hand, 0, 0, i);
    world_start(world, id);
    assert_true(world_run_until(world, is_fetching, &id, 1000 * TALE_MS));

    node_leave(world_node(world, id));
    world_run(world, 50 * TALE_MS);
    const struct vnode_set *set = vnodes_of(world, id);
    assert_int_not_equal(set->stale.by_place[0], VNODE_NONE);
    assert_null(vnode_fetch_of(set, set->stale.by_place[0]));
    world_destroy(world);
}

static void nothing_is_sent_on_a_dead_link(void **unused)
{
    (void)unused;
    struct world *world = durable_world(1, 3, 1, 3);
    const unsigned id = world_leader(world), gone = 1 + id % 3;
    struct worker *worker = world_node(world, id)->worker[0];
    const uint32_t link = worker_link(worker, ring_member_by_id(world_ring(world), gone), 0);
    world_kill(world, gone);
    world_run(world, 100 * TALE_MS);

    struct wire_packet packet[WIRE_PACKET_BYTES / sizeof(struct wire_packet) + 1];
    struct torc_tx tx = {.data = (uint8_t *)packet, .capacity = WIRE_PACKET_BYTES};
    struct torc_burst burst = {.tx = &tx, .tx_count = 1};
    struct vnode_datagram datagram;
    outbox_begin(&worker->vnodes.outbox, &burst);
    assert_false(vnode_datagram_open(&worker->vnodes, link, &datagram));
    assert_int_equal(burst.tx_used, 0);
    world_destroy(world);
}

TEST_GROUP(dropped_joiner_fetches)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_joiner_that_keeps_its_data_stops_asking),
        cmocka_unit_test(nothing_is_sent_on_a_dead_link),
    };
    return GROUP_RUN(tests);
}
