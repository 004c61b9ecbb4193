/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Handles of IPv6 addresses: their texts, and the book that finds them.
 */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/base/address_book.h"
#include "tests/harness/group.h"

#define S 1000000000ull

static struct ipv6 numbered(uint8_t net, uint32_t number)
{
    struct ipv6 ipv6 = {.byte = {0xfd, net}};
    memcpy(&ipv6.byte[12], &number, sizeof number);
    return ipv6;
}

static bool finds(struct torc_addr address, const struct ipv6 *expected)
{
    struct ipv6 found;
    return address_book_find(address, &found) && ipv6_equals(&found, expected);
}

static void texts_are_those_of_inet_ntop(void **state)
{
    (void)state;
    for (unsigned zeros = 0; zeros < 256; zeros++) {
        struct ipv6 ipv6 = {0};
        char expected[INET6_ADDRSTRLEN];
        for (size_t group = 0; group < 8; group++) {
            const uint16_t value =
                htons((zeros >> group & 1) != 0 ? 0 : (uint16_t)(0xa0f3 >> 2 * group));
            memcpy(&ipv6.byte[2 * group], &value, sizeof value);
        }
        const struct torc_addr address = {.ip = ipv6_handle(&ipv6)};
        address_book_add(address, &ipv6);
        assert_non_null(inet_ntop(AF_INET6, &ipv6, expected, sizeof expected));
        if (strchr(expected, '.') == NULL) /* the obsolete form of IPv4 addresses */
            assert_string_equal(address_text(address).text, expected);
    }
    const struct ipv6 loopback = {.byte[15] = 1};
    assert_int_equal(ipv6_handle(&loopback), 0xe744030a); /* handles are stored */
    address_book_add((struct torc_addr){ipv6_handle(&loopback), 7400}, &loopback);
    assert_string_equal(
        address_text((struct torc_addr){ipv6_handle(&loopback), 7400}).text, "[::1]:7400");
    assert_string_equal(address_text((struct torc_addr){0x0a000001, 7400}).text, "10.0.0.1:7400");
    assert_string_equal(address_text((struct torc_addr){3, 7400}).text, "none");
}

static void ten_times_too_many_senders_displace_no_member(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < TORC_NODES_MAX; i++) {
        const struct ipv6 member = numbered(1, i);
        address_book_add((struct torc_addr){ipv6_handle(&member), 7400}, &member);
    }
    for (uint32_t i = 0; i < 655360; i++) {
        const struct ipv6 client = numbered(2, i);
        const uint16_t port = (uint16_t)(32768 + i % 28000);
        const uint32_t ip = address_book_add_sender(&client, port, i / 10000 * S);
        assert_true(finds((struct torc_addr){ip, port}, &client));
    }
    for (uint32_t i = 0; i < TORC_NODES_MAX; i++) {
        const struct ipv6 member = numbered(1, i);
        assert_true(finds((struct torc_addr){ipv6_handle(&member), 7463}, &member));
    }
}

/* Finds two addresses with one handle. */
static void collide(struct ipv6 *one, struct ipv6 *other)
{
    enum { SLOTS = 1 << 18 };
    uint32_t *seen = calloc(SLOTS, sizeof *seen);
    assert_non_null(seen);
    for (uint32_t i = 1;; i++) {
        *one = numbered(3, i);
        uint32_t *slot = &seen[ipv6_handle(one) % SLOTS];
        *other = numbered(3, *slot);
        if (ipv6_handle(one) == ipv6_handle(other))
            break;
        *slot = i;
    }
    free(seen);
}

static void a_sender_never_gets_the_packets_of_another(void **state)
{
    (void)state;
    struct ipv6 one, other;
    collide(&one, &other);
    const uint32_t ip = ipv6_handle(&one);
    assert_int_equal(address_book_add_sender(&one, 5000, 100 * S), ip);
    const uint32_t alias = address_book_add_sender(&other, 5000, 101 * S);
    assert_true(ip_is_handle(alias) && alias != ip);
    assert_int_equal(address_book_add_sender(&other, 5001, 101 * S), ip);
    assert_true(finds((struct torc_addr){ip, 5000}, &one));
    assert_true(finds((struct torc_addr){ip, 5001}, &other));
    assert_int_equal(address_book_add_sender(&other, 5000, 200 * S), alias);
    assert_true(finds((struct torc_addr){alias, 5000}, &other));

    address_book_add((struct torc_addr){ip, 7400}, &one);
    assert_int_equal(address_book_add_sender(&other, 7401, 900 * S), alias);
    assert_true(finds((struct torc_addr){alias, 7401}, &other));
    assert_true(finds((struct torc_addr){ip, 7401}, &one));
    assert_true(finds((struct torc_addr){ip, 5001}, &other));
}

TEST_GROUP(base_address)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_are_those_of_inet_ntop),
        cmocka_unit_test(ten_times_too_many_senders_displace_no_member),
        cmocka_unit_test(a_sender_never_gets_the_packets_of_another),
    };
    return GROUP_RUN(tests);
}
