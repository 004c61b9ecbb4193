/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The BPF program that takes the driver's packets from a card. Only descriptors hold it, so the
 * kernel detaches it when the process ends in any way. The thread that opens the driver.
 */
#ifndef XDP_XDP_PROGRAM_H
#define XDP_XDP_PROGRAM_H

#include "drivers/net/xdp/xdp.h"
#include "drivers/net/xdp/xdp_interface.h"

/* Which packets the program takes. */
struct xdp_filter {
    const struct xdp_interface *interface;
    const struct frame_self *self;
    uint32_t queues;   /* of the driver */
    uint32_t ip_bytes; /* longest IP packet */
};

struct xdp_program {
    int map, strays, link; /* descriptors; -1: none */
    int refusal;           /* errno with which the card's kernel driver refused it; 0: none */
    bool is_generic;       /* the card's kernel driver does not run it */
    uint32_t ip_bytes;     /* longest IP packet that it takes; may be less than the filter's */
};

/* Returns 0, or an error of torc_xdp_open with its line. Detach also after an error. */
int xdp_program_attach(struct xdp_program *program, const struct xdp_filter *filter,
    enum torc_xdp_mode mode, char *error, size_t error_bytes);

/* From now on an AF_XDP socket gets the packets of `place`: channel * queues + queue. Until then
 * the kernel gets them. Returns 0 or an errno. */
int xdp_program_add(const struct xdp_program *program, uint32_t place, int socket);

/* Returns how many of the driver's packets arrived where no socket takes them. Any thread. */
uint64_t xdp_program_strays(const struct xdp_program *program);

/* Writes the cause and the remedy of a refusal. Any thread. */
void xdp_program_refusal(
    const struct xdp_program *program, const struct xdp_link *card, char *text, size_t bytes);

void xdp_program_detach(struct xdp_program *program);

#endif
