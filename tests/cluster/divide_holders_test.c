/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that fails while its partition is being split costs no acknowledged write (D13 to D15).
 */
#include "tests/cluster/holders_fixture.h"
#include "tests/harness/caller.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"

static void a_split_commits_no_write_with_too_few_members(void **unused)
{
    (void)unused;
    struct scene scene = scene_of((struct world_config){.places = 4});
    struct tale_loss entries = {.type = WIRE_FRAME_FORWARD, .count = UINT32_MAX};
    world_lose_if(scene.world, tale_lose, &entries);
    assert_int_equal(status_of(&scene, WIRE_OP_PUT, 0), TORC_STATUS_TIMED_OUT);
    assert_int_equal(divide_ask(scene.world, 0, 2).status, TORC_STATUS_OK);
    world_run(scene.world, 50 * MS);
    world_kill(scene.world, scene.tail);
    world_start(scene.world, scene.tail);
    struct tale_loss joins = {.type = WIRE_FRAME_JOIN_AGREED, .count = UINT32_MAX};
    world_lose_if(scene.world, tale_lose, &joins);
    assert_false(hand_wait(&scene.hand, scene.hand.number, S).came);
    joins.count = 0;
    divide_await_end(scene.world);
    ends_without_loss(&scene);
}

static void ends_divided(struct scene *scene, uint64_t keys)
{
    divide_await_end(scene->world);
    assert_int_equal(divide_keys(scene->world, 0) + divide_keys(scene->world, 1), keys);
    ends_without_loss(scene);
}

/* Before the tail has divided or after it, either member is cut off or crashes. The other one
 * stays, or loses its copy. */
static void a_member_that_leaves_during_a_split_stays_a_holder(void **unused)
{
    (void)unused;
    enum { LATE = 1, HEAD = 2, OTHER_IS_LOST = 4, CRASH = 8, CASES = 16, KEYS = 12 };
    for (unsigned how = 0; how < CASES; how++) {
        struct scene scene = scene_of((struct world_config){
            .places = 4, .class.durability = (how & CRASH) != 0 ? DISK : 0, .trust_sync = true});
        struct world *world = scene.world;
        const unsigned leaver = (how & HEAD) != 0 ? scene.head : scene.tail, other = 3 - leaver;
        for (unsigned key = 2; key < KEYS; key++)
            durable_put(&scene.hand, 0, key, 1);
        divide_until_pause(world);
        struct tale_loss commits = {.type = WIRE_FRAME_COMMITTED, .skip = 1, .count = UINT32_MAX};
        world_lose_if(world, tale_lose, &commits);
        if ((how & LATE) != 0)
            divide_await_step(world, scene.tail, VNODE_DIVISION_DONE);
        if ((how & CRASH) != 0)
            world_kill(world, leaver);
        cut_off(world, leaver);
        commits.count = 0;
        assert_true(is_former(world, leaver));
        if ((how & OTHER_IS_LOST) != 0)
            world_kill(world, other);
        if ((how & CRASH) != 0)
            world_start(world, leaver);
        heals(world);
        if ((how & OTHER_IS_LOST) != 0) {
            world_wipe(world, other);
            world_start(world, other);
        }
        ends_divided(&scene, KEYS);
    }
}

/* Rule 6: the holder's vnode stays in its old chain epoch, and its node may get a lease again. */
static void a_holder_that_has_split_gives_up_its_reads(void **unused)
{
    (void)unused;
    struct scene scene = scene_of((struct world_config){.places = 4});
    struct world *world = scene.world;
    divide_until_pause(world);
    struct tale_loss commits = {.type = WIRE_FRAME_COMMITTED, .skip = 1, .count = UINT32_MAX};
    world_lose_if(world, tale_lose, &commits);
    divide_await_step(world, scene.tail, VNODE_DIVISION_DONE);
    cut_off(world, scene.tail);
    commits.count = 0;

    const struct vnode_set *set = set_of(world, scene.tail);
    const uint32_t vnode = set->by_place[0];
    const uint64_t epoch = set->chains.chain[vnode].epoch;
    world_heal(world);
    for (unsigned i = 0; i < 1000000 && set->ring->chain_epoch[0] == epoch; i++)
        world_run(world, MS / 1000);
    assert_int_equal(set->chains.chain[vnode].epoch, epoch);
    assert_int_equal(set->vnode[vnode].gave_up, epoch);
    divide_await_end(world);
    ends_without_loss(&scene);
}

/* Keeps one node moving keys, as a large partition would. */
static void prolong_move(void *slow_set, unsigned id, unsigned worker)
{
    (void)id;
    (void)worker;
    ((struct vnode_set *)slow_set)->division->move.cursor = 0;
}

/* One member has split. The other still moves keys, while a write to another partition takes its
 * commit indexes to the disk. Then it crashes, or all nodes do. */
static void a_member_that_crashes_while_keys_move_splits_at_the_same_entry(void **unused)
{
    (void)unused;
    enum { HEAD = 1, ALL = 2, CASES = 4, KEYS = 2000 };
    for (unsigned how = 0; how < CASES; how++) {
        struct world *world = divide_world((struct world_config){.witness = 3,
            .replicas = 2,
            .partitions = 2,
            .heartbeat_ns = 10 * MS,
            .lease_ns = 100 * MS,
            .large_logs = true,
            .class = {.durability = DISK, .min_members = 2, .kv_blocks = 8000}});
        struct scene scene = {.world = world, .hand = hand_new(world, 2)};
        const unsigned slow = divide_member(world, 0, (how & HEAD) != 0 ? 0 : 1);
        assert_true(hand_open(&scene.hand, 0, 1));
        for (unsigned key = 0; key < KEYS; key++)
            durable_put(&scene.hand, 0, key, 1);
        world_watch(world, prolong_move, set_of(world, slow));
        divide_until_pause(world);
        divide_await_step(world, 3 - slow, VNODE_DIVISION_DONE);
        divide_await_step(world, slow, VNODE_DIVISION_MOVES);
        assert_true(hand_open(&scene.hand, 1, 2));
        assert_int_equal(set_of(world, slow)->division->step, VNODE_DIVISION_MOVES);
        world_watch(world, check_ledger, world);
        for (unsigned id = 1; id <= 3; id++) {
            if (id == slow || (how & ALL) != 0) {
                world_kill(world, id);
                world_start(world, id);
            }
        }
        world_run(world, S);
        divide_await_end(world);
        scene.hand = hand_new(world, 3); /* the first one may get its last answer again */
        assert_true(hand_open(&scene.hand, 2, 3));
        assert_int_equal(divide_keys(world, 0) + divide_keys(world, 2), KEYS);
        ends_without_loss(&scene);
    }
}

/* With three replicas, one node fails for good, or all crash and only two return. */
static void one_failure_among_three_stops_no_split(void **unused)
{
    (void)unused;
    for (unsigned step = VNODE_DIVISION_READY; step <= VNODE_DIVISION_DONE; step += 2) {
        for (unsigned how = 0; how < 6; how++) {
            struct scene scene =
                scene_of((struct world_config){.nodes = 3, .places = 4, .class.durability = DISK});
            struct world *world = scene.world;
            const unsigned lost = how % 3 + 1;
            divide_until_pause(world);
            divide_await_step(world, scene.tail, step);
            world_kill(world, lost);
            for (unsigned id = 1; id <= 3 && how >= 3; id++) {
                if (id != lost) {
                    world_kill(world, id);
                    world_start(world, id);
                }
            }
            world_run(world, S);
            assert_int_equal(world_newest(world)->places, 2);
            for (uint32_t p = 0; p < 2; p++)
                assert_true(hand_open(&scene.hand, p, 2 + p));
            assert_int_equal(divide_keys(world, 0) + divide_keys(world, 1), 2);
            ends_without_loss(&scene);
        }
    }
}

static void a_split_goes_on_once_its_former_member_is_removed(void **unused)
{
    (void)unused;
    struct scene scene = scene_of((struct world_config){.nodes = 3, .replicas = 2, .places = 4});
    divide_until_pause(scene.world);
    dies(scene.world, scene.tail);
    assert_int_equal(world_newest(scene.world)->places, 1);
    const struct wire_admin removal = {.verb = WIRE_VERB_REMOVE, .id = scene.tail};
    assert_int_equal(operator_ask(scene.world, &removal).status, TORC_STATUS_OK);
    ends_divided(&scene, 2);
}

/* Rule O5. Scans may follow each other for ever, so the pause of D13 must not wait for them. */
static void a_split_does_not_wait_for_snapshot_scans(void **unused)
{
    (void)unused;
    enum { KEYS = 8 }; /* more than one piece, so the snapshot stays open */
    struct scene scene = scene_of((struct world_config){.nodes = 3, .replicas = 3, .places = 4});
    struct world *world = scene.world;
    (void)fill(&scene.hand, world, 0, KEYS);
    struct caller *caller = caller_create(world, 1, 0);
    const struct torc_scan_frozen question = {.wanted = TORC_SCAN_RECORDS};
    const struct client_call scan = {
        .key = &question, .key_bytes = sizeof question, .level = WIRE_READ_TAIL};
    const uint64_t deadline_ns = world_now_ns(world) + S;
    for (unsigned scans = 0; world_newest(world)->places == 1; scans++) {
        assert_true(world_now_ns(world) < deadline_ns);
        caller_begin_scan(caller, scan);
        (void)caller_await(caller);
        world_run(world, world->config.lease_ns / 4);
        if (scans == 0) {
            assert_int_not_equal(world_node(world, scene.tail)->worker[0]->side->scanned, 0);
            assert_int_equal(divide_ask(world, 0, 2).status, TORC_STATUS_OK);
        }
    }
    caller_destroy(caller);
    ends_divided(&scene, KEYS);
}

TEST_GROUP(divide_holders)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_split_commits_no_write_with_too_few_members),
        cmocka_unit_test(a_member_that_leaves_during_a_split_stays_a_holder),
        cmocka_unit_test(a_holder_that_has_split_gives_up_its_reads),
        cmocka_unit_test(a_member_that_crashes_while_keys_move_splits_at_the_same_entry),
        cmocka_unit_test(one_failure_among_three_stops_no_split),
        cmocka_unit_test(a_split_goes_on_once_its_former_member_is_removed),
        cmocka_unit_test(a_split_does_not_wait_for_snapshot_scans),
    };
    return GROUP_RUN(tests);
}
