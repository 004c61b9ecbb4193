/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the driver xdp needs: rights, a card that it can use, flow rules, and prompt interrupts or
 * none.
 */
#include <linux/capability.h>
#include <linux/ethtool.h>

#include "drivers/host/check/check.h"
#include "drivers/net/xdp/xdp.h"
#include "drivers/net/xdp/xdp_rules.h"

#define MODERATION_US 10u /* a longer delay of interrupts outweighs a hop */

static void check_rights(struct check *check)
{
    const bool may_load = check_capable(check, CAP_BPF) || check_capable(check, CAP_SYS_ADMIN);
    if (may_load && check_capable(check, CAP_NET_ADMIN) && check_capable(check, CAP_NET_RAW)) {
        check_say(check, "rights", CHECK_OK, "this user has all rights for xdp");
        return;
    }
    check_say(check, "rights", CHECK_MISSING,
        "xdp needs the capabilities cap_bpf, cap_net_admin and cap_net_raw; under systemd, the "
        "drop-in xdp.conf grants them");
    check_mend_rights(check, "xdp.conf");
}

static void check_card(struct check *check, const struct xdp_link *card)
{
    char remedy[sizeof check->line[0].command];
    if (check->config->xdp.mode != TORC_XDP_GENERIC &&
        xdp_link_remedy(card, remedy, sizeof remedy)) {
        check_say(check, "device", CHECK_ADVICE,
            "with %u queues and an MTU of %u, %s is known to have only the mode generic",
            card->rx_queues, card->mtu, card->name);
        check_mend(check, "%s", remedy);
    } else if (card->program != 0) {
        check_say(check, "device", CHECK_ADVICE,
            "%s has the XDP program %u; unless that is this node's, the node cannot start",
            card->name, card->program);
    } else {
        check_say(check, "device", CHECK_OK, "xdp uses %s, which has %u queues", card->name,
            card->rx_queues);
    }
}

static void check_interrupts(struct check *check, const struct xdp_link *card)
{
    const bool polls = check->config->idle == HOST_IDLE_POLL;
    struct ethtool_coalesce delay = {.cmd = ETHTOOL_GCOALESCE};
    (void)xdp_link_ethtool(card, &delay);
    if (polls && !xdp_link_defers_interrupts(card, check->root)) {
        check_say(check, "interrupts", CHECK_ADVICE,
            "%s raises interrupts although workers poll it", card->name);
        check_mend(check, XDP_DEFER_COMMAND, card->name, card->name);
    } else if (!polls &&
               (delay.use_adaptive_rx_coalesce != 0 || delay.rx_coalesce_usecs > MODERATION_US)) {
        check_say(check, "interrupts", CHECK_ADVICE,
            "%s delays its interrupts, and each hop of a write waits for one", card->name);
        check_mend(check, "ethtool -C %s %srx-usecs %u", card->name,
            delay.use_adaptive_rx_coalesce != 0 ? "adaptive-rx off " : "", MODERATION_US);
    } else {
        check_say(check, "interrupts", CHECK_OK, "%s %s", card->name,
            polls ? "defers them while workers poll" : "raises them promptly");
    }
}

static void check_steering(struct check *check, const struct xdp_interface *interface)
{
    const struct xdp_link *card = &interface->card;
    const uint32_t workers = check->self->workers;
    const struct xdp_rules rules = {.interface = interface,
        .address = check->self->address,
        .ports = workers,
        .queues = workers};
    const enum xdp_steering steering = xdp_rules_probe(&rules);
    const char *text = xdp_steering_text(steering);
    if (steering == XDP_STEERED || card->rx_queues == 1) {
        check_say(check, "steering", CHECK_OK, "each worker reads one queue of %s", card->name);
        return;
    }
    if (interface->first_queue != 0 && steering != XDP_RULES_CONFLICT)
        check_say(check, "steering", CHECK_MISSING,
            "%s %s, so packets before net.xdp.first_queue pass through the kernel", card->name,
            text);
    else
        check_say(check, "steering", CHECK_ADVICE, "%s %s, so the node reads %u of its queues",
            card->name, text, interface->channels);
    if (steering != XDP_RULES_CONFLICT) /* some cards offer rules only once they are on */
        check_mend(check, "ethtool -K %s ntuple on", card->name);
}

static int plan(const struct check *check, uint64_t *locked_bytes, char *error, size_t error_bytes)
{
    const struct torc_xdp_config xdp = {.address = check->self->address,
        .ports = check->self->workers,
        .queues = (uint32_t)check->config->queues,
        .first_queue = (uint32_t)check->config->xdp.first_queue,
        .is_node = true};
    return torc_xdp_plan(&xdp, locked_bytes, error, error_bytes);
}

uint64_t check_xdp_locked_bytes(const struct check *check)
{
    char error[sizeof check->line[0].what]; /* check_xdp reports it */
    uint64_t bytes = 0;
    return plan(check, &bytes, error, sizeof error) == 0 ? bytes : 0;
}

void check_xdp(struct check *check)
{
    const struct host_config *config = check->config;
    struct xdp_interface interface;
    char error[sizeof check->line[0].what];
    uint64_t locked_bytes;
    check_rights(check);
    if (xdp_interface_find(&interface, check->self->address.ip, (uint32_t)config->xdp.first_queue,
            error, sizeof error) != 0 ||
        plan(check, &locked_bytes, error, sizeof error) != 0) {
        check_say(check, "device", CHECK_MISSING, "%s", error);
        return;
    }
    check_card(check, &interface.card);
    check_interrupts(check, &interface.card);
    if (config->queues == check->self->workers) /* else check_device advises more queues */
        check_steering(check, &interface);
}
