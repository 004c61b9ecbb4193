/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Loans of memory to a partition that keeps headroom for the consumers of a stream (rule C11).
 */
#include "engine/replication/memory/headroom.h"
#include "engine/store/kv/kv.h"
#include "tests/cluster/restore_fixture.h"
#include "tests/harness/hand.h"

#define SHARE      8192u /* blocks of each of the two partitions, before any loan */
#define KEY_BLOCKS 200u
#define KEYS       30u

_Static_assert(KEY_BLOCKS < SHARE / HEADROOM_SHARE, "one key is smaller than the headroom");

static const struct world_config small = {.nodes = 1,
    .partitions = 2,
    .spare = 1,
    .class.kv_blocks = SHARE,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};

/* The first partition takes all memory that the keys of the second one leave. Its producers fill it
 * up to the headroom, and its consumers fill that. Returns the number of the consumers' records. */
static uint32_t fill_all(const char *stream)
{
    char key[16];
    uint32_t records = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        hand_key(world, 1, i, key);
        put(key, (size_t)KEY_BLOCKS * KV_BLOCK_BYTES);
    }
    assert_int_equal(add_entry(stream), TORC_STATUS_OK);
    assert_int_equal(add_record(stream, records++), TORC_STATUS_OK);
    while (add_entry(stream) == TORC_STATUS_OK)
        ;
    assert_int_equal(add_entry(stream), TORC_STATUS_FULL);
    world_run(world, 1500 * MS); /* the head forgets what the producers needed */
    while (add_record(stream, records) == TORC_STATUS_OK)
        records++;
    assert_int_equal(add_record(stream, records), TORC_STATUS_FULL);
    assert_true(records > 100 && ring_quota(world_ring(world), 0) > SHARE);
    return records;
}

/* A consumer may use the headroom, so it must not wait for a loan that would refill it, too. */
static void a_consumer_borrows_less_than_the_headroom(void **state)
{
    (void)state;
    char stream[16], key[16];
    assert_int_equal(begin_with(&small), 0);
    hand_key(world, 0, 0, stream);
    const uint32_t records = fill_all(stream);
    hand_key(world, 1, 0, key);
    MUST(key, TORC_DO_DELETE);
    world_run(world, 500 * MS); /* the leader still knows what the last record lacked */
    assert_int_equal(add_record(stream, records), TORC_STATUS_OK);
    assert_int_equal(add_entry(stream), TORC_STATUS_FULL);
    end(NULL);
}

TEST_GROUP(headroom)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_consumer_borrows_less_than_the_headroom),
    };
    return GROUP_RUN(tests);
}
