/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The command line of bench-fleet.
 */
#include <err.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "bench/fleet/fleet.h"
#include "tools/common/shipped.h"

static const char usage[] =
    "usage: bench-fleet [OPTION...] FAULT\n"
    "Simulates one fault in a large cluster, and prints its cost as JSON. It exits with 1 if a\n"
    "call has failed.\n"
    "\n"
    "  none           no fault\n"
    "  crash, leader  a follower crashes, or the leader\n"
    "  stall, worker  a follower stands still, or one of its workers\n"
    "\n"
    "  --nodes=10 --workers=30 --partitions=4096 --clients=50\n"
    "  --rate=50000   calls per second, of all clients together\n"
    "  --reads=50     percent of the calls that are gets\n"
    "  --lease=400    in ms; `idle: poll` has 10\n"
    "  --warm=40      ms of calls before the fault\n"
    "  --ms=100       ms of calls after it\n"
    "  --stall=30     ms for which the victim stands still\n"
    "  --cpu=0        control's steps and the adoption of rings take this percentage of the\n"
    "                 processor time that they really took; with 0, all runs are the same\n"
    "  --seed=1\n"
    "  --trace        prints the leader's events, rings and long steps, and the slowest calls";

struct options options;
struct prng prng;

static const struct {
    const char *name;
    uint32_t *value;
    uint32_t usual, least, most;
} numbers[] = {
    {"nodes", &options.nodes, 10, SHIPPED_REPLICAS, NODES_MAX},
    {"workers", &options.workers, 30, 1, TORC_WORKERS_MAX},
    {"partitions", &options.partitions, 4096, 1, TORC_PARTITIONS_MAX},
    {"clients", &options.clients, 50, 1, 10000},
    {"rate", &options.rate, 50000, 0, 100000000},
    {"reads", &options.reads, 50, 0, 100},
    {"lease", &options.lease_ms, SHIPPED_LEASE_MS, 1, 10000},
    {"warm", &options.warm_ms, 40, 0, 60000},
    {"ms", &options.run_ms, 100, 1, 60000},
    {"stall", &options.stall_ms, 30, 1, 60000},
    {"cpu", &options.cpu_percent, 0, 0, 10000},
    {"seed", &options.seed, 1, 1, UINT32_MAX},
};
enum { NUMBERS = sizeof numbers / sizeof *numbers, TRACE = NUMBERS, HELP, OPTIONS };

static void read_number(int option, const char *text)
{
    char *end;
    const unsigned long value = strtoul(text, &end, 10);
    if (end == text || *end != 0 || value < numbers[option].least || value > numbers[option].most)
        errx(2, "--%s needs a number from %u to %u", numbers[option].name, numbers[option].least,
            numbers[option].most);
    *numbers[option].value = (uint32_t)value;
}

static enum fault read_fault(const char *text)
{
    static const char *const names[] = {[FAULT_IS_NONE] = "none",
        [FAULT_IS_CRASH] = "crash",
        [FAULT_IS_LEADER] = "leader",
        [FAULT_IS_STALL] = "stall",
        [FAULT_IS_WORKER] = "worker"};
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(text, names[i]) == 0)
            return (enum fault)i;
    errx(2, "%s", usage);
}

int main(int argc, char **argv)
{
    struct option known[OPTIONS + 1] = {
        [TRACE] = {"trace", no_argument, NULL, TRACE}, [HELP] = {"help", no_argument, NULL, HELP}};
    for (int i = 0; i < NUMBERS; i++) {
        known[i] = (struct option){numbers[i].name, required_argument, NULL, i};
        *numbers[i].value = numbers[i].usual;
    }
    for (int option; (option = getopt_long(argc, argv, "", known, NULL)) != -1;) {
        if (option < NUMBERS)
            read_number(option, optarg);
        else if (option == TRACE)
            options.is_traced = true;
        else if (option == HELP)
            return puts(usage) < 0;
        else
            errx(2, "%s", usage);
    }
    const enum fault fault = read_fault(optind + 1 == argc ? argv[optind] : "");

    /* Each node touches little of its memory. In huge pages, that would be most of it. */
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    prng = (struct prng){options.seed};
    threads_create();
    servers_start();
    clients_start();
    threads_run(options.warm_ms * MS);
    meter_calibrate();
    trial_run(fault);
    return tally.failed != 0;
}
