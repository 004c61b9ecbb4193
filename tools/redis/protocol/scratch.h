/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Pieces of memory that never move, and are freed together. They count in a budget.
 */
#ifndef PROTOCOL_SCRATCH_H
#define PROTOCOL_SCRATCH_H

#include "tools/redis/protocol/buffer.h"

/* All 0 but for `budget`: empty. */
struct scratch {
    struct buffer_budget *budget;
    struct scratch_chunk *last;
};

/* Returns memory that is aligned for any type. NULL: the budget is used up. */
void *scratch_take(struct scratch *scratch, size_t bytes);

/* Returns a copy; NULL likewise. */
void *scratch_copy(struct scratch *scratch, const void *from, size_t bytes);

/* The scratch is empty then, and can be used again. */
void scratch_free(struct scratch *scratch);

#endif
