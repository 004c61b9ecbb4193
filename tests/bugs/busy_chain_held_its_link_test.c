/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A vnode stayed first in its link's list until it had sent all its entries. If it got new ones as
 * fast as the link took them, the other chains of that link stood still.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"
#include "tests/harness/tale.h"

#define MS TALE_MS

static void a_write_passes_a_chain_that_fills_the_link(void **state)
{
    (void)state;
    struct world *world = tale_world(&(struct world_config){.nodes = 2,
        .partitions = 4,
        .delay_ns = MS / 2,
        .receive_packets = 16,
        .class = {.window = 64, .session_window = 64}});
    struct load *load = load_create(
        world, &(struct load_config){
                   .keys = 1, .value_bytes = 1000, .every_ns = MS / 6, .deadline_ns = 5000 * MS});
    const struct ring *ring = world_ring(world);
    const uint32_t busy = load_partition(load, 0);
    uint32_t other = 0;
    while (other == busy || ring_chain(ring, other)->member != ring_chain(ring, busy)->member)
        other++;
    char key[16];
    struct hand hand = hand_new(world, 1);
    hand_key(world, other, 0, key);
    assert_true(hand_open(&hand, other, 1));

    load_resume(load);
    world_run(world, 50 * MS);
    assert_true(
        WORLD_COUNTER(world, 1, links_no_credit) + WORLD_COUNTER(world, 2, links_no_credit) > 0);
    hand_send(&hand, 0, other, WIRE_OP_PUT, 1, key, "v", 0);
    const struct hand_reply reply = hand_wait(&hand, 1, 5 * MS);
    assert_true(reply.came && reply.status == TORC_STATUS_OK);
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(busy_chain_held_its_link)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_passes_a_chain_that_fills_the_link),
    };
    return GROUP_RUN(tests);
}
