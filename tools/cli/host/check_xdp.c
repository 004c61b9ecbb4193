/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the driver xdp needs: a card that it can use, rights, and rules that steer each worker's
 * packets to a queue of their own.
 */
#include <linux/capability.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "drivers/net/xdp/xdp.h"
#include "drivers/net/xdp/xdp_interface.h"
#include "tools/cli/host/check.h"

#define RULES_MAX 8192u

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
    check_mend(
        check, "setcap cap_bpf,cap_net_admin,cap_net_raw,cap_ipc_lock+ep $(command -v torcd)");
}

static bool ask_card(int fd, const struct xdp_link *card, struct ethtool_rxnfc *question)
{
    struct ifreq request = {.ifr_data = (void *)question};
    memcpy(request.ifr_name, card->name, sizeof card->name);
    return ioctl(fd, SIOCETHTOOL, &request) == 0;
}

/* Returns a bit for each worker whose port a rule of the card steers to a queue that the driver
 * reads. False: the card has no such rules at all. */
static bool find_rules(
    const struct check *check, int fd, const struct xdp_link *card, uint64_t *steered)
{
    struct ethtool_rxnfc *all = calloc(1, sizeof *all + RULES_MAX * sizeof all->rule_locs[0]);
    if (all == NULL)
        return false;
    all->cmd = ETHTOOL_GRXCLSRLALL;
    all->rule_cnt = RULES_MAX;
    const bool has_rules = ask_card(fd, card, all);
    for (uint32_t i = 0; has_rules && i < all->rule_cnt; i++) {
        struct ethtool_rxnfc one = {.cmd = ETHTOOL_GRXCLSRULE, .fs.location = all->rule_locs[i]};
        if (!ask_card(fd, card, &one) || (one.fs.flow_type & 0xff) != UDP_V4_FLOW)
            continue;
        const uint16_t worker = ntohs(one.fs.h_u.udp_ip4_spec.pdst) - check->self->address.port;
        if (worker < check->self->workers && one.fs.ring_cookie >= check->config->xdp.first_queue &&
            one.fs.ring_cookie < card->rx_queues)
            *steered |= UINT64_C(1) << worker;
    }
    free(all);
    return has_rules;
}

static void check_steering(struct check *check, const struct xdp_interface *interface)
{
    const struct xdp_link *card = &interface->card;
    const uint32_t first = (uint32_t)check->config->xdp.first_queue;
    const uint32_t workers = check->self->workers;
    uint64_t steered = 0;
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool has_rules = fd >= 0 && find_rules(check, fd, card, &steered);
    if (fd >= 0)
        close(fd);
    if ((uint32_t)__builtin_popcountll(steered) == workers) {
        check_say(check, "steering", CHECK_OK, "%s has a rule for each worker's port", card->name);
    } else if (first == 0 && (!has_rules || workers == 1)) {
        check_say(check, "steering", CHECK_OK, "each worker reads all queues of %s", card->name);
    } else if (!has_rules) {
        check_say(check, "steering", CHECK_MISSING,
            "%s has no rules for queues, so packets before net.xdp.first_queue take the slow way "
            "through the kernel; remove that key",
            card->name);
    } else {
        check_say(check, "steering", first == 0 ? CHECK_ADVICE : CHECK_MISSING,
            "%s lacks rules that steer each worker's port to its own queue, so %s", card->name,
            first == 0 ? "workers share queues and their locks"
                       : "packets take the slow way through the kernel");
        check_mend(check,
            "ethtool -K %s ntuple on; for i in $(seq 0 %u); do ethtool -N %s flow-type udp4 "
            "dst-port $((%u + i)) action $((%u + i %% %u)); done",
            card->name, workers - 1, card->name, check->self->address.port, first,
            interface->senders);
    }
}

void check_xdp(struct check *check)
{
    const struct host_config *config = check->config;
    struct xdp_interface interface;
    char error[sizeof check->line[0].what];
    check_rights(check);
    if (xdp_interface_find(&interface, check->self->address.ip, (uint32_t)config->xdp.first_queue,
            (uint32_t)config->queues, error, sizeof error) != 0) {
        check_say(check, "device", CHECK_MISSING, "%s", error);
        return;
    }
    if (interface.card.program != 0)
        check_say(check, "device", CHECK_ADVICE,
            "%s has the XDP program %u; unless that is this node's, the node cannot start",
            interface.card.name, interface.card.program);
    else
        check_say(check, "device", CHECK_OK, "xdp reads %u queues of %s", interface.channels,
            interface.card.name);
    if (config->queues == check->self->workers) /* else check_device advises more queues */
        check_steering(check, &interface);
}
