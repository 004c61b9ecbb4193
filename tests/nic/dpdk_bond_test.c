/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Two of DPDK's bonds with LACP, joined by two veths. Each is the other's switch.
 */
#include "dpdk_world.h"

#include <rte_version.h>

#if RTE_VERSION >= RTE_VERSION_NUM(23, 11, 0, 0)
#define MEMBER ",member=net_af_packet"
#else
#define MEMBER ",slave=net_af_packet"
#endif
#define FIRST_IP    0x0a4d0001u
#define PATIENCE_NS (60 * NIC_SECOND_NS)

static struct nic_port bond[2];

static void open_bond(unsigned i, const char *device)
{
    const struct torc_dpdk_config config = {.device = device,
        .ip = FIRST_IP + i,
        .prefix = 24,
        .base_port = NIC_PORT,
        .ports = 1,
        .descriptors = 128};
    nic_open(&bond[i], &config);
}

/* Runs the bonds for 20 ms, sending nothing, until the link of the first one is in this state. */
static void await_link(enum torc_link_state wanted)
{
    const uint64_t end_ns = nic_now() + PATIENCE_NS;
    do {
        assert_true(nic_now() < end_ns);
        nic_receive(&bond[0], 0);
        if (bond[1].net != NULL)
            nic_receive(&bond[1], 0);
        usleep(20000);
    } while (bond[0].net->ops->link(bond[0].net) != wanted);
}

static void await_datagram(unsigned from)
{
    const uint64_t end_ns = nic_now() + PATIENCE_NS;
    do {
        assert_true(nic_now() < end_ns);
        nic_send(&bond[from], 0, (struct torc_addr){FIRST_IP + 1 - from, NIC_PORT}, "bond", 4);
        usleep(20000);
        nic_receive(&bond[from], 0);
    } while (nic_receive(&bond[1 - from], 0) == 0);
    assert_memory_equal(bond[1 - from].last, "bond", 4);
}

static void an_idle_bond_comes_up_once_its_partner_agrees(void **state)
{
    (void)state;
    open_bond(0, "net_bonding0,mode=4,mac=02:00:00:00:00:0a" MEMBER "0" MEMBER "1");
    await_link(TORC_LINK_DOWN);
    open_bond(1, "net_bonding1,mode=4,mac=02:00:00:00:00:0b" MEMBER "2" MEMBER "3");
    await_link(TORC_LINK_UP);
    await_datagram(0);
    await_datagram(1);
    nic_close(&bond[0]);
    nic_close(&bond[1]);
}

static void a_missing_member_is_named(void **state)
{
    (void)state;
    struct torc_net *net;
    const struct torc_dpdk_config config = {
        .device = "net_bonding2,mode=4" MEMBER "0" MEMBER "9", .ip = FIRST_IP, .ports = 1};
    assert_int_equal(torc_dpdk_open(&config, &net, nic_error, sizeof nic_error), -TORC_ENODEV);
    assert_non_null(strstr(nic_error, "net_af_packet9: DPDK has no such port"));
}

int main(void)
{
    const char *const members[] = {"--vdev=net_af_packet0,iface=a0",
        "--vdev=net_af_packet1,iface=a1", "--vdev=net_af_packet2,iface=b0",
        "--vdev=net_af_packet3,iface=b1", NULL};
    const struct torc_dpdk_eal_config eal = {
        .memory_mib = 128, .log_level = "critical", .extra = members};
    if (!world_open())
        return NIC_SKIP;
    if (!world_run("for i in 0 1; do ip link add a$i up type veth peer name b$i && ip link set b$i "
                   "up; done") ||
        torc_dpdk_eal_start(&eal, nic_error, sizeof nic_error) != 0) {
        fprintf(stderr, "%s\n", nic_error);
        return 1;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_member_is_named),
        cmocka_unit_test(an_idle_bond_comes_up_once_its_partner_agrees),
    };
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    torc_dpdk_eal_stop();
    return failed;
}
