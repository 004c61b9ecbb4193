/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The calls of torc/watch.h that wait, and watches in the child of a fork, against real nodes.
 */
#include "tests/lab/torcd_process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include <torc/watch.h>

#define LONG_NS  30000000000ull
#define SHORT_NS 20000000ull

static struct torcd_cluster cluster;
static struct torc_client *client;

static const struct torc_watch news = {
    .key = TORC_TEXT("news"), .flags = TORC_WATCH_MESSAGES, .timeout_ns = LONG_NS};
static const struct torc_action message = {
    .verb = TORC_DO_PUBLISH, .key = TORC_TEXT("news"), .value = TORC_TEXT("hello")};
static const struct torc_list publishing = {.action = &message, .count = 1, .timeout_ns = LONG_NS};

static int start(void **state)
{
    char seed[32];
    (void)state;
    torcd_cluster_make_shipped(&cluster);
    snprintf(seed, sizeof seed, "127.0.0.1:%u", cluster.port[0]);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        torcd_start(&cluster, node);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        assert_true(torcd_says(&cluster, node, ": serving\n"));
    assert_int_equal(torc_client_create(seed, NULL, &client, NULL, 0), 0);
    assert_int_equal(torc_act(client, &publishing, &(struct torc_acted){0}), 0);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    torc_client_close(client);
    torcd_cluster_end(&cluster);
    return 0;
}

static void succeeds(pid_t child)
{
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void a_wait_ends_with_a_change_or_its_timeout(void **state)
{
    (void)state;
    struct torc_wait wait = {.key = TORC_TEXT("k"), .timeout_ns = SHORT_NS};
    struct torc_result waited, got;
    char value[1];
    assert_int_equal(torc_wait(client, &wait, NULL), -TORC_ETIMEDOUT);
    const pid_t child = fork();
    if (child == 0) {
        usleep(SHORT_NS / 1000);
        _exit(torc_put(client, "k", 1, "v", 1, LONG_NS, NULL) != 0);
    }
    wait.timeout_ns = LONG_NS;
    assert_int_equal(torc_wait(client, &wait, &waited), 0);
    succeeds(child);
    assert_int_equal(torc_get(client, "k", 1, value, 1, LONG_NS, &got), 0);
    assert_int_equal(waited.status, TORC_STATUS_OK);
    assert_int_equal(waited.version, got.version);

    wait =
        (struct torc_wait){.key = TORC_TEXT("gone"), .version = got.version, .timeout_ns = LONG_NS};
    assert_int_equal(torc_wait(client, &wait, &waited), 0);
    assert_int_equal(waited.status, TORC_STATUS_NOT_FOUND);
    wait.bucket = 77;
    assert_int_equal(torc_wait(client, &wait, &waited), -TORC_EREFUSED);
    assert_int_equal(waited.status, TORC_STATUS_NO_BUCKET);
    wait.key.bytes = 0;
    assert_int_equal(torc_wait(client, &wait, NULL), -TORC_EINVAL);
}

static void ignore(void *context, const struct torc_acted *acted)
{
    (void)context, (void)acted;
}

/* Publishes when the watch is ready, and ends it at the message. */
static bool hear_itself(void *context, struct torc_watcher *watcher, const struct torc_event *event)
{
    (void)watcher;
    *(enum torc_event_kind *)context = event->kind;
    return event->kind == TORC_EVENT_READY &&
           torc_client_act(client, &publishing, ignore, NULL) == 0;
}

static void a_watch_waits_until_its_callback_ends_it(void **state)
{
    (void)state;
    enum torc_event_kind last;
    assert_int_equal(torc_watch(client, &news, hear_itself, &last), 0);
    assert_int_equal(last, TORC_EVENT_MESSAGE);
    const struct torc_watch changes = {.key = news.key, .timeout_ns = LONG_NS};
    assert_int_equal(
        torc_watch(client, &changes, hear_itself, &last), -TORC_EREFUSED); /* no feed */
    assert_int_equal(last, TORC_EVENT_END);
}

static bool count(void *context, struct torc_watcher *watcher, const struct torc_event *event)
{
    (void)watcher;
    ++*(unsigned *)context;
    return event->kind != TORC_EVENT_END;
}

static void the_child_of_a_fork_gets_only_events_of_its_own_watches(void **state)
{
    (void)state;
    struct torc_watcher *watcher;
    enum torc_event_kind last;
    unsigned events = 0;
    assert_int_equal(torc_client_watch(client, &news, count, &events, &watcher), 0);
    while (events == 0)
        torc_client_poll(client, SHORT_NS);
    const pid_t child = fork();
    if (child == 0) {
        const int code = torc_watch(client, &news, hear_itself, &last);
        torc_client_close(client);
        _exit(code != 0 || last != TORC_EVENT_MESSAGE || events != 1);
    }
    succeeds(child);
    while (events == 1)
        torc_client_poll(client, SHORT_NS);
    assert_int_equal(events, 2);
    torc_watcher_close(watcher);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wait_ends_with_a_change_or_its_timeout),
        cmocka_unit_test(a_watch_waits_until_its_callback_ends_it),
        cmocka_unit_test(the_child_of_a_fork_gets_only_events_of_its_own_watches),
    };
    return cmocka_run_group_tests(tests, start, finish);
}
