/* SPDX-License-Identifier: BSD-3-Clause
 *
 * examples/region.h under the order book: a snapshot and a delta, each read while orders go on.
 */
#include <stdlib.h>

#include "engine/base/prng.h"
#include "tests/harness/group.h"

#define REGION_BYTES (3u << 19)
#include "examples/region.h"

#define BOOK_WRITE(book, field)                                                                    \
    ((__typeof__(&(book)->field))region_touch(book, &(book)->field, sizeof((book)->field)))
#include "examples/order_book.h"

enum { SOURCE, JOINER };

static struct torc_service *service;
static struct torc_command command;

static void trade(unsigned orders)
{
    static struct prng prng = {1};
    for (; orders > 0; orders--) {
        const uint32_t bits = (uint32_t)prng_next(&prng);
        const struct book_order order = {
            bits & 1, bits >> 16, 1 + bits % 97, (bits >> 1) % BOOK_PRICES};
        command.sequence++;
        (void)book_apply(region_begin(service, SOURCE, &command), &order);
    }
}

static uint64_t digest_and_thaw(uint32_t vnode)
{
    uint64_t sum = 0;
    for (struct torc_cursor at = {0}; region_digest(service, vnode, &at, &sum) == 0;)
        continue;
    assert_true(region_thaw(service, vnode, 1));
    return sum;
}

/* Returns the bytes that were sent. */
static size_t copy_since(uint64_t since)
{
    static uint8_t frozen[REGION_BYTES], records[8 * TORC_FROZEN_BYTES_MIN];
    const uint64_t sequence = command.sequence;
    size_t bytes = 0;
    memcpy(frozen, region_of(service, SOURCE), sizeof frozen);
    assert_int_equal(region_freeze(service, SOURCE, sequence), 0);
    assert_int_equal(region_since(service, SOURCE, since), 0);
    for (struct torc_frozen_piece piece = {0}; !piece.ended; bytes += piece.bytes) {
        const struct torc_cursor from = piece.next;
        trade(2);
        assert_int_equal(region_read(service, SOURCE, &from, records, sizeof records, &piece), 0);
        assert_int_equal(region_restore(service, JOINER, sequence, records, piece.bytes), 0);
    }
    assert_true(memcmp(frozen, region_of(service, JOINER), sizeof frozen) == 0);
    assert_int_equal(region_freeze(service, JOINER, sequence), 0);
    assert_int_equal(digest_and_thaw(SOURCE), digest_and_thaw(JOINER));
    return bytes;
}

static void a_joiner_gets_the_frozen_state(void **state)
{
    const struct torc_service_config config = {.vnodes = 2};
    void *memory = aligned_alloc(64, region_bytes(&config));
    (void)state;
    assert_non_null(memory);
    service = region_create(memset(memory, 0, region_bytes(&config)), &config);
    trade(10000);
    const size_t whole = copy_since(0);
    assert_in_range(copy_since(10000), 1, whole / 4);
    free(memory);
}

TEST_GROUP(region)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_joiner_gets_the_frozen_state)};
    return GROUP_RUN(tests);
}
