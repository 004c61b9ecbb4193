/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What membership promises in figures, in virtual time and with the default timers: service goes on
 * within the lease and 50 ms after a member dies, whoever it was; and writers do not notice that
 * another joins.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/base/histogram.h"
#include "engine/cluster/state.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS       1000000ull
#define LEASE_NS (10 * MS)
#define AGAIN_NS (LEASE_NS + 50 * MS)
#define FLOWS_NS (2 * MS) /* what a call needs at most while nothing is wrong */
#define WORLDS   4u
#define JOINS    12u
#define KEYS     20000u

static bool whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

static struct world *served(uint64_t seed, unsigned nodes, unsigned replicas)
{
    struct world *world = world_create(&(struct world_config){.seed = seed,
        .nodes = nodes,
        .replicas = replicas,
        .partitions = 16,
        .claim = TORC_CLAIM_SPREAD,
        .delay_ns = 10000,
        .jitter_ns = 5000,
        .class = {.window = 256, .kv_blocks = 100000}});
    assert_true(world_run_until(world, whole, NULL, 3000 * MS));
    return world;
}

/* Of 1000 reads: those that needed the tail's word. */
static double dirty_of(struct world *world, unsigned nodes)
{
    uint64_t dirty = 0, all = 0;
    for (unsigned id = 1; id <= nodes; id++) {
        if (world_node(world, id) == NULL)
            continue;
        dirty += WORLD_COUNTER(world, id, reads_dirty);
        all += WORLD_COUNTER(world, id, reads_clean) + WORLD_COUNTER(world, id, reads_dirty);
    }
    return all > 0 ? 1000.0 * (double)dirty / (double)all : 0;
}

/* ---- who dies ---- */

enum who { HEAD, MIDDLE, TAIL, TWO, LEADER, WHOS };
static const char *const names[WHOS] = {"head", "middle", "tail", "two of three", "leader of Raft"};

static unsigned placed(const struct world *world, unsigned place)
{
    const struct ring *ring = world_ring(world);
    return ring->member[ring_chain(ring, 0)[place].member].id;
}

static void kill_them(struct world *world, enum who who)
{
    unsigned first = placed(world, 0), middle = placed(world, 1), last = placed(world, 2);
    unsigned leader = world_leader(world);
    world_kill(world, who == HEAD || who == TWO ? first
                      : who == MIDDLE           ? middle
                      : who == TAIL             ? last
                                                : leader);
    if (who == TWO)
        world_kill(world, last);
}

/*
 * How long after `since_ns` the last call ended that had been held up by what happened then. Calls
 * that began later than that must flow as ever.
 */
static uint64_t held_up_ns(const struct load_record *call, size_t count, uint64_t since_ns)
{
    uint64_t end_ns = since_ns;
    for (size_t i = 0; i < count; i++) {
        assert_true(call[i].done);
        if (call[i].end_ns - call[i].start_ns > FLOWS_NS && call[i].end_ns > end_ns)
            end_ns = call[i].end_ns;
    }
    return end_ns - since_ns;
}

static uint64_t gap_ns(uint64_t seed, enum who who, double *dirty)
{
    struct world *world = served(seed, 5, 3);
    struct load *load = load_create(world, &(struct load_config){.keys = 64,
                                               .reads = 50,
                                               .value_bytes = 100,
                                               .every_ns = MS / 10,
                                               .deadline_ns = 2000 * MS});
    size_t count;
    (void)load_all(load, LOAD_PUT, NULL, NULL);
    load_resume(load);
    world_run(world, 50 * MS + world_random(world, 20 * MS));
    uint64_t killed_ns = world_now_ns(world);
    (void)load_records(load, &count);
    kill_them(world, who);
    world_run(world, 300 * MS);
    load_pause(load);
    world_run(world, 100 * MS);
    const struct load_record *call = load_records(load, &count);
    uint64_t gap = held_up_ns(call, count, killed_ns);
    *dirty += dirty_of(world, 5) / WORLDS;
    load_destroy(load);
    world_destroy(world);
    return gap;
}

static void service_goes_on_soon(void **unused)
{
    (void)unused;
    uint64_t worst = 0;
    for (enum who who = 0; who < WHOS; who++) {
        uint64_t max = 0;
        double dirty = 0;
        for (uint64_t seed = 1; seed <= WORLDS; seed++) {
            uint64_t gap = gap_ns(seed, who, &dirty);
            max = gap > max ? gap : max;
        }
        printf("%s killed: service went on after %llu us at most; %.1f of 1000 reads were dirty\n",
            names[who], (unsigned long long)max / 1000, dirty);
        worst = max > worst ? max : worst;
    }
    assert_true(worst <= AGAIN_NS);
}

/* ---- joining ---- */

/* Calls of several worlds: a few slow ones of a single world say little of one in a hundred. */
struct calls {
    struct histogram puts;
    size_t count;
};

static void add_calls(struct calls *all, struct load *load)
{
    size_t count;
    const struct load_record *call = load_records(load, &count);
    for (size_t i = 0; i < count; i++)
        if (call[i].kind == LOAD_PUT && call[i].end_ns != 0)
            histogram_record(&all->puts, call[i].end_ns - call[i].start_ns);
    all->count += count;
}

/* Says how long the return of a member took, which had lost all it knew. */
static uint64_t join_ns(uint64_t seed, struct calls *normal, struct calls *joining)
{
    struct world *world = served(seed, 4, 3);
    struct load *load = load_create(world, &(struct load_config){.keys = KEYS,
                                               .reads = 50,
                                               .value_bytes = 1000,
                                               .every_ns = MS / 20,
                                               .deadline_ns = 2000 * MS});
    size_t count;
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), KEYS);
    load_resume(load);
    world_run(world, 20 * MS);
    (void)load_records(load, &count);
    world_run(world, 200 * MS);
    add_calls(normal, load);
    world_kill(world, 2);
    world_run(world, 300 * MS);
    (void)load_records(load, &count);
    const uint64_t from_ns = world_now_ns(world);
    world_start(world, 2);
    assert_true(world_run_until(world, whole, NULL, 3000 * MS));
    add_calls(joining, load);
    const uint64_t took_ns = world_now_ns(world) - from_ns;
    load_destroy(load);
    world_destroy(world);
    return took_ns;
}

static void writers_do_not_notice_who_joins(void **unused)
{
    (void)unused;
    struct calls normal = {0}, joining = {0};
    uint64_t took_ns = 0;
    for (uint64_t seed = 1; seed <= JOINS; seed++)
        took_ns += join_ns(seed, &normal, &joining) / JOINS;
    const uint64_t usual_ns = histogram_percentile(&normal.puts, 99);
    const uint64_t then_ns = histogram_percentile(&joining.puts, 99);
    printf("p99 of a put: %llu us; %llu us while a member joined, which took %llu ms (%zu calls)\n",
        (unsigned long long)usual_ns / 1000, (unsigned long long)then_ns / 1000,
        (unsigned long long)(took_ns / MS), joining.count);
    assert_true(joining.count > 1000);
    assert_true(then_ns <= 2 * usual_ns);
}

TEST_GROUP(live)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(service_goes_on_soon),
        cmocka_unit_test(writers_do_not_notice_who_joins),
    };
    return GROUP_RUN(tests);
}
