/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/removals.h"

static bool is_removal(const struct torc_action *action)
{
    const uint32_t flags = action->flags & ~(uint32_t)TORC_REVERSE;
    if (action->number != 0 || action->last_number != -1 || action->skip != 0)
        return false;
    if (action->verb == TORC_DO_FIND)
        return flags == (TORC_REMOVES | TORC_COUNTS);
    return action->verb == TORC_DO_RANGE && flags == TORC_REMOVES &&
           action->type != TORC_TYPE_STREAM;
}

bool removals_can_read(const struct view_key *key)
{
    const struct view_state *state = &key->state;
    const struct view_pending *last = state->last, *before = state->removals.last;
    if (state->is_changed || last->into == NULL || !is_removal(&last->action))
        return false;
    if (before == NULL)
        return state->first == last;
    return before->next == last && before->action.flags == last->action.flags &&
           state->removals.actions < TORC_LIST_ELEMENTS_MAX;
}

/* Adds to the elements that were removed by actions like the last one. Returns the sum. */
static uint32_t count_alike(struct view *view, struct view_state *state, uint32_t more)
{
    const struct torc_action *last = &state->last->action;
    const struct torc_action named = {
        .name = last->verb == TORC_DO_FIND ? last->value : (struct torc_bytes)TORC_TEXT("")};
    if (state->removals.collection == 0)
        state->removals.collection = ++view->collections;
    struct element *counter =
        element_of(&view->elements, state->removals.collection, 0, &named, &view->memory);
    view->lacks_memory |= counter == NULL;
    return counter != NULL ? counter->removed += more : 0;
}

struct torc_action removals_as_read(struct view *view, struct view_key *key)
{
    struct torc_action read = key->state.last->action;
    read.flags &= ~(uint32_t)TORC_REMOVES;
    read.skip = count_alike(view, &key->state, 0);
    return read;
}

void removals_learn(struct view *view, struct view_key *key, const struct torc_done *done)
{
    struct view_state *state = &key->state;
    struct view_pending *last = state->last, *before = state->removals.last;
    struct torc_bytes *value = &last->action.value;
    const bool is_gone = before != NULL && key->look.number == state->removals.removed;
    *last->into = is_gone ? (struct torc_done){.status = TORC_STATUS_NOT_FOUND} : *done;
    const uint32_t removed = last->into->status == TORC_STATUS_OK ? (uint32_t)done->number : 0;
    (void)count_alike(view, state, removed);
    value->data = scratch_copy(&view->memory, value->data, value->bytes);
    view->lacks_memory |= value->data == NULL || !view_keep(last->into, last->memory);
    last->into = NULL;
    key->is_read = true;
    if (removed != 0) {
        state->removals.last = last;
        state->removals.actions++;
        state->removals.removed += removed;
        return;
    }
    *(before != NULL ? &before->next : &state->first) = NULL;
    state->last = before;
    TAILQ_REMOVE(&view->pending, last, link);
    TAILQ_INSERT_HEAD(&view->spare, last, link);
}
