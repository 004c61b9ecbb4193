/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the socket driver sends as one train, a DPDK port on a veth must cut into the same packets.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "drivers/net/socket/socket_train.h"
#include "drivers/net/train.h"
#include "engine/base/prng.h"
#include "engine/wire/messages.h"
#include "tests/harness/group.h"

#define SIGNED_MIN (WIRE_PACKET_MIN + WIRE_AUTH_BYTES)

static struct train train;

/* `bytes` includes the signature. All that follows the header looks like the start of a packet,
 * except for the count with which a signature begins. */
static void write_packet(uint8_t *data, uint32_t bytes, bool is_signed)
{
    const struct wire_packet header = {
        .magic = WIRE_MAGIC, .length = (uint16_t)(bytes - (is_signed ? WIRE_AUTH_BYTES : 0))};
    const uint64_t count = 7;
    for (uint32_t at = 0; at < bytes; at += sizeof header.magic)
        memcpy(data + at, &header.magic, sizeof header.magic);
    memcpy(data + offsetof(struct wire_packet, length), &header.length, sizeof header.length);
    if (is_signed)
        memcpy(data + header.length, &count, sizeof count);
}

static uint32_t cut(uint32_t bytes, struct torc_rx *rx, uint32_t max)
{
    train.next = train.data;
    train.left = bytes;
    return train_take(&train, rx, max);
}

static void one_packet_is_no_train(void **state)
{
    (void)state;
    for (uint32_t bytes = WIRE_PACKET_MIN; bytes <= WIRE_PACKET_BYTES; bytes += 8) {
        write_packet(train.data, bytes, false);
        assert_false(train_is(train.data, bytes));
        write_packet(train.data, bytes, bytes >= SIGNED_MIN);
        assert_false(train_is(train.data, bytes));
    }
}

/* While a cluster begins to sign, one train has packets of both forms. */
static void a_train_is_cut_where_the_kernel_would(void **state)
{
    (void)state;
    struct prng prng = {1};
    for (uint32_t each = WIRE_PACKET_MIN; each <= WIRE_PACKET_BYTES; each += 8) {
        struct torc_tx tx[SOCKET_TRAIN_PACKETS] = {0};
        struct torc_rx rx[SOCKET_TRAIN_PACKETS];
        const uint32_t packets = 2 + (uint32_t)prng_below(&prng, SOCKET_TRAIN_PACKETS - 1);
        const uint32_t last =
            each - 8 * (uint32_t)prng_below(&prng, (each - WIRE_PACKET_MIN) / 8 + 1);
        uint32_t bytes = 0;
        for (uint32_t i = 0; i < packets; bytes += tx[i++].bytes) {
            tx[i] = (struct torc_tx){
                .data = train.data + bytes, .bytes = i + 1 < packets ? each : last};
            write_packet(
                tx[i].data, tx[i].bytes, tx[i].bytes >= SIGNED_MIN && prng_below(&prng, 2));
        }
        assert_int_equal(train_length(tx, packets), packets);
        assert_true(train_is(train.data, bytes));
        assert_int_equal(cut(bytes, rx, 1), 1);
        assert_int_equal(train_take(&train, rx + 1, SOCKET_TRAIN_PACKETS - 1), packets - 1);
        assert_false(train_is_busy(&train));
        for (uint32_t i = 0; i < packets; i++) {
            assert_ptr_equal(rx[i].data, tx[i].data);
            assert_int_equal(rx[i].bytes, tx[i].bytes);
        }
    }
}

static void a_train_that_ends_early_gives_nothing_beyond_its_end(void **state)
{
    (void)state;
    struct torc_rx rx[4];
    write_packet(train.data, 104, true);
    write_packet(train.data + 104, 104, true);
    for (uint32_t bytes = 1; bytes < 208; bytes++) {
        const uint32_t packets = cut(bytes, rx, 4);
        assert_in_range(packets, bytes >= 104, 2);
        assert_false(train_is_busy(&train));
        for (uint32_t i = 0; i < packets; i++)
            assert_true(rx[i].data + rx[i].bytes <= train.data + bytes);
    }
}

TEST_GROUP(net_train)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_packet_is_no_train),
        cmocka_unit_test(a_train_is_cut_where_the_kernel_would),
        cmocka_unit_test(a_train_that_ends_early_gives_nothing_beyond_its_end),
    };
    return GROUP_RUN(tests);
}
