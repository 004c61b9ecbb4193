/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/step.h"

#include "engine/base/assert.h"

static void end_round(struct step *step)
{
    step->plan.done = step->done;
    step->plan.count = step->plan.actions;
    step->done = NULL;
}

enum step_result step_run(struct step *step, struct view *view, unsigned mode)
{
    struct plan *plan = &step->plan;
    for (;;) {
        if (step->done == NULL) {
            step->next = plan_call(plan, step->function);
            if (step->next == PLAN_REPLIED)
                return STEP_REPLIED;
            step->done = plan_take(plan, plan->actions * sizeof *step->done);
            step->is_applied = false;
            view->lacks_memory |= step->done == NULL;
        }
        enum view_use use = VIEW_NEEDS_RESULTS;
        if (step->next == PLAN_PART && (mode & STEP_MAY_PART) != 0)
            use = VIEW_DEFERS_PARTLY;
        else if (step->next == PLAN_LAST && (mode & STEP_MAY_DEFER) != 0)
            use = VIEW_DEFERS;
        const enum view_result result =
            step->is_applied ? VIEW_KNOWN : view_apply(view, plan, use, step->done);
        step->is_applied = result != VIEW_NOT_YET;
        TORC_ASSERT(step->is_applied || use == VIEW_NEEDS_RESULTS);
        if (result != VIEW_KNOWN || use == VIEW_DEFERS_PARTLY)
            return use == VIEW_NEEDS_RESULTS ? STEP_ASKS : STEP_DEFERRED;
        end_round(step);
    }
}

void step_committed(struct step *step)
{
    struct plan *plan = &step->plan;
    for (uint32_t i = 0; i < plan->actions && step->next == PLAN_PART; i++)
        plan->lacks_memory |= !view_keep(&step->done[i], &plan->memory);
    end_round(step);
    if (step->next == PLAN_LAST) {
        step->next = plan_call(plan, step->function);
        TORC_ASSERT(step->next == PLAN_REPLIED);
        step->reply.is_cut |= plan->lacks_memory;
    }
}

void step_clear(struct step *step)
{
    plan_clear(&step->plan);
    buffer_free(&step->reply.buffer);
    step->reply.is_cut = step->is_undone = false;
    step->done = NULL;
}
