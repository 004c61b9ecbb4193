/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When the members of a chain prove that its disks were not set back since an earlier backup.
 */
#include "lib/backup/members.h"
#include "tests/harness/group.h"

/* Incarnations. The first three are in the only chain, and the fourth is elsewhere in the ring. */
enum { HEAD = 1, MIDDLE, DOWN, MOVED, GONE, GONE_TOO };

static const struct ring ring = {.partitions = 1,
    .members = 4,
    .classes = 1,
    .class = {{.partitions = 1, .min_members = 2}},
    .chain = (struct ring_replica[]){{0, 0}, {1, 0}, {2, 0}},
    .chain_length = (uint8_t[]){3},
    .member = (struct ring_member[]){{.incarnation = HEAD, .state = RING_MEMBER_OK},
        {.incarnation = MIDDLE, .state = RING_MEMBER_OK},
        {.incarnation = DOWN, .state = RING_MEMBER_DOWN},
        {.incarnation = MOVED, .state = RING_MEMBER_OK}}};

static bool have_stayed(struct backup_member *then, uint32_t count)
{
    return backup_members_have_stayed(&(struct backup_members){then, count}, &ring, 0, 0);
}

/* `third` is 0 for a pair. The rows before and behind the list must not count. */
static bool proves(uint64_t first, uint64_t second, uint64_t third)
{
    struct backup_member rows[] = {
        {0, 0, HEAD}, {0, 0, first}, {0, 0, second}, {0, 0, third}, {0, 0, HEAD}, {1, 0, HEAD}};
    return have_stayed(rows + 1, third != 0 ? 3 : 2);
}

static void one_member_must_serve_and_too_few_have_restarted_to_resume(void **state)
{
    (void)state;
    assert_true(proves(HEAD, MOVED, GONE));
    assert_true(proves(HEAD, DOWN, 0));
    assert_false(proves(DOWN, MOVED, GONE));
    assert_false(proves(HEAD, GONE, GONE_TOO));
    assert_false(proves(HEAD, GONE, 0));
}

static void members_of_other_partitions_prove_nothing(void **state)
{
    struct backup_member rows[] = {{0, 0, MOVED}, {0, 1, HEAD}, {1, 0, HEAD}};
    (void)state;
    assert_false(have_stayed(NULL, 0));
    assert_false(have_stayed(rows, 3));
    assert_false(have_stayed(rows + 2, 1));
    assert_false(backup_members_have_stayed(&(struct backup_members){rows, 3}, &ring, 0, 1));
}

TEST_GROUP(backup_members)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_member_must_serve_and_too_few_have_restarted_to_resume),
        cmocka_unit_test(members_of_other_partitions_prove_nothing),
    };
    return GROUP_RUN(tests);
}
