/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How something that fits no packet is cut into fragments, whether it is pushed or pulled
 * (docs/internals/architecture.md, "What fits no packet"). All fragments but the last have `size`
 * bytes.
 */
#ifndef WIRE_FRAGMENTS_H
#define WIRE_FRAGMENTS_H

#include "engine/wire/wire.h"

static inline uint32_t fragment_count(uint32_t total, uint32_t size)
{
    return (total + size - 1) / size;
}

/* Returns the bytes of the fragment that begins at `offset`. */
static inline uint32_t fragment_length(uint32_t total, uint32_t size, uint32_t offset)
{
    return total - offset < size ? total - offset : size;
}

/* Returns the request that a client's frame begins, or NULL if it is a later fragment of a write.
 */
static inline const struct wire_request *wire_request_of(const struct wire_frame *frame)
{
    const struct wire_write_fragment *fragment = (const struct wire_write_fragment *)frame;
    static_assert(sizeof(struct wire_request) + WIRE_EXPIRY_BYTES + TORC_KEY_BYTES_MAX <=
                      WIRE_FRAGMENT_BYTES_MIN,
        "the first fragment has the whole key");
    if (frame->type != WIRE_FRAME_WRITE_FRAGMENT)
        return (const struct wire_request *)(frame + 1);
    return fragment->offset == 0 ? (const struct wire_request *)(fragment + 1) : NULL;
}

#endif
