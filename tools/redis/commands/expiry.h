/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Times at which keys expire, as commands give them.
 */
#ifndef COMMANDS_EXPIRY_H
#define COMMANDS_EXPIRY_H

#include "tools/redis/executor/plan.h"

enum expiry_unit { EXPIRY_SECONDS = 1000, EXPIRY_MS = 1 };
enum expiry_from { EXPIRY_FROM_NOW, EXPIRY_AT };

struct expiry_form {
    const char *option;
    enum expiry_unit unit;
    enum expiry_from from;
};

/* Returns the form of the option EX, PX, EXAT or PXAT; NULL if the word is none of them. */
const struct expiry_form *expiry_option(struct word word);

/* Reads a time, and sets *expiry as torc/client.h has it. False, after an error: it is no number,
 * not above 0, or too large. */
bool expiry_read_positive(
    struct plan *plan, struct word word, const struct expiry_form *form, uint64_t *expiry);

#endif
