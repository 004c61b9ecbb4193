/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A key file beside the configuration of real nodes, which changes while a client writes.
 */
#include "tests/lab/torcd_process.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include <torc/account.h>

#define SECOND 1000000000ull
#define ONE    "1111111111111111111111111111111111111111111111111111111111111111"
#define TWO    "2222222222222222222222222222222222222222222222222222222222222222"

static const char *keys_path(const struct torcd_cluster *cluster)
{
    static char path[128];
    snprintf(path, sizeof path, "%s/keys", cluster->folder);
    return path;
}

/* In place of the former file at once: nobody reads half of it. */
static void write_keys(const struct torcd_cluster *cluster, const char *text, mode_t mode)
{
    char temporary[160];
    snprintf(temporary, sizeof temporary, "%s.new", keys_path(cluster));
    const int file = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_true(file >= 0);
    assert_int_equal(write(file, text, strlen(text)), strlen(text));
    assert_int_equal(fchmod(file, mode), 0);
    close(file);
    assert_int_equal(rename(temporary, keys_path(cluster)), 0);
}

static struct torc_client *connect_with(const struct torcd_cluster *cluster, const char *keys)
{
    const struct torc_client_options options = {.keys = keys};
    struct torc_client *client = NULL;
    char seed[32], error[400] = "";
    snprintf(seed, sizeof seed, "127.0.0.1:%u", cluster->port[0]);
    if (torc_client_create(seed, &options, &client, error, sizeof error) != 0)
        fail_msg("%s", error);
    return client;
}

/* Writes until all nodes have said so. */
static void write_until(
    const struct torcd_cluster *cluster, struct torc_client *client, const char *said)
{
    for (unsigned node = 1; node <= TORCD_NODES; node++) {
        for (unsigned i = 0; i < 200; i++) {
            char key[16];
            const int bytes = snprintf(key, sizeof key, "key-%u", i);
            struct torc_result result = {0};
            const int status = torc_put(client, key, (size_t)bytes, said, 8, 5 * SECOND, &result);
            if (status != 0)
                fail_msg("%s: %s, %s", said, torc_strerror(status),
                    torc_status_text((int)result.status));
        }
        assert_true(torcd_says(cluster, node, said));
    }
}

static void start_all(struct torcd_cluster *cluster)
{
    torcd_cluster_make(cluster, 2, 0, "");
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        torcd_start(cluster, node);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        assert_true(torcd_says(cluster, node, ": serving\n"));
}

static void end_all(struct torcd_cluster *cluster)
{
    unlink(keys_path(cluster));
    torcd_cluster_end(cluster);
}

static void test_nodes_that_run_get_signatures_and_another_key_and_none(void **state)
{
    struct torcd_cluster cluster;
    (void)state;
    start_all(&cluster);
    write_keys(&cluster, "protect: offer\nkey 1 " ONE "\n", 0600);
    struct torc_client *client = connect_with(&cluster, keys_path(&cluster));
    write_until(&cluster, client, ": protect: offer, key 1");
    write_keys(&cluster, "protect: sign\nkey 1 " ONE "\n", 0600);
    write_until(&cluster, client, ": protect: sign, key 1");
    write_keys(&cluster, "protect: encrypt\nkey 1 " ONE "\nkey 2 " TWO "\n", 0600);
    write_until(&cluster, client, ": protect: encrypt, key 2");
    write_keys(&cluster, "protect: encrypt\nkey 2 " TWO "\n", 0600);
    write_until(&cluster, client, ": protect: encrypt, key 2 (");
    write_keys(&cluster, "protect: offer\nkey 2 " TWO "\n", 0600);
    write_until(&cluster, client, ": protect: offer, key 2");
    torc_client_close(client);
    write_keys(&cluster, "protect: none\n", 0600);
    client = connect_with(&cluster, "");
    write_until(&cluster, client, ": protect: none\n");
    torc_client_close(client);
    end_all(&cluster);
}

static void test_a_client_without_the_key_hears_why(void **state)
{
    struct torcd_cluster cluster;
    struct torc_ring_info info;
    (void)state;
    start_all(&cluster);
    write_keys(&cluster, "protect: sign\nkey 1 " ONE "\n", 0600);
    for (unsigned node = 1; node <= TORCD_NODES; node++)
        assert_true(torcd_says(&cluster, node, ": protect: sign, key 1"));
    struct torc_client *client = connect_with(&cluster, "");
    assert_int_not_equal(torc_client_ring(client, SECOND, &info), 0);
    assert_non_null(strstr(torc_client_trouble(client), "accepts only signed packets"));
    torc_client_close(client);
    end_all(&cluster);
}

static struct torc_client *connect_as(
    const struct torcd_cluster *cluster, const char *name, const char *secret)
{
    const struct torc_client_options options = {.account = name, .secret = secret};
    struct torc_client *client = NULL;
    char seed[32];
    snprintf(seed, sizeof seed, "127.0.0.1:%u", cluster->port[0]);
    assert_int_equal(torc_client_create(seed, &options, &client, NULL, 0), 0);
    return client;
}

static enum torc_status put(struct torc_client *client, const char *key)
{
    static const char value[5000];
    struct torc_result result;
    (void)torc_put(client, key, strlen(key), value, sizeof value, 10 * SECOND, &result);
    return result.status;
}

static void test_an_account_is_added_used_renewed_and_removed(void **state)
{
    const struct torc_account wanted = {
        .name = "shop", .rights = TORC_RIGHT_WRITE, .prefixes = 1, .prefix = {{5, "shop/"}}};
    char secret[TORC_ACCOUNT_SECRET_BYTES], renewed[TORC_ACCOUNT_SECRET_BYTES];
    struct torcd_cluster cluster;
    struct torc_changed changed;
    struct torc_account account;
    (void)state;
    start_all(&cluster);
    write_keys(&cluster, "protect: encrypt\nkey 1 " ONE "\n", 0600);
    struct torc_client *owner = connect_with(&cluster, keys_path(&cluster));
    write_until(&cluster, owner, ": protect: encrypt, key 1");
    assert_int_equal(torc_client_account(owner, SECOND, NULL), -TORC_ENOTFOUND);
    assert_int_equal(
        torc_client_account_change(owner, TORC_ACCOUNT_ADD, &wanted, 10 * SECOND, secret, &changed),
        0);
    struct torc_client *shop = connect_as(&cluster, "shop", secret);
    assert_int_equal(torc_client_account(shop, 0, &account), -TORC_EAGAIN);
    assert_int_equal(torc_client_account(shop, 10 * SECOND, &account), 0);
    assert_memory_equal(account.prefix, wanted.prefix, sizeof wanted.prefix);
    assert_int_equal(put(shop, "shop/a"), TORC_STATUS_OK);
    assert_int_equal(put(shop, "shop"), TORC_STATUS_FORBIDDEN);
    assert_int_equal(torc_client_stats(shop, 1, 10 * SECOND, renewed, sizeof renewed), -TORC_EPERM);
    assert_int_equal(
        torc_client_account_change(shop, TORC_ACCOUNT_REMOVE, &wanted, SECOND, NULL, &changed),
        -TORC_EPERM);
    struct torc_client *misnamed = connect_as(&cluster, "shoq", secret);
    assert_int_equal(torc_client_account(misnamed, 10 * SECOND, NULL), -TORC_EPERM);
    assert_non_null(strstr(torc_client_trouble(misnamed), "the name or secret is wrong"));
    assert_true(torcd_says(&cluster, 1, "account: refused_secret"));
    torc_client_close(misnamed);

    assert_int_equal(torc_client_account_change(
                         owner, TORC_ACCOUNT_RENEW, &wanted, 10 * SECOND, renewed, &changed),
        0);
    assert_int_equal(put(shop, "shop/a"), TORC_STATUS_DENIED);
    torc_client_close(shop);
    shop = connect_as(&cluster, "shop", renewed);
    assert_int_equal(put(shop, "shop/a"), TORC_STATUS_OK);
    assert_int_equal(torc_client_accounts(owner, 10 * SECOND, &account, 1), 1);
    assert_int_equal(account.renewals, 1);
    assert_int_equal(torc_client_account_change(
                         owner, TORC_ACCOUNT_REMOVE, &wanted, 10 * SECOND, NULL, &changed),
        0);
    assert_int_equal(put(shop, "shop/a"), TORC_STATUS_DENIED);
    assert_non_null(strstr(torc_client_trouble(shop), "no such account"));
    assert_int_equal(torc_client_accounts(owner, 10 * SECOND, NULL, 0), 0);
    torc_client_close(shop);
    torc_client_close(owner);
    end_all(&cluster);
}

/* Protection neither falls by accident, nor does a node begin without what it was to have. */
static void test_a_file_that_is_not_safe_changes_nothing_and_starts_nothing(void **state)
{
    struct torcd_cluster cluster;
    char text[2048];
    (void)state;
    start_all(&cluster);
    write_keys(&cluster, "protect: sign\nkey 1 " ONE "\n", 0600);
    struct torc_client *client = connect_with(&cluster, keys_path(&cluster));
    write_until(&cluster, client, ": protect: sign, key 1");
    write_keys(&cluster, "protect: none\n", 0644);
    write_until(&cluster, client, "chmod 600");
    const char *const again[] = {torcd_config(&cluster, 1), NULL};
    assert_int_equal(torcd_run(again, text, sizeof text), 1);
    assert_non_null(strstr(text, "other users can read or change the keys"));
    unlink(keys_path(&cluster));
    write_until(&cluster, client, "the node keeps its former keys and protect: sign, key 1");
    torc_client_close(client);
    end_all(&cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_that_run_get_signatures_and_another_key_and_none),
        cmocka_unit_test(test_a_client_without_the_key_hears_why),
        cmocka_unit_test(test_an_account_is_added_used_renewed_and_removed),
        cmocka_unit_test(test_a_file_that_is_not_safe_changes_nothing_and_starts_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
