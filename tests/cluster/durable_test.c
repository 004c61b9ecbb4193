/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Durability `disk`: what was acknowledged is there again, whoever goes down and in whatever order
 * they come back.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "drivers/disk/sim.h"
#include "engine/cluster/state.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/world_inside.h"

#define MS TALE_MS

static void all_come_back_in_every_order(void **state)
{
    (void)state;
    static const unsigned order[6][3] = {
        {1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}};
    struct hand hand[3];
    struct world *world = durable_world(1, 3, 1, 3);
    durable_open(hand, world, 3);
    for (unsigned turn = 0; turn < 6; turn++) {
        for (uint32_t p = 0; p < 3; p++)
            for (unsigned key = 0; key < 5; key++)
                durable_put(&hand[p], p, key, 100 * turn + key);
        for (unsigned id = 1; id <= 3; id++)
            world_kill(world, id);
        for (unsigned i = 0; i < 3; i++) {
            world_start(world, order[turn][i]);
            world_run(world, 100 * MS);
        }
        durable_whole(world);
        for (uint32_t p = 0; p < 3; p++)
            for (unsigned key = 0; key < 5; key++)
                durable_is_there(&hand[p], p, key, 100 * turn + key);
    }
    world_destroy(world);
}

/* Bytes that the segments of the data's logs take on a node's disk. */
static uint64_t log_bytes(struct world *world, unsigned id)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment segment[64];
    uint64_t bytes = 0;
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, segment, 64);
    for (int i = 0; i < count; i++)
        bytes += segment[i].bytes;
    return bytes;
}

static void the_log_on_disk_stays_bounded(void **state)
{
    (void)state;
    struct hand hand[2];
    struct world *world = durable_world(2, 3, 1, 2);
    uint64_t max = 0;
    durable_open(hand, world, 2);
    for (unsigned i = 0; i < 12000; i++) {
        durable_put(&hand[i & 1], i & 1, i / 2 % 50, i);
        const uint64_t bytes = log_bytes(world, 1 + i % 3);
        max = bytes > max ? bytes : max;
    }
    print_message("most %llu, deleted %llu, snapshots %llu\n", (unsigned long long)max,
        (unsigned long long)disk_sim_counters(world_disk(world, 1))->deleted,
        (unsigned long long)WORLD_COUNTER(world, 1, disk_snapshots));
    durable_down_and_up(world, 3);
    for (unsigned i = 12000 - 100; i < 12000; i++)
        durable_is_there(&hand[i & 1], i & 1, i / 2 % 50, i);
    for (unsigned id = 1; id <= 3; id++) {
        assert_int_equal(disk_sim_counters(world_disk(world, id))->misused, 0);
        assert_int_equal(disk_sim_counters(world_disk(world, id))->unpinned, 0);
    }
    world_destroy(world);
}

/* Far from its budget a log keeps its old segments, until somebody asks. */
static void snapshots_that_are_asked_for_free_old_segments(void **state)
{
    (void)state;
    struct hand hand[2];
    struct torc_disk_segment before, after;
    struct world *world = durable_world(14, 3, 1, 2);
    struct shared *shared = world_meeting(world, 2);
    struct torc_disk *disk = world_disk(world, 2);
    durable_open(hand, world, 2);
    for (unsigned i = 0; i < 600; i++)
        durable_put(&hand[i & 1], i & 1, i / 2 % 50, i);
    assert_true(disk->ops->list(disk, TORC_DISK_STREAM_WORKER, &before, 1) > 1);
    const uint64_t snapshots = WORLD_COUNTER(world, 2, disk_snapshots);
    shared->renew++;
    world_run(world, 200 * MS);
    assert_int_equal(shared->worker[0].renewed, shared->renew);
    assert_true(WORLD_COUNTER(world, 2, disk_snapshots) >= snapshots + 2);
    assert_true(disk->ops->list(disk, TORC_DISK_STREAM_WORKER, &after, 1) > 0);
    assert_true(after.segment > before.segment);
    durable_down_and_up(world, 3);
    for (unsigned i = 500; i < 600; i++)
        durable_is_there(&hand[i & 1], i & 1, i / 2 % 50, i);
    world_destroy(world);
}

static void who_restarts_gets_only_what_it_lacks(void **state)
{
    (void)state;
    struct hand hand[3];
    struct world *world = durable_world(10, 3, 1, 3);
    durable_open(hand, world, 3);
    for (unsigned i = 0; i < 300; i++)
        durable_put(&hand[i % 3], i % 3, i % 50, i);
    world_kill(world, 2);
    world_run(world, 100 * MS);
    for (unsigned i = 300; i < 330; i++)
        durable_put(&hand[i % 3], i % 3, i % 50, i);
    world_start(world, 2);
    durable_whole(world);
    assert_int_equal(WORLD_COUNTER(world, 2, joins_by_log), 3);
    for (unsigned i = 280; i < 330; i++)
        durable_is_there(&hand[i % 3], i % 3, i % 50, i);
    world_destroy(world);
}

static int former_segments(struct world *world, unsigned id)
{
    struct torc_disk *disk = world_disk(world, id);
    return disk->ops->list(disk, TORC_DISK_STREAM_WORKER + 1, NULL, 0);
}

/* Has one gone since there were so many? */
static bool a_former_log_went(struct world *world, void *before)
{
    int segments = 0;
    for (unsigned id = 1; id <= 3; id++)
        segments += former_segments(world, id);
    return segments != *(const int *)before;
}

static void start_with_all_partitions(struct world *world, unsigned id, uint32_t partitions)
{
    world_start(world, id);
    for (uint32_t p = 0; p < partitions; p++)
        assert_true(((const struct shared *)world_node(world, id))->kept[p].is_present);
}

/* Half of the workers are gone for good, and the power again and again while their logs move. */
static void logs_of_former_workers_go_once_others_have_it_all(void **state)
{
    (void)state;
    struct hand hand[4];
    struct world *world = durable_world(15, 3, 2, 4);
    durable_open(hand, world, 4);
    for (unsigned i = 0; i < 400; i++)
        durable_put(&hand[i % 4], i % 4, i / 4 % 50, i);
    for (unsigned turn = 0; turn < 12; turn++) {
        int former = 0;
        for (unsigned id = 1; id <= 3; id++)
            world_kill(world, id);
        for (unsigned id = 1; id <= 3; id++) {
            former += former_segments(world, id);
            assert_true(turn > 0 || former_segments(world, id) > 0);
            world_workers(world, id, 1);
            start_with_all_partitions(world, id, 4);
        }
        /* what such a log had must be in another one at the moment in which it goes */
        (void)world_run_until(world, a_former_log_went, &former, turn * MS);
    }
    durable_whole(world);
    world_run(world, 500 * MS);
    for (unsigned id = 1; id <= 3; id++) {
        assert_int_equal(former_segments(world, id), 0);
        assert_int_equal(disk_sim_counters(world_disk(world, id))->misused, 0);
    }
    durable_down_and_up(world, 3);
    for (unsigned i = 200; i < 400; i++)
        durable_is_there(&hand[i % 4], i % 4, i / 4 % 50, i);
    world_destroy(world);
}

/* Segments that have been removed from the first worker's log. */
static uint64_t segments_gone(struct world *world, unsigned id)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment segment[64];
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, segment, 64);
    assert_in_range(count, 1, 64);
    return segment[count - 1].segment - (uint64_t)count;
}

/* A segment that stayed would leave a hole behind it. That counts as a loss, which may cast doubt
 * on the logs of former workers: their chains would wait for an operator. */
static void a_failed_removal_is_no_damage(void **state)
{
    (void)state;
    struct hand hand[4];
    struct world *world = durable_world(16, 3, 2, 4);
    unsigned puts = 0;
    durable_open(hand, world, 4);
    for (unsigned id = 1; id <= 3; id++)
        disk_sim_fail(
            world_disk(world, id), TORC_DISK_STREAM_WORKER, TORC_DISK_DELETE, 0, TORC_DISK_FAILED);
    for (unsigned id = 1; id <= 3; id++) {
        for (; puts < 4 || segments_gone(world, id) < 2; puts++)
            durable_put(&hand[puts % 4], puts % 4, puts / 4 % 50, puts);
        assert_int_equal(disk_sim_counters(world_disk(world, id))->failed, 1);
    }
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        world_workers(world, id, 1);
        start_with_all_partitions(world, id, 4);
        assert_int_equal(node_restore_report(world_node(world, id))->damaged, 0);
        const struct shared *shared = (const struct shared *)world_node(world, id);
        for (uint32_t p = 0; p < 4; p++)
            assert_int_equal(shared->kept[p].suspect & WIRE_KEPT_DAMAGED, 0);
    }
    durable_whole(world);
    for (unsigned i = puts - 200; i < puts; i++)
        durable_is_there(&hand[i % 4], i % 4, i / 4 % 50, i);
    world_destroy(world);
}

/* ---- who is waited for ---- */

static void slow(struct world *world, unsigned id, uint64_t delay_ns)
{
    disk_sim_faults(world_disk(world, id), &(struct disk_sim_faults){.delay_ns = delay_ns});
}

static void an_answer_waits_for_every_disk(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(11, &hand, 3);
    for (unsigned id = 1; id <= 3; id++) {
        slow(world, id, 20 * MS);
        const uint64_t before_ns = world_now_ns(world);
        durable_put(&hand, 0, id, id);
        assert_true(world_now_ns(world) - before_ns >= 20 * MS);
        slow(world, id, MS / 50);
        world_run(world, 50 * MS);
    }
    world_destroy(world);
}

/* The id of the member at that place of partition 0's chain. */
static unsigned member_at(const struct world *world, unsigned place)
{
    const struct state *state = world_newest(world);
    return state->member[state_replicas(state, 0)[place].member].id;
}

/* A member that was promoted is enough to come back from, however slow its disk is. */
static void a_joiner_is_none_before_its_disk_has_it_all(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_world(12, 5, 1, 1);
    durable_open(&hand, world, 1);
    for (unsigned i = 0; i < 100; i++)
        durable_put(&hand, 0, i % 10, i);
    const unsigned stay[2] = {member_at(world, 0), member_at(world, 1)};
    for (unsigned id = 1; id <= 5; id++)
        if (id != stay[0] && id != stay[1])
            slow(world, id, 5 * MS);
    world_kill(world, member_at(world, 2));
    while (world_newest(world)->chain[0].length == 3)
        world_run(world, MS / 4);
    while (world_newest(world)->chain[0].length < 3)
        world_run(world, MS / 4);
    for (unsigned id = 1; id <= 5; id++)
        if (world_node(world, id) != NULL)
            world_kill(world, id);
    for (unsigned id = 1; id <= 5; id++)
        if (id != stay[0] && id != stay[1])
            world_start(world, id);
    world_run(world, 500 * MS);
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_RESET, .epoch = UINT64_MAX});
    world_run(world, 500 * MS); /* one log counts only by an operator's command */
    for (unsigned i = 90; i < 100; i++)
        durable_is_there(&hand, 0, i % 10, i);
    world_destroy(world);
}

/* The head wrote what nobody else heard of; the others went on without it. */
static void what_was_dropped_does_not_come_back(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(13, &hand, 3);
    const unsigned head = durable_dropped(world, &hand);
    const uint64_t last = world_meeting(world, head)->worker[0].report[0].last;
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    world_start(world, head);
    assert_int_equal(world_meeting(world, head)->kept[0].last, last); /* other logs would hide it */
    world_run(world, 100 * MS);
    for (unsigned id = 1; id <= 3; id++)
        if (id != head)
            world_start(world, id);
    durable_whole(world);
    durable_is_there(&hand, 0, 1, 77);
    world_destroy(world);
}

/* ---- errors ---- */

/* One request fails, whichever it is: the log goes on in another segment. */
static void one_error_costs_nothing(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(7, &hand, 3);
    unsigned value = 0;
    for (unsigned skip = 0; skip < 6; skip++) {
        for (unsigned id = 1; id <= 3; id++)
            disk_sim_fail(
                world_disk(world, id), TORC_DISK_STREAM_WORKER, 0, skip, TORC_DISK_FAILED);
        for (unsigned i = 0; i < 8; i++, value++)
            durable_put(&hand, 0, value % 10, value);
    }
    for (unsigned id = 1; id <= 3; id++) {
        struct node_disk_state disk;
        node_disk_state(world_node(world, id), 0, &disk);
        assert_true(disk.failed >= 5 && disk.error == EIO && disk.how == DISK_FINE);
        assert_int_equal(disk_sim_counters(world_disk(world, id))->failed, 6);
        assert_int_equal(disk_sim_counters(world_disk(world, id))->misused, 0);
    }
    durable_down_and_up(world, 3);
    for (unsigned i = value - 10; i < value; i++)
        durable_is_there(&hand, 0, i % 10, i);
    world_destroy(world);
}

static void who_has_no_disk_any_more_is_left_out(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(8, &hand, 3);
    const struct disk_sim_faults dead = {.delay_ns = 20000, .failure = 65536};
    const struct disk_sim_faults fine = {.delay_ns = 20000};
    char text[512];
    disk_sim_faults(world_disk(world, 2), &dead);
    char key[16];
    hand_key(world, 0, 0, key);
    hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, key, "w", 0);
    world_run(world, 200 * MS);
    node_trouble(world_node(world, 2), text, sizeof text);
    assert_non_null(strstr(text, "storage failed"));
    assert_int_equal(world_newest(world)->chain[0].length, 2);
    const uint64_t epoch = world_newest(world)->epoch;
    world_run(world, 2000 * MS);
    assert_int_equal(world_newest(world)->epoch, epoch); /* it stays out */
    node_trouble(world_node(world, 1), text, sizeof text);
    assert_non_null(strstr(text, "member 2 (n2) has stopped serving, since its disk failed"));
    durable_put(&hand, 0, 1, 7);
    world_kill(world, 2);
    disk_sim_faults(world_disk(world, 2), &fine);
    world_start(world, 2);
    durable_whole(world);
    durable_is_there(&hand, 0, 1, 7);
    world_destroy(world);
}

/* Disks that hold less than their logs may take: what is obsolete makes room before they are full,
 * whenever the power goes. */
static void what_is_obsolete_fills_no_disk(void **state)
{
    (void)state;
    struct hand hand[2];
    struct world *world = durable_world(18, 3, 1, 2);
    durable_open(hand, world, 2);
    for (unsigned id = 1; id <= 3; id++)
        world_disk_holds(world, id, 12000000);
    for (unsigned i = 0; i < 12000; i++) {
        durable_put(&hand[i & 1], i & 1, i / 2 % 50, i);
        if (i % 4000 == 3999)
            durable_down_and_up(world, 3);
    }
    for (unsigned i = 12000 - 100; i < 12000; i++)
        durable_is_there(&hand[i & 1], i & 1, i / 2 % 50, i);
    for (unsigned id = 1; id <= 3; id++)
        assert_int_equal(disk_sim_counters(world_disk(world, id))->without_space, 0);
    world_destroy(world);
}

/* Whoever's disk is full, the head says so; and it goes on by itself. */
static void full_disk_at(unsigned place)
{
    struct hand hand;
    struct world *world = durable_small(9, &hand, 3);
    struct disk_sim_faults full = {.delay_ns = 20000, .capacity = 4096};
    const unsigned member = member_at(world, place);
    char key[16], text[512];
    disk_sim_faults(world_disk(world, member), &full);
    disk_sim_fail(
        world_disk(world, member), TORC_DISK_STREAM_WORKER, TORC_DISK_WRITE, 0, TORC_DISK_NO_SPACE);
    hand_key(world, 0, 0, key);
    hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, key, "w", 0);
    world_run(world, 50 * MS);
    for (unsigned i = 0; i < 20; i++) {
        const struct hand_reply reply = hand_do(&hand, 0, WIRE_OP_PUT, key, "x", 0);
        assert_true(reply.came);
        assert_int_equal(reply.status, TORC_STATUS_NO_SPACE);
        world_run(world, 50 * MS);
    }
    node_trouble(world_node(world, member), text, sizeof text);
    assert_non_null(strstr(text, "disk is full"));
    full.capacity = 0;
    disk_sim_faults(world_disk(world, member), &full);
    world_run(world, 700 * MS);
    durable_put(&hand, 0, 1, 8);
    durable_down_and_up(world, 3);
    durable_is_there(&hand, 0, 1, 8);
    world_destroy(world);
}

static void a_full_disk_is_waited_with(void **state)
{
    (void)state;
    for (unsigned place = 0; place < 3; place++)
        full_disk_at(place);
}

TEST_GROUP(durable)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_come_back_in_every_order),
        cmocka_unit_test(the_log_on_disk_stays_bounded),
        cmocka_unit_test(snapshots_that_are_asked_for_free_old_segments),
        cmocka_unit_test(who_restarts_gets_only_what_it_lacks),
        cmocka_unit_test(logs_of_former_workers_go_once_others_have_it_all),
        cmocka_unit_test(a_failed_removal_is_no_damage),
        cmocka_unit_test(an_answer_waits_for_every_disk),
        cmocka_unit_test(a_joiner_is_none_before_its_disk_has_it_all),
        cmocka_unit_test(what_was_dropped_does_not_come_back),
        cmocka_unit_test(one_error_costs_nothing),
        cmocka_unit_test(who_has_no_disk_any_more_is_left_out),
        cmocka_unit_test(what_is_obsolete_fills_no_disk),
        cmocka_unit_test(a_full_disk_is_waited_with),
    };
    return GROUP_RUN(tests);
}
