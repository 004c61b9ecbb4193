/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Batches: what fits, what is signed, and that they can be read from behind.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/storage/disk_fixture.h"

static void a_batch_is_whole_blocks_and_reads_back(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, 1 << 20);
    for (uint32_t bytes = 0; bytes < 10000; bytes += 371) {
        const uint64_t offset = image_batch(&image, 2, bytes, 0);
        const struct disk_view view = {image.data, image.capacity, disk_seed(&image.place)};
        const struct disk_batch *batch = disk_batch_whole(&view, offset);
        assert_non_null(batch);
        assert_int_equal(batch->bytes % TORC_DISK_BLOCK, 0);
        assert_true(
            batch->bytes < DISK_BATCH_OVERHEAD + 2 * disk_record_bytes(bytes) + TORC_DISK_BLOCK);
        assert_int_equal(batch->records, 2);
    }
    free(image.data);
}

static void the_file_can_be_read_backwards(void **state)
{
    (void)state;
    struct image image;
    uint64_t offset[20];
    image_start(&image, 1, 1, 1 << 20);
    for (uint32_t i = 0; i < 20; i++)
        offset[i] = image_batch(&image, i, 600, i);
    const struct disk_view view = {image.data, image.capacity, disk_seed(&image.place)};
    uint64_t end = image.bytes;
    for (uint32_t i = 20; i-- > 0;) {
        const struct disk_batch *batch = disk_batch_before(&view, end);
        assert_non_null(batch);
        assert_true(batch->number == i + 1 && batch->offset == offset[i]);
        end = batch->offset;
    }
    assert_true(end == TORC_DISK_BLOCK);
    assert_null(disk_batch_before(&view, end));
    free(image.data);
}

static void a_batch_is_filled_to_its_last_byte(void **state)
{
    (void)state;
    static uint8_t memory[TORC_DISK_BLOCK] __attribute__((aligned(8)));
    const uint32_t max =
        TORC_DISK_BLOCK - (uint32_t)DISK_BATCH_OVERHEAD - (uint32_t)sizeof(struct disk_record);
    struct disk_builder builder;
    disk_batch_begin(&builder, memory, sizeof memory);
    assert_false(disk_batch_fits(&builder, max + 1));
    assert_false(disk_batch_fits(&builder, UINT32_MAX));
    assert_true(disk_batch_fits(&builder, max));
    memset(disk_batch_add(&builder, 1, max), 7, max);
    assert_false(disk_batch_fits(&builder, 0));
    assert_int_equal(disk_batch_bytes(&builder), TORC_DISK_BLOCK);
    const struct disk_seal seal = {.number = 1, .offset = 4096};
    assert_int_equal(disk_batch_seal(&builder, &seal), TORC_DISK_BLOCK);
}

static void a_batch_may_be_sealed_again_for_another_place(void **state)
{
    (void)state;
    static uint8_t memory[4 * TORC_DISK_BLOCK] __attribute__((aligned(8)));
    struct disk_builder builder;
    disk_batch_begin(&builder, memory, sizeof memory);
    memset(disk_batch_add(&builder, 1, 50), 7, 50);
    (void)disk_batch_seal(
        &builder, &(struct disk_seal){.seed = 1, .number = 5, .offset = 8192, .synced = 2});
    (void)disk_batch_seal(
        &builder, &(struct disk_seal){.seed = 9, .number = 5, .offset = 0, .synced = 3});
    const struct disk_view view = {memory, sizeof memory, 9};
    const struct disk_batch *batch = disk_batch_whole(&view, 0);
    assert_non_null(batch);
    assert_true(batch->synced == 3);
    assert_non_null(disk_record_check(
        (const uint8_t *)(batch + 1), memory + sizeof memory, disk_record_seed(9, 5), 0));
}

static void a_batch_counts_only_in_its_place(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, 1 << 20);
    const uint64_t offset = image_batch(&image, 3, 100, 0);
    struct disk_view view = {image.data, image.capacity, disk_seed(&image.place)};
    memcpy(image.data + 5 * TORC_DISK_BLOCK, image.data + offset, TORC_DISK_BLOCK);
    assert_non_null(disk_batch_whole(&view, offset));
    assert_null(disk_batch_head(&view, 5 * TORC_DISK_BLOCK));
    assert_null(disk_batch_whole(&view, 5 * TORC_DISK_BLOCK));
    assert_null(disk_batch_before(&view, 6 * TORC_DISK_BLOCK));
    view.seed++;
    assert_null(disk_batch_whole(&view, offset));
    free(image.data);
}

static void every_flipped_byte_of_a_batch_is_seen(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, 1 << 20);
    const uint64_t offset = image_batch(&image, 3, 2000, 0);
    const struct disk_view view = {image.data, image.capacity, disk_seed(&image.place)};
    for (uint64_t i = offset; i < image.bytes; i++) {
        image.data[i] ^= 0x10;
        assert_null(disk_batch_whole(&view, offset));
        image.data[i] ^= 0x10;
    }
    assert_non_null(disk_batch_whole(&view, offset));
    free(image.data);
}

static void every_flipped_byte_of_a_record_is_seen_without_its_batch(void **state)
{
    (void)state;
    struct image image;
    image_start(&image, 1, 1, 1 << 20);
    uint8_t *at = image.data + image_batch(&image, 2, 304, 0) + sizeof(struct disk_batch);
    const uint32_t seed = disk_record_seed(disk_seed(&image.place), 1);
    const uint8_t *end = image.data + image.bytes;
    const uint32_t bytes = disk_record_bytes(304);
    for (uint32_t i = 0; i < bytes; i++) {
        at[i] ^= 0x01;
        assert_null(disk_record_check(at, end, seed, 0));
        at[i] ^= 0x01;
    }
    assert_non_null(disk_record_check(at, end, seed, 0));
    assert_null(disk_record_check(at, end, seed, 1));
    assert_null(disk_record_check(at + bytes, end, seed, 0));
    assert_null(disk_record_check(at, at + bytes - 1, seed, 0));
    assert_null(disk_record_check(at, end, disk_record_seed(disk_seed(&image.place), 2), 0));
    free(image.data);
}

TEST_GROUP(disk_batch)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_is_whole_blocks_and_reads_back),
        cmocka_unit_test(the_file_can_be_read_backwards),
        cmocka_unit_test(a_batch_is_filled_to_its_last_byte),
        cmocka_unit_test(a_batch_may_be_sealed_again_for_another_place),
        cmocka_unit_test(a_batch_counts_only_in_its_place),
        cmocka_unit_test(every_flipped_byte_of_a_batch_is_seen),
        cmocka_unit_test(every_flipped_byte_of_a_record_is_seen_without_its_batch),
    };
    return GROUP_RUN(tests);
}
