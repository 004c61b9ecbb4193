/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The command line of bench-pauses.
 */
#include <err.h>
#include <getopt.h>
#include <stdlib.h>

#include "bench/pauses/pauses.h"
#include "tests/harness/world.h"
#include "tools/common/shipped.h"

static const char usage[] =
    "usage: bench-pauses [--shapes=pair,three,five] [--trips=0.2,2,20] [--states=rest,...]\n"
    "           [--faults=crash,...] [--trials=1] [--seed=1] [--workers=1] [--partitions=16]\n"
    "           [--limited] [--trace]\n"
    "Prints the slowest put and get in ms, for each state of a cluster and each fault. Each node\n"
    "is the victim in so many trials. It exits with 1 if a cell misses its limit.\n"
    "--limited skips the cells that have none. --trace prints each ring.\n"
    "\n"
    "   or: bench-pauses [--trials=20] [--seed=1] [--leases=12] [--rate=2000] [--nodes=3]\n"
    "           [--workers=1] [--replicas=3] [--partitions=64] [--off] PATTERN\n"
    "Prints the median and the worst trial for each fault at rest that matches, such as '*crash'.\n"
    "A fault lasts for so many leases. --off measures a cluster without max_lag.";

/* The options of both forms, of the table, and of the rows. */
enum { TRIALS, SEED, WORKERS, PARTITIONS, HELP };
enum { SHAPES = HELP + 1, TRIPS, STATES, FAULTS, LIMITED, TRACE };
enum { LEASES = TRACE + 1, RATE, NODES, REPLICAS, OFF, OPTIONS };

static const struct option known[] = {{"trials", required_argument, NULL, TRIALS},
    {"seed", required_argument, NULL, SEED}, {"workers", required_argument, NULL, WORKERS},
    {"partitions", required_argument, NULL, PARTITIONS}, {"help", no_argument, NULL, HELP},
    {"shapes", required_argument, NULL, SHAPES}, {"trips", required_argument, NULL, TRIPS},
    {"states", required_argument, NULL, STATES}, {"faults", required_argument, NULL, FAULTS},
    {"limited", no_argument, NULL, LIMITED}, {"trace", no_argument, NULL, TRACE},
    {"leases", required_argument, NULL, LEASES}, {"rate", required_argument, NULL, RATE},
    {"nodes", required_argument, NULL, NODES}, {"replicas", required_argument, NULL, REPLICAS},
    {"off", no_argument, NULL, OFF}, {0}};
static const char *given[OPTIONS];

static unsigned number(int option, unsigned otherwise, unsigned most)
{
    if (given[option] == NULL)
        return otherwise;
    char *end = NULL;
    const unsigned long value = strtoul(given[option], &end, 10);
    if (*end != 0 || value == 0 || value > most)
        errx(2, "--%s needs a number from 1 to %u", known[option].name, most);
    return (unsigned)value;
}

int main(int argc, char **argv)
{
    bool wants_table = false, wants_rows = false;
    for (int which; (which = getopt_long(argc, argv, "", known, NULL)) != -1;) {
        if (which >= OPTIONS)
            errx(2, "%s", usage);
        if (which == HELP)
            return puts(usage) < 0;
        given[which] = optarg != NULL ? optarg : "";
        wants_table |= which >= SHAPES && which <= TRACE;
        wants_rows |= which >= LEASES;
    }
    wants_rows |= optind < argc;
    if (wants_table && wants_rows)
        errx(2, "%s", usage);
    const struct pauses_options options = {
        .trials = number(TRIALS, wants_rows ? 20 : 1, PAUSES_TRIALS_MAX),
        .seed = number(SEED, 1, 1000000),
        .workers = number(WORKERS, 1, 4),
        .partitions = number(PARTITIONS, wants_rows ? 64 : 16, 1024),
        .shapes = given[SHAPES],
        .trips = given[TRIPS],
        .states = given[STATES],
        .faults = given[FAULTS],
        .only_limited = given[LIMITED] != NULL,
        .is_traced = given[TRACE] != NULL,
        .pattern = optind < argc ? argv[optind] : "*",
        .leases = number(LEASES, 12, 10000),
        .rate = number(RATE, 2000, 1000000),
        .nodes = number(NODES, SHIPPED_REPLICAS, WORLD_NODES_MAX),
        .replicas = number(REPLICAS, SHIPPED_REPLICAS, TORC_REPLICAS_MAX),
        .lacks_max_lag = given[OFF] != NULL};
    setlinebuf(stdout);
    return wants_rows ? pauses_rows(&options) : pauses_table(&options);
}
