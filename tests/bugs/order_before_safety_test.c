/* SPDX-License-Identifier: BSD-3-Clause
 *
 * With one of three members dead, chains of two were put into another order for the sake of even
 * heads: each was for a while on one member alone, whose death would have lost it. The same
 * happened with `replicas: 2` where no other member could hold a copy meanwhile.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void lose_one_of_three(uint16_t replicas)
{
    struct sim *sim = sim_begin(1, 3, 3, replicas);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, replicas), 2000 * MS);
    uint32_t victim = sim_leader(sim);
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, !sim_holds(sim, victim), 1000 * MS);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 1000 * MS);
    for (uint64_t end_ns = sim->now_ns + 1000 * MS; sim->now_ns < end_ns;) {
        sim_tick(sim);
        const struct state *state = sim_newest(sim);
        for (uint32_t p = 0; p < state->class[0].partitions; p++)
            assert_true(state->chain[p].length >= 2);
    }
    sim_end(sim);
}

static void chains_are_not_reordered_while_they_lack_a_member(void **unused)
{
    (void)unused;
    lose_one_of_three(3);
}

static void chains_of_two_are_not_reordered_without_a_third_member(void **unused)
{
    (void)unused;
    lose_one_of_three(2);
}

TEST_GROUP(order_before_safety)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chains_are_not_reordered_while_they_lack_a_member),
        cmocka_unit_test(chains_of_two_are_not_reordered_without_a_third_member),
    };
    return GROUP_RUN(tests);
}
