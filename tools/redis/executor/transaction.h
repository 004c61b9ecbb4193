/* SPDX-License-Identifier: BSD-3-Clause
 *
 * WATCH, MULTI, EXEC. The commands of a MULTI are one job, which takes effect only if no watched
 * version has changed. If they cannot be one, the setting `exec` says whether they are refused or
 * run one by one.
 */
#ifndef EXECUTOR_TRANSACTION_H
#define EXECUTOR_TRANSACTION_H

#include "tools/redis/commands/command.h"

#define TRANSACTION_COMMANDS_MAX 1000000u

struct connection;

struct queued {
    struct queued *next;
    const struct command_kind *kind;
    struct words words;
};

struct watched {
    struct watched *next;
    uint64_t version; /* 0: the key did not exist */
    uint16_t bucket, key_bytes;
    uint8_t key[];
};

/* Of a connection from the first WATCH or MULTI on, then of the command EXEC. */
struct transaction {
    struct buffer_budget *budget;
    bool is_open;     /* MULTI came: commands are queued */
    bool is_broken;   /* one of them was refused: EXEC will be, too */
    bool lacks_watch; /* a WATCH has failed unseen: EXEC answers with null */
    bool has_select;
    struct queued *first, **last;
    uint32_t count;
    struct watched *watched;

    struct command *part; /* the command under way, where they run one by one */
    bool is_working;
    bool must_stay_whole; /* the reply may have data that is gone from the cluster */
};

/* True: the connection is in a MULTI, which took the command and answered it. */
bool transaction_queue(struct command *command);

/* A command of the MULTI was refused. */
void transaction_break(struct connection *connection);

/* Call before a WATCH is answered with an error. If its client has sent further commands without
 * waiting for that, it relies on the guard, so its next EXEC has no effect. */
void transaction_watch_failed(const struct command *watch);

/* Frees the connection's transaction, if it has one. */
void transaction_discard(struct connection *connection);

/* The same for an EXEC that fails before it runs. */
void transaction_abort(struct connection *connection);

/* NULL is allowed. */
void transaction_free(struct transaction *transaction);

#endif
