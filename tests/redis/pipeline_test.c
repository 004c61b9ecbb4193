/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients that send much before they read.
 */
#include "tests/redis/table.h"

#define VALUE_BYTES 100000u

static struct table *lay_with_value(uint64_t memory)
{
    static char value[VALUE_BYTES];
    struct table *table = lay_with(DOOR_ORDER_CONNECTION, "", memory);
    memset(value, 'x', sizeof value);
    say(table, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\n");
    say_bytes(table, value, sizeof value, SIZE_MAX);
    check(table, "\r\n", "+OK\r\n");
    return table;
}

static void let_calls_end(void)
{
    while (played_step(false) != 0)
        continue;
}

/* Sends without reading. False: the door takes no more, and never will unless the client reads. */
static bool push(struct table *table, const char *text)
{
    for (size_t left = strlen(text), space; left != 0; text += space, left -= space) {
        if (!connection_wants_bytes(table->connection))
            let_calls_end();
        uint8_t *to = connection_space(table->connection, &space);
        if (to == NULL)
            return false;
        space = space < left ? space : left;
        memcpy(to, text, space);
        connection_received(table->connection, space);
    }
    return true;
}

/* The next answer has so many bytes, and begins like this. */
static void take(struct table *table, const char *start, size_t bytes)
{
    struct connection *connection = table->connection;
    let_calls_end();
    assert_true(connection->out.used - connection->sent >= bytes);
    assert_memory_equal(connection->out.bytes + connection->sent, start, strlen(start));
    connection_taken(connection, bytes);
}

/* 30 MB of answers pass through 24 MiB of memory. The client has finished before it reads. */
static void test_a_pipeline_may_be_sent_whole(void **state)
{
    (void)state;
    char line[1100];
    struct table *table = lay_with_value(24 << 20);
    for (unsigned i = 0; i < 300; i++) {
        snprintf(line, sizeof line, "GET k\r\nECHO %-1000u\r\nINCR n\r\n", i);
        assert_true(push(table, line));
    }
    assert_true(table->connection->backlog.bytes > 200000);
    connection_finish(table->connection);
    for (unsigned i = 0; i < 300; i++) {
        assert_false(connection_is_over(table->connection));
        take(table, "$100000\r\nx", VALUE_BYTES + 11);
        int bytes = snprintf(line, sizeof line, "$%d\r\n%u\r\n", 1 + (i > 9) + (i > 99), i);
        take(table, line, (size_t)bytes);
        bytes = snprintf(line, sizeof line, ":%u\r\n", i + 1);
        take(table, line, (size_t)bytes);
    }
    clear(table);
}

/* Once it is gone, so is all that it held, also where memory was too short for its answers. */
static void test_a_client_that_never_reads_leaves_half_of_the_memory(void **state)
{
    (void)state;
    static char request[16000];
    snprintf(request, sizeof request, "GET k%15000s\r\n", "");
    for (uint64_t memory = 1 << 20; memory <= 32 << 20; memory *= 32) {
        struct table *table = lay_with_value(memory);
        while (push(table, request))
            continue;
        const uint64_t used_max = memory > 2 * CONNECTION_ANSWERS_MAX ? memory / 2 : memory;
        assert_in_range(table->door.budget.used, memory / 2, used_max + (1 << 17));
        connection_lose(table->connection);
        let_calls_end();
        assert_true(connection_is_over(table->connection));
        clear(table);
    }
}

static void test_nothing_runs_behind_a_quit(void **state)
{
    (void)state;
    static const char *const requests[] = {"QUIT\r\nDEL k\r\n",
        "GET l\r\nSET l 1\r\nQUIT\r\nDEL k\r\n", "MULTI\r\nDEL k\r\nQUIT\r\nEXEC\r\n"};
    static const char *const answers[] = {
        "+OK\r\n", "$-1\r\n+OK\r\n+OK\r\n", "+OK\r\n+QUEUED\r\n+OK\r\n"};
    struct table *table = lay_with_value(16 << 20);
    struct connection *other = table->connection;
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        table->connection = connection_open(&table->door, NULL);
        assert_true(push(table, requests[i]));
        let_calls_end();
        assert_true(push(table, "DEL k\r\n")); /* the client may have to finish before it reads */
        check(table, "", answers[i]);
        assert_true(connection_is_over(table->connection));
        untouch(table);
        connection_close(table->connection);
    }
    table->connection = other;
    check(table, "EXISTS k\r\n", ":1\r\n");
    clear(table);
}

/* Two calls that are under way together may read in either order. */
static void test_no_read_overtakes_an_earlier_one(void **state)
{
    (void)state;
    static const struct {
        enum door_order order;
        const char *requests;
        uint32_t calls[3]; /* under way in each round trip */
    } cases[] = {{DOOR_ORDER_CONNECTION, "GET a\r\nGET b\r\n", {1, 1, 0}},
        {DOOR_ORDER_CONNECTION, "GET a\r\nGET b\r\nGET a\r\nGET c\r\n", {1, 0, 0}},
        {DOOR_ORDER_KEY, "GET a\r\nGET b\r\nGET a\r\n", {2, 1, 0}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct table *table = lay_with(cases[i].order, "", 16 << 20);
        assert_true(push(table, cases[i].requests));
        assert_int_equal(table->door.writers, 0);
        for (size_t round = 0; round < 3; round++)
            assert_int_equal(played_step(true), cases[i].calls[round]);
        check_start(table, "", "$-1\r\n$-1\r\n");
        clear(table);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_read_overtakes_an_earlier_one),
        cmocka_unit_test(test_a_pipeline_may_be_sent_whole),
        cmocka_unit_test(test_a_client_that_never_reads_leaves_half_of_the_memory),
        cmocka_unit_test(test_nothing_runs_behind_a_quit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
