/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A stream that is kept twice: what is said to be synced both have, and what one has lost is read
 * from the other.
 */
#include "engine/storage/mirror.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/storage/disk_fixture.h"

#define CAPACITY 32768u
#define BATCHES  4u /* a block each, one of two */
#define WRITTEN  (TORC_DISK_BLOCK * 6)

/* ---- reading ---- */

/* Two halves of one segment, the last one of its stream. */
struct halves {
    struct image image;
    struct disk_mirror_segment segment;
    uint8_t data[DISK_COPIES][CAPACITY];
};

static struct halves halves;

static void halves_again(void)
{
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        memcpy(halves.data[i], halves.image.data, CAPACITY);
        halves.segment.half[i] =
            (struct disk_mirror_copy){.data = halves.data[i], .bytes = halves.image.bytes};
    }
}

static void halves_begin(uint32_t batches)
{
    image_start(&halves.image, 3, 7, CAPACITY);
    for (uint32_t i = 0; i < batches; i++)
        (void)image_batch(&halves.image, 2, i == 1 ? 2500 : 40, 6 + i);
    halves.segment =
        (struct disk_mirror_segment){.place = halves.image.place, .capacity = CAPACITY};
    halves_again();
}

static void halves_end(void)
{
    free(halves.image.data);
}

/* What a scan says of the two made one. */
static struct said halves_read(void)
{
    const struct disk_mirror_copy *half = disk_mirror_merge(&halves.segment);
    const struct torc_disk_segment listed = {.segment = 3, .first_batch = 7, .bytes = CAPACITY};
    struct disk_scan scan;
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    assert_true(disk_scan_feed(&scan, &listed, half->data, half->bytes,
                    halves.segment.next_first) <= DISK_HEAD_DAMAGED);
    return image_drain(&scan);
}

static bool halves_whole(const struct said *said)
{
    return said->records == 2 * BATCHES && said->damaged == 0 && said->damaged_heads == 0 &&
           said->torn_batch == 0;
}

static void every_byte_of_either_is_made_up_for(void **state)
{
    (void)state;
    for (uint32_t next = 0; next < 2; next++) {
        halves_begin(BATCHES);
        assert_true(halves.image.bytes == WRITTEN);
        halves.segment.next_first = next * (7 + BATCHES);
        for (uint32_t at = 0; at < 2 * WRITTEN; at++) {
            halves_again();
            halves.data[at & 1][at / 2] ^= 0x10;
            const struct said said = halves_read();
            assert_true(halves_whole(&said));
            assert_true(halves.segment.half[at & 1].damaged == 1);
            assert_true(halves.segment.half[~at & 1].lacked == 0);
        }
        halves_end();
    }
}

static void blocks_that_cannot_be_read_are_made_up_for(void **state)
{
    (void)state;
    halves_begin(BATCHES);
    for (uint32_t at = 0; at < 2 * CAPACITY;
         at += TORC_DISK_BLOCK) { /* also where nothing was written */
        halves_again();
        struct disk_mirror_copy *half = &halves.segment.half[at >= CAPACITY];
        memset(half->data + at % CAPACITY, TORC_DISK_UNREADABLE, TORC_DISK_BLOCK);
        half->bytes = CAPACITY;
        const struct said said = halves_read();
        assert_true(said.records == 2 * BATCHES && said.damaged == 0 && said.damaged_heads == 0);
    }
    halves_end();
}

static void damage_at_different_places_is_made_up_for(void **state)
{
    (void)state;
    halves_begin(BATCHES);
    halves.data[0][50] ^= 1;
    halves.data[1][TORC_DISK_BLOCK + 60] ^= 1;
    halves.data[0][WRITTEN - 1] ^= 1;
    const struct said said = halves_read();
    assert_true(halves_whole(&said));
    halves_end();
}

static void damage_at_the_same_place_stays_damage(void **state)
{
    (void)state;
    for (uint32_t at = TORC_DISK_BLOCK; at < WRITTEN; at += 1000) {
        halves_begin(BATCHES);
        halves.data[0][at] ^= 1;
        halves.data[1][at] ^= 2;
        assert_true(halves_read().damaged == 1);
        halves_end();
    }
}

/* A crash left the last batch in one of them, or parts of it in both. */
static void a_torn_end_is_no_damage(void **state)
{
    (void)state;
    const uint32_t last = WRITTEN - TORC_DISK_BLOCK;
    for (uint32_t which = 0; which < 3; which++) {
        halves_begin(BATCHES);
        for (uint32_t i = 0; i < DISK_COPIES; i++) {
            if (which == i || which == 2)
                memset(halves.data[i] + last + 512 * i, 0, TORC_DISK_BLOCK - 512 * i);
        }
        const struct said said = halves_read();
        assert_true(said.damaged == 0 && said.damaged_heads == 0);
        assert_true(said.records == 2 * (BATCHES - (which == 2)));
        assert_true(halves.segment.half[0].damaged + halves.segment.half[1].damaged == 0);
        halves_end();
    }
}

/* Its START failed, and its file stayed: what the other one had was promised nonetheless. */
static void one_that_was_never_used_says_nothing(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        halves_begin(1);
        memset(halves.data[i] + TORC_DISK_BLOCK, 0, CAPACITY - TORC_DISK_BLOCK);
        halves.data[i ^ 1][TORC_DISK_BLOCK + 100] ^= 1;
        assert_true(halves_read().damaged == 1);
        halves_end();
    }
}

static void one_alone_is_read_as_it_is(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        halves_begin(BATCHES);
        halves.segment.half[i].data = NULL;
        const struct said said = halves_read();
        assert_true(halves_whole(&said));
        halves_end();
    }
}

/* ---- writing ---- */

#define MAIN 0u
#define COPY TORC_DISK_STREAM_COPY

static struct disk_mirror mirror;

/* Asks for something; returns to which streams it goes, a bit for each. */
static uint32_t ask(uint32_t what, uint64_t segment, uint64_t batch)
{
    const struct torc_disk_request request = {.what = what, .segment = segment, .batch = batch};
    struct torc_disk_request out[DISK_COPIES];
    const uint32_t count = disk_mirror_ask(&mirror, &request, out);
    uint32_t to = 0;
    for (uint32_t i = 0; i < count; i++) {
        assert_true(out[i].segment == segment && out[i].batch == batch && out[i].what == what);
        to |= out[i].stream == MAIN ? 1 : 2;
    }
    return to;
}

/* One stream's answer; returns -1: the other one's is awaited, or the outcome. */
static int answer(
    uint32_t stream, uint32_t what, uint64_t segment, uint64_t batch, uint32_t outcome)
{
    const struct torc_disk_completion done = {
        .what = what, .stream = stream, .segment = segment, .batch = batch, .outcome = outcome};
    struct torc_disk_completion all;
    if (!disk_mirror_complete(&mirror, &done, &all))
        return -1;
    assert_true(all.stream == MAIN && all.segment == segment && all.batch == batch);
    return (int)all.outcome;
}

static void start(uint64_t segment, uint32_t to)
{
    assert_int_equal(ask(TORC_DISK_START, segment, 1), to);
    const int first = answer(to & 1 ? MAIN : COPY, TORC_DISK_START, segment, 1, TORC_DISK_OK);
    assert_int_equal(first, to == 3 ? -1 : TORC_DISK_OK);
    if (to == 3)
        assert_int_equal(answer(COPY, TORC_DISK_START, segment, 1, TORC_DISK_OK), TORC_DISK_OK);
    assert_true(disk_mirror_alone(&mirror) == (to != 3));
}

static void a_batch_is_synced_once_both_have_it(void **state)
{
    (void)state;
    disk_mirror_begin(&mirror, MAIN, COPY);
    start(1, 3);
    assert_int_equal(ask(TORC_DISK_WRITE, 1, 1), 3);
    assert_int_equal(ask(TORC_DISK_WRITE, 1, 2), 3);
    assert_int_equal(answer(COPY, TORC_DISK_WRITE, 1, 2, TORC_DISK_OK), -1);
    assert_int_equal(answer(COPY, TORC_DISK_WRITE, 1, 2, TORC_DISK_OK), -1);
    assert_int_equal(answer(7, TORC_DISK_WRITE, 1, 2, TORC_DISK_OK), -1);
    assert_int_equal(answer(MAIN, TORC_DISK_WRITE, 1, 1, TORC_DISK_OK), -1);
    assert_int_equal(answer(MAIN, TORC_DISK_WRITE, 1, 2, TORC_DISK_OK), TORC_DISK_OK);
    assert_int_equal(answer(COPY, TORC_DISK_WRITE, 1, 1, TORC_DISK_OK), TORC_DISK_OK);
    assert_true(mirror.asked_count == 0 && mirror.failures == 0);
}

/* So that a segment which both have never holds what one of them lacks. */
static void one_that_failed_is_left_out_of_the_next_segment(void **state)
{
    (void)state;
    for (uint32_t outcome = TORC_DISK_FAILED; outcome <= TORC_DISK_NO_SPACE; outcome++) {
        disk_mirror_begin(&mirror, MAIN, COPY);
        start(1, 3);
        assert_int_equal(ask(TORC_DISK_WRITE, 1, 1), 3);
        assert_int_equal(answer(MAIN, TORC_DISK_WRITE, 1, 1, outcome), -1);
        assert_int_equal(answer(COPY, TORC_DISK_WRITE, 1, 1, TORC_DISK_OK), TORC_DISK_FAILED);
        start(2, 2);
        assert_int_equal(ask(TORC_DISK_WRITE, 2, 1), 2);
        assert_int_equal(answer(COPY, TORC_DISK_WRITE, 2, 1, TORC_DISK_OK), TORC_DISK_OK);
        start(3, 3);
        assert_int_equal(ask(TORC_DISK_DELETE, 1, 0), 3);
        assert_true(mirror.failures == 1);
    }
}

static void one_that_cannot_begin_a_segment_is_done_without(void **state)
{
    (void)state;
    disk_mirror_begin(&mirror, MAIN, COPY);
    assert_int_equal(ask(TORC_DISK_START, 1, 1), 3);
    assert_int_equal(answer(COPY, TORC_DISK_START, 1, 1, TORC_DISK_NO_SPACE), -1);
    assert_int_equal(answer(MAIN, TORC_DISK_START, 1, 1, TORC_DISK_OK), TORC_DISK_OK);
    assert_true(disk_mirror_alone(&mirror));
    assert_int_equal(ask(TORC_DISK_WRITE, 1, 1), 1);
    assert_int_equal(answer(MAIN, TORC_DISK_WRITE, 1, 1, TORC_DISK_OK), TORC_DISK_OK);
    start(2, 3);
}

static void where_both_fail_both_are_tried_again(void **state)
{
    (void)state;
    disk_mirror_begin(&mirror, MAIN, COPY);
    start(1, 3);
    assert_int_equal(ask(TORC_DISK_WRITE, 1, 1), 3);
    assert_int_equal(answer(MAIN, TORC_DISK_WRITE, 1, 1, TORC_DISK_NO_SPACE), -1);
    assert_int_equal(answer(COPY, TORC_DISK_WRITE, 1, 1, TORC_DISK_NO_SPACE), TORC_DISK_NO_SPACE);
    assert_int_equal(ask(TORC_DISK_START, 2, 1), 3);
    assert_int_equal(answer(MAIN, TORC_DISK_START, 2, 1, TORC_DISK_NO_SPACE), -1);
    assert_int_equal(answer(COPY, TORC_DISK_START, 2, 1, TORC_DISK_FAILED), TORC_DISK_FAILED);
    start(3, 3);
}

TEST_GROUP(disk_mirror)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_byte_of_either_is_made_up_for),
        cmocka_unit_test(blocks_that_cannot_be_read_are_made_up_for),
        cmocka_unit_test(damage_at_different_places_is_made_up_for),
        cmocka_unit_test(damage_at_the_same_place_stays_damage),
        cmocka_unit_test(a_torn_end_is_no_damage),
        cmocka_unit_test(one_that_was_never_used_says_nothing),
        cmocka_unit_test(one_alone_is_read_as_it_is),
        cmocka_unit_test(a_batch_is_synced_once_both_have_it),
        cmocka_unit_test(one_that_failed_is_left_out_of_the_next_segment),
        cmocka_unit_test(one_that_cannot_begin_a_segment_is_done_without),
        cmocka_unit_test(where_both_fail_both_are_tried_again),
    };
    return GROUP_RUN(tests);
}
