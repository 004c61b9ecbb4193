/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Frozen scans of the store: whatever is written between two pieces, a scan shows the keys, values
 * and expiries of the moment when the vnode was frozen.
 */
#include "engine/base/prng.h"
#include "engine/store/kv/kv_scan_changes.h"
#include "engine/store/kv/kv_store.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/store/kv/kv_frozen_fixture.h"

enum { KEYS = 500, CAPACITY = sizeof(struct torc_scan_frozen_head) + TORC_FROZEN_BYTES_MIN };

struct known {
    bool is_present;
    uint16_t bucket;
    uint64_t version, expiry_ms;
    uint32_t value_bytes;
    uint32_t came; /* bytes of its value, and 1 */
};

struct moment {
    struct known key[KEYS];
    uint32_t keys;
};

static void write_key(
    struct kv_fixture *store, struct moment *now, uint32_t key, uint32_t value_bytes)
{
    static uint8_t value[5000];
    struct torc_answer answer;
    struct known *known = &now->key[key];
    const bool ends = key % 5 == 0;
    const struct torc_command command = {.operation = value_bytes == 0 ? KV_DELETE : KV_PUT,
        .flags = ends && value_bytes != 0 ? TORC_COMMAND_EXPIRES : 0,
        .key = (const uint8_t *)&key,
        .key_bytes = sizeof key,
        .value = value,
        .value_bytes = value_bytes,
        .hash = fixture_hash((const uint8_t *)&key, sizeof key),
        .sequence = ++store->sequence,
        .time_ms = 10,
        .expiry_ms = ends ? 1000 + key : 0,
        .bucket = (uint16_t)(key % 2)};
    memset(value, (int)(store->sequence & 0xff), value_bytes);
    store->service->ops->apply(store->service, 0, &command, &answer);
    assert_true(answer.status == TORC_STATUS_OK || answer.status == TORC_STATUS_NOT_FOUND);
    now->keys += (value_bytes != 0) - known->is_present;
    *known = (struct known){.is_present = value_bytes != 0,
        .bucket = command.bucket,
        .version = store->sequence,
        .expiry_ms = command.expiry_ms,
        .value_bytes = value_bytes};
}

/* One piece; *question moves on. */
static struct torc_scan_frozen_head ask(struct kv_fixture *store, struct torc_scan_frozen *question,
    uint16_t bucket, uint64_t time_ms, uint8_t out[CAPACITY], uint32_t *bytes)
{
    struct torc_scan_frozen_head head;
    struct torc_answer answer = {0};
    const struct torc_command command = {.operation = TORC_OPERATION_SCAN,
        .key = (const uint8_t *)question,
        .key_bytes = sizeof *question,
        .bucket = bucket,
        .time_ms = time_ms};
    store->service->ops->read(store->service, 0, &command, out, CAPACITY, &answer);
    assert_int_equal(answer.status, TORC_STATUS_OK);
    assert_true(answer.bytes == answer.total && answer.bytes >= sizeof head);
    memcpy(&head, out, sizeof head);
    question->from = head.next;
    *bytes = answer.bytes - (uint32_t)sizeof head;
    return head;
}

/* Compares a record, or a part of one, with what the key was. */
static const uint8_t *take_record(struct moment *then, const uint8_t *at, uint32_t *last)
{
    struct kv_record record;
    uint64_t expiry = 0;
    memcpy(&record, at, sizeof record);
    at += sizeof record;
    if (record.from == 0) {
        if ((record.key_bytes & KV_EXPIRES) != 0) {
            memcpy(&expiry, at, sizeof expiry);
            at += sizeof expiry;
        }
        assert_int_equal(record.key_bytes & (KV_EXPIRES - 1), sizeof *last);
        memcpy(last, at, sizeof *last);
        at += sizeof *last;
        assert_true(*last < KEYS && then->key[*last].came == 0);
        assert_int_equal(expiry, then->key[*last].expiry_ms);
        then->key[*last].came = 1;
    }
    struct known *known = &then->key[*last];
    assert_true(known->is_present && known->bucket == record.bucket);
    assert_int_equal(record.version, known->version);
    assert_int_equal(record.value_bytes, known->value_bytes);
    assert_int_equal(record.from, known->came - 1);
    for (uint32_t i = 0; i < record.bytes; i++)
        assert_int_equal(at[i], known->version & 0xff);
    known->came += record.bytes;
    return at + record.bytes;
}

static void a_scan_shows_one_moment(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed < 20; seed++) {
        struct kv_fixture store = fixture_kv_frozen(1, 30000, 30000);
        struct prng prng = {.state = seed};
        struct moment now = {0};
        uint8_t out[CAPACITY];
        uint32_t last = 0, bytes, counted = 0;
        for (uint32_t i = 0; i < KEYS; i++)
            write_key(&store, &now, i, 1 + (uint32_t)prng_below(&prng, i % 10 == 0 ? 5000 : 60));
        struct moment then = now;
        struct torc_scan_frozen question = {.wanted = TORC_SCAN_RECORDS, .all_buckets = 1};
        struct torc_scan_frozen_head head = {0};
        assert_int_equal(fixture_freeze(&store, 0), 0);
        while (head.ended == 0) {
            head = ask(&store, &question, 0, 10, out, &bytes);
            const uint8_t *at = out + sizeof head;
            while (at < out + sizeof head + bytes)
                at = take_record(&then, at, &last);
            counted += head.keys;
            for (uint32_t i = 0; i < 10; i++)
                write_key(&store, &now, (uint32_t)prng_below(&prng, KEYS),
                    (uint32_t)prng_below(&prng, 3) * 70);
        }
        assert_int_equal(counted, then.keys);
        for (uint32_t i = 0; i < KEYS; i++)
            assert_int_equal(then.key[i].came, then.key[i].value_bytes + 1);
        while (!store.service->ops->thaw(store.service, 0, 100))
            ;
        fixture_kv_free(&store);
    }
}

/* How many keys a scan has. */
static uint32_t count(struct kv_fixture *store, uint8_t wanted, uint16_t bucket, uint64_t time_ms)
{
    struct torc_scan_frozen question = {.wanted = wanted};
    struct torc_scan_frozen_head head = {0};
    uint8_t out[CAPACITY];
    uint32_t bytes, keys = 0;
    while (head.ended == 0) {
        head = ask(store, &question, bucket, time_ms, out, &bytes);
        assert_int_equal(bytes, wanted == TORC_SCAN_KEYS ? 6 * head.keys : 0);
        keys += head.keys;
    }
    return keys;
}

static void buckets_and_ended_keys_are_left_out(void **state)
{
    (void)state;
    struct kv_fixture store = fixture_kv_frozen(1, 3000, 3000);
    struct moment now = {0};
    for (uint32_t i = 0; i < KEYS; i++)
        write_key(&store, &now, i, 1);
    assert_int_equal(fixture_freeze(&store, 0), 0);
    for (uint32_t i = 0; i < KEYS; i++)
        write_key(&store, &now, i, 0);
    assert_int_equal(count(&store, TORC_SCAN_COUNT, 0, 10), KEYS / 2);
    assert_int_equal(count(&store, TORC_SCAN_KEYS, 1, 10), KEYS / 2);
    assert_int_equal(count(&store, TORC_SCAN_KEYS, 2, 10), 0);
    assert_int_equal(count(&store, TORC_SCAN_COUNT, 0, 1000), KEYS / 2 - 1);
    assert_int_equal(count(&store, TORC_SCAN_KEYS, 1, 9999), KEYS / 2 - KEYS / 10);
    fixture_kv_free(&store);
}

static void put_plain(struct kv_fixture *store, uint32_t vnode, uint32_t key)
{
    const uint64_t hash = fixture_hash((const uint8_t *)&key, sizeof key);
    assert_int_equal(
        fixture_write(store, vnode, KV_PUT, &key, sizeof key, hash, 8, 0).status, TORC_STATUS_OK);
}

static uint16_t status_of(struct kv_fixture *store, const struct torc_scan_frozen *question,
    uint64_t argument, uint32_t capacity)
{
    struct torc_answer answer = {0};
    uint8_t out[CAPACITY];
    const struct torc_command command = {.operation = TORC_OPERATION_SCAN,
        .argument = argument,
        .key = (const uint8_t *)question,
        .key_bytes = sizeof *question};
    store->service->ops->read(store->service, 0, &command, out, capacity, &answer);
    return answer.status;
}

static void other_questions_are_refused(void **state)
{
    (void)state;
    struct kv_fixture store = fixture_kv_frozen(1, 1000, 1);
    struct torc_scan_frozen question = {.wanted = TORC_SCAN_KEYS};
    struct moment now = {0};
    write_key(&store, &now, 1, 1);
    write_key(&store, &now, 2, 1);
    assert_int_equal(
        status_of(&store, &question, 0, CAPACITY), TORC_STATUS_INVALID); /* not frozen */
    assert_int_equal(fixture_freeze(&store, 0), 0);
    assert_int_equal(status_of(&store, &question, 0, CAPACITY), TORC_STATUS_OK);
    assert_int_equal(status_of(&store, &question, 1, CAPACITY), TORC_STATUS_INVALID);
    assert_int_equal(status_of(&store, &question, 0, CAPACITY - 1), TORC_STATUS_INVALID);
    question.wanted = KV_SCAN_SIZES + 1;
    assert_int_equal(status_of(&store, &question, 0, CAPACITY), TORC_STATUS_INVALID);
    question.wanted = TORC_SCAN_KEYS;
    write_key(&store, &now, 1, 0);
    assert_int_equal(status_of(&store, &question, 0, CAPACITY), TORC_STATUS_OK);
    write_key(&store, &now, 2, 0); /* there is memory for one key alone */
    assert_int_equal(status_of(&store, &question, 0, CAPACITY), TORC_STATUS_MISMATCH);
    fixture_kv_free(&store);
}

/* Two vnodes are frozen, and there is memory for what changes in one: the scan's breaks. */
static void a_scan_gives_its_memory_to_a_joiner(void **state)
{
    (void)state;
    for (uint32_t scan = 0; scan < 2; scan++) {
        struct kv_fixture store = fixture_kv_frozen(2, 3000, KEYS);
        const struct torc_service_ops *ops = store.service->ops;
        struct torc_frozen_piece piece;
        uint8_t out[CAPACITY];
        for (uint32_t key = 0; key < 2 * KEYS; key++)
            put_plain(&store, key % 2, key / 2);
        assert_int_equal(fixture_freeze(&store, scan), 0); /* the older one */
        if (scan == 0)
            ops->frozen_yields(store.service, 0);
        assert_int_equal(fixture_freeze(&store, 1 - scan), 0);
        if (scan != 0)
            ops->frozen_yields(store.service, 0);
        for (uint32_t key = 0; key < KEYS; key++)
            put_plain(&store, 0, key);
        for (uint32_t key = 0; key < KEYS; key++)
            put_plain(&store, 1, key);
        assert_int_equal(
            fixture_frozen_read(&store, 1, &fixture_start, out, sizeof out, &piece), 0);
        assert_int_equal(
            fixture_frozen_read(&store, 0, &fixture_start, out, sizeof out, &piece), -TORC_ENOMEM);
        fixture_thaw(&store, 0);
        fixture_thaw(&store, 1);
        assert_int_equal(kv_blocks_kept(store.kv), 0);
        fixture_kv_free(&store);
    }
}

/* Applies a record of a scan of changes to the versions that a reader has. Returns its length. */
static size_t take_change(
    uint64_t version[KEYS], const uint8_t *at, uint64_t *since, uint32_t *items)
{
    struct kv_record record;
    uint32_t key;
    memcpy(&record, at, sizeof record);
    if (record.key_bytes != 0 && record.from != 0)
        return sizeof record + record.bytes;
    const size_t head =
        sizeof record + ((record.key_bytes & KV_EXPIRES) != 0 ? sizeof(uint64_t) : 0);
    if (record.key_bytes == KV_KIND_COUNTS << KV_KIND_SHIFT) {
        assert_memory_equal(at + head, since, sizeof *since);
        *since = record.version;
    } else if (record.key_bytes == 0) {
        for (key = 0; key < KEYS; key++)
            if (kv_home_among(fixture_hash((const uint8_t *)&key, sizeof key),
                    record.value_bytes) == record.from)
                version[key] = 0;
    } else {
        memcpy(&key, at + head, sizeof key);
        version[key] = record.version;
        ++*items;
    }
    return head + (record.key_bytes & KV_KEY_BITS) + record.bytes;
}

/* The first scan is before all expiries, and the others are after them. Versions pass 2^40. */
static void changes_lead_from_one_moment_to_the_next(void **state)
{
    (void)state;
    struct kv_fixture store = fixture_kv_frozen(1, 3000, 3000);
    struct prng prng = {.state = 1};
    struct moment now = {0};
    uint64_t version[KEYS] = {0}, since = 0;
    store.sequence = (UINT64_C(1) << 40) - KEYS - 99;
    for (uint32_t key = 0; key < KEYS; key++)
        write_key(&store, &now, key, 1);
    for (uint32_t round = 0; round < 30; round++) {
        struct torc_scan_frozen question = {.wanted = KV_SCAN_CHANGES, .all_buckets = 1};
        const struct moment then = now;
        uint32_t items = 0, bytes;
        uint8_t out[CAPACITY];
        kv_since_write(&question, since);
        assert_int_equal(fixture_freeze(&store, 0), 0);
        for (bool ended = false; !ended;) {
            ended = ask(&store, &question, 0, round == 0 ? 10 : 9000, out, &bytes).ended != 0;
            for (size_t at = 0; at < bytes;)
                at += take_change(
                    version, out + sizeof(struct torc_scan_frozen_head) + at, &since, &items);
            for (uint32_t i = 0; i < 3; i++)
                write_key(&store, &now, (uint32_t)prng_below(&prng, KEYS), i);
        }
        while (!store.service->ops->thaw(store.service, 0, UINT32_MAX))
            ;
        for (uint32_t key = 0; key < KEYS; key++)
            assert_int_equal(version[key], then.key[key].is_present ? then.key[key].version : 0);
        assert_true(round == 0 ? items == KEYS : items < KEYS / 2);
    }
    fixture_kv_free(&store);
}

static uint64_t since_of(uint8_t wanted, uint64_t since, uint64_t version)
{
    struct torc_scan_frozen question = {.wanted = wanted};
    kv_since_write(&question, since);
    return kv_since_read((const uint8_t *)&question, version);
}

static void only_a_past_version_asks_for_changes(void **unused)
{
    (void)unused;
    const uint64_t late = UINT64_C(1) << 60;
    assert_int_equal(since_of(KV_SCAN_CHANGES, late + 5, late + 9), late + 5);
    assert_int_equal(since_of(KV_SCAN_CHANGES, 0, late + 9), 0);
    assert_int_equal(since_of(KV_SCAN_CHANGES, 10, 9), 0);
    assert_int_equal(since_of(KV_SCAN_ITEMS, 5, 9), 0);
}

/* All keys are in the first home bucket, which takes several pieces. */
static void changes_have_their_moment_once_and_removals_only_since_a_version(void **unused)
{
    (void)unused;
    const size_t head = sizeof(struct torc_scan_frozen_head);
    for (uint64_t since = 0; since <= 1; since++) {
        struct kv_fixture store = fixture_kv_frozen(1, 100, 0);
        struct torc_scan_frozen question = {.wanted = KV_SCAN_CHANGES};
        struct kv_record moment, record;
        uint8_t out[CAPACITY];
        uint32_t bytes;
        fixture_write(&store, 0, KV_PUT, "a", 1, 0, 1, 0);
        fixture_write(&store, 0, KV_DELETE, "a", 1, 0, 0, 0);
        fixture_write(&store, 0, KV_PUT, "b", 1, 0, CAPACITY, 0);
        assert_int_equal(fixture_freeze(&store, 0), 0);
        kv_since_write(&question, since);
        ask(&store, &question, 0, 0, out, &bytes);
        memcpy(&moment, out + head, sizeof moment);
        memcpy(&record, out + head + sizeof moment + moment.bytes, sizeof record);
        assert_int_equal(record.version, since != 0 ? 2 : 3); /* the removal, or "b" */
        ask(&store, &question, 0, 0, out, &bytes);
        memcpy(&record, out + head, sizeof record);
        assert_int_not_equal(record.key_bytes, moment.key_bytes);
        fixture_kv_free(&store);
    }
}

TEST_GROUP(kv_frozen_scan)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_scan_shows_one_moment),
        cmocka_unit_test(buckets_and_ended_keys_are_left_out),
        cmocka_unit_test(changes_lead_from_one_moment_to_the_next),
        cmocka_unit_test(other_questions_are_refused),
        cmocka_unit_test(a_scan_gives_its_memory_to_a_joiner),
        cmocka_unit_test(only_a_past_version_asks_for_changes),
        cmocka_unit_test(changes_have_their_moment_once_and_removals_only_since_a_version),
    };
    return GROUP_RUN(tests);
}
