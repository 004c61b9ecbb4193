/* SPDX-License-Identifier: BSD-3-Clause
 *
 * C9: a watch gets each event once and in order, or is told of a gap.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/cluster/state.h"
#include "tests/harness/divide.h"
#include "tests/harness/follower.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"

#define MS     TALE_MS
#define KEYS   8u
#define SMALL  1000u /* blocks of a partition whose feed has 16 KiB */
#define PREFIX TORC_WATCH_PREFIX

/* Write number n puts n under the key "k" and n % KEYS. */
static struct scene {
    struct world *world;
    struct caller *writer;
    struct follower *follower;
    unsigned writes;
    uint64_t version[FOLLOWER_EVENTS_MAX];
} scene;

static uint8_t large[60000];

static void open_world(struct world_config config)
{
    config.class.kv_blocks = config.class.kv_blocks != 0 ? config.class.kv_blocks : 10000;
    config.lease_ns = config.lease_ns != 0 ? config.lease_ns : 200 * MS;
    scene = (struct scene){.world = divide_world(config)};
    scene.writer = caller_create(scene.world, 1, 0);
    scene.writer->timeout_ns = 20000 * MS;
    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (uint8_t)(i * 131 >> 5);
}

static struct follower *follow(const char *key, uint32_t flags)
{
    return scene.follower = follower_create(caller_create(scene.world, 2, 0), key, flags);
}

static struct follower *start(struct world_config config, const char *key, uint32_t flags)
{
    open_world(config);
    assert_int_equal(follower_feed(scene.world, true), TORC_STATUS_OK);
    assert_true(follow(key, flags)->is_ready);
    return scene.follower;
}

static void finish(void)
{
    world_destroy(scene.world);
    caller_destroy(scene.writer);
    follower_destroy(scene.follower);
}

static void act(struct torc_action action)
{
    assert_int_equal(caller_list(scene.writer, WIRE_OP_COMMIT, &action, 1), TORC_STATUS_OK);
}

static void put_other(size_t bytes)
{
    act((struct torc_action){.verb = TORC_DO_PUT, .key = TORC_TEXT("x"), .value = {large, bytes}});
}

static void publish(const char *key, size_t bytes)
{
    act((struct torc_action){
        .verb = TORC_DO_PUBLISH, .key = caller_text(key), .value = {large, bytes}});
}

static void write_some(unsigned count)
{
    char key[16], value[16];
    for (; count != 0; count--) {
        snprintf(key, sizeof key, "k%u", scene.writes % KEYS);
        snprintf(value, sizeof value, "%u", scene.writes);
        assert_int_equal(caller_plain(scene.writer, WIRE_OP_PUT, key, value), TORC_STATUS_OK);
        scene.version[scene.writes++] = scene.writer->result.version;
    }
}

/* Asserts that the watch gets each write once, and those of a key in their order. */
static void has_all(void)
{
    const struct follower *follower = scene.follower;
    unsigned seen[KEYS] = {0};
    char value[16];
    follower_await(scene.follower, scene.writes);
    world_run(scene.world, 10 * MS);
    assert_int_equal(follower->gaps, 0);
    assert_int_equal(follower->events, scene.writes);
    for (unsigned i = 0; i < follower->events; i++) {
        const unsigned key = (unsigned)(follower->event[i].key[1] - '0');
        const unsigned write = seen[key]++ * KEYS + key;
        const int bytes = snprintf(value, sizeof value, "%u", write);
        assert_int_equal(follower->event[i].version, scene.version[write]);
        assert_int_equal(follower->event[i].value_hash, ring_hash_in(0, value, (size_t)bytes));
    }
}

/* Resumes the watch. Asserts that it reports a gap, and then goes on. */
static void resumes_with_gap(void)
{
    struct follower *follower = scene.follower;
    follower_resume(follower);
    world_run(scene.world, 3000 * MS);
    assert_int_not_equal(follower->gaps, 0);
    const unsigned events = follower->events;
    write_some(1);
    follower_await(follower, events + 1);
    assert_int_equal(follower->event[events].version, scene.version[scene.writes - 1]);
}

static void restart(unsigned id)
{
    world_kill(scene.world, id);
    world_run(scene.world, 500 * MS);
    world_start(scene.world, id);
    durable_whole(scene.world);
}

/* ---- events ---- */

static void each_kind_of_change_arrives_at_once(void **state)
{
    (void)state;
    const struct follower *follower = start((struct world_config){.partitions = 4}, "k", 0);
    const struct torc_bytes key = TORC_TEXT("k");
    assert_int_equal(caller_plain(scene.writer, WIRE_OP_PUT, "k", "one"), TORC_STATUS_OK);
    assert_int_equal(caller_plain(scene.writer, WIRE_OP_PUT, "k", "two"), TORC_STATUS_OK);
    assert_int_equal(caller_plain(scene.writer, WIRE_OP_PUT, "k2", "other"), TORC_STATUS_OK);
    act((struct torc_action){.verb = TORC_DO_PUT, .key = key, .value = {large, 1024}});
    act((struct torc_action){.verb = TORC_DO_PUT, .key = key, .value = {large, 1025}});
    assert_int_equal(caller_plain(scene.writer, WIRE_OP_DELETE, "k", ""), TORC_STATUS_OK);
    world_run(scene.world, 10 * MS);
    publish("k", 7);
    world_run(scene.world, MS / 10);
    assert_int_equal(follower->events, 6);
    act((struct torc_action){.verb = TORC_DO_SET,
        .type = TORC_TYPE_HASH,
        .key = key,
        .name = key,
        .expiry = TORC_EXPIRY_IN(20)});
    follower_await(scene.follower, 8);
    const struct {
        enum torc_event_kind kind;
        enum torc_type type;
        int64_t value_bytes;
    } wanted[] = {{TORC_EVENT_PUT, TORC_TYPE_STRING, 3}, {TORC_EVENT_PUT, TORC_TYPE_STRING, 3},
        {TORC_EVENT_PUT, TORC_TYPE_STRING, 1024}, {TORC_EVENT_PUT, TORC_TYPE_STRING, -1},
        {TORC_EVENT_DELETE, 0, -1}, {TORC_EVENT_MESSAGE, 0, 7},
        {TORC_EVENT_PUT, TORC_TYPE_HASH, -1}, {TORC_EVENT_EXPIRY, 0, -1}};
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(follower->event[i].kind, wanted[i].kind);
        assert_int_equal(follower->event[i].type, wanted[i].type);
        assert_int_equal(follower->event[i].value_bytes, wanted[i].value_bytes);
    }
    finish();
}

static void long_messages_arrive_whole_without_a_feed(void **state)
{
    (void)state;
    static const size_t bytes[] = {0, 1000, 1300, 1400, 3000, sizeof large, 5};
    open_world((struct world_config){.partitions = 4, .loss = 20, .duplication = 20});
    struct follower *follower = follow("", PREFIX | TORC_WATCH_MESSAGES);
    write_some(3);
    for (unsigned i = 0; i < 7; i++)
        publish("news", bytes[i]);
    follower_await(follower, 7);
    assert_int_equal(follower->events, 7);
    for (unsigned i = 0; i < 7; i++)
        assert_int_equal(follower->event[i].value_hash, ring_hash_in(0, large, bytes[i]));
    finish();
}

/* They need several answers, and the cursor is taken among them. */
static void the_events_of_one_list_arrive_once_each(void **state)
{
    (void)state;
    struct follower *follower = start((struct world_config){0}, "k", PREFIX);
    struct torc_action list[100];
    char key[100][8];
    for (unsigned i = 0; i < 100; i++) {
        snprintf(key[i], sizeof key[i], "%c%u", i % 4 == 3 ? 'x' : 'k', i);
        list[i] = (struct torc_action){
            .verb = TORC_DO_PUT, .key = caller_text(key[i]), .value = {large, 100}};
    }
    follower->stops_at = 31;
    assert_int_equal(caller_list(scene.writer, WIRE_OP_COMMIT, list, 100), TORC_STATUS_OK);
    follower_await(follower, 31);
    follower_stop(follower);
    follower_resume(follower);
    world_run(scene.world, 10 * MS);
    assert_int_equal(follower->events, 75);
    for (unsigned i = 0; i < 75; i++)
        assert_string_equal(follower->event[i].key, key[i + i / 3]);
    finish();
}

static void a_transaction_has_events_only_if_it_commits(void **state)
{
    (void)state;
    const struct follower *follower = start((struct world_config){0}, "k", PREFIX);
    const struct wire_tx_name dropped = {.number = 1}, written = {.number = 2};
    assert_int_equal(caller_hold(scene.writer, dropped, "a", "k1", "no"), TORC_STATUS_OK);
    assert_int_equal(caller_hold(scene.writer, written, "a", "k2", "yes"), TORC_STATUS_OK);
    assert_int_equal(caller_end(scene.writer, WIRE_END_DROP, dropped, "k1"), TORC_STATUS_OK);
    assert_int_equal(caller_commit(scene.writer, written, "a", "k2"), TORC_STATUS_OK);
    assert_int_equal(follower->events, 0);
    assert_int_equal(caller_end(scene.writer, WIRE_END_WRITE, written, "k2"), TORC_STATUS_OK);
    world_run(scene.world, 10 * MS);
    assert_int_equal(follower->events, 1);
    assert_string_equal(follower->event[0].key, "k2");
    finish();
}

/* ---- no gap ---- */

static void a_watch_goes_on_through_failures_and_joins(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        start((struct world_config){.seed = seed,
                  .partitions = 6,
                  .workers = (unsigned)seed,
                  .loss = 10,
                  .duplication = 10,
                  .jitter_ns = 50000},
            "k", PREFIX);
        for (unsigned id = 1; id <= 3; id++) {
            write_some(20);
            world_kill(scene.world, id);
            write_some(20);
            world_start(scene.world, id);
            write_some(20);
            durable_whole(scene.world);
            has_all();
        }
        finish();
    }
}

static void a_member_that_has_joined_leaves_older_events_to_the_others(void **state)
{
    (void)state;
    struct follower *follower = start((struct world_config){0}, "k", PREFIX);
    follower_stop(follower);
    write_some(10);
    const unsigned tail = divide_member(scene.world, 0, 2);
    restart(tail);
    assert_int_equal(divide_member(scene.world, 0, 2), tail);
    write_some(10);
    follower_resume(follower);
    has_all();
    finish();
}

static void an_idle_watch_outlasts_all_members(void **state)
{
    (void)state;
    start((struct world_config){0}, "k", PREFIX);
    put_other(10);
    for (unsigned id = 1; id <= 3; id++) {
        restart(id);
        world_run(scene.world, 1000 * MS);
    }
    write_some(3);
    has_all();
    finish();
}

static void an_idle_watch_passes_the_events_of_others_in_time(void **state)
{
    (void)state;
    start((struct world_config){.class.kv_blocks = SMALL}, "k", PREFIX);
    for (unsigned i = 0; i < 300; i++)
        put_other(500);
    write_some(3);
    has_all();
    finish();
}

static void a_watch_follows_both_halves_of_a_division(void **state)
{
    (void)state;
    struct follower *follower = start((struct world_config){.workers = 2, .spare = 8}, "k", PREFIX);
    write_some(20);
    divide_to(scene.world, 2);
    write_some(20);
    has_all();
    follower_stop(follower);
    write_some(20);
    divide_to(scene.world, 4);
    write_some(20);
    follower_resume(follower);
    has_all();
    finish();
}

static void the_watch_of_a_key_follows_it_to_the_child(void **state)
{
    (void)state;
    char key[16];
    divide_key(true, 0, key);
    struct follower *follower = start((struct world_config){.spare = 8}, key, 0);
    for (unsigned i = 1; i <= 3; i++) {
        divide_to(scene.world, 1u << i);
        assert_int_equal(caller_plain(scene.writer, WIRE_OP_PUT, key, "v"), TORC_STATUS_OK);
        follower_await(follower, i);
        assert_int_equal(follower->event[i - 1].version, scene.writer->result.version);
    }
    assert_int_equal(follower->gaps, 0);
    finish();
}

static void a_watch_that_has_all_outlasts_a_restart_from_disk(void **state)
{
    (void)state;
    struct follower *follower = start(
        (struct world_config){.class.durability = RING_DURABILITY_DISK, .class.kv_blocks = SMALL},
        "k", PREFIX);
    write_some(10);
    has_all();
    durable_down_and_up(scene.world, 3);
    write_some(10);
    has_all();
    follower_stop(follower);
    write_some(10);
    durable_down_and_up(scene.world, 3);
    resumes_with_gap();
    finish();
}

/* ---- gaps ---- */

static void events_that_were_dropped_are_a_gap(void **state)
{
    (void)state;
    follower_stop(start((struct world_config){.class.kv_blocks = SMALL}, "k", PREFIX));
    write_some(1);
    for (unsigned i = 0; i < 100; i++)
        put_other(1000);
    resumes_with_gap();
    finish();
}

static void a_message_that_is_too_long_for_the_feed_is_a_gap(void **state)
{
    (void)state;
    follower_stop(start((struct world_config){.class.kv_blocks = SMALL}, "k", PREFIX));
    publish("k", sizeof large);
    resumes_with_gap();
    finish();
}

static void a_time_without_a_feed_is_a_gap(void **state)
{
    (void)state;
    struct follower *follower = start((struct world_config){0}, "k", PREFIX);
    assert_int_equal(follower_feed(scene.world, false), TORC_STATUS_OK);
    follower_await(follower, 1);
    assert_int_equal(follower->end, TORC_STATUS_NO_SERVICE);
    follower_stop(follower);
    write_some(1);
    assert_int_equal(follower_feed(scene.world, true), TORC_STATUS_OK);
    follower->end = TORC_STATUS_OK;
    resumes_with_gap();
    finish();
}

static void a_partition_that_was_lost_is_a_gap(void **state)
{
    (void)state;
    struct follower *follower =
        start((struct world_config){.class.on_loss = RING_ON_LOSS_EMPTY}, "k", PREFIX);
    write_some(3);
    has_all();
    follower_stop(follower);
    durable_down_and_up(scene.world, 3);
    caller_destroy(scene.writer);
    scene.writer = caller_create(scene.world, 3, 0);
    write_some(20); /* the versions pass that of the cursor */
    resumes_with_gap();
    finish();
}

/* ---- refusals ---- */

static uint16_t add_account(void)
{
    const struct {
        struct wire_admin admin;
        struct account account;
    } add = {{.request = 1, .verb = WIRE_VERB_ACCOUNT, .first = WIRE_ACCOUNT_ADD},
        {.salt = 1, .rights = ACCOUNT_READ, .name = "me", .prefixes = 1, .prefix = {{2, "k1"}}}};
    const unsigned leader = world_leader(scene.world);
    uint8_t packet[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    wire_start(&builder, packet, sizeof packet,
        &(struct wire_packet){.type = WIRE_ADMIN,
            .sender_incarnation = 5,
            .receiver_incarnation = world_incarnation(scene.world, leader)});
    memcpy(wire_add(&builder, WIRE_FRAME_ADMIN, sizeof add) + 1, &add.admin.frame + 1,
        sizeof add - sizeof add.admin.frame);
    world_send(scene.world, world_client_address(0), world_address(leader, 0), packet,
        wire_seal(&builder, WORLD_CLUSTER));
    world_run(scene.world, 200 * MS);
    return account_named(&world_newest(scene.world)->accounts, "me")->id;
}

static void an_account_gets_only_its_own_events(void **state)
{
    (void)state;
    open_world((struct world_config){0});
    assert_int_equal(follower_feed(scene.world, true), TORC_STATUS_OK);
    const uint16_t id = add_account();
    struct follower *foreign = follower_create(caller_create(scene.world, 3, id), "k2", PREFIX);
    assert_int_equal(foreign->end, TORC_STATUS_FORBIDDEN);
    scene.follower = follower_create(caller_create(scene.world, 2, id), "", PREFIX);
    write_some(KEYS);
    world_run(scene.world, 10 * MS);
    assert_int_equal(scene.follower->events, 1);
    assert_string_equal(scene.follower->event[0].key, "k1");
    finish();
    follower_destroy(foreign);
}

static void feeds_and_watches_need_the_upgrade(void **state)
{
    (void)state;
    open_world((struct world_config){.older = 7});
    assert_int_equal(follower_feed(scene.world, true), TORC_STATUS_UPGRADE);
    assert_int_equal(follower_feed(scene.world, false), TORC_STATUS_UPGRADE);
    assert_int_equal(follow("k", TORC_WATCH_MESSAGES)->end, TORC_STATUS_UPGRADE);
    finish();
}

static void a_cursor_fits_only_its_own_watch(void **state)
{
    (void)state;
    struct follower *follower = start((struct world_config){.partitions = 4}, "k", PREFIX);
    struct client_core *core = follower->caller->core;
    follower_stop(follower);
    struct torc_watch wanted = follower->wanted;
    struct client_watch *watch = calloc(1, client_watch_bytes(core, &wanted));
    assert_int_equal(client_watch_init(watch, core, &wanted, NULL, NULL), 0);
    for (char *at = follower->cursor; *at != 0; at++) {
        const char was = *at;
        for (unsigned i = 0; i < 3; i++) {
            *at = (const char[]){was == '1' ? '2' : '1', was == '.' ? '_' : '.', 0}[i];
            assert_true((at == follower->cursor && *at == 0) ||
                        client_watch_init(watch, core, &wanted, NULL, NULL) == -TORC_EINVAL);
        }
        *at = was;
    }
    wanted.key = caller_text("other");
    assert_int_equal(client_watch_init(watch, core, &wanted, NULL, NULL), -TORC_EINVAL);
    free(watch);
    finish();
}

TEST_GROUP(watch)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_change_arrives_at_once),
        cmocka_unit_test(long_messages_arrive_whole_without_a_feed),
        cmocka_unit_test(the_events_of_one_list_arrive_once_each),
        cmocka_unit_test(a_transaction_has_events_only_if_it_commits),
        cmocka_unit_test(a_watch_goes_on_through_failures_and_joins),
        cmocka_unit_test(a_member_that_has_joined_leaves_older_events_to_the_others),
        cmocka_unit_test(an_idle_watch_outlasts_all_members),
        cmocka_unit_test(an_idle_watch_passes_the_events_of_others_in_time),
        cmocka_unit_test(a_watch_follows_both_halves_of_a_division),
        cmocka_unit_test(the_watch_of_a_key_follows_it_to_the_child),
        cmocka_unit_test(a_watch_that_has_all_outlasts_a_restart_from_disk),
        cmocka_unit_test(events_that_were_dropped_are_a_gap),
        cmocka_unit_test(a_message_that_is_too_long_for_the_feed_is_a_gap),
        cmocka_unit_test(a_time_without_a_feed_is_a_gap),
        cmocka_unit_test(a_partition_that_was_lost_is_a_gap),
        cmocka_unit_test(an_account_gets_only_its_own_events),
        cmocka_unit_test(feeds_and_watches_need_the_upgrade),
        cmocka_unit_test(a_cursor_fits_only_its_own_watch),
    };
    return GROUP_RUN(tests);
}
