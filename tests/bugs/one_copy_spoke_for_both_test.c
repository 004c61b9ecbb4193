/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A power cut left the last batch of Raft's log in one of its two copies. The member that came back
 * told others at once that it had what stood there. The power went again, that one batch was
 * damaged: and the member had forgotten it, without a word, since the other copy merely ended
 * before.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/raft/raft_group.h"

static void what_one_copy_has_is_proven_before_it_counts(void **state)
{
    (void)state;
    uint64_t segment;
    group_begin(7);
    struct member *member = &group.member[1];
    group_run(30);
    disk_sim_now(member->disk, group.now_ns += 1000000000);
    crash(1, DISK_SIM_POWER);
    const uint64_t was = kept(1);
    const uint64_t at = last_batch(member->disk, TORC_DISK_STREAM_RAFT, &segment);
    assert_true(was != 0);
    assert_true(disk_sim_flip(member->disk, TORC_DISK_STREAM_COPY, segment, at + 20, 1));
    assert_true(member_restore(member, 1) > 0);
    assert_int_equal(host_storage_proven(member->storage), 0);
    for (unsigned i = 0; host_storage_proven(member->storage) == 0; i++) {
        assert_true(i < 100);
        disk_sim_now(member->disk, disk_sim_next_ns(member->disk));
    }
    assert_int_equal(host_storage_proven(member->storage), 1);
    member_stop(member);
    disk_sim_crash(member->disk, DISK_SIM_POWER);
    assert_true(kept(1) == was);
    assert_true(disk_sim_flip(member->disk, TORC_DISK_STREAM_RAFT, segment, at + 20, 1));
    assert_true(kept(1) == 0); /* it knows that it forgot */
    assert_true(disk_sim_flip(member->disk, TORC_DISK_STREAM_RAFT, segment, at + 20, 1));
    assert_true(member_start(1) > 0);
    group_end();
}

TEST_GROUP(one_copy_spoke_for_both)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_one_copy_has_is_proven_before_it_counts)};
    return GROUP_RUN(tests);
}
