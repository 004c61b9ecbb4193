/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Drivers whose disk has sectors that cannot be read, now and for ever: all others are read.
 */
#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"

/* A sector of some segment's that is gone for good. */
struct bad_sector {
    struct files_faults faults;
    uint64_t from, to; /* bytes of each segment; equal: none */
    uint32_t tries;
};

static int bad_before(void *context, enum disk_posix_call call, size_t *bytes)
{
    return files_before(&((struct bad_sector *)context)->faults, call, bytes);
}

static bool bad_unreadable(void *context, uint64_t offset, size_t bytes)
{
    struct bad_sector *bad = context;
    const bool overlaps = offset < bad->to && bad->from < offset + bytes;
    bad->tries += overlaps;
    return overlaps;
}

static void an_unreadable_sector_costs_one_block(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct disk_scan scan;
    struct said said;
    struct bad_sector bad = {0};
    const struct disk_posix_faults hook = {
        .before = bad_before, .unreadable = bad_unreadable, .context = &bad};
    uint8_t *data = aligned_alloc(TORC_DISK_BLOCK, FILES_SEGMENT_BYTES);
    uint8_t *was = aligned_alloc(TORC_DISK_BLOCK, FILES_SEGMENT_BYTES);
    struct torc_disk_segment segment;
    files_folder(path);
    files_config(&config, path);
    config.faults = &hook;
    assert_int_equal(files_open(&files, &config), 0);
    files_writer(&files, 1, 1);
    for (int i = 0; i < 5; i++) {
        assert_true(files_batch(&files, 9000));
        files_settle(&files);
    }
    assert_int_equal(files.disk->ops->list(files.disk, 0, &segment, 1), 1);
    assert_true(files.disk->ops->read(files.disk, 0, &segment, was, FILES_SEGMENT_BYTES) ==
                FILES_SEGMENT_BYTES);
    for (uint64_t at = 0; at < FILES_SEGMENT_BYTES; at += 512) {
        const uint64_t block = at / TORC_DISK_BLOCK * TORC_DISK_BLOCK;
        const uint64_t before = files.disk->unreadable;
        bad.from = at;
        bad.to = at + 512;
        assert_true(files.disk->ops->read(files.disk, 0, &segment, data, FILES_SEGMENT_BYTES) ==
                    FILES_SEGMENT_BYTES);
        for (uint64_t i = 0; i < FILES_SEGMENT_BYTES; i++)
            assert_int_equal(
                data[i], i >= block && i < block + TORC_DISK_BLOCK ? TORC_DISK_UNREADABLE : was[i]);
        assert_true(files.disk->unreadable == before + 1 && bad.tries <= 3);
        bad.tries = 0;
        assert_int_equal(files_scan(&files, &scan, &said), 0);
        assert_true(said.records >= 4 && said.damaged == (said.records == 4 || block == 0 ||
                                                             block >= 16 * TORC_DISK_BLOCK));
        bad.tries = 0;
    }
    bad.from = 0;
    bad.to = FILES_SEGMENT_BYTES;
    assert_true(
        files.disk->ops->read(files.disk, 0, &segment, data, FILES_SEGMENT_BYTES) == -TORC_EIO);
    free(data);
    free(was);
    files_close(&files);
    files_forget(path);
}

TEST_GROUP(disk_unreadable)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unreadable_sector_costs_one_block),
    };
    if (argc == 2 && strcmp(argv[1], "uring") == 0)
        files_driver = DISK_DRIVER_URING;
    return files_driver_works() ? GROUP_RUN(tests) : 77;
}
