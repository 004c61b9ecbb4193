/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the kernel answers to a write or a sync, errors, short counts and cancellations included:
 * each request completes once, and OK only if all of it is in the file and synced.
 */
#include <signal.h>
#include <sys/resource.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"

#define ANSWERS_BYTES   (4 * TORC_DISK_BLOCK) /* of each write */
#define ANSWERS_SEGMENT "00000-0000000000000001-0000000000000001.seg"

/* The answer to one call is another than the kernel's. */
struct answer {
    bool sync;        /* to a sync, not to a write */
    int64_t result;   /* bytes, 0 or a negative errno */
    uint32_t before;  /* so many calls of the kind are answered truthfully first */
    uint32_t calls;   /* of the kind */
    int64_t features; /* of io_uring; 0: the kernel's */
    size_t entries;   /* that the next submission takes; 0: all */
    uint32_t writes;
};

static int answer_before(void *context, enum disk_posix_call call, size_t *bytes)
{
    struct answer *answer = context;
    if (call == DISK_POSIX_uring_enter && answer->entries != 0 && *bytes > answer->entries) {
        *bytes = answer->entries;
        answer->entries = 0;
    }
    return 0;
}

static int64_t answer_after(void *context, enum disk_posix_call call, int64_t result)
{
    struct answer *answer = context;
    const bool sync = call == DISK_POSIX_fdatasync;
    answer->writes += call == DISK_POSIX_uring_write;
    if (call == DISK_POSIX_uring_setup)
        return answer->features != 0 ? answer->features : result;
    if (sync != answer->sync ||
        (!sync && call != DISK_POSIX_pwrite && call != DISK_POSIX_uring_write))
        return result;
    return answer->calls++ == answer->before ? answer->result : result;
}

/* What the driver tells people of the last call that failed. */
static char said[512];
static uint32_t said_times;

static void say(void *context, const char *what)
{
    (void)context;
    (void)snprintf(said, sizeof said, "%s", what);
    said_times++;
}

/* A stream with one segment, and what is written to it. */
struct answers {
    char path[64];
    struct answer answer;
    struct disk_posix_faults hook;
    struct files files;
    uint8_t *data;
};

static void answers_begin(struct answers *answers, bool in_place)
{
    struct disk_posix_config config;
    struct torc_disk_completion done;
    memset(answers, 0, sizeof *answers);
    answers->answer.before = UINT32_MAX;
    answers->hook = (struct disk_posix_faults){
        .before = answer_before, .after = answer_after, .context = &answers->answer};
    files_folder(answers->path);
    files_config(&config, answers->path);
    config.faults = &answers->hook;
    config.failed = say;
    config.in_place = in_place;
    config.spare_bytes = 0;
    assert_int_equal(files_open(&answers->files, &config), 0);
    answers->data = aligned_alloc(TORC_DISK_BLOCK, ANSWERS_BYTES);
    for (uint32_t i = 0; i < ANSWERS_BYTES; i++)
        answers->data[i] = (uint8_t)(i / 37 + 1);
    const struct torc_disk_request start = {.what = TORC_DISK_START,
        .segment = 1,
        .batch = 1,
        .reserve = 16 * ANSWERS_BYTES,
        .data = answers->data,
        .bytes = TORC_DISK_BLOCK};
    struct torc_disk *disk = answers->files.disk;
    assert_int_equal(disk->ops->submit(disk, &start, 1), 1);
    while (disk->ops->complete(disk, 0, &done, 1) == 0)
        (void)usleep(50);
    assert_int_equal(done.outcome, TORC_DISK_OK);
    answers->answer.calls = 0;
}

static void answers_end(struct answers *answers)
{
    files_close(&answers->files);
    files_forget(answers->path);
    free(answers->data);
}

static struct torc_disk_request answers_request(const struct answers *answers, uint32_t number)
{
    return (struct torc_disk_request){.what = TORC_DISK_WRITE,
        .segment = 1,
        .batch = number + 1,
        .offset = TORC_DISK_BLOCK + (uint64_t)number * ANSWERS_BYTES,
        .data = answers->data,
        .bytes = ANSWERS_BYTES};
}

/* Asks for `count` writes at once and waits until each is completed, by its number. */
static void answers_write(
    struct answers *answers, uint32_t first, uint32_t count, struct torc_disk_completion *done)
{
    struct torc_disk *disk = answers->files.disk;
    struct torc_disk_request request[8] = {0};
    struct torc_disk_completion one;
    uint32_t seen = 0;
    for (uint32_t i = 0; i < count; i++)
        request[i] = answers_request(answers, first + i);
    assert_int_equal(disk->ops->submit(disk, request, count), count);
    for (uint32_t i = 0; i < count; i++) {
        for (unsigned wait = 0; disk->ops->complete(disk, 0, &one, 1) == 0; wait++) {
            assert_true(wait < 100000); /* a request that is never completed */
            (void)usleep(50);
        }
        const uint32_t number = (uint32_t)one.batch - 1 - first;
        assert_true(number < count && (seen & 1u << number) == 0);
        seen |= 1u << number;
        done[number] = one;
    }
    assert_int_equal(disk->ops->complete(disk, 0, &one, 1), 0);
}

static void answers_check_file(struct answers *answers, uint32_t number)
{
    struct torc_disk *disk = answers->files.disk;
    const struct torc_disk_segment segment = {.segment = 1, .first_batch = 1};
    const uint64_t from = answers_request(answers, number).offset;
    uint8_t *file = malloc(from + ANSWERS_BYTES);
    assert_int_equal(
        disk->ops->read(disk, 0, &segment, file, from + ANSWERS_BYTES), from + ANSWERS_BYTES);
    assert_memory_equal(file + from, answers->data, ANSWERS_BYTES);
    free(file);
}

static void every_answer_completes_its_write(void **state)
{
    (void)state;
    static const struct {
        bool sync;
        int64_t result;
        int error; /* 0: the write completes OK */
    } table[] = {
        {false, -ENOSPC, ENOSPC},
        {false, -EDQUOT, EDQUOT},
        {false, -EIO, EIO},
        {false, -ECANCELED, ECANCELED},
        {false, 0, EIO},
        {false, TORC_DISK_BLOCK, 0},
        {false, TORC_DISK_BLOCK + 700, 0},
        {true, -EIO, EIO},
        {true, -ENOSPC, ENOSPC},
        {true, -ECANCELED, ECANCELED},
    };
    for (size_t i = 0; i < 2 * sizeof table / sizeof *table; i++) {
        const int error = table[i / 2].error;
        const bool space = error == ENOSPC || error == EDQUOT;
        struct torc_disk_completion done[1];
        struct answers answers;
        answers_begin(&answers, i % 2 != 0);
        answers.answer.sync = table[i / 2].sync;
        answers.answer.result = table[i / 2].result;
        answers.answer.before = 0;
        said_times = 0;
        answers_write(&answers, 0, 1, done);
        assert_int_equal(done->error, error);
        assert_int_equal(done->outcome, error == 0 ? TORC_DISK_OK
                                        : space    ? TORC_DISK_NO_SPACE
                                                   : TORC_DISK_FAILED);
        if (error == 0)
            answers_check_file(&answers, 0);
        answers_write(&answers, 1, 1, done); /* an error ends the segment */
        assert_int_equal(done->error, error);
        assert_int_equal(said_times, error != 0);
        if (error != 0) {
            char expected[512];
            const char *call = answers.answer.sync                 ? "fdatasync"
                               : files_driver == DISK_DRIVER_URING ? "uring_write"
                                                                   : "pwrite";
            (void)snprintf(expected, sizeof expected, "%s/" ANSWERS_SEGMENT ": %s: %s",
                answers.path, call, strerror(error));
            assert_string_equal(said, expected);
        }
        answers_end(&answers);
    }
}

static void of_many_under_way_none_is_forgotten(void **state)
{
    (void)state;
    for (uint32_t failing = 0; failing < 6; failing++) {
        struct torc_disk_completion done[6];
        struct answers answers;
        uint32_t failed = 0;
        answers_begin(&answers, false);
        answers.answer.result = -EIO;
        answers.answer.before = failing;
        answers_write(&answers, 0, 6, done);
        for (uint32_t i = 0; i < 6; i++) {
            failed += done[i].outcome != TORC_DISK_OK;
            assert_int_equal(done[i].error, done[i].outcome == TORC_DISK_OK ? 0 : EIO);
        }
        assert_true(failed >= 1);
        answers_end(&answers);
    }
}

static void a_segment_that_cannot_be_opened_is_named(void **state)
{
    (void)state;
    struct answers answers;
    struct torc_disk_segment segment[4];
    char name[128], expected[256];
    answers_begin(&answers, true);
    (void)snprintf(
        name, sizeof name, "%s/00000-0000000000000002-0000000000000009.seg", answers.path);
    assert_int_equal(symlink(name, name), 0);
    struct torc_disk *disk = answers.files.disk;
    assert_int_equal(disk->ops->list(disk, 0, segment, 4), -TORC_EIO);
    (void)snprintf(expected, sizeof expected, "%s: open: %s", name, strerror(ELOOP));
    assert_string_equal(disk_posix_error(), expected);
    assert_string_equal(said, expected);
    answers_end(&answers);
}

/* The kernel's own short write, and its own error for the rest. */
static void a_limit_of_the_system_ends_a_write_in_its_middle(void **state)
{
    (void)state;
    struct rlimit before, limit;
    struct torc_disk_completion done[2];
    struct answers answers;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    (void)signal(SIGXFSZ, SIG_IGN);
    answers_begin(&answers, false);
    answers_write(&answers, 0, 1, done);
    assert_int_equal(done->outcome, TORC_DISK_OK);
    limit = before;
    limit.rlim_cur = answers_request(&answers, 1).offset + 2 * TORC_DISK_BLOCK;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    answers_write(&answers, 1, 2, done);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(done[0].error, EFBIG);
    assert_int_equal(done[1].error, EFBIG);
    answers_check_file(&answers, 0);
    answers_end(&answers);
}

/* A sync that the kernel took later than its write does not wait for it, and proves nothing. */
static void a_sync_apart_from_its_write_does_not_count(void **state)
{
    (void)state;
    struct torc_disk_completion done[3];
    struct answers answers;
    answers_begin(&answers, false);
    answers.answer.entries = 3;
    answers_write(&answers, 0, 3, done);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(done[i].outcome, TORC_DISK_OK);
        answers_check_file(&answers, i);
    }
    assert_int_equal(answers.answer.writes, 4);
    answers_end(&answers);
}

/* Kernels before 5.5 set a ring up, and lose completions of a full one. */
static void an_older_kernels_ring_is_not_relied_on(void **state)
{
    (void)state;
    struct answer answer = {.features = 1, .before = UINT32_MAX};
    const struct disk_posix_faults hook = {
        .before = answer_before, .after = answer_after, .context = &answer};
    struct disk_posix_config config;
    struct files files;
    char path[64];
    files_folder(path);
    files_config(&config, path);
    config.faults = &hook;
    assert_int_equal(files_open(&files, &config), -TORC_ENODEV);
    assert_non_null(strstr(files.why, "this kernel is too old"));
    files_driver = DISK_DRIVER_AUTO;
    assert_int_equal(files_open(&files, &config), 0);
    files_driver = DISK_DRIVER_URING;
    assert_string_equal(files.disk->ops->name, "posix");
    files_close(&files);
    files_forget(path);
}

TEST_GROUP(disk_answers)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_answer_completes_its_write),
        cmocka_unit_test(of_many_under_way_none_is_forgotten),
        cmocka_unit_test(a_segment_that_cannot_be_opened_is_named),
        cmocka_unit_test(a_limit_of_the_system_ends_a_write_in_its_middle),
    };
    const struct CMUnitTest uring_tests[] = {
        cmocka_unit_test(a_sync_apart_from_its_write_does_not_count),
        cmocka_unit_test(an_older_kernels_ring_is_not_relied_on),
    };
    if (argc == 2 && strcmp(argv[1], "uring") == 0)
        files_driver = DISK_DRIVER_URING;
    if (!files_driver_works())
        return 77;
    return GROUP_RUN(tests) + (files_driver == DISK_DRIVER_URING ? GROUP_RUN(uring_tests) : 0);
}
