/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/dpdk/dpdk_net.h"

/* What the port says of a packet's checksums: `checked` of frame_parse. */
static unsigned rx_checked(const struct dpdk_queue *queue, const struct rte_mbuf *packet)
{
    uint64_t flags = packet->ol_flags;
    unsigned checked = 0;
    if (!queue->checks)
        return 0;
    if ((flags & RTE_MBUF_F_RX_IP_CKSUM_MASK) == RTE_MBUF_F_RX_IP_CKSUM_GOOD)
        checked |= FRAME_IPV4_CHECKED;
    if ((flags & RTE_MBUF_F_RX_L4_CKSUM_MASK) == RTE_MBUF_F_RX_L4_CKSUM_GOOD)
        checked |= FRAME_UDP_CHECKED;
    return checked;
}

/* Answers in the buffer that the question came in. */
static void rx_answer(struct dpdk_queue *queue, struct rte_mbuf *packet, uint32_t bytes)
{
    packet->ol_flags &= DPDK_REFERS;
    dpdk_send_frame(queue, packet, bytes);
}

/*
 * A frame that is not a plain datagram for us. True if its buffer is gone: an answer travels in it.
 */
static bool rx_other(struct dpdk_queue *queue, struct rte_mbuf *packet, enum frame_kind kind,
    const struct frame_view *view, uint64_t now_ns)
{
    struct torc_net_stats *stats = &queue->counters.stats;
    uint8_t *frame = rte_pktmbuf_mtod(packet, uint8_t *);
    switch (kind) {
    case FRAME_ARP_REQUEST:
        if (frame_is_neighbour(&queue->self, view->from.ip))
            dpdk_learn_neighbour(queue, view->from.ip, view->from_mac, now_ns, NEIGHBOUR_BY_ARP);
        DPDK_COUNT(stats->arp_replies, 1);
        rx_answer(queue, packet, frame_arp_reply(&queue->self, frame));
        return true;
    case FRAME_ARP_REPLY:
        dpdk_learn_neighbour(queue, view->from.ip, view->from_mac, now_ns, NEIGHBOUR_BY_ARP);
        return false;
    case FRAME_ARP_NEWS:
        dpdk_learn_neighbour(queue, view->from.ip, view->from_mac, now_ns, NEIGHBOUR_BY_NEWS);
        return false;
    case FRAME_ECHO:
        DPDK_COUNT(stats->icmp_echoes, 1);
        rx_answer(
            queue, packet, frame_echo_reply(&queue->self, frame, view->ip_bytes, view->all_bytes));
        return true;
    case FRAME_TOO_BIG:
        DPDK_COUNT(queue->counters.too_big, 1);
        return false;
    case FRAME_BAD_CHECKSUM:
        DPDK_COUNT(stats->rx_bad_checksum, 1);
        return false;
    case FRAME_MALFORMED:
        DPDK_COUNT(stats->rx_malformed, 1);
        return false;
    case FRAME_NOT_FOR_US:
    case FRAME_UDP:
        break;
    }
    DPDK_COUNT(stats->rx_not_for_us, 1);
    return false;
}

/* The sender's station is where its slot says, and that was just now; or else it is looked into. */
static inline void rx_from(struct dpdk_queue *queue, const struct frame_view *view, uint64_t now_ns)
{
    struct dpdk_slot *slot = dpdk_slot_of(queue, view->from.ip);
    if (TORC_LIKELY(frame_template_ip_raw(&slot->template) == __builtin_bswap32(view->from.ip) &&
                    dpdk_slot_mac(queue, slot) == view->from_mac))
        slot->heard_ns = now_ns;
    else if (queue->arp)
        dpdk_heard(queue, view->from.ip, view->from_mac, now_ns);
}

static inline void rx_give(struct torc_rx *rx, const struct frame_view *view)
{
    rx->data = view->payload;
    rx->bytes = view->payload_bytes;
    rx->from = view->from;
    rx->ecn = view->ecn;
}

/*
 * A frame that frame_udp_fast left to others. True, and *rx, if it is a datagram for us after all
 * (it has IPv4 options). A frame that became an answer leaves a gap among the held ones.
 */
static __attribute__((noinline)) bool rx_slow(
    struct dpdk_queue *queue, uint32_t index, struct torc_rx *rx, uint64_t now_ns)
{
    struct rte_mbuf *packet = queue->packet[index];
    /* Some virtual functions remove the tag, although they were not asked to. */
    if (queue->self.vlan != 0 && packet->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED)
        (void)rte_vlan_insert(&packet);
    const uint8_t *data = rte_pktmbuf_mtod(packet, const uint8_t *);
    struct frame_view view;
    if (packet->nb_segs > 1) { /* we asked for none such */
        queue->mixed = true;
        DPDK_COUNT(queue->counters.stats.rx_malformed, 1);
        return false;
    }
    if (queue->train != NULL && train_is_cut_off(&queue->self, data, packet->data_len)) {
        train_expect(queue->train, now_ns);
        return false;
    }
    enum frame_kind kind =
        frame_parse(&queue->self, data, packet->data_len, rx_checked(queue, packet), &view);
    if (kind == FRAME_UDP) {
        rx_give(rx, &view);
        rx_from(queue, &view, now_ns);
        return true;
    }
    if (rx_other(queue, packet, kind, &view, now_ns)) {
        queue->packet[index] = NULL;
        queue->gaps = true;
    }
    return false;
}

/* Closes the gaps that answers left among the held packets. */
static void rx_close_gaps(struct dpdk_queue *queue)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < queue->unreleased; i++)
        if (queue->packet[i])
            queue->packet[kept++] = queue->packet[i];
    queue->unreleased = kept;
    queue->gaps = false;
}

/*
 * The held packets into rx. Nothing takes the address of `view` but what is inlined, so that it
 * stays in registers.
 */
static uint32_t rx_all(struct dpdk_queue *queue, struct torc_rx *rx, uint32_t got, uint64_t now_ns)
{
    struct torc_rx *next = rx;
    uint32_t last_ip = 0;
    uint64_t last_mac = 0;
    uint64_t bytes = 0;
    uint64_t flags = 0;
    for (struct rte_mbuf **held = queue->packet, **end = held + got; held != end; held++) {
        struct frame_view view;
        const struct rte_mbuf *packet = *held;
        flags |= packet->ol_flags;
        if (held + 2 < end)
            rte_prefetch0(rte_pktmbuf_mtod(held[2], void *));
        if (TORC_UNLIKELY(!frame_udp_fast(&queue->self, rte_pktmbuf_mtod(packet, const uint8_t *),
                packet->data_len, rx_checked(queue, packet), &view))) {
            if (rx_slow(queue, (uint32_t)(held - queue->packet), next, now_ns))
                bytes += next++->bytes;
            continue;
        }
        rx_give(next++, &view);
        bytes += view.payload_bytes;
        if (TORC_LIKELY(view.from.ip == last_ip && view.from_mac == last_mac))
            continue;
        last_ip = view.from.ip;
        last_mac = view.from_mac;
        rx_from(queue, &view, now_ns);
    }
    const uint32_t count = (uint32_t)(next - rx);
    if (TORC_UNLIKELY(flags & DPDK_REFERS))
        queue->mixed = true;
    DPDK_COUNT(queue->counters.stats.rx_packets, count);
    DPDK_COUNT(queue->counters.stats.rx_bytes, bytes);
    return count;
}

/*
 * On a port that gets trains: leaves those out of rx[0..count) and adds packets of one that was
 * read whole. Returns how many there are then.
 */
static __attribute__((noinline)) uint32_t rx_trains(struct dpdk_queue *queue, struct torc_rx *rx,
    uint32_t count, uint32_t max, bool is_full, uint64_t now_ns)
{
    struct train *train = queue->train;
    struct frame_view view;
    uint64_t bytes = 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!train_is(rx[i].data, rx[i].bytes)) {
            rx[kept++] = rx[i];
            continue;
        }
        train_expect(train, now_ns);
        bytes -= rx[i].bytes; /* counted already, as one packet */
    }
    train_after_burst(train, is_full);
    if (train_read(train, &queue->self, &view, now_ns))
        rx_from(queue, &view, now_ns);
    const uint32_t taken = train_take(train, rx + kept, max - kept);
    for (uint32_t i = 0; i < taken; i++)
        bytes += rx[kept + i].bytes;
    DPDK_COUNT(queue->counters.stats.rx_packets, (uint64_t)kept + taken - count);
    DPDK_COUNT(queue->counters.stats.rx_bytes, bytes);
    return kept + taken;
}

/* As rte_eth_rx_burst, from the queue's own ring. */
static __attribute__((noinline)) uint32_t rx_ring(struct dpdk_queue *queue, uint32_t max)
{
    uint32_t count = 0;
    struct rte_mbuf *packet;
    while (count < max && !packet_ring_is_empty(&queue->ring) &&
           (packet = rte_pktmbuf_alloc(queue->pool)) != NULL) {
        packet->pkt_len = packet_ring_take(
            &queue->ring, rte_pktmbuf_mtod(packet, uint8_t *), rte_pktmbuf_tailroom(packet));
        packet->data_len = (uint16_t)packet->pkt_len;
        queue->packet[count++] = packet;
    }
    return count;
}

uint32_t dpdk_receive(
    struct torc_net *net, unsigned number, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    struct dpdk_queue *queue = dpdk_queue_of(net, number);
    if (TORC_UNLIKELY(queue->unreleased))
        dpdk_release(net, number);
    if (TORC_UNLIKELY(
            now_ns >= queue->attend_ns || __atomic_load_n(&queue->called, __ATOMIC_RELAXED)) &&
        !dpdk_events_attend(queue, now_ns))
        return 0;
    if (max > TORC_RX_BURST)
        max = TORC_RX_BURST;
    const bool trains = queue->train != NULL;
    /* Half of the places are for the packets of trains, while there are any. */
    const uint32_t burst = trains && train_is_busy(queue->train) ? (max + 1) / 2 : max;
    queue->unreleased = trains && queue->ring.map != NULL ? rx_ring(queue, burst)
                                                          : rte_eth_rx_burst(queue->port, queue->rx,
                                                                queue->packet, (uint16_t)burst);
    if (queue->unreleased == 0 && !trains)
        return 0;
    const bool is_full = trains && queue->unreleased >= RTE_MIN(burst, queue->net->receive_packets);
    uint32_t count = rx_all(queue, rx, queue->unreleased, now_ns);
    if (TORC_UNLIKELY(queue->gaps))
        rx_close_gaps(queue);
    return trains ? rx_trains(queue, rx, count, max, is_full, now_ns) : count;
}

/*
 * Buffers that came from our own pool, of one segment, with one user and a packet of their own, are
 * as a pool wants them: they need not be looked at again.
 */
void dpdk_release(struct torc_net *net, unsigned number)
{
    struct dpdk_queue *queue = dpdk_queue_of(net, number);
    if (queue->unreleased == 0)
        return;
    if (TORC_LIKELY(queue->own_pool && !queue->mixed))
        rte_mempool_put_bulk(queue->pool, (void *const *)queue->packet, queue->unreleased);
    else
        rte_pktmbuf_free_bulk(queue->packet, queue->unreleased);
    queue->mixed = false;
    queue->unreleased = 0;
}
