/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Storms: rings that change at random, shown late and unevenly, over a network that loses, repeats
 * and reorders, while clients write and read on all members; nodes that pause, lose their memory
 * and return. Whatever happens, what clients saw is linearizable, each log is a prefix of the one
 * before it, and in the end all members have the same state. `test-flux flux_storm SEED` runs one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/assert.h"
#include "tests/flux/flux.h"
#include "tests/harness/group.h"
#include "tests/sim/history/checker.h"

#define STORM_SEEDS 300u
#define STORM_MS    120u

static bool verbose;

static void tell(const struct flux *flux, const char *what, uint32_t partition, unsigned node)
{
    if (verbose)
        printf("[%8.3f] epoch %llu: p%u: %s %u\n", (double)flux->now_ns / FLUX_MS,
            (unsigned long long)flux->epoch, partition, what, node);
}

/* What the oracle has in mind: a member that is to go once its lease ended. */
struct storm {
    struct flux *flux;
    uint64_t next_ns;
    bool removing[FLUX_PARTITIONS];
    unsigned victim[FLUX_PARTITIONS];
    uint64_t start_ns[FLUX_NODES]; /* a node that is down comes back then; 0: it is up */
};

static void commit(struct storm *storm, uint32_t partition)
{
    struct flux *flux = storm->flux;
    flux_commit(flux, 1u << partition);
}

/* Another full member that never lost its memory while it was one stays. */
static bool may_go(const struct flux *flux, uint32_t partition)
{
    return flux->chain[partition].length > 1;
}

static void drop_from_chain(struct storm *storm, uint32_t partition, unsigned node)
{
    flux_remove(storm->flux, partition, node);
    storm->removing[partition] = false;
    commit(storm, partition);
    tell(storm->flux, "removed", partition, node);
}

/* Nothing is granted to the victim any more; it goes when its lease has surely ended. */
static void suspect(struct storm *storm, uint32_t partition, unsigned node)
{
    struct flux *flux = storm->flux;
    storm->removing[partition] = true;
    storm->victim[partition] = node;
    flux->node[node].cut_ns = flux->now_ns + 1000 * FLUX_MS;
    tell(flux, "suspected", partition, node);
}

static void go_on_removing(struct storm *storm, uint32_t partition)
{
    struct flux *flux = storm->flux;
    unsigned node = storm->victim[partition];
    if (flux->now_ns <= flux->node[node].lease_ends_ns)
        return;
    if (flux_in_chain(flux, partition, node) && may_go(flux, partition))
        drop_from_chain(storm, partition, node);
    storm->removing[partition] = false;
    for (uint32_t p = 0; p < FLUX_PARTITIONS; p++)
        if (storm->removing[p] && storm->victim[p] == node)
            return;
    flux->node[node].cut_ns = flux->now_ns + flux_below(flux, 3000) * FLUX_US;
}

static bool crash_may_be(const struct storm *storm, unsigned node)
{
    const struct flux *flux = storm->flux;
    if (flux->node[node].worker == NULL)
        return false;
    for (uint32_t p = 0; p < FLUX_PARTITIONS; p++)
        if (flux_in_chain(flux, p, node) && !may_go(flux, p))
            return false;
    return true;
}

/* Its memory is gone, and it is none of its members any more: no lease of it means anything. */
static void crash(struct storm *storm, unsigned node)
{
    struct flux *flux = storm->flux;
    if (!crash_may_be(storm, node))
        return;
    flux_kill(flux, node);
    storm->start_ns[node] = flux->now_ns + flux_below(flux, 8000) * FLUX_US + 1;
    for (uint32_t p = 0; p < FLUX_PARTITIONS; p++)
        if (flux_in_chain(flux, p, node) || flux_joins(flux, p, node))
            drop_from_chain(storm, p, node);
    tell(flux, "crashed", 9, node);
}

static void come_back(struct storm *storm)
{
    struct flux *flux = storm->flux;
    for (unsigned i = 0; i < FLUX_NODES; i++) {
        if (storm->start_ns[i] == 0 || flux->now_ns < storm->start_ns[i])
            continue;
        storm->start_ns[i] = 0;
        flux_start(flux, i);
        flux_commit(flux, 0);
        flux->node[i].shown = flux->rings - 1;
        tell(flux, "back", 9, i);
    }
}

static void join_somebody(struct storm *storm, uint32_t partition)
{
    struct flux *flux = storm->flux;
    struct ring_chain_spec *chain = &flux->chain[partition];
    unsigned node = flux_below(flux, FLUX_NODES);
    if (chain->joined != 0 || chain->length > FLUX_REPLICAS || flux->node[node].worker == NULL ||
        flux_in_chain(flux, partition, node))
        return;
    flux_join(flux, partition, node);
    commit(storm, partition);
    tell(flux, "joins", partition, node);
}

static void leaver_goes(struct storm *storm, uint32_t partition)
{
    struct flux *flux = storm->flux;
    struct ring_chain_spec *chain = &flux->chain[partition];
    if (chain->leaver == 0)
        return;
    unsigned node = chain->replica[chain->leaver - 1].member;
    if (flux_gave_up(flux, partition, node) && may_go(flux, partition))
        drop_from_chain(storm, partition, node);
}

static void act(struct storm *storm, uint32_t partition)
{
    struct flux *flux = storm->flux;
    struct ring_chain_spec *chain = &flux->chain[partition];
    unsigned node = chain->replica[flux_below(flux, chain->length)].member;
    switch (flux_below(flux, 10)) {
    case 0:
        if (!storm->removing[partition] && may_go(flux, partition))
            suspect(storm, partition, node);
        break;
    case 1:
        crash(storm, flux_below(flux, FLUX_NODES));
        break;
    case 2:
        flux->node[flux_below(flux, FLUX_NODES)].paused_ns =
            flux->now_ns + flux_below(flux, 12000) * FLUX_US;
        break;
    case 3:
        if (chain->joined != 0 && flux_below(flux, 3) == 0) {
            flux_remove(flux, partition, chain->replica[chain->length].member);
            commit(storm, partition);
            tell(flux, "joiner dropped", partition, node);
        }
        break;
    case 4:
        if (may_go(flux, partition) && chain->leaver == 0) {
            chain->leaver = (uint8_t)(1 + flux_below(flux, chain->length));
            flux_commit(flux, 0);
            tell(flux, "leaver named, place", partition, chain->leaver);
        }
        break;
    default:
        join_somebody(storm, partition);
    }
}

static void oracle(struct storm *storm)
{
    struct flux *flux = storm->flux;
    come_back(storm);
    for (uint32_t p = 0; p < FLUX_PARTITIONS; p++) {
        if (storm->removing[p])
            go_on_removing(storm, p);
        leaver_goes(storm, p);
        if (flux->chain[p].length <= FLUX_REPLICAS && flux_caught_up(flux, p)) {
            flux_promote(flux, p);
            commit(storm, p);
            tell(flux, "promoted, length", p, flux->chain[p].length);
        }
    }
    if (flux->now_ns < storm->next_ns || flux->rings + 32 > FLUX_RINGS)
        return;
    storm->next_ns = flux->now_ns + (100 + flux_below(flux, 4000)) * FLUX_US;
    act(storm, flux_below(flux, FLUX_PARTITIONS));
}

static void check_history(struct flux *flux)
{
    struct checker_verdict verdict = checker_check(&flux->history);
    if (verdict.holds)
        return;
    for (unsigned i = 0; i < verdict.ops; i++) {
        const struct history_op *op = &flux->history.op[verdict.op[i]];
        printf("  client %u kind %u value %llu version %llu: %.3f to %.3f, outcome %u\n",
            op->client, op->kind, (unsigned long long)op->value, (unsigned long long)op->version,
            (double)op->start_ns / FLUX_MS, (double)op->end_ns / FLUX_MS, op->outcome);
    }
    fail_msg("key %u: %s", verdict.key, verdict.why);
}

static bool at_rest(struct flux *flux)
{
    return flux_clients_idle(flux) && flux_is_level(flux);
}

static void not_at_rest(struct flux *flux)
{
    for (uint32_t p = 0; p < FLUX_PARTITIONS; p++)
        for (unsigned i = 0; i < FLUX_NODES; i++) {
            const struct chain *chain = flux_chain(flux, i, p);
            if (chain == NULL)
                continue;
            const struct worker *worker = flux->node[i].worker;
            uint32_t vnode = flux_vnode(flux, i, p);
            const struct chain_cold *cold = &worker->vnodes.chains.cold[vnode];
            printf("p%u node %u: epoch %llu of %llu, place %u of %u + %u, special %x, last %llu "
                   "committed %llu sent %llu, joined %llu%s%s%s, join %u, told %llu\n",
                p, i, (unsigned long long)chain->epoch, (unsigned long long)flux->chain[p].epoch,
                chain->position, chain->length,
                (chain->special & (CHAIN_JOINER | CHAIN_JOINED)) != 0, chain->special,
                (unsigned long long)flux_last(flux, i, p), (unsigned long long)chain->committed,
                (unsigned long long)chain->sent, (unsigned long long)cold->joined,
                cold->agreed ? " agreed" : "", cold->heard ? " heard" : "",
                cold->counted ? " counted" : "", worker->vnodes.vnode[vnode].join,
                (unsigned long long)cold->advertised);
        }
    for (unsigned i = 0; i < FLUX_CLIENTS; i++)
        if (flux->client[i].busy)
            printf("client %u: p%u operation %u%s\n", i, flux->client[i].partition,
                flux->client[i].operation, flux->client[i].opening ? " opening" : "");
    fail_msg("not at rest after 900 ms");
}

/* The network is whole, everybody hears, nobody asks: all is soon the same everywhere. */
static void settle(struct storm *storm)
{
    struct flux *flux = storm->flux;
    flux_heal(flux);
    for (unsigned i = 0; i < FLUX_NODES; i++)
        if (flux->node[i].worker == NULL)
            storm->start_ns[i] = flux->now_ns;
    come_back(storm);
    flux->clients_stop = true;
    if (!flux_run_until(flux, at_rest, 900 * FLUX_MS))
        not_at_rest(flux);
    flux_check_same_state(flux);
}

static struct flux_config storm_config(uint64_t seed)
{
    struct prng prng = {seed};
    return (struct flux_config){.seed = seed,
        .loss = prng_below(&prng, 3) * prng_below(&prng, 60),
        .duplication = prng_below(&prng, 2) * 30,
        .jitter_ns = prng_below(&prng, 120) * FLUX_US,
        .window = (uint16_t)(16u << prng_below(&prng, 3)),
        .length = (uint8_t)(1 + prng_below(&prng, 3))};
}

static void storm_one(uint64_t seed, struct counters *sum)
{
    struct flux_config config = storm_config(seed);
    struct storm storm = {.flux = flux_create(&config)};
    struct flux *flux = storm.flux;
    flux->late = seed % 4 != 0;
    for (unsigned i = 0; i < FLUX_NODES; i++) {
        flux->node[i].clock_ns = (int64_t)(flux_below(flux, 1000) * FLUX_MS);
        flux->node[i].hears = flux_below(flux, 3) == 0 ? 400 : 40;
    }
    for (uint64_t end = flux->now_ns + STORM_MS * FLUX_MS; flux->now_ns < end;) {
        oracle(&storm);
        flux_tick(flux);
        flux_check_prefix(flux);
    }
    settle(&storm);
    check_history(flux);
    uint64_t *to = (uint64_t *)(void *)sum;
    for (size_t i = 0; i < sizeof *sum / sizeof *to; i++)
        to[i] += flux_counter(flux, i * sizeof *to);
    flux_destroy(flux);
}

/* ---- so that a failure names its seed ---- */

static uint64_t seed_now;
static bool single;

static void broken(const char *what, const char *file, int line)
{
    fprintf(stderr, "seed %llu: %s:%d: %s\n", (unsigned long long)seed_now, file, line, what);
    if (single)
        abort();
    fail();
}

static void storms_end_well(void **state)
{
    (void)state;
    struct counters sum = {0};
    for (seed_now = 1; seed_now <= STORM_SEEDS; seed_now++)
        storm_one(seed_now, &sum);
    /* and what they are for did happen */
    assert_true(sum.joins_by_snapshot > 0 && sum.joins_by_log > 0 && sum.joins_again > 0);
    assert_true(sum.reads_clean > 0 && sum.reads_dirty > 0 && sum.reads_down > 0);
    assert_true(sum.drop_old_epoch > 0 && sum.drop_new_epoch > 0);
    assert_true(sum.reads_refused_lease > 0 && sum.snapshot_pieces > 0);
}

TEST_GROUP(flux_storm)
{
    base_assert_handler_set(broken);
    if (argc > 1) {
        struct counters sum = {0};
        single = true;
        verbose = argc > 2;
        setvbuf(stdout, NULL, _IONBF, 0);
        seed_now = strtoull(argv[1], NULL, 10);
        storm_one(seed_now, &sum);
#define SHOW(name, text)                                                                           \
    if (sum.name != 0)                                                                             \
        printf("%-24s %llu\n", #name, (unsigned long long)sum.name);
        COUNTERS(SHOW)
#undef SHOW
        return 0;
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(storms_end_well)};
    return GROUP_RUN(tests);
}
