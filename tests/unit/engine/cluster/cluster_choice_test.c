/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Who leads and who serves, case by case. cluster_choice_model_test.c tries all cuts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_choice_fixture.h"

static struct scene s;

static void report(uint16_t by, uint16_t of)
{
    view_add_silent_link(&s.view, by, of);
    s.seen[of].accusers++;
}

static uint16_t leader(void)
{
    (void)scene_choose(&s);
    return s.choice.leader;
}

/* Whether it accuses the others, they accuse it, or both. */
static void the_centre_of_a_star_goes(void **unused)
{
    (void)unused;
    for (unsigned who = 1; who <= 3; who++) {
        scene_init(&s, 5, 5, 3);
        assert_int_equal(scene_choose(&s), 0);
        for (uint16_t i = 0; i < 5; i++) {
            if (i != 2 && (who & 1) != 0)
                report(i, 2);
            if (i != 2 && (who & 2) != 0)
                report(2, i);
        }
        assert_int_equal(scene_choose(&s), 1 << 2);
    }
}

static void one_accuser_has_no_more_than_one_removed(void **unused)
{
    (void)unused;
    scene_init(&s, 6, 6, 3);
    report(4, 0);
    assert_int_equal(scene_choose(&s), 1 << 0);
    s.member[0].flags = STATE_ISOLATED;
    report(4, 5);
    assert_int_equal(scene_choose(&s), 1 << 4);
}

static bool blame_is_open(uint16_t slot)
{
    assert_int_equal(scene_choose(&s), 1u << slot);
    return s.chosen[slot].blame_is_open;
}

/* Slot 0 leads, and has just stopped hearing slot 4. */
static void the_blame_for_a_link_of_the_leader_is_open_until_the_rows_have_changed(void **unused)
{
    (void)unused;
    scene_init(&s, 5, 5, 2);
    report(0, 3);
    assert_false(blame_is_open(3));
    s.seen[4].is_reached = false;
    assert_true(blame_is_open(3));
    s.member[4].is_witness = true;
    assert_false(blame_is_open(3));
    s.member[4].is_witness = false;
    s.view.voter[0].row.bits[0] = 0xf; /* only the leader has lost it */
    assert_false(blame_is_open(0));
    s.view.voter[1].row.bits[0] = s.view.voter[2].row.bits[0] = 0xf; /* it has crashed */
    assert_false(blame_is_open(3));

    scene_init(&s, 5, 5, 2);
    s.seen[4].is_reached = false;
    report(1, 3);
    assert_false(blame_is_open(3));
    report(0, 3);
    assert_false(blame_is_open(3));
}

/* Slot 0 leads, no longer hears that member, and has a silent link to slot 3. */
static void miss(uint16_t slot)
{
    scene_init(&s, 5, 5, 2);
    s.seen[slot].is_reached = false;
    report(0, 3);
}

static void only_the_known_row_of_a_third_voter_speaks_against_the_leader(void **unused)
{
    (void)unused;
    miss(4);
    s.view.voter[0] = (struct view_voter){.slot = 0, .has_row = false};
    assert_true(blame_is_open(3));
    s.view.voter[1].has_row = s.view.voter[2].has_row = false;
    assert_false(blame_is_open(3));

    miss(2);
    s.view.voter[0].row.bits[0] = s.view.voter[1].row.bits[0] = 0x1b; /* only its own row has it */
    assert_false(blame_is_open(3));
}

static void the_blame_is_not_open_if_the_member_would_go_anyway(void **unused)
{
    (void)unused;
    miss(4);
    s.seen[3].is_unfit = true;
    state_replicas(&s.state, 3)[1].member = 1; /* so that no chain needs it */
    assert_false(blame_is_open(3));

    miss(4);
    s.seen[0].is_unfit = true;
    state_replicas(&s.state, 4)[1].member = 2;
    report(1, 3);
    assert_int_equal(scene_choose(&s), 1 << 0 | 1 << 3);
    assert_false(s.chosen[3].blame_is_open);
}

/* Members 2 and 3 are isolated and cannot reach member 0, which shares all chains with member 1. */
static void isolate_two_for_one(void)
{
    scene_init(&s, 4, 4, 2);
    for (uint16_t p = 0; p < 4; p++)
        for (uint16_t i = 0; i < 2; i++)
            state_replicas(&s.state, p)[i].member = i;
    for (uint16_t i = 2; i < 4; i++) {
        s.member[i].flags = STATE_ISOLATED;
        report(i, 0);
    }
}

static void one_member_makes_way_for_two(void **unused)
{
    (void)unused;
    isolate_two_for_one();
    assert_int_equal(scene_choose(&s), 1 << 0);
    assert_true(s.chosen[0].awaits_successor);
    s.member[3].flags = 0;
    assert_int_equal(scene_choose(&s), 1 << 0);
    assert_false(s.chosen[0].awaits_successor);
}

static void a_member_awaits_a_successor_only_to_keep_working_replicas(void **unused)
{
    (void)unused;
    isolate_two_for_one();
    for (uint16_t p = 0; p < 4; p++) {
        state_replicas(&s.state, p)[0].member = 1;
        s.chain[p].length = 1;
    }
    assert_int_equal(scene_choose(&s), 1 << 0);
    assert_false(s.chosen[0].awaits_successor);
    /* An isolated member may still be in a chain, which the silent link then stops. */
    isolate_two_for_one();
    state_replicas(&s.state, 0)[s.chain[0].length++].member = 2;
    assert_int_equal(scene_choose(&s), 1 << 0);
    assert_false(s.chosen[0].awaits_successor);
}

static void a_member_stays_unless_two_can_take_its_replicas(void **unused)
{
    (void)unused;
    isolate_two_for_one();
    report(2, 3);
    assert_int_equal(scene_choose(&s), 0xc);
    isolate_two_for_one();
    report(2, 1);
    assert_int_equal(scene_choose(&s), 0xc);
    isolate_two_for_one();
    s.seen[3].is_unfit = true;
    assert_int_equal(scene_choose(&s), 0xc);
    isolate_two_for_one();
    s.member[3].flags |= STATE_DRAINING;
    assert_int_equal(scene_choose(&s), 0xc);
}

static void a_member_that_a_chain_needs_does_not_make_way(void **unused)
{
    (void)unused;
    isolate_two_for_one();
    s.chain[3].length = 1;
    assert_int_equal(scene_choose(&s), 0xc);
    isolate_two_for_one();
    s.state.class[0].min_members = 2;
    assert_int_equal(scene_choose(&s), 0xc);
    isolate_two_for_one();
    s.seen[1].is_stopping = true;
    assert_int_equal(scene_choose(&s), 0xc);
    /* Member 1 is unfit, and serves only since it has the last copy of another chain. */
    isolate_two_for_one();
    s.seen[1].is_unfit = true;
    state_replicas(&s.state, 3)[0].member = 1;
    s.chain[3].length = 1;
    assert_int_equal(scene_choose(&s), 0xc);
    assert_int_equal(s.chosen[1].role, CHOICE_NEEDED);
}

static void the_smaller_side_goes(void **unused)
{
    (void)unused;
    scene_init(&s, 5, 5, 3);
    for (uint16_t i = 0; i < 2; i++)
        for (uint16_t j = 2; j < 5; j++)
            report(i, j);
    assert_int_equal(scene_choose(&s), 0x3);
    assert_false(s.choice.is_widespread);
    report(2, 3);
    (void)scene_choose(&s);
    assert_true(s.choice.is_widespread);
}

static void links_to_witnesses_and_unreached_members_do_not_count(void **unused)
{
    (void)unused;
    scene_init(&s, 4, 3, 3);
    s.seen[1].is_reached = false;
    report(0, 1);
    report(0, 3);
    assert_int_equal(scene_choose(&s), 0);
    assert_int_equal(s.chosen[1].role, CHOICE_UNREACHED);
}

static void unfit_members_go_unless_min_members_needs_them(void **unused)
{
    (void)unused;
    scene_init(&s, 3, 3, 3);
    s.seen[0].is_unfit = s.seen[1].is_unfit = true;
    assert_int_equal(scene_choose(&s), 0x3);
    s.state.class[0].min_members = 2;
    assert_int_equal(scene_choose(&s), 0x1);
    assert_int_equal(s.chosen[1].role, CHOICE_NEEDED);
}

static void a_bucket_with_one_replica_does_not_keep_a_stuck_member(void **unused)
{
    (void)unused;
    scene_init(&s, 3, 3, 2);
    s.state.classes = 2;
    s.state.class[0].min_members = 2;
    s.state.class[1] = (struct ring_class){
        .number = 1, .first = s.state.places++, .partitions = 1, .replicas = 1, .min_members = 1};
    s.chain[3].length = 1;
    state_replicas(&s.state, 3)[0].member = 1;
    s.seen[1].is_unfit = true;
    assert_int_equal(scene_choose(&s), 0);
    s.seen[1].is_stuck = true;
    assert_int_equal(scene_choose(&s), 1u << 1);
    s.state.class[1].replicas = 2; /* that chain needs it for its repair */
    assert_int_equal(scene_choose(&s), 0);
}

static void a_reluctant_voter_leads_only_for_the_sake_of_a_chain(void **unused)
{
    (void)unused;
    for (uint8_t replicas = 1; replicas <= 2; replicas++) {
        scene_init(&s, 4, 4, replicas);
        s.view.voter[0].row.bits[0] = s.view.voter[1].row.bits[0] = 0x7;
        assert_int_equal(leader(), 2);
        s.view.voter[2].is_reluctant = true;
        assert_int_equal(leader(), replicas == 1 ? 2 : 0);
    }
}

static void without_rows_only_a_leader_that_should_go_hands_over(void **unused)
{
    (void)unused;
    scene_init(&s, 3, 2, 2);
    s.view.leader = 2;
    assert_int_equal(leader(), 0);
    assert_true(s.choice.is_courtesy);
    s.view.voter[0].has_row = s.view.voter[1].has_row = false;
    assert_int_equal(leader(), 2);
    s.seen[2].is_stopping = s.seen[0].is_stopping = true;
    assert_int_equal(leader(), 1);
    s.seen[1].is_stopping = true;
    assert_int_equal(leader(), 2);
}

TEST_GROUP(cluster_choice)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_centre_of_a_star_goes),
        cmocka_unit_test(one_accuser_has_no_more_than_one_removed),
        cmocka_unit_test(the_blame_for_a_link_of_the_leader_is_open_until_the_rows_have_changed),
        cmocka_unit_test(only_the_known_row_of_a_third_voter_speaks_against_the_leader),
        cmocka_unit_test(the_blame_is_not_open_if_the_member_would_go_anyway),
        cmocka_unit_test(one_member_makes_way_for_two),
        cmocka_unit_test(a_member_awaits_a_successor_only_to_keep_working_replicas),
        cmocka_unit_test(a_member_stays_unless_two_can_take_its_replicas),
        cmocka_unit_test(a_member_that_a_chain_needs_does_not_make_way),
        cmocka_unit_test(the_smaller_side_goes),
        cmocka_unit_test(links_to_witnesses_and_unreached_members_do_not_count),
        cmocka_unit_test(unfit_members_go_unless_min_members_needs_them),
        cmocka_unit_test(a_bucket_with_one_replica_does_not_keep_a_stuck_member),
        cmocka_unit_test(a_reluctant_voter_leads_only_for_the_sake_of_a_chain),
        cmocka_unit_test(without_rows_only_a_leader_that_should_go_hands_over),
    };
    return GROUP_RUN(tests);
}
