/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Bytes that a client sent while its answers were backed up. Most clients send a whole pipeline
 * before they read, so their requests must be received although they cannot run yet. They wait
 * unparsed: a request of a few bytes may have an answer of a megabyte.
 */
#ifndef PROTOCOL_BACKLOG_H
#define PROTOCOL_BACKLOG_H

#include "tools/redis/protocol/buffer.h"

/* A queue of bytes. All 0 but for `budget`: empty. */
struct input_backlog {
    struct buffer_budget *budget;
    struct backlog_chunk *first, *last;
    size_t bytes;
};

/* Backlogs grow only while half of the budget is free. The rest is for commands that run. */
bool backlog_may_grow(const struct input_backlog *backlog);

/* Returns where to receive *bytes bytes into; NULL: no memory. */
uint8_t *backlog_space(struct input_backlog *backlog, size_t *bytes);

/* So many bytes came in there. */
void backlog_added(struct input_backlog *backlog, size_t bytes);

/* Moves the oldest bytes to `into`: 1 to `bytes_max`. Returns how many. It must not be empty. */
size_t backlog_take(struct input_backlog *backlog, uint8_t *into, size_t bytes_max);

/* Copies all bytes to `into`, and keeps them. */
void backlog_copy(const struct input_backlog *backlog, uint8_t *into);

void backlog_clear(struct input_backlog *backlog);

#endif
