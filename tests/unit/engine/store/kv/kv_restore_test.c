/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Snapshots of the store at their edges: the longest values, full vnodes, places and records that
 * are wrong, dropping a vnode.
 */
#include "engine/base/prng.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/store/kv/kv_frozen_fixture.h"

static uint64_t hash_one(uint16_t bucket, const void *key, size_t bytes)
{
    (void)bucket;
    (void)key;
    return bytes != 0;
}

static uint64_t hash_number(uint16_t bucket, const void *key, size_t bytes)
{
    (void)bucket;
    uint64_t number = 0;
    memcpy(&number, key, bytes < 8 ? bytes : 8);
    return number * UINT64_C(0xD6E8FEB86659FD93);
}

static struct kv_fixture store_new(uint32_t vnodes, uint32_t blocks, uint32_t frozen_blocks)
{
    struct kv_fixture store = fixture_kv_frozen(vnodes, blocks, frozen_blocks);
    store.service->hash = hash_number;
    return store;
}

static struct torc_answer put(
    struct kv_fixture *store, uint32_t vnode, uint32_t key, uint32_t value_bytes)
{
    return fixture_write(store, vnode, KV_PUT, &key, sizeof key,
        store->service->hash(0, &key, sizeof key), value_bytes, 0);
}

static struct torc_answer get(struct kv_fixture *store, uint32_t vnode, uint32_t key)
{
    return fixture_get(store, vnode, &key, sizeof key, store->service->hash(0, &key, sizeof key), 0,
        TORC_VALUE_BYTES_MAX);
}

static void check_same(
    struct kv_fixture *a, uint32_t a_vnode, struct kv_fixture *b, uint32_t b_vnode)
{
    assert_true(kv_keys(a->kv, a_vnode) == kv_keys(b->kv, b_vnode));
    assert_true(kv_blocks_used(a->kv, a_vnode) == kv_blocks_used(b->kv, b_vnode));
    assert_true(fixture_digest(a, a_vnode) == fixture_digest(b, b_vnode));
}

static void the_longest_value_goes_in_parts_while_it_is_written_anew(void **state)
{
    (void)state;
    struct kv_fixture from = store_new(1, 20000, 20000);
    struct kv_fixture to = store_new(1, 20000, 0);
    assert_int_equal(put(&from, 0, 5, TORC_VALUE_BYTES_MAX).status, TORC_STATUS_OK);
    assert_int_equal(put(&from, 0, 6, 0).status, TORC_STATUS_OK);
    uint64_t digest = fixture_digest(&from, 0);
    assert_int_equal(fixture_freeze(&from, 0), 0);
    uint64_t sequence = from.sequence;
    struct torc_frozen_piece piece = {.next = fixture_start};
    uint8_t out[1300];
    uint32_t pieces = 0;
    for (; !piece.ended; pieces++) {
        struct torc_cursor at = piece.next;
        assert_int_equal(fixture_frozen_read(&from, 0, &at, out, sizeof out, &piece), 0);
        assert_int_equal(fixture_restore(&to, 0, sequence, out, piece.bytes), 0);
        assert_int_equal(fixture_frozen_done(&from, 0, &piece.next), 0);
        if (pieces == 100)
            put(&from, 0, 5, 500000);
        if (pieces == 101)
            assert_int_equal(fixture_restore_end(&to, 0), -TORC_EINVAL);
        if (pieces == 700)
            put(&from, 0, 5, 9);
    }
    assert_true(pieces > TORC_VALUE_BYTES_MAX / sizeof out);
    assert_int_equal(fixture_restore_end(&to, 0), 0);
    assert_true(fixture_digest(&to, 0) == digest);
    assert_true(get(&to, 0, 5).total == TORC_VALUE_BYTES_MAX);
    fixture_check_out(&to, 1, 0, TORC_VALUE_BYTES_MAX);
    fixture_thaw(&from, 0);
    assert_true(kv_blocks_kept(from.kv) == 0);
    fixture_kv_free(&from);
    fixture_kv_free(&to);
}

/* More items in a bucket than a look at it finds, with versions without gaps. */
static void keys_of_one_hash_and_neighbouring_versions_go_over_whole(void **state)
{
    (void)state;
    struct kv_fixture from = store_new(1, 300, 300);
    struct kv_fixture to = store_new(1, 300, 0);
    from.service->hash = hash_one;
    to.service->hash = hash_one;
    for (uint32_t bytes = 0; bytes < 60; bytes += 19) {
        for (uint32_t key = 0; key < 200; key++)
            assert_int_equal(put(&from, 0, key, bytes).status, TORC_STATUS_OK);
        assert_int_equal(fixture_freeze(&from, 0), 0);
        uint64_t sequence = from.sequence;
        uint64_t digest = fixture_digest(&from, 0);
        for (uint32_t key = 0; key < 300; key += 3)
            assert_int_equal(put(&from, 0, key, bytes).status, TORC_STATUS_OK);
        assert_int_equal(fixture_move(&from, 0, sequence, &to, 0), 0);
        assert_true(fixture_digest(&to, 0) == digest && kv_keys(to.kv, 0) == 200);
        fixture_thaw(&from, 0);
        fixture_clear(&to, 0, 7);
        fixture_clear(&from, 0, 1000);
    }
    fixture_kv_free(&from);
    fixture_kv_free(&to);
}

static void full_is_the_same_answer_after_a_restore(void **state)
{
    (void)state;
    struct kv_fixture from = store_new(1, 50, 0);
    struct kv_fixture to = store_new(1, 50, 0);
    for (uint32_t key = 0; key < 24; key++)
        put(&from, 0, key, 150); /* two blocks each */
    put(&from, 0, 24, 1);
    assert_int_equal(fixture_freeze(&from, 0), 0);
    assert_int_equal(fixture_move(&from, 0, from.sequence, &to, 0), 0);
    fixture_thaw(&from, 0);
    to.sequence = from.sequence;
    for (uint32_t key = 20; key < 28; key++) {
        struct torc_answer a = put(&from, 0, key, key * 7);
        struct torc_answer b = put(&to, 0, key, key * 7);
        assert_int_equal(a.status, b.status);
        assert_true(a.version == b.version);
    }
    assert_int_equal(put(&to, 0, 99, 100).status, TORC_STATUS_FULL);
    check_same(&from, 0, &to, 0);
    fixture_kv_free(&from);
    fixture_kv_free(&to);
}

static void what_is_beyond_the_quota_is_refused(void **state)
{
    (void)state;
    struct kv_fixture from = store_new(1, 50, 0);
    struct kv_fixture to = store_new(2, 49, 0);
    for (uint32_t key = 0; key < 50; key++)
        assert_int_equal(put(&from, 0, key, 10).status, TORC_STATUS_OK);
    assert_int_equal(fixture_freeze(&from, 0), 0);
    assert_int_equal(fixture_move(&from, 0, from.sequence, &to, 1), -TORC_ENOMEM);
    fixture_clear(&to, 1, 5);
    fixture_kv_free(&from);
    fixture_kv_free(&to);
}

static void some_vnodes_at_a_time_and_each_once(void **state)
{
    (void)state;
    const uint32_t last = TORC_FROZEN_MOST; /* of the vnodes: it finds no place */
    struct kv_fixture store = store_new(last + 1, 20, 40);
    for (uint32_t v = 0; v <= last; v++)
        for (uint32_t key = 0; key < 20; key++)
            put(&store, v, key, 10);
    for (uint32_t v = 0; v < last; v++) {
        assert_int_equal(fixture_freeze(&store, v), 0);
        assert_int_equal(fixture_freeze(&store, v), -TORC_EINUSE);
    }
    assert_int_equal(fixture_freeze(&store, last), -TORC_EAGAIN);
    for (uint32_t key = 0; key < 20; key++)
        put(&store, 0, key, 11);
    assert_false(store.service->ops->thaw(store.service, 0, 3));
    struct torc_frozen_piece piece;
    uint8_t out[TORC_FROZEN_BYTES_MIN];
    assert_int_equal(
        fixture_frozen_read(&store, 0, &fixture_start, out, sizeof out, &piece), -TORC_EINVAL);
    assert_int_equal(fixture_freeze(&store, 0), -TORC_EINUSE); /* not thawed to the end */
    fixture_thaw(&store, 0);
    assert_int_equal(fixture_freeze(&store, last), 0);
    fixture_thaw(&store, 0); /* it is not frozen */
    assert_int_equal(fixture_freeze(&store, 0), -TORC_EAGAIN);
    fixture_kv_free(&store);
}

static void a_snapshot_that_broke_says_so_until_it_is_thawed(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(2, 40, 5);
    struct torc_frozen_piece piece;
    uint8_t out[TORC_FROZEN_BYTES_MIN];
    for (uint32_t key = 0; key < 40; key++)
        put(&store, key % 2, key, 10);
    assert_int_equal(fixture_freeze(&store, 0), 0);
    assert_int_equal(fixture_freeze(&store, 1), 0);
    for (uint32_t key = 0; key < 12; key += 2)
        assert_int_equal(put(&store, 0, key, 11).status, TORC_STATUS_OK);
    for (int i = 0; i < 2; i++)
        assert_int_equal(
            fixture_frozen_read(&store, 0, &fixture_start, out, sizeof out, &piece), -TORC_ENOMEM);
    assert_int_equal(fixture_frozen_read(&store, 1, &fixture_start, out, sizeof out, &piece), 0);
    fixture_thaw(&store, 0);
    assert_true(kv_blocks_kept(store.kv) == 0);
    assert_int_equal(fixture_freeze(&store, 0), 0);
    assert_int_equal(fixture_frozen_read(&store, 0, &fixture_start, out, sizeof out, &piece), 0);
    fixture_clear(&store, 1, 2);
    assert_int_equal(
        fixture_frozen_read(&store, 1, &fixture_start, out, sizeof out, &piece), -TORC_ENOMEM);
    fixture_thaw(&store, 1);
    fixture_kv_free(&store);
}

static bool is_whole(struct kv_fixture *store, uint32_t vnode)
{
    struct torc_frozen_piece piece;
    uint8_t out[TORC_FROZEN_BYTES_MIN];
    int result = fixture_frozen_read(store, vnode, &fixture_start, out, sizeof out, &piece);
    assert_true(result == 0 || result == -TORC_ENOMEM);
    return result == 0;
}

static void freeze_anew(struct kv_fixture *store, uint32_t vnode)
{
    fixture_thaw(store, vnode);
    assert_int_equal(fixture_freeze(store, vnode), 0);
}

static void the_oldest_snapshot_never_breaks_whatever_the_other_needs(void **state)
{
    (void)state;
    enum { QUOTA = 60 };
    struct kv_fixture store = store_new(2, QUOTA, QUOTA);
    struct prng prng = {8};
    uint32_t broken = 0;
    for (uint32_t round = 0; round < 200; round++) {
        uint32_t oldest = round % 2;
        fixture_thaw(&store, 1 - oldest);
        freeze_anew(&store, oldest);
        freeze_anew(&store, 1 - oldest);
        for (uint32_t i = 0; i < 20 * round; i++) {
            put(&store, prng_below(&prng, 2), prng_below(&prng, QUOTA), i % 50);
            if (is_whole(&store, 1 - oldest))
                continue;
            broken++;
            freeze_anew(&store, 1 - oldest);
        }
        assert_true(is_whole(&store, oldest));
    }
    assert_true(broken > 100);
    fixture_kv_free(&store);
}

/* A vnode with few keys and a large index. */
static void a_read_is_bounded_in_an_empty_vnode(void **state)
{
    (void)state;
    struct kv_fixture from = store_new(1, 20000, 10);
    struct kv_fixture to = store_new(1, 20000, 0);
    for (uint32_t key = 0; key < 3; key++)
        put(&from, 0, key, 10);
    assert_int_equal(fixture_freeze(&from, 0), 0);
    struct torc_frozen_piece piece = {.next = fixture_start};
    uint8_t out[TORC_FROZEN_BYTES_MIN];
    uint32_t pieces = 0;
    for (; !piece.ended; pieces++) {
        struct torc_cursor at = piece.next;
        assert_int_equal(fixture_frozen_read(&from, 0, &at, out, sizeof out, &piece), 0);
        assert_int_equal(fixture_restore(&to, 0, from.sequence, out, piece.bytes), 0);
    }
    assert_int_equal(pieces, 1);
    struct torc_cursor end = piece.next; /* the end may be asked for, too */
    assert_int_equal(fixture_frozen_read(&from, 0, &end, out, sizeof out, &piece), 0);
    assert_true(piece.ended && piece.bytes == 0);
    check_same(&from, 0, &to, 0);
    to.sequence = from.sequence;
    assert_int_equal(fixture_freeze(&to, 0), 0); /* what was restored can be frozen */
    fixture_clear(&from, 0, 100);
    fixture_thaw(&from, 0);
    assert_int_equal(fixture_move(&to, 0, from.sequence, &from, 0), 0);
    check_same(&from, 0, &to, 0);
    fixture_kv_free(&from);
    fixture_kv_free(&to);
}

static void a_place_that_is_none_is_refused(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(1, 200, 200);
    struct torc_frozen_piece piece;
    uint8_t out[TORC_FROZEN_BYTES_MIN];
    for (uint32_t key = 0; key < 60; key++)
        put(&store, 0, key, key * 5);
    struct torc_cursor at = fixture_start;
    assert_int_equal(fixture_frozen_read(&store, 0, &at, out, sizeof out, &piece), -TORC_EINVAL);
    assert_int_equal(fixture_frozen_done(&store, 0, &at), -TORC_EINVAL);
    assert_int_equal(fixture_freeze(&store, 0), 0);
    assert_int_equal(
        fixture_frozen_read(&store, 0, &at, out, sizeof out - 1, &piece), -TORC_EINVAL);
    struct prng prng = {3};
    uint32_t taken = 0;
    for (int i = 0; i < 20000; i++) {
        for (uint32_t b = 0; b < sizeof at.byte; b++)
            at.byte[b] = (uint8_t)(prng_next(&prng) >> 9);
        uint32_t near = prng_below(&prng, 4); /* how much of it is not absurd */
        memset(&at.byte[1], 0, near == 0 ? 0 : 7);
        memset(&at.byte[9], 0, near == 0 ? 0 : 3);
        memset(&at.byte[13], 0, near == 1 ? 3 : 0);
        memset(&at.byte[12], 0, near == 2 ? 4 : 0);
        at.byte[8] %= 32;
        int result = fixture_frozen_read(&store, 0, &at, out, sizeof out, &piece);
        assert_true(result == 0 || result == -TORC_EINVAL);
        taken += result == 0;
    }
    assert_true(taken > 100 && taken < 19900);
    struct torc_cursor half = {.byte = {[8] = 10}};
    assert_int_equal(fixture_frozen_done(&store, 0, &half), 0);
    assert_int_equal(fixture_frozen_done(&store, 0, &fixture_start), 0); /* changes nothing */
    assert_int_equal(
        fixture_frozen_read(&store, 0, &fixture_start, out, sizeof out, &piece), -TORC_EINVAL);
    assert_int_equal(fixture_frozen_read(&store, 0, &half, out, sizeof out, &piece), 0);
    fixture_kv_free(&store);
}

static void what_was_left_behind_takes_no_memory(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(1, 2000, 1000);
    for (uint32_t key = 0; key < 1000; key++)
        put(&store, 0, key, 10);
    assert_int_equal(fixture_freeze(&store, 0), 0);
    for (uint32_t key = 0; key < 1000; key++)
        put(&store, 0, key, 11);
    assert_true(kv_blocks_kept(store.kv) == 1000);
    struct torc_frozen_piece piece = {.next = fixture_start};
    uint8_t out[1300];
    while (!piece.ended) {
        struct torc_cursor at = piece.next;
        uint64_t before = kv_blocks_kept(store.kv);
        assert_int_equal(fixture_frozen_read(&store, 0, &at, out, sizeof out, &piece), 0);
        assert_int_equal(fixture_frozen_done(&store, 0, &piece.next), 0);
        assert_true(kv_blocks_kept(store.kv) < before || piece.bytes == 0);
    }
    assert_true(kv_blocks_kept(store.kv) == 0);
    for (uint32_t key = 0; key < 1000; key++)
        put(&store, 0, key, 12);
    assert_true(kv_blocks_kept(store.kv) == 0);
    fixture_kv_free(&store);
}

/* A reader of trains passes thousands of keys with one request, more than one call frees. */
static void what_was_left_behind_at_once_breaks_no_snapshot(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(1, 4000, 1000);
    struct torc_frozen_piece piece = {.next = fixture_start};
    struct torc_cursor at = fixture_start;
    uint8_t out[1300];
    for (uint32_t key = 0; key < 2000; key++)
        put(&store, 0, key, 10);
    assert_int_equal(fixture_freeze(&store, 0), 0);
    for (uint32_t key = 0; key < 1000; key++)
        put(&store, 0, key, 11);
    for (unsigned i = 0; i < 45; i++, at = piece.next) /* about two thirds of the keys */
        assert_int_equal(fixture_frozen_read(&store, 0, &at, out, sizeof out, &piece), 0);
    assert_int_equal(fixture_frozen_done(&store, 0, &at), 0);
    for (uint32_t key = 1000; key < 2000; key++)
        put(&store, 0, key, 11);
    assert_false(piece.ended);
    for (; !piece.ended; at = piece.next)
        assert_int_equal(fixture_frozen_read(&store, 0, &at, out, sizeof out, &piece), 0);
    fixture_kv_free(&store);
}

/* ---- records ---- */

struct wrong {
    const char *what;
    struct fixture_record record[2];
    uint32_t records;
    uint32_t cut; /* bytes that are missing at the end */
    int result;
};

static const struct wrong wrong[] = {
    {"good", {{9, 5, 0, 3, 5}}, 1, 0, 0},
    {"good, in two", {{9, 5, 0, 3, 4}, {9, 5, 4, 3, 1}}, 2, 0, 0},
    {"empty value", {{9, 0, 0, 3, 0}}, 1, 0, 0},
    {"version 0", {{0, 5, 0, 3, 5}}, 1, 0, -TORC_EINVAL},
    {"version after the freeze", {{101, 5, 0, 3, 5}}, 1, 0, -TORC_EINVAL},
    {"no key", {{9, 5, 0, 0, 5}}, 1, 0, -TORC_EINVAL},
    {"key too long", {{9, 5, 0, TORC_KEY_BYTES_MAX + 1, 5}}, 1, 0, -TORC_EINVAL},
    {"value too long", {{9, TORC_VALUE_BYTES_MAX + 1, 0, 3, 5}}, 1, 0, -TORC_EINVAL},
    {"more than the value", {{9, 5, 0, 3, 6}}, 1, 0, -TORC_EINVAL},
    {"nothing of the value", {{9, 5, 0, 3, 0}}, 1, 0, -TORC_EINVAL},
    {"begins in the middle", {{9, 5, 2, 3, 3}}, 1, 0, -TORC_EINVAL},
    {"behind its end", {{9, 5, 6, 3, 1}}, 1, 0, -TORC_EINVAL},
    {"cut in the body", {{9, 5, 0, 3, 5}}, 1, 1, -TORC_EINVAL},
    {"cut in the head", {{9, 5, 0, 3, 5}}, 1, 9, -TORC_EINVAL},
    {"twice", {{9, 5, 0, 3, 5}, {9, 5, 0, 3, 5}}, 2, 0, -TORC_EINVAL},
    {"one key, two versions", {{9, 5, 0, 3, 5}, {10, 5, 0, 3, 5}}, 2, 0, -TORC_EINVAL},
    {"two keys of one home, one version", {{9, 5, 0, 3, 5}, {9, 5, 0, 4, 5}}, 2, 0, -TORC_EINVAL},
    {"two keys of one home", {{9, 5, 0, 3, 5}, {8, 5, 0, 4, 5}}, 2, 0, 0},
    {"another before its end", {{9, 5, 0, 3, 4}, {10, 5, 0, 4, 5}}, 2, 0, -TORC_EINVAL},
    {"a hole", {{9, 5, 0, 3, 3}, {9, 5, 4, 3, 1}}, 2, 0, -TORC_EINVAL},
    {"the same part again", {{9, 5, 0, 3, 3}, {9, 5, 2, 3, 3}}, 2, 0, -TORC_EINVAL},
    {"part of another version", {{9, 5, 0, 3, 3}, {8, 5, 3, 3, 2}}, 2, 0, -TORC_EINVAL},
    {"part of another length", {{9, 5, 0, 3, 3}, {9, 6, 3, 3, 2}}, 2, 0, -TORC_EINVAL},
    {"part of another key", {{9, 5, 0, 3, 3}, {9, 5, 3, 4, 2}}, 2, 0, -TORC_EINVAL},
    {"more than the quota", {{9, 99999, 0, 3, 5}}, 1, 0, -TORC_ENOMEM},
};

/* A record of disk format 1 is one without its last four bytes; they are bucket and index. */
static void records_of_disk_format_1_are_read_with_bucket_and_index_0(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(1, 100, 0);
    static const struct fixture_record record[] = {{9, 5, 0, 3, 5}};
    const uint32_t head = sizeof record[0];
    uint8_t bytes[64];
    const uint32_t used = fixture_records(bytes, sizeof bytes, record, 1);
    bytes[head + sizeof(uint16_t)] = 1; /* the index, behind the bucket */
    assert_int_equal(fixture_restore(&store, 0, 100, bytes, used), 0);
    const uint64_t with_index = fixture_digest(&store, 0);
    fixture_clear(&store, 0, 1);
    bytes[head + sizeof(uint16_t)] = 0;
    assert_int_equal(fixture_restore(&store, 0, 100, bytes, used), 0);
    assert_int_equal(fixture_restore_end(&store, 0), 0);
    const uint64_t digest = fixture_digest(&store, 0);
    assert_int_not_equal(digest, with_index);
    fixture_clear(&store, 0, 1);
    memmove(bytes + head, bytes + head + FIXTURE_RECORD_REST, used - head - FIXTURE_RECORD_REST);
    assert_int_equal(store.service->ops->restore_former(
                         store.service, 0, 100, bytes, used - FIXTURE_RECORD_REST),
        0);
    assert_int_equal(fixture_restore_end(&store, 0), 0);
    assert_true(fixture_digest(&store, 0) == digest && kv_keys(store.kv, 0) == 1);
    fixture_kv_free(&store);
}

static void each_mistake_in_a_record_is_refused(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(1, 100, 0);
    store.service->hash = hash_one;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        static uint8_t bytes[4096];
        const uint32_t used =
            fixture_records(bytes, sizeof bytes, wrong[i].record, wrong[i].records);
        int result = fixture_restore(&store, 0, 100, bytes, used - wrong[i].cut);
        if (result != wrong[i].result)
            fail_msg("%s: %d", wrong[i].what, result);
        if (result == 0)
            assert_int_equal(fixture_restore_end(&store, 0), 0);
        fixture_clear(&store, 0, 1);
    }
    fixture_kv_free(&store);
}

static void records_with_any_bytes_do_no_harm(void **state)
{
    (void)state;
    struct kv_fixture from = store_new(1, 100, 0);
    struct kv_fixture to = store_new(2, 100, 0);
    for (uint32_t key = 0; key < 20; key++)
        put(&from, 0, key, key * 12);
    assert_int_equal(fixture_freeze(&from, 0), 0);
    uint8_t good[4000];
    struct torc_frozen_piece piece;
    assert_int_equal(fixture_frozen_read(&from, 0, &fixture_start, good, sizeof good, &piece), 0);
    assert_true(piece.ended);
    struct prng prng = {4};
    uint32_t refused = 0;
    for (int i = 0; i < 4000; i++) {
        uint8_t bad[sizeof good];
        memcpy(bad, good, piece.bytes);
        for (uint32_t n = prng_below(&prng, 4); n != 0; n--)
            bad[prng_below(&prng, piece.bytes)] ^= (uint8_t)(1u << prng_below(&prng, 8));
        uint32_t half = prng_below(&prng, piece.bytes);
        int result = fixture_restore(&to, 1, from.sequence, bad, piece.bytes);
        if (result == 0)
            result = fixture_restore_end(&to, 1);
        assert_true(result == 0 || result == -TORC_EINVAL || result == -TORC_ENOMEM);
        refused += result != 0;
        fixture_clear(&to, 1, 1 + half % 9);
        (void)fixture_restore(&to, 1, from.sequence, bad + half, piece.bytes - half);
        fixture_clear(&to, 1, 20);
    }
    assert_true(refused > 500);
    assert_int_equal(fixture_restore(&to, 0, from.sequence, good, piece.bytes), 0);
    check_same(&from, 0, &to, 0);
    fixture_kv_free(&from);
    fixture_kv_free(&to);
}

/* ---- clear ---- */

static void a_vnode_is_cleared_a_piece_at_a_time_and_can_be_used_again(void **state)
{
    (void)state;
    struct kv_fixture store = store_new(2, 1000, 0);
    for (uint32_t round = 0; round < 3; round++) {
        for (uint32_t key = 0; key < 100; key++)
            assert_int_equal(put(&store, 1, key, 1000).status, TORC_STATUS_OK);
        put(&store, 0, 1, 5);
        uint32_t calls = 1;
        while (!store.service->ops->clear(store.service, 1, 10)) {
            calls++;
            assert_true(kv_keys(store.kv, 1) + 10 * calls >= 100);
        }
        assert_true(calls > 10 && calls < 30);
        assert_true(kv_keys(store.kv, 1) == 0 && kv_blocks_used(store.kv, 1) == 0);
        for (uint32_t key = 0; key < 100; key++)
            assert_int_equal(get(&store, 1, key).status, TORC_STATUS_NOT_FOUND);
        assert_int_equal(get(&store, 0, 1).status, TORC_STATUS_OK);
    }
    fixture_kv_free(&store);
}

TEST_GROUP(kv_restore)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_value_goes_in_parts_while_it_is_written_anew),
        cmocka_unit_test(keys_of_one_hash_and_neighbouring_versions_go_over_whole),
        cmocka_unit_test(full_is_the_same_answer_after_a_restore),
        cmocka_unit_test(what_is_beyond_the_quota_is_refused),
        cmocka_unit_test(some_vnodes_at_a_time_and_each_once),
        cmocka_unit_test(a_snapshot_that_broke_says_so_until_it_is_thawed),
        cmocka_unit_test(the_oldest_snapshot_never_breaks_whatever_the_other_needs),
        cmocka_unit_test(a_read_is_bounded_in_an_empty_vnode),
        cmocka_unit_test(a_place_that_is_none_is_refused),
        cmocka_unit_test(what_was_left_behind_takes_no_memory),
        cmocka_unit_test(what_was_left_behind_at_once_breaks_no_snapshot),
        cmocka_unit_test(records_of_disk_format_1_are_read_with_bucket_and_index_0),
        cmocka_unit_test(each_mistake_in_a_record_is_refused),
        cmocka_unit_test(records_with_any_bytes_do_no_harm),
        cmocka_unit_test(a_vnode_is_cleared_a_piece_at_a_time_and_can_be_used_again),
    };
    return GROUP_RUN(tests);
}
