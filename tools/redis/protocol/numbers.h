/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Numbers with decimals, read and written as Redis 7.0 does.
 */
#ifndef PROTOCOL_NUMBERS_H
#define PROTOCOL_NUMBERS_H

#include "tools/redis/protocol/reply.h"
#include "tools/redis/protocol/words.h"

#define ERROR_NOT_A_FLOAT "ERR value is not a valid float"

#define NUMBER_TEXT_BYTES 5120u /* the longest long double with 17 decimals fits */

/* False: the word is no number, is NaN, or is beyond the range of the type. */
bool word_double(struct word word, double *number);
bool word_long_double(struct word word, long double *number);

/* Reads the bound of a range of scores, which may also be empty, begin with spaces, or overflow. */
bool word_double_bound(struct word word, double *number);

/* Reads the seconds that a blocking command may wait; 0: no limit. Returns an error, or NULL. */
const char *word_timeout(struct word word, uint64_t *ms);

/* Writes the sum of INCRBYFLOAT: no exponent, and no zeros at the end. Returns the length. */
size_t long_double_text(long double number, char text[NUMBER_TEXT_BYTES]);

/* A score: a double in RESP3, else a string. */
void reply_double(struct reply *reply, double number);
/* The same as a string in both protocols. */
void reply_double_text(struct reply *reply, double number);

#endif
