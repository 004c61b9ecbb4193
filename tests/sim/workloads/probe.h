/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A probe is a client that keeps one small call in flight, so that the time of its calls depends on
 * no queue of its own. It puts, gets and deletes a few keys that no other client uses.
 */
#ifndef TESTS_SIM_WORKLOADS_PROBE_H
#define TESTS_SIM_WORKLOADS_PROBE_H

#include "engine/base/prng.h"
#include "tests/sim/faults/plan.h"

enum probe_work {
    PROBE_WRITES, /* and reads */
    PROBE_READS,  /* only keys that nobody ever writes */
    PROBE_RESTS,
};

/* Fill in the first four fields, and call probe_restart. */
struct probe {
    struct world *world;
    const struct plan *plan;
    unsigned number; /* of the client in the world */
    struct prng prng;

    enum probe_work work;
    struct client_core *core;
    size_t core_bytes;
    uint64_t next_ns;
    uint64_t answers;
    /* The call in flight, which is repeated until it has an answer. */
    uint64_t asked_ns; /* 0: there is none */
    bool is_submitted;
    uint16_t operation, bucket;
    char key[24];
};

/* Replaces the client by a new one, which has no ring and no session. */
void probe_restart(struct probe *probe, enum probe_work work);
/* The same client goes on with other calls. */
void probe_assign(struct probe *probe, enum probe_work work);
void probe_end(struct probe *probe);

/* The place of the call's partition in that ring; or RING_NO_PLACE. */
uint32_t probe_place(const struct probe *probe, const struct ring *ring);
/* When the call's partition last answered that it has no free session; 0: never. */
uint64_t probe_turned_away_ns(const struct probe *probe);

#endif
