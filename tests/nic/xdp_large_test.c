/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The driver xdp on cards with many queues, and its reports of fallbacks. Needs root.
 *
 * A veth has no flow rules, so this file replaces ioctl, and keeps a table of rules as
 * linux/ethtool.h describes it. Packets ignore that table.
 */
#include "tests/nic/xdp_world.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include <torc/error.h>

#include "drivers/net/xdp/xdp_net.h"

#define TABLE 12u

static struct {
    const char *driver; /* NULL: the veth answers */
    bool is_on, chooses_locations;
    struct ethtool_rx_flow_spec rule[TABLE]; /* flow_type 0: free */
} card;

static uint32_t rules_in_use(uint32_t *location)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < TABLE; i++) {
        if (card.rule[i].flow_type != 0 && location != NULL)
            location[count] = i;
        count += card.rule[i].flow_type != 0;
    }
    return count;
}

static int rule_insert(struct ethtool_rx_flow_spec *rule)
{
    assert_true(card.chooses_locations == (rule->location == RX_CLS_LOC_ANY));
    for (uint32_t i = 0; i < TABLE && card.chooses_locations; i++)
        if (card.rule[i].flow_type == 0)
            rule->location = i;
    if (rule->location >= TABLE)
        return -1;
    card.rule[rule->location] = *rule;
    return 0;
}

int ioctl(int fd, unsigned long request, ...)
{
    va_list arguments;
    va_start(arguments, request);
    struct ifreq *interface = va_arg(arguments, struct ifreq *);
    va_end(arguments);
    void *command = request == SIOCETHTOOL && card.driver != NULL ? interface->ifr_data : NULL;
    struct ethtool_rxnfc *rules = command;
    switch (command != NULL ? *(uint32_t *)command : 0) {
    case ETHTOOL_GDRVINFO:
        snprintf(((struct ethtool_drvinfo *)command)->driver, 32, "%s", card.driver);
        return 0;
    case ETHTOOL_GFLAGS:
        ((struct ethtool_value *)command)->data = card.is_on ? ETH_FLAG_NTUPLE : 0;
        return 0;
    case ETHTOOL_GRXCLSRLCNT:
        rules->data = card.chooses_locations ? TABLE | RX_CLS_LOC_SPECIAL : 0;
        rules->rule_cnt = rules_in_use(NULL);
        return 0;
    case ETHTOOL_GRXCLSRLALL:
        rules->data = TABLE;
        rules->rule_cnt = rules_in_use(rules->rule_locs);
        return 0;
    case ETHTOOL_GRXCLSRULE:
        rules->fs = card.rule[rules->fs.location];
        return 0;
    case ETHTOOL_SRXCLSRLINS:
        return rule_insert(&rules->fs);
    case ETHTOOL_SRXCLSRLDEL:
        card.rule[rules->fs.location].flow_type = 0;
        return 0;
    default:
        return (int)syscall(SYS_ioctl, fd, request, interface);
    }
}

static int card_destroy(void **state)
{
    world_destroy(state);
    memset(&card, 0, sizeof card);
    return 0;
}

static void card_create(unsigned queues)
{
    world_create(queues);
    card.driver = "ice";
    card.is_on = true;
}

static void node_open(uint32_t workers, uint32_t first_queue)
{
    struct torc_xdp_config config = driver_config(workers);
    config.is_node = true;
    config.first_queue = first_queue;
    driver_open(config);
}

static unsigned open_sockets(void)
{
    unsigned count = 0;
    for (int fd = 0, family; fd < 1024; fd++) {
        socklen_t bytes = sizeof family;
        count += getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &bytes) == 0 && family == AF_XDP;
    }
    return count;
}

static bool advises(const char *words)
{
    char text[256];
    while (torc_xdp_advice(world.net, text, sizeof text))
        if (strstr(text, words) != NULL)
            return true;
    return false;
}

static bool has_fault(const char *words)
{
    const char *fault = torc_xdp_fault(world.net);
    return fault != NULL && strstr(fault, words) != NULL;
}

static void flow_rules_give_each_worker_one_queue(void **state)
{
    (void)state;
    card_create(64);
    for (uint32_t first = 0; first <= 60; first += 60) {
        card.chooses_locations = first != 0;
        node_open(3, first);
        assert_true(world.net->steers);
        assert_int_equal(open_sockets(), 3);
        assert_int_equal(rules_in_use(NULL), 3);
        for (uint32_t i = 0; i < 3; i++) {
            const struct ethtool_rx_flow_spec *rule = &card.rule[TABLE - 1 - i];
            assert_int_equal(ntohl(rule->h_u.udp_ip4_spec.ip4dst), OUR_IP);
            assert_int_equal(ntohs(rule->h_u.udp_ip4_spec.pdst), FIRST_PORT + i);
            assert_int_equal(rule->ring_cookie, first + i);
        }
        struct torc_net *second;
        const struct torc_xdp_config same = driver_config(3);
        assert_int_equal(
            torc_xdp_open(&same, &second, world.error, sizeof world.error), -TORC_EINUSE);
        assert_int_equal(rules_in_use(NULL), 3);
        const struct ethtool_rx_flow_spec left = card.rule[TABLE - 1];
        driver_close();
        assert_int_equal(rules_in_use(NULL), 0);
        card.rule[0] = left; /* as after a kill */
    }
}

static struct ethtool_rx_flow_spec operator_rule(uint16_t port, uint32_t queue)
{
    return (struct ethtool_rx_flow_spec){.flow_type = UDP_V4_FLOW,
        .h_u.udp_ip4_spec.pdst = htons(port),
        .m_u.udp_ip4_spec.pdst = UINT16_MAX,
        .ring_cookie = queue};
}

static void an_operator_s_rules_stay(void **state)
{
    (void)state;
    card_create(2);
    card.rule[TABLE - 1] = operator_rule(FIRST_PORT + 1, 1);
    node_open(2, 0);
    assert_int_equal(open_sockets(), 2);
    assert_int_equal(rules_in_use(NULL), 2);
    card.rule[TABLE - 1].ring_cookie = 0;
    node_open(2, 0);
    assert_true(advises("e0 has other flow rules"));
    assert_int_equal(open_sockets(), 4);
    assert_int_equal(rules_in_use(NULL), 1);
    for (uint16_t i = 1; i < TABLE; i++)
        card.rule[i] = operator_rule(i, 0);
    node_open(2, 0);
    assert_true(advises("e0 refuses a flow rule"));
    assert_int_equal(rules_in_use(NULL), TABLE - 1);
    card.is_on = false;
    node_open(1, 0);
    assert_true(advises("switched off"));
    assert_false(advises("switched off"));
    assert_int_equal(rules_in_use(NULL), TABLE - 1);
}

static void receive_many_flows(void)
{
    for (unsigned i = 0; i < 1000 / FLOWS + 1; i++) {
        send_from_many_ports(FIRST_PORT, 1);
        driver_expect(0, FLOWS, PACKET, 1);
    }
}

static void a_card_that_ignores_its_rules_is_reported(void **state)
{
    (void)state;
    card_create(4);
    node_open(1, 0);
    assert_null(torc_xdp_fault(world.net));
    receive_many_flows();
    assert_true(has_fault("queues that their worker does not read"));
    run(PEER, "ethtool -L e1 tx 1"); /* all packets now arrive where the rule says */
    const int local = kernel_socket(OURS, SOCK_DGRAM, OUR_IP, PEER_PORT);
    for (unsigned i = 0; i < 200; i++) /* these belong in the kernel */
        kernel_send(local, OUR_IP, FIRST_PORT, PACKET, 1);
    driver_expect(0, 200, PACKET, 1);
    receive_many_flows();
    assert_null(torc_xdp_fault(world.net));
    close(local);
}

static uint32_t receive_on_all(void)
{
    uint32_t count = 0;
    for (unsigned i = 0; i < world.net->queues; i++)
        count += driver_receive(i, PACKET, 1);
    return count;
}

static void without_rules_workers_divide_the_queues(void **state)
{
    static const struct {
        uint32_t workers, queues;
    } cases[] = {{3, 12}, {12, 3}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (i > 0)
            world_destroy(state);
        world_create(cases[i].queues);
        const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
        node_open(cases[i].workers, 0);
        assert_false(world.net->steers);
        assert_true(advises("pass packets on"));
        assert_int_equal(open_sockets(), 12);
        for (uint32_t port = 0, got = 0; port < cases[i].workers; port++, got = 0) {
            send_from_many_ports(FIRST_PORT + port, 1);
            WORK_UNTIL(got += receive_on_all(), got == FLOWS);
            UNTIL(goes_directly(port, PEER_IP, peer, PACKET));
        }
        assert_int_equal(torc_xdp_kernel_packets(world.net).received, 0);
        close(peer);
    }
}

static void frames_stay_within_their_bound(void **state)
{
    (void)state;
    uint64_t bytes = 0;
    world_create(16);
    run(OURS, "ip link set e0 mtu 3000");
    node_open(1, 0);
    for (unsigned i = 0; i < 16; i++)
        bytes += xdp_of(world.net)->channel[i].memory_bytes;
    assert_in_range(bytes, XDP_FRAMES_BYTES(1) / 2, XDP_FRAMES_BYTES(1));
    receive_many_flows();
}

static void a_lost_interface_is_reported(void **state)
{
    (void)state;
    world_create(1);
    node_open(1, 0);
    run(OURS, "ip link set e0 down && ip link set e0 up");
    assert_null(torc_xdp_fault(world.net));
    run(OURS, "ip link set e0 address 02:00:00:00:00:77");
    assert_true(has_fault("another MAC"));
    node_open(1, 0);
    run(OURS, "ip link delete e0 && ip link add e0 up type veth");
    assert_true(has_fault("was removed"));
}

/* A veth refuses a program if it has fewer queues than its peer. */
static void a_refused_program_is_reported_with_its_remedy(void **state)
{
    (void)state;
    struct torc_xdp_config config = driver_config(1);
    world_create(4);
    card.driver = "ena";
    run(OURS, "ethtool -L e0 rx 3 && ip link set e0 mtu 9001");
    driver_open(config);
    assert_true(has_fault("the mode is generic"));
    assert_true(advises("run: ethtool -L e0 rx 2 tx 2; ip link set dev e0 mtu 3498"));
    config.mode = TORC_XDP_GENERIC;
    config.polls = true;
    driver_open(config);
    assert_null(torc_xdp_fault(world.net));
    assert_true(advises("no busy polling"));
}

static void polling_queues_receive_and_send(void **state)
{
    (void)state;
    struct torc_xdp_config config = driver_config(3);
    world_create(2);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    config.polls = true;
    driver_open(config);
    for (uint8_t queue = 0; queue < 3; queue++) {
        send_from_many_ports(FIRST_PORT + queue, queue);
        driver_expect(queue, FLOWS, PACKET, queue);
        UNTIL(goes_directly(queue, PEER_IP, peer, PACKET));
    }
    close(peer);
}

#define CARD_TEST(name) cmocka_unit_test_teardown(name, card_destroy)

TEST_GROUP(xdp_large)
{
    const struct CMUnitTest tests[] = {
        CARD_TEST(flow_rules_give_each_worker_one_queue),
        CARD_TEST(an_operator_s_rules_stay),
        CARD_TEST(a_card_that_ignores_its_rules_is_reported),
        CARD_TEST(without_rules_workers_divide_the_queues),
        CARD_TEST(frames_stay_within_their_bound),
        CARD_TEST(a_lost_interface_is_reported),
        CARD_TEST(a_refused_program_is_reported_with_its_remedy),
        CARD_TEST(polling_queues_receive_and_send),
    };
    return world_is_possible() ? GROUP_RUN(tests) : 77;
}
