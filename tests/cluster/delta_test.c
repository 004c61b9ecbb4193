/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member comes back from its log after its tail has let go what it lacks: it gets what changed,
 * about as much as that is; and a crash at any moment of it leaves something true on its disk.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "engine/ring/image.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"

#define MS   TALE_MS
#define KEYS 600u

/* What a member has of partition 0, in one number. */
static uint64_t digest(struct world *world, unsigned id)
{
    struct vnode_set *set = &world_node(world, id)->worker[0]->vnodes;
    const uint32_t vnode = vnode_find(set, 0, 0);
    struct torc_cursor at = {{0}};
    uint64_t sum = 0;
    assert_int_not_equal(vnode, VNODE_NONE);
    while (!set->service->ops->digest(set->service, vnode, &at, &sum))
        ;
    return sum;
}

static void check_alike(struct world *world)
{
    for (unsigned id = 2; id <= 3; id++)
        assert_true(digest(world, id) == digest(world, 1));
}

static void delete_key(struct hand *hand, unsigned key)
{
    char name[16];
    hand_key(hand->world, 0, key, name);
    assert_int_equal(hand_do(hand, 0, WIRE_OP_DELETE, name, NULL, 0).status, TORC_STATUS_OK);
}

/* More than the log keeps, of few keys. */
static void change_some(struct hand *hand, unsigned turn)
{
    for (unsigned i = 0; i < 90; i++)
        durable_put(hand, 0, (turn * 10 + i % 10) % KEYS, i);
    for (unsigned i = 0; i < 3; i++) {
        delete_key(hand, (turn * 10 + i) % KEYS);
        durable_put(hand, 0, (turn * 10 + 300 + i) % KEYS, 1);
    }
}

static struct world *with_keys(uint64_t seed, struct hand *hand)
{
    struct world *world = durable_world(seed, 3, 1, 1);
    durable_open(hand, world, 1);
    for (unsigned i = 0; i < KEYS; i++)
        durable_put(hand, 0, i, i);
    return world;
}

static uint64_t sent(struct world *world, size_t counter)
{
    uint64_t sum = 0;
    for (unsigned id = 1; id <= 3; id++)
        sum += world_counter(world, id, counter);
    return sum;
}

static void who_was_away_for_long_gets_what_changed(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = with_keys(21, &hand);
    const uint64_t whole = sent(world, offsetof(struct counters, snapshot_bytes));
    world_kill(world, 2);
    world_run(world, 100 * MS);
    change_some(&hand, 1);
    world_start(world, 2);
    durable_whole(world);
    assert_int_equal(WORLD_COUNTER(world, 2, joins_by_delta), 1);
    assert_int_equal(sent(world, offsetof(struct counters, snapshot_bytes)), whole);
    const uint64_t bytes = sent(world, offsetof(struct counters, delta_bytes));
    print_message("%llu bytes\n", (unsigned long long)bytes);
    assert_true(bytes > 10 * 30 && bytes < KEYS * 30 / 4);
    check_alike(world);
    world_destroy(world);
}

/* The next crash is a little later, until the member had joined before it. */
static void a_crash_at_any_moment_leaves_something_true(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = with_keys(22, &hand);
    unsigned turn = 1, by_delta = 0;
    for (bool joined = false; !joined; turn++) {
        world_kill(world, 2);
        world_run(world, 50 * MS);
        change_some(&hand, turn);
        world_start(world, 2);
        world_run(world, turn * MS / 50);
        joined = WORLD_COUNTER(world, 2, joins_by_delta) == 1 && world_whole(world);
        world_kill(world, 2);
        world_run(world, 50 * MS);
        change_some(&hand, turn + 1);
        world_start(world, 2);
        durable_whole(world);
        by_delta += WORLD_COUNTER(world, 2, joins_by_delta) == 1;
        check_alike(world);
        if (turn % 8 == 0) {
            durable_down_and_up(world, 3);
            check_alike(world);
        }
    }
    print_message("%u of %u by delta\n", by_delta, turn - 1);
    world_destroy(world);
}

/* As with_keys, but each node also has the only replica of a part of a cache. */
static struct world *with_cache(struct hand *hand)
{
    struct world *world = world_create(&(struct world_config){.seed = 23,
        .nodes = 3,
        .workers = 1,
        .partitions = 1,
        .places = 4,
        .spare = 3,
        .claim = TORC_CLAIM_SPREAD,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 2000}});
    struct wire_admin word = {.verb = WIRE_VERB_BUCKET, .first = WIRE_BUCKET_CREATE};
    const struct ring_image_class class = {.replicas = 1, .partitions = 3, .hash = TORC_HASH_XXH3};
    memcpy(word.bucket, &(struct ring_bucket){.name = "cache"}, sizeof(struct ring_bucket));
    memcpy(word.class, &class, sizeof class);
    durable_whole(world);
    assert_int_equal(operator_ask(world, &word).status, TORC_STATUS_OK);
    durable_open(hand, world, 1);
    for (unsigned i = 0; i < KEYS; i++)
        durable_put(hand, 0, i, i);
    return world;
}

static void return_in_new_era(struct hand *hand, unsigned id)
{
    struct world *world = hand->world;
    const uint32_t era = world_ring(world)->era;
    world_kill(world, id);
    world_run(world, 100 * MS);
    const struct wire_admin reset = {
        .verb = WIRE_VERB_RESET, .first = 1u << 16, .last = 1u << 16 | 2, .epoch = UINT64_MAX};
    assert_int_equal(operator_ask(world, &reset).status, TORC_STATUS_OK);
    world_run(world, 100 * MS);
    assert_true(world_ring(world)->era > era);
    change_some(hand, id);
    world_start(world, id);
}

static void a_lost_cache_costs_no_whole_snapshot(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = with_cache(&hand);
    for (unsigned id = 1; id <= 3; id++) {
        return_in_new_era(&hand, id);
        durable_whole(world);
        assert_int_equal(WORLD_COUNTER(world, id, joins_by_delta), 1);
        check_alike(world);
    }
    world_destroy(world);
}

static bool lose_last_piece(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    const struct wire_view view = {.frames = (const uint8_t *)packet + WIRE_PACKET_MIN,
        .end = (const uint8_t *)packet + bytes};
    const struct wire_frame *frame;
    (void)context, (void)from, (void)to;
    for (const uint8_t *at = view.frames; (frame = wire_next(&view, &at)) != NULL;)
        if (frame->type == WIRE_FRAME_SNAPSHOT_PIECE &&
            ((const struct wire_snapshot_piece *)frame)->next_part == WIRE_SNAPSHOT_END)
            return true;
    return false;
}

static void a_delta_into_a_new_era_may_break_off(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = with_cache(&hand);
    return_in_new_era(&hand, 2);
    world_lose_if(world, lose_last_piece, NULL);
    world_run(world, 200 * MS);
    const struct vnode_set *set = &world_node(world, 2)->worker[0]->vnodes;
    assert_int_not_equal(set->raised[vnode_find(set, 0, 0)], 0); /* the delta has begun */
    world_kill(world, 1);
    world_run(world, 200 * MS);
    world_lose_if(world, NULL, NULL);
    world_run(world, 500 * MS);
    assert_int_equal(WORLD_COUNTER(world, 2, joins_by_delta), 1);
    assert_true(digest(world, 2) == digest(world, 3));
    world_destroy(world);
}

TEST_GROUP(delta)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_was_away_for_long_gets_what_changed),
        cmocka_unit_test(a_crash_at_any_moment_leaves_something_true),
        cmocka_unit_test(a_lost_cache_costs_no_whole_snapshot),
        cmocka_unit_test(a_delta_into_a_new_era_may_break_off),
    };
    return GROUP_RUN(tests);
}
