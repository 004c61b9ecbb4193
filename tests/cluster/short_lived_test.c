/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Programs that open a client, write one key and close the client, 2,000 times per second. All use
 * one account and one partition, which is the worst case for the tables of senders and of sessions.
 * Meanwhile the world replays their packets, and checks that none counts twice.
 *
 * With the argument "full", the nodes have the tables of torcd, and the run lasts until their
 * records are being reused. Otherwise it lasts half a second, with a cache that is soon full.
 */
#include <string.h>

#include "drivers/keys/seal.h"
#include "engine/client/client.h"
#include "engine/cluster/state_internal.h"
#include "engine/control/control.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/pages.h"
#include "tests/harness/world_seal.h"

#define MS     UINT64_C(1000000)
#define SECOND (1000 * MS)
#define RATE   2000u

static bool is_full_size;

struct visitor {
    struct site *site;
    struct client_core *core; /* NULL: it has left */
    size_t bytes;
    uint64_t begun_ns;
    bool has_ended;
};

struct site {
    struct world *world;
    struct account account;
    struct visitor visitor[WORLD_CLIENTS_MAX];
    unsigned served, failed;
    uint64_t slowest_ns;
    bool knows_cause; /* the last visitor that failed */
};

static void ended(void *context, const struct client_result *result)
{
    struct visitor *visitor = context;
    struct site *site = visitor->site;
    const uint64_t took_ns = world_now_ns(site->world) - visitor->begun_ns;
    visitor->has_ended = true;
    site->slowest_ns = took_ns > site->slowest_ns ? took_ns : site->slowest_ns;
    if (result->outcome == TORC_DONE) {
        site->served++;
        return;
    }
    site->failed++;
    site->knows_cause = strstr(client_core_trouble(visitor->core), "new clients") != NULL;
}

static void step(void *context, struct torc_burst *burst)
{
    struct visitor *visitor = context;
    burst->wake_ns = UINT64_MAX;
    if (visitor->core == NULL)
        return;
    client_core_step(visitor->core, burst);
    if (!visitor->has_ended)
        return;
    client_core_stop(visitor->core);
    assert_false(client_core_leave(visitor->core, burst));
    pages_give(visitor->core, visitor->bytes);
    visitor->core = NULL;
}

static struct visitor *open_client(struct site *site, unsigned at)
{
    struct client_config config = {.seed = {world_address(1, 0)},
        .seeds = 1,
        .random = world_random(site->world, UINT64_MAX),
        .is_signed = true,
        .account = site->account.id,
        .requests = 1,
        .partitions_max = 1,
        .members_max = 16,
        .destinations_max = 4,
        .large = 1};
    client_config_defaults(&config);
    const size_t bytes = client_core_bytes(&config);
    struct visitor *visitor = &site->visitor[at];
    *visitor = (struct visitor){.site = site,
        .core = client_core_create(&config, pages_take(bytes), bytes),
        .bytes = bytes,
        .begun_ns = world_now_ns(site->world)};
    world_client_account(site->world, at, &site->account);
    world_client(site->world, at, step, visitor);
    return visitor;
}

/* False: all addresses of the world's clients are in use. */
static bool begin_visit(struct site *site)
{
    unsigned at = 0;
    while (at < WORLD_CLIENTS_MAX && site->visitor[at].core != NULL)
        at++;
    if (at == WORLD_CLIENTS_MAX)
        return false;
    struct visitor *visitor = open_client(site, at);
    const struct client_call put = {.operation = WIRE_OP_PUT,
        .key = "k",
        .key_bytes = 1,
        .deadline_ns = visitor->begun_ns + SECOND,
        .done = ended,
        .context = visitor};
    assert_int_equal(client_core_submit(visitor->core, &put), 0);
    return true;
}

static void account_added(void *context, enum torc_status status, const struct wire_answer *answer)
{
    (void)answer;
    assert_int_equal(status, TORC_STATUS_OK);
    ((struct visitor *)context)->has_ended = true;
}

static void open_site(struct site *site, uint32_t senders, uint32_t cached)
{
    struct world_config config = world_shipped();
    config.partitions = 1;
    config.sessions = 256;
    config.large_logs = true;
    struct world *world = world_create(&config);
    *site = (struct site){.world = world};
    world_seals_size(world, senders, cached);
    assert_true(world_serving(world, 10 * SECOND));
    assert_int_equal(world_seal(world, 1)->config.senders, senders);
    const struct {
        struct wire_admin admin;
        struct account account;
    } add = {{.verb = WIRE_VERB_ACCOUNT, .first = WIRE_ACCOUNT_ADD},
        {.name = "web", .salt = 1, .rights = ACCOUNT_READ | ACCOUNT_WRITE}};
    struct visitor *admin = open_client(site, 0);
    world_run(world, 200 * MS);
    assert_int_equal(
        client_core_admin(admin->core, &add.admin, UINT64_MAX, account_added, admin), 0);
    world_client(world, 0, step, admin);
    world_run(world, 200 * MS);
    assert_true(admin->has_ended);
    site->account = *account_named(&world_newest(world)->accounts, "web");
}

/* Does what the host of a node does ten times per second. */
static void report_seals(struct world *world)
{
    for (unsigned id = 1; id <= 3; id++)
        node_protect_stats(world_node(world, id),
            &(struct control_protect){
                .is_present = true, .mode = "sign", .counters = world_seal(world, id)->counters});
}

static void two_thousand_new_clients_per_second_are_served(void **state)
{
    (void)state;
    const unsigned visits = is_full_size ? 40 * RATE : RATE / 2;
    struct site site;
    open_site(&site, HOST_SEAL_SENDERS, is_full_size ? HOST_SEAL_CACHED : 64);
    for (unsigned tick = 0, begun = 0; tick < visits + RATE / 10; tick++) {
        while (begun <= tick && begun < visits && begin_visit(&site))
            begun++;
        world_run(site.world, SECOND / RATE);
    }
    print_message(
        "%u clients, the slowest in %.1f ms\n", site.served, (double)site.slowest_ns / MS);
    assert_int_equal(site.served, visits);
    assert_in_range(site.slowest_ns, 1, 100 * MS);
    for (unsigned id = 1; id <= 3; id++)
        assert_int_equal(world_seal(site.world, id)->counters.drop_unplaced, 0);
    assert_true(!is_full_size || world_seal(site.world, 1)->account_floor != 0);
    assert_null(world_protection(site.world).broken);
    assert_true(world_protection(site.world).repeated > visits / 10);
    report_seals(site.world);
    assert_true(health_is_ok(site.world));
    world_destroy(site.world);
}

static void a_full_table_is_explained_to_client_and_operator(void **state)
{
    (void)state;
    struct site site;
    open_site(&site, SEAL_RECORD_WAYS, SEAL_WAYS);
    for (unsigned i = 0; i <= SEAL_RECORD_WAYS / 2; i++) {
        assert_true(begin_visit(&site));
        world_run(site.world, 10 * MS);
    }
    world_run(site.world, SECOND);
    assert_int_equal(site.served, SEAL_RECORD_WAYS / 2);
    assert_int_equal(site.failed, 1);
    assert_true(site.knows_cause);
    report_seals(site.world);
    ASSERT_CONDITION(site.world, HEALTH_CLUSTER, clients_refused);

    world_run(site.world, 11 * SECOND);
    assert_true(health_is_ok(site.world));
    assert_true(begin_visit(&site));
    world_run(site.world, 100 * MS);
    assert_int_equal(site.served, SEAL_RECORD_WAYS / 2 + 1);
    assert_null(world_protection(site.world).broken);
    world_destroy(site.world);
}

TEST_GROUP(short_lived)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_thousand_new_clients_per_second_are_served),
        cmocka_unit_test(a_full_table_is_explained_to_client_and_operator),
    };
    is_full_size = argc > 1 && strcmp(argv[1], "full") == 0;
    return GROUP_RUN(tests);
}
