/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A congestion window: how many packets a sender may have in flight so that the switches on its
 * path keep up. Links, clients and joiners each have one, beside their limits for the receiver.
 *
 * A loss or an ECN mark shrinks the window, once per round trip. Then it grows by one
 * packet per round trip, and faster the further it is above the size that it shrank to. A new
 * window doubles per round trip until it first shrinks. Only a window that was full grows beyond
 * CONGESTION_SMALL, so an idle sender saves up no burst, and most senders never compute anything.
 *
 * A small window grows slowly, and that of an idle sender not at all. A spell of loss could thus
 * slow down a failover hours later. So links and clients let a small window double again once the
 * congestion has ended.
 */
#ifndef LINK_CONGESTION_H
#define LINK_CONGESTION_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/assert.h"

/* A smaller window grows by one packet per so many arrivals, and not per round trip. Otherwise many
 * senders with small windows would lose a large share of their packets. */
#define CONGESTION_SMALL 32u

/* The percentage that is left of a window. A client's timeout comes many packets after the loss. */
enum congestion_sign { CONGESTION_PROMPT = 70, CONGESTION_LATE = 50 };

#define CONGESTION_MIN 4u /* packets: so that later ones show a loss, without a timeout */

struct congestion {
    uint16_t window;    /* packets */
    uint16_t fraction;  /* of a further packet, in 1/65,536 */
    uint16_t threshold; /* packets; a smaller window grows by one per arrival */
    uint16_t counting;  /* so many further arrivals let the window grow */
};

/* Returns a window of `first` packets that doubles up to `max`. */
static inline struct congestion congestion_begin(uint32_t first, uint32_t max)
{
    return (struct congestion){.window = (uint16_t)first, .threshold = (uint16_t)max};
}

/* Call it when a packet has to wait for the window. */
static inline void congestion_full(struct congestion *congestion)
{
    congestion->counting = congestion->window;
}

/* The slow path of congestion_arrived. */
void congestion_grow(struct congestion *congestion, uint32_t packets, uint32_t max);

/* Call it for packets that are known to have arrived. The window grows to `max` at most. */
static inline void congestion_arrived(struct congestion *congestion, uint32_t packets, uint32_t max)
{
    if (TORC_UNLIKELY(congestion->counting != 0))
        congestion_grow(congestion, packets, max);
}

/*
 * Call it before congestion_arrived while the window is below CONGESTION_SMALL. `calm_since_ns` is
 * the end of the last congestion. If that was long ago, each arrival from now on adds a packet to
 * the window, until it has reached that size or `max`.
 */
void congestion_recover(struct congestion *congestion, uint64_t calm_since_ns, uint64_t now_ns,
    uint64_t round_trip_ns, uint32_t max);

/*
 * Shrinks the window, to CONGESTION_MIN at least. `used` is how many packets the sender had in
 * flight. Returns false, and changes nothing, if no packet has arrived since the window last
 * shrank: a peer that is silent says nothing about the path.
 */
bool congestion_shrink(struct congestion *congestion, uint32_t used, enum congestion_sign sign);

#endif
