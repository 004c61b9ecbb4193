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

bool removals_as_read(const struct view_key *key, struct torc_action *read)
{
    const struct view_pending *last = key->state.last;
    if (key->state.is_changed || last->into == NULL || !is_removal(&last->action))
        return false;
    uint32_t count = 0;
    *read = last->action;
    for (const struct view_pending *i = key->state.first; i != last; i = i->next) {
        if (i->removed == 0 || i->action.flags != read->flags || ++count == TORC_LIST_ELEMENTS_MAX)
            return false;
        if (read->verb == TORC_DO_RANGE ||
            word_equals(word_from(i->action.value), word_from(read->value)))
            read->skip += i->removed;
    }
    read->flags &= ~(uint32_t)TORC_REMOVES;
    return true;
}

void removals_learn(struct view *view, struct view_key *key, const struct torc_done *done)
{
    struct view_state *state = &key->state;
    struct view_pending *last = state->last, *before = NULL;
    struct torc_bytes *value = &last->action.value;
    int64_t left = key->look.number;
    for (struct view_pending *i = state->first; i != last; before = i, i = i->next)
        left -= i->removed;
    const bool is_gone = before != NULL && left == 0;
    *last->into = is_gone ? (struct torc_done){.status = TORC_STATUS_NOT_FOUND} : *done;
    last->removed = last->into->status == TORC_STATUS_OK ? (uint32_t)done->number : 0;
    value->data = scratch_copy(&view->memory, value->data, value->bytes);
    view->lacks_memory |= value->data == NULL || !view_keep(last->into, last->memory);
    last->into = NULL;
    key->is_read = true;
    if (last->removed != 0)
        return;
    *(before != NULL ? &before->next : &state->first) = NULL;
    state->last = before;
    TAILQ_REMOVE(&view->pending, last, link);
    TAILQ_INSERT_HEAD(&view->spare, last, link);
}
