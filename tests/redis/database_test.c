/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands about whole databases: SELECT, FLUSHDB, FLUSHALL, RANDOMKEY.
 */
#include "tests/redis/table.h"

static void fill(struct table *table, unsigned keys)
{
    char request[64];
    for (unsigned i = 0; i < keys; i++) {
        snprintf(request, sizeof request, "SET key:%u v\r\n", i);
        check(table, request, "+OK\r\n");
    }
}

/* Clients connect as soon as the door listens, which is before it has a ring. */
static void test_select_waits_for_the_first_ring(void **state)
{
    (void)state;
    struct table *table = lay();
    played_ring(false);
    check(table, "SELECT 1\r\n", "-LOADING torc is not reached yet\r\n");
    say(table, "SELECT 1\r\nCONFIG GET maxmemory-policy\r\n");
    table->door.now_ns += DOOR_ANSWER_NS / 2;
    door_step(&table->door);
    played_ring(true);
    check(table, "", "+OK\r\n*2\r\n$16\r\nmaxmemory-policy\r\n$11\r\nallkeys-lru\r\n");
    clear(table);
}

static void test_flush_empties_its_databases_and_no_other(void **state)
{
    (void)state;
    struct table *table = lay();
    fill(table, 500);
    check(table, "FLUSHALL\r\nDBSIZE\r\n",
        "-ERR torc-redis empties databases only with the setting \"flush: true\"\r\n:500\r\n");
    table->settings.may_flush = true;
    check(table, "FLUSHDB NOW\r\nSELECT 1\r\n", "-ERR syntax error\r\n+OK\r\n");
    fill(table, 300);
    played_limit(7);
    check(table, "FLUSHDB ASYNC\r\nDBSIZE\r\n", "+OK\r\n:0\r\n");
    check(table, "SET k v\r\nSELECT 0\r\nDBSIZE\r\n", "+OK\r\n+OK\r\n:500\r\n");
    check(table, "FLUSHALL\r\nDBSIZE\r\nSELECT 1\r\nDBSIZE\r\n", "+OK\r\n:0\r\n+OK\r\n:0\r\n");
    clear(table);
}

static void test_a_flush_that_fails_says_so(void **state)
{
    (void)state;
    struct table *table = lay();
    table->settings.may_flush = true;
    fill(table, 500);
    say(table, "FLUSHDB\r\n");
    played_step(false); /* the first piece is listed */
    played_trouble(TORC_REFUSED, TORC_STATUS_TOO_FEW, 1);
    table->bytes = 0;
    settle(table);
    assert_memory_equal(table->said, "-NOREPLICAS a partition: ", 25);
    say(table, "FLUSHDB\r\n");
    table->door.now_ns += DOOR_ANSWER_NS;
    check(table, "",
        "-ERR torc-redis deletes keys for about a second, and some are left: send the command "
        "again, or use torc delete --prefix\r\n");
    clear(table);
}

static void test_randomkey_finds_each_key(void **state)
{
    (void)state;
    struct table *table = lay();
    unsigned seen = 0;
    check(table, "RANDOMKEY\r\n", "$-1\r\n");
    fill(table, 1);
    for (unsigned i = 0; i < 20; i++) /* also from a cursor behind it */
        check(table, "RANDOMKEY\r\n", "$5\r\nkey:0\r\n");
    fill(table, 4);
    for (unsigned i = 0; i < 500; i++) {
        table->bytes = 0;
        say(table, "RANDOMKEY\r\n");
        settle(table);
        assert_int_equal(table->bytes, 11);
        seen |= 1u << (table->said[8] - '0');
    }
    assert_int_equal(seen, 15);
    clear(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_select_waits_for_the_first_ring),
        cmocka_unit_test(test_flush_empties_its_databases_and_no_other),
        cmocka_unit_test(test_a_flush_that_fails_says_so),
        cmocka_unit_test(test_randomkey_finds_each_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
