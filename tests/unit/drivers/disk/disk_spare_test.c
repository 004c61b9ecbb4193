/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Spare files, which become the next segments, and what an earlier process left of them.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"

static bool has_file(const char *folder, const char *name)
{
    char path[128];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    return access(path, F_OK) == 0;
}

/* There were more workers once: whoever is worker 0 now removes what they left. */
static void a_former_streams_files_are_removed(void **state)
{
    (void)state;
    char path[64], file[128];
    struct disk_posix_config config;
    struct torc_disk *disk;
    struct torc_disk_completion done;
    char why[256];
    static const char *const names[] = {
        "00005-0000000000000007-0000000000000009.seg", "00005.spare", "x.spare"};
    files_folder(path);
    files_config(&config, path);
    config.streams = 2;
    config.spare_bytes = 65536;
    for (unsigned turn = 0; turn < 2; turn++) {
        assert_int_equal(disk_open(files_driver, &config, &disk, why, sizeof why), 0);
        for (unsigned i = 0; i < 3 && turn == 0; i++) {
            (void)snprintf(file, sizeof file, "%s/%s", path, names[i]);
            (void)close(open(file, O_CREAT | O_WRONLY, 0600));
        }
        if (turn == 0)
            disk->ops->close(disk);
    }
    assert_true(has_file(path, names[0]) && !has_file(path, names[1]) && has_file(path, names[2]));
    const struct torc_disk_request request = {.what = TORC_DISK_DELETE, .stream = 5, .segment = 7};
    assert_int_equal(disk->ops->submit(disk, &request, 1), 1);
    while (disk->ops->complete(disk, TORC_DISK_STREAM_WORKER, &done, 1) == 0)
        (void)usleep(1000);
    assert_true(done.stream == 5 && done.segment == 7 && done.outcome == TORC_DISK_OK);
    assert_false(has_file(path, names[0]));
    disk->ops->close(disk);
    files_forget(path);
}

static void a_spare_becomes_the_next_segment(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct disk_scan scan;
    struct said said;
    struct files_faults faults = {0};
    const struct disk_posix_faults hook = {.before = files_before, .context = &faults};
    files_folder(path);
    files_config(&config, path);
    config.faults = &hook;
    assert_int_equal(files_open(&files, &config), 0);
    files_writer(&files, 1, 1);
    assert_true(files_batch(&files, 9000));
    files_settle(&files);
    assert_true(has_file(path, "00000.spare") && faults.count[DISK_POSIX_link] == 0);
    for (int i = 0; i < 6; i++) {
        assert_true(files_batch(&files, 9000));
        files_settle(&files);
    }
    assert_true(has_file(path, "00000.spare") && faults.count[DISK_POSIX_link] == 1);
    assert_int_equal(files_scan(&files, &scan, &said), 0);
    assert_true(said.records == 7 && said.damaged == 0 && said.torn_batch == 0);
    files_close(&files);
    assert_false(has_file(path, "00000.spare"));
    files_forget(path);
}

/* What a crash leaves is none of the stream's, whatever is in it. */
static void a_spare_of_a_former_life_is_removed(void **state)
{
    (void)state;
    char path[64], file[128];
    struct disk_posix_config config;
    struct files files;
    struct disk_scan scan;
    struct said said;
    files_folder(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    files_close(&files);
    (void)snprintf(file, sizeof file, "%s/00000.spare", path);
    const int fd = open(file, O_CREAT | O_WRONLY, 0600);
    assert_int_equal(write(fd, path, sizeof path), sizeof path);
    (void)close(fd);
    assert_int_equal(files_open(&files, &config), 0);
    assert_false(has_file(path, "00000.spare"));
    assert_int_equal(files_scan(&files, &scan, &said), 0);
    assert_true(scan.batches == 0);
    files_close(&files);
    files_forget(path);
}

/* Opens a directory in which a worker's spare begins with a text. With `second_name`, the file has
 * that name, too. Returns a descriptor of it. */
static int open_with_old_spare(const char *path, const char *second_name, struct torc_disk **disk)
{
    char why[256], file[128], second[128];
    struct disk_posix_config config;
    files_config(&config, path);
    config.streams = 2;
    config.spare_bytes = 65536;
    assert_int_equal(disk_open(files_driver, &config, disk, why, sizeof why), 0);
    (*disk)->ops->close(*disk);
    (void)snprintf(file, sizeof file, "%s/00001.spare", path);
    const int fd = open(file, O_CREAT | O_RDWR, 0600);
    assert_int_equal(ftruncate(fd, 65536), 0);
    assert_int_equal(pwrite(fd, "old", 3, 0), 3);
    (void)snprintf(second, sizeof second, "%s/%s", path, second_name != NULL ? second_name : "");
    assert_true(second_name == NULL || link(file, second) == 0);
    assert_int_equal(disk_open(files_driver, &config, disk, why, sizeof why), 0);
    return fd;
}

/* Neither a stop nor a start frees its blocks, which would delay other users of the disk. */
static void a_workers_spare_is_emptied_and_kept(void **state)
{
    (void)state;
    char path[64], text[3];
    struct torc_disk *disk;
    struct stat file;
    files_folder(path);
    const int fd = open_with_old_spare(path, NULL, &disk);
    disk->ops->close(disk);
    assert_int_equal(fstat(fd, &file), 0);
    assert_int_equal(pread(fd, text, 3, 0), 3);
    const bool can_zero = fallocate(fd, FALLOC_FL_ZERO_RANGE, 0, 65536) == 0;
    assert_int_equal(file.st_nlink, can_zero);
    assert_memory_equal(text, can_zero ? "\0\0\0" : "old", 3);
    (void)close(fd);
    files_forget(path);
}

static void a_spare_that_became_a_segment_is_not_emptied(void **state)
{
    (void)state;
    static const char segment[] = "00001-0000000000000001-0000000000000001.seg";
    char path[64], text[3];
    struct torc_disk *disk;
    files_folder(path);
    const int fd = open_with_old_spare(path, segment, &disk);
    disk->ops->close(disk);
    assert_true(has_file(path, segment));
    assert_int_equal(pread(fd, text, 3, 0), 3);
    assert_memory_equal(text, "old", 3);
    (void)close(fd);
    files_forget(path);
}

TEST_GROUP(disk_spare)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_former_streams_files_are_removed),
        cmocka_unit_test(a_workers_spare_is_emptied_and_kept),
        cmocka_unit_test(a_spare_that_became_a_segment_is_not_emptied),
    };
    const struct CMUnitTest uring_tests[] = {
        cmocka_unit_test(a_spare_becomes_the_next_segment),
        cmocka_unit_test(a_spare_of_a_former_life_is_removed),
    };
    if (argc == 2 && strcmp(argv[1], "uring") == 0)
        files_driver = DISK_DRIVER_URING;
    if (!files_driver_works())
        return 77;
    return GROUP_RUN(tests) + (files_driver == DISK_DRIVER_URING ? GROUP_RUN(uring_tests) : 0);
}
