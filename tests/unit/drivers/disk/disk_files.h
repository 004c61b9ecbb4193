/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Data directories for tests, faults at any system call, and a look at all that a directory holds.
 */
#ifndef DISK_DISK_FILES_H
#define DISK_DISK_FILES_H

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <torc/error.h>
#include <unistd.h>

#include "drivers/disk/open.h"
#include "engine/storage/writer.h"
#include "tests/unit/engine/storage/disk_fixture.h"

#define FILES_SEGMENT_BYTES 65536u
#ifndef FILES_STREAM
#define FILES_STREAM 0u
#endif

/* An empty folder of this test's own; ends with files_forget. */
static inline void files_folder(char path[64])
{
    /* In memory where that is: these tests are about calls, not about a disk. */
    const char *where = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
    (void)snprintf(path, 64, "%s/torc-disk-test-XXXXXX", where);
    assert_non_null(mkdtemp(path));
}

static inline void files_each(
    const char *path, void (*each)(void *context, const char *path), void *context)
{
    char file[512];
    DIR *folder = opendir(path);
    assert_non_null(folder);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] == '.')
            continue;
        (void)snprintf(file, sizeof file, "%s/%s", path, entry->d_name);
        each(context, file);
    }
    (void)closedir(folder);
}

static inline void files_remove_one(void *context, const char *path)
{
    (void)context;
    (void)remove(path);
}

static inline void files_forget(const char *path)
{
    files_each(path, files_remove_one, NULL);
    assert_int_equal(rmdir(path), 0);
}

/* Independent of the order of names; changes with any name, size, time or byte. */
static inline void files_digest_one(void *context, const char *path)
{
    uint64_t *digest = context;
    struct stat status;
    uint64_t sum = 1469598103934665603u;
    assert_int_equal(stat(path, &status), 0);
    for (const char *at = path; *at != '\0'; at++)
        sum = (sum ^ (uint8_t)*at) * 1099511628211u;
    FILE *file = fopen(path, "rb");
    for (int byte; file != NULL && (byte = fgetc(file)) != EOF;)
        sum = (sum ^ (uint64_t)byte) * 1099511628211u;
    if (file != NULL)
        (void)fclose(file);
    sum = (sum ^ (uint64_t)status.st_mtim.tv_nsec) * 1099511628211u;
    sum = (sum ^ (uint64_t)status.st_ctim.tv_nsec) * 1099511628211u;
    *digest += sum;
}

static inline uint64_t files_digest(const char *path)
{
    uint64_t digest = 0;
    files_each(path, files_digest_one, &digest);
    return digest;
}

/* The fault that a test plans: the call number `at` fails, alone or with all later ones of its
 * kind, or every read and write is short. */
struct files_faults {
    uint32_t calls, at; /* at 0: none fails */
    int error;
    bool lasting;
    uint32_t count[32]; /* by enum disk_posix_call */
    enum disk_posix_call failed;
    size_t short_bytes; /* 0: whole */
};

static inline int files_before(void *context, enum disk_posix_call call, size_t *bytes)
{
    struct files_faults *faults = context;
    faults->calls++;
    faults->count[call]++;
    if (faults->short_bytes != 0 && *bytes > faults->short_bytes)
        *bytes = faults->short_bytes;
    if (faults->lasting && faults->at != 0 && faults->calls > faults->at && call == faults->failed)
        return faults->error;
    if (faults->calls != faults->at)
        return 0;
    faults->failed = call;
    return faults->error;
}

/* That the test is about. */
static enum disk_driver files_driver = DISK_DRIVER_POSIX;

/* Whose writer and whose records. */
static uint32_t files_stream = FILES_STREAM;

/* An open directory with a writer of that stream. */
struct files {
    struct torc_disk *disk;
    struct disk_writer *writer;
    void *memory;
    char why[256];
};

static inline void files_config(struct disk_posix_config *config, const char *path)
{
    *config = (struct disk_posix_config){
        .path = path, .cluster = 77, .node = 3, .streams = 1, .in_place = true};
    if (files_driver == DISK_DRIVER_URING)
        config->spare_bytes = FILES_SEGMENT_BYTES;
}

static inline int files_open(struct files *files, const struct disk_posix_config *config)
{
    memset(files, 0, sizeof *files);
    return disk_open(files_driver, config, &files->disk, files->why, sizeof files->why);
}

static inline void files_writer(struct files *files, uint64_t next_batch, uint64_t next_segment)
{
    const struct disk_writer_config config = {.identity = files->disk->identity,
        .stream = files_stream,
        .buffers = 8,
        .batch_bytes = 16384,
        .segment_bytes = FILES_SEGMENT_BYTES};
    struct arena arena;
    arena_init(&arena, NULL, 0);
    (void)disk_writer_create(&arena, &config);
    const size_t bytes = arena.used;
    files->memory = aligned_alloc(ARENA_ALIGN, bytes);
    memset(files->memory, 0, bytes);
    arena_init(&arena, files->memory, bytes);
    files->writer = disk_writer_create(&arena, &config);
    disk_writer_begin(files->writer, next_batch, next_segment);
    if (files->disk->ops->lend != NULL) {
        uint64_t lent;
        const void *memory = disk_writer_memory(files->writer, &lent);
        files->disk->ops->lend(files->disk, files_stream, memory, lent);
    }
}

static inline void files_close(struct files *files)
{
    if (files->disk != NULL)
        files->disk->ops->close(files->disk);
    free(files->memory);
    memset(files, 0, sizeof *files);
}

/* Requests out, completions in; until nothing is under way. */
static inline void files_settle(struct files *files)
{
    struct torc_disk_request request[8];
    struct torc_disk_completion done[8];
    uint32_t under_way = 0, asked, count;
    do {
        asked = disk_writer_requests(files->writer, request, 8);
        assert_int_equal(files->disk->ops->submit(files->disk, request, asked), asked);
        under_way += asked;
        count = files->disk->ops->complete(files->disk, files_stream, done, 8);
        for (uint32_t i = 0; i < count; i++)
            assert_true(disk_writer_complete(files->writer, &done[i]));
        assert_true(count <= under_way);
        under_way -= count;
        if (count == 0 && under_way > 0)
            (void)usleep(50);
    } while (under_way > 0 || asked > 0 || count > 0);
}

/* A batch of one record that says which batch it is. */
static inline bool files_batch(struct files *files, uint32_t bytes)
{
    const uint64_t batch = disk_writer_batch(files->writer);
    if (disk_writer_free_bytes(files->writer) < bytes)
        return false;
    image_body(disk_writer_add(files->writer, 1, bytes), batch, 0, bytes);
    (void)disk_writer_close(files->writer);
    return true;
}

/* Reads the stream; -1 if it cannot be read, else 0. Records must be those of files_batch. */
static inline int files_scan(struct files *files, struct disk_scan *scan, struct said *said)
{
    static struct torc_disk_segment segment[4096];
    uint8_t *data = malloc(FILES_SEGMENT_BYTES);
    const int count = files->disk->ops->list(files->disk, files_stream, segment, 4096);
    int result = count < 0 ? -1 : 0;
    assert_true(count <= 4096);
    memset(said, 0, sizeof *said);
    disk_scan_begin(scan, &files->disk->identity, files_stream);
    for (int i = 0; i < count && result == 0; i++) {
        const int64_t bytes = files->disk->ops->read(
            files->disk, files_stream, &segment[i], data, FILES_SEGMENT_BYTES);
        result = bytes < 0 ? -1 : 0;
        if (result != 0)
            break;
        assert_true(disk_scan_feed(scan, &segment[i], data, (uint64_t)bytes,
                        i + 1 < count ? segment[i + 1].first_batch : 0) <= DISK_HEAD_DAMAGED);
        const struct said one = image_drain(scan);
        said->records += one.records;
        said->damaged += one.damaged + one.damaged_heads;
        said->torn_batch = one.torn_batch;
        if (one.last_batch > said->last_batch)
            said->last_batch = one.last_batch;
    }
    free(data);
    return result;
}

/* May io_uring be used here at all? */
static inline bool files_driver_works(void)
{
    char path[64];
    struct disk_posix_config config;
    struct files files;
    files_folder(path);
    files_config(&config, path);
    const int error = files_open(&files, &config);
    if (error == -TORC_ENODEV)
        printf("skipped: %s\n", files.why);
    files_close(&files);
    files_forget(path);
    return error != -TORC_ENODEV;
}

#endif
