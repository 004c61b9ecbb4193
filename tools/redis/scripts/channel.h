/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Messages between torc-redis and a process that runs its scripts, over a blocking socket. A
 * message is a kind and a list of words. The two take turns.
 */
#ifndef SCRIPTS_CHANNEL_H
#define SCRIPTS_CHANNEL_H

#include "tools/redis/protocol/words.h"

enum channel_result {
    CHANNEL_OK = 0,
    CHANNEL_EMPTY,     /* no message has begun to arrive */
    CHANNEL_NO_MEMORY, /* the budget is used up */
    CHANNEL_TIMED_OUT, /* by the socket's own limit */
    CHANNEL_BROKEN,    /* the other process has ended, or sends nonsense */
};

struct channel {
    int socket;
    uint32_t kind;         /* of the message */
    struct buffer message; /* that is being written, or was received last */
    struct buffer places;  /* struct request_word of each word that was received */
    bool is_cut;           /* a word found no memory */
};

struct channel channel_open(int socket, struct buffer_budget *budget);

/* Frees the buffers. The socket stays open, and the channel can be used again. */
void channel_free(struct channel *channel);

/* A message is begun, gets its words, and is sent. After NO_MEMORY nothing was sent. */
void channel_begin(struct channel *channel, uint32_t kind);
void channel_add(struct channel *channel, const void *word, size_t bytes);
enum channel_result channel_send(struct channel *channel);

/* Receives a message; unless it `waits`, only one that has begun to arrive. `words` is valid until
 * the next use. */
enum channel_result channel_receive(struct channel *channel, bool waits, struct words *words);

#endif
