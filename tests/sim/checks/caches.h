/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader remembers at which state it last found nothing to do, and does not look again until
 * something invalidates that. If an invalidation is forgotten, the cluster waits for no reason.
 *
 * So now and then, when the leader has just proposed nothing, this check drops those caches and
 * gives it another step at the same moment. It must propose nothing again.
 *
 * A quarter of the runs instead get tiny slices, so that control acts as with thousands of chains.
 */
#ifndef TESTS_SIM_CHECKS_CACHES_H
#define TESTS_SIM_CHECKS_CACHES_H

#include "engine/base/prng.h"

struct run;

struct cache_check {
    struct prng prng;
    uint64_t next_ns; /* UINT64_MAX: never */
    uint32_t slice;   /* as in struct chain_plan */
    uint64_t changes; /* of the leader's state, */
    uint64_t applied; /* and the entry of Raft's log that made the last of them */
};

void caches_begin(struct run *run);
/* Call after each step of a node's control. */
void caches_follow(struct run *run, unsigned id);

#endif
