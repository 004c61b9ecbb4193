/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member with a full disk reminds the head once in each scan of its vnodes. With more than 3,200
 * vnodes a scan takes longer than the half second after which the head forgot, so it accepted
 * writes that could not be committed.
 */
#include "engine/node/internal.h"
#include "engine/replication/vnode_internal.h"
#include "engine/replication/vnode_journal.h"
#include "tests/cluster/durable.h"
#include "tests/harness/group.h"

/* Scans the head's vnode two seconds later. True if it still refuses writes. */
static bool refuses_after_slow_scan(struct vnode_set *set, uint32_t vnode)
{
    set->chains.now_ns += 2000 * TALE_MS;
    vnode_disk_full_scan(set, vnode);
    return (set->chains.chain[vnode].refuses & CHAIN_REFUSES_DISK_FULL) != 0;
}

static void a_head_remembers_from_one_slow_scan_to_the_next(void **unused)
{
    (void)unused;
    struct hand hand;
    struct world *world = durable_small(1, &hand, 1);
    const struct state *state = world_newest(world);
    const unsigned head = state->member[state_replicas(state, 0)[0].member].id;
    struct vnode_set *set = &world_node(world, head)->worker[0]->vnodes;
    const uint32_t vnode = vnode_find(set, 0, 0);
    for (unsigned i = 0; i < 10; i++) {
        (void)vnode_disk_full(set, vnode, set->chains.chain[vnode].link[CHAIN_DOWN]);
        assert_true(refuses_after_slow_scan(set, vnode));
    }
    unsigned scans = 0;
    while (scans < 10 && refuses_after_slow_scan(set, vnode))
        scans++;
    assert_in_range(scans, 1, 4);
    world_destroy(world);
}

TEST_GROUP(full_disk_forgotten)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_head_remembers_from_one_slow_scan_to_the_next),
    };
    return GROUP_RUN(tests);
}
