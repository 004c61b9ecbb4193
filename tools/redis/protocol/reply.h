/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Replies of the Redis protocol, written into a buffer: RESP2, or RESP3 once a client asked for it
 * by HELLO 3.
 */
#ifndef PROTOCOL_REPLY_H
#define PROTOCOL_REPLY_H

#include "tools/redis/protocol/buffer.h"

/* Errors of many commands. */
#define ERROR_SYNTAX       "ERR syntax error"
#define ERROR_NOT_A_NUMBER "ERR value is not an integer or out of range"
#define ERROR_NO_MEMORY    "OOM torc-redis has no memory left for this command"

struct reply {
    struct buffer buffer;
    bool is_resp3;
    bool is_cut; /* the budget was used up: the buffer holds no whole reply */
};

/* A word such as OK. Control characters in it, and in errors, become spaces. */
void reply_simple(struct reply *reply, const char *text);
/* An error: its code in capital letters, a space, and a sentence. */
void reply_error(struct reply *reply, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void reply_number(struct reply *reply, int64_t number);
void reply_string(struct reply *reply, const void *bytes, size_t count);
void reply_text(struct reply *reply, const char *text);
/* Two texts: a key of a map, and its value. */
void reply_pair(struct reply *reply, const char *name, const char *text);
/* A string that people read: RESP3 marks it as such. */
void reply_verbatim(struct reply *reply, const void *text, size_t count);
void reply_null(struct reply *reply);
/* The same where an array is expected. */
void reply_null_array(struct reply *reply);
/* Announces so many replies, which follow. */
void reply_array(struct reply *reply, size_t count);
/* Announces so many pairs of replies, key and value; with RESP2 an array of twice as many. */
void reply_map(struct reply *reply, size_t pairs);
/* Announces so many replies that have no order; with RESP2 an array. */
void reply_set(struct reply *reply, size_t count);
/* Announces a message of so many replies that no request asked for; with RESP2 an array. */
void reply_push(struct reply *reply, size_t count);
/* Appends what another reply holds. */
void reply_move(struct reply *reply, const struct reply *from);
/* Puts what another reply holds in place of this one's, without a copy. */
void reply_take(struct reply *reply, struct reply *from);
/* Takes back what was written since the buffer had `used` bytes. */
void reply_rewind(struct reply *reply, size_t used);

#endif
