/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Recovery: what is torn is cut, what is damaged is named and never cut.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/storage/disk_fixture.h"

#define CAPACITY (1u << 18)

/* Three batches of two records, synced one after the other: 4, 8 and 4 KiB. */
static void three_batches(struct image *image, uint64_t offset[4])
{
    image_start(image, 1, 1, CAPACITY);
    offset[0] = image_batch(image, 2, 700, 0);
    offset[1] = image_batch(image, 2, 3000, 1);
    offset[2] = image_batch(image, 2, 700, 2);
    offset[3] = image->bytes;
}

static void records_come_back_in_order(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    const struct said said = image_scan_alone(&image);
    assert_true(said.records == 6 && said.last_batch == 3);
    assert_true(said.damaged == 0 && said.damaged_heads == 0 && said.torn_batch == 0);
    free(image.data);
}

static void an_empty_stream_begins_at_one(void **state)
{
    (void)state;
    struct disk_scan scan;
    struct disk_scan_item item;
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    assert_int_equal(disk_scan_next(&scan, &item), DISK_SCAN_END);
    assert_true(disk_scan_next_batch(&scan) == 1 && disk_scan_next_segment(&scan) == 1);
}

/* A crash leaves any of the sectors of a write that was not synced. */
static void a_last_batch_torn_at_any_sector_is_cut(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, CAPACITY);
    (void)image_batch(&image, 2, 700, 0);
    const uint64_t offset = image_batch(&image, 2, 3000, 1);
    uint8_t whole[8192];
    memcpy(whole, image.data + offset, sizeof whole);
    for (uint32_t kept = 0; kept < 1u << 16; kept++) {
        for (uint32_t s = 0; s < 16; s++) {
            if (kept >> s & 1)
                memcpy(image.data + offset + s * 512, whole + s * 512, 512);
            else
                memset(image.data + offset + s * 512, 0, 512);
        }
        const struct said said = image_scan_alone(&image);
        if (kept == 0xffff || said.records == 4) {
            /* all there, but for sectors that hold nothing anyway */
            assert_memory_equal(image.data + offset, whole, sizeof whole);
            assert_true(said.records == 4 && said.damaged == 0 && said.torn_batch == 0);
            continue;
        }
        assert_true(said.records == 2 && said.damaged == 0);
        if (said.torn_batch == 0)
            assert_true(disk_zeros(image.data + offset, sizeof whole));
        else
            assert_true(said.torn_batch == 2);
    }
    free(image.data);
}

static void a_file_that_ends_anywhere_in_the_last_batch_is_cut_there(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    for (uint64_t end = offset[2]; end < offset[3]; end++) {
        struct disk_scan scan;
        disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
        const struct torc_disk_segment segment = {.segment = 1, .first_batch = 1, .bytes = end};
        uint8_t *exact = malloc(end);
        memcpy(exact, image.data, end);
        assert_int_equal(disk_scan_feed(&scan, &segment, exact, end, 0), DISK_HEAD_FINE);
        const struct said said = image_drain(&scan);
        assert_true(said.records == 4 && said.damaged == 0);
        assert_true(said.torn_batch == (end == offset[2] ? 0u : 3u));
        assert_true(disk_scan_next_batch(&scan) == 3 && scan.torn == (end != offset[2]));
        free(exact);
    }
    free(image.data);
}

/* One bit wrong anywhere: never silently another log, and never less than the damage lost. */
static void every_flipped_byte_is_detected_and_never_cut(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    for (uint64_t i = 0; i < offset[3]; i++) {
        image.data[i] ^= 0x04;
        const struct said said = image_scan_alone(&image);
        if (i < offset[0]) {
            assert_true(said.damaged_heads == 1 && said.damaged == 0 && said.records == 6);
        } else {
            const uint64_t hit = i < offset[1] ? 1 : i < offset[2] ? 2 : 3;
            assert_true(said.damaged == 1 && said.damaged_first == hit);
            assert_true(said.records == 4 && said.torn_batch == 0);
            assert_true(said.last_batch == (hit == 3 ? 2u : 3u));
        }
        image.data[i] ^= 0x04;
    }
    free(image.data);
}

/* Records that come back where they are taken out of a damaged batch, too; each as it was written.
 */
static uint64_t salvaged(const struct image *image)
{
    struct disk_scan scan;
    struct disk_scan_item item;
    uint64_t records = 0, damaged = 0;
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    scan.salvages = true;
    assert_int_equal(image_feed(&scan, image, 0), DISK_HEAD_FINE);
    for (enum disk_scan_what what; (what = disk_scan_next(&scan, &item)) != DISK_SCAN_END;) {
        if (what == DISK_SCAN_RECORD) {
            uint8_t body[700];
            image_body(body, item.batch, item.kind - 1u, sizeof body);
            assert_int_equal(item.bytes, sizeof body);
            assert_memory_equal(item.body, body, sizeof body);
            records++;
        } else {
            assert_true(what == DISK_SCAN_DAMAGED && item.batch == 2 && item.count == 1);
            damaged++;
        }
    }
    assert_int_equal(damaged, 1);
    assert_int_equal(disk_scan_next_batch(&scan), 4);
    return records;
}

/* One bit wrong in a batch of five: the others are taken, if somebody wants them. */
static void of_a_damaged_batch_the_sound_records_are_salvaged(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, CAPACITY);
    (void)image_batch(&image, 2, 700, 0);
    const uint64_t offset = image_batch(&image, 5, 700, 1);
    const uint64_t end = image_batch(&image, 2, 700, 2);
    const uint64_t each = disk_record_bytes(700), first = offset + sizeof(struct disk_batch);
    for (uint64_t i = offset; i < end; i++) {
        image.data[i] ^= 0x04;
        const uint64_t place = (i - first) / each, at = (i - first) % each;
        const bool length = at >= 4 && at < 8; /* where the next one begins */
        const uint64_t lost = i < first ? 5 : place >= 5 ? 0 : length ? 5 - place : 1;
        const bool padding = i >= first && place < 5 && at >= sizeof(struct disk_record) + 700;
        assert_int_equal(salvaged(&image), 9 - (padding ? 0 : lost));
        image.data[i] ^= 0x04;
    }
    free(image.data);
}

/* Two writes under way at the crash: the second reached the disk, the first did not. */
static void what_nobody_vouches_for_is_torn_though_a_later_batch_is_whole(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, CAPACITY);
    (void)image_batch(&image, 2, 700, 0);
    const uint64_t second = image_batch(&image, 2, 700, 1);
    (void)image_batch(&image, 2, 700, 1);
    memset(image.data + second, 0, TORC_DISK_BLOCK);
    const struct said said = image_scan_alone(&image);
    assert_true(said.records == 2 && said.damaged == 0 && said.torn_batch == 2);
    free(image.data);
}

static void a_lost_write_that_a_later_batch_vouches_for_is_damage(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    memset(image.data + offset[1], 0, offset[2] - offset[1]);
    const struct said said = image_scan_alone(&image);
    assert_true(said.records == 4 && said.damaged == 1 && said.damaged_first == 2);
    assert_true(said.last_batch == 3 && said.torn_batch == 0);
    free(image.data);
}

/* Batch 2 was synced and is lost, 3 was not and is lost, 4 is there: 2 damaged, cut at 3. */
static void damage_and_a_tear_are_told_apart(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, CAPACITY);
    (void)image_batch(&image, 1, 700, 0);
    const uint64_t second = image_batch(&image, 1, 700, 1);
    const uint64_t third = image_batch(&image, 1, 700, 2);
    (void)image_batch(&image, 1, 700, 2);
    memset(image.data + second, 0, third + TORC_DISK_BLOCK - second);
    const struct said said = image_scan_alone(&image);
    assert_true(said.records == 1 && said.damaged == 1 && said.damaged_first == 2);
    assert_true(said.torn_batch == 3);
    free(image.data);
}

static void a_misdirected_write_is_damage_at_both_ends(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    memcpy(image.data + offset[0], image.data + offset[2], TORC_DISK_BLOCK);
    memset(image.data + offset[2], 0, TORC_DISK_BLOCK);
    const struct said said = image_scan_alone(&image);
    assert_true(said.damaged >= 1 && said.damaged_first == 1);
    assert_true(said.last_batch == 2);
    free(image.data);
}

static void a_stream_goes_on_from_segment_to_segment(void **state)
{
    (void)state;
    struct image image[3];
    struct disk_scan scan;
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    image_start(&image[0], 4, 50, CAPACITY);
    (void)image_batch(&image[0], 1, 10, 49);
    (void)image_batch(&image[0], 1, 10, 50);
    image_start(&image[1], 5, 52, CAPACITY); /* nothing in it */
    image_start(&image[2], 9, 52, CAPACITY);
    (void)image_batch(&image[2], 1, 10, 51);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(image_feed(&scan, &image[i], i == 2 ? 0 : 52), DISK_HEAD_FINE);
        const struct said said = image_drain(&scan);
        assert_true(said.records == (i == 0 ? 2u : i == 1 ? 0u : 1u) && said.damaged == 0);
        free(image[i].data);
    }
    assert_true(disk_scan_next_batch(&scan) == 53 && disk_scan_next_segment(&scan) == 10);
    assert_true(!scan.torn && scan.batches == 3);
}

/* After a crash a new segment took up the numbers of what was cut. */
static void what_was_cut_stays_cut_and_a_later_segment_says_so(void **state)
{
    (void)state;
    struct image image[2];
    struct disk_scan scan;
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    image_start(&image[0], 1, 1, CAPACITY);
    (void)image_batch(&image[0], 1, 10, 0);
    const uint64_t torn = image_batch(&image[0], 1, 10, 1);
    (void)image_batch(&image[0], 1, 10, 1);
    image[0].data[torn + 600] ^= 1;
    image_start(&image[1], 2, 2, CAPACITY);
    (void)image_batch(&image[1], 1, 10, 1);
    assert_int_equal(image_feed(&scan, &image[0], 2), DISK_HEAD_FINE);
    struct said said = image_drain(&scan);
    assert_true(said.records == 1 && said.damaged == 0 && said.torn_batch == 0);
    assert_int_equal(image_feed(&scan, &image[1], 0), DISK_HEAD_FINE);
    said = image_drain(&scan);
    assert_true(said.records == 1 && said.last_batch == 2 && said.damaged == 0);
    free(image[0].data);
    free(image[1].data);
}

static void the_end_of_an_older_segment_is_never_torn(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    struct disk_scan scan;
    three_batches(&image, offset);
    memset(image.data + offset[2], 0, TORC_DISK_BLOCK);
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    assert_int_equal(image_feed(&scan, &image, 4), DISK_HEAD_FINE);
    const struct said said = image_drain(&scan);
    assert_true(said.records == 4 && said.damaged == 1 && said.damaged_first == 3);
    assert_true(said.torn_batch == 0 && disk_scan_next_batch(&scan) == 4);
    free(image.data);
}

static void a_missing_segment_is_damage(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    struct disk_scan scan;
    three_batches(&image, offset);
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    assert_int_equal(image_feed(&scan, &image, 10), DISK_HEAD_FINE);
    const struct said said = image_drain(&scan);
    assert_true(said.records == 6 && said.damaged == 6 && said.damaged_first == 4);
    free(image.data);
}

static void a_segment_whose_head_was_not_yet_synced_holds_nothing(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, CAPACITY);
    memset(image.data, 0, TORC_DISK_BLOCK);
    const struct said said = image_scan_alone(&image);
    assert_true(said.records == 0 && said.damaged_heads == 0 && said.torn_batch == 0);
    free(image.data);
}

static void a_segment_without_its_head_is_still_read(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    memset(image.data, 0, TORC_DISK_BLOCK);
    const struct said said = image_scan_alone(&image);
    assert_true(said.records == 6 && said.damaged_heads == 1 && said.damaged == 0);
    free(image.data);
}

static void a_strangers_segment_is_not_read(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[4];
    three_batches(&image, offset);
    const struct torc_disk_segment segment = {.segment = 1, .first_batch = 1, .bytes = CAPACITY};
    struct torc_disk_identity other = FIXTURE_IDENTITY;
    struct disk_scan scan;
    struct disk_scan_item item;
    other.cluster++;
    disk_scan_begin(&scan, &other, FIXTURE_STREAM);
    assert_int_equal(
        disk_scan_feed(&scan, &segment, image.data, CAPACITY, 0), DISK_HEAD_FOREIGN_CLUSTER);
    assert_int_equal(disk_scan_next(&scan, &item), DISK_SCAN_END);
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM + 1);
    assert_int_equal(
        disk_scan_feed(&scan, &segment, image.data, CAPACITY, 0), DISK_HEAD_FOREIGN_STREAM);
    free(image.data);
}

static void segments_out_of_order_are_refused(void **state)
{
    (void)state;
    struct image image[2];
    struct disk_scan scan;
    image_start(&image[0], 2, 5, CAPACITY);
    image_start(&image[1], 1, 1, CAPACITY);
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    assert_int_equal(image_feed(&scan, &image[0], 1), DISK_HEAD_MISPLACED);
    assert_int_equal(image_feed(&scan, &image[0], 0), DISK_HEAD_FINE);
    (void)image_drain(&scan);
    assert_int_equal(image_feed(&scan, &image[1], 0), DISK_HEAD_MISPLACED);
    free(image[0].data);
    free(image[1].data);
}

TEST_GROUP(disk_scan)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_come_back_in_order),
        cmocka_unit_test(an_empty_stream_begins_at_one),
        cmocka_unit_test(a_last_batch_torn_at_any_sector_is_cut),
        cmocka_unit_test(a_file_that_ends_anywhere_in_the_last_batch_is_cut_there),
        cmocka_unit_test(every_flipped_byte_is_detected_and_never_cut),
        cmocka_unit_test(of_a_damaged_batch_the_sound_records_are_salvaged),
        cmocka_unit_test(what_nobody_vouches_for_is_torn_though_a_later_batch_is_whole),
        cmocka_unit_test(a_lost_write_that_a_later_batch_vouches_for_is_damage),
        cmocka_unit_test(damage_and_a_tear_are_told_apart),
        cmocka_unit_test(a_misdirected_write_is_damage_at_both_ends),
        cmocka_unit_test(a_stream_goes_on_from_segment_to_segment),
        cmocka_unit_test(what_was_cut_stays_cut_and_a_later_segment_says_so),
        cmocka_unit_test(the_end_of_an_older_segment_is_never_torn),
        cmocka_unit_test(a_missing_segment_is_damage),
        cmocka_unit_test(a_segment_whose_head_was_not_yet_synced_holds_nothing),
        cmocka_unit_test(a_segment_without_its_head_is_still_read),
        cmocka_unit_test(a_strangers_segment_is_not_read),
        cmocka_unit_test(segments_out_of_order_are_refused),
    };
    return GROUP_RUN(tests);
}
