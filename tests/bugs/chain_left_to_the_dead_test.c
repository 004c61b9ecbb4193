/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member left a chain of two without a replacement, as one does that is about to stop. The other
 * one had died a millisecond before, which nobody knew yet: nothing was left of the chain.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void a_chain_is_left_only_to_who_answers(void **unused)
{
    (void)unused;
    for (unsigned before_ms = 1; before_ms < 6; before_ms++) {
        struct sim *sim = sim_begin(before_ms, 3, 4, 2);
        sim_boot(sim);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
        uint32_t leader = sim_leader(sim);
        uint32_t gone = (leader + 1) % 3, leaving = (leader + 2) % 3;
        sim_kill(sim, gone);
        sim_run(sim, before_ms * MS);
        sim->node[leaving].shared.stopping = 1;
        sim_run(sim, 3 * MS);
        sim_start(sim, gone);
        for (uint64_t end_ns = sim->now_ns + 1000 * MS; sim->now_ns < end_ns;) {
            sim_tick(sim);
            const struct state *state = sim_newest(sim);
            for (uint32_t p = 0; p < state->class[0].partitions; p++)
                assert_true(state->chain[p].length > 0);
        }
        sim_end(sim);
    }
}

TEST_GROUP(chain_left_to_the_dead)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chain_is_left_only_to_who_answers),
    };
    return GROUP_RUN(tests);
}
