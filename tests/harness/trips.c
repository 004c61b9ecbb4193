/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/trips.h"

#include <stdlib.h>

#include "drivers/disk/sim.h"
#include "engine/seal/keys.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define US UINT64_C(1000)
#define MS (1000 * US)

#define NODES     3u
#define WARM_RUNS 2u /* they open sessions, and fill caches */
#define RUNS      40u
#define TURNS_NS  100u /* each turn of a client takes 1 ns */

struct world_config trips_config(unsigned cluster)
{
    struct world_config config = {.seed = cluster,
        .nodes = NODES,
        .claim = TORC_CLAIM_SPREAD,
        .partitions = 2,
        .places = 4,
        .delay_ns = cluster < 2 ? 3 * US : 37 * US,
        .heartbeat_ns = 100 * MS,
        .lease_ns = 1000 * MS,
        .log_bytes = 16 << 20,
        .class = {.window = 256, .session_window = 64, .kv_blocks = 4000}};
    if (cluster != 0) {
        config.protect = SEAL_SIGN;
        config.max_lag_ns = WORLD_MAX_LAG_AUTO;
        config.class.min_members = 2;
        config.class.durability = RING_DURABILITY_DISK;
        config.large_logs = true;
    }
    return config;
}

unsigned trips_to_confirm(unsigned cluster)
{
    return trips_config(cluster).max_lag_ns != 0 ? 2 : 0;
}

void trips_disks(struct world *world, uint64_t sync_ns)
{
    for (unsigned id = 1; id <= NODES; id++)
        disk_sim_faults(world_disk(world, id), &(struct disk_sim_faults){.delay_ns = sync_ns});
}

struct world *trips_world(const struct world_config *config)
{
    struct world *world = world_create(config);
    trips_disks(world, 1);
    durable_whole(world);
    world_run(world, 500 * MS);
    return world;
}

/* Every other run follows the last one at once. The other pauses double from about 1 us on. */
static uint64_t pause_before(unsigned run)
{
    return run % 2 == 0 ? (UINT64_C(1237) << run / 2) : 0;
}

static int compare(const void *one, const void *other)
{
    return *(const int *)one - *(const int *)other;
}

static bool holds(unsigned cluster, const struct trips_case *call, void (*pause)(uint64_t ns))
{
    const uint64_t delay_ns = trips_config(cluster).delay_ns;
    int trips[RUNS];
    bool is_right = true;
    for (unsigned i = 0; i < WARM_RUNS; i++)
        (void)call->run(call);
    pause(20 * MS); /* what an earlier case has set off is over */
    for (unsigned i = 0; i < RUNS; i++) {
        pause(pause_before(i));
        const uint64_t ns = call->run(call);
        trips[i] = (int)(ns / delay_ns);
        if (ns >= call->least * delay_ns && ns <= call->most * delay_ns + TURNS_NS)
            continue;
        print_message("cluster %u, %s, run %u: %.2f trips\n", cluster, call->name, i,
            (double)ns / (double)delay_ns);
        is_right = false;
    }
    qsort(trips, RUNS, sizeof *trips, compare);
    if (cluster == TRIPS_CLUSTERS - 1)
        print_message("trips: %s: %d %d\n", call->name, trips[RUNS / 2], trips[RUNS * 99 / 100]);
    return is_right;
}

void trips_check(
    unsigned cluster, const struct trips_case *cases, size_t count, void (*pause)(uint64_t ns))
{
    unsigned failed = 0;
    for (size_t i = 0; i < count; i++)
        failed += !holds(cluster, &cases[i], pause);
    assert_int_equal(failed, 0);
}
