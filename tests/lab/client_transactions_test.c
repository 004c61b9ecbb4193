/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc/actions.h and torc/tx.h against real nodes.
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

#include <torc/tx.h>

#define LONG_NS  30000000000ull
#define SHORT_NS 20000000ull

static struct torcd_cluster cluster;
static char seed[32];
static struct torc_client *client, *other;

static struct torc_client *connect_client(void)
{
    struct torc_client *made;
    assert_int_equal(torc_client_create(seed, NULL, &made, NULL, 0), 0);
    return made;
}

static int start(void **state)
{
    (void)state;
    torcd_cluster_make_shipped(&cluster);
    snprintf(seed, sizeof seed, "127.0.0.1:%u", cluster.port[0]);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        torcd_start(&cluster, node);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        assert_true(torcd_says(&cluster, node, ": serving\n"));
    client = connect_client();
    other = connect_client();
    return 0;
}

static int finish(void **state)
{
    (void)state;
    torc_client_close(client);
    torc_client_close(other);
    torcd_cluster_end(&cluster);
    return 0;
}

static void signal_nodes(int number)
{
    for (unsigned i = 0; i < TORCD_NODES; i++) {
        assert_int_equal(kill(cluster.pid[i], number), 0);
        if (number == SIGSTOP)
            assert_int_equal(waitpid(cluster.pid[i], NULL, WUNTRACED), cluster.pid[i]);
    }
}

static void put(const char *key, const char *value)
{
    assert_int_equal(torc_put(other, key, strlen(key), value, strlen(value), LONG_NS, NULL), 0);
}

/* Reads within the transaction, or without one by the other client. "-": there is no such key. */
static const char *get(struct torc_transaction *tx, const char *key)
{
    static char text[32];
    struct torc_result result;
    const int code = tx != NULL ? torc_tx_get(tx, key, strlen(key), text, 31, LONG_NS, &result)
                                : torc_get(other, key, strlen(key), text, 31, LONG_NS, &result);
    if (code == -TORC_ENOTFOUND)
        return "-";
    assert_int_equal(code, 0);
    text[result.value_bytes] = 0;
    return text;
}

static struct torc_transaction *begin(void)
{
    struct torc_transaction *tx;
    assert_int_equal(torc_tx_begin(client, &tx), 0);
    return tx;
}

static struct torc_list list_of(const struct torc_action *action, size_t count)
{
    return (struct torc_list){.action = action, .count = count, .timeout_ns = LONG_NS};
}

static void a_transaction_sees_its_writes_and_others_do_not(void **state)
{
    (void)state;
    struct torc_acted acted;
    put("a1", "10");
    put("a2", "x");
    struct torc_transaction *tx = begin();
    assert_int_equal(torc_tx_add(tx, "a1", 2, 5), 0);
    assert_int_equal(torc_tx_delete(tx, "a2", 2), 0);
    assert_int_equal(torc_tx_put(tx, "a3", 2, "new", 3), 0);
    assert_string_equal(get(tx, "a1"), "15");
    assert_string_equal(get(tx, "a2"), "-");
    assert_string_equal(get(tx, "a3"), "new");
    assert_string_equal(get(NULL, "a1"), "10");
    assert_int_equal(torc_tx_commit(tx, LONG_NS, &acted), 0);
    assert_int_equal(acted.count, 3);
    assert_int_equal(acted.done[0].number, 15);
    assert_string_equal(get(NULL, "a1"), "15");
    assert_string_equal(get(NULL, "a2"), "-");
    assert_string_equal(get(NULL, "a3"), "new");
    tx = begin();
    assert_int_equal(torc_tx_put(tx, "a3", 2, "lost", 4), 0);
    torc_tx_rollback(tx);
    assert_int_equal(torc_tx_commit(begin(), LONG_NS, &acted), 0);
    assert_string_equal(get(NULL, "a3"), "new");
}

static void a_key_that_was_read_must_not_change(void **state)
{
    (void)state;
    struct torc_acted acted;
    for (unsigned round = 0; round < 3; round++) { /* missing; present; only read */
        struct torc_transaction *tx = begin();
        (void)get(tx, "b1");
        (void)get(tx, "b2");
        if (round < 2)
            assert_int_equal(torc_tx_put(tx, "b3", 2, "x", 1), 0);
        put("b1", "changed");
        assert_int_equal(torc_tx_commit(tx, LONG_NS, &acted), -TORC_EREFUSED);
        assert_true(torc_tx_is_conflict(&acted));
    }
    struct torc_transaction *tx = begin();
    assert_int_equal(torc_tx_put(tx, "b3", 2, "x", 1), 0);
    assert_int_equal(torc_tx_add(tx, "b1", 2, 1), 0);
    assert_int_equal(torc_tx_commit(tx, LONG_NS, &acted), -TORC_EREFUSED);
    assert_false(torc_tx_is_conflict(&acted));
    assert_int_equal(acted.status, TORC_STATUS_NOT_A_NUMBER);
    assert_int_equal(acted.refused, 1);
    assert_string_equal(get(NULL, "b3"), "-");
}

/* The first run of the body meets a conflict. */
static int copy_key(struct torc_transaction *tx, void *context)
{
    const char *value = get(tx, "c1");
    const int code =
        strcmp(value, "stop") == 0 ? 7 : torc_tx_put(tx, "c2", 2, value, strlen(value));
    if (++*(unsigned *)context == 1)
        put("c1", code == 0 ? "stop" : "go");
    return code;
}

static void a_body_runs_again_after_a_conflict(void **state)
{
    (void)state;
    unsigned runs = 0;
    assert_int_equal(torc_tx_run(client, copy_key, &runs, LONG_NS, NULL), 7);
    assert_string_equal(get(NULL, "c2"), "-");
    runs = 0;
    assert_int_equal(torc_tx_run(client, copy_key, &runs, LONG_NS, NULL), 0);
    assert_int_equal(runs, 2);
    assert_string_equal(get(NULL, "c2"), "go");
}

static void a_refused_list_leaves_its_transaction_usable(void **state)
{
    (void)state;
    const struct torc_action action[] = {
        {.verb = TORC_DO_INSERT, .type = TORC_TYPE_LIST, .key = TORC_TEXT("d1"), .number = -1},
        {.verb = TORC_DO_PUT, .flags = TORC_IF_ABSENT | TORC_MUST, .key = TORC_TEXT("d2")}};
    const struct torc_list both = list_of(action, 2), first = list_of(action, 1);
    struct torc_acted acted;
    struct torc_transaction *tx = begin();
    assert_int_equal(torc_tx_act(tx, &both, &acted), 0);
    assert_int_equal(torc_tx_act(tx, &both, &acted), -TORC_EREFUSED);
    assert_int_equal(acted.refused, 1);
    assert_int_equal(torc_tx_act(tx, &first, &acted), 0);
    assert_int_equal(acted.done[0].number, 2);
    assert_int_equal(torc_tx_commit(tx, LONG_NS, &acted), 0);
    assert_int_equal(torc_act(other, &first, &acted), 0);
    assert_int_equal(acted.done[0].number, 3);
    /* What refused a list counts as read. */
    tx = begin();
    assert_int_equal(torc_tx_act(tx, &both, &acted), -TORC_EREFUSED);
    put("d2", "changed");
    assert_int_equal(torc_tx_commit(tx, LONG_NS, &acted), -TORC_EREFUSED);
    assert_true(torc_tx_is_conflict(&acted));
}

static void the_most_keys_fit_and_more_are_refused(void **state)
{
    (void)state;
    static char key[10 * TORC_LIST_KEYS_MAX][8];
    static struct torc_action action[10 * TORC_LIST_KEYS_MAX];
    struct torc_acted acted;
    struct torc_transaction *tx = begin();
    for (unsigned i = 0; i < 10 * TORC_LIST_KEYS_MAX; i++) {
        const size_t bytes = (size_t)snprintf(key[i], sizeof key[i], "e%u", i);
        action[i] = (struct torc_action){.verb = TORC_DO_GET, .key = {key[i], bytes}};
        assert_int_equal(
            torc_tx_add(tx, key[i], bytes, i), i < TORC_LIST_KEYS_MAX ? 0 : -TORC_ETOOBIG);
    }
    assert_int_equal(torc_tx_commit(tx, LONG_NS, NULL), 0);
    struct torc_list list = list_of(action, TORC_LIST_KEYS_MAX);
    assert_int_equal(torc_act(client, &list, &acted), 0);
    assert_memory_equal(acted.done[1023].value.data, "1023", 4);
    list.count++;
    assert_int_equal(torc_act(client, &list, &acted), -TORC_ETOOBIG);
    list.count = 10ul * TORC_LIST_KEYS_MAX;
    assert_int_equal(torc_act(client, &list, &acted), -TORC_ETOOBIG);
}

static void an_unknown_commit_is_settled(void **state)
{
    (void)state;
    const struct torc_action add = {.verb = TORC_DO_ADD, .key = TORC_TEXT("f1"), .number = 1};
    struct torc_list list = list_of(&add, 1);
    assert_int_equal(torc_act(client, &list, NULL), 0);
    list.timeout_ns = SHORT_NS;
    for (unsigned round = 0; round < 2; round++) {
        struct torc_transaction *tx = begin();
        assert_int_equal(torc_tx_queue(tx, &add, 1), 0);
        signal_nodes(SIGSTOP);
        if (round == 0)
            torc_tx_rollback(tx);
        assert_int_equal(
            round == 0 ? torc_act(client, &list, NULL) : torc_tx_commit(tx, SHORT_NS, NULL),
            -TORC_EUNKNOWN);
        assert_int_equal(torc_client_pending(client), 0);
        assert_int_equal(torc_settle(client, SHORT_NS, NULL), -TORC_EUNKNOWN);
        signal_nodes(SIGCONT);
        assert_int_equal(torc_settle(client, LONG_NS, NULL), 0);
    }
    assert_string_equal(get(NULL, "f1"), "3");
    /* Any other call gives the list up. */
    signal_nodes(SIGSTOP);
    assert_int_equal(torc_act(client, &list, NULL), -TORC_EUNKNOWN);
    signal_nodes(SIGCONT);
    assert_int_equal(torc_put(client, "f2", 2, "", 0, LONG_NS, NULL), 0);
    assert_int_equal(torc_settle(client, LONG_NS, NULL), -TORC_EINVAL);
}

/* Pops a value of so many bytes while the nodes are stopped, so that the outcome is unknown. */
static void pop_in_vain(size_t bytes)
{
    static char value[100000];
    const struct torc_action pop[] = {{.verb = TORC_DO_GET, .key = TORC_TEXT("h1")},
        {.verb = TORC_DO_DELETE, .key = TORC_TEXT("h1")}};
    struct torc_list list = list_of(pop, 2);
    assert_int_equal(torc_put(client, "h1", 2, value, bytes, LONG_NS, NULL), 0);
    signal_nodes(SIGSTOP);
    list.timeout_ns = SHORT_NS;
    assert_int_equal(torc_act(client, &list, NULL), -TORC_EUNKNOWN);
    signal_nodes(SIGCONT);
}

static void a_list_is_settled_although_its_results_are_gone(void **state)
{
    (void)state;
    static char value[TORC_VALUE_BYTES_MAX - 1000];
    const struct torc_action action[] = {{.verb = TORC_DO_GET, .key = TORC_TEXT("h1")},
        {.verb = TORC_DO_EXPIRE, .key = TORC_TEXT("h1")}};
    const struct torc_list list = list_of(action, 2);
    pop_in_vain(3000); /* within the room that a first attempt reserves */
    sleep(4);          /* until that reservation has ended */
    assert_int_equal(torc_put(other, "h1", 2, value, sizeof value, LONG_NS, NULL), 0);
    for (unsigned i = 0; i < 20; i++) /* more results than a worker keeps */
        assert_int_equal(torc_act(other, &list, NULL), 0);
    assert_int_equal(torc_settle(client, LONG_NS, NULL), 0);
}

static void a_pop_without_room_for_its_result_is_settled_as_refused(void **state)
{
    (void)state;
    pop_in_vain(100000);
    assert_int_equal(torc_settle(client, LONG_NS, NULL), -TORC_EREFUSED);
    assert_int_equal(torc_delete(client, "h1", 2, LONG_NS, NULL), 0); /* it is still there */
}

/* The linker calls this for malloc. It fails for blocks of exactly that size. */
static size_t refused_bytes;
void *refusing_malloc(size_t bytes) __asm__("__wrap_malloc");
void *real_malloc(size_t bytes) __asm__("__real_malloc");
__attribute__((used)) void *refusing_malloc(size_t bytes)
{
    return refused_bytes != 0 && bytes == refused_bytes ? NULL : real_malloc(bytes);
}

static void results_without_memory_tell_whether_the_list_took_effect(void **state)
{
    (void)state;
    const struct torc_action action[] = {{.verb = TORC_DO_GET, .key = TORC_TEXT("i1")},
        {.verb = TORC_DO_DELETE, .key = TORC_TEXT("i1")}};
    const struct torc_action reads[] = {action[0], {.verb = TORC_DO_GET, .key = TORC_TEXT("i2")}};
    const struct torc_list reading = list_of(reads, 2);
    struct torc_list list = list_of(action, 2);
    struct torc_acted acted;
    struct torc_transaction *tx = begin();
    put("i1", "seven b");
    refused_bytes = 2 * sizeof(struct torc_done) + 7;
    assert_int_equal(torc_act(client, &reading, &acted), -TORC_ENOMEM);
    assert_int_equal(torc_tx_act(tx, &reading, &acted), -TORC_ENOMEM);
    torc_tx_rollback(tx);
    list.flags = TORC_LIST_TRY;
    assert_int_equal(torc_act(client, &list, &acted), -TORC_ENOMEM);
    assert_int_equal(acted.outcome, TORC_REFUSED);
    assert_string_equal(get(NULL, "i1"), "seven b");
    list.flags = 0;
    assert_int_equal(torc_act(client, &list, &acted), -TORC_EUNKNOWN);
    assert_int_equal(acted.status, TORC_STATUS_TOO_OLD);
    refused_bytes = 0;
    assert_string_equal(get(NULL, "i1"), "-");
}

static void count_done(void *context, const struct torc_acted *acted)
{
    *(unsigned *)context += acted->outcome == TORC_DONE;
}

static void many_commits_are_in_flight_and_a_close_frees_their_keys(void **state)
{
    (void)state;
    unsigned done = 0;
    for (unsigned i = 0; i < 20; i++) {
        struct torc_transaction *tx = begin();
        for (char key[] = "g0"; key[1] < '6'; key[1]++)
            assert_int_equal(torc_tx_add(tx, key, 2, 1), 0);
        assert_int_equal(torc_client_tx_commit(tx, LONG_NS, count_done, &done), 0);
    }
    while (torc_client_pending(client) > 0)
        assert_true(torc_client_poll(client, LONG_NS) >= 0);
    torc_client_close(client);
    client = connect_client();
    assert_int_equal(done, 20);
    for (char key[] = "g0"; key[1] < '6'; key[1]++)
        assert_string_equal(get(NULL, key), "20");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transaction_sees_its_writes_and_others_do_not),
        cmocka_unit_test(a_key_that_was_read_must_not_change),
        cmocka_unit_test(a_body_runs_again_after_a_conflict),
        cmocka_unit_test(a_refused_list_leaves_its_transaction_usable),
        cmocka_unit_test(the_most_keys_fit_and_more_are_refused),
        cmocka_unit_test(many_commits_are_in_flight_and_a_close_frees_their_keys),
        cmocka_unit_test(an_unknown_commit_is_settled),
        cmocka_unit_test(a_list_is_settled_although_its_results_are_gone),
        cmocka_unit_test(a_pop_without_room_for_its_result_is_settled_as_refused),
        cmocka_unit_test(results_without_memory_tell_whether_the_list_took_effect),
    };
    return cmocka_run_group_tests(tests, start, finish);
}
