/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A junction lets a polled worker and its client share one queue and one UDP port.
 *
 *              .---------------- all other packets ---------------> worker
 *   queue ----+                                                      ^  |
 *              '-- answers --> to_client --> client --> to_worker ---'  |
 *                                  ^------------------------------------'
 *
 * The type of a packet says which of the two it is for: only clients get answers. Packets between
 * the node's own clients and workers go straight into the receiver's inbox, also if that belongs to
 * another worker's junction. They are signed and checked like all others, so the engine does not
 * know the difference.
 *
 * All functions run in the thread that has the junction's worker attached, unless they say
 * otherwise.
 */
#ifndef HOST_NETWORK_JUNCTION_H
#define HOST_NETWORK_JUNCTION_H

#include "drivers/host/network/inbox.h"
#include "drivers/net/tie.h"

struct torc_node;

struct junction {
    struct client_tie tie; /* first: the client's driver */
    struct torc_node *node;
    struct host_worker *worker;
    struct torc_addr address;             /* of the worker and its client */
    struct torc_client *client;           /* or NULL; other workers read it */
    uint8_t (*buffer)[WIRE_PACKET_BYTES]; /* [TORC_TX_BURST], in which the client builds packets */

    uint64_t turn_ns __attribute__((aligned(64))); /* the client's next turn, by the host's clock */
    uint64_t seen_wake_ns;                         /* *tie.wake_ns after its last turn */
    uint32_t peeked;                               /* packets that it has not released */
    bool is_in_turn;

    struct inbox to_worker, to_client;
    bool is_asleep; /* whoever clears it must wake the worker */
};

/* Creates node->program.junction. Its pages take memory only once a client uses them. The thread
 * that starts or stops the node. */
bool junctions_create(struct torc_node *node);
void junctions_free(struct torc_node *node);
/* Adds the packets that found an inbox full. Any thread. */
void junctions_stats(const struct torc_node *node, struct torc_net_stats *stats);

/* Passes the answers among the queue's packets to their clients. Returns how many others are left
 * at the start of `rx`. */
uint32_t junction_sort_received(struct junction *junction, struct torc_rx *rx, uint32_t count);

/* The same for the packets that the worker is about to send. */
uint32_t junction_sort_sent(struct junction *junction, struct torc_tx *tx, uint32_t count);

static inline bool junction_client_is_due(const struct junction *junction, uint64_t now_ns)
{
    return junction->client != NULL &&
           (now_ns >= junction->turn_ns || *junction->tie.wake_ns != junction->seen_wake_ns ||
               !inbox_is_empty(&junction->to_client));
}

/* Call before the worker sleeps, and look into the inboxes afterwards. Until the call with false,
 * the next packet for either inbox is signalled on the worker's eventfd. */
static inline void junction_set_asleep(struct junction *junction, bool is_asleep)
{
    (void)__atomic_exchange_n(&junction->is_asleep, is_asleep, __ATOMIC_ACQ_REL);
}

#endif
