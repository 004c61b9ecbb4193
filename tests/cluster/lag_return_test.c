/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a short time as a lagging member costs (rules 7e to 7g). All times are simulated, with a
 * max_lag of 10 ms.
 */
#include <torc/scan.h>

#include "tests/cluster/watch_fixture.h"

#include "engine/node/internal.h"
#include "engine/node/lookup.h"
#include "engine/replication/memory/memory.h"
#include "engine/store/kv/kv_store.h"
#include "engine/store/store.h"
#include "tests/harness/load.h"
#include "tests/harness/program.h"
#include "tests/harness/world_inside.h"

#define S            (1000 * MS)
#define SUM(counter) sum_of(offsetof(struct counters, counter))

static struct world *world;
static struct load *load;

static struct vnode_set *vnodes_at(unsigned id)
{
    return &world_node(world, id)->worker[0]->vnodes;
}

static uint64_t sum_of(size_t counter)
{
    return world_counter(world, 1, counter) + world_counter(world, 2, counter) +
           world_counter(world, 3, counter);
}

static struct world_config with_max_lag(struct world_config config)
{
    config.nodes = 3;
    config.partitions = config.partitions != 0 ? config.partitions : 1;
    config.lease_ns = 400 * MS;
    config.heartbeat_ns = 40 * MS;
    config.max_lag_ns = WORLD_MAX_LAG_AUTO;
    return config;
}

/* Writes 1,000 keys. The load then waits for load_resume. Returns a node that does not lead. */
static unsigned begin(struct world_config config, unsigned rate, uint32_t value_bytes)
{
    config = with_max_lag(config);
    config.delay_ns = MS / 20;
    config.receive_packets = 1024;
    config.log_bytes = 16 << 20;
    config.large_logs = true;
    config.class.window = 256;
    config.class.session_window = 64;
    config.class.kv_blocks =
        config.class.kv_blocks != 0 ? config.class.kv_blocks : (32 << 13) / config.partitions;
    world = world_create(&config);
    assert_true(world_serving(world, 5 * S));
    load = load_create(world,
        &(struct load_config){
            .keys = 1000, .value_bytes = value_bytes, .every_ns = S / rate, .deadline_ns = 5 * S});
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), 1000);
    world_run(world, S);
    return world_leader(world) % 3 + 1;
}

static uint64_t digest_at(unsigned id)
{
    struct vnode_set *set = vnodes_at(id);
    uint64_t all = 0;
    for (uint32_t p = 0; p < world->config.partitions; p++) {
        struct torc_cursor at = {{0}};
        uint64_t sum = 0;
        while (!set->service->ops->digest(set->service, set->by_place[p], &at, &sum))
            ;
        all += sum;
    }
    return all;
}

static bool is_whole(struct world *of, void *unused)
{
    (void)unused;
    return world_whole(of);
}

/* Waits for the member's return while the load goes on, and compares the replicas. */
static void await_return(void)
{
    assert_true(world_run_until(world, is_whole, NULL, 10 * S));
    load_pause(load);
    world_run(world, S);
    assert_int_equal(load_counts(load).refused + load_counts(load).unknown, 0);
    for (unsigned id = 1; id <= 3; id++) {
        assert_true(digest_at(id) == digest_at(1));
        assert_int_equal(store_kv(vnodes_at(id))->compaction.lent, 0);
    }
}

static void end(void)
{
    load_destroy(load);
    world_destroy(world);
}

static void stall(unsigned id, uint64_t ns)
{
    load_resume(load);
    world_run(world, 5 * MS);
    world_pause(world, id, ns);
    world_run(world, ns);
    assert_int_equal(world_ring(world)->lagging[0], RING_LAG_BEHIND);
}

static void accuse(unsigned id)
{
    assert_true(world_accuse(world, id));
    world_run(world, 20 * MS);
    assert_int_equal(world_ring(world)->lagging[0], RING_LAG_BEHIND);
}

/* ---- 7e ---- */

static void a_stall_at_200000_writes_per_second_costs_no_delta(void **unused)
{
    (void)unused;
    for (uint32_t partitions = 4; partitions <= 256; partitions *= 64) {
        const unsigned id = begin((struct world_config){.partitions = partitions}, 200000, 64);
        stall(id, 200 * MS);
        assert_true(load_counts(load).done > 35000);
        await_return();
        assert_int_equal(SUM(snapshots_begun), 0);
        assert_int_equal(SUM(join_waits), 0);
        end();
    }
}

static void a_backlog_takes_large_entries_and_serves_a_disk(void **unused)
{
    (void)unused;
    for (uint8_t on_disk = 0; on_disk <= 1; on_disk++) {
        const unsigned id =
            begin((struct world_config){.class.durability = on_disk}, 2000, on_disk ? 100 : 10000);
        stall(id, 200 * MS);
        world_faults(world, 5, 5, 0, 0);
        await_return();
        assert_int_equal(SUM(snapshots_begun), 0);
        end();
    }
}

static void a_delta_follows_a_backlog_that_has_overflowed(void **unused)
{
    (void)unused;
    const unsigned id =
        begin((struct world_config){.backlog_bytes = 16384, .class.kv_blocks = 5000}, 20000, 400);
    stall(id, 250 * MS);
    assert_true(load_counts(load).done > 4500);
    world_run(world, 50 * MS);
    assert_int_equal(SUM(snapshots_begun), 0); /* not while it is behind */
    await_return();
    assert_int_equal(SUM(joins_by_delta), 1);
    end();
}

/* ---- 7f ---- */

static void no_write_waits_for_a_member_that_has_caught_up_and_stalls_again(void **unused)
{
    (void)unused;
    const unsigned id = begin((struct world_config){0}, 10000, 64);
    size_t count;
    accuse(id);
    assert_int_equal(WORLD_COUNTER(world, id, joins_by_log), 1);
    (void)load_records(load, &count);
    stall(id, 100 * MS);
    await_return();
    const struct load_record *call = load_records(load, &count);
    assert_true(count > 1000);
    for (size_t i = 50; i < 1000; i++)
        assert_in_range(call[i].end_ns - call[i].start_ns, 1, MS);
    end();
}

static void a_quota_is_set_without_the_vote_of_a_member_that_is_behind(void **unused)
{
    (void)unused;
    const unsigned id = begin((struct world_config){0}, 1000, 64);
    accuse(id);
    world_pause(world, id, 200 * MS);
    struct vnode_set *head = vnodes_at(divide_member(world, 0, 0));
    const uint32_t vnode = head->by_place[0];
    const uint64_t quota = vnode_limits_blocks(head, vnode);
    head->vnode[vnode].resumes = true; /* it now needs a vote before it takes writes (rule M4) */
    head->scan_rare = head->chains.vnodes;
    world_run(world, 150 * MS);
    assert_false(head->vnode[vnode].resumes);
    assert_int_equal(vnode_limits_blocks(head, vnode), quota);
    await_return();
    assert_int_equal(SUM(snapshots_begun), 0);
    end();
}

/* ---- 7g ---- */

static uint16_t look_up_at(unsigned id)
{
    struct torc_lookup lookup = {.key = "k7", .key_bytes = 2};
    node_lookup(world_node(world, id), 0, 0, &lookup, 1);
    return lookup.status;
}

static void must_find_key(void *context, unsigned id, unsigned worker)
{
    (void)context, (void)worker;
    assert_int_equal(look_up_at(id), TORC_STATUS_OK);
}

static void lookups_and_the_change_callback_go_on(void **unused)
{
    (void)unused;
    const unsigned id =
        begin((struct world_config){.partitions = 4, .has_mirrors = true}, 10000, 64);
    world_watch(world, must_find_key, NULL);
    stall(id, 100 * MS);
    await_return();
    assert_string_equal(world_mirror_fault(world), "");
    assert_int_equal(world->updates[TORC_UPDATE_DROPPED] + world->updates[TORC_UPDATE_COPIED], 0);
    end();
}

static void lookups_end_if_the_member_does_not_follow_its_chain(void **unused)
{
    (void)unused;
    const unsigned id = begin((struct world_config){0}, 1000, 64);
    struct tale_loss answers = {.type = WIRE_FRAME_JOIN_AGREED, .count = UINT32_MAX};
    world_lose_if(world, tale_lose, &answers);
    accuse(id);
    world_run(world, vnodes_at(id)->join_stall_ns / 2);
    assert_int_equal(look_up_at(id), TORC_STATUS_OK);
    world_run(world, vnodes_at(id)->join_stall_ns);
    assert_int_equal(look_up_at(id), TORC_STATUS_WRONG_NODE);
    end();
}

static void a_watch_misses_nothing(void **unused)
{
    (void)unused;
    start(with_max_lag((struct world_config){.partitions = 3}), "k", PREFIX);
    world = scene.world;
    for (unsigned i = 0; i < 2; i++) {
        world_run(world, S);
        write_some(10);
        accuse((world_leader(world) + i) % 3 + 1);
        if (i == 1) /* it reads these events later, from the member that has returned */
            follower_stop(scene.follower);
        write_some(100);
        assert_true(world_run_until(world, is_whole, NULL, 10 * S));
    }
    follower_resume(scene.follower);
    has_all();
    finish();
}

struct scanning {
    unsigned accused, pieces, keys;
};

/* The member lags after the second piece, and is back after the fourth. */
static bool take_piece(void *context, const struct torc_scanned *piece)
{
    struct scanning *scanning = context;
    assert_false(piece->again);
    scanning->keys += piece->keys;
    if (++scanning->pieces == 2)
        accuse(scanning->accused);
    if (scanning->pieces == 4)
        assert_true(world_run_until(world, is_whole, NULL, S));
    return true;
}

static void a_snapshot_scan_ends_where_it_began(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 2; i++) {
        const unsigned follower = begin((struct world_config){0}, 1000, 400);
        assert_int_not_equal(
            divide_member(world, 0, 2), world_leader(world)); /* the tail lags once */
        struct scanning scanning = {.accused = i == 0 ? follower : follower % 3 + 1};
        struct torc_client *client = program_open(
            &(struct program_config){.world = world, .cluster = &world->config, .number = 1});
        const struct torc_scan scan = {.frozen = true, .records = true, .timeout_ns = 5 * S};
        assert_int_equal(torc_scan(client, &scan, take_piece, &scanning, NULL), 0);
        assert_true(scanning.pieces > 5 && scanning.keys == 1000);
        torc_client_close(client);
        end();
    }
}

TEST_GROUP(lag_return)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stall_at_200000_writes_per_second_costs_no_delta),
        cmocka_unit_test(a_backlog_takes_large_entries_and_serves_a_disk),
        cmocka_unit_test(a_delta_follows_a_backlog_that_has_overflowed),
        cmocka_unit_test(no_write_waits_for_a_member_that_has_caught_up_and_stalls_again),
        cmocka_unit_test(a_quota_is_set_without_the_vote_of_a_member_that_is_behind),
        cmocka_unit_test(lookups_and_the_change_callback_go_on),
        cmocka_unit_test(lookups_end_if_the_member_does_not_follow_its_chain),
        cmocka_unit_test(a_watch_misses_nothing),
        cmocka_unit_test(a_snapshot_scan_ends_where_it_began),
    };
    return GROUP_RUN(tests);
}
