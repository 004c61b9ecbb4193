/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Drivers that keep streams in files, each by its name: what was completed is there, and no failed
 * call is taken for one that went well.
 */
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"
#include "tests/unit/drivers/disk/disk_gate.h"

static void streams_are_written_and_read_back(void **state)
{
    (void)state;
    for (int way = 0; way < 4; way++) {
        char path[64];
        struct disk_posix_config config;
        struct files files;
        struct disk_scan scan;
        struct said said;
        files_folder(path);
        files_config(&config, path);
        config.in_place = (way & 1) != 0;
        config.sqpoll = (way & 2) != 0;
        assert_int_equal(files_open(&files, &config), 0);
        files_writer(&files, 1, 1);
        for (int i = 0; i < 20; i++) {
            assert_true(files_batch(&files, 9000));
            files_settle(&files);
        }
        assert_true(disk_writer_synced(files.writer) == 20);
        files_close(&files);
        assert_int_equal(files_open(&files, &config), 0);
        assert_int_equal(files_scan(&files, &scan, &said), 0);
        assert_true(said.records == 20 && said.damaged == 0 && said.torn_batch == 0);
        assert_true(disk_scan_next_batch(&scan) == 21 && disk_scan_next_segment(&scan) == 5);
        files_close(&files);
        files_forget(path);
    }
}

static void a_segment_is_removed_and_stays_removed(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct torc_disk_segment segment[2];
    files_folder(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    files_writer(&files, 1, 1);
    for (int i = 0; i < 12; i++) {
        assert_true(files_batch(&files, 9000));
        files_settle(&files);
    }
    assert_int_equal(files.disk->ops->list(files.disk, 0, segment, 2), 3);
    assert_true(segment[0].segment == 1 && segment[1].segment == 2);
    assert_true(segment[1].first_batch == 6 && segment[0].bytes == FILES_SEGMENT_BYTES);
    assert_true(disk_writer_remove(files.writer, 1));
    files_settle(&files);
    assert_int_equal(files.disk->ops->list(files.disk, 0, segment, 2), 2);
    assert_true(segment[0].segment == 2 && files.writer->removed == 1);
    files_close(&files);
    files_forget(path);
}

/* What is done with a directory from opening to closing; returns what was promised. */
static uint64_t story(struct files *files, const struct disk_posix_config *config)
{
    struct disk_scan scan;
    struct said said;
    uint64_t promised = 0;
    if (files_open(files, config) != 0)
        return 0;
    if (files_scan(files, &scan, &said) == 0) {
        files_writer(files, disk_scan_next_batch(&scan), disk_scan_next_segment(&scan));
        for (int i = 0; i < 12; i++) {
            (void)files_batch(files, 9000);
            files_settle(files);
            disk_writer_retry(files->writer);
        }
        if (files->writer->segment > 1 && files->writer->phase == DISK_WRITER_OPEN)
            (void)disk_writer_remove(files->writer, 1);
        files_settle(files);
        promised = disk_writer_synced(files->writer);
    }
    files_close(files);
    return promised;
}

static void tell_with_fault(struct files_faults *faults, const char *path)
{
    struct disk_posix_config config;
    struct files files;
    struct disk_scan scan;
    struct said said;
    const struct disk_posix_faults hook = {.before = files_before, .context = faults};
    files_config(&config, path);
    config.faults = &hook;
    const uint64_t promised = story(&files, &config);
    config.faults = NULL;
    assert_int_equal(files_open(&files, &config), 0);
    assert_int_equal(files_scan(&files, &scan, &said), 0);
    assert_true(said.damaged == 0);
    assert_true(disk_scan_next_batch(&scan) > promised);
    files_close(&files);
    /* And life goes on. */
    assert_true(story(&files, &config) >= promised + 12);
}

static bool driver_makes(enum disk_posix_call call)
{
    const bool uring = files_driver == DISK_DRIVER_URING;
    switch (call) {
    case DISK_POSIX_fdatasync:
        return !uring;
    case DISK_POSIX_open_direct:
    case DISK_POSIX_link:
    case DISK_POSIX_uring_setup:
    case DISK_POSIX_uring_write:
    case DISK_POSIX_uring_enter:
        return uring;
    default:
        return true;
    }
}

static void an_error_at_any_call_loses_nothing_that_was_promised(void **state)
{
    (void)state;
    const int errors[] = {EIO, ENOSPC};
    bool seen[32] = {false};
    for (int e = 0; e < 8; e++) {
        for (uint32_t at = 1;; at++) {
            char path[64];
            struct files_faults before = {0};
            struct files_faults faults = {.at = at, .error = errors[e % 2], .lasting = e >= 4};
            files_folder(path);
            (void)rmdir(path);
            if ((e & 2) != 0) /* a directory with a past */
                tell_with_fault(&before, path);
            tell_with_fault(&faults, path);
            files_forget(path);
            if (faults.calls < at)
                break;
            seen[faults.failed] = true;
            assert_true(at < 500);
        }
    }
#define SEEN(name) assert_true(seen[DISK_POSIX_##name] == driver_makes(DISK_POSIX_##name));
    DISK_POSIX_CALLS(SEEN)
#undef SEEN
}

static void short_reads_and_writes_go_on_where_they_ended(void **state)
{
    (void)state;
    const size_t shorts[] = {1500, 4096, 1};
    for (int i = 0; i < 3; i++) {
        char path[64];
        struct files_faults faults = {.short_bytes = shorts[i]};
        files_folder(path);
        if (shorts[i] > 1)
            tell_with_fault(&faults, path);
        files_forget(path);
    }
}

/* The kernel reports a failed write once, to one sync. */
static void a_file_whose_sync_failed_is_not_touched_again(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct files_faults faults = {.error = EIO};
    const struct disk_posix_faults hook = {.before = files_before, .context = &faults};
    static uint8_t block[TORC_DISK_BLOCK] __attribute__((aligned(4096)));
    struct torc_disk_request request = {.what = TORC_DISK_START,
        .segment = 1,
        .batch = 1,
        .reserve = FILES_SEGMENT_BYTES,
        .data = block,
        .bytes = sizeof block};
    struct torc_disk_completion done;
    files_folder(path);
    files_config(&config, path);
    config.faults = &hook;
    assert_int_equal(files_open(&files, &config), 0);
    assert_int_equal(files.disk->ops->submit(files.disk, &request, 1), 1);
    assert_int_equal(files.disk->ops->complete(files.disk, 0, &done, 1), 1);
    assert_int_equal(done.outcome, TORC_DISK_OK);
    request.what = TORC_DISK_WRITE;
    request.offset = TORC_DISK_BLOCK;
    const bool uring = files_driver == DISK_DRIVER_URING;
    faults.at = faults.calls + (uring ? 1 : 2); /* the sync behind the write; with it */
    for (uint64_t batch = 1; batch < 5; batch++) {
        request.batch = batch;
        assert_int_equal(files.disk->ops->submit(files.disk, &request, 1), 1);
        assert_int_equal(files.disk->ops->complete(files.disk, 0, &done, 1), 1);
        assert_int_equal(done.outcome, TORC_DISK_FAILED);
        assert_int_equal(done.error, EIO);
        assert_true(done.batch == batch && done.segment == 1);
        request.offset += TORC_DISK_BLOCK;
    }
    assert_int_equal(faults.count[uring ? DISK_POSIX_uring_write : DISK_POSIX_fdatasync], 1);
    assert_int_equal(faults.calls, faults.at);
    files_close(&files);
    files_forget(path);
}

static void writes_that_queued_up_share_a_sync(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct torc_disk_request request[4];
    struct torc_disk_completion done;
    struct gate gate = {.open = true};
    const struct disk_posix_faults hook = {.before = gate_before, .context = &gate};
    (void)pthread_mutex_init(&gate.mutex, NULL);
    (void)pthread_cond_init(&gate.changed, NULL);
    files_folder(path);
    files_config(&config, path);
    config.faults = &hook;
    config.in_place = false;
    assert_int_equal(files_open(&files, &config), 0);
    files_writer(&files, 1, 1);
    assert_true(files_batch(&files, 100));
    files_settle(&files);
    gate.syncs = 0;
    gate.open = false;
    for (int i = 0; i < 4; i++)
        assert_true(files_batch(&files, 100));
    assert_int_equal(disk_writer_requests(files.writer, request, 4), 4);
    assert_int_equal(files.disk->ops->submit(files.disk, request, 1), 1);
    gate_await_sync(&gate);
    assert_int_equal(files.disk->ops->submit(files.disk, request + 1, 3), 3);
    gate_let_go(&gate);
    for (int i = 0; i < 4; i++) {
        while (files.disk->ops->complete(files.disk, 0, &done, 1) == 0)
            (void)usleep(50);
        assert_true(disk_writer_complete(files.writer, &done));
        assert_int_equal(done.error, 0);
    }
    assert_true(disk_writer_synced(files.writer) == 5);
    assert_int_equal(gate.syncs, 2);
    files_close(&files);
    files_forget(path);
}

/* Promises batches on `fd` until it is killed. */
static _Noreturn void promise_for_ever(const struct disk_posix_config *config, int fd)
{
    struct files files;
    struct disk_scan scan;
    struct said said;
    if (files_open(&files, config) != 0 || files_scan(&files, &scan, &said) != 0)
        _exit(1);
    files_writer(&files, disk_scan_next_batch(&scan), disk_scan_next_segment(&scan));
    for (;;) {
        while (files_batch(&files, 3000))
            ;
        files_settle(&files);
        const uint64_t synced = disk_writer_synced(files.writer);
        if (write(fd, &synced, sizeof synced) != sizeof synced)
            _exit(1);
    }
}

static void a_killed_process_keeps_its_promises(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    uint64_t promised = 0;
    files_folder(path);
    files_config(&config, path);
    config.in_place = false;
    for (uint32_t i = 0; i < 12; i++) {
        int pipes[2];
        struct files files;
        struct disk_scan scan;
        struct said said;
        assert_int_equal(pipe(pipes), 0);
        const pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0)
            promise_for_ever(&config, pipes[1]);
        (void)close(pipes[1]);
        assert_int_equal(read(pipes[0], &promised, sizeof promised), sizeof promised);
        (void)usleep(i * 700);
        assert_int_equal(kill(child, SIGKILL), 0);
        assert_int_equal(waitpid(child, NULL, 0), child);
        while (read(pipes[0], &promised, sizeof promised) == sizeof promised)
            ;
        (void)close(pipes[0]);
        assert_int_equal(files_open(&files, &config), 0);
        assert_int_equal(files_scan(&files, &scan, &said), 0);
        assert_true(said.damaged == 0 && disk_scan_next_batch(&scan) > promised);
        files_close(&files);
    }
    files_forget(path);
}

static void what_is_no_request_is_refused(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct torc_disk_completion done;
    files_folder(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    struct torc_disk_request request = {.what = 9, .stream = 1};
    assert_int_equal(files.disk->ops->submit(files.disk, &request, 1), 0);
    request.stream = 0;
    assert_int_equal(files.disk->ops->submit(files.disk, &request, 1), 1);
    request = (struct torc_disk_request){.what = TORC_DISK_WRITE, .segment = 4, .batch = 1};
    assert_int_equal(files.disk->ops->submit(files.disk, &request, 1), 1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(files.disk->ops->complete(files.disk, 0, &done, 1), 1);
        assert_int_equal(done.outcome, TORC_DISK_FAILED);
    }
    assert_int_equal(files.disk->ops->complete(files.disk, 1, &done, 1), 0);
    files_close(&files);
    files_forget(path);
}

/* One call always fails, in one way. */
struct refusal {
    enum disk_posix_call call;
    int error;
};

static int refusal_before(void *context, enum disk_posix_call call, size_t *bytes)
{
    const struct refusal *refusal = context;
    (void)bytes;
    return call == refusal->call ? refusal->error : 0;
}

static void without_direct_writes_the_cache_serves(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct refusal refusal = {DISK_POSIX_open_direct, EINVAL};
    const struct disk_posix_faults hook = {.before = refusal_before, .context = &refusal};
    struct files files;
    files_folder(path);
    files_config(&config, path);
    config.faults = &hook;
    assert_int_equal(files_open(&files, &config), 0);
    assert_non_null(strstr(files.why, "refuses O_DIRECT"));
    files_writer(&files, 1, 1);
    assert_true(files_batch(&files, 9000));
    files_settle(&files);
    assert_true(disk_writer_synced(files.writer) == 1);
    files_close(&files);
    files_forget(path);
}

static void without_io_uring_system_calls_serve(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct refusal refusal = {DISK_POSIX_uring_setup, EPERM};
    const struct disk_posix_faults hook = {.before = refusal_before, .context = &refusal};
    struct files files;
    files_folder(path);
    (void)rmdir(path);
    files_config(&config, path);
    config.faults = &hook;
    assert_int_equal(files_open(&files, &config), -TORC_ENODEV);
    assert_non_null(strstr(files.why, "io_uring cannot be used here: Operation not permitted"));
    assert_int_equal(access(path, F_OK), -1);
    files_driver = DISK_DRIVER_AUTO;
    assert_int_equal(files_open(&files, &config), 0);
    files_driver = DISK_DRIVER_URING;
    assert_string_equal(files.disk->ops->name, "posix");
    assert_non_null(strstr(files.why, "using plain system calls"));
    files_close(&files);
    files_forget(path);
}

/* A file system of `bytes` at `path`, which only this process sees; false: not permitted. */
static bool mount_small(const char *path, const char *options)
{
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("none", path, "tmpfs", 0, options) == 0;
}

static void a_full_disk_is_named_and_space_is_taken_up_again(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    struct disk_scan scan;
    struct said said;
    files_folder(path);
    if (!mount_small(path, "size=512k")) {
        (void)rmdir(path);
        skip();
    }
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    files_writer(&files, 1, 1);
    while (disk_writer_state(files.writer) == DISK_WRITER_FINE) {
        assert_true(files_batch(&files, 9000));
        files_settle(&files);
        assert_true(files.writer->segment < 20);
    }
    assert_int_equal(disk_writer_state(files.writer), DISK_WRITER_NO_SPACE);
    const uint64_t synced = disk_writer_synced(files.writer);
    assert_true(synced >= 20 && files.writer->error == ENOSPC);
    char name[160];
    (void)snprintf(name, sizeof name, "%s/00000-%016x-%016x.seg", path, 1, 1);
    assert_int_equal(unlink(name), 0);
    disk_writer_retry(files.writer);
    files_settle(&files);
    assert_true(disk_writer_synced(files.writer) == synced + 1);
    assert_int_equal(files_scan(&files, &scan, &said), 0);
    assert_true(said.damaged == 0 && disk_scan_next_batch(&scan) == synced + 2);
    files_close(&files);
    assert_int_equal(umount(path), 0);
    assert_int_equal(rmdir(path), 0);
}

TEST_GROUP(disk_driver)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(streams_are_written_and_read_back),
        cmocka_unit_test(a_segment_is_removed_and_stays_removed),
        cmocka_unit_test(an_error_at_any_call_loses_nothing_that_was_promised),
        cmocka_unit_test(short_reads_and_writes_go_on_where_they_ended),
        cmocka_unit_test(a_file_whose_sync_failed_is_not_touched_again),
        cmocka_unit_test(a_killed_process_keeps_its_promises),
        cmocka_unit_test(what_is_no_request_is_refused),
        cmocka_unit_test(a_full_disk_is_named_and_space_is_taken_up_again),
    };
    const struct CMUnitTest uring_tests[] = {
        cmocka_unit_test(without_direct_writes_the_cache_serves),
        cmocka_unit_test(without_io_uring_system_calls_serve),
    };
    /* With io_uring each write is synced by itself. */
    const struct CMUnitTest posix_tests[] = {
        cmocka_unit_test(writes_that_queued_up_share_a_sync),
    };
    if (argc == 2 && strcmp(argv[1], "uring") == 0)
        files_driver = DISK_DRIVER_URING;
    if (!files_driver_works())
        return 77;
    return GROUP_RUN(tests) +
           (files_driver == DISK_DRIVER_URING ? GROUP_RUN(uring_tests) : GROUP_RUN(posix_tests));
}
