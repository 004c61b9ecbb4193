/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/door.h"

#include "tools/redis/commands.h"
#include "tools/redis/connection.h"

void door_init(struct door *door, const struct door_settings *settings, struct torc_client *client)
{
    door->settings = settings;
    door->budget.max = settings->memory_max;
    door->own =
        (struct login){.client = client, .name = "default", .delayed_last = &door->own.delayed};
    door->logins = client != NULL ? &door->own : NULL;
}

void door_end(struct door *door)
{
    logins_free(door);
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
}

void door_step(struct door *door)
{
    logins_check(door);
    struct command *command = door->waiting;
    door->waiting = NULL;
    while (command != NULL) {
        struct command *next = command->next_waiting;
        command->resume(command);
        command = next;
    }
    for (struct login *i = door->logins; i != NULL; i = i->next)
        resume_tasks(i);
    logins_close_unused(door);
}
