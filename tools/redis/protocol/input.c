/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/protocol/input.h"

#include "engine/base/assert.h"

#define SMALL_BYTES (BUFFER_SMALL_BYTES - sizeof(struct input))

struct input *input_create(struct buffer_budget *budget, size_t bytes_min)
{
    size_t capacity = bytes_min > INPUT_BYTES ? bytes_min : INPUT_BYTES;
    struct input *input = budget_take(budget, sizeof *input + capacity);
    if (input == NULL && bytes_min <= SMALL_BYTES) {
        capacity = SMALL_BYTES;
        input = budget_take(budget, sizeof *input + capacity);
    }
    if (input != NULL)
        *input = (struct input){.budget = budget, .holders = 1, .capacity = capacity};
    return input;
}

void input_release(struct input *input)
{
    TORC_ASSERT(input->holders != 0);
    if (--input->holders == 0)
        budget_return(input->budget, input, sizeof *input + input->capacity);
}
