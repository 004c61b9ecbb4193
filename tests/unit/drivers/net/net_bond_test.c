/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The monitors of several nodes on two switches, round by round. Port 0 of each node is on switch
 * 0, and port 1 on switch 1. Both switches have an uplink to a third, which has a gateway or a
 * client.
 */
#include "drivers/net/ether/bond_monitor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/prng.h"
#include "tests/harness/group.h"

#define NODES_MAX 30u
#define OUTSIDER  100u /* its address; node i has i + 1 */
#define SECOND    (1000000000u / BOND_ROUND_NS)

enum outsider { NOBODY, CLIENT, GATEWAY };

static struct {
    struct bond_monitor node[NODES_MAX];
    unsigned active[NODES_MAX];
    bool is_down[NODES_MAX], hangs[2], lacks_uplink[2];
    enum outsider outsider;
    unsigned nodes, loss_percent, failovers, probes;
    struct prng prng;
} net;

static bool reaches_core(unsigned side)
{
    return !net.hangs[side] && !net.lacks_uplink[side];
}

static void probe(struct bond_monitor *from, unsigned port, uint32_t ip)
{
    net.probes++;
    if (net.hangs[port] || prng_next(&net.prng) % 100 < net.loss_percent)
        return;
    if (ip == OUTSIDER && net.outsider != NOBODY && reaches_core(port))
        bond_monitor_answered(from, port, ip, false);
    for (unsigned side = 0; side < 2 && ip <= net.nodes && !net.is_down[ip - 1]; side++)
        if (side == port || (reaches_core(0) && reaches_core(1)))
            bond_monitor_answered(from, port, ip, side != net.active[ip - 1]);
}

/* All nodes decide at the same moment, which is when they could miss each other. */
static void run(unsigned rounds)
{
    for (; rounds > 0; rounds--) {
        for (unsigned i = 0; i < net.nodes; i++) {
            uint32_t ask[BOND_PORTS];
            bond_monitor_round(&net.node[i], net.active[i], ask);
            for (unsigned port = 0; port < 2; port++)
                for (uint32_t rest = ask[port]; rest != 0; rest &= rest - 1)
                    probe(&net.node[i], port, net.node[i].ip[__builtin_ctz(rest)]);
        }
        for (unsigned i = 0; i < net.nodes; i++) {
            net.failovers += net.active[i] != net.node[i].verdict.port;
            net.active[i] = net.node[i].verdict.port;
        }
    }
}

static void start(unsigned nodes, enum outsider outsider)
{
    memset(&net, 0, sizeof net);
    net.nodes = nodes;
    net.outsider = outsider;
    net.prng = (struct prng){1};
    for (unsigned i = 0; i < nodes; i++) {
        net.node[i].own_ip = i + 1;
        bond_monitor_set_gateway(&net.node[i], outsider == GATEWAY ? OUTSIDER : 0);
        for (unsigned peer = 0; peer < nodes; peer++)
            if (peer != i)
                bond_monitor_add_peer(&net.node[i], peer + 1);
        if (outsider == CLIENT)
            bond_monitor_heard(&net.node[i], OUTSIDER);
    }
}

static void expect_all(unsigned active, uint32_t cut_off)
{
    for (unsigned i = 0; i < net.nodes; i++) {
        assert_int_equal(net.active[i], active);
        assert_int_equal(net.node[i].verdict.cut_off & 3, cut_off);
    }
}

static void fail_at_each_moment(unsigned nodes, enum outsider outsider, bool *fault)
{
    for (unsigned rounds = 0; rounds < 6 * SECOND; rounds += rounds < 10 || rounds > 100 ? 1 : 13) {
        start(nodes, outsider);
        run(rounds);
        *fault = true;
        run(SECOND * 3 / 4);
        expect_all(1, 1);
    }
    *fault = false;
    run(SECOND);
    expect_all(1, 0);
    assert_int_equal(net.failovers, nodes);
}

static void a_hung_switch_is_left_within_a_second(void **state)
{
    (void)state;
    fail_at_each_moment(2, NOBODY, &net.hangs[0]);
    fail_at_each_moment(NODES_MAX, NOBODY, &net.hangs[0]);
    fail_at_each_moment(1, CLIENT, &net.hangs[0]);
}

static void so_is_a_switch_without_its_uplink(void **state)
{
    (void)state;
    fail_at_each_moment(3, CLIENT, &net.lacks_uplink[0]);
    fail_at_each_moment(10, GATEWAY, &net.lacks_uplink[0]);
}

static void a_lost_spare_is_only_reported(void **state)
{
    (void)state;
    start(3, NOBODY);
    run(SECOND);
    net.hangs[1] = true;
    run(SECOND);
    expect_all(0, 2);
    assert_int_equal(net.failovers, 0);
}

static void nodes_on_separated_switches_gather_on_one(void **state)
{
    (void)state;
    for (unsigned nodes = 2; nodes <= 5; nodes++)
        for (unsigned sides = 0; sides < 1u << nodes; sides++) {
            start(nodes, NOBODY);
            for (unsigned i = 0; i < nodes; i++)
                net.active[i] = sides >> i & 1;
            run(SECOND);
            assert_int_equal(net.failovers, 0);
            net.lacks_uplink[0] = true;
            run(SECOND);
            expect_all(net.active[0], 0);
            run(SECOND);
            assert_in_range(net.failovers, 0, nodes / 2);
        }
}

static void dead_neighbours_and_lost_probes_change_nothing(void **state)
{
    (void)state;
    start(3, CLIENT);
    net.loss_percent = 5;
    run(100 * SECOND);
    net.is_down[1] = net.is_down[2] = true;
    net.outsider = NOBODY;
    run(10 * SECOND);
    expect_all(0, 0);
    assert_int_equal(net.failovers, 0);
    assert_int_equal(net.node[0].alive, 0);
}

static void clients_that_have_gone_make_room_for_others(void **state)
{
    (void)state;
    start(1, NOBODY);
    for (uint32_t ip = OUTSIDER + 1; ip < OUTSIDER + 500; ip++)
        bond_monitor_heard(&net.node[0], ip);
    run(SECOND);
    net.outsider = CLIENT;
    net.lacks_uplink[0] = true;
    bond_monitor_heard(&net.node[0], OUTSIDER);
    run(SECOND);
    expect_all(1, 1);
}

static void a_port_sends_few_probes_at_any_size(void **state)
{
    (void)state;
    start(NODES_MAX, GATEWAY);
    run(20 * SECOND);
    assert_in_range(net.probes / (20 * 2 * NODES_MAX), 10, 13);
}

TEST_GROUP(net_bond)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hung_switch_is_left_within_a_second),
        cmocka_unit_test(so_is_a_switch_without_its_uplink),
        cmocka_unit_test(a_lost_spare_is_only_reported),
        cmocka_unit_test(nodes_on_separated_switches_gather_on_one),
        cmocka_unit_test(dead_neighbours_and_lost_probes_change_nothing),
        cmocka_unit_test(clients_that_have_gone_make_room_for_others),
        cmocka_unit_test(a_port_sends_few_probes_at_any_size),
    };
    return GROUP_RUN(tests);
}
