/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the files of the driver xdp share.
 *
 * A *channel* is a queue of the card. The kernel hands a packet only to an AF_XDP socket of the
 * channel on which it arrived. Queue q sends on channel q mod senders, and has a socket there. Its
 * other sockets depend on enum xdp_layout.
 *
 * The sockets of a channel share its memory, which is cut into frames, and two rings: `fill` gives
 * free frames to the card, and `done` returns those that were sent.
 */
#ifndef XDP_XDP_NET_H
#define XDP_XDP_NET_H

#include <poll.h>

#include "drivers/net/xdp/xdp_hops.h"
#include "drivers/net/xdp/xdp_program.h"
#include "drivers/net/xdp/xdp_rules.h"

#define XDP_TX_PACKETS 1024u                            /* of a queue, in flight; a power of 2 */
#define XDP_TX_FRAMES  (XDP_TX_PACKETS + TORC_TX_BURST) /* of a queue */
#define XDP_PAYLOAD_AT 64u                              /* in a frame to send */

/* Sockets are expensive: each pins memory, and closing one waits for an RCU grace period. */
enum xdp_layout {
    XDP_OWN,     /* no other socket: flow rules steer each port to its queue's channel */
    XDP_ALL,     /* a socket on every channel */
    XDP_DIVIDED, /* queue c mod queues reads channel c, also for queues without a socket there */
};

/* A ring that the kernel shares. The counters only grow, and wrap around. */
struct xdp_ring {
    uint32_t *producer, *consumer, *flags;
    void *slots;   /* struct xdp_desc in rx and tx; offsets of frames in fill and done */
    uint32_t mask; /* slots - 1 */
    uint32_t next; /* our counter, which may be ahead of the shared one */
    void *map;     /* NULL: there is no such ring */
    size_t map_bytes;
};

struct xdp_channel {
    pthread_mutex_t lock; /* for fill and done, and for `returned` of the queues that send here */
    struct xdp_ring fill, done;
    uint8_t *memory; /* frames to receive into, then those of each queue that sends here */
    size_t memory_bytes;
    uint32_t rx_frames;
    int fd; /* the socket that registered the memory */
    bool is_zero_copy;
} __attribute__((aligned(64)));

/* Of one queue on one channel. */
struct xdp_socket {
    struct xdp_ring rx;
    struct xdp_channel *channel;
    int fd; /* -1: not open */
};

/* Only its thread uses it, but for `returned` and the counters. */
struct xdp_queue {
    struct xdp_socket *socket; /* [sockets] */
    uint32_t sockets;
    struct xdp_socket *sender; /* one of them */
    struct xdp_ring tx;        /* of that one */
    uint32_t turn;             /* socket to read first next time: none starves another */
    uint32_t poll_turn;   /* channel to poll next; one of those c with c mod queues = its number */
    bool has_frames;      /* received ones, which are not released yet */
    bool has_unsent;      /* the kernel left packets in tx */
    bool kernel_has_more; /* the UDP sockets must be read at once */
    uint64_t kernel_look_ns; /* when to read them otherwise */
    uint64_t kernel_busy_ns; /* until then they are read in each loop */
    uint32_t in_flight;      /* frames in tx, in the card, in done or in `returned` */
    uint32_t spares;
    uint32_t too_long_mtu; /* see torc_xdp_too_long */
    struct torc_addr too_long_to;
    struct pollfd *poll; /* [polls + 2]: UDP sockets, the epoll, and the wake_fd */
    uint32_t polls;
    int epoll;                   /* over all its sockets; -1: none */
    struct torc_net_stats stats; /* of AF_XDP */
    struct torc_xdp_kernel by_kernel;
    uint32_t spare[XDP_TX_FRAMES]; /* offsets of frames to send from */
    uint32_t returns;
    uint32_t returned[XDP_TX_PACKETS]; /* the same, taken from `done` by any queue */
    struct xdp_hops hops;
} __attribute__((aligned(64)));

/* Only the thread that calls link uses it. */
struct xdp_health {
    uint64_t packets, strays; /* the counters when they were last judged */
    bool has_strays;
    uint32_t advised; /* a bit for each advice that was given */
};

struct xdp_net {
    struct torc_net net;     /* first: the driver's object */
    struct torc_net *kernel; /* the socket driver */
    struct frame_self self;
    struct frame_self untagged; /* the same, for a card that removes the VLAN's tag */
    struct xdp_interface interface;
    struct torc_xdp_config config;
    struct xdp_rules rules; /* without an interface until the ports are bound */
    enum xdp_steering steering;
    enum xdp_layout layout;
    bool polls;                  /* the sockets have busy polling */
    uint32_t frame_bytes;        /* a power of 2 */
    uint32_t rx_packets;         /* slots of each ring rx */
    struct xdp_channel *channel; /* [interface.channels] */
    struct xdp_queue *queue;     /* [net.queues] */
    struct xdp_program program;
    struct xdp_resolver resolver;
    struct xdp_health health;
};

static inline struct xdp_net *xdp_of(struct torc_net *net)
{
    return (struct xdp_net *)net;
}

/* ---- xdp_channel.c ---- */

/* Returns the bytes of all frames, by the layout and the sizes. */
uint64_t xdp_channels_bytes(const struct xdp_net *net);
/* Opens all sockets, and gives them to the program. Returns 0, or an error of torc_xdp_open with
 * its line. Close also after an error. */
int xdp_channels_open(struct xdp_net *net, char *error, size_t error_bytes);
void xdp_channels_close(struct xdp_net *net);

/* ---- xdp_queue.c: as in struct torc_net_ops ---- */

uint32_t xdp_receive(
    struct torc_net *base, unsigned number, struct torc_rx *rx, uint32_t max, uint64_t now_ns);
void xdp_release(struct torc_net *base, unsigned number);
uint32_t xdp_buffers(struct torc_net *base, unsigned number, struct torc_tx *tx, uint32_t max);
void xdp_send(
    struct torc_net *base, unsigned number, struct torc_tx *tx, uint32_t count, uint64_t now_ns);
void xdp_wait(struct torc_net *base, unsigned number, uint64_t timeout_ns);

#endif
