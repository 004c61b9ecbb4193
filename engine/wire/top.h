/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The answer to WIRE_INFO_TOP: rows about what a node's clients did in one round of sampling.
 */
#ifndef WIRE_TOP_H
#define WIRE_TOP_H

#include "engine/wire/messages.h"

#define WIRE_TOP_ROUND_NS   1000000000u
#define WIRE_TOP_ROWS       20u /* per worker and kind */
#define WIRE_TOP_NAME_BYTES 96u

/* Readers skip rows of other kinds. */
enum wire_top_kind {
    WIRE_TOP_ROUND = 0,     /* the first row: `id` numbers the round; the rates are the node's */
    WIRE_TOP_PARTITION = 1, /* class, partition, and the rates */
    WIRE_TOP_KEY = 2,       /* also bucket and name. `id` is the key's hash */
    WIRE_TOP_CLIENT = 3,    /* account, the address as name, and the rates */
    WIRE_TOP_SIZE = 4,      /* class and partition of a head, and its usage */
    WIRE_TOP_KINDS
};

struct WIRE_PACKED wire_top {
    uint16_t kind;
    uint16_t class, partition, bucket, account;
    uint16_t name_bytes; /* may exceed `name`. 0: the reader may not see the key, nor its hash */
    uint32_t reserved;
    uint64_t id;
    uint8_t name[WIRE_TOP_NAME_BYTES];
    union {
        struct {
            uint64_t reads, writes, bytes; /* per second; the bytes are those of the writes */
        } rate;
        struct {
            uint64_t keys, quota, bytes;
        } usage;
    };
};
static_assert(sizeof(struct wire_top) == 144, "row of torc top");

/* Returns what rows of one kind are ranked by. */
static inline uint64_t wire_top_weight(const struct wire_top *row)
{
    return row->kind == WIRE_TOP_SIZE ? row->usage.bytes : row->rate.reads + row->rate.writes;
}

#endif
