/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Memory that requests are received into. Commands use keys and values where they lie, so an input
 * stays until the last command that came in it has ended.
 */
#ifndef PROTOCOL_INPUT_H
#define PROTOCOL_INPUT_H

#include "tools/redis/protocol/buffer.h"

#define INPUT_BYTES 16384u /* of an input, unless a request needs more */

struct input {
    struct buffer_budget *budget;
    uint32_t holders;
    size_t capacity;
    uint8_t bytes[];
};

/* An input with one holder. If the budget is used up, it is a small one, or NULL where `bytes_min`
 * bytes do not fit that. */
struct input *input_create(struct buffer_budget *budget, size_t bytes_min);

static inline struct input *input_hold(struct input *input)
{
    input->holders++;
    return input;
}

/* Frees the input if nobody else holds it. */
void input_release(struct input *input);

#endif
