/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A copy of one record, on which the commands of a MULTI or of a script work one after the other.
 * The cluster learns of the outcome alone.
 */
#ifndef REDIS_COPY_H
#define REDIS_COPY_H

#include "tools/redis/command.h"

struct copy {
    struct command *command; /* the EXEC that needs the copy; NULL: a script does */
    struct word key;
    struct record record;
    uint64_t now_ms;
    struct buffer made[2]; /* for values, in turns: a new one is made of the old one */
    unsigned turn;
};

/* Begins with the record of the change. */
void copy_begin(struct copy *copy, const struct change *change);

/* Runs a command that has keys, and fits. An error in `reply` if one of them is another key. */
void copy_run(struct copy *copy, const struct command_kind *kind, const struct words *words,
    struct reply *reply);

/* Gives the record back to the change, with its value in change->made. */
void copy_end(struct copy *copy, struct change *change);

#endif
