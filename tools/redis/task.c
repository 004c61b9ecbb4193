/* SPDX-License-Identifier: BSD-3-Clause
 *
 *              +------------ the key has another version ------------+
 *              v                                                     |
 *   begin -> READ the record -> the command's `change` -> WRITE it, if changed -> reply
 *     |
 *     +----> CALL, where one call does it all -> `called` -> reply
 */
#include "tools/redis/task.h"

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "tools/redis/connection.h"
#include "tools/redis/errors.h"

#define TASKS_MAX 256u /* of one command that are under way */

static void submit(struct task *task);
static void go_on(struct command *command);

/* ---- the end of a task ---- */

static void end(struct task *task)
{
    task->command->tasks.ended++;
}

/* `result` NULL: an unsettled write has held its call until the deadline. */
static void fail(struct task *task, const struct torc_result *result)
{
    reply_rewind(task->change.reply, 0);
    if (result != NULL)
        reply_failure(task->change.reply, task->command, &task->call, result);
    else
        reply_error(task->change.reply, ERROR_UNSETTLED);
    task->has_failed = true;
    end(task);
}

/* ---- reading and writing the record ---- */

static enum command_needs needs_of(const struct task *task)
{
    const struct command_kind *kind = task->command->kind;
    return kind->run != NULL ? NEEDS_ALL : kind->needs;
}

static void read_record(struct task *task)
{
    reply_rewind(task->change.reply, 0);
    task->made.used = task->value.used = 0;
    task->change.count = 0;
    task->phase = TASK_READ;
    task->call = (struct torc_call){
        .operation = needs_of(task) == NEEDS_LOOK ? TORC_OPERATION_LOOK : TORC_OPERATION_GET};
    submit(task);
}

static struct record record_of(const struct task *task, const struct torc_result *result)
{
    if (result->status != TORC_STATUS_OK)
        return (struct record){0};
    struct record record = {.exists = true, .version = result->version};
    if (task->call.operation == TORC_OPERATION_GET) {
        record.value = (struct word){result->value, result->value_bytes};
        record.expiry = TORC_EXPIRY_KEPT;
    } else {
        const struct torc_look look = torc_result_look(result);
        record.value.bytes = look.value_bytes;
        record.expiry = look.expiry_ms;
    }
    return record;
}

/* Stores what the command made of the record. */
static void write_record(struct task *task)
{
    const struct record *record = &task->change.record;
    task->phase = TASK_WRITE;
    const bool keeps_expiry = !record->is_moved && !MUTANT(kept_expiry_rewritten);
    task->call = (struct torc_call){
        .argument = record->version, .expiry = keeps_expiry ? TORC_EXPIRY_KEPT : record->expiry};
    if (!record->exists) {
        task->call.operation = TORC_OPERATION_DELETE;
        task->call.expiry = TORC_EXPIRY_NEVER;
    } else if (record->is_written) {
        task->call.operation = TORC_OPERATION_CAS;
        task->call.value = record->value.at;
        task->call.value_bytes = record->value.bytes;
    } else {
        task->call.operation = TORC_OPERATION_EXPIRE;
    }
    submit(task);
}

static bool is_changed(const struct task *task)
{
    const struct record *record = &task->change.record;
    if (!record->exists)
        return record->version != 0;
    return record->is_written || record->is_moved ||
           (record->is_touched &&
               connection_bucket(task->command->connection).eviction != TORC_EVICTION_NONE);
}

static void change_record(struct task *task, const struct record *record)
{
    struct change *change = &task->change;
    change->record = *record;
    change->now_ms = task->command->connection->door->now_ms;
    task->command->tasks.change(change);
    if (!is_changed(task) ||
        change->reply->is_cut) /* the answer that is cut has an error instead */
        end(task);
    else
        write_record(task);
}

/* The value was read. It is kept while the expiry is read. */
static void look_at_record(struct task *task, const struct torc_result *result)
{
    task->change.record.version = result->version;
    if (!buffer_append(&task->value, result->value, result->value_bytes)) {
        reply_error(task->change.reply, "OOM torc-redis has no memory left for this value");
        end(task);
        return;
    }
    task->phase = TASK_LOOK;
    task->call = (struct torc_call){.operation = TORC_OPERATION_LOOK};
    submit(task);
}

static void take_record(struct task *task, const struct torc_result *result)
{
    struct record record = record_of(task, result);
    if (task->phase == TASK_READ && record.exists && needs_of(task) == NEEDS_ALL) {
        look_at_record(task, result);
        return;
    }
    if (task->phase == TASK_LOOK) {
        if (record.version != task->change.record.version) { /* the value is another one by now */
            read_record(task);
            return;
        }
        record.value.at = record.value.bytes != 0 ? task->value.bytes : (const uint8_t *)"";
    }
    change_record(task, &record);
}

/* ---- calls ---- */

/* True if the result tells something of the record, and so is no failure of the cluster. */
static bool is_answer(const struct torc_result *result)
{
    return result->outcome == TORC_DONE ||
           (result->outcome == TORC_REFUSED && (result->status == TORC_STATUS_MISMATCH ||
                                                   result->status == TORC_STATUS_NOT_A_NUMBER ||
                                                   result->status == TORC_STATUS_OUT_OF_RANGE));
}

static void called(void *context, const struct torc_called *called)
{
    struct task *task = context;
    const struct torc_result *result = &called->result;
    if (TORC_UNLIKELY(task->unsettled.command != NULL)) {
        if (!unsettled_goes_on(task->unsettled.login, result))
            unsettled_end(&task->unsettled);
        return;
    }
    if (!is_answer(result)) {
        if (task->call.operation < TORC_OPERATION_GET &&
            unsettled_goes_on(task->command->connection->login, result))
            unsettled_begin(
                &task->unsettled, task->command, change_word(&task->change, task->change.key));
        fail(task, result);
    } else if (task->phase == TASK_CALL) {
        task->command->kind->called(&task->change, called);
        end(task);
    } else if (task->phase == TASK_READ || task->phase == TASK_LOOK) {
        take_record(task, result);
    } else if (result->status == TORC_STATUS_OK) {
        end(task);
    } else { /* somebody else changed it */
        read_record(task);
    }
    go_on(task->command);
}

/* False: the torc client has no place for another call. */
static bool try_to_submit(struct task *task)
{
    struct door *door = task->command->connection->door;
    const uint64_t deadline_ns = task->command->deadline_ns;
    struct torc_result refused = {.outcome = TORC_REFUSED, .status = TORC_STATUS_TIMED_OUT};
    const bool is_held = unsettled_holds_call(task->command, &task->call);
    if (deadline_ns <= door->now_ns) {
        fail(task, is_held ? NULL : &refused);
        return true;
    }
    if (is_held) {
        task->next = NULL;
        *door->held_last = task;
        door->held_last = &task->next;
        return true;
    }
    task->call.timeout_ns = deadline_ns - door->now_ns;
    const int result =
        torc_client_call(task->command->connection->login->client, &task->call, called, task);
    if (result == -TORC_EAGAIN)
        return false;
    if (result != 0) {
        refused.status = TORC_STATUS_INVALID;
        fail(task, &refused);
    }
    return true;
}

/* Completes the call, and submits it for the time that is left. */
static void submit(struct task *task)
{
    const struct command *command = task->command;
    struct login *login = command->connection->login;
    const struct word key = change_word(&task->change, task->change.key);
    task->call.key = key.at;
    task->call.key_bytes = key.bytes;
    task->call.bucket = command->bucket;
    if (try_to_submit(task))
        return;
    task->next = NULL;
    *login->delayed_last = task;
    login->delayed_last = &task->next;
}

bool task_resume(struct task *task)
{
    struct command *command = task->command;
    const bool is_over = try_to_submit(task);
    if (is_over)
        go_on(command);
    return is_over;
}

void task_retry(struct task *task)
{
    struct command *command = task->command;
    submit(task);
    go_on(command);
}

/* ---- the tasks of a command ---- */

static void begin_task(struct command *command, uint32_t number)
{
    const struct command_kind *kind = command->kind;
    const struct task_group *tasks = &command->tasks;
    struct task *task = &tasks->task[number];
    struct buffer_budget *budget = command->reply.buffer.budget;
    const bool is_alone = kind->join == JOIN_NONE;
    *task = (struct task){.command = command,
        .made.budget = budget,
        .value.budget = budget,
        .reply = {.buffer.budget = budget, .is_resp3 = command->reply.is_resp3}};
    task->change = (struct change){.command = command,
        .words = tasks->words,
        .key = tasks->first + number * tasks->step,
        .reply = is_alone ? &command->reply : &task->reply,
        .made = &task->made,
        .now_ms = command->connection->door->now_ms};
    const struct word word = change_word(&task->change, task->change.key);
    enum command_begin begin = BEGIN_READ;
    if (tasks->is_repeated != NULL && tasks->is_repeated[number]) {
        begin = BEGIN_ANSWERED;
    } else if (word.bytes == 0 || word.bytes > TORC_KEY_BYTES_MAX) {
        reply_error(task->change.reply, "ERR the key has %zu bytes; torc takes 1 to %u", word.bytes,
            TORC_KEY_BYTES_MAX);
        task->has_failed = true;
        begin = BEGIN_ANSWERED;
    } else if (kind->begin != NULL) {
        begin = kind->begin(&task->change, &task->call);
    }
    if (begin == BEGIN_ANSWERED)
        end(task);
    else if (begin == BEGIN_CALL)
        submit(task);
    else
        read_record(task);
}

/* Makes one answer of those of several tasks. */
static void join(struct command *command)
{
    const struct task_group *tasks = &command->tasks;
    int64_t sum = 0;
    for (uint32_t i = 0; i < tasks->count; i++) {
        const struct task *task = &tasks->task[i];
        /* Where there is one answer for all keys, a key has a reply only if it has an error. */
        if (task->has_failed ||
            (command->kind->join != JOIN_ARRAY && task->reply.buffer.used != 0)) {
            reply_move(&command->reply, &task->reply);
            return;
        }
        sum += task->change.count;
    }
    if (command->kind->join == JOIN_SUM)
        reply_number(&command->reply, sum);
    else if (command->kind->join == JOIN_OK)
        reply_simple(&command->reply, "OK");
    else
        reply_array(&command->reply, tasks->count);
    for (uint32_t i = 0; i < tasks->count && command->kind->join == JOIN_ARRAY; i++)
        reply_move(&command->reply, &tasks->task[i].reply);
}

/* Begins tasks that have not begun, as many as may be under way, and answers after the last. */
static void go_on(struct command *command)
{
    struct task_group *tasks = &command->tasks;
    const struct command_kind *kind = command->kind;
    while (tasks->begun < tasks->count && tasks->begun - tasks->ended < TASKS_MAX)
        begin_task(command, tasks->begun++);
    if (tasks->ended != tasks->count)
        return;
    if (kind->join != JOIN_NONE)
        join(command);
    connection_answered(command);
}

/* Takes the memory for several tasks. False: there is none. */
static bool take_tasks(struct command *command)
{
    struct task_group *tasks = &command->tasks;
    struct buffer_budget *budget = command->reply.buffer.budget;
    const struct command_kind *kind = command->kind;
    tasks->task = budget_take(budget, tasks->count * sizeof *tasks->task);
    if (tasks->task == NULL || kind->join != JOIN_OK)
        return tasks->task != NULL;
    /* Calls may take effect in any order, but the last value of a key is to stay. */
    tasks->is_repeated = budget_take(budget, tasks->count);
    return tasks->is_repeated != NULL && words_find_repeated(tasks->words, tasks->first,
                                             tasks->step, tasks->count, tasks->is_repeated);
}

void command_begin(struct command *command)
{
    struct task_group *tasks = &command->tasks;
    *tasks = (struct task_group){.words = &command->words,
        .first = (uint32_t)command->kind->first,
        .step = (uint32_t)command->kind->step,
        .change = command->kind->change,
        .count = command_keys(command->kind, &command->words)};
    tasks->task = &tasks->one;
    if (tasks->count == 1 || take_tasks(command)) {
        go_on(command);
        return;
    }
    reply_error(
        &command->reply, "OOM torc-redis has no memory left for %u keys at once", tasks->count);
    connection_answered(command);
}

void command_begin_on(struct command *command, const struct words *words, uint32_t key,
    void (*change)(struct change *change))
{
    command->tasks =
        (struct task_group){.words = words, .first = key, .change = change, .count = 1};
    command->tasks.task = &command->tasks.one;
    go_on(command);
}

void command_end(struct command *command)
{
    struct task_group *tasks = &command->tasks;
    struct buffer_budget *budget = command->reply.buffer.budget;
    for (uint32_t i = 0; i < tasks->begun; i++) {
        buffer_free(&tasks->task[i].made);
        buffer_free(&tasks->task[i].value);
        buffer_free(&tasks->task[i].reply.buffer);
    }
    if (tasks->count <= 1)
        return;
    budget_return(budget, tasks->task, tasks->count * sizeof *tasks->task);
    budget_return(budget, tasks->is_repeated, tasks->count);
}
