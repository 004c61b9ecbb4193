/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The scrubber: damage in an old segment reaches its worker; what is well, or still written to, is
 * left alone.
 */
#include <fcntl.h>

#define FILES_STREAM TORC_DISK_STREAM_WORKER
#include "drivers/host/host.h"
#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"

struct scrubbed {
    char path[64];
    struct files files;
    struct host_worker worker;
    struct torc_node node;
    struct host_scrub scrub;
    char said[256];
};

static void scrubbed_say(void *context, const char *line)
{
    struct scrubbed *scrubbed = context;
    (void)snprintf(scrubbed->said, sizeof scrubbed->said, "%s", line);
}

/* Three segments of five batches each, the last one the newest. */
static void scrubbed_begin(struct scrubbed *scrubbed)
{
    struct disk_posix_config config;
    memset(scrubbed, 0, sizeof *scrubbed);
    files_folder(scrubbed->path);
    files_config(&config, scrubbed->path);
    config.streams = 2;
    assert_int_equal(files_open(&scrubbed->files, &config), 0);
    files_writer(&scrubbed->files, 1, 1);
    for (int i = 0; i < 12; i++) {
        assert_true(files_batch(&scrubbed->files, 9000));
        files_settle(&scrubbed->files);
    }
    struct torc_node *node = &scrubbed->node;
    node->disk = scrubbed->files.disk;
    node->worker = &scrubbed->worker;
    node->workers = 1;
    node->config.disk = (struct host_disk){.segment_bytes = FILES_SEGMENT_BYTES,
        .log_bytes = 4 * FILES_SEGMENT_BYTES,
        .scrub_bytes = UINT64_C(1) << 40};
    host_trace_init(&node->trace, scrubbed_say, scrubbed);
    scrubbed->scrub = (struct host_scrub){
        .node = node, .segment = calloc(20, sizeof *scrubbed->scrub.segment), .segments = 20};
}

static void scrubbed_end(struct scrubbed *scrubbed)
{
    host_scrub_end(&scrubbed->scrub);
    host_trace_end(&scrubbed->node.trace);
    files_close(&scrubbed->files);
    files_forget(scrubbed->path);
}

static void flip(const char *name, long at)
{
    uint8_t byte;
    const int fd = open(name, O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= 4;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    (void)close(fd);
}

static void scrubbed_flip(
    const struct scrubbed *scrubbed, unsigned segment, unsigned first, long at)
{
    char name[160];
    (void)snprintf(name, sizeof name, "%s/00001-%016x-%016x.seg", scrubbed->path, segment, first);
    flip(name, at);
}

static void what_is_well_is_left_alone(void **state)
{
    (void)state;
    struct scrubbed scrubbed;
    scrubbed_begin(&scrubbed);
    host_scrub_stream(&scrubbed.scrub, FILES_STREAM);
    assert_true(scrubbed.scrub.looked_at == 2 && scrubbed.scrub.damaged == 0);
    assert_true(scrubbed.scrub.bytes == 2 * FILES_SEGMENT_BYTES);
    assert_true(scrubbed.worker.disk.renew == 0);
    scrubbed_end(&scrubbed);
}

static void damage_in_an_old_segment_reaches_its_worker(void **state)
{
    (void)state;
    struct scrubbed scrubbed;
    scrubbed_begin(&scrubbed);
    scrubbed_flip(&scrubbed, 2, 6, 20000);
    host_scrub_stream(&scrubbed.scrub, FILES_STREAM);
    assert_true(scrubbed.scrub.damaged == 1 && scrubbed.worker.disk.renew == 2);
    assert_non_null(strstr(scrubbed.said, "segment 2 of worker 0's log is damaged at byte 16384"));
    /* As long as it is there its worker is reminded; the trace is not. */
    scrubbed.said[0] = '\0';
    scrubbed.worker.disk.renew = 0;
    host_scrub_stream(&scrubbed.scrub, FILES_STREAM);
    assert_true(scrubbed.worker.disk.renew == 2 && scrubbed.said[0] == '\0');
    scrubbed_end(&scrubbed);
}

static void the_newest_segment_is_not_looked_at(void **state)
{
    (void)state;
    struct scrubbed scrubbed;
    scrubbed_begin(&scrubbed);
    scrubbed_flip(&scrubbed, 3, 11, 5000);
    host_scrub_stream(&scrubbed.scrub, FILES_STREAM);
    assert_true(scrubbed.scrub.damaged == 0 && scrubbed.worker.disk.renew == 0);
    scrubbed_end(&scrubbed);
}

/* `disk.segment` was lowered since they were written. */
static void segments_larger_than_those_of_today_are_read_whole(void **state)
{
    (void)state;
    struct scrubbed scrubbed;
    scrubbed_begin(&scrubbed);
    scrubbed.node.config.disk.segment_bytes = FILES_SEGMENT_BYTES / 4;
    host_scrub_stream(&scrubbed.scrub, FILES_STREAM);
    assert_true(scrubbed.scrub.looked_at == 2 && scrubbed.scrub.damaged == 0);
    assert_true(scrubbed.scrub.bytes == 2 * FILES_SEGMENT_BYTES);
    scrubbed_flip(&scrubbed, 2, 6, 50000);
    host_scrub_stream(&scrubbed.scrub, FILES_STREAM);
    assert_true(scrubbed.scrub.damaged == 1);
    scrubbed_end(&scrubbed);
}

/* Its files hold the same bytes as those of the log. */
static void a_damaged_copy_of_rafts_log_reaches_control(void **state)
{
    (void)state;
    struct scrubbed scrubbed;
    char from[160], to[160];
    files_stream = TORC_DISK_STREAM_RAFT;
    scrubbed_begin(&scrubbed);
    files_stream = FILES_STREAM;
    for (unsigned i = 3; i > 0; i--) {
        (void)snprintf(from, sizeof from, "%s/00000-%016x-%016x.seg", scrubbed.path, i, 5 * i - 4);
        (void)snprintf(to, sizeof to, "%s/65535-%016x-%016x.seg", scrubbed.path, i, 5 * i - 4);
        assert_int_equal(rename(from, to), 0);
    }
    host_scrub_stream(&scrubbed.scrub, TORC_DISK_STREAM_COPY);
    assert_true(scrubbed.scrub.looked_at == 2 && scrubbed.scrub.damaged == 0);
    flip(to, 20000);
    host_scrub_stream(&scrubbed.scrub, TORC_DISK_STREAM_COPY);
    assert_true(scrubbed.scrub.damaged == 1 && scrubbed.scrub.renew_raft);
    assert_non_null(strstr(scrubbed.said, "segment 1 of Raft's log is damaged at byte 16384"));
    scrubbed_end(&scrubbed);
}

TEST_GROUP(host_scrub)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_well_is_left_alone),
        cmocka_unit_test(damage_in_an_old_segment_reaches_its_worker),
        cmocka_unit_test(the_newest_segment_is_not_looked_at),
        cmocka_unit_test(segments_larger_than_those_of_today_are_read_whole),
        cmocka_unit_test(a_damaged_copy_of_rafts_log_reaches_control),
    };
    return GROUP_RUN(tests);
}
