/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Raft's log is written twice. A power cut while old segments were being removed left of one the
 * copy that lacked something, which nobody needed: the member took it for damage, and itself for
 * one that had forgotten what it promised. Another left each copy with what the other had not: then
 * one of them was not read.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/raft/raft_group.h"

/* Segment 1 of one copy lacks a batch. Runs until one copy of it is removed; is it the other one?
 */
static bool remove_half(uint64_t seed, uint32_t damaged, uint32_t other)
{
    group_begin(seed);
    group_run(40);
    struct torc_disk *disk = group.member[1].disk;
    crash(1, DISK_SIM_POWER);
    assert_true(member_start(1) >= 0);
    group_run(20);
    assert_true(disk_sim_flip(disk, damaged, 1, 5000, 1));
    while ((segments(disk, damaged) & segments(disk, other) & 2) != 0) {
        group.now_ns += 20000;
        member_disk(&group.member[1]);
        if (disk_sim_under_way(disk) == 0)
            group_run(1);
    }
    return (segments(disk, damaged) & 2) != 0;
}

static void what_is_left_of_a_removed_segment_is_no_damage(void **state)
{
    (void)state;
    unsigned left = 0;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        const bool copy = seed & 1;
        left += remove_half(seed, copy ? TORC_DISK_STREAM_COPY : TORC_DISK_STREAM_RAFT,
            copy ? TORC_DISK_STREAM_RAFT : TORC_DISK_STREAM_COPY);
        crash(1, DISK_SIM_POWER);
        assert_true(kept(1) != 0);
        assert_true(member_start(1) > 0);
        group_run(100);
        assert_true((segments(group.member[1].disk, TORC_DISK_STREAM_RAFT) & 2) == 0);
        assert_true((segments(group.member[1].disk, TORC_DISK_STREAM_COPY) & 2) == 0);
        group_end();
    }
    assert_true(left > 3);
}

static void each_copy_may_have_what_the_other_lacks(void **state)
{
    (void)state;
    group_begin(21);
    struct torc_disk *disk = group.member[1].disk;
    for (int i = 0; i < 2; i++) {
        group_run(20);
        disk_sim_now(disk, group.now_ns += 1000000000);
        crash(1, DISK_SIM_POWER);
        if (i == 0)
            assert_true(member_start(1) > 0);
    }
    const uint64_t was = kept(1);
    assert_true(was != 0 && segments(disk, TORC_DISK_STREAM_RAFT) == 6);
    assert_true(segments(disk, TORC_DISK_STREAM_COPY) == 6);
    lose(disk, TORC_DISK_STREAM_RAFT, 1);
    lose(disk, TORC_DISK_STREAM_COPY, 2);
    assert_true(kept(1) == was);
    assert_true(member_start(1) > 0);
    group_end();
}

TEST_GROUP(raft_log_half_removed)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_left_of_a_removed_segment_is_no_damage),
        cmocka_unit_test(each_copy_may_have_what_the_other_lacks),
    };
    return GROUP_RUN(tests);
}
