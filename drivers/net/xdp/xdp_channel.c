/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Sets up AF_XDP sockets as the kernel's Documentation/networking/af_xdp.rst describes.
 */
#include <linux/if_xdp.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <torc/error.h>

#include "drivers/net/socket/socket.h"
#include "drivers/net/xdp/xdp_net.h"
#include "drivers/os.h"

#define BUSY_ATTEMPTS 250u /* the kernel frees the channels of an ended process one by one */
#define BUSY_PAUSE_NS 20000000u

#ifndef SO_PREFER_BUSY_POLL /* headers before Linux 5.11 */
#define SO_PREFER_BUSY_POLL 69
#define SO_BUSY_POLL_BUDGET 70
#endif

static uint32_t power_of_two_from(uint32_t least)
{
    uint32_t power = 1;
    while (power < least)
        power *= 2;
    return power;
}

/* Creates and maps a ring; `option` is XDP_RX_RING or one of its kind. False with errno. */
static bool ring_open(struct xdp_ring *ring, int fd, int option, uint32_t slots)
{
    struct xdp_mmap_offsets all;
    socklen_t all_bytes = sizeof all;
    if (setsockopt(fd, SOL_XDP, option, &slots, sizeof slots) != 0 ||
        getsockopt(fd, SOL_XDP, XDP_MMAP_OFFSETS, &all, &all_bytes) != 0)
        return false;
    const struct {
        struct xdp_ring_offset at;
        off_t page;
        size_t slot_bytes;
    } kinds[] = {
        [XDP_RX_RING] = {all.rx, XDP_PGOFF_RX_RING, sizeof(struct xdp_desc)},
        [XDP_TX_RING] = {all.tx, XDP_PGOFF_TX_RING, sizeof(struct xdp_desc)},
        [XDP_UMEM_FILL_RING] = {all.fr, XDP_UMEM_PGOFF_FILL_RING, sizeof(uint64_t)},
        [XDP_UMEM_COMPLETION_RING] = {all.cr, XDP_UMEM_PGOFF_COMPLETION_RING, sizeof(uint64_t)},
    };
    const struct xdp_ring_offset at = kinds[option].at;
    const size_t bytes = at.desc + slots * kinds[option].slot_bytes;
    uint8_t *map = mmap(
        NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, fd, kinds[option].page);
    if (map == MAP_FAILED)
        return false;
    (void)madvise(map, bytes, MADV_DONTFORK);
    *ring = (struct xdp_ring){.producer = (void *)(map + at.producer),
        .consumer = (void *)(map + at.consumer),
        .flags = (void *)(map + at.flags),
        .slots = map + at.desc,
        .mask = slots - 1,
        .map = map,
        .map_bytes = bytes};
    return true;
}

static void ring_close(struct xdp_ring *ring)
{
    if (ring->map != NULL)
        munmap(ring->map, ring->map_bytes);
}

/* Queue q sends on channel q mod senders. Returns how many do so on this one. */
static uint32_t senders_on(const struct xdp_net *net, uint32_t channel)
{
    const uint32_t senders = net->interface.senders;
    return channel < senders ? (net->net.queues + senders - 1 - channel) / senders : 0;
}

static bool has_socket(const struct xdp_net *net, uint32_t queue, uint32_t channel)
{
    return net->layout == XDP_ALL || queue % net->interface.senders == channel ||
           channel % net->net.queues == queue;
}

/* A channel has more frames than its sockets can hold. Else a stalled worker would keep them all,
 * and with zero copy the card could receive nothing for the kernel either. */
static uint32_t rx_frames_of(const struct xdp_net *net, uint32_t channel)
{
    uint32_t frames = net->rx_packets;
    for (uint32_t i = 0; i < net->net.queues; i++)
        frames += has_socket(net, i, channel) ? net->rx_packets : 0;
    return frames;
}

uint64_t xdp_channels_bytes(const struct xdp_net *net)
{
    uint64_t frames = (uint64_t)net->net.queues * XDP_TX_FRAMES;
    for (uint32_t i = 0; i < net->interface.channels; i++)
        frames += rx_frames_of(net, i);
    return frames * net->frame_bytes;
}

/* Registers the channel's memory with its first socket, and fills it. False with errno. */
static bool memory_open(struct xdp_net *net, uint32_t number, int fd)
{
    struct xdp_channel *channel = &net->channel[number];
    const uint32_t senders = senders_on(net, number);
    channel->fd = fd;
    channel->rx_frames = rx_frames_of(net, number);
    channel->memory_bytes =
        (size_t)(channel->rx_frames + senders * XDP_TX_FRAMES) * net->frame_bytes;
    channel->memory = os_map(channel->memory_bytes);
    if (channel->memory == NULL)
        return false;
    pthread_mutex_init(&channel->lock, NULL);
    (void)madvise(channel->memory, channel->memory_bytes, MADV_DONTFORK);
    (void)madvise(channel->memory, channel->memory_bytes, MADV_HUGEPAGE);
    struct xdp_umem_reg memory;
    memset(&memory, 0, sizeof memory); /* newer kernels read what was padding */
    memory.addr = (uintptr_t)channel->memory;
    memory.len = channel->memory_bytes;
    memory.chunk_size = net->frame_bytes;
    if (setsockopt(fd, SOL_XDP, XDP_UMEM_REG, &memory, sizeof memory) != 0 ||
        !ring_open(&channel->fill, fd, XDP_UMEM_FILL_RING, power_of_two_from(channel->rx_frames)) ||
        !ring_open(&channel->done, fd, XDP_UMEM_COMPLETION_RING,
            power_of_two_from(senders * XDP_TX_PACKETS)))
        return false;
    uint64_t *slot = channel->fill.slots;
    for (; channel->fill.next < channel->rx_frames; channel->fill.next++)
        slot[channel->fill.next] = (uint64_t)channel->fill.next * net->frame_bytes;
    __atomic_store_n(channel->fill.producer, channel->fill.next, __ATOMIC_RELEASE);
    return true;
}

/* Lets a queue send through its socket. False with errno. */
static bool sender_open(struct xdp_net *net, uint32_t number, struct xdp_socket *socket)
{
    struct xdp_queue *queue = &net->queue[number];
    const uint32_t first =
        socket->channel->rx_frames + number / net->interface.senders * XDP_TX_FRAMES;
    const int buffer = SOCKET_BUFFER_BYTES; /* limits the copies that are in flight */
    (void)setsockopt(socket->fd, SOL_SOCKET, SO_SNDBUFFORCE, &buffer, sizeof buffer);
    for (; queue->spares < XDP_TX_FRAMES; queue->spares++)
        queue->spare[queue->spares] = (first + queue->spares) * net->frame_bytes;
    queue->sender = socket;
    return ring_open(&queue->tx, socket->fd, XDP_TX_RING, XDP_TX_PACKETS);
}

/* Returns 0 or an errno. Without a flag for the mode, the kernel tries zero copy first. */
static int socket_bind(struct xdp_net *net, uint32_t number, int fd)
{
    const enum torc_xdp_mode mode = net->config.mode;
    const int first = net->channel[number].fd;
    struct sockaddr_xdp where = {.sxdp_family = AF_XDP,
        .sxdp_ifindex = net->interface.card.index,
        .sxdp_queue_id = net->interface.first_queue + number,
        .sxdp_flags = fd == first ? XDP_USE_NEED_WAKEUP : XDP_SHARED_UMEM,
        .sxdp_shared_umem_fd = (uint32_t)first};
    if (fd == first && (mode != TORC_XDP_AUTO || net->program.is_generic))
        where.sxdp_flags |= mode == TORC_XDP_ZERO_COPY ? XDP_ZEROCOPY : XDP_COPY;
    for (unsigned attempt = 1; bind(fd, (struct sockaddr *)&where, sizeof where) != 0; attempt++) {
        if (errno != EBUSY || attempt == BUSY_ATTEMPTS)
            return errno;
        os_sleep(BUSY_PAUSE_NS);
    }
    struct xdp_options options = {0};
    socklen_t options_bytes = sizeof options;
    (void)getsockopt(fd, SOL_XDP, XDP_OPTIONS, &options, &options_bytes);
    net->channel[number].is_zero_copy = (options.flags & XDP_OPTIONS_ZEROCOPY) != 0;
    return 0;
}

static int open_failed(const struct xdp_net *net, int cause, char *error, size_t error_bytes)
{
    const char *card = net->interface.card.name;
    switch (cause) {
    case EPERM:
    case EAFNOSUPPORT:
        return FAIL_WITH(-TORC_EPERM, error, error_bytes,
            "xdp: this process may not open an AF_XDP socket; it needs the capability cap_net_raw "
            "and that address family, which xdp.conf gives to a systemd unit");
    case ENOBUFS:
    case ENOMEM:
        return FAIL_WITH(-TORC_ENOMEM, error, error_bytes,
            "xdp: %llu MiB for packets cannot be locked; raise the limit (ulimit -l), or give %s "
            "fewer queues (ethtool -L)",
            (unsigned long long)(xdp_channels_bytes(net) >> 20) + 1, card);
    case EMFILE:
        return FAIL_WITH(-TORC_ENOMEM, error, error_bytes,
            "xdp: too many open files; raise the limit (ulimit -n)");
    case EBUSY:
        return FAIL_WITH(-TORC_EINUSE, error, error_bytes,
            "xdp: another process has an AF_XDP socket on %s; end it, or use another card", card);
    default:
        return FAIL_WITH(-TORC_EIO, error, error_bytes,
            "xdp: a socket on %s cannot be opened (%s); use the driver socket", card,
            strerror(cause));
    }
}

static int channel_open(struct xdp_net *net, uint32_t number, char *error, size_t error_bytes)
{
    struct xdp_channel *channel = &net->channel[number];
    const uint32_t queues = net->net.queues;
    int cause = 0;
    /* The channel's first socket is that of its reader in XDP_DIVIDED. */
    for (uint32_t turn = 0; turn < queues && cause == 0; turn++) {
        const uint32_t i = (number + turn) % queues;
        if (!has_socket(net, i, number)) {
            if (net->layout == XDP_DIVIDED)
                cause = xdp_program_add(&net->program, number * queues + i, channel->fd);
            continue;
        }
        struct xdp_socket *own = &net->queue[i].socket[net->queue[i].sockets++];
        own->channel = channel;
        own->fd = socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0);
        if (own->fd < 0 || (turn == 0 && !memory_open(net, number, own->fd)) ||
            !ring_open(&own->rx, own->fd, XDP_RX_RING, net->rx_packets) ||
            (i % net->interface.senders == number && !sender_open(net, i, own)))
            return open_failed(net, errno, error, error_bytes);
        cause = socket_bind(net, number, own->fd);
        if (net->config.mode == TORC_XDP_ZERO_COPY && (cause == EOPNOTSUPP || cause == EINVAL))
            return FAIL_WITH(-TORC_ENODEV, error, error_bytes,
                "xdp: the kernel driver of %s has no zero copy, at least with an MTU of %u; set "
                "the mode to auto",
                net->interface.card.name, net->interface.card.mtu);
        if (cause == 0)
            cause = xdp_program_add(&net->program, number * queues + i, own->fd);
    }
    return cause != 0 ? open_failed(net, cause, error, error_bytes) : 0;
}

/* Lets recv and send on each channel's first socket run the card's kernel driver. */
static bool start_polling(const struct xdp_net *net)
{
    const int on = 1, budget = TORC_RX_BURST;
    struct utsname system;
    /* Older kernels send nothing from a socket that copies and prefers busy polling. */
    const bool may_copy = uname(&system) == 0 && strverscmp(system.release, "5.18") >= 0;
    bool is_set = !net->program.is_generic;
    for (uint32_t i = 0; i < net->interface.channels; i++)
        is_set &= may_copy || net->channel[i].is_zero_copy;
    for (uint32_t i = 0; i < net->interface.channels && is_set; i++) {
        const int fd = net->channel[i].fd;
        is_set = setsockopt(fd, SOL_SOCKET, SO_PREFER_BUSY_POLL, &on, sizeof on) == 0 &&
                 setsockopt(fd, SOL_SOCKET, SO_BUSY_POLL_BUDGET, &budget, sizeof budget) == 0 &&
                 setsockopt(fd, SOL_SOCKET, SO_BUSY_POLL, &on, sizeof on) == 0;
    }
    return is_set;
}

int xdp_channels_open(struct xdp_net *net, char *error, size_t error_bytes)
{
    int result = 0;
    for (uint32_t i = 0; i < net->interface.channels && result == 0; i++)
        result = channel_open(net, i, error, error_bytes);
    net->polls = result == 0 && net->config.polls && start_polling(net);
    return result;
}

void xdp_channels_close(struct xdp_net *net)
{
    for (struct xdp_queue *queue = net->queue; queue < net->queue + net->net.queues; queue++) {
        ring_close(&queue->tx);
        for (uint32_t i = 0; i < queue->sockets; i++) {
            ring_close(&queue->socket[i].rx);
            if (queue->socket[i].fd >= 0)
                close(queue->socket[i].fd);
        }
    }
    for (uint32_t i = 0; i < net->interface.channels && net->channel[i].memory != NULL; i++) {
        struct xdp_channel *channel = &net->channel[i];
        ring_close(&channel->fill);
        ring_close(&channel->done);
        munmap(channel->memory, channel->memory_bytes);
        pthread_mutex_destroy(&channel->lock);
    }
}
