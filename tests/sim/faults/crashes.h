/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Nodes that go down and return, whether their data is in memory or on disk. A node crashes, is
 * stopped, or has a disk that fails. While it is down, its disk may be wiped or damaged.
 */
#ifndef TESTS_SIM_FAULTS_CRASHES_H
#define TESTS_SIM_FAULTS_CRASHES_H

#include "tests/sim/faults/disks.h"

struct crashes {
    struct run *run;
    struct prng *prng;
    struct disks *disks;
    struct {
        uint64_t return_ns; /* when it starts again; 0: it is not away */
        bool is_leaving;    /* it runs until then, and leaves its chains */
    } away[WORLD_NODES_MAX + 1];
    /* After a disk with data was wiped, no node crashes before this time, nor before all chains are
     * complete. Otherwise a chain's only log may have a torn end, and only an operator may continue
     * from that (rule 10). 0: none was wiped. */
    uint64_t copied_ns;
    /* The member whose log was last wiped or damaged because others had copies of it. */
    uint32_t harmed_id;
    uint64_t harmed_incarnation;
};

/* Takes that node down for so long. In a storm, others may go with it. */
void crashes_strike(struct crashes *crashes, unsigned id, uint64_t for_ns, bool is_storm);
/* All nodes crash, and return together. */
void crashes_cut_power(struct crashes *crashes, uint64_t for_ns);
/* All members of the chain crash, and some lose their disks. */
void crashes_lose_chain(struct crashes *crashes, const struct state *state, uint32_t place);

/* True while a pair with lag_copies: 1 has not noticed that a member with a harmed log is gone. To
 * leave the other one behind would be a second fault, after which the pair waits for an operator.
 */
bool crashes_need_both_copies(const struct crashes *crashes);

/* Starts the nodes whose time has come. */
void crashes_turn(struct crashes *crashes);
/* Starts all nodes that are away, and restarts those that have given up on their disks. */
void crashes_end(struct crashes *crashes);
/* When the next node returns; UINT64_MAX: none is away. */
uint64_t crashes_next_ns(const struct crashes *crashes);

#endif
