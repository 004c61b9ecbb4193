/* SPDX-License-Identifier: BSD-3-Clause
 *
 * DPDK's net_af_xdp on a veth with four queues, without hugepages. Needs root.
 */
#include "dpdk_world.h"

#define OURS   0x0a4d0001u
#define PEER   0x0a4d00fau
#define FLOWS  32u  /* so many reach each queue of the interface */
#define ROUNDS 500u /* each buffer is used, and the rings for sending wrap around several times */

static bool has_driver = true;

static void every_packet_is_echoed(void **state)
{
    (void)state;
    const struct torc_dpdk_config config = {.device = "net_af_xdp0,iface=e0",
        .ip = OURS,
        .prefix = 24,
        .base_port = NIC_PORT,
        .ports = 1};
    static struct nic_port port;
    char data[100] = "a packet";
    int peer[FLOWS];
    memset(&port, 0, sizeof port);
    const int result = torc_dpdk_open(&config, &port.net, nic_error, sizeof nic_error);
    has_driver = result != -TORC_ENODEV || strstr(nic_error, "librte-net-af") == NULL;
    if (!has_driver)
        skip();
    if (result != 0)
        fail_msg("%s", nic_error);
    for (unsigned i = 0; i < FLOWS; i++)
        peer[i] = world_udp(PEER, (uint16_t)(9000 + i));
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (unsigned i = 0; i < FLOWS; i++)
            world_send(peer[i], OURS, NIC_PORT, data, sizeof data);
        assert_int_equal(nic_receive_until(&port, FLOWS, 10 * NIC_SECOND_NS), FLOWS);
        for (unsigned i = 0; i < FLOWS; i++) {
            const struct torc_addr to = {PEER, (uint16_t)(9000 + i)};
            nic_send(&port, 0, to, data, sizeof data);
            const ssize_t bytes = world_receive(&port, peer[i], data, sizeof data);
            /* In the first round, the port may have to ask for the peer's MAC. */
            assert_true(bytes == sizeof data || round == 0);
        }
    }
    for (unsigned i = 0; i < FLOWS; i++)
        close(peer[i]);
    nic_close(&port);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_packet_is_echoed)};
    const struct torc_dpdk_eal_config eal = {.no_telemetry = true};
    /* libxdp pins its programs: in a file system of this process, they end with it. */
    if (unshare(CLONE_NEWNS) != 0 || !world_open() ||
        !world_run(
            "mount --make-rprivate / && mount -t bpf none /sys/fs/bpf && ip link delete e0 && "
            "ip link add e0 numrxqueues 4 numtxqueues 4 type veth peer name e1 numrxqueues 4 "
            "numtxqueues 4 netns /proc/%d/fd/%d && ip link set e0 up",
            (int)getpid(), world_peer))
        return NIC_SKIP;
    world_enter(world_peer);
    const bool is_up = world_run("ip address add 10.77.0.250/24 dev e1 && ip link set e1 up");
    world_enter(world_ours);
    if (!is_up || torc_dpdk_eal_start(&eal, nic_error, sizeof nic_error) != 0)
        return 1;
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    torc_dpdk_eal_stop();
    return has_driver ? failed : NIC_SKIP;
}
