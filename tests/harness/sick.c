/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/sick.h"

#include <err.h>

#include "engine/cluster/state.h"
#include "tests/harness/world_inside.h"

#define MS          SICK_MS
#define DEADLINE_NS (30000 * MS)

static bool count_copies(struct world *world, void *context)
{
    struct sick *sick = context;
    const struct state *state = world_newest(world);
    sick->short_ns += sick->is_short ? world_now_ns(world) - sick->seen_ns : 0;
    sick->seen_ns = world_now_ns(world);
    if (sick->seen_epoch == state->epoch)
        return false;
    sick->seen_epoch = state->epoch;
    sick->is_short = false;
    for (uint32_t p = 0; p < state->places; p++) {
        sick->is_short |= state->chain[p].length < state->class[0].replicas;
        if (state->chain[p].length < sick->fewest && !state_is_read_only(state, p))
            sick->fewest = state->chain[p].length;
    }
    return false;
}

void sick_run(struct sick *sick, uint64_t ns)
{
    (void)world_run_until(sick->world, count_copies, sick, ns);
}

static bool members_serve(struct world *world, void *unused)
{
    (void)unused;
    return world_whole(world) && world_has_quotas(world);
}

struct sick sick_begin(struct world_config config, unsigned rate)
{
    config.nodes = config.nodes != 0 ? config.nodes : 3;
    config.partitions = config.partitions != 0 ? config.partitions : 16;
    config.delay_ns = config.delay_ns != 0 ? config.delay_ns : MS / 10;
    config.lease_ns = config.lease_ns != 0 ? config.lease_ns : 400 * MS;
    config.heartbeat_ns = config.lease_ns / 10;
    config.claim = TORC_CLAIM_SPREAD;
    config.receive_packets = 1024;
    config.log_bytes = 16 << 20;
    config.large_logs = true;
    config.class.window = 256;
    config.class.session_window = 64;
    config.class.kv_blocks = 1024;
    struct sick sick = {.world = world_create(&config), .fewest = TORC_REPLICAS_MAX};
    if (config.members != 0 ? !world_run_until(sick.world, members_serve, NULL, DEADLINE_NS)
                            : !world_serving(sick.world, DEADLINE_NS))
        errx(1, "the cluster does not start");
    for (unsigned id = 1; id <= config.nodes; id++)
        disk_sim_faults(world_disk(sick.world, id),
            &(struct disk_sim_faults){.delay_ns = 10 * config.delay_ns});
    sick.load = load_create(sick.world, &(struct load_config){.keys = 1000,
                                            .value_bytes = 64,
                                            .deadline_ns = DEADLINE_NS,
                                            .is_signed = config.protect != 0,
                                            .every_ns = 1000 * MS / rate,
                                            .reads = 50});
    (void)load_all(sick.load, LOAD_PUT, NULL, NULL);
    world_run(sick.world, 2 * config.lease_ns + world_random(sick.world, config.lease_ns));
    load_resume(sick.load);
    world_run(sick.world, config.lease_ns / 4);
    (void)sick_calls(&sick);
    sick_run(&sick, config.heartbeat_ns + world_random(sick.world, config.heartbeat_ns));
    return sick;
}

void sick_end(struct sick *sick)
{
    load_destroy(sick->load);
    world_destroy(sick->world);
}

unsigned sick_follower(const struct sick *sick, unsigned id)
{
    do
        id = id % sick->world->config.nodes + 1;
    while (id == world_leader(sick->world) || id == sick->world->config.witness);
    return id;
}

static void set_late(struct world *world, uint64_t hosts)
{
    world->config.far_hosts = hosts;
    world->config.far_ns = 10 * MS;
    world_faults(world, 0, 0, 0, world->config.jitter_ns);
}

void sick_strike(struct sick *sick, unsigned id, enum sickness sickness, uint64_t ns)
{
    struct world *world = sick->world;
    switch (sickness) {
    case SICK_NONE:
        break;
    case SICK_CRASH:
        world_kill(world, id);
        break;
    case SICK_FREEZE:
        world_pause(world, id, ns);
        break;
    case SICK_CUT:
        world_cut(world, id, sick_follower(sick, id), true);
        world_cut(world, sick_follower(sick, id), id, true);
        break;
    case SICK_DEAF:
        for (unsigned from = 1; from <= world->config.nodes; from++)
            world_cut(world, from, id, true);
        break;
    case SICK_LATE:
        set_late(world, world->config.far_hosts | UINT64_C(1) << id);
        break;
    case SICK_HUNG_DISK:
        disk_sim_sick(world_disk(world, id), world_now_ns(world) + ns + DEADLINE_NS, 0);
        break;
    case SICK_SLOW_DISK:
        disk_sim_sick(world_disk(world, id), 0, 50 * MS);
        break;
    case SICK_STUTTER:
    case SICK_NOISE:
        for (; ns >= 200 * MS; ns -= 200 * MS) {
            if (sickness == SICK_STUTTER)
                world_pause(world, id, 100 * MS);
            else
                world_pause(world, 1 + (unsigned)world_random(world, world->config.nodes), 15 * MS);
            sick_run(sick, 200 * MS);
        }
        break;
    }
    sick_run(sick, ns);
}

void sick_heal(struct sick *sick)
{
    world_heal(sick->world);
    set_late(sick->world, 0);
    for (unsigned id = 1; id <= sick->world->config.nodes; id++)
        disk_sim_sick(world_disk(sick->world, id), 0, 0);
}

struct sick_calls sick_calls(struct sick *sick)
{
    struct sick_calls calls = {0};
    size_t count;
    load_pause(sick->load);
    if (!load_run(sick->load, 2 * DEADLINE_NS))
        errx(1, "a call has outlived its deadline");
    const struct load_record *record = load_records(sick->load, &count);
    for (size_t i = 0; i < count; i++) {
        const uint64_t ns = record[i].end_ns - record[i].start_ns;
        uint64_t *slowest = record[i].kind == LOAD_GET ? &calls.get_ns : &calls.put_ns;
        *slowest = ns > *slowest ? ns : *slowest;
        if (record[i].kind != LOAD_GET && i >= count - count / 4 && ns > calls.late_put_ns)
            calls.late_put_ns = ns;
        calls.failed += !record[i].is_ok;
    }
    load_resume(sick->load);
    return calls;
}
