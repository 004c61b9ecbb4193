/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The way of a packet through the driver xdp. Payloads are read and written in the frames.
 */
#include <linux/if_xdp.h>
#include <sys/socket.h>

#include "drivers/net/ether/frame_parse.h"
#include "drivers/net/xdp/xdp_net.h"
#include "drivers/os.h"
#include "engine/base/assert.h"
#include "engine/base/counters.h"
#include "engine/base/prefetch.h"

#define KERNEL_LOOK_NS 50000u   /* between two system calls that look into idle UDP sockets */
#define KERNEL_BUSY_NS 1000000u /* after a packet, they count as busy for so long */
#define UNSENT_WAIT_NS 50000u   /* between two attempts to send while the card is full */
#define KERNEL_BATCH   32u      /* packets that the kernel copies in one system call */
#define COLLECT_FROM   64u      /* frames in flight; sooner costs locks, later cache lines */

static uint32_t shared_counter(const uint32_t *counter)
{
    return __atomic_load_n(counter, __ATOMIC_ACQUIRE);
}

/* Publishes a producer's counter. True if the kernel needs a system call to notice it. */
static bool ring_submit(struct xdp_ring *ring)
{
    __atomic_store_n(ring->producer, ring->next, __ATOMIC_SEQ_CST);
    return (__atomic_load_n(ring->flags, __ATOMIC_SEQ_CST) & XDP_RING_NEED_WAKEUP) != 0;
}

/* ---- sending ---- */

/* Makes the kernel send the ring, to which `added` packets were added. */
static void kick(struct xdp_queue *queue, uint32_t added)
{
    const bool needs_call = ring_submit(&queue->tx) || !queue->sender->channel->is_zero_copy;
    queue->has_unsent = false;
    for (uint32_t calls = added / KERNEL_BATCH + 2; needs_call && calls > 0; calls--) {
        const int cause = send(queue->sender->fd, NULL, 0, MSG_DONTWAIT) < 0 ? errno : 0;
        queue->has_unsent = cause == EAGAIN || cause == EBUSY;
        if (!queue->has_unsent)
            return;
        if (cause == EBUSY) /* the card dropped one packet, and the others wait */
            COUNT_ADD(queue->stats.tx_dropped, 1);
    }
}

/* Makes the frames that the card has sent spare again. Those of other queues go to their owners. */
static void collect(struct xdp_net *net, struct xdp_queue *queue)
{
    struct xdp_channel *channel = queue->sender->channel;
    struct xdp_queue *first = &net->queue[channel - net->channel];
    const uint64_t *slot = channel->done.slots;
    const uint32_t begin = channel->rx_frames * net->frame_bytes;
    const uint32_t each = XDP_TX_FRAMES * net->frame_bytes;
    pthread_mutex_lock(&channel->lock);
    for (const uint32_t end = shared_counter(channel->done.producer); channel->done.next != end;) {
        const uint32_t frame =
            (uint32_t)slot[channel->done.next++ & channel->done.mask] & ~(net->frame_bytes - 1);
        struct xdp_queue *owner = first + (size_t)((frame - begin) / each) * net->interface.senders;
        TORC_ASSERT(owner->returns < XDP_TX_PACKETS);
        owner->returned[owner->returns++] = frame;
    }
    __atomic_store_n(channel->done.consumer, channel->done.next, __ATOMIC_RELEASE);
    TORC_ASSERT(queue->returns <= queue->in_flight);
    memcpy(queue->spare + queue->spares, queue->returned, queue->returns * sizeof *queue->spare);
    queue->spares += queue->returns;
    queue->in_flight -= queue->returns;
    queue->returns = 0;
    pthread_mutex_unlock(&channel->lock);
}

uint32_t xdp_buffers(struct torc_net *base, unsigned number, struct torc_tx *tx, uint32_t max)
{
    struct xdp_queue *queue = &xdp_of(base)->queue[number];
    max = max < TORC_TX_BURST ? max : TORC_TX_BURST;
    if (max == 0)
        return 0;
    /* What was sent is a prefix; an array seen for the first time lacks its last buffer too. */
    const bool is_fresh = tx[max - 1].data == NULL;
    for (uint32_t i = 0; i < max && (is_fresh || tx[i].data == NULL); i++) {
        if (tx[i].data != NULL)
            continue;
        TORC_ASSERT(queue->spares > 0); /* at most XDP_TX_PACKETS are in flight */
        tx[i].data =
            queue->sender->channel->memory + queue->spare[--queue->spares] + XDP_PAYLOAD_AT;
        tx[i].capacity = base->packet_bytes;
    }
    return max;
}

static void put_frame(const struct xdp_net *net, struct xdp_queue *queue, const struct xdp_hop *hop,
    const struct torc_tx *tx)
{
    const uint32_t header_bytes = net->self.l2_bytes + FRAME_IP_UDP_BYTES;
    struct xdp_desc *slot = queue->tx.slots;
    memcpy(tx->data - FRAME_HEADERS_MAX, &hop->template, FRAME_HEADERS_MAX);
    frame_template_fill(&hop->template, tx->data, tx->bytes, tx->to.port);
    slot[queue->tx.next++ & queue->tx.mask] = (struct xdp_desc){
        .addr = (uint64_t)(tx->data - header_bytes - queue->sender->channel->memory),
        .len = header_bytes + tx->bytes};
    queue->in_flight++;
}

void xdp_send(
    struct torc_net *base, unsigned number, struct torc_tx *tx, uint32_t count, uint64_t now_ns)
{
    struct xdp_net *net = xdp_of(base);
    struct xdp_queue *queue = &net->queue[number];
    uint32_t direct = 0, indirect = 0;
    uint64_t bytes = 0;
    if (count == 0)
        return;
    if (queue->in_flight >= COLLECT_FROM)
        collect(net, queue);
    xdp_hops_update(&queue->hops);
    for (uint32_t i = 0; i < count; i++) {
        const struct xdp_hop *hop = xdp_hops_find(&queue->hops, tx[i].to.ip, now_ns);
        const bool is_too_long =
            hop != NULL && hop->mtu != 0 && tx[i].bytes + FRAME_IP_UDP_BYTES > hop->mtu;
        if (hop != NULL && hop->is_direct && !is_too_long && queue->in_flight < XDP_TX_PACKETS) {
            put_frame(net, queue, hop, &tx[i]);
            bytes += tx[i].bytes;
            direct++;
            continue;
        }
        if (is_too_long) { /* the kernel refuses and counts it */
            queue->too_long_mtu = hop->mtu;
            queue->too_long_to = tx[i].to;
        }
        queue->spare[queue->spares++] =
            (uint32_t)(tx[i].data - XDP_PAYLOAD_AT - queue->sender->channel->memory);
        tx[indirect++] = tx[i];
    }
    if (direct > 0 || queue->in_flight == XDP_TX_PACKETS)
        kick(queue, direct);
    if (indirect > 0)
        net->kernel->ops->send(net->kernel, number, tx, indirect, now_ns);
    xdp_hops_flush(&queue->hops);
    for (uint32_t i = 0; i < count; i++)
        tx[i].data = NULL;
    COUNT_ADD(queue->by_kernel.sent, indirect);
    COUNT_ADD(queue->stats.tx_packets, direct);
    COUNT_ADD(queue->stats.tx_bytes, bytes);
}

/* ---- receiving ---- */

/* Reads the UDP sockets if they are likely to have packets, and otherwise now and then. */
static uint32_t receive_kernel(
    struct xdp_net *net, unsigned number, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    struct xdp_queue *queue = &net->queue[number];
    if (!queue->kernel_has_more && now_ns < queue->kernel_look_ns)
        return 0;
    const uint32_t count = net->kernel->ops->receive(net->kernel, number, rx, max, now_ns);
    if (count > 0)
        queue->kernel_busy_ns = now_ns + KERNEL_BUSY_NS;
    COUNT_ADD(queue->by_kernel.received, count);
    queue->kernel_has_more = count == max;
    queue->kernel_look_ns = now_ns < queue->kernel_busy_ns ? 0 : now_ns + KERNEL_LOOK_NS;
    return count;
}

/* The UDP checksum is not checked: a veth leaves it unfinished, and packets have a CRC or a tag. */
static uint32_t receive_socket(const struct xdp_net *net, struct xdp_queue *queue,
    struct xdp_socket *socket, struct torc_rx *rx, uint32_t max)
{
    const struct xdp_desc *slot = socket->rx.slots;
    const uint32_t end = shared_counter(socket->rx.producer);
    for (uint32_t at = socket->rx.next; at != end && at - socket->rx.next < max; at++)
        prefetch_headers(socket->channel->memory + slot[at & socket->rx.mask].addr);
    uint32_t count = 0;
    while (count < max && socket->rx.next != end) {
        const struct xdp_desc *one = &slot[socket->rx.next++ & socket->rx.mask];
        const uint8_t *frame = socket->channel->memory + one->addr;
        const struct frame_self *self =
            frame_load16(frame + 12) == FRAME_TYPE_VLAN ? &net->self : &net->untagged;
        struct frame_view view;
        queue->has_frames = true;
        if (frame_udp_fast(self, frame, one->len, FRAME_UDP_CHECKED, &view)) {
            rx[count++] = (struct torc_rx){.data = view.payload,
                .bytes = view.payload_bytes,
                .from = view.from,
                .ecn = view.ecn};
            COUNT_ADD(queue->stats.rx_bytes, view.payload_bytes);
        } else if (frame_ipv4_ok(frame + self->l2_bytes)) {
            COUNT_ADD(queue->stats.rx_malformed, 1);
        } else {
            COUNT_ADD(queue->stats.rx_bad_checksum, 1);
        }
    }
    return count;
}

/* Runs the card's kernel driver for one of the channels that this queue polls, as an interrupt
 * would. Each channel has one such queue. */
static void poll_card(const struct xdp_net *net, unsigned number)
{
    struct xdp_queue *queue = &net->queue[number];
    if (number >= net->interface.channels)
        return;
    (void)recv(net->channel[queue->poll_turn].fd, NULL, 0, MSG_DONTWAIT);
    queue->poll_turn += net->net.queues;
    if (queue->poll_turn >= net->interface.channels)
        queue->poll_turn = number;
}

uint32_t xdp_receive(
    struct torc_net *base, unsigned number, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    struct xdp_net *net = xdp_of(base);
    struct xdp_queue *queue = &net->queue[number];
    if (max == 0)
        return 0;
    if (queue->has_unsent)
        kick(queue, TORC_TX_BURST);
    if (net->polls)
        poll_card(net, number);
    const uint32_t indirect = receive_kernel(net, number, rx, (max + 1) / 2, now_ns);
    uint32_t count = indirect;
    for (uint32_t i = 0; i < queue->sockets && count < max; i++) {
        count += receive_socket(net, queue, &queue->socket[queue->turn], rx + count, max - count);
        queue->turn = queue->turn + 1 < queue->sockets ? queue->turn + 1 : 0;
    }
    COUNT_ADD(queue->stats.rx_packets, count - indirect);
    return count;
}

uint16_t torc_xdp_udp_port(struct torc_net *base, unsigned number, const struct torc_rx *rx)
{
    const struct xdp_net *net = xdp_of(base);
    const struct xdp_queue *queue = &net->queue[number];
    for (uint32_t i = 0; i < queue->sockets; i++) {
        const struct xdp_channel *channel = queue->socket[i].channel;
        if ((uintptr_t)rx->data - (uintptr_t)channel->memory < channel->memory_bytes)
            return frame_load16(rx->data - FRAME_UDP_BYTES + 2);
    }
    return (uint16_t)(net->self.base_port + number); /* it came through the queue's UDP socket */
}

/* Gives the frames that were read from a socket back to the card. `fill` has room for all. */
static void refill(const struct xdp_net *net, struct xdp_socket *socket)
{
    struct xdp_ring *fill = &socket->channel->fill;
    const struct xdp_desc *read = socket->rx.slots;
    uint64_t *slot = fill->slots;
    pthread_mutex_lock(&socket->channel->lock);
    for (uint32_t i = *socket->rx.consumer; i != socket->rx.next; i++)
        slot[fill->next++ & fill->mask] =
            read[i & socket->rx.mask].addr & ~(uint64_t)(net->frame_bytes - 1);
    const bool needs_call = ring_submit(fill);
    pthread_mutex_unlock(&socket->channel->lock);
    __atomic_store_n(socket->rx.consumer, socket->rx.next, __ATOMIC_RELEASE);
    if (needs_call && !net->polls) {
        struct pollfd wake = {.fd = socket->fd, .events = POLLIN};
        (void)poll(&wake, 1, 0);
    }
}

void xdp_release(struct torc_net *base, unsigned number)
{
    struct xdp_net *net = xdp_of(base);
    struct xdp_queue *queue = &net->queue[number];
    for (uint32_t i = 0; queue->has_frames && i < queue->sockets; i++)
        if (*queue->socket[i].rx.consumer != queue->socket[i].rx.next)
            refill(net, &queue->socket[i]);
    queue->has_frames = false;
    net->kernel->ops->release(net->kernel, number);
}

/* ---- waiting ---- */

/* With zero copy, each poll of an AF_XDP socket makes the card raise an interrupt. An epoll polls
 * only the sockets that have had packets. */
void xdp_wait(struct torc_net *base, unsigned number, uint64_t timeout_ns)
{
    struct xdp_net *net = xdp_of(base);
    struct xdp_queue *queue = &net->queue[number];
    if (queue->kernel_has_more)
        return;
    if (queue->has_unsent && timeout_ns > UNSENT_WAIT_NS)
        timeout_ns = UNSENT_WAIT_NS;
    const struct timespec timeout = os_timespec(timeout_ns);
    queue->poll[queue->polls + 1].fd = base->wake_fd != NULL ? base->wake_fd[number] : -1;
    if (ppoll(queue->poll, queue->polls + 2, &timeout, NULL) <= 0)
        return;
    for (uint32_t i = 0; i < queue->polls; i++)
        queue->kernel_has_more |= queue->poll[i].revents != 0;
}
