/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/session/door.h"

#include "tools/redis/commands/commands.h"
#include "tools/redis/executor/abandoned.h"
#include "tools/redis/session/connection.h"

#define HELD_NS 10000000u

void door_init(struct door *door, const struct door_settings *settings, struct torc_client *client)
{
    door->settings = settings;
    door->budget.max = settings->memory_max;
    door->held_last = &door->held;
    TAILQ_INIT(&door->pop_waits);
    blocking_init(&door->blocking);
    pubsub_init(door);
    door->contact.is_watched = settings->sentinels.count != 0;
    liveness_init(
        &door->liveness, &settings->sentinels, &settings->cluster, settings->agrees_on_master);
    door->own =
        (struct login){.client = client, .name = "default", .delayed_last = &door->own.delayed};
    door->logins = client != NULL ? &door->own : NULL;
}

void door_end(struct door *door)
{
    queues_end(door);
    fences_end(&door->fences);
    logins_free(door);
    table_handles_free(door->own.tables);
    command_free_spares(door);
    slowlog_free(&door->slowlog);
    scripts_free(door->scripts);
    door->scripts = NULL;
}

struct login *door_open_login(struct door *door)
{
    return door->settings->password[0] == 0 && !door->settings->needs_login ? &door->own : NULL;
}

void door_wait(struct command *command, void (*resume)(struct command *command))
{
    struct door *door = command->connection->door;
    command->resume = resume;
    command->next_waiting = door->waiting;
    door->waiting = command;
}

static void resume_tasks(struct login *login)
{
    while (login->delayed != NULL) {
        struct task *task = login->delayed;
        login->delayed = task->next;
        if (login->delayed == NULL)
            login->delayed_last = &login->delayed;
        if (task_resume(task))
            continue;
        task->next = login->delayed;
        login->delayed = task;
        if (task->next == NULL)
            login->delayed_last = &task->next;
        return;
    }
    login->is_overloaded = false;
    login->calls_to_front = 0;
}

/* Submits each call again, or refuses it as too late, or lets it wait again in its order. */
static void resume_all(struct task **first, struct task ***last)
{
    struct task *task = *first;
    *first = NULL;
    *last = first;
    while (task != NULL) {
        struct task *next = task->next;
        task_retry(task);
        task = next;
    }
}

/* Called when a write has ended that others may wait for, and else now and then. Unsettled writes
 * have no deadline, so they may keep a login's delayed calls waiting beyond theirs. */
static void resume_held(struct door *door)
{
    door->held_ns = door->now_ns + HELD_NS;
    lanes_expire(&door->lanes, door->now_ns);
    resume_all(&door->held, &door->held_last);
    for (struct login *i = door->logins; i != NULL; i = i->next) {
        if (i->is_overloaded)
            abandoned_sort_calls(i, door->now_ns);
        if (i->unsettled.all != 0)
            resume_all(&i->delayed, &i->delayed_last);
    }
}

bool door_has_held(const struct door *door)
{
    bool has_delayed = false;
    for (const struct login *i = door->logins; i != NULL; i = i->next)
        has_delayed |= i->delayed != NULL && (i->is_overloaded || door->unsettled.count != 0);
    return door->held != NULL || has_delayed || !LIST_EMPTY(&door->lanes.waiting);
}

static uint64_t earlier(uint64_t one_ns, uint64_t other_ns)
{
    return one_ns < other_ns ? one_ns : other_ns;
}

uint64_t door_wake_ns(const struct door *door)
{
    if (door->held != NULL && door->held_ns == 0)
        return 0;
    return earlier(earlier(blocking_wake_ns(door), pop_waits_wake_ns(door)),
        earlier(pubsub_wake_ns(door), contact_wake_ns(door)));
}

void door_step(struct door *door)
{
    if (door_has_held(door) && door->now_ns >= door->held_ns)
        resume_held(door);
    pop_waits_step(door);
    logins_check(door);
    contact_step(door);
    failover_step(door);
    struct command *command = door->waiting;
    door->waiting = NULL;
    while (command != NULL) {
        struct command *next = command->next_waiting;
        command->resume(command);
        command = next;
    }
    for (struct login *i = door->logins; i != NULL; i = i->next)
        resume_tasks(i);
    pubsub_step(door);
    blocking_step(door);
    logins_close_unused(door);
}

void door_audit(const struct command *command, const char *name)
{
    const struct connection *connection = command->connection;
    const struct door_settings *settings = connection->door->settings;
    if (settings->audit != NULL)
        settings->audit("admin: request from %s, user %s, database %d: %s", connection->address,
            connection->login->name, connection->database, name);
}
