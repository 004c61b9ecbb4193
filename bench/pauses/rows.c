/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The rows of the performance page: many trials of one fault in a cluster at rest. Only the rows
 * about disks are on disk. tests/harness/sick.h has the cluster.
 */
#include <err.h>
#include <fnmatch.h>
#include <stdlib.h>

#include "bench/pauses/pauses.h"
#include "tests/harness/sick.h"

#define MS SICK_MS

enum trait { LEADER = 1, DISK = 2, POLLING = 4, PAIR = 8 };

static const struct row {
    const char *name;
    enum sickness sickness;
    unsigned traits;
} rows[] = {
    {"none", SICK_NONE, 0},
    {"none-disk", SICK_NONE, DISK},
    {"crash", SICK_CRASH, 0},
    {"freeze", SICK_FREEZE, 0},
    {"cut", SICK_CUT, 0},
    {"deaf", SICK_DEAF, 0},
    {"hung-disk", SICK_HUNG_DISK, DISK},
    {"slow-disk", SICK_SLOW_DISK, DISK},
    {"late", SICK_LATE, 0},
    {"stutter", SICK_STUTTER, 0},
    {"leader-crash", SICK_CRASH, LEADER},
    {"leader-cut", SICK_CUT, LEADER},
    {"leader-deaf", SICK_DEAF, LEADER},
    {"leader-hung-disk", SICK_HUNG_DISK, LEADER | DISK},
    {"leader-slow-disk", SICK_SLOW_DISK, LEADER | DISK},
    {"leader-late", SICK_LATE, LEADER},
    {"leader-stutter", SICK_STUTTER, LEADER},
    {"polling-crash", SICK_CRASH, POLLING},
    {"polling-leader-crash", SICK_CRASH, POLLING | LEADER},
    {"pair-crash", SICK_CRASH, PAIR},
    {"pair-leader-crash", SICK_CRASH, PAIR | LEADER},
    {"noise", SICK_NOISE, 0},
};

static struct world_config config_of(
    const struct pauses_options *options, unsigned traits, unsigned seed)
{
    struct world_config config = (traits & PAIR) != 0 ? world_shipped_pair() : world_shipped();
    config.seed = seed;
    config.workers = options->workers;
    config.partitions = options->partitions;
    if ((traits & PAIR) == 0) {
        config.nodes = options->nodes;
        config.replicas = options->replicas;
    }
    if ((traits & POLLING) != 0) {
        config.lease_ns = 10 * MS;
        config.delay_ns = MS / 100;
    }
    if ((traits & DISK) == 0)
        config.class.durability = RING_DURABILITY_MEMORY;
    if (options->lacks_max_lag)
        config.max_lag_ns = 0;
    return config;
}

static int by_size(const void *one, const void *other)
{
    const uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static void print_median_and_worst(const struct pauses_options *options, uint64_t *ns)
{
    const unsigned middle = options->trials / 2;
    qsort(ns, options->trials, sizeof *ns, by_size);
    printf(" %8.1f %7.1f", (double)ns[middle] / 1e6, (double)ns[options->trials - 1] / 1e6);
}

/* Prints the row, and returns the number of calls that have failed. */
static uint64_t measure(const struct pauses_options *options, const struct row *row)
{
    uint64_t put_ns[PAUSES_TRIALS_MAX] = {0}, get_ns[PAUSES_TRIALS_MAX] = {0},
             late_ns[PAUSES_TRIALS_MAX] = {0};
    uint64_t failed = 0;
    unsigned fewest = TORC_REPLICAS_MAX;
    double short_share = 0;
    for (unsigned i = 0; i < options->trials; i++) {
        const struct world_config config = config_of(options, row->traits, options->seed + i);
        const uint64_t for_ns = options->leases * config.lease_ns;
        /* Polling rows get as many calls per lease, or no call might meet the fault. */
        struct sick sick =
            sick_begin(config, options->rate * (unsigned)(400 * MS / config.lease_ns));
        while (world_leader(sick.world) == config.witness || world_leader(sick.world) == 0)
            sick_run(&sick, config.lease_ns); /* it hands the lead over */
        const unsigned id =
            (row->traits & LEADER) != 0 ? world_leader(sick.world) : sick_follower(&sick, i);
        sick_strike(&sick, id, row->sickness, for_ns);
        const struct sick_calls calls = sick_calls(&sick);
        put_ns[i] = calls.put_ns;
        get_ns[i] = calls.get_ns;
        late_ns[i] = calls.late_put_ns;
        failed += calls.failed;
        fewest = sick.fewest < fewest ? sick.fewest : fewest;
        short_share += (double)sick.short_ns / (double)for_ns / options->trials;
        sick_end(&sick);
    }
    printf("%-20s", row->name);
    print_median_and_worst(options, put_ns);
    print_median_and_worst(options, get_ns);
    print_median_and_worst(options, late_ns);
    printf(" %7u %6.1f %% %7lu\n", fewest, 100 * short_share, failed);
    return failed;
}

int pauses_rows(const struct pauses_options *options)
{
    uint64_t failed = 0, measured = 0;
    if (options->replicas < 3 || options->nodes < options->replicas)
        errx(2, "it takes at least three replicas, and as many nodes");
    puts("ms                        slowest put      slowest get  put, at the end  fewest     time "
         " failed\n"
         "fault                  median   worst   median   worst   median   worst  copies    short "
         "  calls");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (fnmatch(options->pattern, rows[i].name, FNM_EXTMATCH) != 0)
            continue;
        failed += measure(options, &rows[i]);
        measured++;
    }
    if (measured == 0)
        errx(2, "no fault has such a name");
    return failed != 0;
}
