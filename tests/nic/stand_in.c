/* SPDX-License-Identifier: BSD-3-Clause */
#include "stand_in.h"

#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <rte_eth_ring.h>
#include <rte_flow.h>
#include <rte_thash.h>
#include <rte_timer.h>

#include "drivers/net/ether/frame.h"

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))
#define TABLE_MAX  512u

struct stand_in stand_in;

static struct {
    uint16_t port, queues, vlan;
    struct rte_device *device;
    struct rte_ring *rx[STAND_IN_QUEUES], *tx[STAND_IN_QUEUES];
    struct rte_mempool *pool[STAND_IN_QUEUES];
    bool is_started;
    uint32_t key[16];
    uint16_t table[TABLE_MAX];
    struct {
        uint16_t port, queue;
    } rule[64];
    unsigned rules;
    rte_eth_dev_cb_fn callback[RTE_ETH_EVENT_MAX];
    void *context;
    struct rte_timer watchdog;
} card;

void stand_in_create(const struct stand_in_model *model)
{
    struct rte_eth_dev_info info;
    memset(&card, 0, sizeof card);
    stand_in = (struct stand_in){.model = *model, .mac = {{2, 0, 0, 0, 0, 1}}};
    for (unsigned i = 0; i < 2 * STAND_IN_QUEUES; i++) {
        char name[16];
        snprintf(name, sizeof name, "card%u", i);
        struct rte_ring **ring = i % 2 != 0 ? card.rx : card.tx;
        ring[i / 2] = rte_ring_create(name, 64, SOCKET_ID_ANY, 0);
    }
    const int port =
        rte_eth_from_rings("card_port1", card.rx, STAND_IN_QUEUES, card.tx, STAND_IN_QUEUES, 0);
    assert_true(port >= 0);
    card.port = (uint16_t)port;
    assert_int_equal(REAL(rte_eth_dev_info_get)(card.port, &info), 0);
    card.device = info.device;
    memset(card.key, 0x6d, sizeof card.key);
    rte_timer_init(&card.watchdog);
    if (model->has_watchdog)
        (void)rte_timer_subsystem_init();
}

void stand_in_destroy(void)
{
    if (card.device == NULL)
        return;
    (void)rte_dev_remove(card.device);
    card.device = NULL;
    for (unsigned i = 0; i < STAND_IN_QUEUES; i++) {
        rte_ring_free(card.rx[i]);
        rte_ring_free(card.tx[i]);
    }
}

/* ---- the wire ---- */

static uint16_t queue_of(const uint8_t *ip)
{
    const uint16_t port = frame_load16(ip + 22);
    uint32_t tuple[] = {frame_load32(ip + 12), frame_load32(ip + 16), frame_load32(ip + 20)};
    for (unsigned i = 0; i < card.rules && !stand_in.model.ignores_rules; i++)
        if (card.rule[i].port == port)
            return card.rule[i].queue;
    const uint32_t hash = rte_softrss(tuple, RTE_DIM(tuple), (const uint8_t *)card.key);
    return card.table[hash % (stand_in.model.table != 0 ? stand_in.model.table : 64)];
}

bool stand_in_arrive(const uint8_t *frame, uint32_t bytes)
{
    const bool is_tagged = frame_load16(frame + 12) == FRAME_TYPE_VLAN;
    const uint8_t *ip = frame + FRAME_ETH_BYTES + (is_tagged ? FRAME_VLAN_BYTES : 0);
    if (!card.is_started || stand_in.hangs ||
        (stand_in.model.holds_lone_packets && stand_in.conf.intr_conf.rxq) ||
        (is_tagged && stand_in.model.filters_vlans && frame_load16(frame + 14) != card.vlan))
        return false;
    const uint16_t queue = frame_load16(ip - 2) == FRAME_TYPE_IPV4 ? queue_of(ip) : 0;
    assert_true(queue < card.queues);
    struct rte_mbuf *packet = rte_pktmbuf_alloc(card.pool[queue]);
    assert_non_null(packet);
    memcpy(rte_pktmbuf_append(packet, (uint16_t)bytes), frame, bytes);
    if (is_tagged && stand_in.model.strips_tags)
        assert_int_equal(rte_vlan_strip(packet), 0);
    return rte_ring_enqueue(card.rx[queue], packet) == 0;
}

uint32_t stand_in_sent(unsigned queue, uint8_t frame[RTE_ETHER_MAX_LEN])
{
    void *taken;
    if (rte_ring_dequeue(card.tx[queue], &taken) != 0)
        return 0;
    struct rte_mbuf *packet = taken;
    const uint32_t bytes = packet->data_len;
    memcpy(frame, rte_pktmbuf_mtod(packet, void *), bytes);
    rte_pktmbuf_free(packet);
    return bytes;
}

void stand_in_raise(enum rte_eth_event_type event)
{
    assert_non_null(card.callback[event]);
    card.callback[event](card.port, event, card.context, NULL);
}

void stand_in_forget_rules(void)
{
    card.rules = 0;
}

/* ---- in place of DPDK's functions ---- */

const char *rte_dev_name(const struct rte_device *dev)
{
    return dev == card.device ? STAND_IN_ADDRESS : REAL(rte_dev_name)(dev);
}

int rte_eth_dev_info_get(uint16_t port_id, struct rte_eth_dev_info *dev_info)
{
    const struct stand_in_model *model = &stand_in.model;
    const int result = REAL(rte_eth_dev_info_get)(port_id, dev_info);
    dev_info->driver_name = model->driver;
    dev_info->hash_key_size = model->key_bytes;
    dev_info->reta_size = model->table;
    dev_info->flow_type_rss_offloads = model->key_bytes != 0 ? RTE_ETH_RSS_NONFRAG_IPV4_UDP : 0;
    dev_info->rx_offload_capa = model->filters_vlans ? RTE_ETH_RX_OFFLOAD_VLAN_FILTER : 0;
    dev_info->rx_desc_lim.nb_max = 4096;
    return result;
}

int rte_eth_macaddr_get(uint16_t port_id, struct rte_ether_addr *mac_addr)
{
    (void)port_id;
    *mac_addr = stand_in.mac;
    return 0;
}

int rte_eth_dev_configure(uint16_t port_id, uint16_t nb_rx_queue, uint16_t nb_tx_queue,
    const struct rte_eth_conf *eth_conf)
{
    const struct rte_eth_rss_conf *rss = &eth_conf->rx_adv_conf.rss_conf;
    if (rss->rss_key != NULL && rss->rss_key_len != stand_in.model.key_bytes)
        return -EINVAL;
    if (rss->rss_key != NULL && !stand_in.model.key_when_stopped)
        memcpy(card.key, rss->rss_key, rss->rss_key_len);
    stand_in.conf = *eth_conf;
    card.queues = nb_rx_queue;
    return REAL(rte_eth_dev_configure)(
        port_id, nb_rx_queue, nb_tx_queue, &(struct rte_eth_conf){0});
}

int rte_eth_rx_queue_setup(uint16_t port_id, uint16_t rx_queue_id, uint16_t nb_rx_desc,
    unsigned socket_id, const struct rte_eth_rxconf *rx_conf, struct rte_mempool *mb_pool)
{
    const bool drops = rx_conf != NULL && rx_conf->rx_drop_en;
    if (drops && stand_in.model.refuses_drops)
        return -EINVAL;
    stand_in.dropping_queues += drops;
    card.pool[rx_queue_id] = mb_pool;
    stand_in.descriptors = nb_rx_desc;
    return REAL(rte_eth_rx_queue_setup)(
        port_id, rx_queue_id, nb_rx_desc, socket_id, rx_conf, mb_pool);
}

static void watchdog(struct rte_timer *timer, void *unused)
{
    (void)timer;
    (void)unused;
    stand_in.timer_runs++;
    if (stand_in.hangs)
        stand_in_raise(RTE_ETH_EVENT_INTR_RESET);
}

int rte_eth_dev_start(uint16_t port_id)
{
    if (stand_in.conf.intr_conf.rxq && card.queues > stand_in.model.interrupts)
        return -ENOTSUP;
    for (unsigned i = 0; i < TABLE_MAX; i++)
        card.table[i] = (uint16_t)(i % card.queues);
    if (stand_in.model.has_watchdog)
        rte_timer_reset(&card.watchdog, 1, PERIODICAL, rte_lcore_id(), watchdog, NULL);
    stand_in.hangs &= stand_in.model.resets;
    while (stand_in.model.empties_pool && rte_pktmbuf_alloc(card.pool[card.queues - 1]) != NULL)
        continue;
    stand_in.starts++;
    card.is_started = true;
    return REAL(rte_eth_dev_start)(port_id);
}

int rte_eth_dev_stop(uint16_t port_id)
{
    uint8_t frame[RTE_ETHER_MAX_LEN];
    if (stand_in.model.has_watchdog)
        rte_timer_stop_sync(&card.watchdog);
    for (unsigned i = 0; i < STAND_IN_QUEUES; i++)
        while (stand_in_sent(i, frame) > 0)
            continue;
    card.is_started = false;
    return REAL(rte_eth_dev_stop)(port_id);
}

int rte_eth_dev_reset(uint16_t port_id)
{
    (void)port_id;
    if (!stand_in.model.resets)
        return -ENOTSUP;
    if (stand_in.failing_resets > 0) {
        stand_in.failing_resets--;
        return -EIO;
    }
    memset(card.key, 0x6d, sizeof card.key);
    card.rules = card.vlan = 0;
    stand_in.hangs = false;
    stand_in.mac.addr_bytes[5]++;
    stand_in.resets++;
    return 0;
}

int rte_eth_tx_done_cleanup(uint16_t port_id, uint16_t queue_id, uint32_t free_cnt)
{
    (void)port_id;
    (void)queue_id;
    assert_true(card.is_started && free_cnt == 0);
    stand_in.cleanups++;
    return 0;
}

int rte_eth_stats_get(uint16_t port_id, struct rte_eth_stats *stats)
{
    assert_false(stand_in.is_recovering);
    const int result = REAL(rte_eth_stats_get)(port_id, stats);
    if (stand_in.is_mute)
        stats->opackets = 0;
    return result;
}

static const struct rte_eth_xstat_name statistics[] = {{"rx_good_packets"}, {"rx_errors"},
    {"rx_crc_errors"}, {"pps_allowance_exceeded"}, {"rx_xoff_packets"}, {"tx_xoff_packets"}};

int rte_eth_xstats_get_names(
    uint16_t port_id, struct rte_eth_xstat_name *xstats_names, unsigned size)
{
    (void)port_id;
    assert_false(stand_in.is_recovering);
    if (size >= RTE_DIM(statistics))
        memcpy(xstats_names, statistics, sizeof statistics);
    return RTE_DIM(statistics);
}

int rte_eth_xstats_get(uint16_t port_id, struct rte_eth_xstat *xstats, unsigned n)
{
    (void)port_id;
    for (unsigned i = 0; i < n; i++)
        xstats[i] = (struct rte_eth_xstat){i, stand_in.counted};
    return RTE_DIM(statistics);
}

int rte_eth_link_get_nowait(uint16_t port_id, struct rte_eth_link *link)
{
    assert_false(stand_in.is_recovering);
    return REAL(rte_eth_link_get_nowait)(port_id, link);
}

int rte_eth_dev_vlan_filter(uint16_t port_id, uint16_t vlan_id, int on)
{
    (void)port_id;
    if (!(stand_in.conf.rxmode.offloads & RTE_ETH_RX_OFFLOAD_VLAN_FILTER))
        return -ENOSYS;
    card.vlan = on ? vlan_id : 0;
    return stand_in.model.refuses_vlans ? -EIO : 0;
}

int rte_eth_dev_rss_hash_conf_get(uint16_t port_id, struct rte_eth_rss_conf *rss_conf)
{
    (void)port_id;
    memcpy(rss_conf->rss_key, card.key, stand_in.model.key_bytes);
    return 0;
}

int rte_eth_dev_rss_hash_update(uint16_t port_id, struct rte_eth_rss_conf *rss_conf)
{
    (void)port_id;
    if (card.is_started && stand_in.model.key_when_stopped)
        return -ENODEV;
    memcpy(card.key, rss_conf->rss_key, rss_conf->rss_key_len);
    return 0;
}

int rte_eth_dev_rss_reta_update(
    uint16_t port_id, struct rte_eth_rss_reta_entry64 *reta_conf, uint16_t reta_size)
{
    (void)port_id;
    if (reta_size != stand_in.model.table)
        return -EINVAL;
    for (unsigned i = 0; i < reta_size; i++)
        if (reta_conf[i / 64].mask >> i % 64 & 1)
            card.table[i] = reta_conf[i / 64].reta[i % 64];
    return 0;
}

struct rte_flow *rte_flow_create(uint16_t port_id, const struct rte_flow_attr *attr,
    const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
    struct rte_flow_error *error)
{
    const struct rte_flow_item_ipv4 *mask = pattern[1].mask;
    const struct rte_flow_item_udp *udp = pattern[2].spec;
    const struct rte_flow_action_queue *queue = actions[0].conf;
    (void)port_id;
    (void)error;
    assert_true(attr->ingress && card.is_started);
    if (card.rules == stand_in.model.rules ||
        (stand_in.model.rules_need_protocol && mask->hdr.dst_addr != 0))
        return NULL;
    card.rule[card.rules].port = __builtin_bswap16(udp->hdr.dst_port);
    card.rule[card.rules].queue = queue->index;
    return (struct rte_flow *)&card.rule[card.rules++];
}

int rte_flow_flush(uint16_t port_id, struct rte_flow_error *error)
{
    (void)port_id;
    (void)error;
    card.rules = 0;
    return 0;
}

int rte_eth_dev_callback_register(
    uint16_t port_id, enum rte_eth_event_type event, rte_eth_dev_cb_fn cb_fn, void *cb_arg)
{
    (void)port_id;
    card.callback[event] = cb_fn;
    card.context = cb_arg;
    return 0;
}
