/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Two voters of three were left, both wanted to lead at once, and each waited a whole election
 * timeout to ask again; then that happened once more: for 45 ms nobody led. Now the better one of
 * two candidates asks again after a heartbeat, and no death costs more than one timeout and that.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tests/harness/raft_sim.h"

#define DEATHS 2000u

/* How long nobody leads after the leader of a group died, in ms, and in how many elections. */
static uint64_t without_leader_ms(
    uint64_t seed, uint32_t voters, uint64_t disk_ns, uint32_t *elections)
{
    struct raft_sim *sim = raft_sim_new(seed, voters);
    sim->disk_ns = disk_ns;
    sim->disk_spread_ns = disk_ns;
    for (uint32_t id = 1; id <= voters; id++) {
        /* Elections write a few entries, and a sanitizer takes long to set up more memory. */
        struct raft_config *config = raft_sim_config(sim, id);
        config->log_entries = 64;
        config->snapshot_bytes = 1024;
    }
    raft_sim_start_all(sim, voters);
    const uint32_t first = raft_sim_leader(sim, 500 * RAFT_SIM_MS);
    assert_int_not_equal(first, 0);
    const uint64_t term = sim->newest_term, died_ns = sim->now_ns;
    raft_sim_crash(sim, first);
    /* until somebody leads, and still does when any rival has had its turn */
    uint64_t since_ns = died_ns;
    while (sim->now_ns - since_ns < 15 * RAFT_SIM_MS && sim->now_ns < died_ns + 500 * RAFT_SIM_MS) {
        const uint32_t leader = raft_sim_any_leader(sim);
        raft_sim_run(sim, RAFT_SIM_MS / 4);
        if (leader == 0 || !raft_may_lead(sim->nodes[leader].raft))
            since_ns = sim->now_ns;
    }
    *elections = (uint32_t)(sim->newest_term - term);
    const uint64_t took_ns = since_ns - died_ns;
    raft_sim_free(sim);
    return took_ns / RAFT_SIM_MS;
}

static void after_a_death(uint32_t voters, uint64_t disk_ns)
{
    uint32_t split = 0;
    for (uint64_t seed = 1; seed <= DEATHS; seed++) {
        uint32_t elections;
        /* The longest timeout, a heartbeat, and what votes take on their way and to the disk. */
        const uint64_t max_ms = 20 + 1 + 2 + 8 * disk_ns / RAFT_SIM_MS;
        assert_in_range(without_leader_ms(seed, voters, disk_ns, &elections), 5, max_ms);
        split += elections > 1;
    }
    assert_true(split > 3); /* else nothing was tried */
}

static void two_of_three_agree_on_a_leader_in_the_second_election(void **state)
{
    (void)state;
    after_a_death(3, RAFT_SIM_MS / 5);
}

static void four_of_five_do_so_too(void **state)
{
    (void)state;
    after_a_death(5, RAFT_SIM_MS / 2);
}

/* Whoever asks again does not unseat who has just won, and could not say so yet. */
static void the_winner_stays_where_disks_are_slow(void **state)
{
    (void)state;
    after_a_death(5, RAFT_SIM_MS);
    after_a_death(7, RAFT_SIM_MS);
}

TEST_GROUP(votes_split_again)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_of_three_agree_on_a_leader_in_the_second_election),
        cmocka_unit_test(four_of_five_do_so_too),
        cmocka_unit_test(the_winner_stays_where_disks_are_slow),
    };
    return GROUP_RUN(tests);
}
