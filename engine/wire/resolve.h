/* SPDX-License-Identifier: BSD-3-Clause
 *
 * RESOLVE: a worker's resolver asks the head of a key's partition for an entry (T15). The tail
 * answers with the same frame once it has applied the entry. Either may be lost or repeated.
 */
#ifndef WIRE_RESOLVE_H
#define WIRE_RESOLVE_H

#include "engine/wire/tx.h"

/* In `verb`, beside WIRE_END_WRITE, WIRE_END_DROP, WIRE_END_FORGET and WIRE_END_CLOSE. */
#define WIRE_RESOLVE_VOID 0u

struct WIRE_PACKED wire_resolve {
    struct wire_frame frame;
    uint32_t to;    /* id of the member that gets this frame */
    uint32_t asker; /* id of the member that gets the answer; 0: this is the answer */
    uint8_t to_worker, asker_worker;
    uint8_t verb;
    uint8_t state; /* enum wire_tx_state, in the answer to a VOID; else 0 */
    uint16_t bucket, key_bytes;
    /* Of an open transaction: a row of further keys in the partition, for the same verb. The answer
     * has those that are done. */
    uint16_t more_bytes;
    uint16_t reserved;
    struct wire_tx_name name;
    /* the key, and that row, padded */
};
static_assert(sizeof(struct wire_resolve) == 64, "resolve");

#define WIRE_RESOLVE_BYTES_MAX (sizeof(struct wire_resolve) + TORC_LIST_KEY_BYTES_MAX)
static_assert(WIRE_RESOLVE_BYTES_MAX <= WIRE_FRAMES_BYTES_MIN, "fits a packet of control");

static inline struct wire_key wire_resolve_key(const struct wire_resolve *resolve)
{
    return (struct wire_key){{resolve + 1, resolve->key_bytes}, resolve->bucket};
}

static inline struct torc_bytes wire_resolve_more(const struct wire_resolve *resolve)
{
    return (struct torc_bytes){
        (const uint8_t *)(resolve + 1) + resolve->key_bytes, resolve->more_bytes};
}

static inline bool wire_resolve_is_of_holds(uint8_t verb)
{
    return verb == WIRE_END_WRITE || verb == WIRE_END_DROP;
}

#endif
