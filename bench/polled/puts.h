/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A load for the rig. It writes all keys once, and then overwrites them in turn, with a fixed
 * number of puts in flight. Each put has a new value. After each such phase, it reads every key
 * from each of the three replicas, and fails unless all have the last value that was written.
 *
 * Over DPDK, lone puts take turns with the relay, so that a slow moment of the machine affects
 * both.
 */
#ifndef POLLED_PUTS_H
#define POLLED_PUTS_H

#include "bench/polled/rig.h"

#define PUTS_KEYS        4096u
#define PUTS_KEY_BYTES   16u
#define PUTS_VALUE_BYTES 64u
#define PUTS_PARTITIONS  12u
#define PUTS_STORE_MIB   16u
#define PUTS_PHASES      3u

struct puts_phase {
    unsigned in_flight; /* set by the caller; at most PUTS_KEYS */
    double seconds;     /* likewise */
    uint64_t puts;
    uint64_t retries;  /* requests that the client sent again */
    uint64_t verified; /* values that were read back and compared */
    double per_second;
    double p50_us, p99_us;             /* from a put's submission to its callback */
    double relay_p50_us, relay_p99_us; /* 0 if the relay has not run */
};

/* A rig_load. `context` is an array of PUTS_PHASES phases in rig_shared_memory. */
void puts_run(struct rig *rig, void *context);

#endif
