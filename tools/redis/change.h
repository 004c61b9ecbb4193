/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a command does to one key. A command is a function from the key's record to an answer and
 * perhaps another record. It does not know where the record comes from. So one function serves a
 * command by itself, in a MULTI and in a script.
 *
 * task.c reads the record from the cluster, calls the function, and stores the changed record only
 * if the key still has the version that was read; else it begins again.
 */
#ifndef REDIS_CHANGE_H
#define REDIS_CHANGE_H

#include <torc/client.h>

#include "tools/redis/reply.h"
#include "tools/redis/words.h"

struct record {
    bool exists;
    struct word value; /* `at` is NULL if only the length was asked for */
    uint64_t version;  /* that was read; 0: there was no record */
    uint64_t expiry;   /* TORC_EXPIRY_NEVER, ms since 1970, TORC_EXPIRY_IN(ms), or TORC_EXPIRY_KEPT:
                          as it was, and not known */
    bool is_written;   /* the value is another one */
    bool is_moved;     /* the expiry is another one; else the cluster is told to keep it */
    bool is_touched;   /* a cache is to store it again, even if it is as it was */
};

struct command;

struct change {
    struct command *command; /* that asks for it; NULL in a script */
    const struct words *words;
    uint32_t key; /* number of the word that is the key */
    struct record record;
    struct reply *reply;
    struct buffer *made; /* for a value that the command makes; empty at first */
    uint64_t now_ms;     /* since 1970 */
    uint32_t count;      /* of keys: commands on several keys answer with the sum */
};

/* `expiry` may be TORC_EXPIRY_KEPT. */
static inline void record_move(struct record *record, uint64_t expiry)
{
    if (expiry == TORC_EXPIRY_KEPT)
        return;
    record->expiry = expiry;
    record->is_moved = true;
}

/* The value is used where it lies: in the request, in change->made, or static. */
static inline void record_write(struct record *record, struct word value, uint64_t expiry)
{
    record_move(record, expiry == TORC_EXPIRY_KEPT && !record->exists ? TORC_EXPIRY_NEVER : expiry);
    record->exists = true;
    record->value = value;
    record->is_written = true;
}

static inline void record_remove(struct record *record)
{
    *record = (struct record){.version = record->version, .is_written = record->is_written};
}

/* Milliseconds until the record expires, 0 if that is over; -1: it does not expire. */
static inline int64_t record_left_ms(const struct record *record, uint64_t now_ms)
{
    if (record->expiry == TORC_EXPIRY_NEVER)
        return -1;
    if (record->expiry >> 63 != 0)
        return (int64_t)(record->expiry & INT64_MAX);
    return record->expiry > now_ms ? (int64_t)(record->expiry - now_ms) : 0;
}

static inline struct word change_word(const struct change *change, uint32_t i)
{
    return word_at(change->words, i);
}

/*
 * Makes the record's value `bytes` bytes, which the caller fills in, in change->made. The key keeps
 * its expiry. NULL, after an error: more than a value may have, or no memory.
 */
uint8_t *change_make_empty(struct change *change, size_t bytes);

/* Makes the value of two parts. False: as change_make_empty. */
bool change_make(struct change *change, const void *first, size_t first_bytes, const void *last,
    size_t last_bytes);

#endif
