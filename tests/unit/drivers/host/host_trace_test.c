/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The trace: nobody who says something waits for its reader, what is lost is counted, and what
 * repeats itself costs a few lines.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "drivers/host/diagnostics/audit_log.h"
#include "drivers/host/diagnostics/repeats.h"
#include "drivers/host/diagnostics/trace.h"
#include "drivers/host/host.h"
#include "tests/harness/group.h"

#define SECOND UINT64_C(1000000000)

/* ---- what repeats itself ---- */

static void a_line_that_repeats_itself_is_counted_at_growing_intervals(void **state)
{
    (void)state;
    static struct repeats repeats;
    char text[REPEATS_TEXT], last[REPEATS_TEXT] = "";
    unsigned written = 0, reported = 0;
    uint64_t now_ns = 5 * SECOND;
    for (unsigned i = 0; i < 3600 * 100; i++, now_ns += SECOND / 100) { /* an hour */
        written += repeats_take(&repeats, i % 2 == 0 ? "serving" : "removed", now_ns);
        while (now_ns >= repeats_due_ns(&repeats) &&
               repeats_text(&repeats, now_ns, text, sizeof text)) {
            if (reported++ == 1)
                assert_string_equal(text, "serving (repeated 500 times in 10 s)");
            (void)snprintf(last, sizeof last, "%s", text);
        }
    }
    assert_int_equal(written, 2);
    assert_in_range(reported, 10, 30);
    assert_non_null(strstr(last, " times in 600 s)"));
}

static void the_state_that_came_last_is_written_last(void **state)
{
    (void)state;
    static struct repeats repeats;
    char text[REPEATS_TEXT];
    for (unsigned i = 0; i < 7; i++)
        (void)repeats_take(&repeats, i % 2 == 0 ? "port: up" : "port: down", (i + 1) * SECOND);
    assert_true(repeats_due_ns(&repeats) == 11 * SECOND);
    assert_true(repeats_text(&repeats, 11 * SECOND, text, sizeof text));
    assert_string_equal(text, "port: down (repeated 2 times in 9 s)");
    assert_true(repeats_text(&repeats, 11 * SECOND, text, sizeof text));
    assert_string_equal(text, "port: up (repeated 3 times in 10 s)");
    assert_false(repeats_text(&repeats, 11 * SECOND, text, sizeof text));
    assert_true(repeats_due_ns(&repeats) == UINT64_MAX);
}

static void the_end_of_a_fault_is_written_if_the_fault_was(void **unused)
{
    (void)unused;
    static struct repeats seen;
    assert_true(repeats_take(&seen, "serving", 1));
    assert_true(repeats_take(&seen, "degraded: no leader is known", 2));
    assert_true(repeats_take(&seen, "serving", 3));
    assert_false(repeats_take(&seen, "degraded: no leader is known", 4));
    assert_false(repeats_take(&seen, "serving", 5));
}

static void a_line_that_comes_seldom_is_always_written(void **state)
{
    (void)state;
    static struct repeats repeats;
    for (unsigned i = 0; i < 50; i++)
        assert_true(repeats_take(&repeats, "port: down", i * 11 * SECOND));
}

static void other_numbers_are_news_a_few_times(void **state)
{
    (void)state;
    static struct repeats repeats;
    char line[64];
    unsigned written = 0;
    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(line, sizeof line, "member %u is down", i);
        written += repeats_take(&repeats, line, SECOND);
    }
    assert_int_equal(written, 1 + REPEATS_NUMBERS);
    assert_true(repeats_text(&repeats, 11 * SECOND, line, sizeof line));
    assert_string_equal(line, "member 999 is down (repeated 983 times in 10 s)");
}

/* A full disk names another segment of the log each time. */
static void names_of_files_that_differ_in_a_hexadecimal_number_are_one_kind(void **state)
{
    (void)state;
    static struct repeats repeats;
    char line[64];
    unsigned written = 0;
    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(line, sizeof line, "disk: %04x-%08x.seg: no space", i, 7 * i);
        written += repeats_take(&repeats, line, SECOND);
    }
    assert_int_equal(written, 1 + REPEATS_NUMBERS);
}

static void too_many_kinds_at_once_are_counted(void **state)
{
    (void)state;
    static struct repeats repeats;
    char line[REPEATS_TEXT];
    uint64_t written = 0, counted = 0;
    for (unsigned turn = 0; turn < 3; turn++)
        for (unsigned i = 0; i < 2 * REPEATS_KINDS; i++)
            for (unsigned twice = 0; twice < 2; twice++) {
                (void)snprintf(line, sizeof line, "%c%c is odd", 'a' + i % 16, 'a' + i / 16);
                written += repeats_take(&repeats, line, SECOND + i);
            }
    while (repeats_text(&repeats, 11 * SECOND, line, sizeof line)) {
        unsigned times = 0;
        assert_int_equal(sscanf(strchr(line, '('), "(repeated %u times", &times), 1);
        counted += times;
    }
    assert_int_equal(written + counted + repeats.forgotten, 3 * 2 * 2 * REPEATS_KINDS);
}

/* ---- who reads ---- */

static uint64_t now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * SECOND + (uint64_t)now.tv_nsec;
}

/* Standard error is something else until it is put back. */
static int stderr_becomes(int fd)
{
    const int before = dup(STDERR_FILENO);
    assert_int_equal(dup2(fd, STDERR_FILENO), STDERR_FILENO);
    (void)close(fd);
    return before;
}

static void stderr_is_again(int before)
{
    (void)dup2(before, STDERR_FILENO);
    (void)close(before);
}

/* Many lines, each of another kind. */
static void say_many(struct host_trace *trace, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        host_trace(trace, "%c%c%c%0300d", 'a' + i % 16, 'a' + i / 16 % 16, 'a' + i / 256, 0);
}

static void nobody_waits_for_a_pipe_that_is_not_read(void **state)
{
    (void)state;
    struct host_trace trace;
    static char text[1 << 20];
    int pipes[2];
    assert_int_equal(pipe(pipes), 0);
    assert_int_equal(fcntl(pipes[1], F_SETPIPE_SZ, 4096), 4096);
    const int before = stderr_becomes(pipes[1]);
    host_trace_init(&trace, NULL, NULL);
    assert_int_equal(host_trace_start(&trace), 0);
    const uint64_t began_ns = now_ns();
    say_many(&trace, 2000);
    const uint64_t took_ns = now_ns() - began_ns;
    size_t bytes = 0; /* its reader is back */
    while (strstr(text, "lines before this one were dropped") == NULL && bytes < sizeof text - 1) {
        const ssize_t count = read(pipes[0], text + bytes, sizeof text - 1 - bytes);
        assert_true(count > 0);
        bytes += (size_t)count;
        text[bytes] = 0;
    }
    host_trace_end(&trace);
    stderr_is_again(before);
    (void)close(pipes[0]);
    unsigned lines = 0, lost = 0;
    for (const char *at = text; (at = strchr(at, '\n')) != NULL; at++)
        lines++;
    assert_int_equal(sscanf(strstr(text, "trace: ") + 7, "%u lines", &lost), 1);
    assert_int_equal(lines - 1 + lost, 2000);
    assert_true(took_ns < 5 * SECOND);
}

static void a_node_ends_though_its_pipe_is_full(void **state)
{
    (void)state;
    struct host_trace trace;
    int pipes[2];
    assert_int_equal(pipe(pipes), 0);
    const int before = stderr_becomes(pipes[1]);
    host_trace_init(&trace, NULL, NULL);
    assert_int_equal(host_trace_start(&trace), 0);
    say_many(&trace, 250);
    const uint64_t began_ns = now_ns();
    host_trace_end(&trace);
    const uint64_t took_ns = now_ns() - began_ns;
    stderr_is_again(before);
    (void)close(pipes[0]);
    assert_true(took_ns < 10 * SECOND);
}

/* A pipe that was closed, and a full disk: neither a signal nor an end. */
static void lines_that_cannot_be_written_are_counted(void **state)
{
    (void)state;
    for (int way = 0; way < 2; way++) {
        struct host_trace trace;
        char text[4096] = "";
        int pipes[2], other[2];
        assert_int_equal(pipe(pipes), 0);
        assert_int_equal(pipe(other), 0);
        (void)close(pipes[0]);
        const int full = way == 0 ? pipes[1] : open("/dev/full", O_WRONLY);
        const int before = stderr_becomes(full);
        host_trace_init(&trace, NULL, NULL);
        assert_int_equal(host_trace_start(&trace), 0);
        host_trace(&trace, "one");
        host_trace(&trace, "another");
        (void)usleep(100000);
        (void)dup2(other[1], STDERR_FILENO); /* there is space again */
        (void)close(other[1]);
        host_trace(&trace, "third");
        host_trace_end(&trace);
        stderr_is_again(before);
        assert_true(read(other[0], text, sizeof text - 1) > 0);
        assert_non_null(strstr(text, "third\n"));
        assert_non_null(strstr(text, "2 lines before this one were dropped"));
        (void)close(other[0]);
        if (way == 1)
            (void)close(pipes[1]);
    }
}

/* ---- the audit log ---- */

static void count_request(void *count, const char *line)
{
    *(unsigned *)count += strcmp(line, "request") == 0;
}

static void only_unsigned_requests_are_logged_at_a_limited_rate(void **state)
{
    (void)state;
    static struct host_protect protect;
    static struct torc_node node;
    for (unsigned mode = SEAL_NONE; mode <= SEAL_ENCRYPT; mode++) {
        struct host_audit audit = {.node = &node};
        unsigned written = 0;
        protect.running.mode = (uint8_t)mode;
        node.protect = mode != SEAL_NONE ? &protect : NULL;
        host_trace_init(&node.trace, count_request, &written);
        for (unsigned i = 0; i < 3 * HOST_AUDIT_BURST; i++)
            host_audit_write(&audit, "request", i < 2 * HOST_AUDIT_BURST ? SECOND : 6 * SECOND);
        assert_int_equal(written, mode >= SEAL_SIGN ? 3 * HOST_AUDIT_BURST : HOST_AUDIT_BURST + 5);
    }
}

TEST_GROUP(host_trace)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_that_repeats_itself_is_counted_at_growing_intervals),
        cmocka_unit_test(the_state_that_came_last_is_written_last),
        cmocka_unit_test(the_end_of_a_fault_is_written_if_the_fault_was),
        cmocka_unit_test(a_line_that_comes_seldom_is_always_written),
        cmocka_unit_test(other_numbers_are_news_a_few_times),
        cmocka_unit_test(names_of_files_that_differ_in_a_hexadecimal_number_are_one_kind),
        cmocka_unit_test(too_many_kinds_at_once_are_counted),
        cmocka_unit_test(nobody_waits_for_a_pipe_that_is_not_read),
        cmocka_unit_test(a_node_ends_though_its_pipe_is_full),
        cmocka_unit_test(lines_that_cannot_be_written_are_counted),
        cmocka_unit_test(only_unsigned_requests_are_logged_at_a_limited_rate),
    };
    return GROUP_RUN(tests);
}
