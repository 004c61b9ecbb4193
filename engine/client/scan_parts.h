/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One piece of a scan whose range was divided after the scan had begun in it. The cursor has only
 * one place, so all parts of the range are read from that place, one after the other. The piece
 * ends where the shortest answer ends.
 *
 * Context: pure functions.
 */
#ifndef CLIENT_SCAN_PARTS_H
#define CLIENT_SCAN_PARTS_H

#include <torc/service.h>

#include "engine/ring/range.h"

struct scan_parts {
    uint32_t whole; /* the range of the cursor */
    uint32_t part;  /* the range to ask next */
    uint32_t from;
    uint16_t bucket;
    uint32_t bytes;
    /* The piece, as a node would answer it: a struct torc_scan_head, and the keys. */
    uint8_t answer[2 * TORC_VALUE_BYTES_MAX];
};

void scan_parts_begin(struct scan_parts *parts, uint16_t bucket, uint32_t range, uint32_t place);

/* The range to ask for keys from the place `from`. It is narrower after each further division. */
uint32_t scan_parts_range(struct scan_parts *parts, const struct ring_class *class);

enum scan_parts_progress { SCAN_PARTS_MALFORMED, SCAN_PARTS_MORE, SCAN_PARTS_COMPLETE };

/* Takes the answer for that range, which may be any bytes. */
enum scan_parts_progress scan_parts_take(
    struct scan_parts *parts, uint32_t roots, const uint8_t *answer, uint32_t bytes);

#endif
