/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands at work: one task for each key of a command, and how their answers become one.
 */
#ifndef REDIS_TASK_H
#define REDIS_TASK_H

#include "tools/redis/command.h"
#include "tools/redis/unsettled.h"

enum task_phase {
    TASK_CALL = 0, /* one call does it all */
    TASK_READ,     /* the record is read */
    TASK_LOOK,     /* its expiry is read as well */
    TASK_WRITE,    /* the changed record is stored */
};

struct task {
    struct command *command;
    struct task *next; /* of login->delayed, or of door->held */
    enum task_phase phase;
    bool has_failed; /* its reply is an error of the cluster's */
    struct change change;
    struct reply reply; /* where the command has several keys; else the command's is used */
    struct buffer made;
    struct buffer value; /* that was read, where more of the record is read after it */
    struct torc_call call;
    struct unsettled unsettled;
};

struct task_group {
    const struct words *words; /* that name the keys: number `first` and each `step` behind it */
    uint32_t first, step;
    void (*change)(struct change *change);
    uint32_t count, begun, ended;
    struct task one;   /* where there is one key */
    struct task *task; /* [count] */
    bool *is_repeated; /* [count] keys that the same command writes again, and so not first; NULL:
                          none is */
};

/* Begins a command that has keys. connection_answered follows, perhaps at once. */
void command_begin(struct command *command);

/* The same for one key, number `key` of `words`, and all of its record. `words` stay. */
void command_begin_on(struct command *command, const struct words *words, uint32_t key,
    void (*change)(struct change *change));

/* Frees what the tasks of an answered command hold. */
void command_end(struct command *command);

/* Submits a call of login->delayed. False: the torc client still has no place for it. */
bool task_resume(struct task *task);

/* Submits a call that has waited, refuses it as too late, or lets it wait again. */
void task_retry(struct task *task);

#endif
