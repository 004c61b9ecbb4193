/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commit indexes wait for a packet that goes anyway, unless somebody would wait for them.
 */
#include "drivers/net/sim/sim.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS TALE_MS
#define US 1000ull

struct outcome {
    uint64_t calls, packets, longest_ns;
};

/* A call each `every_ns` for 10 ms, on one chain, whose links carry entries in one direction. */
static struct outcome steady(struct world_config config, uint64_t every_ns, unsigned reads)
{
    config.seed = config.partitions = 1;
    config.nodes = 3;
    config.class.session_window = 64;
    struct world *world = tale_world(&config);
    struct load *load = load_create(world, &(struct load_config){.keys = reads > 0 ? 1 : 50,
                                               .value_bytes = 8,
                                               .every_ns = every_ns,
                                               .reads = reads,
                                               .deadline_ns = 1000 * MS});
    assert_true(load_all(load, LOAD_PUT, NULL, NULL) > 0);
    world_run(world, MS);
    load_resume(load);
    world_run(world, MS);
    size_t count;
    (void)load_records(load, &count);
    const uint64_t sent = net_sim_counters(world_net(world))->sent;
    world_run(world, 10 * MS);
    load_pause(load);
    struct outcome outcome = {.packets = net_sim_counters(world_net(world))->sent - sent};
    world_run(world, 100 * MS);
    const struct load_record *record = load_records(load, &count);
    for (size_t i = 0; i < count; i++) {
        const uint64_t ns = record[i].end_ns - record[i].start_ns;
        assert_true(record[i].is_ok);
        outcome.longest_ns = ns > outcome.longest_ns ? ns : outcome.longest_ns;
    }
    assert_true(count > 0);
    outcome.calls = count;
    load_destroy(load);
    world_destroy(world);
    return outcome;
}

static void a_put_needs_little_more_than_its_four_packets(void **state)
{
    (void)state;
    const struct outcome outcome = steady((struct world_config){.class.window = 256}, 10 * US, 0);
    assert_in_range(outcome.packets * 10, outcome.calls * 40, outcome.calls * 43);
    assert_in_range(outcome.longest_ns, 20 * US, 25 * US);
}

static void they_do_not_wait_until_a_small_window_is_full(void **state)
{
    (void)state;
    const struct outcome outcome = steady((struct world_config){.class.window = 16}, 10 * US, 0);
    assert_in_range(outcome.longest_ns, 20 * US, 25 * US);
}

static void they_do_not_wait_until_a_small_credit_is_used_up(void **state)
{
    (void)state;
    const struct outcome outcome =
        steady((struct world_config){.class.window = 256, .receive_packets = 16}, 10 * US, 0);
    assert_in_range(outcome.longest_ns, 20 * US, 25 * US);
}

static void they_do_not_wait_while_reads_ask_the_tail(void **state)
{
    (void)state;
    const struct outcome outcome = steady((struct world_config){.class.window = 256}, 10 * US, 50);
    assert_in_range(outcome.longest_ns, 20 * US, 50 * US);
}

static void read_indexes_share_their_packets(void **state)
{
    (void)state;
    const struct outcome outcome = steady((struct world_config){.class.window = 256}, 5 * US, 50);
    /* With packets of their own, a call takes 4.39. */
    assert_in_range(outcome.packets * 10, outcome.calls * 30, outcome.calls * 43);
}

static void a_new_session_takes_writes_at_once(void **state)
{
    (void)state;
    struct world *world = tale_chain(3);
    char key[16];
    struct hand first = tale_hand(world, 0, key), second = hand_new(world, 1);
    assert_int_equal(hand_do(&first, 0, WIRE_OP_PUT, key, "a", 0).status, TORC_STATUS_OK);
    world_run(world, 20 * US); /* each link upstream has just sent a packet */
    assert_true(hand_open(&second, 0, 7));
    assert_int_equal(hand_do(&second, 0, WIRE_OP_PUT, key, "b", 0).status, TORC_STATUS_OK);
    world_destroy(world);
}

TEST_GROUP(commits)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_put_needs_little_more_than_its_four_packets),
        cmocka_unit_test(they_do_not_wait_until_a_small_window_is_full),
        cmocka_unit_test(they_do_not_wait_until_a_small_credit_is_used_up),
        cmocka_unit_test(they_do_not_wait_while_reads_ask_the_tail),
        cmocka_unit_test(read_indexes_share_their_packets),
        cmocka_unit_test(a_new_session_takes_writes_at_once),
    };
    return GROUP_RUN(tests);
}
