/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Detects calls that keep failing for a reason on the cluster's side, whatever the cause. A setback
 * is a refusal that its client cannot avoid, or an entry that a head has not committed. Calls keep
 * failing if a partition has had setbacks for FAILING_AFTER_NS. Successful calls cost nothing here.
 *
 * Context: the worker.
 */
#ifndef REPLICATION_FAILING_H
#define REPLICATION_FAILING_H

#include <stdint.h>

#define FAILING_AFTER_NS UINT64_C(3000000000)
#define FAILING_GAP_NS   UINT64_C(1000000000) /* without a setback: a series ends */

struct setbacks {
    uint64_t first_ns, until_ns; /* of the series */
    uint64_t applied;            /* of the chain, at the last setback */
};

struct failing {
    struct setbacks unplaced;   /* of partitions that found no slot */
    uint64_t example, until_ns; /* as shared_worker.failing, and when it expires */
};

struct vnode_caller;
struct vnode_set;

/* Call for each reply that has no result. */
void failing_note_reply(
    struct vnode_set *set, const struct vnode_caller *caller, uint16_t status, uint32_t delay_us);
/* Call when the scan finds a head with entries that it has not applied. */
void failing_note_backlog(struct vnode_set *set, uint32_t vnode);
/* Returns the value for shared_worker.failing. */
uint64_t failing_example(const struct vnode_set *set);

#endif
