/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What DPDK's driver net_af_xdp needs beyond other ports.
 *
 * - It reads only some of the interface's queues, but the card spreads packets over all. It refuses
 *   more than one unless the card calls them "combined". So each further queue of the interface
 *   gets a port of its own, which one of our queues reads after its own.
 * - It keeps far more buffers than it reports as descriptors, and stops for good without free ones.
 * - It registers a pool with the kernel as if its buffers had no gaps (DPDK 22.11). Packets
 *   in buffers beyond that length are dropped, and not counted.
 */
#include <net/if.h>
#include <stdlib.h>

#include <rte_errno.h>
#include <rte_malloc.h>
#include <rte_mbuf_pool_ops.h>

#include "drivers/net/dpdk/dpdk_net.h"
#include "drivers/net/xdp/xdp_interface.h"
#include <torc/error.h>

#define AF_XDP_RING 2048u /* buffers in each of its rings: to fill, to send, and sent */

/* The further ports of one queue. */
struct reader {
    const struct rte_eth_rxtx_callback *callback;
    uint16_t port[RTE_MAX_ETHPORTS];
    uint16_t ports;
    uint16_t turn; /* index of the one to read first: none starves another */
};

struct dpdk_af_xdp {
    uint32_t queues; /* of the interface; 0: the operator has chosen some, and steers packets */
    bool copies;     /* on small pages, many buffers lie across two, which a card cannot fill */
    struct reader reader[TORC_WORKERS_MAX];
};

int dpdk_af_xdp_prepare(struct dpdk_net *net, char *error, size_t bytes)
{
    struct dpdk_device *device = &net->device;
    const size_t used = strlen(device->text), room = sizeof device->text - used;
    if (strcmp(device->driver, "net_af_xdp") != 0)
        return 0;
    if (device->iface[0] == 0)
        return dpdk_fail(error, bytes, TORC_EINVAL, "%s: name its interface, as in %s,iface=eth1",
            device->name, device->name);
    struct dpdk_af_xdp *own = net->af_xdp = calloc(1, sizeof *own);
    if (own == NULL)
        return dpdk_fail(error, bytes, TORC_ENOMEM, "not enough memory for a network card");
    if (strstr(device->text, ",start_queue=") == NULL)
        own->queues = xdp_interface_queues(if_nametoindex(device->iface));
    if (own->queues > RTE_MAX_ETHPORTS)
        return dpdk_fail(error, bytes, TORC_ENODEV,
            "%s: %s has %u queues, but DPDK has only %u ports to read them: lower their number "
            "with "
            "\"ethtool -L\", or use net.driver: xdp",
            device->name, device->iface, own->queues, RTE_MAX_ETHPORTS);
    own->copies = !rte_eal_has_hugepages();
    if (own->copies && strstr(device->text, ",force_copy=") == NULL &&
        (size_t)snprintf(device->text + used, room, ",force_copy=1") >= room)
        return dpdk_fail(error, bytes, TORC_EINVAL, "%s: its arguments are too long", device->name);
    return 0;
}

struct rte_mempool *dpdk_af_xdp_pool(const struct dpdk_net *net, uint32_t packets)
{
    static unsigned count; /* names are never used twice in a process */
    const uint32_t read = 1 + net->af_xdp->queues / net->net.queues; /* rings to fill, at most */
    struct rte_pktmbuf_pool_private sizes = {.mbuf_data_room_size = DPDK_BUFFER_BYTES};
    char name[RTE_MEMPOOL_NAMESIZE];
    snprintf(name, sizeof name, "torc_xdp_%u", count++);
    struct rte_mempool *pool = rte_mempool_create_empty(name, packets + (read + 2) * AF_XDP_RING,
        sizeof(struct rte_mbuf) + DPDK_BUFFER_BYTES, DPDK_CACHE, sizeof sizes, net->socket,
        RTE_MEMPOOL_F_NO_IOVA_CONTIG);
    if (pool == NULL)
        return NULL;
    int result = rte_mempool_set_ops_byname(pool, rte_mbuf_best_mempool_ops(), NULL);
    rte_pktmbuf_pool_init(pool, &sizes);
    if (result == 0)
        result = rte_mempool_populate_default(pool);
    if (result < 0) {
        rte_mempool_free(pool);
        rte_errno = -result;
        return NULL;
    }
    rte_mempool_obj_iter(pool, rte_pktmbuf_init, NULL);
    return pool;
}

/* DPDK calls this after each burst of a queue. */
static uint16_t read_further(uint16_t port, uint16_t queue, struct rte_mbuf *packet[],
    uint16_t count, uint16_t max, void *context)
{
    (void)port;
    (void)queue;
    struct reader *reader = context;
    for (uint16_t i = 0; i < reader->ports && count < max; i++) {
        count += rte_eth_rx_burst(reader->port[reader->turn], 0, packet + count, max - count);
        reader->turn = (reader->turn + 1) % reader->ports;
    }
    return count;
}

/* Returns 0 or -errno. */
static int further_open(struct dpdk_net *net, uint32_t number)
{
    const struct dpdk_queue *queue = net->queue[number % net->net.queues];
    struct reader *reader = &net->af_xdp->reader[queue->number];
    const struct rte_eth_conf conf = {0};
    const unsigned socket = (unsigned)net->socket;
    char name[RTE_ETH_NAME_MAX_LEN], text[DPDK_DEVICE_BYTES];
    uint16_t port;
    snprintf(name, sizeof name, "net_af_xdp_%u_%u", net->port, number);
    snprintf(text, sizeof text, "%s,iface=%s,start_queue=%u,force_copy=%d", name, net->device.iface,
        number, net->af_xdp->copies);
    int result = rte_dev_probe(text);
    if (result == 0)
        result = rte_eth_dev_get_port_by_name(name, &port);
    if (result != 0)
        return result;
    reader->port[reader->ports++] = port;
    result = rte_eth_dev_configure(port, 1, 1, &conf);
    if (result == 0)
        result = rte_eth_rx_queue_setup(port, 0, net->descriptors_rx, socket, NULL, queue->pool);
    if (result == 0)
        result = rte_eth_tx_queue_setup(port, 0, net->descriptors_tx, socket, NULL);
    if (result == 0)
        result = rte_eth_dev_start(port);
    if (result == 0 && reader->callback == NULL)
        reader->callback = rte_eth_add_rx_callback(net->port, queue->rx, read_further, reader);
    return result != 0 || reader->callback != NULL ? result : -rte_errno;
}

int dpdk_af_xdp_start(struct dpdk_net *net, char *error, size_t bytes)
{
    for (uint32_t i = net->net.queues; net->af_xdp != NULL && i < net->af_xdp->queues; i++) {
        const int result = further_open(net, i);
        if (result != 0)
            return dpdk_fail(error, bytes, TORC_EIO,
                "%s: queue %u of %s cannot be read (%s): lower their number with \"ethtool -L\", "
                "or "
                "use net.driver: xdp",
                net->device.name, i, net->device.iface, rte_strerror(-result));
    }
    return 0;
}

uint64_t dpdk_af_xdp_missed(const struct dpdk_net *net)
{
    uint64_t missed = 0;
    struct rte_eth_stats stats;
    for (unsigned i = 0; net->af_xdp != NULL && i < net->net.queues; i++)
        for (uint16_t j = 0; j < net->af_xdp->reader[i].ports; j++)
            if (rte_eth_stats_get(net->af_xdp->reader[i].port[j], &stats) == 0)
                missed += stats.imissed + stats.rx_nombuf;
    return missed;
}

void dpdk_af_xdp_close(struct dpdk_net *net)
{
    for (unsigned i = 0; net->af_xdp != NULL && i < net->net.queues; i++) {
        const struct reader *reader = &net->af_xdp->reader[i];
        if (reader->callback != NULL &&
            rte_eth_remove_rx_callback(net->port, net->queue[i]->rx, reader->callback) == 0)
            rte_free((void *)reader->callback);
        for (uint16_t j = 0; j < reader->ports; j++) {
            struct rte_eth_dev_info info = {0};
            const bool has_info = rte_eth_dev_info_get(reader->port[j], &info) == 0;
            (void)rte_eth_dev_stop(reader->port[j]);
            (void)rte_eth_dev_close(reader->port[j]);
            if (has_info && info.device != NULL)
                (void)rte_dev_remove(info.device);
        }
    }
    free(net->af_xdp);
}
