/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When the quota of vnodes changes, and to what.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/cluster/quota.h"
#include "tests/harness/group.h"

static struct quota_facts settled(uint32_t current, uint32_t fits)
{
    return (struct quota_facts){.current = current,
        .fits = fits,
        .with_spare = UINT32_MAX,
        .rests = true,
        .lacks_ns = 10,
        .wait_ns = 10};
}

static void it_rises_in_steps_that_are_worth_it(void **state)
{
    (void)state;
    struct quota_facts facts = settled(1000, 1049);
    assert_int_equal(quota_decide(&facts), 1000);
    assert_int_equal(quota_aim(1000, 1049), 1000);
    facts.fits = 1050;
    assert_int_equal(quota_decide(&facts), 1050);
    assert_int_equal(quota_aim(1000, 1050), 1050);
}

static void it_rises_only_once_every_worker_can_hold_its_vnodes(void **state)
{
    (void)state;
    struct quota_facts facts = settled(1000, 2000);
    facts.with_spare = 1020;
    assert_int_equal(quota_decide(&facts), 1000);
    facts.with_spare = 1500;
    assert_int_equal(quota_decide(&facts), 1500);
    facts.rests = false;
    assert_int_equal(quota_decide(&facts), 1000);
}

static void it_falls_as_far_as_vnodes_are_empty(void **state)
{
    (void)state;
    struct quota_facts facts = settled(2000, 1000);
    facts.fullest = 800;
    assert_int_equal(quota_decide(&facts), 1000);
    facts.fullest = 1000;
    assert_int_equal(quota_decide(&facts), quota_floor(1000));
    assert_true(quota_floor(1000) > 1000);
    facts.fullest = 1750; /* a step that is not worth it, and would not do */
    assert_int_equal(quota_decide(&facts), 2000);
    facts.fullest = UINT32_MAX;
    assert_int_equal(quota_decide(&facts), 2000);
}

static void it_waits_for_a_member_that_may_return_but_not_for_a_drain(void **state)
{
    (void)state;
    struct quota_facts facts = settled(2000, 1000);
    facts.lacks_ns = 9;
    assert_int_equal(quota_decide(&facts), 2000);
    facts.urgent = true;
    assert_int_equal(quota_decide(&facts), 1000);
}

static void the_first_chains_fit_everybody(void **state)
{
    (void)state;
    struct quota_facts facts = settled(1000, 2000);
    facts.with_spare = 700;
    assert_int_equal(quota_begin(&facts), 700);
    facts.with_spare = 1020;
    assert_int_equal(quota_begin(&facts), 1000);
    facts.with_spare = 3000;
    assert_int_equal(quota_begin(&facts), 2000);
    facts.fits = 0;
    assert_int_equal(quota_begin(&facts), 1000);
}

TEST_GROUP(cluster_quota)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_rises_in_steps_that_are_worth_it),
        cmocka_unit_test(it_rises_only_once_every_worker_can_hold_its_vnodes),
        cmocka_unit_test(it_falls_as_far_as_vnodes_are_empty),
        cmocka_unit_test(it_waits_for_a_member_that_may_return_but_not_for_a_drain),
        cmocka_unit_test(the_first_chains_fit_everybody),
    };
    return GROUP_RUN(tests);
}
