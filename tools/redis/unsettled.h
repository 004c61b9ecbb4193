/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes that were answered with UNKNOWN, and may still take effect. The torc client repeats each
 * until the cluster has decided it. Meanwhile all other calls for its key are held, of whatever
 * connection or user, so a later command sees the key as that write leaves it.
 *
 * Context: the thread of the event loop.
 */
#ifndef REDIS_UNSETTLED_H
#define REDIS_UNSETTLED_H

#include <torc/client.h>

#include <sys/queue.h>

#include "tools/redis/words.h"

#define UNSETTLED_LISTS 1024u
/* Each takes one of a torc client's calls. From so many on, a login's writes are held if their
 * partition has one, so that other partitions still find calls. */
#define UNSETTLED_MANY  256u

struct command;
struct door;
struct login;

/* A part of what the write needs. The command is not freed until the write is settled. */
struct unsettled {
    LIST_ENTRY(unsettled) link;
    struct door *door;
    struct command *command; /* NULL: no write is unsettled here. Its connection may be gone */
    struct login *login;
    struct word key; /* no bytes: deletes of a flush, of any keys of the bucket */
    uint16_t bucket;
    uint16_t partition; /* modulo UNSETTLED_LISTS */
};

/* All 0: there are none. */
struct unsettled_table {
    LIST_HEAD(, unsettled) of_keys[UNSETTLED_LISTS], of_flushes;
    uint32_t count;
};

/* Those of one login. */
struct unsettled_counts {
    uint32_t all;
    uint16_t of_partition[UNSETTLED_LISTS];
};

/*
 * Call in the callback of a write. True: it may still take effect, and the callback will come
 * again. The memory of its key and value must stay until then.
 */
bool unsettled_goes_on(const struct login *login, const struct torc_result *result);

/* Holds other calls for the key from now on. Call before the command is answered. */
void unsettled_begin(struct unsettled *unsettled, struct command *command, struct word key);

/* The write is settled. This may free the command, and `unsettled` with it. */
void unsettled_end(struct unsettled *unsettled);

/* True: the call, which a command is about to submit, has to wait. */
bool unsettled_holds_call(const struct command *command, const struct torc_call *call);

/* True if any write of the bucket is unsettled. */
bool unsettled_in_bucket(const struct door *door, uint16_t bucket);

#endif
