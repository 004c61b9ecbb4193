/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Times at which keys expire, as commands give them.
 */
#ifndef REDIS_EXPIRY_H
#define REDIS_EXPIRY_H

#include "tools/redis/change.h"

enum expiry_unit { EXPIRY_SECONDS = 1000, EXPIRY_MS = 1 };
enum expiry_from { EXPIRY_FROM_NOW, EXPIRY_AT };

/* Reads a time, and sets *expiry as torc/client.h has it. False, after an error to change->reply:
 * it is no number, not above 0, or too large. */
bool expiry_read_positive(struct change *change, struct word word, enum expiry_unit unit,
    enum expiry_from from, uint64_t *expiry);

/* True for EX, PX, EXAT and PXAT. */
bool expiry_is_option(struct word word);

/*
 * Reads the option EX, PX, EXAT or PXAT at word *i, and the time behind it, to which *i moves.
 * Returns 1; 0 if the word is none of them; -1 after an error.
 */
int expiry_option(struct change *change, uint32_t *i, uint64_t *expiry);

#endif
