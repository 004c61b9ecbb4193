/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/packet_ring.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define RING_HEADER_BYTES 128u /* of a slot, before the frame */
#define RING_BLOCK_BYTES  65536u
#define RING_MACS_BYTES   (2u * FRAME_MAC_BYTES)

/* A filter sees frames without their VLAN tag. */
static int ring_filter(int fd, const struct frame_self *self, struct packet_share share)
{
    enum { IP = FRAME_ETH_BYTES, OTHER = 11 };
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, IP - 2),
        [1] = BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FRAME_TYPE_IPV4, 0, OTHER - 2),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, IP + 9),
        [3] = BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FRAME_PROTO_UDP, 0, OTHER - 4),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, IP),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, IP + 2),
        BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, self->base_port),
        BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, share.queues),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, share.number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
        [OTHER] = BPF_STMT(BPF_RET | BPF_K, share.number == 0 ? UINT32_MAX : 0),
    };
    const struct sock_fprog program = {.len = sizeof code / sizeof code[0], .filter = code};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program);
}

int packet_ring_open(struct packet_ring *ring, unsigned interface, const struct frame_self *self,
    struct packet_share share, uint32_t frames, uint32_t frame_bytes)
{
    const struct sockaddr_ll where = {.sll_family = AF_PACKET,
        .sll_protocol = __builtin_bswap16(ETH_P_ALL),
        .sll_ifindex = (int)interface};
    const int version = TPACKET_V2, one = 1;
    struct tpacket_req shape = {.tp_block_size = RING_BLOCK_BYTES, .tp_frame_size = 2048};
    while (shape.tp_frame_size < frame_bytes + RING_HEADER_BYTES)
        shape.tp_frame_size *= 2;
    const uint32_t per_block = RING_BLOCK_BYTES / shape.tp_frame_size;
    shape.tp_block_nr = (frames + per_block - 1) / per_block;
    shape.tp_frame_nr = shape.tp_block_nr * per_block;
    const size_t bytes = (size_t)shape.tp_block_nr * RING_BLOCK_BYTES;

    /* Protocol 0: nothing is received before the filter is there. */
    const int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    void *map = MAP_FAILED;
    (void)setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &one, sizeof one);
    if (ring_filter(fd, self, share) == 0 &&
        setsockopt(fd, SOL_PACKET, PACKET_VERSION, &version, sizeof version) == 0 &&
        setsockopt(fd, SOL_PACKET, PACKET_RX_RING, &shape, sizeof shape) == 0 &&
        bind(fd, (const struct sockaddr *)&where, sizeof where) == 0)
        map = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (map == MAP_FAILED) {
        const int cause = errno;
        close(fd);
        return -cause;
    }
    *ring = (struct packet_ring){
        .fd = fd, .map = map, .frame_bytes = shape.tp_frame_size, .frames = shape.tp_frame_nr};
    return 0;
}

void packet_ring_close(struct packet_ring *ring)
{
    if (ring->map == NULL)
        return;
    munmap(ring->map, (size_t)ring->frames * ring->frame_bytes);
    close(ring->fd);
    ring->map = NULL;
}

static struct tpacket2_hdr *ring_slot(const struct packet_ring *ring)
{
    return (void *)(ring->map + (size_t)ring->next * ring->frame_bytes);
}

bool packet_ring_is_empty(const struct packet_ring *ring)
{
    return (__atomic_load_n(&ring_slot(ring)->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER) == 0;
}

uint32_t packet_ring_take(struct packet_ring *ring, uint8_t *to, uint32_t room)
{
    struct tpacket2_hdr *slot = ring_slot(ring);
    const uint8_t *frame = (const uint8_t *)slot + slot->tp_mac;
    const uint32_t tag = slot->tp_status & TP_STATUS_VLAN_VALID ? FRAME_VLAN_BYTES : 0;
    const uint32_t bytes = slot->tp_snaplen < room - tag ? slot->tp_snaplen : room - tag;
    memcpy(to + tag, frame, bytes);
    if (tag != 0) {
        memcpy(to, frame, RING_MACS_BYTES);
        frame_store16(to + 12, FRAME_TYPE_VLAN);
        frame_store16(to + 14, slot->tp_vlan_tci);
    }
    __atomic_store_n(&slot->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
    ring->next = ring->next + 1 < ring->frames ? ring->next + 1 : 0;
    return bytes + tag;
}

uint32_t packet_ring_drops(const struct packet_ring *ring)
{
    struct tpacket_stats stats = {0};
    socklen_t bytes = sizeof stats;
    (void)getsockopt(ring->fd, SOL_PACKET, PACKET_STATISTICS, &stats, &bytes);
    return stats.tp_drops;
}

void packet_ring_clear_error(const struct packet_ring *ring)
{
    int error;
    socklen_t bytes = sizeof error;
    (void)getsockopt(ring->fd, SOL_SOCKET, SO_ERROR, &error, &bytes);
}
