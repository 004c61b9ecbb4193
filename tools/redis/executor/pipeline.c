/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/pipeline.h"

#include <string.h>

#include "lib/client/client_place.h"
#include "tools/redis/executor/gets.h"
#include "tools/redis/session/connection.h"

#define COMMANDS_MIN     4u
#define CONNECTIONS_MANY 8u
#define ACTIONS_MAX      256u
#define BYTES_MAX        (128u << 10)
#define RESULT_LONG      256u /* bytes, on average */

static bool may_join(const struct command *command)
{
    if (command == NULL || command->kind == NULL || command->is_single)
        return false;
    const struct command_kind *kind = command->kind;
    /* A batch joins no lane, so its writes could make a job lose for ever. */
    const bool needs_lane =
        (kind->flags & COMMAND_WRITE) != 0 && command->connection->door->lanes.insisting != 0;
    return kind->plan != NULL && kind->run == NULL && !needs_lane &&
           (kind->flags & COMMAND_TWO_DATABASES) == 0;
}

/* The partition of the keys that a pipeline has named so far. */
struct home {
    const struct torc_client *client;
    uint16_t bucket;
    uint32_t partition; /* UINT32_MAX: there was no key yet */
    struct word key;    /* the last one, which need not be hashed again */
};

/* True if all keys of the command are known to be in that partition. */
static bool stays_home(struct home *home, const struct command *command)
{
    const struct command_kind *kind = command->kind;
    const uint32_t keys = command_keys(kind, &command->words);
    if (keys == 0 || (kind->flags & COMMAND_MORE_KEYS) != 0)
        return false;
    for (uint32_t i = 0, at = (uint32_t)kind->first; i < keys; i++, at += (uint32_t)kind->step) {
        const struct word key = word_at(&command->words, at);
        const bool is_first = home->partition == UINT32_MAX;
        if (!is_first && word_equals(key, home->key))
            continue;
        if (key.bytes == 0 || key.bytes > TORC_LIST_KEY_BYTES_MAX)
            return false;
        const uint32_t partition = client_store_place(home->client, home->bucket, word_bytes(key));
        if (partition == UINT32_MAX || (!is_first && partition != home->partition))
            return false;
        home->partition = partition;
        home->key = key;
    }
    return true;
}

/*
 * Returns how many of the waiting commands stay within one partition. Their batch is a single entry
 * of its log and locks nothing, so it pays however many connections write.
 *
 * But each replica runs the reads of an entry, and keeps their results. A few writes do not make up
 * for that if the results are long. Then it returns 0.
 */
static uint32_t length_in_one_partition(const struct connection *connection, uint16_t bucket)
{
    struct home home = {connection->login->client, bucket, .partition = UINT32_MAX};
    uint32_t commands = 0, writes = 0;
    for (const struct command *i = connection->waiting; may_join(i) && stays_home(&home, i);
         i = i->next) {
        writes += (i->kind->flags & COMMAND_WRITE) != 0;
        commands++;
    }
    return connection->has_long_results && 2 * writes < commands ? 0 : commands;
}

/*
 * Returns how many of the waiting commands are worth a batch even if their partitions differ.
 *
 * A batch over several partitions takes two round trips, and three times the work of plain calls.
 * For writes that pays only while few connections write, since many fill packets anyway. A batch
 * with a write also locks the keys that it merely reads, which makes other connections wait. So
 * while many are busy, at least half of its commands must be writes.
 */
static uint32_t length_across_partitions(const struct connection *connection)
{
    const struct door *door = connection->door;
    const bool may_write = door->writers < CONNECTIONS_MANY;
    const bool is_busy = door->busy >= door->blocking.count + CONNECTIONS_MANY;
    uint32_t commands = 0, writes = 0, first_reads = 0;
    for (const struct command *i = connection->waiting; may_join(i); i = i->next) {
        writes += (i->kind->flags & COMMAND_WRITE) != 0;
        if (writes != 0 && !may_write)
            return first_reads;
        first_reads += writes == 0;
        commands++;
    }
    return is_busy && 2 * writes < commands ? first_reads : commands;
}

static void refused(struct command *first, const struct task *task, const struct torc_acted *acted)
{
    for (struct command *i = first; i != task->context; i = i->next) {
        struct task own = *task;
        if (i->plan.actions == 0)
            continue;
        own.writes = plan_writes(&i->plan);
        reply_rewind(&i->reply, 0);
        task_reply_failure(&i->reply, &own, acted);
    }
}

static void note_results(
    struct connection *connection, const struct task *task, const struct torc_acted *acted)
{
    size_t bytes = 0;
    for (size_t i = 0; i < acted->count; i++)
        bytes += acted->done[i].value.bytes + acted->done[i].elements.bytes;
    connection->has_long_results = bytes > RESULT_LONG * acted->count;
    gets_note_batch(connection, task->action, acted);
}

/* `task->context` is the command behind the last one. */
static void ended(struct task *task, const struct torc_acted *acted)
{
    struct command *first = task->command;
    struct connection *connection = first->connection;
    const struct torc_done *done = acted->done;
    const bool has_no_effect =
        acted->outcome == TORC_REFUSED || (acted->outcome != TORC_DONE && !task->writes);
    const bool repeats = has_no_effect && connection->door->now_ns < first->deadline_ns;
    task->context = connection->waiting;
    if (acted->outcome == TORC_DONE)
        note_results(connection, task, acted);
    else if (!repeats)
        refused(first, task, acted);
    for (struct command *i = first; i != task->context; i = i->next) {
        const uint32_t actions = i->plan.actions;
        if (acted->outcome == TORC_DONE && actions != 0) {
            command_last_round(i, done);
            done += actions;
        }
        i->is_single = true;
        if (repeats)
            i->state = COMMAND_WAITING;
        else
            command_set_done(i);
    }
    if (repeats)
        connection->waiting = first;
    connection_list_ended(connection);
}

static size_t bytes_of(const struct plan *plan)
{
    size_t bytes = 0;
    for (const struct torc_action *i = plan->action; i != plan->action + plan->actions; i++)
        bytes += i->key.bytes + i->name.bytes + i->value.bytes;
    return bytes;
}

static bool batch_begin(struct connection *connection, uint16_t bucket, uint32_t length)
{
    struct command *first = connection->waiting, *end = first;
    uint32_t commands = 0, actions = 0, flags = 0;
    size_t bytes = 0;
    if (length < COMMANDS_MIN || door_lacks_lists(connection->door))
        return false;
    for (; length != 0; length--, end = end->next) {
        end->bucket = bucket;
        end->reply.is_resp3 = connection->is_resp3;
        const enum plan_next next = command_first_round(end, end->kind->plan);
        if (next == PLAN_REPLIED) {
            end->plan.actions = 0;
            continue;
        }
        if (next != PLAN_LAST || end->plan.actions == 0 ||
            actions + end->plan.actions > ACTIONS_MAX ||
            (bytes += bytes_of(&end->plan)) > BYTES_MAX)
            break;
        actions += end->plan.actions;
        flags |= end->kind->flags;
        commands++;
    }
    struct torc_action *action = NULL;
    if (commands >= COMMANDS_MIN)
        action = scratch_take(&first->task_memory, actions * sizeof *action);
    if (action == NULL)
        return false;
    first->task = (struct task){
        .command = first, .action = action, .flags = TORC_LIST_NO_VERSIONS, .ended = ended};
    /* If one key is unavailable, the commands before it still have half of their time. */
    first->task.give_up_ns = connection->door->now_ns / 2 + first->deadline_ns / 2;
    for (struct command *i = first; i != end; i = i->next) {
        if (i->plan.actions != 0)
            memcpy(action + first->task.count, i->plan.action, i->plan.actions * sizeof *action);
        first->task.count += i->plan.actions;
        first->task.takes |= i->plan.takes;
        command_set_running(i);
    }
    connection->waiting = end;
    connection_list_begun(connection, (flags & COMMAND_WRITE) != 0);
    task_submit(&first->task);
    return true;
}

bool pipeline_begin(struct connection *connection)
{
    uint16_t bucket;
    if (!may_join(connection->waiting) ||
        !database_find(connection->login, connection->database, &bucket))
        return false;
    const uint32_t within = length_in_one_partition(connection, bucket);
    const uint32_t across = length_across_partitions(connection);
    const uint32_t length = within > across ? within : across, gets = gets_waiting(connection);
    return (length > gets && batch_begin(connection, bucket, length)) ||
           gets_begin(connection, gets);
}
