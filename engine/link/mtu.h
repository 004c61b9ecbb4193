/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The search for the longest packets that a path carries, as in RFC 8899 but for all lengths at
 * once. Its first round probes the present length and longer ones, so it usually costs one packet.
 * Later rounds probe all lengths above the best so far. Lengths are bytes of UDP payload.
 */
#ifndef LINK_MTU_H
#define LINK_MTU_H

#include <stdbool.h>
#include <stdint.h>

#define MTU_ROUNDS       4u                     /* so that a lost probe does not count */
#define MTU_PROBES_MAX   14u                    /* per round */
#define MTU_PAUSE_MAX_NS UINT64_C(600000000000) /* 10 minutes, as in RFC 8899 */

/* The owner begins a search by setting min <= present <= max, and all else to 0. */
struct mtu_search {
    uint16_t min, present, max;
    uint16_t best;   /* the longest probe that was answered; 0: none */
    uint8_t rounds;  /* begun */
    uint64_t due_ns; /* when the round ends */
};

/* Begins a round that lasts until due_ns. Returns how many probes to send, in the given order. */
uint32_t mtu_round(struct mtu_search *search, uint64_t due_ns, uint16_t bytes[MTU_PROBES_MAX]);
void mtu_answered(struct mtu_search *search, uint32_t bytes);
/* True once `best` is the result. If that is 0, the peer is absent. */
bool mtu_is_found(const struct mtu_search *search, uint64_t now_ns);
/* Returns the smallest probed MTU that carries packets of so many bytes. */
uint32_t mtu_for(uint32_t bytes);
/* Returns the pause after an attempt: a second, doubled by each earlier one that failed. */
uint64_t mtu_pause_ns(uint32_t failures);

#endif
