/* SPDX-License-Identifier: BSD-3-Clause
 *
 * SLOWLOG: the last commands that took long, from their start to their answer. That includes their
 * wait for the cluster, but not that for the commands before them.
 */
#ifndef COMMANDS_SLOWLOG_H
#define COMMANDS_SLOWLOG_H

#include <stdint.h>

#define SLOWLOG_ENTRIES 128u

struct command;

/* All 0: empty. */
struct slowlog {
    struct slow_command *entry[SLOWLOG_ENTRIES]; /* by id; or NULL */
    uint64_t next_id;
};

/* Call for a command that has just got its reply, and has taken the time of the setting. */
void slowlog_add(const struct command *command);

void slowlog_free(struct slowlog *slowlog);

#endif
