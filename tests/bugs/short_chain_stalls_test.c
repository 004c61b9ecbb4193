/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A chain that cannot go on must say why, and hold up no other chain.
 */
#include "engine/replication/vnode_internal.h"
#include "tests/cluster/lending_fixture.h"
#include "tests/harness/group.h"

#define PARTITIONS 96u
#define NEWCOMER   4u

/* Three members with one replica per partition, and a limit of VNODE_FETCHES joins per member. */
static struct world *three_members(void)
{
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = NEWCOMER,
        .members = 3,
        .partitions = PARTITIONS,
        .replicas = 1,
        .class.durability = RING_DURABILITY_DISK});
    durable_whole(world);
    for (unsigned id = 1; id <= NEWCOMER; id++)
        world_node(world, id)->control->membership->config.joins_member = VNODE_FETCHES;
    return world;
}

static void add_newcomer(struct world *world)
{
    const struct torc_addr address = world_address(NEWCOMER, 0);
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_ADD,
                            .id = NEWCOMER,
                            .ip = address.ip,
                            .port = address.port,
                            .workers = 1});
    world_run(world, 500 * MS);
}

static void cut_off_node_1(struct world *world)
{
    for (unsigned id = 2; id <= NEWCOMER; id++) {
        world_cut(world, 1, id, true);
        world_cut(world, id, 1, true);
    }
    world_run(world, 1000 * MS);
}

static uint32_t promoted(struct world *world)
{
    const struct state *state = world_newest(world);
    uint32_t count = 0;
    for (uint32_t p = 0; p < PARTITIONS; p++)
        count += state_position(state, p, state_slot(state, NEWCOMER)) >= 0;
    return count;
}

static void a_source_that_runs_but_is_down_is_named(void **unused)
{
    (void)unused;
    struct world *world = three_members();
    struct tale_loss loss = {.to = 1, .type = WIRE_FRAME_JOINED, .count = UINT32_MAX};
    world_lose_if(world, tale_lose, &loss);
    add_newcomer(world);
    cut_off_node_1(world);
    unsigned named = 0;
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        struct transfer_side side;
        if (transfers_own(world_node(world, NEWCOMER)->control->membership, p, &side))
            named += side.why == TRANSFER_NODE_SILENT;
    }
    assert_int_equal(named, VNODE_FETCHES);
    world_destroy(world);
}

/* The joins from node 1 stop at a frame of that type. Then the node is down for a while. */
static void lose_source_at(enum wire_frame_type type)
{
    struct world *world = three_members();
    struct tale_loss loss = {.from = 1, .type = type, .count = UINT32_MAX};
    struct transfer_counts counts;
    for (uint32_t p = 0; p < PARTITIONS / 3; p++) { /* more than a log keeps for a joiner */
        struct hand hand = hand_new(world, 3);
        assert_true(hand_open(&hand, p, 1));
        for (unsigned i = 0; i < 100; i++)
            durable_put(&hand, p, 0, i);
    }
    world_lose_if(world, tale_lose, &loss);
    add_newcomer(world);
    const uint32_t before = promoted(world);
    cut_off_node_1(world);
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_DRAIN, .id = 2, .first = 1});
    world_run(world, 500 * MS);
    transfers_count(world_newest(world), &counts);
    assert_int_equal(counts.sourceless, VNODE_FETCHES);
    assert_int_equal(transfers_active(&counts), 0);
    assert_true(promoted(world) > before);
    world_lose_if(world, NULL, NULL);
    world_heal(world);
    world_run(world, 1000 * MS);
    transfers_count(world_newest(world), &counts);
    assert_int_equal(counts.running, 0);
    assert_int_equal(promoted(world), PARTITIONS / 3);
    world_destroy(world);
}

static void joins_without_a_source_hold_up_no_others(void **unused)
{
    (void)unused;
    lose_source_at(WIRE_FRAME_JOIN_AGREED);
    lose_source_at(WIRE_FRAME_SNAPSHOT_PIECE);
}

static void chains_that_take_no_joiner_hold_up_no_others(void **unused)
{
    (void)unused;
    struct world *world = three_members();
    for (uint32_t p = 0; p < PARTITIONS / 3; p++)
        leader_of(world)->digests.chain[p].is_pinned = true;
    add_newcomer(world);
    assert_int_equal(promoted(world), PARTITIONS / 4 * 2 / 3);
    world_destroy(world);
}

/* Creates a class with one replica of three partitions. */
static void create_class(struct world *world, uint32_t blocks)
{
    const struct ring_class wanted = {.partitions = 3,
        .replicas = 1,
        .hash = TORC_HASH_SHA1,
        .min_members = 1,
        .kv_blocks = blocks};
    enum class_answer answer = CLASS_PENDING;
    for (unsigned i = 0; i < 500 && answer == CLASS_PENDING; i++) {
        const char *why;
        uint16_t number;
        answer = class_choose(leader_of(world), &wanted, "kv", &number, &why);
        world_run(world, MS);
    }
    assert_int_equal(answer, CLASS_EXISTS);
    world_run(world, 500 * MS);
}

/* Of the two survivors, each in turn has lent the memory that the bucket's chain needs. */
static void a_bucket_begins_again_on_a_member_with_memory(void **unused)
{
    enum { BUCKET = 9 }; /* the place of its first partition */
    (void)unused;
    for (unsigned turn = 1; turn <= 2; turn++) {
        struct hand hand;
        struct world *world = new_world(
            (struct world_config){.nodes = 3, .partitions = BUCKET, .replicas = 1, .places = 12});
        create_class(world, leader_of(world)->config.kv_blocks / 4 + VALUE_BLOCKS);
        const unsigned lost = state_replicas(world_newest(world), BUCKET)[0].member;
        const unsigned full = (lost + turn) % 3, spare = 3 - lost - full;
        uint32_t large = 0;
        while (state_replicas(world_newest(world), large)[0].member != full)
            large++;
        assert_true(fill(&hand, world, large, 1000) > 4 * FIRST);
        world_kill(world, 1 + lost);
        world_run(world, 500 * MS);
        tale_operate(world,
            &(struct wire_admin){
                .verb = WIRE_VERB_RESET, .first = 1u << 16, .last = 1u << 16, .epoch = UINT64_MAX});
        world_run(world, 500 * MS);
        assert_int_not_equal(
            vnode_find(&world_node(world, 1 + spare)->worker[0]->vnodes, 1, 0), VNODE_NONE);
        assert_int_equal(state_replicas(world_newest(world), BUCKET)[0].member, spare);
        world_destroy(world);
    }
}

TEST_GROUP(short_chain_stalls)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_source_that_runs_but_is_down_is_named),
        cmocka_unit_test(joins_without_a_source_hold_up_no_others),
        cmocka_unit_test(chains_that_take_no_joiner_hold_up_no_others),
        cmocka_unit_test(a_bucket_begins_again_on_a_member_with_memory),
    };
    return GROUP_RUN(tests);
}
