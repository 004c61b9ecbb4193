/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member was out of reach for some milliseconds, and lived. The other one of its chain had died a
 * moment before the first was taken for down, and nobody knew: the chain was left to the dead one,
 * and what the living one had was given up.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void part(struct sim *sim, uint32_t index, bool parted)
{
    for (uint32_t i = 0; i < sim->nodes; i++)
        if (i != index)
            sim->cut[index][i] = sim->cut[i][index] = parted;
}

/* Partitions that those two have, and nobody else. */
static uint32_t shared(const struct sim *sim, uint32_t one, uint32_t other, bool has[SIM_PARTS])
{
    const struct state *state = sim_newest(sim);
    uint32_t count = 0;
    for (uint32_t p = 0; p < SIM_PARTS; p++) {
        has[p] = state_position(state, p, state_slot(state, one + 1)) >= 0 &&
                 state_position(state, p, state_slot(state, other + 1)) >= 0;
        count += has[p];
    }
    return count;
}

/*
 * The other member may answer the leader and die in the same moment. Until the shorter chain is
 * committed three packets travel, of 3 ticks each, and two logs are synced, in 3 ticks each; each
 * of the five then waits for the next step of a node. Nothing can tell the leader of a death in
 * that time, so nothing is expected of it.
 */
#define UNKNOWABLE (5 * (3 + 1) * SIM_TICK)

static void who_has_it_all_stays(void **unused)
{
    (void)unused;
    for (uint32_t after = 0; after < 60; after++) {
        bool has[SIM_PARTS];
        struct sim *sim = sim_begin(after + 1, 5, 5, 2);
        sim_boot(sim);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
        const uint32_t away = (sim_leader(sim) + 1) % 5, dead = (sim_leader(sim) + 2) % 5;
        assert_true(shared(sim, away, dead, has) > 0);
        part(sim, away, true);
        sim_run(sim, after * SIM_TICK * 3);
        sim_kill(sim, dead);
        const bool knowable = SIM_UNTIL(sim, sim_is_down(sim, away), 40 * MS) > UNKNOWABLE;
        sim_run(sim, 25 * MS);
        part(sim, away, false);
        const struct state *state = sim_newest(sim);
        for (uint32_t p = 0; p < SIM_PARTS; p++)
            if (knowable && has[p] && state_position(state, p, state_slot(state, away + 1)) < 0)
                fail_msg("after %u: partition %u is without the one who has it", after, p);
        sim_end(sim);
    }
}

TEST_GROUP(chain_left_while_another_is_down)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(who_has_it_all_stays)};
    return GROUP_RUN(tests);
}
