/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Spare files, which become the next segments, and what an earlier process left of them. Also
 * what keeps the disk's other work away from syncs and workers.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_gate.h"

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
    assert_true(has_file(path, "00000.spare"));
    files_forget(path);
}

static void a_spare_that_cannot_be_a_segment_is_removed(void **state)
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

/* Submits a request for stream 0. A write has `bytes`. */
static void submit(struct torc_disk *disk, uint32_t what, uint64_t segment, uint32_t bytes)
{
    static uint8_t data[FILES_SEGMENT_BYTES] __attribute__((aligned(TORC_DISK_BLOCK)));
    const struct torc_disk_request request = {.what = what,
        .segment = segment,
        .batch = 1,
        .reserve = FILES_SEGMENT_BYTES,
        .data = data,
        .bytes = bytes};
    assert_int_equal(disk->ops->submit(disk, &request, 1), 1);
}

/* Returns the completion's `error`. */
static int await(struct torc_disk *disk, uint32_t what)
{
    struct torc_disk_completion done;
    while (disk->ops->complete(disk, 0, &done, 1) == 0)
        (void)usleep(100);
    assert_int_equal(done.what, what);
    assert_int_equal(done.outcome, TORC_DISK_OK);
    return done.error;
}

static void carry_out(struct torc_disk *disk, uint32_t what, uint64_t segment, uint32_t bytes)
{
    submit(disk, what, segment, bytes);
    assert_int_equal(await(disk, what), 0);
}

static void writes_go_on_during_a_removal(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct gate gate = {.mutex = PTHREAD_MUTEX_INITIALIZER,
        .changed = PTHREAD_COND_INITIALIZER,
        .holds_removal = true};
    files_folder(path);
    files_config(&config, path);
    config.in_place = false;
    config.spare_bytes = 0;
    config.faults = &(struct disk_posix_faults){.before = gate_before, .context = &gate};
    assert_int_equal(files_open(&files, &config), 0);
    carry_out(files.disk, TORC_DISK_START, 1, TORC_DISK_BLOCK);
    carry_out(files.disk, TORC_DISK_START, 2, TORC_DISK_BLOCK);
    submit(files.disk, TORC_DISK_DELETE, 1, 0);
    gate_await_sync(&gate);
    carry_out(files.disk, TORC_DISK_WRITE, 2, TORC_DISK_BLOCK);
    carry_out(files.disk, TORC_DISK_START, 3, TORC_DISK_BLOCK);
    gate_let_go(&gate);
    assert_int_equal(await(files.disk, TORC_DISK_DELETE), 0);
    submit(files.disk, TORC_DISK_DELETE, 2, 0);
    files_close(&files); /* waits for it */
    assert_false(has_file(path, "00000-0000000000000002-0000000000000001.seg"));
    files_forget(path);
}

/* A removed file is truncated in steps, unless somebody has opened or linked it. */
static void a_removal_leaves_other_users_their_data(void **state)
{
    (void)state;
    enum { UNUSED, OPENED, LINKED, BYTES = 4 << 20 };
    char path[64], name[128], copy[128];
    struct disk_posix_config config;
    struct files files;
    struct stat file;
    files_folder(path);
    files_config(&config, path);
    config.spare_bytes = 0;
    assert_int_equal(files_open(&files, &config), 0);
    (void)snprintf(name, sizeof name, "%s/00000-0000000000000001-0000000000000001.seg", path);
    (void)snprintf(copy, sizeof copy, "%s/copy", path);
    for (int use = UNUSED; use <= LINKED; use++) {
        assert_int_equal(mknod(name, S_IFREG | 0600, 0), 0);
        assert_int_equal(truncate(name, BYTES), 0);
        assert_true(use != LINKED || link(name, copy) == 0);
        const int fd = open(name, use == OPENED ? O_RDONLY : O_PATH);
        carry_out(files.disk, TORC_DISK_DELETE, 1, 0);
        assert_int_equal(fstat(fd, &file), 0);
        assert_int_equal(file.st_size < BYTES, use == UNUSED);
        (void)close(fd);
    }
    files_close(&files);
    files_forget(path);
}

static void a_spare_gets_zeros_only_beside_short_batches(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct files_faults faults = {0};
    files_folder(path);
    files_config(&config, path);
    config.spare_bytes = FILES_SEGMENT_BYTES;
    config.faults = &(struct disk_posix_faults){.before = files_before, .context = &faults};
    assert_int_equal(files_open(&files, &config), 0);
    carry_out(files.disk, TORC_DISK_START, 1, TORC_DISK_BLOCK);
    for (uint64_t segment = 1; segment <= 3; segment++) {
        const bool is_short = segment != 2;
        for (int i = 0; i < 50; i++)
            carry_out(files.disk, TORC_DISK_WRITE, segment,
                is_short ? TORC_DISK_BLOCK : FILES_SEGMENT_BYTES);
        faults.count[DISK_POSIX_pwrite] = 0;
        carry_out(files.disk, TORC_DISK_START, segment + 1, TORC_DISK_BLOCK);
        assert_int_equal(faults.count[DISK_POSIX_pwrite] > 1, is_short); /* one is the head */
        assert_true(has_file(path, "00000.spare"));
    }
    files_close(&files);
    files_forget(path);
}

/* Another program has filled the disk, and takes each block that becomes free. */
static int refuse_space(void *context, enum disk_posix_call call, size_t *bytes)
{
    const bool *is_full = context;
    (void)bytes;
    return *is_full && call == DISK_POSIX_fallocate ? ENOSPC : 0;
}

static int open_segment(const char *path, uint64_t segment, int flags)
{
    char name[128];
    (void)snprintf(name, sizeof name, "%s/00000-%016" PRIx64 "-%016x.seg", path, segment, 1);
    return open(name, flags);
}

/* Begins a segment that has to come from the spare, checks that it is empty, and writes to it. */
static void start_on_full_disk(struct files *files, const char *path, uint64_t segment)
{
    static const uint8_t zeros[FILES_SEGMENT_BYTES];
    static uint8_t found[FILES_SEGMENT_BYTES];
    submit(files->disk, TORC_DISK_START, segment, TORC_DISK_BLOCK);
    assert_int_equal(await(files->disk, TORC_DISK_START), ENOSPC);
    const int fd = open_segment(path, segment, O_RDWR);
    assert_int_equal(read(fd, found, sizeof found), sizeof found);
    assert_memory_equal(found, zeros, sizeof found);
    assert_int_equal(pwrite(fd, "old", 3, FILES_SEGMENT_BYTES - 3), 3);
    (void)close(fd);
}

/* Rule J12, also across restarts. A file that somebody reads keeps its content instead. */
static void on_a_full_disk_a_removed_segment_of_raft_becomes_the_next(void **state)
{
    (void)state;
    char path[64], text[3];
    struct disk_posix_config config;
    struct files files;
    bool is_full = false;
    files_folder(path);
    files_config(&config, path);
    config.spare_bytes = FILES_SEGMENT_BYTES;
    config.faults = &(struct disk_posix_faults){.before = refuse_space, .context = &is_full};
    assert_int_equal(files_open(&files, &config), 0);
    carry_out(files.disk, TORC_DISK_START, 1, TORC_DISK_BLOCK);
    is_full = true;
    for (uint64_t segment = 2; segment <= 6; segment++) {
        start_on_full_disk(&files, path, segment);
        carry_out(files.disk, TORC_DISK_DELETE, segment - 1, 0);
        assert_int_equal(open_segment(path, segment - 1, O_PATH), -1);
        if (segment % 2 == 0) {
            files_close(&files);
            assert_int_equal(files_open(&files, &config), 0);
        }
    }

    start_on_full_disk(&files, path, 7);
    const int reader = open_segment(path, 6, O_RDONLY);
    carry_out(files.disk, TORC_DISK_DELETE, 6, 0);
    assert_false(has_file(path, "00000.spare"));
    assert_int_equal(pread(reader, text, 3, FILES_SEGMENT_BYTES - 3), 3);
    assert_memory_equal(text, "old", 3);
    (void)close(reader);
    files_close(&files);
    files_forget(path);
}

/* Its number is higher than that of any worker, but it is no former worker's stream. */
static void the_copy_of_rafts_log_keeps_its_spare(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    files_folder(path);
    files_config(&config, path);
    config.spare_bytes = FILES_SEGMENT_BYTES;
    assert_int_equal(files_open(&files, &config), 0);
    files_stream = TORC_DISK_STREAM_COPY;
    files_writer(&files, 1, 1);
    assert_true(files_batch(&files, 100));
    files_settle(&files);
    files_stream = FILES_STREAM;
    files_close(&files);
    assert_int_equal(files_open(&files, &config), 0);
    assert_true(has_file(path, "65535.spare"));
    files_close(&files);
    files_forget(path);
}

static int refuse_blocks(void *context, enum disk_posix_call call, size_t *bytes)
{
    unsigned *direct_opens = context;
    (void)bytes;
    *direct_opens += call == DISK_POSIX_open_direct;
    return call == DISK_POSIX_pread && *direct_opens > 0 ? EINVAL : 0;
}

static void large_sectors_are_written_through_the_page_cache(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    unsigned direct_opens = 0;
    files_folder(path);
    files_config(&config, path);
    config.direct = true;
    config.faults = &(struct disk_posix_faults){.before = refuse_blocks, .context = &direct_opens};
    assert_int_equal(files_open(&files, &config), 0);
    assert_non_null(strstr(files.why, "through the page cache"));
    carry_out(files.disk, TORC_DISK_START, 1, TORC_DISK_BLOCK);
    carry_out(files.disk, TORC_DISK_WRITE, 1, TORC_DISK_BLOCK);
    assert_int_equal(direct_opens, 1);
    files_close(&files);
    files_forget(path);
}

struct pinned {
    struct torc_disk *disk;
    cpu_set_t opener, worker;
    unsigned threads,
        strays; /* of io_uring, for the worker; those on other processors than the opener */
};

static void count_thread(void *context, const char *task)
{
    struct pinned *pinned = context;
    char path[600], name[32] = "", wanted[32];
    cpu_set_t cores;
    (void)snprintf(path, sizeof path, "%s/comm", task);
    (void)snprintf(wanted, sizeof wanted, "iou-wrk-%d\n", gettid());
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return;
    if (fgets(name, sizeof name, file) != NULL && strcmp(name, wanted) == 0 &&
        sched_getaffinity((pid_t)strtol(strrchr(task, '/') + 1, NULL, 10), sizeof cores, &cores) ==
            0) {
        pinned->threads++;
        pinned->strays += !CPU_EQUAL(&cores, &pinned->opener);
    }
    (void)fclose(file);
}

static void *write_as_worker(void *context)
{
    struct pinned *pinned = context;
    (void)sched_setaffinity(0, sizeof pinned->worker, &pinned->worker);
    carry_out(pinned->disk, TORC_DISK_WRITE, 1, TORC_DISK_BLOCK);
    files_each("/proc/self/task", count_thread, pinned);
    disk_leave_thread(pinned->disk, 0);
    return NULL;
}

enum told_by { BY_OPENER, BY_RAFT_CORES };

static void expect_threads_elsewhere(enum told_by told_by)
{
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct pinned pinned = {0};
    cpu_set_t all;
    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    if (CPU_COUNT(&all) < 2)
        skip();
    CPU_SET(sched_getcpu(), &pinned.worker);
    CPU_XOR(&pinned.opener, &all, &pinned.worker);
    files_folder(path);
    files_config(&config, path);
    if (told_by == BY_RAFT_CORES)
        config.raft_cores = &pinned.opener;
    else
        assert_int_equal(sched_setaffinity(0, sizeof all, &pinned.opener), 0);
    assert_int_equal(files_open(&files, &config), 0);
    assert_int_equal(sched_setaffinity(0, sizeof all, &all), 0);
    pinned.disk = files.disk;
    carry_out(files.disk, TORC_DISK_START, 1, TORC_DISK_BLOCK);
    for (int owners = 0; owners < 2; owners++) {
        pthread_t thread;
        assert_int_equal(pthread_create(&thread, NULL, write_as_worker, &pinned), 0);
        assert_int_equal(pthread_join(thread, NULL), 0);
    }
    assert_true(pinned.threads >= 2);
    assert_int_equal(pinned.strays, 0);
    files_close(&files);
    files_forget(path);
}

static void the_kernels_threads_stay_off_a_workers_processor(void **state)
{
    (void)state;
    expect_threads_elsewhere(BY_OPENER);
    expect_threads_elsewhere(BY_RAFT_CORES);
}

TEST_GROUP(disk_spare)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_former_streams_files_are_removed),
        cmocka_unit_test(writes_go_on_during_a_removal),
        cmocka_unit_test(a_removal_leaves_other_users_their_data),
        cmocka_unit_test(a_spare_gets_zeros_only_beside_short_batches),
        cmocka_unit_test(on_a_full_disk_a_removed_segment_of_raft_becomes_the_next),
        cmocka_unit_test(the_copy_of_rafts_log_keeps_its_spare),
        cmocka_unit_test(large_sectors_are_written_through_the_page_cache),
        cmocka_unit_test(a_workers_spare_is_emptied_and_kept),
        cmocka_unit_test(a_spare_that_became_a_segment_is_not_emptied),
    };
    const struct CMUnitTest uring_tests[] = {
        cmocka_unit_test(the_kernels_threads_stay_off_a_workers_processor),
        cmocka_unit_test(a_spare_becomes_the_next_segment),
        cmocka_unit_test(a_spare_that_cannot_be_a_segment_is_removed),
    };
    if (argc == 2 && strcmp(argv[1], "uring") == 0)
        files_driver = DISK_DRIVER_URING;
    if (!files_driver_works())
        return 77;
    return GROUP_RUN(tests) + (files_driver == DISK_DRIVER_URING ? GROUP_RUN(uring_tests) : 0);
}
