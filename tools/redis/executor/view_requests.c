/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a view sends to the cluster: a request for each wanted key, and the commit.
 */
#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/wire/actions.h"
#include "tools/redis/executor/removals.h"
#include "tools/redis/executor/view.h"
#include "tools/redis/session/connection.h"

static struct torc_action verb_on(const struct view_key *key, enum torc_do verb)
{
    struct torc_action action = key->name;
    action.verb = (uint8_t)verb;
    return action;
}

static void judge(struct view *view, enum view_verdict verdict)
{
    view->verdict = verdict > view->verdict ? verdict : view->verdict;
}

static void fail(struct view *view, const struct task *task, const struct torc_acted *acted)
{
    view->failed = task;
    view->failure = *acted;
    judge(view, VIEW_FAILED);
}

static bool is_mismatch(const struct torc_acted *acted)
{
    return acted->outcome == TORC_REFUSED && acted->status == TORC_STATUS_MISMATCH;
}

static void begin(struct view *view, void (*ended)(struct view *view))
{
    TORC_ASSERT(view->asking == 0 && !view->lacks_memory);
    scratch_free(&view->requests);
    view->ended = ended;
    view->verdict = VIEW_AGREES;
}

/* ---- the request for one key: [LOOK] [GET] [ELEMENTs] [its pending actions] ---- */

static void learn_pending(struct view *view, struct view_key *key, const struct torc_done *done)
{
    struct view_state *state = &key->state;
    state->is_in_tx = key->is_read = true;
    for (struct view_pending *i = state->first; i != NULL; i = i->next, done++) {
        state->is_changed |= wire_action_writes(&i->action) && done->status == TORC_STATUS_OK;
        if (state->is_remote)
            record_tail_learn(&state->tail, &i->action, done);
        if (i->into != NULL) {
            *i->into = *done;
            view->lacks_memory |= !view_keep(i->into, i->memory);
        }
        TAILQ_REMOVE(&view->pending, i, link);
        TAILQ_INSERT_HEAD(&view->spare, i, link);
    }
    state->first = NULL;
}

/* False: the key has had two versions. */
static bool learn(struct view *view, struct view_key *key, const struct torc_acted *acted)
{
    const struct torc_done *done = acted->done;
    if (!key->is_watched && !key->has_look)
        key->version = done->version;
    for (size_t i = 0; i < acted->count; i++)
        if (done[i].version != key->version && !MUTANT(view_mixes_versions))
            return false;
    if (!key->has_look) {
        key->look = *done++;
        key->has_look = true;
        view->lacks_memory |= !view_keep(&key->look, &view->memory);
    }
    if ((key->wants & VIEW_WANTS_VALUE) != 0) {
        struct torc_done got = *done++;
        view->lacks_memory |= !view_keep(&got, &view->memory);
        key->value = got.value;
        key->has_value = true;
    }
    for (; key->wanted != NULL; key->wanted = key->wanted->next_wanted) {
        struct torc_done got = *done++;
        view->lacks_memory |= !view_keep(&got, &view->memory);
        key->wanted->value = got.value;
        key->wanted->exists = got.status == TORC_STATUS_OK;
        key->wanted->is_known = true;
    }
    if ((key->wants & VIEW_WANTS_RESULTS) != 0)
        learn_pending(view, key, done);
    if ((key->wants & VIEW_WANTS_REMOVAL) != 0)
        removals_learn(view, key, done);
    return true;
}

struct request {
    struct task task;
    struct view_key *key;
    struct torc_action action[];
};

/* As in Redis, an account needs the right for each key that its script declares. */
static bool can_do_without(const struct request *request, const struct torc_acted *acted)
{
    const struct command *command = request->task.command;
    return !request->key->is_used && acted->status != TORC_STATUS_FORBIDDEN &&
           acted->status != TORC_STATUS_STOPPED &&
           command->connection->door->now_ns < command->deadline_ns;
}

static void answered(struct task *task, const struct torc_acted *acted)
{
    const struct request *request = (struct request *)task;
    struct view *view = task->context;
    struct view_key *key = request->key;
    if (acted->outcome == TORC_DONE ? !learn(view, key, acted) : is_mismatch(acted))
        judge(view, key->is_watched ? VIEW_WATCH_BROKEN : VIEW_CONFLICT);
    else if (acted->outcome != TORC_DONE && !can_do_without(request, acted))
        fail(view, task, acted);
    key->wants = 0;
    if (--view->asking == 0)
        view->ended(view);
}

/* libtorc copies the writes of a transaction. False: the budget has no room for this one. */
static bool charge(struct view *view, const struct torc_action *action)
{
    struct buffer_budget *budget = view->memory.budget;
    if (!wire_action_writes(action))
        return true;
    const size_t bytes = sizeof *action + action->name.bytes + action->value.bytes;
    view->tx_bytes += bytes;
    budget->used += bytes;
    return budget->used <= budget->max || view->tx_bytes <= BUFFER_SMALL_BYTES;
}

/* False: no memory. */
static bool ask_about(struct view *view, struct view_key *key)
{
    struct torc_action removal = {0};
    if (key->wants == VIEW_WANTS_RESULTS && removals_as_read(key, &removal))
        key->wants = VIEW_WANTS_REMOVAL;
    const struct view_pending *first =
        (key->wants & VIEW_WANTS_RESULTS) != 0 ? key->state.first : NULL;
    uint32_t count = 2;
    for (const struct element *i = key->wanted; i != NULL; i = i->next_wanted)
        count++;
    for (const struct view_pending *i = first; i != NULL; i = i->next, count++)
        if (!charge(view, &i->action))
            return false;
    struct request *request =
        scratch_take(&view->requests, sizeof *request + count * sizeof *request->action);
    if (request == NULL ||
        (first != NULL && view->tx == NULL &&
            torc_tx_begin(view->command->connection->login->client, &view->tx) != 0))
        return false;
    count = 0;
    if (!key->has_look)
        request->action[count++] = verb_on(key, TORC_DO_LOOK);
    if ((key->wants & VIEW_WANTS_VALUE) != 0)
        request->action[count++] = verb_on(key, TORC_DO_GET);
    for (const struct element *i = key->wanted; i != NULL; i = i->next_wanted) {
        request->action[count] = verb_on(key, TORC_DO_ELEMENT);
        element_ask(i, &request->action[count++]);
    }
    for (const struct view_pending *i = first; i != NULL; i = i->next)
        request->action[count++] = i->action;
    if (key->wants == VIEW_WANTS_REMOVAL)
        request->action[count++] = removal;
    request->key = key;
    request->task = (struct task){.command = view->command,
        .action = request->action,
        .count = count,
        .way = first != NULL ? TASK_IN_TX : TASK_ALONE,
        .tx = &view->tx,
        .may_divide = true,
        .ended = answered,
        .context = view};
    view->asking++;
    task_submit(&request->task);
    return true;
}

/* The requests share packets, and none waits for another partition. */
void view_ask(struct view *view, void (*ended)(struct view *view))
{
    TORC_ASSERT(view->wanted != NULL);
    begin(view, ended);
    view->asking = 1;
    for (struct view_key *i = view->wanted; i != NULL && !view->lacks_memory; i = i->next_wanted)
        if (!ask_about(view, i))
            view->lacks_memory = true;
    view->wanted = NULL;
    if (--view->asking == 0)
        ended(view);
}

/* ---- the commit: [what the transaction has] [EXPECTs] [pending actions] ---- */

static uint32_t count_pending(const struct view *view)
{
    uint32_t count = 0;
    for (const struct view_pending *i = TAILQ_FIRST(&view->pending); i != NULL;
         i = TAILQ_NEXT(i, link))
        count++;
    return count;
}

static void committed(struct task *task, const struct torc_acted *acted)
{
    struct view *view = task->context;
    if (acted->outcome == TORC_DONE) {
        const struct torc_done *done = acted->done + acted->count - count_pending(view);
        for (const struct view_pending *i = TAILQ_FIRST(&view->pending); i != NULL;
             i = TAILQ_NEXT(i, link), done++)
            if (i->into != NULL)
                *i->into = *done;
    } else if (is_mismatch(acted)) {
        view->verdict = VIEW_WATCH_BROKEN;
        for (const struct view_key *key = view->keys; key != NULL; key = key->next)
            if (key->is_read && !key->is_watched) /* the next attempt finds out which it was */
                view->verdict = VIEW_CONFLICT;
    } else {
        fail(view, task, acted);
    }
    view->ended(view);
}

/* Writes the actions of the commit's task. Returns the last key that gets an EXPECT, or NULL. */
static const struct view_key *put_actions(
    const struct view *view, struct task *task, struct torc_action *action)
{
    const struct view_key *expected = NULL;
    for (const struct view_key *key = view->keys; key != NULL; key = key->next) {
        if (task->way == TASK_COMMIT && key->state.is_in_tx) {
            action[task->queued] = verb_on(key, key->state.is_changed ? TORC_DO_SET : TORC_DO_LOOK);
            action[task->queued++].type = key->state.is_changed ? TORC_TYPE_MAP : TORC_TYPE_NONE;
        }
    }
    task->count = task->queued;
    for (const struct view_key *key = view->keys; key != NULL; key = key->next) {
        if (!key->is_read || (task->way == TASK_COMMIT && key->state.is_in_tx) ||
            (!key->is_watched && MUTANT(view_expects_nothing)))
            continue;
        expected = key;
        action[task->count] = verb_on(key, TORC_DO_EXPECT);
        action[task->count++].number = (int64_t)key->version;
    }
    for (const struct view_pending *i = TAILQ_FIRST(&view->pending); i != NULL;
         i = TAILQ_NEXT(i, link))
        action[task->count++] = i->action;
    return expected;
}

/* A transaction in which nothing has changed is left out. So a script that finds nothing only
 * reads, and a job on one string commits by a plain call. */
void view_commit(
    struct view *view, uint32_t flags, bool may_divide, void (*ended)(struct view *view))
{
    struct task *task = &view->command->task;
    bool has_changes = false;
    begin(view, ended);
    for (struct view_key *key = view->keys; key != NULL; key = key->next) {
        view_write_record(view, key);
        has_changes |= key->state.is_changed;
    }
    struct torc_action *action =
        scratch_take(&view->requests, (view->keys_used + count_pending(view)) * sizeof *action);
    *task = (struct task){.command = view->command,
        .action = action,
        .flags = flags,
        .way = has_changes ? TASK_COMMIT : TASK_ALONE,
        .tx = &view->tx,
        .ended = committed,
        .context = view};
    if (action == NULL || view->lacks_memory) {
        view->lacks_memory = true;
        ended(view);
        return;
    }
    const struct view_key *expected = put_actions(view, task, action);
    task->may_divide = may_divide && expected == NULL;
    /* Nothing is to check if all that was read is of one version of one key. */
    if (task->count == 0 || (task->count == 1 && expected != NULL && expected->has_look))
        ended(view);
    else
        task_submit(task);
}
