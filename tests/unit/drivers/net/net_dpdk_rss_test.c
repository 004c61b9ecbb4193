/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The fitted RSS key and table, against the Toeplitz hash as Microsoft specifies it.
 */
#include "drivers/net/dpdk/dpdk_rss.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "drivers/net/ether/frame.h"
#include "tests/harness/group.h"

static uint32_t toeplitz(const uint8_t *key, struct torc_addr from, struct torc_addr to)
{
    uint8_t input[12];
    uint32_t hash = 0, window = frame_load32(key);
    frame_store32(input, from.ip);
    frame_store32(input + 4, to.ip);
    frame_store16(input + 8, from.port);
    frame_store16(input + 10, to.port);
    for (unsigned i = 0; i < 8 * sizeof input; i++) {
        hash ^= input[i / 8] << i % 8 & 0x80 ? window : 0;
        window = window << 1 | (key[4 + i / 8] >> (7 - i % 8) & 1);
    }
    return hash;
}

static void the_hash_of_this_test_is_that_of_the_specification(void **state)
{
    (void)state;
    static const uint8_t key[] = {0x6d, 0x5a, 0x56, 0xda, 0x25, 0x5b, 0x0e, 0xc2, 0x41, 0x67, 0x25,
        0x3d, 0x43, 0xa3, 0x8f, 0xb0};
    assert_int_equal(toeplitz(key, (struct torc_addr){.ip = 0x420995bb, .port = 2794},
                         (struct torc_addr){.ip = 0xa18e6450, .port = 1766}),
        0x51ccc178);
}

static void check_all_ports(const struct dpdk_rss *rss)
{
    uint8_t key[DPDK_RSS_KEY_MIN];
    uint64_t read = 0;
    dpdk_rss_key(rss, key, sizeof key);
    for (uint16_t i = 0; i < rss->ports; i++) {
        const struct torc_addr from = {
            .ip = 0x9e3779b9u * (i + 1u), .port = (uint16_t) ~(i * 977u)};
        const struct torc_addr to = {.ip = ~from.ip >> 1, .port = (uint16_t)(rss->base_port + i)};
        const uint32_t hash = toeplitz(key, from, to);
        const uint16_t queue = dpdk_rss_queue(rss, i % rss->queues);
        assert_true(hash < 64); /* the smallest table of a card */
        assert_int_equal(dpdk_rss_entry(rss, hash), queue);
        if (!dpdk_rss_needs_table(rss))
            assert_int_equal(hash % rss->queues, queue);
        read |= 1ull << queue;
    }
    assert_int_equal(read, UINT64_MAX >> (64 - rss->queues)); /* each receive queue has a reader */
    for (uint32_t i = 0; i < 128; i++)
        assert_true(dpdk_rss_entry(rss, i) < rss->queues);
}

static void each_port_reaches_its_queue_from_any_sender(void **state)
{
    (void)state;
    static const uint16_t bases[] = {7400, 7423, 65536 - TORC_WORKERS_MAX};
    for (size_t i = 0; i < sizeof bases / sizeof *bases; i++)
        for (uint16_t ports = 2; ports <= TORC_WORKERS_MAX; ports++)
            for (uint16_t queues = 2; queues <= ports; queues += queues < 9 ? 1 : 11)
                check_all_ports(&(struct dpdk_rss){bases[i], ports, queues});
}

TEST_GROUP(net_dpdk_rss)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_hash_of_this_test_is_that_of_the_specification),
        cmocka_unit_test(each_port_reaches_its_queue_from_any_sender),
    };
    return GROUP_RUN(tests);
}
