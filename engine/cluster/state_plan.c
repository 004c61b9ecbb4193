/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Changes of members that operators stage. None has an effect before the commit, which turns all of
 * them into what ADD, DRAIN and REMOVE do. A member that is added this way is a member from then
 * on, but drained: it runs, reports its memory, and holds no replica.
 */
#include "engine/cluster/state_internal.h"

struct state_member state_member_committed(const struct state_member *member)
{
    struct state_member after = *member;
    switch ((enum command_stage)member->stage) {
    case COMMAND_STAGE_ADD:
    case COMMAND_STAGE_RETURN:
        after.flags &= STATE_ISOLATED;
        break;
    case COMMAND_STAGE_DRAIN:
        after.flags |= STATE_DRAINING;
        break;
    case COMMAND_STAGE_REMOVE:
        after.flags |= STATE_DRAINING | STATE_LEAVING;
        break;
    default:
        break;
    }
    after.stage = COMMAND_STAGE_NONE;
    return after;
}

/* The member without its staged change. One that was added only for the plan is removed again. */
static struct state_member cleared(const struct state_member *member)
{
    struct state_member after = *member;
    if (member->stage == COMMAND_STAGE_ADD)
        after.flags |= STATE_DRAINING | STATE_LEAVING;
    after.stage = COMMAND_STAGE_NONE;
    return after;
}

static void stage_one(
    struct state_member *member, enum command_stage stage, struct state_result *result)
{
    const uint8_t before = member->stage;
    if ((member->flags & STATE_LEAVING) != 0) {
        state_refuse_member(result, TORC_STATUS_MISMATCH, member,
            " is being removed already: torc member add with its address cancels that");
        return;
    }
    if (stage == COMMAND_STAGE_RETURN && (member->flags & STATE_DRAINING) == 0) {
        member->stage = COMMAND_STAGE_NONE; /* it holds replicas, and goes on so */
    } else if (before == COMMAND_STAGE_ADD && stage != COMMAND_STAGE_RETURN) {
        *member = cleared(member);
        state_refuse_member(
            result, TORC_STATUS_OK, member, " was only staged, and is removed again");
    } else if (before != COMMAND_STAGE_ADD) {
        member->stage = (uint8_t)stage;
    }
    result->changed = member->stage != before;
}

void state_add_again(struct state_member *member, bool staged, struct state_result *result)
{
    if (staged)
        stage_one(member, COMMAND_STAGE_RETURN, result);
    if (!staged && member->stage == COMMAND_STAGE_ADD) {
        *member = state_member_committed(member);
        result->changed = true;
        state_refuse_member(
            result, TORC_STATUS_OK, member, " was staged, and gets replicas at once");
    }
    if (!result->changed && result->text[0] == 0)
        state_refuse_member(result, TORC_STATUS_OK, member, " is a member already");
}

/* Commits or clears all that is staged. */
static void end_all(
    struct state *state, const struct command_member *plan, struct state_result *result)
{
    const bool commits = plan->on == COMMAND_PLAN_COMMIT;
    for (uint16_t i = 0; i < state->slots; i++) {
        struct state_member *member = &state->member[i];
        if (member->stage == COMMAND_STAGE_NONE)
            continue;
        *member = commits ? state_member_committed(member) : cleared(member);
        result->changed = true;
    }
    if (result->changed && commits)
        state->committed = plan->id;
    else if (commits)
        state_refuse(result, TORC_STATUS_MISMATCH, "no change is staged");
}

void state_apply_plan(
    struct state *state, const struct command_member *plan, struct state_result *result)
{
    if (plan->on >= COMMAND_STAGES) {
        end_all(state, plan, result);
        return;
    }
    struct state_member *member = state_member_named(state, plan->id, result);
    if (member != NULL)
        stage_one(member, (enum command_stage)plan->on, result);
}
