/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How something that fits no packet is cut into fragments, whether it is pushed or pulled
 * (docs/internals/architecture.md, "What fits no packet"). All fragments but the last have `size`
 * bytes.
 */
#ifndef WIRE_FRAGMENTS_H
#define WIRE_FRAGMENTS_H

#include <stdint.h>

static inline uint32_t fragment_count(uint32_t total, uint32_t size)
{
    return (total + size - 1) / size;
}

/* Returns the bytes of the fragment that begins at `offset`. */
static inline uint32_t fragment_length(uint32_t total, uint32_t size, uint32_t offset)
{
    return total - offset < size ? total - offset : size;
}

#endif
