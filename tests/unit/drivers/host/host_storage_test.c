/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Groups of real rafts on disks that do not exist: what is committed and applied is never lost or
 * changed by crashes, power cuts and slow disks; what one copy of a log has lost the other has; one
 * that lost both does not take part.
 */
#include <torc/error.h>

#include "tests/harness/group.h"
#include "tests/unit/engine/raft/raft_group.h"

static void a_group_survives_crashes_and_power_cuts(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        group_begin(seed);
        for (int i = 0; i < 12; i++) {
            group_run(40 + prng_below(&group.prng, 120));
            const uint32_t which = prng_below(&group.prng, MEMBERS + 1);
            for (uint32_t m = 0; m < MEMBERS; m++) {
                if (which == m || which == MEMBERS) /* all at once, too */
                    crash(m, prng_below(&group.prng, 2) ? DISK_SIM_POWER : DISK_SIM_PROCESS);
            }
            group_run(prng_below(&group.prng, 100));
            for (uint32_t m = 0; m < MEMBERS; m++) {
                if (!group.member[m].up)
                    assert_true(member_start(m) >= 0);
            }
        }
        group_run(400);
        assert_true(group.highest > 300);
        for (uint32_t m = 0; m < MEMBERS; m++) {
            assert_true(group.member[m].applied + 200 > group.highest);
            assert_true(raft_store_bytes(host_storage_store(group.member[m].storage)) <=
                        40u * RAFT_STORE_SEGMENT_BYTES);
        }
        group_end();
    }
}

static void one_that_lost_both_copies_does_not_take_part(void **state)
{
    (void)state;
    group_begin(50);
    group_run(300);
    crash(1, DISK_SIM_POWER);
    uint64_t segment;
    struct torc_disk *disk = group.member[1].disk;
    const uint64_t at = last_batch(disk, TORC_DISK_STREAM_RAFT, &segment) - TORC_DISK_BLOCK;
    assert_true(disk_sim_flip(disk, TORC_DISK_STREAM_RAFT, segment, at + 20, 1));
    assert_true(disk_sim_flip(disk, TORC_DISK_STREAM_COPY, segment, at + 20, 1));
    assert_int_equal(member_start(1), -TORC_EIO);
    assert_non_null(
        strstr(host_storage_why(group.member[1].storage), " is damaged, and so is its copy"));
    const uint64_t before = group.highest;
    group_run(200);
    assert_true(group.highest > before);
    group_end();
}

/* ---- two copies ---- */

/* How much of the first segment was written. */
static uint64_t written(struct torc_disk *disk)
{
    struct torc_disk_segment segment;
    uint8_t *data = malloc(RAFT_STORE_SEGMENT_BYTES);
    assert_true(disk->ops->list(disk, 0, &segment, 1) > 0);
    const int64_t bytes = disk->ops->read(disk, 0, &segment, data, RAFT_STORE_SEGMENT_BYTES);
    free(data);
    assert_true(segment.segment == 1 && bytes > 0);
    return (uint64_t)bytes;
}

static void whatever_one_copy_loses_the_other_has(void **state)
{
    (void)state;
    group_begin(51);
    while (group.highest < 8)
        group_run(1);
    struct torc_disk *disk = group.member[1].disk;
    for (uint32_t m = 0; m < MEMBERS; m++) {
        disk_sim_now(group.member[m].disk, group.now_ns + 1000000000); /* all that is under way */
        crash(m, DISK_SIM_POWER);
    }
    const uint64_t was = kept(1), bytes = written(disk);
    assert_true(was != 0 && bytes > 3 * TORC_DISK_BLOCK);
    for (uint64_t at = 0; at < bytes; at += 97) { /* disk_mirror_test.c has every byte */
        const uint32_t stream = at & 1 ? TORC_DISK_STREAM_COPY : TORC_DISK_STREAM_RAFT;
        assert_true(disk_sim_flip(disk, stream, 1, at, 0x20));
        assert_true(kept(1) == was);
        assert_true(disk_sim_flip(disk, stream, 1, at, 0x20));
    }
    for (uint64_t at = 0; at < bytes + TORC_DISK_BLOCK; at += TORC_DISK_BLOCK) {
        const uint64_t block = at / TORC_DISK_BLOCK;
        disk_sim_unreadable(disk, block & 1 ? TORC_DISK_STREAM_COPY : TORC_DISK_STREAM_RAFT, 1, at);
        assert_true(kept(1) == was); /* now and from now on */
    }
    assert_true(disk->unreadable > 0);
    for (uint32_t m = 0; m < MEMBERS; m++)
        assert_true(member_start(m) > 0);
    assert_non_null(strstr(host_storage_why(group.member[1].storage), "the other one has them"));
    group_end();
}

/* Also how a log comes to have a copy that was written without. */
static void a_segment_that_one_copy_lacks_is_soon_needed_no_more(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t stream = i == 0 ? TORC_DISK_STREAM_RAFT : TORC_DISK_STREAM_COPY;
        group_begin(52);
        group_run(50);
        crash(1, DISK_SIM_POWER);
        const uint64_t was = kept(1);
        struct torc_disk *disk = group.member[1].disk;
        lose(disk, stream, 1);
        assert_true(was != 0 && kept(1) == was);
        assert_true(member_start(1) > 0);
        group_run(100);
        assert_true(segments(disk, TORC_DISK_STREAM_RAFT) == segments(disk, TORC_DISK_STREAM_COPY));
        assert_true((segments(disk, stream) & 2) == 0);
        group_end();
    }
}

/* For months nothing may be decided: one that waits for the next snapshot would lack the copy for
 * as long. */
static void so_it_is_where_nothing_happens(void **state)
{
    (void)state;
    group_begin(55);
    group_run(60);
    group.idle = true;
    group_run(60);
    raft_snapshot_renew(group.member[1].raft);
    group_run(60); /* a snapshot of all there is */
    struct torc_disk *disk = group.member[1].disk;
    for (unsigned i = 0; i < 50; i++) {
        disk_sim_fail(disk, TORC_DISK_STREAM_COPY, TORC_DISK_WRITE, 0, TORC_DISK_FAILED);
        host_storage_renew(group.member[1].storage);
        group_run(60);
    }
    (void)host_storage_tick(group.member[1].storage, group.now_ns);
    (void)host_storage_tick(group.member[1].storage, group.now_ns + 2000000000);
    group_run(60);
    assert_true(segments(disk, TORC_DISK_STREAM_RAFT) == segments(disk, TORC_DISK_STREAM_COPY));
    assert_true(raft_store_bytes(host_storage_store(group.member[1].storage)) <=
                3u * RAFT_STORE_SEGMENT_BYTES);
    group_end();
}

/* The log itself says from where on it is needed. */
static void a_segment_that_turns_up_again_is_forgotten(void **state)
{
    (void)state;
    group_begin(53);
    group_run(50);
    crash(1, DISK_SIM_POWER);
    struct torc_disk *disk = group.member[1].disk;
    assert_true(member_start(1) > 0);
    group_run(300); /* a snapshot comes */
    disk_sim_now(disk, group.now_ns += 1000000000);
    crash(1, DISK_SIM_POWER);
    const uint64_t was = kept(1);
    assert_true((segments(disk, 0) & 2) == 0);
    uint8_t block[TORC_DISK_BLOCK] = {0};
    const struct torc_disk_request request = {.what = TORC_DISK_START,
        .stream = TORC_DISK_STREAM_COPY,
        .segment = 1,
        .batch = 1,
        .reserve = 2 * sizeof block,
        .data = block,
        .bytes = sizeof block};
    struct torc_disk_completion done;
    const uint64_t copies = segments(disk, TORC_DISK_STREAM_COPY);
    for (uint64_t i = 1; i < 64; i++) {
        if ((copies >> i & 1) != 0)
            lose(disk, TORC_DISK_STREAM_COPY, i);
    }
    assert_int_equal(disk->ops->submit(disk, &request, 1), 1);
    disk_sim_now(disk, group.now_ns += 10000000);
    assert_int_equal(disk->ops->complete(disk, TORC_DISK_STREAM_COPY, &done, 1), 1);
    assert_true(was != 0 && kept(1) == was);
    assert_true(member_start(1) > 0);
    group_run(100);
    assert_true((segments(disk, TORC_DISK_STREAM_COPY) & 2) == 0);
    crash(1, DISK_SIM_POWER);
    assert_true(member_start(1) > 0);
    group_end();
}

/* Of either, one write after the other. */
static void a_copy_that_fails_is_done_without_and_taken_back(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 24; i++) {
        const uint32_t stream = i & 1 ? TORC_DISK_STREAM_COPY : TORC_DISK_STREAM_RAFT;
        group_begin(54 + i);
        group_run(100);
        struct member *member = &group.member[1];
        disk_sim_fail(member->disk, stream, TORC_DISK_WRITE, i / 2, TORC_DISK_FAILED);
        const uint64_t before = group.highest;
        group_run(100);
        assert_non_null(strstr(host_storage_why(member->storage), "is written once, not twice"));
        assert_true(group.highest > before + 20);
        (void)host_storage_tick(member->storage, group.now_ns);
        (void)host_storage_tick(member->storage, group.now_ns + 2000000000);
        group_run(200);
        assert_string_equal(host_storage_why(member->storage), "");
        assert_true(segments(member->disk, 0) == segments(member->disk, TORC_DISK_STREAM_COPY));
        crash(1, DISK_SIM_POWER);
        assert_true(member_start(1) > 0);
        group_end();
    }
}

/* What one copy promised alone is damaged: the other one's clean end is no answer. */
static void a_promise_that_one_copy_alone_had_is_missed(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t stream = i == 0 ? TORC_DISK_STREAM_RAFT : TORC_DISK_STREAM_COPY;
        group_begin(90);
        group_run(100);
        struct torc_disk *disk = group.member[1].disk;
        disk_sim_fail(disk, stream, TORC_DISK_WRITE, 0, TORC_DISK_FAILED);
        while (segments(disk, 0) == segments(disk, TORC_DISK_STREAM_COPY))
            group_run(1);
        group_run(10);
        assert_true(segments(disk, stream) == 2);
        crash(1, DISK_SIM_POWER);
        assert_true(kept(1) != 0);
        const uint32_t other = i == 0 ? TORC_DISK_STREAM_COPY : TORC_DISK_STREAM_RAFT;
        assert_true(segments(disk, other) == 6);
        assert_true(disk_sim_flip(disk, other, 2, 5000, 1));
        assert_true(kept(1) == 0);
        assert_true(disk_sim_flip(disk, other, 2, 5000, 1));
        assert_true(member_start(1) > 0);
        group_end();
    }
}

static void a_full_disk_is_said_and_waited_for(void **state)
{
    (void)state;
    struct disk_sim_faults full = {.delay_ns = 1000, .capacity = 1};
    group_begin(60);
    disk_sim_faults(group.member[0].disk, &full);
    crash(0, DISK_SIM_POWER);
    assert_true(member_start(0) >= 0);
    group_run(300);
    const struct host_storage *storage = group.member[0].storage;
    assert_non_null(strstr(host_storage_why(storage), "no space left"));
    full.capacity = 0;
    disk_sim_faults(group.member[0].disk, &full);
    assert_true(host_storage_tick(group.member[0].storage, group.now_ns) < UINT64_MAX);
    assert_true(host_storage_tick(group.member[0].storage, group.now_ns + RAFT_STORE_RETRY_NS) ==
                UINT64_MAX);
    group_run(300);
    assert_string_equal(host_storage_why(storage), "");
    assert_true(raft_store_persisted(host_storage_store(storage)) > 0);
    group_end();
}

static void each_disk_has_a_number_of_its_own(void **state)
{
    (void)state;
    struct torc_disk disk = {.identity = {.disk = {1}}}, other = {.identity = {.disk = {2}}};
    const struct torc_disk none = {.ops = NULL};
    assert_true(host_storage_disk(&disk) != host_storage_disk(&other));
    other.identity.disk[0] = 1;
    assert_true(host_storage_disk(&disk) == host_storage_disk(&other));
    other.identity.disk[15] = 1;
    assert_true(host_storage_disk(&disk) != host_storage_disk(&other));
    assert_true(host_storage_disk(&none) != 0);
}

TEST_GROUP(host_storage)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_survives_crashes_and_power_cuts),
        cmocka_unit_test(one_that_lost_both_copies_does_not_take_part),
        cmocka_unit_test(whatever_one_copy_loses_the_other_has),
        cmocka_unit_test(a_segment_that_one_copy_lacks_is_soon_needed_no_more),
        cmocka_unit_test(so_it_is_where_nothing_happens),
        cmocka_unit_test(a_segment_that_turns_up_again_is_forgotten),
        cmocka_unit_test(a_copy_that_fails_is_done_without_and_taken_back),
        cmocka_unit_test(a_promise_that_one_copy_alone_had_is_missed),
        cmocka_unit_test(a_full_disk_is_said_and_waited_for),
        cmocka_unit_test(each_disk_has_a_number_of_its_own),
    };
    return GROUP_RUN(tests);
}
