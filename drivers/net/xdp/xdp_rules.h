/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A card's flow rules (ethtool -N), which steer each UDP port to the channel of its queue.
 *
 * Rules outlive a killed process. So a rule counts as the driver's by its form: it matches the
 * driver's address, one of its ports, and nothing else. Other rules are never changed.
 *
 * Context: any thread that may wait for the kernel.
 */
#ifndef XDP_XDP_RULES_H
#define XDP_XDP_RULES_H

#include "drivers/net/xdp/xdp_interface.h"

/* Port address.port + i belongs to channel i mod queues mod interface->senders. */
struct xdp_rules {
    const struct xdp_interface *interface;
    struct torc_addr address;
    uint32_t ports, queues;
};

enum xdp_steering {
    XDP_STEERED,
    XDP_RULES_UNSUPPORTED,
    XDP_RULES_OFF,
    XDP_RULES_CONFLICT,
    XDP_RULES_REFUSED,
};

/* Returns what xdp_rules_add would, unless the card refuses a rule. Needs no privileges. */
enum xdp_steering xdp_rules_probe(const struct xdp_rules *rules);

/* Adds all missing rules, or none. The caller must have bound the ports, also to remove rules. */
enum xdp_steering xdp_rules_add(const struct xdp_rules *rules);
void xdp_rules_remove(const struct xdp_rules *rules);

/* Returns words that follow the card's name, such as "has no flow rules". */
const char *xdp_steering_text(enum xdp_steering steering);

#endif
