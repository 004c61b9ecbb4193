/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A simulated cluster under a steady load, in which one node falls sick. It measures what calls and
 * copies that costs. Threads wake at once, and steps take no time.
 */
#ifndef TESTS_HARNESS_SICK_H
#define TESTS_HARNESS_SICK_H

#include "tests/harness/load.h"

#define SICK_MS UINT64_C(1000000)

enum sickness {
    SICK_NONE,
    SICK_CRASH,
    SICK_FREEZE,
    SICK_CUT,  /* nothing passes between it and the next follower */
    SICK_DEAF, /* it receives nothing from other nodes */
    SICK_LATE, /* its round trips take 20 ms more */
    SICK_HUNG_DISK,
    SICK_SLOW_DISK, /* each request takes 50 ms more */
    SICK_STUTTER,   /* it stands still for 100 ms of each 200 */
    SICK_NOISE,     /* every 200 ms, a random node stands still for 15 ms */
};

struct sick {
    struct world *world;
    struct load *load;
    /* Since sick_begin: */
    unsigned fewest;   /* full members of the shortest chain that took writes */
    uint64_t short_ns; /* time in which a chain lacked a replica */

    uint64_t seen_ns, seen_epoch;
    bool is_short;
};

struct sick_calls {
    uint64_t put_ns, get_ns; /* the slowest */
    uint64_t late_put_ns;    /* the slowest of the last quarter */
    uint64_t failed;
};

/* Starts a cluster that gets so many calls per second, half of them puts. Fields of `config` that
 * are 0 mean three nodes, 16 partitions, torcd's timers, and a round trip of 200 us. A sync takes
 * five round trips. */
struct sick sick_begin(struct world_config config, unsigned rate);
void sick_end(struct sick *sick);

/* The next node after `id` that neither leads nor is a witness. */
unsigned sick_follower(const struct sick *sick, unsigned id);
/* Makes the node sick, and runs the world for so long. */
void sick_strike(struct sick *sick, unsigned id, enum sickness sickness, uint64_t ns);
void sick_run(struct sick *sick, uint64_t ns);
/* Repairs the network and all disks. */
void sick_heal(struct sick *sick);
/* Waits for the calls in flight, and sums up all since the last time. The load then goes on. */
struct sick_calls sick_calls(struct sick *sick);

#endif
