/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A table that follows a mirror has the keys of the store, however they came and went.
 */
#include "engine/store/kv/kv_mirror.h"
#include "engine/store/kv/kv_observe.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/store/kv/kv_fixture.h"

enum { KEYS = 200, QUOTA = 700 };

static struct kv_mirror mirror;
static uint64_t table[KEYS], expected[KEYS]; /* versions; 0: there is no such key */

static void follow(struct kv_mirror *unused, uint32_t vnode, struct torc_update *update)
{
    (void)unused, (void)vnode;
    table[*(const uint8_t *)update->key] = update->exists ? update->version : 0;
}

static void no_observer(void *unused, const struct kv_event *change)
{
    (void)unused, (void)change;
    fail();
}

static struct kv_fixture mirrored(void)
{
    struct kv_fixture store = fixture_kv(2, QUOTA);
    memset(table, 0, sizeof table);
    memset(expected, 0, sizeof expected);
    mirror.report = follow;
    kv_report_to(store.kv, no_observer, NULL);
    kv_mirror_begin(store.kv, &mirror);
    return store;
}

static void write_each(struct kv_fixture *store, uint32_t vnode, uint16_t operation, unsigned step)
{
    for (uint8_t key = 0; key < (uint8_t)KEYS; key += step) {
        const struct torc_answer answer = fixture_write(store, vnode, operation, &key, 1,
            store->service->hash(0, &key, 1), operation == KV_PUT ? 8 : 0, 0);
        assert_int_equal(answer.status, TORC_STATUS_OK);
        expected[key] = operation == KV_PUT ? answer.version : 0;
    }
}

static void copy(struct kv_fixture *from, struct kv_fixture *to, uint64_t since)
{
    const struct torc_service_ops *ops = from->service->ops;
    struct torc_frozen_piece piece = {0};
    assert_int_equal(ops->freeze(from->service, 0, from->sequence), 0);
    if (since != 0) {
        assert_int_equal(ops->frozen_since(from->service, 0, since), 0);
        ops->restore_since(to->service, 0, since);
    }
    while (!piece.ended) {
        const struct torc_cursor at = piece.next;
        assert_int_equal(ops->frozen_read(from->service, 0, &at, from->out, 4096, &piece), 0);
        assert_int_equal(ops->restore(to->service, 0, from->sequence, from->out, piece.bytes), 0);
    }
    assert_int_equal(ops->restore_end(to->service, 0), 0);
    assert_true(ops->thaw(from->service, 0, UINT32_MAX));
}

static void a_copy_and_a_delta_are_reported(void **unused)
{
    (void)unused;
    struct kv_fixture joiner = mirrored(), source = fixture_kv(1, QUOTA);
    write_each(&source, 0, KV_PUT, 1);
    copy(&source, &joiner, 0);
    assert_memory_equal(table, expected, sizeof table);
    write_each(&source, 0, KV_PUT, 3);
    write_each(&source, 0, KV_DELETE, 7);
    copy(&source, &joiner, KEYS);
    assert_memory_equal(table, expected, sizeof table);
    fixture_kv_free(&source);
    fixture_kv_free(&joiner);
}

static void a_former_copy_takes_no_key_of_its_successor(void **unused)
{
    (void)unused;
    struct kv_fixture store = mirrored();
    write_each(&store, 0, KV_PUT, 1);
    memset(expected, 0, sizeof expected);
    write_each(&store, 1, KV_PUT, 2);
    assert_true(store.service->ops->clear(store.service, 0, UINT32_MAX));
    assert_memory_equal(table, expected, sizeof table);
    fixture_kv_free(&store);
}

static void a_delta_brings_back_no_key_of_a_former_copy(void **unused)
{
    (void)unused;
    struct kv_fixture joiner = mirrored(), source = fixture_kv(1, QUOTA);
    write_each(&joiner, 1, KV_PUT, 1);
    write_each(&source, 0, KV_PUT, 1);
    copy(&source, &joiner, 0);
    write_each(&source, 0, KV_DELETE, 7);
    copy(&source, &joiner, KEYS);
    assert_memory_equal(table, expected, sizeof table);
    fixture_kv_free(&source);
    fixture_kv_free(&joiner);
}

TEST_GROUP(kv_mirror)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_and_a_delta_are_reported),
        cmocka_unit_test(a_former_copy_takes_no_key_of_its_successor),
        cmocka_unit_test(a_delta_brings_back_no_key_of_a_former_copy),
    };
    return GROUP_RUN(tests);
}
