/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/faults/weather_sick.h"

#include "drivers/disk/sim.h"
#include "tests/sim/run_internal.h"

/* With lives of at most three times restart_wait_ns: the first life may have been a long one,
 * and then the wait is soon longer than a life. */
#define SICK_SERVES_MAX 3u
/* For calls that queued behind one sick disk to end. */
#define SICK_BACKLOG_NS (100 * MS)

void weather_sick_disk(
    struct weather_sick *sick, struct run *run, unsigned id, uint64_t for_ns, uint64_t more_ns)
{
    struct world *world = run->world;
    const bool alone = world_now_ns(world) >= sick->rest_ns && world_whole(world);
    if (sick->disk_ns != 0 || (run->plan.sick_alone && !alone))
        return;
    run_tell(run, "the disk of node %u %s for %llu us", id, more_ns == 0 ? "hangs" : "is slow",
        (unsigned long long)for_ns / 1000);
    progress_note_fault(
        run->progress, (struct fault){FAULT_OF_DISK, id, .for_ns = for_ns + more_ns});
    HAPPENED(slow_disk, 1);
    sick->more_ns = more_ns;
    sick->disk = id;
    sick->disk_ns = world_now_ns(world) + for_ns;
    disk_sim_sick(world_disk(world, id), more_ns == 0 ? sick->disk_ns : 0, more_ns);
}

void weather_sick_end(struct weather_sick *sick, struct run *run, bool now)
{
    const uint64_t now_ns = world_now_ns(run->world);
    if (sick->disk_ns == 0 || (sick->disk_ns > now_ns && !now))
        return;
    sick->disk_ns = 0;
    sick->rest_ns = now_ns + sick->more_ns + SICK_BACKLOG_NS;
    disk_sim_sick(world_disk(run->world, sick->disk), now_ns, 0);
    run_tell(run, "the disk of node %u is well again", sick->disk);
}

/* True if the node's present process is in a chain. After a quick restart, the chains may still
 * have the former one, which has been counted already. */
static bool is_full_member(const struct world *world, unsigned id)
{
    const struct state *state = world_newest(world);
    const uint16_t slot = state_slot(state, id);
    if (slot == STATE_NO_SLOT || state->member[slot].incarnation != world_incarnation(world, id))
        return false;
    for (uint32_t p = 0; p < state->class[0].partitions; p++)
        if (state_position(state, p, slot) >= 0)
            return true;
    return false;
}

void weather_sick_loop(struct weather_sick *sick, struct run *run, struct prng *prng)
{
    struct world *world = run->world;
    const struct plan *plan = &run->plan;
    if (sick->loops == 0) {
        if (!world_whole(world) || !progress_has_rested(run->progress, 0))
            return;
        sick->loops = 1 + prng_below(prng, plan->world.nodes);
    }
    if (sick->down) {
        world_start(world, sick->loops);
    } else {
        sick->served += is_full_member(world, sick->loops);
        progress_note_fault(run->progress,
            (struct fault){FAULT_OF_NODE, sick->loops, .for_ns = 2 * plan->loop_every_ns});
        HAPPENED(crash, 1);
        world_kill(world, sick->loops);
    }
    sick->down = !sick->down;
    run_tell(run, "node %u %s", sick->loops, sick->down ? "goes down again" : "starts again");
}

const char *weather_sick_broken(const struct weather_sick *sick)
{
    return sick->served > SICK_SERVES_MAX
               ? "a node that goes down again and again got its chains each time"
               : NULL;
}
