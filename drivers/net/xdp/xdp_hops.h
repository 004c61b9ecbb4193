/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Next hops, as the kernel's routes and neighbours have them. Each queue keeps the answers for its
 * peers, and asks again every second while it sends to them. One thread, the resolver, puts the
 * questions of all queues to the kernel, so that no queue waits for it.
 */
#ifndef XDP_XDP_HOPS_H
#define XDP_XDP_HOPS_H

#include <pthread.h>

#include "drivers/net/ether/frame_build.h"
#include "drivers/net/xdp/xdp_interface.h"

#define XDP_HOPS_BITS    11u
#define XDP_HOPS         (1u << XDP_HOPS_BITS) /* of a queue; further peers get packets by the kernel */
#define XDP_QUESTIONS    256u                  /* of a queue at a time; a power of 2 */
#define XDP_HOP_ASK_NS   1000000000u           /* between two questions about a peer */
#define XDP_HOP_ARP_NS   50000000u             /* the same while the kernel waits for ARP */
#define XDP_HOP_VALID_NS 3000000000u           /* an older answer is not used */

struct xdp_hop {
    uint32_t ip;       /* of the peer */
    uint16_t mtu;      /* of the path; 0: not known */
    bool is_direct;    /* the card reaches the next hop, and `template` is made */
    bool is_asked;     /* a question is open */
    uint64_t ask_ns;   /* when to ask again */
    uint64_t until_ns; /* when the answer ends */
    struct frame_template template;
};

/* The queue writes the first three fields, and then the resolver the others. */
struct xdp_question {
    uint32_t ip;
    uint32_t hop; /* index */
    uint64_t asked_ns;
    uint64_t mac;    /* of the next hop; 0: the kernel must send */
    uint16_t mtu;    /* of the path; 0: not known */
    bool awaits_arp; /* the card reaches the next hop, but its MAC is not known yet */
};

/* Of one queue. Only its thread calls the functions. */
struct xdp_hops {
    const struct frame_self *self;
    uint16_t port;  /* that the queue sends from */
    int wake_fd;    /* of the resolver */
    uint32_t taken; /* counts questions, as the next two do: taken <= answered <= asked */
    uint32_t asked;
    uint32_t answered; /* written by the resolver */
    uint32_t told;     /* `asked` when the resolver was woken last */
    struct xdp_question question[XDP_QUESTIONS];
    struct xdp_hop hop[XDP_HOPS];
};

struct xdp_resolver {
    struct xdp_link link; /* as it was at the start */
    uint32_t ip;          /* ours */
    struct xdp_hops *hops[TORC_WORKERS_MAX];
    unsigned queues;
    int netlink, wake_fd;
    bool is_running, stop;
    pthread_t thread;
};

/* Starts the thread, once link, ip, hops and queues are set. Returns 0 or an errno. */
int xdp_resolver_start(struct xdp_resolver *resolver);
/* Ends the thread, if it runs. */
void xdp_resolver_stop(struct xdp_resolver *resolver);

/* Call before a burst is sent: takes the resolver's answers. */
void xdp_hops_update(struct xdp_hops *hops);
/* Returns what is known of the way to a peer; NULL: nothing yet. */
const struct xdp_hop *xdp_hops_find(struct xdp_hops *hops, uint32_t ip, uint64_t now_ns);
/* Call after a burst was sent: wakes the resolver if there are new questions. */
void xdp_hops_flush(struct xdp_hops *hops);

#endif
