/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule 15a. A first voter starts with an empty disk, and its cluster exists or does not.
 */
#include "engine/control/peers/peers.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

#define SEARCH    (2 * SIM_LEASE)
#define FORM_WAIT (500 * MS) /* as in membership_sim.c */

static struct sim *booted(uint64_t seed, uint32_t members, uint32_t nodes, uint16_t replicas)
{
    struct sim *sim = sim_begin(seed, members, nodes, replicas);
    sim->search_ns = SEARCH;
    sim_boot(sim);
    return sim;
}

static const struct membership *first(const struct sim *sim)
{
    return live_of(&sim->node[0]);
}

/* Three members. The file of the first lists only itself. */
static struct sim *grown(uint64_t seed)
{
    struct sim *sim = booted(seed, 1, 3, 3);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 200 * MS);
    for (uint32_t i = 1; i < 3; i++) {
        assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, i + 1, 0), TORC_STATUS_OK);
        sim_start(sim, i);
    }
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
    sim_run(sim, 50 * MS);
    return sim;
}

static void replace_disk(struct sim *sim, uint32_t index, uint64_t away_ns)
{
    sim_kill(sim, index);
    sim_wipe(sim, index);
    sim_run(sim, away_ns);
    sim_start(sim, index);
}

/* Members ask one that has long been down less often than the search lasts. */
static void the_first_node_rejoins_with_an_empty_disk(void **unused)
{
    (void)unused;
    for (uint64_t away_ms = 0; away_ms < 500; away_ms += 70) {
        struct sim *sim = grown(away_ms + 1);
        const uint32_t generation = history_generation(first(sim));
        for (int round = 0; round < 2; round++) { /* as the leader, and as a follower */
            replace_disk(sim, 0, away_ms * MS);
            (void)SIM_UNTIL(sim, history_generation(first(sim)) != 0, 2000 * MS);
            assert_int_equal(history_generation(first(sim)), generation);
            (void)SIM_UNTIL(sim, sim_leased(sim, 0) && sim_balanced(sim, 3), 2000 * MS);
        }
        sim_end(sim);
    }
}

static void a_node_that_only_hears_its_cluster_forms_no_other(void **unused)
{
    (void)unused;
    struct sim *sim = grown(1);
    sim->cut[0][1] = sim->cut[0][2] = true;
    replace_disk(sim, 0, 0);
    sim_run(sim, FORM_WAIT);
    sim->cut[1][0] = sim->cut[2][0] = true;
    sim_run(sim, 3 * FORM_WAIT);
    assert_false(first(sim)->consensus.has_state);
    memset(sim->cut, 0, sizeof sim->cut);
    (void)SIM_UNTIL(sim, sim_leased(sim, 0) && sim_balanced(sim, 3), 2000 * MS);
    sim_end(sim);
}

static void the_voter_of_a_pair_waits_while_the_other_has_state(void **unused)
{
    (void)unused;
    struct sim *sim = booted(2, 2, 2, 2);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 200 * MS);
    sim_kill(sim, 1);
    replace_disk(sim, 0, 0);
    sim_run(sim, FORM_WAIT / 2);
    sim_start(sim, 1);
    sim_run(sim, 2 * FORM_WAIT);
    assert_false(first(sim)->consensus.has_state);
    replace_disk(sim, 1, 0);
    (void)SIM_UNTIL(sim, first(sim)->state.claimed && sim_balanced(sim, 2), 200 * MS);
    sim_end(sim);
}

/* As when nodes without a data_dir restart, and the fourth is the last to stop. */
static void first_voters_form_a_cluster_once_nobody_has_state(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct sim *sim = booted(seed, 4, 4, 3);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
        for (uint32_t i = 0; i < 3; i++)
            replace_disk(sim, i, 0);
        sim_run(sim, 2 * FORM_WAIT);
        for (uint32_t i = 0; i < 3; i++)
            assert_false(live_of(&sim->node[i])->consensus.has_state);
        sim->loss = 50;
        replace_disk(sim, 3, 0);
        (void)SIM_UNTIL(sim, first(sim)->state.claimed && sim_balanced(sim, 3), 2000 * MS);
        sim_end(sim);
    }
}

/* Node 1 has waited for node 2, which then loses its state too. Node 3 comes only after that. */
static void a_node_that_has_waited_searches_again_before_it_forms(void **unused)
{
    (void)unused;
    struct sim *sim = grown(1);
    sim_kill(sim, 2);
    replace_disk(sim, 0, 0);
    sim_run(sim, 2 * FORM_WAIT);
    replace_disk(sim, 1, 0);
    (void)SIM_UNTIL(sim, !peer_find(sim->node[0].control->membership, 2)->state, FORM_WAIT);
    sim_run(sim, SEARCH / 4);
    sim_start(sim, 2);
    sim_run(sim, 2 * FORM_WAIT);
    assert_false(first(sim)->consensus.has_state);
    sim_end(sim);
}

/* Node 1 has an old proof of node 3, whose disk was replaced again behind a cut link. */
static void first_voters_do_not_begin_with_a_disk_that_is_gone(void **unused)
{
    (void)unused;
    struct sim *sim = booted(1, 4, 4, 3);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
    for (uint32_t i = 0; i < 3; i++)
        replace_disk(sim, i, 0);
    sim_run(sim, 2 * FORM_WAIT);
    sim->cut[0][2] = sim->cut[2][0] = true;
    for (uint32_t i = 2; i < 4; i++) {
        replace_disk(sim, i, 0);
        sim_run(sim, 2 * FORM_WAIT);
    }
    sim->cut[0][2] = sim->cut[2][0] = false;
    sim_run(sim, 4 * FORM_WAIT);
    assert_true(first(sim)->state.claimed);
    for (uint32_t i = 1; i < 4; i++)
        assert_int_equal(
            history_generation(live_of(&sim->node[i])), history_generation(first(sim)));
    sim_end(sim);
}

static void an_absent_member_costs_form_wait_once(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct sim *sim = booted(seed, 4, 4, 3);
        sim_kill(sim, 3);
        sim->loss = 50;
        sim_run(sim, FORM_WAIT - MS);
        assert_false(first(sim)->consensus.has_state);
        (void)SIM_UNTIL(sim, first(sim)->state.claimed, FORM_WAIT / 2);
        sim_end(sim);
    }
}

/* The first to end its search has state from then on, which ends the search of the others. */
static void voters_with_unequal_searches_form_one_cluster(void **unused)
{
    (void)unused;
    struct sim *sim = booted(3, 3, 3, 3);
    sim->search_ns = 100 * SEARCH;
    replace_disk(sim, 1, 0);
    replace_disk(sim, 2, 0);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 10 * SEARCH);
    sim_end(sim);
}

static bool has_condition(const struct sim *sim, uint32_t index, const struct condition *condition)
{
    return (sim->node[index].control->facts.active >> (condition - conditions) & 1) != 0;
}

static void a_member_that_could_form_alone_says_so(void **unused)
{
    (void)unused;
    struct sim *sim = grown(4);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(has_condition(sim, i, CONDITION(may_form_alone)), i == 0);
    sim->never_forms = true;
    sim_kill(sim, 0);
    sim_start(sim, 0);
    (void)SIM_UNTIL(sim, sim_leased(sim, 0), 2000 * MS);
    assert_false(has_condition(sim, 0, CONDITION(may_form_alone)));
    sim_end(sim);
}

TEST_GROUP(membership_forming)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_node_rejoins_with_an_empty_disk),
        cmocka_unit_test(a_node_that_only_hears_its_cluster_forms_no_other),
        cmocka_unit_test(the_voter_of_a_pair_waits_while_the_other_has_state),
        cmocka_unit_test(first_voters_form_a_cluster_once_nobody_has_state),
        cmocka_unit_test(a_node_that_has_waited_searches_again_before_it_forms),
        cmocka_unit_test(first_voters_do_not_begin_with_a_disk_that_is_gone),
        cmocka_unit_test(an_absent_member_costs_form_wait_once),
        cmocka_unit_test(voters_with_unequal_searches_form_one_cluster),
        cmocka_unit_test(a_member_that_could_form_alone_says_so),
    };
    return GROUP_RUN(tests);
}
