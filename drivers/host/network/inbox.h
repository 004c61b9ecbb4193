/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An inbox: a bounded queue of packets that any thread may put into, and one thread takes from.
 *
 * Every worker's client may send to every worker. A mailbox for each pair would take memory that
 * grows with the square of the workers, so all senders share one queue. A sender reserves a slot
 * with a compare-and-swap, fills it, and then marks it. No thread ever waits for another one.
 */
#ifndef HOST_NETWORK_INBOX_H
#define HOST_NETWORK_INBOX_H

#include <torc/driver.h>

#include "engine/wire/messages.h"

struct inbox_slot {
    uint64_t filled; /* the position of its packet + 1, once that is complete */
    struct torc_rx packet;
    uint8_t data[WIRE_PACKET_BYTES];
} __attribute__((aligned(64)));

/* An empty inbox is all 0, apart from the first two fields. So are its slots. */
struct inbox {
    struct inbox_slot *slot;
    uint64_t slots;    /* a power of 2 */
    uint64_t reserved; /* by senders */
    uint64_t released; /* by the receiver */
    uint64_t dropped;
} __attribute__((aligned(64)));

/* Copies a packet. If it is too long or the inbox is full, it is counted and lost. */
void inbox_put(struct inbox *inbox, const struct torc_rx *packet);

/* Returns up to `max` of the oldest packets. They stay in the inbox until they are released. */
uint32_t inbox_peek(const struct inbox *inbox, struct torc_rx *rx, uint32_t max);

static inline void inbox_release(struct inbox *inbox, uint32_t count)
{
    if (count != 0)
        __atomic_store_n(&inbox->released, inbox->released + count, __ATOMIC_RELEASE);
}

/* The receiver. It is already false while a sender still copies its packet. */
static inline bool inbox_is_empty(const struct inbox *inbox)
{
    return __atomic_load_n(&inbox->reserved, __ATOMIC_RELAXED) == inbox->released;
}

#endif
