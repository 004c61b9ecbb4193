/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A Raft member's storage: what it said is persisted comes back, and nothing that never was.
 */
#include "engine/raft/store_format.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/raft/raft_home.h"

static const struct disk_sim_faults calm = {.delay_ns = 100};
static const struct disk_sim_faults jittery = {
    .delay_ns = 50, .jitter_ns = 500, .straggle = 5000, .straggle_ns = 4000};

static void what_was_persisted_comes_back(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &calm);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_append(home, &persist, 300);
    home_persist(home, &persist);
    home_settle(home);
    assert_true(raft_store_persisted(home->store) == 1);
    home_crash(home, DISK_SIM_POWER);
    assert_true(home->raft.now.last == 300 && home->raft.now.term == 1);
    assert_true(raft_store_report(home->store)->entries == 300);
    assert_false(raft_store_report(home->store)->empty);
    home_end(home);
}

static void a_persist_is_there_wholly_or_not_at_all(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct home *home = home_begin(seed, &jittery);
        struct raft_persist persist = {0};
        home_vote(home, &persist);
        home_append(home, &persist, 20);
        home_persist(home, &persist);
        home_settle(home);
        persist = (struct raft_persist){0};
        home_vote(home, &persist);
        home_truncate(home, &persist, 5);
        home_snapshot(home, &persist, 3, 300000);
        home_append(home, &persist, 200);
        home_persist(home, &persist);
        home->now_ns += prng_below(&home->prng, 3500);
        for (uint64_t to = home->now_ns; disk_sim_next_ns(home->disk) <= to;) {
            home->now_ns = disk_sim_next_ns(home->disk);
            home_turn(home);
        }
        home_turn(home);
        home_crash(home, DISK_SIM_POWER);
        home_end(home);
    }
}

/* With a newer snapshot in front, the terms of entries replaced since would go back. */
static void entries_that_were_replaced_are_not_restored(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &calm);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_append(home, &persist, 100);
    home_persist(home, &persist);
    persist = (struct raft_persist){0};
    home_vote(home, &persist);
    home_truncate(home, &persist, 60);
    home_append(home, &persist, 20);
    home_persist(home, &persist);
    persist = (struct raft_persist){0};
    home_snapshot(home, &persist, 70, 100);
    home_persist(home, &persist);
    home_settle(home);
    home_crash(home, DISK_SIM_POWER);
    assert_true(home->raft.now.snapshot == 70 && home->raft.now.last == 79);
    home_end(home);
}

static void what_a_snapshot_stands_for_is_removed(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &calm);
    struct raft_persist persist = {0};
    for (int i = 0; i < 500; i++) {
        persist = (struct raft_persist){0};
        if (i == 0)
            home_vote(home, &persist);
        home_append(home, &persist, 5);
        if (i % 50 == 49)
            home_snapshot(home, &persist, home->raft.now.last - 2, 100000);
        home_persist(home, &persist);
        home_settle(home);
    }
    assert_true(raft_store_writer(home->store)->segments > 12);
    assert_true(home->max_bytes <= 6 * 262144);
    assert_true(raft_store_bytes(home->store) == disk_sim_bytes(home->disk));
    home_crash(home, DISK_SIM_POWER);
    assert_true(home->raft.now.last == 2500 && home->raft.now.snapshot == 2498);
    home_end(home);
}

/* From which batch on the log is needed, as what is on disk says. */
static uint64_t said_first(const struct home *home)
{
    static struct torc_disk_segment segment[64];
    static _Alignas(8) uint8_t data[262144];
    const int count = home->disk->ops->list(home->disk, 0, segment, 64);
    struct disk_scan scan;
    struct disk_scan_item item;
    uint64_t first = 0;
    disk_scan_begin(&scan, &home->disk->identity, 0);
    for (int i = 0; i < count; i++) {
        const int64_t bytes = home->disk->ops->read(home->disk, 0, &segment[i], data, sizeof data);
        assert_int_equal(disk_scan_feed(&scan, &segment[i], data, (uint64_t)bytes, 0), 0);
        for (enum disk_scan_what what; (what = disk_scan_next(&scan, &item)) != DISK_SCAN_END;) {
            if (what == DISK_SCAN_RECORD && item.kind == RAFT_STORE_STATE)
                first = ((const struct raft_store_state *)item.body)->first;
        }
    }
    return first;
}

/* The first batch of the segment behind the oldest one. */
static uint64_t second_first(const struct home *home)
{
    struct torc_disk_segment segment[2];
    assert_true(home->disk->ops->list(home->disk, 0, segment, 2) > 1);
    return segment[1].first_batch;
}

/* Else a crash leaves a log that lacks something, and does not say that it may. */
static void nothing_is_removed_before_the_log_says_so(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &jittery);
    unsigned removals = 0;
    for (int i = 0; i < 300; i++) {
        struct raft_persist persist = {0};
        struct torc_disk_request request;
        if (i == 0)
            home_vote(home, &persist);
        home_append(home, &persist, 5);
        if (i % 20 == 19)
            home_snapshot(home, &persist, home->raft.now.last, 100000);
        home_persist(home, &persist);
        do {
            home_complete(home);
            while (raft_store_requests(home->store, &request, 1) > 0) {
                removals += request.what == TORC_DISK_DELETE;
                if (request.what == TORC_DISK_DELETE)
                    assert_true(said_first(home) >= second_first(home));
                assert_int_equal(home->disk->ops->submit(home->disk, &request, 1), 1);
            }
            home->now_ns += 50;
        } while (disk_sim_next_ns(home->disk) != UINT64_MAX);
        home->image_token = 0;
    }
    assert_true(removals > 3);
    home_end(home);
}

/* How many segments there are, and the number of the oldest. */
static int segments(const struct home *home, uint64_t *oldest)
{
    struct torc_disk_segment segment;
    const int count = home->disk->ops->list(home->disk, 0, &segment, 1);
    *oldest = segment.segment;
    return count;
}

static void a_segment_that_stays_is_read_no_more(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &calm);
    struct raft_persist persist = {0};
    uint64_t oldest;
    disk_sim_fail(home->disk, 0, TORC_DISK_DELETE, 0, TORC_DISK_FAILED);
    for (int i = 0; i < 120; i++) {
        persist = (struct raft_persist){0};
        if (i == 0)
            home_vote(home, &persist);
        home_append(home, &persist, 5);
        if (i % 30 == 29)
            home_snapshot(home, &persist, home->raft.now.last, 300000);
        home_persist(home, &persist);
        home_settle(home);
    }
    assert_true(raft_store_writer(home->store)->unremoved == 1);
    assert_true(raft_store_writer(home->store)->removed > 2);
    assert_true(segments(home, &oldest) < 6 && oldest == 1);
    home_crash(home, DISK_SIM_POWER);
    home_settle(home);
    assert_true(segments(home, &oldest) < 6 && oldest > 1); /* now it went */
    home_end(home);
}

static void nothing_persisted_is_ever_lost(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct disk_sim_faults faults = jittery;
        faults.failure = seed % 4 == 0 ? 200 : 0;
        struct home *home = home_begin(seed, &faults);
        for (int i = 0; i < 6; i++) {
            const uint32_t steps = 10 + prng_below(&home->prng, 150);
            for (uint32_t j = 0; j < steps; j++) {
                home_live(home);
                home_turn(home);
            }
            home_crash(home, prng_below(&home->prng, 3) == 0 ? DISK_SIM_PROCESS : DISK_SIM_POWER);
        }
        home_end(home);
    }
}

/* The same story, cut at every moment at which something happens on the disk. */
static void a_power_cut_at_any_point_leaves_a_state_that_was(void **state)
{
    (void)state;
    for (uint32_t cut = 0; cut < 120; cut++) {
        struct home *home = home_begin(9, &jittery);
        for (uint32_t i = 0; i < cut * 2; i++) {
            home_live(home);
            home_turn(home);
            if (i % 3 == 0 && disk_sim_next_ns(home->disk) < UINT64_MAX)
                home->now_ns = disk_sim_next_ns(home->disk);
        }
        home_crash(home, DISK_SIM_POWER);
        home_end(home);
    }
}

/* A small stream: votes, a truncation, a snapshot. */
static struct home *small_home(void)
{
    struct home *home = home_begin(1, &calm);
    for (int i = 0; i < 4; i++) {
        struct raft_persist persist = {0};
        home_vote(home, &persist);
        if (i == 2)
            home_truncate(home, &persist, 3);
        if (i == 3)
            home_snapshot(home, &persist, 4, 5000);
        home_append(home, &persist, 4);
        home_persist(home, &persist);
        home_settle(home);
    }
    return home;
}

static void every_flipped_byte_is_detected(void **state)
{
    (void)state;
    struct home *home = small_home();
    const struct member was = home->raft.now;
    const uint64_t written = home->store != NULL ? raft_store_writer(home->store)->offset : 0;
    assert_true(written > 20000 && written < 60000);
    for (uint64_t at = 0; at < written; at += 13) {
        assert_true(disk_sim_flip(home->disk, 0, 1, at, 0x08));
        const bool head = at < TORC_DISK_BLOCK; /* of the segment: nothing is lost with it */
        assert_int_equal(home_recover(home), head ? 0 : -TORC_EIO);
        assert_true(raft_store_report(home->store)->damaged == !head);
        assert_true(raft_store_report(home->store)->fault.segment == !head);
        assert_true(disk_sim_flip(home->disk, 0, 1, at, 0x08));
    }
    assert_int_equal(home_recover(home), 0);
    assert_true(members_equal(&home->raft.now, &was));
    home_end(home);
}

/* Votes alone: no entry is missed, and yet a vote may be. */
static void a_stream_without_its_beginning_is_damaged(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &calm);
    for (int i = 0; i < 2; i++) {
        struct raft_persist persist = {0};
        home_vote(home, &persist);
        home_persist(home, &persist);
        home_settle(home);
        home_crash(home, DISK_SIM_POWER);
    }
    const struct torc_disk_request removal = {.what = TORC_DISK_DELETE, .segment = 1};
    assert_int_equal(home->disk->ops->submit(home->disk, &removal, 1), 1);
    disk_sim_now(home->disk, home->now_ns + 1000);
    assert_int_equal(home_recover(home), -TORC_EIO);
    assert_true(raft_store_report(home->store)->damaged == 1);
    home_end(home);
}

static void a_stream_of_another_disk_is_refused(void **state)
{
    (void)state;
    struct home *home = small_home();
    home->disk->identity.disk[3]++;
    assert_int_equal(home_recover(home), -TORC_ECONFIG);
    assert_int_equal(raft_store_report(home->store)->fault.head, DISK_HEAD_FOREIGN_DISK);
    home->disk->identity.disk[3]--;
    home->disk->identity.node++;
    assert_int_equal(home_recover(home), -TORC_ECONFIG);
    assert_int_equal(raft_store_report(home->store)->fault.head, DISK_HEAD_FOREIGN_NODE);
    home->disk->identity.node--;
    assert_int_equal(home_recover(home), 0);
    home_end(home);
}

static void a_wiped_disk_is_empty_and_another(void **state)
{
    (void)state;
    struct home *home = small_home();
    disk_sim_wipe(home->disk);
    assert_int_equal(home_recover(home), 0);
    assert_true(raft_store_report(home->store)->empty && home->disk->fresh);
    assert_memory_not_equal(home->disk->identity.disk, FIXTURE_IDENTITY.disk, 16);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_persist(home, &persist);
    home_settle(home);
    home_crash(home, DISK_SIM_POWER);
    assert_true(home->raft.now.term == 1);
    home_end(home);
}

static void a_full_disk_is_waited_for(void **state)
{
    (void)state;
    struct disk_sim_faults full = calm;
    full.capacity = 1;
    struct home *home = home_begin(1, &full);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_persist(home, &persist);
    home_settle(home);
    assert_int_equal(raft_store_state(home->store), DISK_WRITER_NO_SPACE);
    assert_true(raft_store_persisted(home->store) == 0);
    const uint64_t wake = raft_store_tick(home->store, home->now_ns);
    assert_true(wake > home->now_ns && wake <= home->now_ns + RAFT_STORE_RETRY_NS);
    /* A clock that went back makes nobody wait for longer. */
    assert_true(raft_store_tick(home->store, 1) == 1 + RAFT_STORE_RETRY_NS);
    (void)raft_store_tick(home->store, home->now_ns + 2ull * RAFT_STORE_RETRY_NS);
    (void)raft_store_tick(home->store, home->now_ns);
    disk_sim_faults(home->disk, &calm);
    home->now_ns = wake;
    home_settle(home);
    assert_int_equal(raft_store_state(home->store), DISK_WRITER_FINE);
    assert_true(raft_store_persisted(home->store) == 1);
    assert_true(raft_store_tick(home->store, home->now_ns) == UINT64_MAX);
    home_end(home);
}

/* Writes votes, one after the other, for seconds if need be. */
static void vote_on(struct home *home, unsigned votes)
{
    for (unsigned i = 0; i < votes; i++) {
        struct raft_persist persist = {0};
        home_vote(home, &persist);
        home_persist(home, &persist);
        for (unsigned j = 0; j < 100 && raft_store_persisted(home->store) < home->token; j++) {
            home->now_ns += RAFT_STORE_RETRY_NS / 4;
            home_turn(home);
        }
        assert_true(raft_store_persisted(home->store) == home->token);
    }
}

/* The room is made by what the snapshot stands for: nothing need be written before that goes. */
static void a_full_disk_goes_on_with_what_a_snapshot_frees(void **state)
{
    (void)state;
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        struct home *home = home_begin(1, &calm);
        struct raft_persist persist = {0};
        home_vote(home, &persist);
        home_append(home, &persist, 300);
        home_persist(home, &persist);
        home_settle(home);
        for (unsigned i = 0; i < 4; i++) {
            raft_store_confirm(home->store);
            home_settle(home);
        }
        struct disk_sim_faults full = calm;
        full.capacity = disk_sim_bytes(home->disk);
        disk_sim_faults(home->disk, &full);
        persist = (struct raft_persist){0};
        home_snapshot(home, &persist, 300, 1000);
        home_persist(home, &persist);
        for (uint32_t turns = 0; raft_store_persisted(home->store) < home->token; turns++) {
            assert_true(turns < 10000000);
            home->now_ns += 10;
            home_turn(home);
        }
        if (restarts != 0)
            home_crash(home, DISK_SIM_POWER);
        vote_on(home, 100);
        home_end(home);
    }
}

static void a_disk_that_fails_is_the_end_and_said(void **state)
{
    (void)state;
    struct disk_sim_faults broken = calm;
    struct home *home = small_home();
    broken.failure = 65536;
    disk_sim_faults(home->disk, &broken);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_persist(home, &persist);
    home_settle(home);
    assert_int_equal(raft_store_state(home->store), DISK_WRITER_DEAD);
    assert_int_equal(raft_store_error(home->store), 5);
    assert_true(raft_store_persisted(home->store) == 4);
    home_crash(home, DISK_SIM_POWER);
    home_end(home);
}

static void the_largest_persist_fits(void **state)
{
    (void)state;
    struct home *home = home_begin(1, &calm);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_append(home, &persist, 600); /* about 64 KiB of payload */
    home_persist(home, &persist);
    home_settle(home);
    assert_true(raft_store_persisted(home->store) == 1);
    home_crash(home, DISK_SIM_POWER);
    assert_true(home->raft.now.last == 600);
    home_end(home);
}

TEST_GROUP(raft_store)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_persisted_comes_back),
        cmocka_unit_test(a_persist_is_there_wholly_or_not_at_all),
        cmocka_unit_test(entries_that_were_replaced_are_not_restored),
        cmocka_unit_test(what_a_snapshot_stands_for_is_removed),
        cmocka_unit_test(nothing_is_removed_before_the_log_says_so),
        cmocka_unit_test(a_segment_that_stays_is_read_no_more),
        cmocka_unit_test(nothing_persisted_is_ever_lost),
        cmocka_unit_test(a_power_cut_at_any_point_leaves_a_state_that_was),
        cmocka_unit_test(every_flipped_byte_is_detected),
        cmocka_unit_test(a_stream_without_its_beginning_is_damaged),
        cmocka_unit_test(a_stream_of_another_disk_is_refused),
        cmocka_unit_test(a_wiped_disk_is_empty_and_another),
        cmocka_unit_test(a_full_disk_is_waited_for),
        cmocka_unit_test(a_full_disk_goes_on_with_what_a_snapshot_frees),
        cmocka_unit_test(a_disk_that_fails_is_the_end_and_said),
        cmocka_unit_test(the_largest_persist_fits),
    };
    return GROUP_RUN(tests);
}
