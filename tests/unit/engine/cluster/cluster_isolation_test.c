/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whom to believe when members do not hear each other.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "engine/cluster/isolation.h"
#include "tests/harness/group.h"

#define MEMBERS 8u

struct cluster {
    struct isolation_member member[MEMBERS];
    uint16_t members;
};

static struct cluster cluster_of(uint16_t members)
{
    struct cluster cluster = {.members = members};
    for (uint16_t i = 0; i < members; i++)
        cluster.member[i] = (struct isolation_member){.up = true, .answered = members};
    return cluster;
}

/* All are in one chain with all, unless it is said otherwise. */
static struct isolation_report *report(struct cluster *cluster, uint16_t by, uint16_t of)
{
    struct isolation_member *member = &cluster->member[by];
    struct isolation_report *report = &member->report[member->reports++];
    *report = (struct isolation_report){.of = of, .late = true, .together = true};
    member->answered--;
    return report;
}

static uint16_t next(struct cluster *cluster)
{
    return isolation_next(cluster->member, cluster->members);
}

static bool is_over(const struct cluster *cluster, uint16_t index)
{
    return isolation_is_over(cluster->member, cluster->members, index);
}

static void who_is_well_stays(void **state)
{
    (void)state;
    struct cluster cluster = cluster_of(5);
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
    report(&cluster, 1, 3)->late = false;
    report(&cluster, 3, 1)->late = false;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
}

/* Whether it accuses the others, they accuse it, or both. */
static void the_centre_of_a_star_goes(void **state)
{
    (void)state;
    for (unsigned who = 1; who <= 3; who++) {
        struct cluster cluster = cluster_of(5);
        for (uint16_t i = 0; i < 5; i++) {
            if (i != 2 && (who & 1) != 0)
                report(&cluster, i, 2);
            if (i != 2 && (who & 2) != 0)
                report(&cluster, 2, i);
        }
        assert_int_equal(next(&cluster), 2);
    }
}

/* The first to wait for too long is not the judge: others wait already. */
static void what_is_not_late_yet_counts_once_something_is(void **state)
{
    (void)state;
    struct cluster cluster = cluster_of(4);
    report(&cluster, 2, 3);
    report(&cluster, 2, 0)->late = false;
    report(&cluster, 1, 2)->late = false;
    assert_int_equal(next(&cluster), 2);
}

static void one_accuser_has_no_more_than_one_removed(void **state)
{
    (void)state;
    struct cluster cluster = cluster_of(6);
    report(&cluster, 0, 4);
    assert_int_equal(next(&cluster), 4);
    cluster.member[4].isolated = true;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
    assert_false(is_over(&cluster, 4));
    report(&cluster, 0, 5);
    assert_int_equal(next(&cluster), 0); /* it does not get on with two */
    cluster.member[0].isolated = true;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
    assert_true(is_over(&cluster, 4));
    assert_false(is_over(&cluster, 0));
}

static void who_needs_nothing_of_each_other_stays(void **state)
{
    (void)state;
    struct cluster cluster = cluster_of(5);
    report(&cluster, 1, 3)->together = false;
    report(&cluster, 3, 1)->together = false;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
}

static void of_two_the_last_of_a_chain_stays(void **state)
{
    (void)state;
    for (uint16_t alone = 1; alone <= 3; alone += 2) {
        struct cluster cluster = cluster_of(5);
        report(&cluster, 1, 3);
        report(&cluster, 3, 1);
        cluster.member[alone].alone = true;
        assert_int_equal(next(&cluster), 4 - alone);
    }
}

/* Two of five on another side: they go, one after the other. */
static void the_smaller_side_goes(void **state)
{
    (void)state;
    struct cluster cluster = cluster_of(5);
    for (uint16_t i = 0; i < 2; i++)
        for (uint16_t j = 2; j < 5; j++) {
            report(&cluster, i, j);
            report(&cluster, j, i);
        }
    const uint16_t first = next(&cluster);
    assert_true(first < 2);
    cluster.member[first].isolated = true;
    assert_int_equal(next(&cluster), 1 - first);
    cluster.member[1 - first].isolated = true;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
}

static void nobody_goes_when_nobody_hears_anybody(void **state)
{
    (void)state;
    for (uint16_t members = 3; members <= MEMBERS; members++) {
        struct cluster cluster = cluster_of(members);
        for (uint16_t i = 0; i < members; i++)
            for (uint16_t j = 0; j < members; j++)
                if (i != j)
                    report(&cluster, i, j);
        assert_int_equal(next(&cluster), ISOLATION_NOBODY);
    }
}

/* Down, it is none of those that could go, nor a witness. */
static void who_is_down_says_nothing(void **state)
{
    (void)state;
    struct cluster cluster = cluster_of(4);
    report(&cluster, 0, 1);
    report(&cluster, 2, 1);
    cluster.member[1].up = false;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
    cluster.member[1].up = true;
    cluster.member[0].up = cluster.member[2].up = false;
    assert_int_equal(next(&cluster), ISOLATION_NOBODY);
}

TEST_GROUP(cluster_isolation)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_well_stays),
        cmocka_unit_test(the_centre_of_a_star_goes),
        cmocka_unit_test(what_is_not_late_yet_counts_once_something_is),
        cmocka_unit_test(one_accuser_has_no_more_than_one_removed),
        cmocka_unit_test(who_needs_nothing_of_each_other_stays),
        cmocka_unit_test(of_two_the_last_of_a_chain_stays),
        cmocka_unit_test(the_smaller_side_goes),
        cmocka_unit_test(nobody_goes_when_nobody_hears_anybody),
        cmocka_unit_test(who_is_down_says_nothing),
    };
    return GROUP_RUN(tests);
}
