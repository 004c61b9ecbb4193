/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What holds for the pieces of every snapshot, whether a joiner or a backup reads it: how much work
 * a train may take, and which pieces are padded to one length (train.h).
 */
#ifndef SEND_PIECE_H
#define SEND_PIECE_H

#include <stdbool.h>
#include <stdint.h>

/* A worker serves no call while it reads or restores a train. So a train of many small keys, or of
 * a delta, has only as many pieces as take this long. */
#define TRAIN_WORK_NS 25000u

/* The cost of a read that finds little. The service has then looked at as many keys as one read
 * may. */
#define PIECE_SPARSE_NS 6000u

/* True if a piece with so many bytes is padded to its capacity. The pieces of a small delta or a
 * sparse scan are nearly empty, and padding would multiply their traffic. */
static inline bool piece_is_padded(uint32_t bytes, uint32_t capacity)
{
    return bytes >= capacity / 8 * 7;
}

#endif
