/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The interface between the engine and a network driver. The engine never calls a driver. A host
 * loop moves packets between the two:
 *
 *   rx = driver receive burst -> step(rx, tx, now) -> driver send burst(tx) -> release rx
 *
 * A program with its own packet loop implements struct torc_net, and names it in the options of a
 * node or a client. The program keeps its ports, buffers, ARP and routes. Such a driver:
 *
 *   - carries UDP over IPv4, also to the program's own address.
 *   - gives a node's queue i the datagrams for the member's port + i, and sends from that port. A
 *     client has one queue, with any other port. torc cuts datagrams that a kernel has joined.
 *   - needs receive, release, buffers and send. A release follows each receive that returned
 *     packets, perhaps some polls later. `tx` is the same array in all calls for a queue, all 0 at
 *     first, and `max` is TORC_TX_BURST. Buffers are aligned to 2 bytes at least.
 *   - may have link and stats, which a thread of the node calls.
 *   - may have wait, which only a client calls. It may run the program's loop: meanwhile a poll of
 *     that client does nothing, and its waiting calls return -TORC_EINVAL.
 *   - is never closed by torc. All its buffers are free again once its node or client has ended.
 *   - gets wake_fd from torc_node_start: eventfds, or -1 with `idle: poll`. A loop that sleeps
 * waits for them, too, and reads a readable one before it polls. Other loops ignore them.
 */
#ifndef TORC_DRIVER_H
#define TORC_DRIVER_H

#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The two ECN bits of an IP header (RFC 3168). A driver sends all packets with TORC_ECN_CAPABLE. */
enum torc_ecn {
    TORC_ECN_NONE = 0,
    TORC_ECN_CAPABLE = 2,   /* ECT(0) */
    TORC_ECN_CONGESTED = 3, /* CE: a switch has marked the packet instead of dropping it */
};
#define TORC_ECN_MASK 3u

/* A received UDP payload. The driver owns it; it is valid until the step returns. */
struct torc_rx {
    const uint8_t *data; /* aligned to 2 bytes at least */
    uint32_t bytes;
    struct torc_addr from;
    uint8_t ecn; /* enum torc_ecn; TORC_ECN_NONE if the driver cannot tell */
};

/*
 * A buffer for one UDP payload to send. The driver sets `data` and `capacity`. The step sets
 * `bytes` and `to` of the buffers that it uses, which are the first ones of the array. A packet
 * that the driver cannot send is counted and lost, as on any network.
 */
struct torc_tx {
    uint8_t *data;
    uint32_t
        capacity; /* bytes at data; at least the packet_bytes that the step is configured for */
    uint32_t bytes;
    struct torc_addr to;
};

/* The input and output of one step. */
struct torc_burst {
    const struct torc_rx *rx;
    struct torc_tx *tx;
    uint32_t rx_count;
    uint32_t tx_count;  /* free buffers; 2 for each received packet and 64 more always suffice */
    uint32_t tx_used;   /* out: number of buffers to send */
    uint32_t is_signed; /* 0; a seal sets it if it will sign all packets, which then need no CRC */
    uint64_t now_ns;    /* monotonic time, read once a loop, after the receive burst */
    uint64_t wake_ns;   /* out: time of the next step, unless a packet arrives before */
    uint64_t slept_ns;  /* time asleep since the last step, up to its wake_ns; 0 for a busy loop */
};

#define TORC_RX_BURST 64u
#define TORC_TX_BURST 256u

/* State of a port. */
enum torc_link_state {
    TORC_LINK_UP = 0,
    TORC_LINK_DOWN = 1,      /* no carrier: the port sends and receives nothing */
    TORC_LINK_MTU_SMALL = 2, /* the port's MTU is too small for a cluster: below 1280 */
    TORC_LINK_REMOVED = 3,   /* the machine takes the card away: close the port */
};

/* Counters of a port. Any thread may read them. */
struct torc_net_stats {
    uint64_t rx_packets, rx_bytes, tx_packets, tx_bytes;
    uint64_t rx_not_for_us;   /* another address, port or protocol */
    uint64_t rx_bad_checksum; /* IPv4 or UDP */
    uint64_t rx_malformed;    /* too short, a fragment, or with unsupported IP options */
    uint64_t rx_missed;       /* dropped by the port, which had no free descriptor */
    uint64_t rx_steered;      /* received on another worker's queue and passed on */
    uint64_t rx_mailbox_full; /* lost between two workers */
    uint64_t tx_dropped;      /* not accepted by the port */
    uint64_t tx_unresolved;   /* the next hop has not answered ARP yet */
    uint64_t arp_requests, arp_replies, icmp_echoes;
};

/*
 * A driver: one port with `queues` independent queues. Only one thread at a time may use a queue.
 * One thread at a time calls link and stats, which may block. Call link about twice a second: a
 * driver also resets a failed card there. The thread that opened the port closes it.
 */
struct torc_net;

struct torc_net_ops {
    const char *name;
    /* Fills rx[] with up to `max` received payloads and returns their number. They are valid until
     * release. */
    uint32_t (*receive)(
        struct torc_net *net, unsigned queue, struct torc_rx *rx, uint32_t max, uint64_t now_ns);
    /* Returns to the driver all payloads of the last receive on this queue. */
    void (*release)(struct torc_net *net, unsigned queue);
    /* Gives each of tx[0..max) a buffer and returns the number that have one. Buffers that the last
     * step left unused stay. */
    uint32_t (*buffers)(struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t max);
    /* Sends the first `count` buffers of tx; they belong to the driver from then on, which may
     * reorder those for different receivers. */
    void (*send)(
        struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t count, uint64_t now_ns);
    /*
     * Sleeps until a packet arrives on the queue, its wake_fd is readable, or timeout_ns have
     * passed. Call it only when receive has returned 0.
     */
    void (*wait)(struct torc_net *net, unsigned queue, uint64_t timeout_ns);
    enum torc_link_state (*link)(struct torc_net *net);
    void (*stats)(struct torc_net *net, struct torc_net_stats *stats);
    /* Closes the port and frees the driver's object. */
    void (*close)(struct torc_net *net);
};

/* The first member of every driver's object. */
struct torc_net {
    const struct torc_net_ops *ops;
    unsigned queues; /* at least 1; queue i belongs to worker i; worker i >= queues has none */
    uint32_t packet_bytes; /* largest UDP payload that the port sends */
    bool steers;           /* the port itself delivers packets for port base + i to queue i only */
    const int *wake_fd;    /* [queues], set by the caller of open; NULL, or -1 for a queue: none */
};

#ifdef __cplusplus
}
#endif
#endif
