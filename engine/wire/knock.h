/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A KNOCK shows a new member that its port is open (control/unreached.c). It is a bare header, and
 * gets no answer. It needs no CRC and no signature: whoever can deliver one has proven all that it
 * claims.
 */
#ifndef WIRE_KNOCK_H
#define WIRE_KNOCK_H

#include "engine/wire/wire.h"

/* A client's ping, which shows the same, is a READ in this class. No ring has it. */
#define WIRE_PING_CLASS UINT16_MAX

static inline struct wire_packet wire_knock(uint16_t worker)
{
    return (struct wire_packet){.magic = WIRE_MAGIC,
        .version = WIRE_VERSION,
        .type = WIRE_KNOCK,
        .length = sizeof(struct wire_packet),
        .receiver_worker = worker};
}

static inline bool wire_is_knock(const void *packet, size_t bytes)
{
    const struct wire_packet *header = packet;
    return bytes == sizeof *header && header->magic == WIRE_MAGIC && header->type == WIRE_KNOCK &&
           header->crc == 0;
}

#endif
