/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members whose control answers while packets of data do not pass: all of them, those in one
 * direction, the long ones, or those of one worker. Writes to their chains stand still until they
 * are taken out of them, and nobody else is; mended, they come back by themselves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "engine/control/internal.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS       1000000ull
#define AWAY_NS  (400 * MS)
#define SOON_NS  (AWAY_NS + AWAY_NS / 2 + 50 * MS) /* some looks more, and what a death takes */
#define FLOWS_NS (2 * MS)

enum how { ALL, FROM_IT, TO_IT, LONG, ONE_WORKER, HOWS };
static const char *const names[HOWS] = {
    "nothing passes", "nothing from it", "nothing to it", "no long packet", "nothing of a worker"};

struct fault {
    enum how how;
    unsigned id;
};

static bool lose(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    const struct fault *fault = context;
    const bool out = from.ip == world_address(fault->id, 0).ip;
    const bool in = to.ip == world_address(fault->id, 0).ip;
    if (((const struct wire_packet *)packet)->type != WIRE_DATA)
        return false;
    switch (fault->how) {
    case FROM_IT:
        return out;
    case TO_IT:
        return in;
    case LONG:
        return (in || out) && bytes > 1000;
    case ONE_WORKER:
        return (out && from.port == WORLD_PORT + 1) || (in && to.port == WORLD_PORT + 1);
    default:
        return in || out;
    }
}

static bool whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

static struct world *served(unsigned nodes, unsigned replicas)
{
    struct world *world = world_create(&(struct world_config){.seed = nodes,
        .nodes = nodes,
        .workers = 2,
        .replicas = replicas,
        .partitions = 16,
        .claim = TORC_CLAIM_SPREAD,
        .delay_ns = 10000,
        .jitter_ns = 5000,
        .data_away_ns = AWAY_NS,
        .class = {.window = 256, .kv_blocks = 100000}});
    assert_true(world_run_until(world, whole, NULL, 3000 * MS));
    return world;
}

static struct load *loaded(struct world *world)
{
    struct load *load = load_create(world, &(struct load_config){.keys = 64,
                                               .reads = 50,
                                               .value_bytes = 1200,
                                               .every_ns = MS / 5,
                                               .deadline_ns = 2000 * MS});
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), 64);
    load_resume(load);
    world_run(world, 20 * MS);
    return load;
}

static void flows(struct world *world, struct load *load)
{
    size_t count;
    (void)load_records(load, &count);
    world_run(world, 50 * MS);
    load_pause(load);
    world_run(world, 50 * MS);
    const struct load_record *call = load_records(load, &count);
    assert_true(count > 100);
    for (size_t i = 0; i < count; i++)
        assert_true(call[i].done && call[i].end_ns - call[i].start_ns <= FLOWS_NS);
    load_resume(load);
}

static unsigned severed(const struct world *world)
{
    const struct state *state = world_newest(world);
    unsigned count = 0;
    for (uint16_t i = 0; i < state->slots; i++) {
        const bool out = (state->member[i].flags & STATE_ISOLATED) != 0;
        assert_int_equal(state->member[i].state, STATE_UP);
        assert_true(!out || state_replicas_of(state, i) == 0);
        count += out;
    }
    return count;
}

static bool is_severed(const struct world *world, unsigned id)
{
    const struct state *state = world_newest(world);
    return (state->member[state_slot(state, id)].flags & STATE_ISOLATED) != 0;
}

static void chains_go_on_without_it(void **unused)
{
    (void)unused;
    struct world *world = served(5, 3);
    struct load *load = loaded(world);
    for (enum how how = 0; how < HOWS; how++) {
        struct fault fault = {.how = how, .id = 1 + how};
        world_lose_if(world, lose, &fault);
        world_run(world, SOON_NS);
        assert_int_equal(severed(world), 1);
        assert_true(is_severed(world, fault.id));
        flows(world, load);
        world_run(world, 5 * AWAY_NS);
        assert_int_equal(severed(world), 1); /* nobody follows it, and it does not swing */
        const uint64_t mended_ns = world_now_ns(world);
        world_lose_if(world, NULL, NULL);
        assert_true(world_run_until(world, whole, NULL, 5 * AWAY_NS));
        assert_int_equal(severed(world), 0);
        printf("%s: back %llu ms after it was mended\n", names[how],
            (unsigned long long)((world_now_ns(world) - mended_ns) / MS));
        flows(world, load);
    }
    load_destroy(load);
    world_destroy(world);
}

/* Three nodes that have a replica each; then two, neither of which could say whose fault it is. */
static void nobody_has_to_spare_one(void **unused)
{
    (void)unused;
    for (unsigned nodes = 2; nodes <= 3; nodes++) {
        struct world *world = served(nodes, nodes);
        struct load *load = loaded(world);
        struct fault fault = {.how = ALL, .id = 2};
        world_lose_if(world, lose, &fault);
        world_run(world, SOON_NS);
        assert_int_equal(severed(world), 1);
        assert_true(nodes == 2 || is_severed(world, 2));
        flows(world, load);
        world_lose_if(world, NULL, NULL);
        assert_true(world_run_until(world, whole, NULL, 5 * AWAY_NS));
        flows(world, load);
        load_destroy(load);
        world_destroy(world);
    }
}

static bool lose_data(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)from, (void)to, (void)bytes;
    return ((const struct wire_packet *)packet)->type == WIRE_DATA;
}

/* Nobody hears anybody: the network gets ten times as long as one member, before single copies
 * serve. */
static void a_broken_network_gets_time_to_recover(void **unused)
{
    (void)unused;
    struct world *world = served(5, 3);
    struct load *load = loaded(world);
    const uint64_t epoch = world_newest(world)->epoch;
    world_lose_if(world, lose_data, NULL);
    world_run(world, 10 * AWAY_NS);
    assert_int_equal(severed(world), 0);
    assert_int_equal(world_newest(world)->epoch, epoch);
    world_run(world, 8 * AWAY_NS);
    flows(world, load);
    world_lose_if(world, NULL, NULL);
    assert_true(world_run_until(world, whole, NULL, 5 * AWAY_NS));
    flows(world, load);
    load_destroy(load);
    world_destroy(world);
}

/* Cuts a loaded cluster with the shipped settings into so many groups, for that long. Asserts that
 * no member is isolated. */
static void assert_all_return(unsigned nodes, unsigned replicas, unsigned groups, uint64_t cut_ms)
{
    struct world_config config = world_shipped();
    config.seed = cut_ms;
    config.protect = SEAL_NONE; /* for the load */
    config.nodes = nodes;
    config.replicas = replicas;
    config.partitions = 16;
    struct world *world = world_create(&config);
    assert_true(world_run_until(world, whole, NULL, 10000 * MS));
    const struct load_config writes = {
        .keys = 64, .value_bytes = 100, .every_ns = 5 * MS, .deadline_ns = 2000 * MS};
    struct load *load = load_create(world, &writes);
    load_resume(load);
    world_run(world, 200 * MS);
    for (unsigned from = 1; from <= nodes; from++)
        for (unsigned to = 1; to <= nodes; to++)
            world_cut(world, from, to, from % groups != to % groups);
    world_run(world, cut_ms * MS);
    world_heal(world);
    world_run(world, 2000 * MS);
    for (unsigned id = 1; id <= nodes; id++)
        assert_int_equal(world_node(world, id)->control->membership->counters.members_severed, 0);
    assert_true(world_whole(world));
    load_destroy(load);
    world_destroy(world);
}

/* The members of a chain that was cut off as a whole stay in it. On their return they report that
 * their links have been silent for as long as they were marked down. */
static void a_member_is_not_isolated_for_the_time_that_it_was_down(void **unused)
{
    (void)unused;
    for (uint64_t cut_ms = 1000; cut_ms < 4000; cut_ms += 780)
        assert_all_return(5, 2, 2, cut_ms);
}

/* If a cut ends together with the leases, a member is down only between two of its heartbeats. */
static void nor_by_a_report_from_before_it_went_down(void **unused)
{
    (void)unused;
    for (uint64_t cut_ms = 585; cut_ms < 640; cut_ms += 7)
        assert_all_return(3, 3, 3, cut_ms);
}

TEST_GROUP(isolated)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chains_go_on_without_it),
        cmocka_unit_test(nobody_has_to_spare_one),
        cmocka_unit_test(a_broken_network_gets_time_to_recover),
        cmocka_unit_test(a_member_is_not_isolated_for_the_time_that_it_was_down),
        cmocka_unit_test(nor_by_a_report_from_before_it_went_down),
    };
    return GROUP_RUN(tests);
}
