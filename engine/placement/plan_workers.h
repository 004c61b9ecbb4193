/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Evens out the workers within each member. plan_target decides how many replicas and heads a
 * member gives up, but it knows no workers, and may take them all from the same few.
 *
 * Two partitions whose chains have the same members in the same order are alike to plan_target. If
 * they exchange their targets, the same number of replicas moves between the same members, and all
 * that plan.h promises still holds. But other workers lose a replica or get a head. This search
 * makes those exchanges that leave the workers more even.
 */
#ifndef PLACEMENT_PLAN_WORKERS_H
#define PLACEMENT_PLAN_WORKERS_H

#include "engine/placement/plan.h"

/* Returns the worker of the full member at a position of a partition's present chain. */
typedef uint8_t plan_worker_of(void *context, uint32_t partition, unsigned position);

/* Begin with the input, the scratch memory and the result of plan_target. The search runs in
 * slices, as in plan.h. */
void plan_workers_begin(const struct plan_input *in, plan_worker_of *worker_of, void *context,
    void *scratch, struct plan_chain *target);
bool plan_workers_continue(void *scratch, plan_budget *budget);

/* For plan_scratch_bytes. */
size_t plan_workers_bytes(uint32_t partitions, uint16_t members);

#endif
