/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The writer of a stream: what it says is synced is on disk, whatever the disk does.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/storage/disk_life.h"

static const struct disk_sim_faults calm = {.delay_ns = 100};
static const struct disk_sim_faults jittery = {
    .delay_ns = 50, .jitter_ns = 500, .straggle = 6000, .straggle_ns = 3000};

static void what_is_closed_is_synced_and_reads_back(void **state)
{
    (void)state;
    struct life life;
    life_begin(&life, 1, &calm);
    for (uint32_t i = 0; i < 40; i++) {
        assert_true(life_add(&life, 100 * i));
        assert_true(life_add(&life, 8));
        assert_true(disk_writer_close(life.writer) == i + 1);
        life_settle(&life);
        assert_true(disk_writer_synced(life.writer) == i + 1);
    }
    assert_true(life.writer->segments > 2);
    const struct disk_scan scan = life_scan(&life);
    assert_true(scan.batches == 40 && life.damaged == 0 && !scan.torn);
    assert_true(disk_scan_next_batch(&scan) == 41);
    life_end(&life);
}

static void an_open_batch_is_not_asked_for(void **state)
{
    (void)state;
    struct life life;
    struct torc_disk_request request;
    life_begin(&life, 1, &calm);
    assert_true(disk_writer_close(life.writer) == 0);
    assert_true(life_add(&life, 100));
    assert_int_equal(disk_writer_requests(life.writer, &request, 1), 0);
    assert_true(disk_writer_close(life.writer) == 1);
    assert_int_equal(disk_writer_requests(life.writer, &request, 1), 1);
    assert_int_equal(request.what, TORC_DISK_START);
    life_end(&life);
}

static void requests_are_blocks_in_aligned_memory(void **state)
{
    (void)state;
    struct life life;
    struct torc_disk_request request[8];
    life_begin(&life, 1, &calm);
    assert_true(life_add(&life, 10));
    (void)disk_writer_close(life.writer);
    life_turn(&life);
    life.now_ns += 1000;
    disk_sim_now(life.disk, life.now_ns);
    struct torc_disk_completion done;
    assert_int_equal(life.disk->ops->complete(life.disk, FIXTURE_STREAM, &done, 1), 1);
    assert_true(disk_writer_complete(life.writer, &done));
    assert_int_equal(disk_writer_requests(life.writer, request, 8), 1);
    assert_int_equal(request[0].what, TORC_DISK_WRITE);
    assert_true(request[0].offset == TORC_DISK_BLOCK && request[0].bytes == TORC_DISK_BLOCK);
    assert_int_equal((uintptr_t)request[0].data % TORC_DISK_BLOCK, 0);
    life_end(&life);
}

static void all_buffers_taken_means_no_room_until_one_is_synced(void **state)
{
    (void)state;
    struct life life;
    life_begin(&life, 1, &calm);
    for (uint32_t i = 0; i < life_config.buffers; i++) {
        assert_true(life_add(&life, 10));
        (void)disk_writer_close(life.writer);
    }
    assert_int_equal(disk_writer_free_bytes(life.writer), 0);
    life_settle(&life);
    assert_true(disk_writer_free_bytes(life.writer) > 16000);
    assert_true(life_add(&life, disk_writer_free_bytes(life.writer)));
    assert_int_equal(disk_writer_free_bytes(life.writer), 0);
    life_end(&life);
}

/* Completions come back in any order; a later batch does not vouch for an earlier one. */
static void only_what_all_before_it_are_with_counts_as_synced(void **state)
{
    (void)state;
    struct life life;
    struct torc_disk_request request[4];
    life_begin(&life, 1, &calm);
    for (int i = 0; i < 3; i++) {
        assert_true(life_add(&life, 10));
        (void)disk_writer_close(life.writer);
    }
    assert_int_equal(disk_writer_requests(life.writer, request, 4), 1);
    struct torc_disk_completion done = {
        .what = TORC_DISK_START, .stream = FIXTURE_STREAM, .segment = 1, .batch = 1};
    assert_true(disk_writer_complete(life.writer, &done));
    assert_int_equal(disk_writer_requests(life.writer, request, 4), 3);
    done.what = TORC_DISK_WRITE;
    const uint64_t order[3] = {3, 2, 1};
    for (int i = 0; i < 3; i++) {
        done.batch = order[i];
        assert_true(disk_writer_complete(life.writer, &done));
        assert_true(disk_writer_synced(life.writer) == (i == 2 ? 3u : 0u));
    }
    assert_false(disk_writer_complete(life.writer, &done));
    life_end(&life);
}

static void what_was_not_asked_for_is_not_believed(void **state)
{
    (void)state;
    struct life life;
    life_begin(&life, 1, &calm);
    assert_true(life_add(&life, 10));
    (void)disk_writer_close(life.writer);
    struct torc_disk_completion done = {
        .what = TORC_DISK_WRITE, .stream = FIXTURE_STREAM, .segment = 1, .batch = 1};
    assert_false(disk_writer_complete(life.writer, &done));
    life_settle(&life);
    assert_true(disk_writer_synced(life.writer) == 1);
    done.batch = 2;
    assert_false(disk_writer_complete(life.writer, &done));
    done.what = TORC_DISK_START;
    assert_false(disk_writer_complete(life.writer, &done));
    done.what = TORC_DISK_DELETE;
    assert_false(disk_writer_complete(life.writer, &done));
    done.what = 9;
    assert_false(disk_writer_complete(life.writer, &done));
    done = (struct torc_disk_completion){
        .what = TORC_DISK_WRITE, .stream = FIXTURE_STREAM + 1, .segment = 1, .batch = 1};
    assert_false(disk_writer_complete(life.writer, &done));
    life_end(&life);
}

static void after_a_failure_all_goes_on_in_a_new_segment(void **state)
{
    (void)state;
    for (uint32_t skip = 0; skip < 6; skip++) {
        struct life life;
        life_begin(&life, 5 + skip, &jittery);
        disk_sim_fail(life.disk, FIXTURE_STREAM, 0, skip, TORC_DISK_FAILED);
        for (int i = 0; i < 8; i++) {
            assert_true(life_add(&life, 500));
            (void)disk_writer_close(life.writer);
        }
        life_settle(&life);
        assert_true(disk_writer_synced(life.writer) == 8);
        assert_int_equal(life.writer->failed, 1);
        assert_int_equal(disk_writer_state(life.writer), DISK_WRITER_FINE);
        assert_true(life.writer->segment == 2);
        const struct disk_scan scan = life_scan(&life);
        assert_true(disk_scan_next_batch(&scan) == 9 && life.damaged == 0);
        life_end(&life);
    }
}

static void two_failures_in_a_row_are_the_end(void **state)
{
    (void)state;
    struct life life;
    struct disk_sim_faults broken = calm;
    struct torc_disk_request request;
    life_begin(&life, 1, &calm);
    assert_true(life_add(&life, 10));
    (void)disk_writer_close(life.writer);
    life_settle(&life);
    broken.failure = 65536;
    disk_sim_faults(life.disk, &broken);
    assert_true(life_add(&life, 10));
    (void)disk_writer_close(life.writer);
    life_settle(&life);
    assert_int_equal(disk_writer_state(life.writer), DISK_WRITER_DEAD);
    assert_int_equal(life.writer->error, 5);
    assert_true(disk_writer_synced(life.writer) == 1);
    assert_int_equal(disk_writer_free_bytes(life.writer), 0);
    assert_false(disk_writer_remove(life.writer, 1));
    disk_writer_retry(life.writer);
    assert_int_equal(disk_writer_requests(life.writer, &request, 1), 0);
    life_end(&life);
}

static void a_full_disk_is_waited_for(void **state)
{
    (void)state;
    struct life life;
    struct disk_sim_faults full = calm;
    full.capacity = 65536;
    life_begin(&life, 1, &full);
    for (uint64_t i = 1; i <= 3; i++) {
        while (disk_writer_batch(life.writer) <= 5 * i + 1) {
            assert_true(life_add(&life, 9000));
            (void)disk_writer_close(life.writer);
        }
        for (int j = 0; j < 3; j++) {
            life_settle(&life);
            assert_int_equal(disk_writer_state(life.writer), DISK_WRITER_NO_SPACE);
            assert_true(disk_writer_synced(life.writer) == 5 * i);
            disk_writer_retry(life.writer);
        }
        full.capacity += 65536;
        disk_sim_faults(life.disk, &full);
        life_settle(&life);
        assert_true(disk_writer_synced(life.writer) == 5 * i + 1);
        assert_int_equal(disk_writer_state(life.writer), DISK_WRITER_FINE);
    }
    assert_true(life.writer->without_space == 9 && life.writer->failed == 0);
    life_end(&life);
}

static void segments_are_removed_one_at_a_time(void **state)
{
    (void)state;
    struct life life;
    life_begin(&life, 1, &calm);
    for (int i = 0; i < 20; i++) {
        assert_true(life_add(&life, 9000));
        (void)disk_writer_close(life.writer);
        life_settle(&life);
    }
    assert_true(life.writer->segment == 4);
    assert_true(disk_writer_remove(life.writer, 1));
    assert_false(disk_writer_remove(life.writer, 2));
    life_settle(&life);
    assert_true(disk_writer_remove(life.writer, 2));
    life_settle(&life);
    assert_true(life.writer->removed == 2);
    const struct disk_scan scan = life_scan(&life);
    assert_true(scan.batches == 10 && life.damaged == 0);
    assert_true(disk_scan_next_batch(&scan) == 21);
    life_end(&life);
}

static void live(struct life *life, uint32_t turns)
{
    for (uint32_t i = 0; i < turns; i++) {
        const uint32_t dice = prng_below(&life->prng, 10);
        if (dice < 4)
            (void)life_add(life, prng_below(&life->prng, dice == 0 ? 15000 : 700));
        else if (dice < 6)
            (void)disk_writer_close(life->writer);
        else
            life->now_ns += prng_below(&life->prng, 400);
        if (life->writer->segment > 3 && prng_below(&life->prng, 30) == 0)
            disk_writer_retry(life->writer);
        life_turn(life);
    }
}

/* Power cuts and kills at any moment, failures in between; over and over on the same disk. */
static void nothing_promised_is_ever_lost(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct life life;
        struct disk_sim_faults faults = jittery;
        faults.failure = seed % 3 == 0 ? 300 : 0;
        life_begin(&life, seed, &faults);
        for (int i = 0; i < 12; i++) {
            live(&life, 20 + prng_below(&life.prng, 120));
            disk_sim_crash(
                life.disk, prng_below(&life.prng, 3) == 0 ? DISK_SIM_PROCESS : DISK_SIM_POWER);
            life_recover(&life);
        }
        life_end(&life);
    }
}

/* The same story is cut at every point between a request and its completion. */
static void a_power_cut_at_any_point_leaves_what_was_synced(void **state)
{
    (void)state;
    for (uint64_t at_ns = 0; at_ns < 12000; at_ns += 37) {
        struct life life;
        life_begin(&life, 77, &jittery);
        for (int i = 0; i < 20; i++) {
            (void)life_add(&life, 900);
            (void)disk_writer_close(life.writer);
            for (uint64_t next; disk_writer_free_bytes(life.writer) < 900;) {
                next = disk_sim_next_ns(life.disk);
                if (next > at_ns)
                    break;
                life.now_ns = next;
                life_turn(&life);
            }
            life_turn(&life);
        }
        disk_sim_crash(life.disk, DISK_SIM_POWER);
        life_recover(&life);
        (void)life_add(&life, 900);
        (void)disk_writer_close(life.writer);
        life_settle(&life);
        const struct disk_scan scan = life_scan(&life);
        assert_true(disk_scan_next_batch(&scan) == life.synced + 1 && life.damaged == 0);
        life_end(&life);
    }
}

TEST_GROUP(disk_writer)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_closed_is_synced_and_reads_back),
        cmocka_unit_test(an_open_batch_is_not_asked_for),
        cmocka_unit_test(requests_are_blocks_in_aligned_memory),
        cmocka_unit_test(all_buffers_taken_means_no_room_until_one_is_synced),
        cmocka_unit_test(only_what_all_before_it_are_with_counts_as_synced),
        cmocka_unit_test(what_was_not_asked_for_is_not_believed),
        cmocka_unit_test(after_a_failure_all_goes_on_in_a_new_segment),
        cmocka_unit_test(two_failures_in_a_row_are_the_end),
        cmocka_unit_test(a_full_disk_is_waited_for),
        cmocka_unit_test(segments_are_removed_one_at_a_time),
        cmocka_unit_test(nothing_promised_is_ever_lost),
        cmocka_unit_test(a_power_cut_at_any_point_leaves_what_was_synced),
    };
    return GROUP_RUN(tests);
}
