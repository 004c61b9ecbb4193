/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Measures how long calls pause when one node falls sick, in simulated time. The nodes run the real
 * engine, but threads wake at once and steps take no time. So the figures show what the timers and
 * the protocol cost, and nothing of the machine. tests/harness/sick.h has the cluster.
 */
#include <err.h>
#include <fnmatch.h>
#include <getopt.h>
#include <stdlib.h>

#include "tests/harness/sick.h"

#define MS         SICK_MS
#define TRIALS_MAX 1000u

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

enum { TRIALS, SEED, LEASES, RATE, NODES, WORKERS, REPLICAS, PARTITIONS, OFF, OPTIONS };
static const struct option options[] = {{"trials", required_argument, NULL, TRIALS},
    {"seed", required_argument, NULL, SEED}, {"leases", required_argument, NULL, LEASES},
    {"rate", required_argument, NULL, RATE}, {"nodes", required_argument, NULL, NODES},
    {"workers", required_argument, NULL, WORKERS}, {"replicas", required_argument, NULL, REPLICAS},
    {"partitions", required_argument, NULL, PARTITIONS}, {"off", no_argument, NULL, OFF}, {0}};
static unsigned option[OPTIONS] = {20, 1, 12, 2000, 3, 1, 3, 64, 0};
static const unsigned option_max[OPTIONS] = {
    TRIALS_MAX, 1000000, 10000, 1000000, WORLD_NODES_MAX, 4, TORC_REPLICAS_MAX, 1024, 1};

static const char usage[] =
    "usage: bench-pauses [--trials=20] [--seed=1] [--leases=12] [--rate=2000] [--nodes=3]\n"
    "           [--workers=1] [--replicas=3] [--partitions=64] [--off] [PATTERN of faults]\n"
    "A fault lasts for so many leases. --off measures a cluster without max_lag.";

static struct world_config config_of(const struct row *row, unsigned seed)
{
    const bool is_pair = (row->traits & PAIR) != 0, polls = (row->traits & POLLING) != 0;
    return (struct world_config){.seed = seed,
        .nodes = is_pair ? 3 : option[NODES],
        .witness = is_pair ? 3 : 0,
        .replicas = is_pair ? 2 : option[REPLICAS],
        .workers = option[WORKERS],
        .partitions = option[PARTITIONS],
        .lease_ns = polls ? 10 * MS : 400 * MS,
        .delay_ns = polls ? MS / 100 : MS / 10,
        .max_lag_ns = option[OFF] != 0 ? 0 : WORLD_MAX_LAG_AUTO,
        .class = {.min_members = is_pair ? 1 : 2,
            .durability =
                (row->traits & DISK) != 0 ? RING_DURABILITY_DISK : RING_DURABILITY_MEMORY}};
}

static int by_size(const void *one, const void *other)
{
    const uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static void print_median_and_worst(uint64_t *ns)
{
    const unsigned middle = option[TRIALS] / 2;
    qsort(ns, option[TRIALS], sizeof *ns, by_size);
    printf(" %8.1f %7.1f", (double)ns[middle] / 1e6, (double)ns[option[TRIALS] - 1] / 1e6);
}

/* Prints the row, and returns the number of calls that have failed. */
static uint64_t measure(const struct row *row)
{
    uint64_t put_ns[TRIALS_MAX] = {0}, get_ns[TRIALS_MAX] = {0}, late_ns[TRIALS_MAX] = {0};
    uint64_t failed = 0;
    unsigned fewest = TORC_REPLICAS_MAX;
    double short_share = 0;
    for (unsigned i = 0; i < option[TRIALS]; i++) {
        const struct world_config config = config_of(row, option[SEED] + i);
        const uint64_t for_ns = option[LEASES] * config.lease_ns;
        /* Polling rows get as many calls per lease, or no call might meet the fault. */
        struct sick sick =
            sick_begin(config, option[RATE] * (unsigned)(400 * MS / config.lease_ns));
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
        short_share += (double)sick.short_ns / (double)for_ns / option[TRIALS];
        sick_end(&sick);
    }
    printf("%-20s", row->name);
    print_median_and_worst(put_ns);
    print_median_and_worst(get_ns);
    print_median_and_worst(late_ns);
    printf(" %7u %6.1f %% %7lu\n", fewest, 100 * short_share, failed);
    return failed;
}

int main(int argc, char **argv)
{
    uint64_t failed = 0, measured = 0;
    for (int which; (which = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        char *end = NULL;
        const unsigned long value = strtoul(optarg != NULL ? optarg : "1", &end, 10);
        if (which >= OPTIONS || *end != 0 || value == 0 || value > option_max[which])
            errx(2, "%s", usage);
        option[which] = (unsigned)value;
    }
    if (option[REPLICAS] < 3 || option[NODES] < option[REPLICAS])
        errx(2, "it takes at least three replicas, and as many nodes");
    setlinebuf(stdout);
    puts("ms                        slowest put      slowest get  put, at the end  fewest     time "
         " failed\n"
         "fault                  median   worst   median   worst   median   worst  copies    short "
         "  calls");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (optind < argc && fnmatch(argv[optind], rows[i].name, FNM_EXTMATCH) != 0)
            continue;
        failed += measure(&rows[i]);
        measured++;
    }
    if (measured == 0)
        errx(2, "no fault has such a name");
    return failed != 0;
}
