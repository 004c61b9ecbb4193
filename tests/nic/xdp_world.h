/* SPDX-License-Identifier: BSD-3-Clause
 *
 * For each test of the driver xdp, two new network namespaces without names, joined by a veth:
 *
 *   ours: e0, 10.77.0.1, the driver       peer: e1, 10.77.0.250, the kernel
 */
#ifndef NIC_XDP_WORLD_H
#define NIC_XDP_WORLD_H

#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "drivers/net/train.h"
#include "drivers/net/xdp/xdp.h"
#include "drivers/os.h"
#include "tests/harness/group.h"

#define OUR_IP      0x0a4d0001u
#define PEER_IP     0x0a4d00fau
#define FIRST_PORT  7400u
#define PEER_PORT   9000u
#define QUEUES_MAX  12u
#define PATIENCE_NS 10000000000u
#define PACKET      100u /* bytes */

enum side { OURS, PEER };

static struct {
    int space[2]; /* by side */
    struct torc_net *net;
    struct torc_tx tx[QUEUES_MAX][TORC_TX_BURST];
    uint64_t now_ns; /* the driver's time, which the test advances */
    char error[512];
} world;

/* Evaluates `work` until the condition holds. */
#define WORK_UNTIL(work, condition)                                                                \
    for (const uint64_t end_ns = os_clock_ns(CLOCK_MONOTONIC) + PATIENCE_NS; !(condition);         \
         wait_briefly(end_ns, #condition))                                                         \
    (void)(work)
#define UNTIL(condition) WORK_UNTIL(0, condition)

static inline void wait_briefly(uint64_t end_ns, const char *condition)
{
    if (os_clock_ns(CLOCK_MONOTONIC) > end_ns)
        fail_msg("it never held that %s", condition);
    usleep(200);
}

static inline void enter(enum side side)
{
    assert_int_equal(setns(world.space[side], CLONE_NEWNET), 0);
}

static inline void run(enum side side, const char *command)
{
    enter(side);
    const int status = system(command); // NOLINT: fixed commands of a test
    enter(OURS);
    if (status != 0)
        fail_msg("%s failed", command);
}

static inline bool world_is_possible(void)
{
    const int probe = socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0);
    if (probe >= 0 && close(probe) == 0 && unshare(CLONE_NEWNET) == 0)
        return true;
    fprintf(stderr, "skipped: needs root, and a kernel with AF_XDP\n");
    return false;
}

static inline void world_create(unsigned card_queues)
{
    char command[512];
    memset(&world, 0, sizeof world);
    for (int side = PEER; side >= OURS; side--) {
        assert_int_equal(unshare(CLONE_NEWNET), 0);
        world.space[side] = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    }
    snprintf(command, sizeof command,
        "ip link add e0 numrxqueues %u numtxqueues %u type veth peer name e1 numrxqueues %u "
        "numtxqueues %u netns /proc/%d/fd/%d && ip link set lo up && ip link set e0 up && "
        "ip address add 10.77.0.1/24 dev e0",
        card_queues, card_queues, card_queues, card_queues, (int)getpid(), world.space[PEER]);
    run(OURS, command);
    run(PEER, "ip link set lo up && ip link set e1 up && ip address add 10.77.0.250/24 dev e1");
}

static inline void driver_close(void)
{
    if (world.net != NULL)
        world.net->ops->close(world.net);
    world.net = NULL;
}

static inline int world_destroy(void **state)
{
    (void)state;
    driver_close();
    close(world.space[OURS]);
    close(world.space[PEER]);
    return 0;
}

static inline struct torc_xdp_config driver_config(uint32_t ports)
{
    return (struct torc_xdp_config){.address = {OUR_IP, FIRST_PORT}, .ports = ports};
}

static inline void driver_open(struct torc_xdp_config config)
{
    driver_close();
    memset(world.tx, 0, sizeof world.tx);
    if (torc_xdp_open(&config, &world.net, world.error, sizeof world.error) != 0)
        fail_msg("%s", world.error);
}

static inline struct torc_net_stats driver_stats(void)
{
    struct torc_net_stats stats;
    world.net->ops->stats(world.net, &stats);
    return stats;
}

/* As much of a packet as the BPF program looks at. All other bytes are `mark`. */
static inline void packet_make(uint8_t *data, uint32_t bytes, uint8_t mark)
{
    const uint16_t length = (uint16_t)bytes;
    memset(data, mark, bytes);
    memcpy(data + TRAIN_LENGTH_AT, &length, sizeof length);
}

static inline void packet_check(const uint8_t *data, uint32_t bytes, uint8_t mark)
{
    uint8_t wanted[9000];
    packet_make(wanted, bytes, mark);
    assert_memory_equal(data, wanted, bytes);
}

/* Receives what a queue has, which must have this size and mark. Returns how many packets. */
static inline uint32_t driver_receive(unsigned queue, uint32_t bytes, uint8_t mark)
{
    struct torc_rx rx[TORC_RX_BURST];
    world.now_ns += 1000000;
    const uint32_t count =
        world.net->ops->receive(world.net, queue, rx, TORC_RX_BURST, world.now_ns);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(rx[i].bytes, bytes);
        packet_check(rx[i].data, bytes, mark);
    }
    world.net->ops->release(world.net, queue);
    return count;
}

static inline void driver_expect(unsigned queue, uint32_t packets, uint32_t bytes, uint8_t mark)
{
    uint32_t got = 0;
    WORK_UNTIL(got += driver_receive(queue, bytes, mark), got >= packets);
    assert_int_equal(got, packets);
}

static inline void driver_send(unsigned queue, uint32_t ip, uint32_t packets, uint32_t bytes)
{
    struct torc_tx *tx = world.tx[queue];
    assert_int_equal(world.net->ops->buffers(world.net, queue, tx, TORC_TX_BURST), TORC_TX_BURST);
    for (uint32_t i = 0; i < packets; i++) {
        packet_make(tx[i].data, bytes, (uint8_t)queue);
        tx[i].bytes = bytes;
        tx[i].to = (struct torc_addr){.ip = ip, .port = PEER_PORT};
    }
    world.net->ops->send(world.net, queue, tx, packets, world.now_ns);
}

static inline struct sockaddr_in inet_of(uint32_t ip, uint32_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(ip)};
}

static inline int kernel_socket(enum side side, int type, uint32_t ip, uint32_t port)
{
    const struct sockaddr_in address = inet_of(ip, port);
    enter(side);
    const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    enter(OURS);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static inline void kernel_send(int fd, uint32_t ip, uint32_t port, uint32_t bytes, uint8_t mark)
{
    const struct sockaddr_in to = inet_of(ip, port);
    uint8_t data[9000];
    packet_make(data, bytes, mark);
    assert_int_equal(sendto(fd, data, bytes, 0, (const struct sockaddr *)&to, sizeof to), bytes);
}

#define FLOWS 48u /* so many reach each of four queues of the card */

static inline void send_from_many_ports(uint32_t port, uint8_t mark)
{
    for (unsigned i = 0; i < FLOWS; i++) {
        const int fd = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, 0);
        kernel_send(fd, OUR_IP, port, PACKET, mark);
        close(fd);
    }
}

/* Reads what a socket has, which must come from that queue. Returns how many packets. */
static inline uint32_t kernel_receive(int fd, unsigned queue)
{
    struct sockaddr_in from = {0};
    uint8_t data[9000];
    for (uint32_t count = 0;; count++) {
        socklen_t from_bytes = sizeof from;
        const ssize_t bytes =
            recvfrom(fd, data, sizeof data, MSG_DONTWAIT, (struct sockaddr *)&from, &from_bytes);
        if (bytes < 0)
            return count;
        assert_int_equal(ntohl(from.sin_addr.s_addr), OUR_IP);
        assert_int_equal(ntohs(from.sin_port), FIRST_PORT + queue);
        packet_check(data, (uint32_t)bytes, (uint8_t)queue);
    }
}

/* Sends one packet 0.1 s later. True if it went past our kernel, and reached the socket. */
static inline bool goes_directly(unsigned queue, uint32_t ip, int fd, uint32_t bytes)
{
    const uint64_t before = torc_xdp_kernel_packets(world.net).sent;
    (void)kernel_receive(fd, queue);
    world.now_ns += 100000000;
    driver_send(queue, ip, 1, bytes);
    return kernel_receive(fd, queue) > 0 && torc_xdp_kernel_packets(world.net).sent == before;
}

#endif
