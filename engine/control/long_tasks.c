/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/control/long_tasks.h"

#include "engine/control/internal.h"

#define PLAN_WORK_PER_CHAIN 32u /* of a usual round, as in plan_budget */
#define RING_NS_PER_CHAIN   1000u

bool has_many_chains(const struct membership *m)
{
    return m->state.places > m->plan.slice / PLAN_WORK_PER_CHAIN;
}

uint64_t ring_cost_ns(const struct membership *m)
{
    return has_many_chains(m) ? (uint64_t)m->state.places * RING_NS_PER_CHAIN : 0;
}

bool long_task_may_run(struct membership *m)
{
    if (!has_many_chains(m))
        return true;
    const bool is_ring_due = m->control->old == NULL && build_ring_wanted(m);
    if (m->long_tasks.has_run || is_ring_due) {
        m->long_tasks.has_waiting = true;
        return false;
    }
    m->long_tasks.has_run = true;
    return true;
}

void long_task_runs(struct membership *m)
{
    m->long_tasks.has_run = has_many_chains(m);
}
