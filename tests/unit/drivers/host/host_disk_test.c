/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the trace says of the workers' logs: each error once, with its reason, and that a log is too
 * small for what is in it.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "drivers/host/host.h"
#include "tests/harness/group.h"

struct traced {
    struct host_worker worker;
    struct torc_node node;
    char said[256];
};

static void traced_say(void *context, const char *line)
{
    struct traced *traced = context;
    (void)snprintf(traced->said, sizeof traced->said, "%s", line);
}

static void traced_begin(struct traced *traced)
{
    memset(traced, 0, sizeof *traced);
    traced->node.worker = &traced->worker;
    traced->node.workers = 1;
    traced->node.config.disk.log_bytes = 64 << 20;
    host_trace_init(&traced->node.trace, traced_say, traced);
}

/* What is said of that state. */
static const char *trace_after(struct traced *traced, struct node_disk_state state)
{
    traced->said[0] = '\0';
    host_disk_say(&traced->node, 0, &state);
    return traced->said;
}

static void errors_are_said_once_with_their_reason(void **state)
{
    (void)state;
    struct traced traced;
    traced_begin(&traced);
    assert_string_equal(trace_after(&traced, (struct node_disk_state){0}), "");
    assert_string_equal(trace_after(&traced, (struct node_disk_state){.failed = 1, .error = EIO}),
        "disk: a write to worker 0's log failed: Input/output error; it was repeated in another "
        "segment; if this happens often, replace the disk");
    assert_string_equal(
        trace_after(&traced, (struct node_disk_state){.failed = 1, .error = EIO}), "");
    assert_non_null(strstr(
        trace_after(
            &traced, (struct node_disk_state){.how = DISK_DEAD, .failed = 3, .error = EROFS}),
        "cannot be written any more: Read-only file system; this node gives its partitions up"));
    host_trace_end(&traced.node.trace);
}

static void a_log_that_is_too_small_is_named(void **state)
{
    (void)state;
    struct traced traced;
    traced_begin(&traced);
    assert_string_equal(trace_after(&traced, (struct node_disk_state){.live = 32 << 20}), "");
    assert_non_null(strstr(trace_after(&traced, (struct node_disk_state){.live = 40 << 20}),
        "set disk.log to 120.0 MiB"));
    assert_string_equal(trace_after(&traced, (struct node_disk_state){.live = 41 << 20}), "");
    assert_string_equal(trace_after(&traced, (struct node_disk_state){.live = 31 << 20}), "");
    assert_string_equal(trace_after(&traced, (struct node_disk_state){.live = 33 << 20}), "");
    assert_string_equal(trace_after(&traced, (struct node_disk_state){.live = 20 << 20}), "");
    assert_non_null(
        strstr(trace_after(&traced, (struct node_disk_state){.live = 40 << 20}), "disk.log"));
    host_trace_end(&traced.node.trace);
}

TEST_GROUP(host_disk)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(errors_are_said_once_with_their_reason),
        cmocka_unit_test(a_log_that_is_too_small_is_named),
    };
    return GROUP_RUN(tests);
}
