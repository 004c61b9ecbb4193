/* SPDX-License-Identifier: BSD-3-Clause
 *
 * All members get other addresses at once and keep their disks: each one's configuration lists the
 * new ones, the cluster state has the old ones.
 */
#include "engine/control/peers/peers.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

#define ELSEWHERE 0x100u

static uint32_t ip_of(const struct sim *sim, uint32_t index)
{
    const struct state_member *member = sim_member(sim, index);
    return member != NULL ? member->address.ip : 0;
}

static void all_move(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->members; i++)
        sim_kill(sim, i);
    sim_run(sim, 20 * MS);
    sim->moved += ELSEWHERE;
}

static void all_members_may_move_at_once(void **unused)
{
    (void)unused;
    for (uint32_t members = 1; members <= 5; members += 2) {
        const uint16_t replicas = (uint16_t)(members < 3 ? members : 3);
        struct sim *sim = story_served(members, members, replicas);
        const uint64_t epoch = sim_newest(sim)->epoch;
        all_move(sim);
        for (uint32_t i = 0; i < members; i++)
            sim_start(sim, i);
        (void)SIM_UNTIL(sim, sim_leader(sim) < SIM_NODES, 1000 * MS);
        for (uint32_t i = 0; i < members; i++)
            (void)SIM_UNTIL(sim, sim_leased(sim, i), 1000 * MS);
        assert_true(sim_newest(sim)->epoch > epoch);
        for (uint32_t i = 0; i < members; i++)
            assert_int_equal(ip_of(sim, i), sim_address(i).ip + sim->moved);
        sim_end(sim);
    }
}

/* Without the disk that the state knows, one at another address may be anybody. */
static void who_lost_its_disk_is_not_believed_elsewhere(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    all_move(sim);
    sim_wipe(sim, 2);
    for (uint32_t i = 0; i < 3; i++)
        sim_start(sim, i);
    (void)SIM_UNTIL(sim, sim_leased(sim, 0) && sim_leased(sim, 1), 1000 * MS);
    sim_run(sim, 200 * MS);
    assert_false(sim_leased(sim, 2));
    assert_int_equal(ip_of(sim, 2), sim_address(2).ip);
    sim_end(sim);
}

/* As when a virtual machine is cloned. */
static void a_copy_of_a_running_member_is_refused(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 4, 3);
    const uint32_t original = (sim_leader(sim) + 1) % 3;
    const uint64_t epoch = sim_newest(sim)->epoch;
    struct sim_node *copy = &sim->node[3];
    copy->id = sim->node[original].id;
    copy->disk.id = sim->node[original].disk.id;
    sim_start(sim, 3);
    copy->control->member[original].address = sim_address(3);
    /* Followers seldom hear each other. One that took the copy could elect a leader with it. */
    struct membership *follower = sim->node[(original + 1) % 3].control->membership;
    for (unsigned i = 0; i < 200; i++) {
        sim_run(sim, MS);
        assert_int_equal(
            peer_incarnation(follower, copy->id), sim->node[original].control->config.incarnation);
    }
    assert_int_equal(sim_newest(sim)->epoch, epoch);
    assert_true(sim_leased(sim, original));
    assert_true(sim->node[sim_leader(sim)].control->counters.refused[PEER_OTHER_ADDRESS] > 0);
    sim_end(sim);
}

TEST_GROUP(membership_address_change)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_members_may_move_at_once),
        cmocka_unit_test(who_lost_its_disk_is_not_believed_elsewhere),
        cmocka_unit_test(a_copy_of_a_running_member_is_refused),
    };
    return GROUP_RUN(tests);
}
