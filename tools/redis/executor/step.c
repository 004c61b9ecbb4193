/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/step.h"

#include "engine/base/assert.h"

static void end_round(struct step *step)
{
    step->plan.done = step->done;
    step->plan.count = step->plan.actions;
    step->done = NULL;
}

/* NULL: no memory. */
static struct torc_done *room_for_results(struct step *step, unsigned mode)
{
    struct plan *plan = &step->plan;
    const size_t bytes = plan->actions * sizeof *step->done;
    if (step->next == PLAN_LAST && plan->actions == 1)
        return &step->only;
    if (step->next != PLAN_PART || (mode & STEP_MAY_PART) != 0 || bytes == 0)
        return plan_take(plan, bytes);
    step->reused.budget = plan->memory.budget;
    step->reused.used = 0;
    return (void *)buffer_add(&step->reused, bytes);
}

enum step_result step_run(struct step *step, struct view *view, unsigned mode)
{
    struct plan *plan = &step->plan;
    for (;;) {
        if (step->done == NULL) {
            step->next = long_strings_call(plan, step->function, view->long_strings);
            if (step->next == PLAN_REPLIED) {
                buffer_free(&step->reused);
                view->lacks_memory |= plan->lacks_memory; /* its writes must not be committed */
                return STEP_REPLIED;
            }
            step->done = room_for_results(step, mode);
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
        step->next = long_strings_call(plan, step->function, LONG_STRINGS_UNSEEN);
        TORC_ASSERT(step->next == PLAN_REPLIED);
        step->reply.is_cut |= plan->lacks_memory;
    }
}

void step_clear(struct step *step)
{
    plan_clear(&step->plan);
    buffer_free(&step->reused);
    buffer_free(&step->reply.buffer);
    step->reply.is_cut = step->is_undone = false;
    step->done = NULL;
}
