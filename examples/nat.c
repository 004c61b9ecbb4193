/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A NAT for UDP whose flows survive the failure of its box. The program owns DPDK, its port and its
 * lcores. Each lcore also runs a worker of the box's node, and a client.
 *
 *   nat EAL_ARGUMENTS -- CONFIG ADDRESS PUBLIC_ADDRESS
 *
 * CONFIG describes the node at ADDRESS, with as many workers as there are lcores. All boxes share
 * PUBLIC_ADDRESS. A router sends each packet to any box, and gets it back translated.
 *
 * A flow is two keys: the inside endpoint maps to the public one, and the public one maps back. Its
 * first packet leaves only when all replicas have both. A flow ends after an hour; a product would
 * prolong those in use with torc_client_expire.
 */
#include <err.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include <rte_random.h>

#include <torc/client.h>
#include <torc/node.h>

#include "nat_port.h"

#define FLOW_MS    3600000
#define TIMEOUT_NS 5000000000
#define CALLS_MAX  16 /* for one packet */

/* Keys and values, in network byte order. */
struct endpoint {
    uint32_t ip;
    uint16_t port;
} __attribute__((packed));

static struct lcore {
    _Alignas(RTE_CACHE_LINE_SIZE) struct torc_client *client;
    struct rte_ring *inbox; /* packets whose flow this lcore's worker has */
    unsigned long long local, handed_over, asked;
} lcores[TORC_WORKERS_MAX];

static struct torc_node *node;
static uint32_t public_ip;
static atomic_bool is_leaving, has_left;

/* ---- translation ---- */

static bool is_inbound(const struct rte_mbuf *packet)
{
    return IP(packet)->dst_addr == public_ip;
}

static struct endpoint key_of(const struct rte_mbuf *packet)
{
    return is_inbound(packet) ? (struct endpoint){public_ip, UDP(packet)->dst_port}
                              : (struct endpoint){IP(packet)->src_addr, UDP(packet)->src_port};
}

static void forward(struct rte_mbuf *packet, const struct endpoint *mapped)
{
    if (is_inbound(packet)) {
        IP(packet)->dst_addr = mapped->ip;
        UDP(packet)->dst_port = mapped->port;
    } else {
        IP(packet)->src_addr = mapped->ip;
        UDP(packet)->src_port = mapped->port;
    }
    UDP(packet)->dgram_cksum = IP(packet)->hdr_checksum = 0;
    IP(packet)->hdr_checksum = rte_ipv4_cksum(IP(packet));
    port_return(packet);
}

/* ---- the slow path: packets that wait for the cluster ---- */

struct waiting {
    struct rte_mbuf *packet;
    struct torc_client *client;
    struct endpoint key, public;
    enum step { READ, TAKE_PORT, BIND } step;
    unsigned calls;
};

static void finish(struct waiting *waiting, const struct endpoint *mapped)
{
    if (mapped != NULL)
        forward(waiting->packet, mapped);
    else
        rte_pktmbuf_free(waiting->packet);
    free(waiting);
}

static void answered(void *context, const struct torc_called *called);

/* A compare-and-set with version 0 writes only a new key, so one box wins each race. */
static void ask(struct waiting *waiting, enum step step)
{
    struct torc_call call = {.operation = TORC_OPERATION_GET,
        .key = &waiting->key,
        .key_bytes = sizeof waiting->key,
        .timeout_ns = TIMEOUT_NS};
    if (step == TAKE_PORT) {
        waiting->public = (struct endpoint){public_ip, htons(1024 + rte_rand_max(65536 - 1024))};
        call.key = &waiting->public;
        call.value = &waiting->key;
        call.expiry = TORC_EXPIRY_IN(FLOW_MS + 60000); /* the port outlives its flow */
    } else if (step == BIND) {
        call.value = &waiting->public;
        call.expiry = TORC_EXPIRY_IN(FLOW_MS);
    }
    if (step != READ) {
        call.operation = TORC_OPERATION_CAS;
        call.value_bytes = sizeof(struct endpoint);
    }
    waiting->step = step;
    if (++waiting->calls > CALLS_MAX ||
        torc_client_call(waiting->client, &call, answered, waiting) != 0)
        finish(waiting, NULL);
}

static void answered(void *context, const struct torc_called *called)
{
    struct waiting *waiting = context;
    const struct torc_result *result = &called->result;
    if (result->status == TORC_STATUS_MISMATCH) /* the port is taken, or the flow has another */
        ask(waiting, waiting->step == TAKE_PORT ? TAKE_PORT : READ);
    else if (result->outcome != TORC_DONE)
        finish(waiting, NULL);
    else if (waiting->step == TAKE_PORT)
        ask(waiting, BIND);
    else if (waiting->step == BIND)
        finish(waiting, &waiting->public);
    else if (result->status == TORC_STATUS_NOT_FOUND && !is_inbound(waiting->packet))
        ask(waiting, TAKE_PORT);
    else
        finish(waiting, result->value_bytes == sizeof(struct endpoint) ? result->value : NULL);
}

static void ask_cluster(struct lcore *lcore, struct rte_mbuf *packet)
{
    struct waiting *waiting = malloc(sizeof *waiting);
    if (waiting == NULL) {
        rte_pktmbuf_free(packet);
        return;
    }
    *waiting = (struct waiting){.packet = packet, .client = lcore->client, .key = key_of(packet)};
    lcore->asked++;
    ask(waiting, READ);
}

/* ---- the fast path ---- */

/* Only the first `fresh` packets may be handed over, so that none goes back and forth. */
static void translate(unsigned self, struct rte_mbuf **packet, unsigned fresh, unsigned count)
{
    struct endpoint key[2 * BURST];
    struct torc_lookup lookup[2 * BURST];
    for (unsigned i = 0; i < count; i++) {
        key[i] = key_of(packet[i]);
        lookup[i] = (struct torc_lookup){.key = &key[i], .key_bytes = sizeof key[i]};
    }
    while (torc_node_lookup(node, self, 0, lookup, count) == -TORC_EAGAIN)
        torc_node_poll(node, self);
    for (unsigned i = 0; i < count; i++) {
        if (lookup[i].status == TORC_STATUS_OK && lookup[i].value_bytes == sizeof key[i]) {
            forward(packet[i], lookup[i].value);
            lcores[self].local++;
        } else if (lookup[i].status == TORC_STATUS_WRONG_NODE &&
                   lookup[i].worker != TORC_NO_WORKER && i < fresh) {
            inbox_put(lcores[lookup[i].worker].inbox, packet[i]);
            lcores[self].handed_over++;
        } else {
            ask_cluster(&lcores[self], packet[i]);
        }
    }
}

static int run(void *unused)
{
    const unsigned self = (unsigned)rte_lcore_index(-1);
    struct lcore *lcore = &lcores[self];
    (void)unused;
    if (torc_node_attach(node, self) != 0)
        errx(1, "lcore %u has no worker", self);
    for (unsigned idle = 0; !has_left;) {
        struct rte_mbuf *packet[2 * BURST];
        const unsigned fresh = port_receive(packet);
        const unsigned count =
            fresh + rte_ring_sc_dequeue_burst(lcore->inbox, (void **)&packet[fresh], BURST, NULL);
        if (count > 0)
            translate(self, packet, fresh, count);
        torc_client_poll(lcore->client, 0);
        idle = torc_node_poll(node, self) > 0 && count == 0 ? idle + 1 : 0;
        if (idle > 100) /* only for processors that are shared */
            usleep(500);
        if (self == 0 && is_leaving && torc_node_leave(node, 2000) != -TORC_EAGAIN)
            has_left = true;
    }
    torc_client_close(lcore->client);
    printf("lcore %u: %llu local, %llu handed over, %llu asked\n", self, lcore->local,
        lcore->handed_over, lcore->asked);
    return torc_node_detach(node, self);
}

static void leave(int number)
{
    (void)number;
    is_leaving = true;
}

int main(int argc, char **argv)
{
    char error[TORC_NODE_ERROR_BYTES], seed[TORC_ADDRESS_TEXT_BYTES];
    struct torc_addr own;
    const int taken = rte_eal_init(argc, argv);
    if (taken < 0 || argc - taken != 4 || torc_address_read(argv[taken + 2], &own, NULL, 0) != 0 ||
        inet_pton(AF_INET, argv[taken + 3], &public_ip) != 1)
        errx(2, "usage: nat EAL_ARGUMENTS -- CONFIG ADDRESS PUBLIC_ADDRESS");
    const struct torc_node_options of_node = {.config_path = argv[taken + 1],
        .keys = getenv("TORC_KEYS"),
        .net = port_node_net(),
        .receive_packets = RING_PACKETS};
    if (torc_node_create(&of_node, &node, error) != 0)
        errx(1, "%s", error);
    own.port = torc_node_port(node);
    port_start(own);
    for (unsigned i = 0; i < rte_lcore_count(); i++) {
        const struct torc_client_options options = {.net = port_client_net(i), .requests = 1024};
        if (torc_client_create(torc_address_text(own, seed), &options, &lcores[i].client, error,
                sizeof error) != 0)
            errx(1, "%s", error);
        lcores[i].inbox = inbox_create();
    }
    if (torc_node_start(node, error) != 0)
        errx(1, "%s", error);
    signal(SIGINT, leave);
    signal(SIGTERM, leave);
    rte_eal_mp_remote_launch(run, NULL, CALL_MAIN);
    rte_eal_mp_wait_lcore();
    torc_node_destroy(node);
    return rte_eth_dev_stop(0) != 0;
}
