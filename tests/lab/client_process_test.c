/* SPDX-License-Identifier: BSD-3-Clause
 *
 * libtorc inside a program, against real nodes.
 */
#include "tests/lab/torcd_process.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include <torc/client.h>

#define SECOND   1000000000ull
#define SHORT_NS (SECOND / 50)
#define LONG_NS  (30 * SECOND)

static struct torcd_cluster cluster;
static char seed[32];

static int start_nodes(void **state)
{
    (void)state;
    torcd_cluster_make(&cluster, 1, 0, "");
    snprintf(seed, sizeof seed, "127.0.0.1:%u", cluster.port[0]);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        torcd_start(&cluster, node);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        assert_true(torcd_says(&cluster, node, ": serving\n"));
    return 0;
}

static int end_nodes(void **state)
{
    (void)state;
    torcd_cluster_end(&cluster);
    return 0;
}

static void pause_nodes(void)
{
    for (unsigned i = 0; i < TORCD_NODES; i++) {
        assert_int_equal(kill(cluster.pid[i], SIGSTOP), 0);
        assert_int_equal(waitpid(cluster.pid[i], NULL, WUNTRACED), cluster.pid[i]);
    }
}

static void resume_nodes(void)
{
    for (unsigned i = 0; i < TORCD_NODES; i++)
        assert_int_equal(kill(cluster.pid[i], SIGCONT), 0);
}

static int64_t add(struct torc_client *client, const char *key, int64_t number)
{
    int64_t sum;
    assert_int_equal(torc_add(client, key, strlen(key), number, LONG_NS, &sum, NULL), 0);
    return sum;
}

/* A client that has a session for the key, whose number is 1. */
static struct torc_client *client_with(const char *key, uint32_t requests)
{
    const struct torc_client_options options = {.requests = requests};
    struct torc_client *client;
    assert_int_equal(torc_client_create(seed, &options, &client, NULL, 0), 0);
    assert_int_equal(add(client, key, 1), 1);
    return client;
}

/* ---- unknown writes ---- */

static void a_waiting_write_is_settled_with_its_result(void **state)
{
    (void)state;
    char key[] = "a";
    struct torc_client *client = client_with(key, 1);
    struct torc_result result;
    assert_int_equal(torc_settle(client, LONG_NS, NULL), -TORC_EINVAL);
    pause_nodes();
    assert_int_equal(torc_add(client, key, 1, 1, SHORT_NS, NULL, NULL), -TORC_EUNKNOWN);
    key[0] = 'x'; /* the client has a copy */
    assert_int_equal(torc_client_pending(client), 0);
    assert_int_equal(torc_settle(client, SHORT_NS, NULL), -TORC_EUNKNOWN);
    resume_nodes();
    assert_int_equal(torc_settle(client, LONG_NS, &result), 0);
    assert_int_equal(torc_result_number(&result), 2);
    assert_int_equal(torc_settle(client, LONG_NS, NULL), -TORC_EINVAL);
    assert_int_equal(add(client, "a", 1), 3);
    torc_client_close(client);
}

static void another_call_gives_an_unknown_write_up(void **state)
{
    (void)state;
    for (uint32_t requests = 1; requests <= 2; requests++) {
        const char *key = requests == 1 ? "b" : "c";
        struct torc_client *client = client_with(key, requests);
        pause_nodes();
        assert_int_equal(torc_put(client, key, 1, "5", 1, SHORT_NS, NULL), -TORC_EUNKNOWN);
        assert_int_equal(torc_get(client, key, 1, NULL, 0, SHORT_NS, NULL), -TORC_EUNKNOWN);
        assert_int_equal(torc_settle(client, LONG_NS, NULL), -TORC_EINVAL);
        assert_int_equal(torc_put(client, key, 1, "6", 1, SHORT_NS, NULL), -TORC_EUNKNOWN);
        torc_client_close(client);
        resume_nodes();
    }
}

struct settling {
    struct torc_client *client;
    unsigned unknowns;
    int64_t sum;
};

static void settle_until_known(void *context, const struct torc_called *called)
{
    struct settling *write = context;
    const bool is_unknown = called->result.outcome == TORC_OUTCOME_UNKNOWN;
    assert_int_equal(torc_client_settle(write->client, SHORT_NS), is_unknown ? 0 : -TORC_EINVAL);
    write->unknowns += is_unknown;
    write->sum = called->number;
}

static void a_callback_settles_its_write(void **state)
{
    (void)state;
    struct settling write = {.client = client_with("d", 2)};
    const struct torc_call call = {.operation = TORC_OPERATION_ADD,
        .key = "d",
        .key_bytes = 1,
        .argument = 1,
        .timeout_ns = SHORT_NS};
    pause_nodes();
    assert_int_equal(torc_client_call(write.client, &call, settle_until_known, &write), 0);
    while (write.unknowns < 2)
        torc_client_poll(write.client, LONG_NS);
    resume_nodes();
    while (torc_client_pending(write.client) > 0)
        torc_client_poll(write.client, LONG_NS);
    assert_int_equal(write.sum, 2);
    assert_int_equal(add(write.client, "d", 1), 3);
    torc_client_close(write.client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_waiting_write_is_settled_with_its_result),
        cmocka_unit_test(another_call_gives_an_unknown_write_up),
        cmocka_unit_test(a_callback_settles_its_write),
    };
    return cmocka_run_group_tests(tests, start_nodes, end_nodes);
}
