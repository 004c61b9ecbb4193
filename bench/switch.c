/* SPDX-License-Identifier: BSD-3-Clause
 *
 * bench-switch: stands in for the network between processes with DPDK's memif ports, each of which
 * joins only two ends. A packet for the address X.Y.Z.N leaves by port N - 1, and ARP by all ports.
 * It ends with its parent.
 *
 * usage: bench-switch EAL-ARGUMENT... --vdev net_memif0,role=server,... --vdev net_memif1,...
 */
#include <err.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <rte_eal.h>
#include <rte_ethdev.h>

#include "drivers/net/ether/frame.h"

#define PORTS_MAX   8u
#define BURST       128u
#define DESCRIPTORS 1024u
#define IDLE_US     20u /* it shares its core with the nodes */

struct outputs {
    struct rte_mbuf *packet[PORTS_MAX][BURST];
    uint16_t count[PORTS_MAX];
};

static void route(struct outputs *out, struct rte_mbuf *packet, uint16_t from, uint16_t ports)
{
    const uint8_t *frame = rte_pktmbuf_mtod(packet, const uint8_t *);
    const bool is_ip = packet->data_len >= FRAME_ETH_BYTES + FRAME_IPV4_BYTES &&
                       frame_load16(frame + FRAME_ETH_BYTES - 2) == FRAME_TYPE_IPV4;
    for (uint16_t to = 0; to < ports; to++) {
        if (is_ip ? frame[FRAME_ETH_BYTES + FRAME_IPV4_BYTES - 1] != to + 1 : to == from)
            continue;
        rte_mbuf_refcnt_update(packet, 1);
        out->packet[to][out->count[to]++] = packet;
    }
    rte_pktmbuf_free(packet);
}

/* Returns the number of packets that came in. */
static unsigned forward(uint16_t from, uint16_t ports)
{
    struct rte_mbuf *in[BURST];
    struct outputs out;
    const uint16_t count = rte_eth_rx_burst(from, 0, in, BURST);
    memset(out.count, 0, sizeof out.count);
    for (uint16_t i = 0; i < count; i++)
        route(&out, in[i], from, ports);
    for (uint16_t to = 0; to < ports; to++) {
        if (out.count[to] == 0)
            continue;
        const uint16_t sent = rte_eth_tx_burst(to, 0, out.packet[to], out.count[to]);
        rte_pktmbuf_free_bulk(out.packet[to] + sent, out.count[to] - sent);
    }
    return count;
}

int main(int argc, char **argv)
{
    const struct rte_eth_conf conf = {0};
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)prctl(PR_SET_TIMERSLACK, 1ul);
    if (rte_eal_init(argc, argv) < 0)
        errx(1, "DPDK did not start");
    const uint16_t ports = rte_eth_dev_count_avail();
    if (ports < 2 || ports > PORTS_MAX)
        errx(2, "needs 2 to %u ports, each by --vdev", PORTS_MAX);
    struct rte_mempool *pool =
        rte_pktmbuf_pool_create("switch", 4095, 256, 0, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
    for (uint16_t i = 0; i < ports; i++)
        if (pool == NULL || rte_eth_dev_configure(i, 1, 1, &conf) != 0 ||
            rte_eth_rx_queue_setup(i, 0, DESCRIPTORS, 0, NULL, pool) != 0 ||
            rte_eth_tx_queue_setup(i, 0, DESCRIPTORS, 0, NULL) != 0 || rte_eth_dev_start(i) != 0)
            errx(1, "port %u does not start", i);
    (void)puts("ready");
    (void)fflush(stdout);
    for (;;) {
        unsigned moved = 0;
        for (uint16_t from = 0; from < ports; from++)
            moved += forward(from, ports);
        if (moved == 0)
            (void)usleep(IDLE_US);
    }
}
