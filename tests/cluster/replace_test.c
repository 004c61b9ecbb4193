/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule N5, in a pair with a witness: node 2 has an old copy, and fetches the newer one of node 1.
 */
#include "tests/cluster/lending_fixture.h"

#include "engine/replication/journal/vnode_journal.h"
#include "engine/store/kv/kv_store.h"
#include "engine/store/store.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/ledger.h"
#include "tests/harness/load.h"
#include "tests/harness/upgrade.h"

#define S        (1000 * MS)
#define KEYS_MAX 12000u

static struct world *pair;
static struct load *writer;
static uint64_t old_digest;   /* of partition 0 on node 2, before it was away */
static uint64_t longest_turn; /* the most bytes that one step has installed */

static struct vnode_set *vnodes_at(unsigned id)
{
    return &world_node(pair, id)->worker[0]->vnodes;
}

/* Returns the node's vnode of partition 0, also if that is in no chain. */
static uint32_t first_vnode(const struct vnode_set *set)
{
    uint32_t vnode = 0;
    while (set->vnode[vnode].use == VNODE_FREE || set->chains.chain[vnode].partition != 0)
        assert_true(++vnode < set->chains.vnodes);
    return vnode;
}

static uint64_t digest_at(unsigned id)
{
    struct vnode_set *set = vnodes_at(id);
    struct torc_cursor at = {{0}};
    uint64_t sum = 0;
    while (!set->service->ops->digest(set->service, first_vnode(set), &at, &sum))
        ;
    return sum;
}

static void check_step(void *context, unsigned id, unsigned worker)
{
    static uint64_t staged;
    (void)context, (void)worker;
    if (id != 2)
        return;
    const struct vnode_set *set = vnodes_at(2);
    assert_true(!set->ledger.is_open || ledger_fault(set) == NULL);
    if (staged > set->fetch[0].stage.bytes + longest_turn)
        longest_turn = staged - set->fetch[0].stage.bytes;
    staged = set->fetch[0].stage.bytes;
}

/* Writes the keys from `first` up to `end`. Returns how many fitted. */
static unsigned write_keys(unsigned first, unsigned end)
{
    static bool wanted[KEYS_MAX];
    for (unsigned i = 0; i < KEYS_MAX; i++)
        wanted[i] = i >= first && i < end;
    return load_all(writer, LOAD_PUT, wanted, NULL);
}

static void go_away(void)
{
    for (unsigned other = 1; other <= 3; other += 2) {
        world_cut(pair, 2, other, true);
        world_cut(pair, other, 2, true);
    }
    world_run(pair, S);
}

/* Both nodes have so many keys of about 1 KB. Node 2 then misses new values for some of them. */
static void begin(struct world_config config, unsigned keys, unsigned missed)
{
    config.nodes = config.witness = 3;
    config.replicas = 2;
    config.partitions = config.partitions != 0 ? config.partitions : 1;
    config.class.kv_blocks = config.class.kv_blocks != 0 ? config.class.kv_blocks : 8000;
    config.class.window = 16;
    config.backlog_bytes = 16384; /* so a stage has to borrow */
    config.heartbeat_ns = 10 * MS;
    config.lease_ns = 100 * MS;
    config.large_logs = true;
    pair = world_create(&config);
    assert_true(world_serving(pair, 5 * S));
    world_watch(pair, check_step, NULL);
    writer = load_create(
        pair, &(struct load_config){
                  .keys = KEYS_MAX, .value_bytes = 900, .every_ns = MS, .deadline_ns = 5 * S});
    assert_int_equal(write_keys(0, keys), keys);
    world_run(pair, 100 * MS);
    old_digest = digest_at(2);
    go_away();
    assert_int_equal(write_keys(0, missed), missed);
    assert_true(digest_at(1) != old_digest);
    longest_turn = 0;
    world_heal(pair);
}

static void end(void)
{
    load_destroy(writer);
    world_destroy(pair);
}

static void join_and_end(uint64_t displaced)
{
    world_lose_if(pair, NULL, NULL);
    world_run(pair, 2 * S);
    durable_whole(pair);
    assert_true(digest_at(2) == digest_at(1));
    assert_int_equal(WORLD_COUNTER(pair, 2, copies_displaced), displaced);
    assert_int_equal(WORLD_COUNTER(pair, 2, joins_by_snapshot), 0);
    assert_int_equal(store_kv(vnodes_at(2))->compaction.lent, 0);
    end();
}

/* Loses the last piece of partition 0, or with a context those of all partitions. */
static bool lose_last_piece(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    const struct wire_view view = {.frames = (const uint8_t *)packet + WIRE_PACKET_MIN,
        .end = (const uint8_t *)packet + bytes};
    const struct wire_frame *frame;
    (void)from, (void)to;
    for (const uint8_t *at = view.frames; (frame = wire_next(&view, &at)) != NULL;)
        if (frame->type == WIRE_FRAME_SNAPSHOT_PIECE &&
            (frame->partition == 0 || context != NULL) &&
            ((const struct wire_snapshot_piece *)frame)->next_part == WIRE_SNAPSHOT_END)
            return true;
    return false;
}

static struct vnode_fetch *fetch_all_but_the_end(void)
{
    world_lose_if(pair, lose_last_piece, NULL);
    world_heal(pair);
    world_run(pair, S);
    struct vnode_fetch *fetch = vnode_fetch_of(vnodes_at(2), first_vnode(vnodes_at(2)));
    assert_true(fetch != NULL && fetch->bytes > 20000);
    return fetch;
}

static bool is_installing(struct world *world, void *context)
{
    (void)world, (void)context;
    return vnode_is_installing(vnodes_at(2), first_vnode(vnodes_at(2)));
}

/* Lets the installation begin, and take as long as a very large one would. */
static void install_for(uint64_t ns)
{
    (void)fetch_all_but_the_end();
    world_lose_if(pair, NULL, NULL);
    assert_true(world_run_until(pair, is_installing, NULL, S));
    vnodes_at(2)->background.paid_ns[BACKGROUND_FETCHING] = vnodes_at(2)->chains.now_ns + ns;
}

/* No delta fits a copy of another history. */
static void need_whole_snapshot(void)
{
    vnodes_at(2)->chains.cold[first_vnode(vnodes_at(2))].history.count = 0;
}

static void accept_loss(void)
{
    const struct wire_admin reset = {
        .verb = WIRE_VERB_RESET, .last = UINT32_MAX, .epoch = world_newest(pair)->epoch};
    assert_int_equal(operator_ask(pair, &reset).status, TORC_STATUS_OK);
    world_run(pair, 2 * S);
}

static void lose_source_and_reset(void)
{
    world_kill(pair, 1);
    world_run(pair, S);
    accept_loss();
}

static void a_transfer_that_breaks_off_leaves_the_old_copy(void **unused)
{
    (void)unused;
    for (uint8_t i = 0; i < 4; i++) {
        begin((struct world_config){.class.durability = i % 2}, 200, 100);
        if (i >= 2)
            need_whole_snapshot();
        (void)fetch_all_but_the_end();
        go_away();
        (void)fetch_all_but_the_end();
        assert_true(digest_at(2) == old_digest);
        lose_source_and_reset();
        assert_int_equal(load_all(writer, LOAD_GET, NULL, NULL), 200);
        end();
    }
}

static void an_installation_ends_without_its_source(void **unused)
{
    (void)unused;
    for (unsigned durability = 0; durability <= RING_DURABILITY_DISK; durability++) {
        begin((struct world_config){.class.durability = durability}, 200, 400);
        install_for(2 * S);
        lose_source_and_reset();
        assert_int_equal(load_all(writer, LOAD_GET, NULL, NULL), 400);
        end();
    }
}

static void a_long_installation_takes_short_turns_and_is_no_stall(void **unused)
{
    (void)unused;
    begin((struct world_config){0}, 600, 600);
    install_for(8 * S);
    world_run(pair, 8 * S);
    assert_in_range(longest_turn, 1, 64u << 10);
    assert_int_equal(WORLD_COUNTER(pair, 1, joins_stalled), 0);
    join_and_end(0);
}

static void the_old_copy_stays_on_disk_until_the_new_one_is_there(void **unused)
{
    (void)unused;
    begin(
        (struct world_config){.partitions = 2, .class.durability = RING_DURABILITY_DISK}, 400, 100);
    need_whole_snapshot();
    install_for(60 * S);
    static bool is_other[KEYS_MAX];
    for (unsigned i = 0; i < 400; i++)
        is_other[i] = load_partition(writer, i) != 0;
    for (unsigned round = 0; round < 10; round++)
        assert_true(load_all(writer, LOAD_PUT, is_other, NULL) > 100);
    assert_true(vnodes_at(2)->disk->journal->segments > 1);
    journal_renew(vnodes_at(2)->disk->journal, UINT64_MAX); /* nothing else needs the old files */
    world_run(pair, S);
    assert_true(is_installing(pair, NULL));
    world_kill(pair, 2);
    world_start(pair, 2);
    assert_true(digest_at(2) == old_digest);
    end();
}

/* ---- memory ---- */

static void a_full_node_stages_a_delta(void **unused)
{
    (void)unused;
    begin((struct world_config){.partitions = 8, .class.kv_blocks = 4000}, 3900, 1000);
    join_and_end(0);
}

static void stages_that_do_not_fit_together_take_turns(void **unused)
{
    (void)unused;
    begin((struct world_config){.partitions = 2, .class.kv_blocks = 16000}, 3900, 1000);
    struct tale_loss pieces = {.type = WIRE_FRAME_SNAPSHOT_PIECE, .count = UINT32_MAX};
    struct vnode_set *set = vnodes_at(2);
    world_lose_if(pair, tale_lose, &pieces);
    world_run(pair, S);
    assert_true(set->fetch[0].vnode != VNODE_NONE && set->fetch[1].vnode != VNODE_NONE);
    assert_false(
        spool_reserve(&set->chains.backlogs.pool, &set->fetch[0].stage, 1u << 30, SPOOL_ANY));
    world_lose_if(pair, lose_last_piece, pair);
    world_run(pair, S);
    assert_int_not_equal(WORLD_COUNTER(pair, 2, joins_again), 0);
    join_and_end(0);
}

static void a_copy_makes_way_if_its_delta_does_not_fit_beside_it(void **unused)
{
    (void)unused;
    for (unsigned durability = 0; durability <= RING_DURABILITY_DISK; durability++) {
        begin((struct world_config){.class = {.kv_blocks = 16000, .durability = durability}}, 2000,
            2000);
        join_and_end(1);
    }
}

static bool status_asks_for_restart(void)
{
    json_t *status = health_verdict(pair, world_leader(pair));
    char *text = json_dumps(status, JSON_COMPACT);
    const bool asks = strstr(text, "\"copy_needs\":\"restart\"") != NULL;
    free(text);
    json_decref(status);
    return asks;
}

/* The source fails during the delta, before the next attempt is answered, or during that one. */
static void a_copy_that_makes_way_stays_on_disk(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 3; i++) {
        struct tale_loss answers = {.type = WIRE_FRAME_JOIN_AGREED, .count = UINT32_MAX};
        begin((struct world_config){.class = {.kv_blocks = 16000,
                                        .durability = RING_DURABILITY_DISK}},
            2000, 2000);
        (void)fetch_all_but_the_end();
        assert_int_equal(WORLD_COUNTER(pair, 2, copies_displaced), 1);
        if (i >= 1) {
            go_away();
            world_lose_if(pair, tale_lose, &answers);
            world_heal(pair);
            world_run(pair, S);
            assert_true(vnodes_at(2)->vnode[first_vnode(vnodes_at(2))].empty);
        }
        if (i == 2)
            (void)fetch_all_but_the_end();
        lose_source_and_reset();
        node_disk_renew(world_node(pair, 2), 0, UINT64_MAX); /* torc snapshot */
        world_run(pair, S);
        assert_true(status_asks_for_restart());
        world_kill(pair, 2);
        world_start(pair, 2);
        assert_true(digest_at(2) == old_digest);
        world_run(pair, 2 * S);
        accept_loss();
        assert_int_equal(load_all(writer, LOAD_GET, NULL, NULL), 2000);
        end();
    }
}

static void a_copy_that_is_only_on_disk_is_replaced_in_the_end(void **unused)
{
    (void)unused;
    begin((struct world_config){.class = {.kv_blocks = 16000, .durability = RING_DURABILITY_DISK}},
        2000, 2000);
    (void)fetch_all_but_the_end();
    go_away();
    world_lose_if(pair, NULL, NULL);
    world_heal(pair);
    world_run(pair, 2 * S);
    durable_whole(pair);
    world_kill(pair, 2);
    world_start(pair, 2);
    assert_true(digest_at(2) == digest_at(1));
    end();
}

static void the_store_takes_its_memory_back_from_a_stage(void **unused)
{
    (void)unused;
    begin((struct world_config){.partitions = 8, .class.kv_blocks = 10000}, 400, 400);
    struct vnode_fetch *fetch = fetch_all_but_the_end();
    assert_false(
        spool_reserve(&vnodes_at(2)->chains.backlogs.pool, &fetch->stage, 1u << 30, SPOOL_ANY));
    static bool is_other[KEYS_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < 9500; i++) {
        is_other[i] = load_partition(writer, i) != 0;
        count += is_other[i];
    }
    const uint32_t borrowed = fetch->stage.borrowed;
    assert_int_equal(load_all(writer, LOAD_PUT, is_other, NULL), count);
    assert_true(fetch->stage.borrowed < borrowed && digest_at(2) == old_digest);
    join_and_end(0);
}

TEST_GROUP(replace)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transfer_that_breaks_off_leaves_the_old_copy),
        cmocka_unit_test(an_installation_ends_without_its_source),
        cmocka_unit_test(a_long_installation_takes_short_turns_and_is_no_stall),
        cmocka_unit_test(the_old_copy_stays_on_disk_until_the_new_one_is_there),
        cmocka_unit_test(a_full_node_stages_a_delta),
        cmocka_unit_test(stages_that_do_not_fit_together_take_turns),
        cmocka_unit_test(a_copy_makes_way_if_its_delta_does_not_fit_beside_it),
        cmocka_unit_test(a_copy_that_makes_way_stays_on_disk),
        cmocka_unit_test(a_copy_that_is_only_on_disk_is_replaced_in_the_end),
        cmocka_unit_test(the_store_takes_its_memory_back_from_a_stage),
    };
    return GROUP_RUN(tests);
}
