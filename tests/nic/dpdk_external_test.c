/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Cards may hand out packets that lie in buffers of their own (mlx5 with mprq_en=1): a buffer of
 * the pool only refers to them, and has to let go of them before it is used again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <rte_mbuf.h>
#include <rte_ring.h>

#include "drivers/net/dpdk/dpdk.h"
#include "drivers/net/dpdk/dpdk_eal.h"

#define PORT 7400u

static const uint32_t ips[2] = {0x0a4d0001, 0x0a4d0002};
static char error[512];
static unsigned let_go;

static void freed(void *data, void *unused)
{
    (void)data;
    (void)unused;
    let_go++;
}

/* The packet that waits for node 1, as a card would give it that has buffers of its own. */
static void move_out(struct rte_mbuf_ext_shared_info *info, uint8_t *data, uint16_t bytes)
{
    struct rte_ring *ring = rte_ring_lookup("torc_mesh_1_1");
    struct rte_mbuf *packet = NULL;
    if (!ring || rte_ring_dequeue(ring, (void **)&packet) != 0 || !packet)
        abort();
    struct rte_mbuf *outside = rte_pktmbuf_alloc(packet->pool);
    if (!outside)
        abort();
    info->free_cb = freed;
    info->fcb_opaque = NULL;
    rte_mbuf_ext_refcnt_set(info, 1);
    rte_pktmbuf_attach_extbuf(outside, data, 0, bytes, info);
    outside->data_off = 0;
    memcpy(data, rte_pktmbuf_mtod(packet, void *), packet->data_len);
    outside->data_len = packet->data_len;
    outside->pkt_len = packet->data_len;
    rte_pktmbuf_free(packet);
    assert_int_equal(rte_ring_enqueue(ring, outside), 0);
}

static void a_buffer_lets_go_of_what_is_not_its_own(void **state)
{
    (void)state;
    static uint8_t data[2048];
    static struct rte_mbuf_ext_shared_info info;
    const struct torc_dpdk_mesh_config config = {
        .ip = ips, .nodes = 2, .base_port = PORT, .ports = 1, .one_thread = true};
    struct torc_net *net[2];
    struct torc_tx tx[TORC_TX_BURST] = {0};
    struct torc_rx rx[TORC_RX_BURST];
    if (torc_dpdk_mesh_open(&config, net, error, sizeof error) != 0)
        fail_msg("%s", error);
    assert_true(net[0]->ops->buffers(net[0], 0, tx, 1) >= 1);
    memcpy(tx[0].data, "outside", 7);
    tx[0].bytes = 7;
    tx[0].to = (struct torc_addr){ips[1], PORT};
    net[0]->ops->send(net[0], 0, tx, 1, 1);
    move_out(&info, data, sizeof data);
    assert_int_equal(net[1]->ops->receive(net[1], 0, rx, TORC_RX_BURST, 1), 1);
    assert_memory_equal(rx[0].data, "outside", 7);
    assert_int_equal(let_go, 0);
    net[1]->ops->release(net[1], 0);
    assert_int_equal(let_go, 1);
    for (unsigned i = 0; i < 2; i++)
        net[i]->ops->close(net[i]);
}

int main(void)
{
    const struct torc_dpdk_eal_config eal = {.memory_mib = 64, .log_level = "critical"};
    if (torc_dpdk_eal_start(&eal, error, sizeof error) != 0) {
        fprintf(stderr, "%s\n", error);
        return 1;
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_buffer_lets_go_of_what_is_not_its_own)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    torc_dpdk_eal_stop();
    return failed;
}
