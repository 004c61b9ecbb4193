/* SPDX-License-Identifier: BSD-3-Clause
 *
 * T18: which counts before and after a round show that it has only whole transactions.
 */
#include "lib/backup/backup_counts.h"
#include "tests/harness/group.h"

#define COUNTS(...)                                                                                \
    (&(struct backup_counts){.partition = (struct partition_counts[]){__VA_ARGS__},                \
        .partitions =                                                                              \
            sizeof((struct partition_counts[]){__VA_ARGS__}) / sizeof(struct partition_counts)})

/* Each class has one root, whose halves are the ranges 1 and 2. */
static struct partition_counts decided(uint16_t class, uint32_t range, uint64_t count)
{
    return (struct partition_counts){
        .roots = 1, .range = range, .class = class, .answered = true, .verdict.decided = count};
}

static void no_transaction_may_commit_or_await_its_end(void **state)
{
    (void)state;
    struct partition_counts unended = decided(0, 0, 7);
    unended.verdict.committed = 1;
    assert_true(backup_counts_agree(COUNTS(decided(0, 0, 7)), COUNTS(decided(0, 0, 7))));
    assert_false(backup_counts_agree(COUNTS(decided(0, 0, 7)), COUNTS(decided(0, 0, 8))));
    assert_false(backup_counts_agree(COUNTS(unended), COUNTS(decided(0, 0, 7))));
}

static void both_halves_continue_the_count_of_their_parent(void **state)
{
    (void)state;
    const struct backup_counts *parent = COUNTS(decided(0, 0, 7));
    assert_true(backup_counts_agree(parent, COUNTS(decided(0, 1, 7), decided(0, 2, 7))));
    assert_false(backup_counts_agree(parent, COUNTS(decided(0, 1, 7), decided(0, 2, 8))));
}

static void a_class_that_comes_or_goes_may_have_had_an_anchor(void **state)
{
    (void)state;
    const struct backup_counts *one = COUNTS(decided(0, 0, 7));
    assert_true(backup_counts_agree(one, COUNTS(decided(0, 0, 7), decided(1, 0, 0))));
    assert_false(backup_counts_agree(one, COUNTS(decided(0, 0, 7), decided(1, 0, 1))));
    assert_false(backup_counts_agree(COUNTS(decided(0, 0, 7), decided(1, 0, 0)), one));
}

static void a_partition_that_lost_its_data_may_have_had_an_anchor(void **state)
{
    (void)state;
    assert_true(backup_counts_agree(COUNTS(decided(0, 0, 0)), COUNTS(decided(0, 0, 0))));
    assert_false(backup_counts_agree(COUNTS(decided(0, 0, 7)), COUNTS(decided(0, 0, 0))));
}

static void only_a_partition_that_is_down_may_be_silent(void **state)
{
    (void)state;
    const struct partition_counts silent = {.roots = 1}, down = {.roots = 1, .is_down = true};
    struct backup_counts *beside_holds = COUNTS(down);
    beside_holds->holds = 1;
    assert_true(backup_counts_agree(COUNTS(down), COUNTS(down)));
    assert_false(backup_counts_agree(beside_holds, COUNTS(down)));
    assert_false(backup_counts_agree(COUNTS(silent), COUNTS(down)));
    assert_false(backup_counts_agree(COUNTS(down), COUNTS(silent)));
    assert_false(backup_counts_agree(COUNTS(down), COUNTS(decided(0, 0, 1))));
    assert_false(backup_counts_agree(COUNTS(decided(0, 0, 0)), COUNTS(down)));
}

TEST_GROUP(backup_counts)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_transaction_may_commit_or_await_its_end),
        cmocka_unit_test(both_halves_continue_the_count_of_their_parent),
        cmocka_unit_test(a_class_that_comes_or_goes_may_have_had_an_anchor),
        cmocka_unit_test(a_partition_that_lost_its_data_may_have_had_an_anchor),
        cmocka_unit_test(only_a_partition_that_is_down_may_be_silent),
    };
    return GROUP_RUN(tests);
}
