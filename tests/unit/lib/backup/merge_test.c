/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Random passes of one partition, from nodes with indexes of different sizes, and with or without
 * lists of survivors. Their merge must have exactly the items of the last moment.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/store/kv/kv_scan_changes.h"
#include "lib/backup/home_list.h"
#include "lib/backup/item_table.h"
#include "lib/backup/merge.h"
#include "tests/harness/group.h"

#define KEYS         120u
#define PASSES       6u
#define RECORD_BYTES (sizeof(struct kv_record) + 2)

/* A key is one byte. Its value has two, each in a record of its own. */
static struct key {
    uint64_t version; /* 0: it does not exist */
    uint16_t index;
    bool was_removed; /* since the last pass */
} keys[KEYS];

static struct pass {
    struct merge_chunk chunk[4 * KEYS];
    uint32_t chunks;
    uint64_t survivors;
} passes[PASSES];

static uint8_t store[1u << 18]; /* of all chunks */
static size_t stored;
static uint64_t version;
static unsigned seed;

static uint32_t draw(uint32_t limit)
{
    return (uint32_t)rand_r(&seed) % limit;
}

static void change_keys(uint32_t entries)
{
    while (entries-- != 0) {
        version += UINT64_C(1) << draw(36);
        for (uint32_t index = 0, count = 1 + draw(3); index < count; index++) {
            struct key *key = &keys[draw(KEYS)];
            key->version = draw(3) != 0 ? version : 0;
            key->index = (uint16_t)(index * 30000);
            key->was_removed |= key->version == 0;
        }
    }
}

/* Writes what a node would send, and returns its end. */
static uint8_t *scan(uint8_t *to, uint64_t since, uint32_t homes)
{
    uint32_t home_of[KEYS];
    for (uint8_t k = 0; k < KEYS; k++)
        home_of[k] = kv_home_among(item_hash((struct item_name){.key = {&k, 1}}), homes);
    for (uint32_t home = 0; home < homes; home++) {
        struct kv_record record = {.version = version, .value_bytes = homes, .from = home};
        bool has_lost = false;
        for (uint8_t k = 0; k < KEYS; k++)
            has_lost |= since != 0 && home_of[k] == home && keys[k].was_removed;
        if (has_lost)
            to = mempcpy(to, &record, sizeof record);
        for (uint8_t k = 0; k < KEYS; k++) {
            if (home_of[k] != home || keys[k].version <= (has_lost ? 0 : since))
                continue;
            record = (struct kv_record){.version = keys[k].version,
                .value_bytes = 2,
                .key_bytes = 1,
                .bytes = 1,
                .index = keys[k].index};
            to = mempcpy(mempcpy(to, &record, sizeof record), (uint8_t[]){k, k}, 2);
            record.from = 1;
            to = mempcpy(mempcpy(to, &record, sizeof record), &k, 1);
        }
    }
    for (uint8_t k = 0; k < KEYS; k++)
        keys[k].was_removed = false;
    return to;
}

/* Divides records into chunks of any length. The packer may be NULL. */
static void add_chunks(struct pass *pass, struct torc_bytes records, struct home_packer *packer)
{
    while (records.bytes != 0) {
        struct torc_bytes chunk = records;
        struct item_record record;
        while (item_record_next(&records, &record) && draw(12) != 0)
            ;
        chunk.bytes -= records.bytes;
        if (packer != NULL)
            chunk.bytes = home_list_pack(packer, chunk, store + stored);
        else
            memcpy(store + stored, chunk.data, chunk.bytes);
        pass->chunk[pass->chunks++] =
            (struct merge_chunk){.at = stored, .bytes = (uint32_t)chunk.bytes};
        stored += chunk.bytes;
    }
    pass->survivors = packer != NULL ? packer->survivors : 0;
}

static bool read_chunk(void *context, const struct merge_chunk *chunk, struct torc_bytes *records)
{
    (void)context;
    *records = (struct torc_bytes){store + chunk->at, chunk->bytes};
    return true;
}

/* Empties these passes, and returns their merge, which is small enough to stay in the writer. */
static struct torc_bytes merge_passes(struct backup_writer *writer, uint32_t first, uint32_t last)
{
    const size_t head = sizeof(struct backup_partition);
    struct merge merge = {.writer = writer, .read = read_chunk};
    for (uint32_t age = 0; age <= last - first; age++) {
        struct pass *pass = &passes[last - age];
        for (uint32_t i = 0; i < pass->chunks; i++) {
            pass->chunk[i].age = (uint16_t)age;
            assert_true(merge_add(&merge, pass->chunk[i]));
        }
        merge.survivors += pass->survivors;
        pass->survivors = pass->chunks = 0;
    }
    writer->buffered = 0;
    writer->job->memory_bytes = UINT64_C(2048) << draw(8);
    assert_true(merge_write(
        &merge, (struct backup_partition){0}, first != 0 ? MERGE_CHANGES : MERGE_ALL_ITEMS));
    free(merge.chunk);
    assert_true(writer->buffered > head);
    return (struct torc_bytes){writer->body + head, writer->buffered - head};
}

/* Also removes all keys. */
static void assert_has_all_keys(struct torc_bytes records)
{
    for (struct item_record first, second; item_record_next(&records, &first);) {
        assert_int_equal(first.key.bytes, 1);
        struct key *key = &keys[*(const uint8_t *)first.key.data];
        assert_int_equal(first.head.version, key->version);
        assert_true(item_record_next(&records, &second));
        assert_int_equal(second.head.from, 1);
        assert_memory_equal(second.value.data, first.key.data, 1);
        key->version = 0;
    }
    for (uint32_t k = 0; k < KEYS; k++)
        assert_int_equal(keys[k].version, 0);
}

static void a_merge_has_the_items_of_the_last_moment(void **state)
{
    static const uint32_t homes[] = {1, 13, 13, 40};
    struct backup_job job = {0};
    struct backup_writer *writer = backup_create_scratch(&job, -1, "none");
    (void)state;
    writer->summary.head.flags = BACKUP_INCREMENT;
    writer->summary.index[0] = 1;
    for (unsigned round = 0; round < 150; round++) {
        seed = round;
        stored = version = 0;
        for (uint32_t i = 0; i < PASSES; i++) {
            uint8_t sent[RECORD_BYTES * KEYS * 3];
            struct home_packer packer = {.since = version, .has_bucket = writer->summary.index};
            change_keys(i == 0 ? KEYS : 1 + draw(20));
            const size_t bytes = (size_t)(scan(sent, packer.since, homes[draw(4)]) - sent);
            add_chunks(&passes[i], (struct torc_bytes){sent, bytes}, draw(4) != 0 ? &packer : NULL);
        }
        /* Some of the passes are the rounds of one increment. */
        const uint32_t first = 1 + draw(PASSES - 1), last = first + draw(PASSES - first);
        add_chunks(&passes[first], merge_passes(writer, first, last), NULL);
        assert_has_all_keys(merge_passes(writer, 0, PASSES - 1));
    }
    backup_destroy(writer);
}

static bool is_sound(enum backup_kind kind, const char *entries)
{
    uint8_t record[64];
    const struct kv_record head = {
        .version = 3, .value_bytes = 4, .from = 1, .bytes = (uint16_t)strlen(entries)};
    memcpy(mempcpy(record, &head, sizeof head), entries, head.bytes);
    return backup_tally_add(&(struct backup_tally){0}, (uint16_t)kind,
        (struct torc_bytes){record, sizeof head + head.bytes});
}

static void malformed_lists_are_refused(void **state)
{
    (void)state;
    assert_true(is_sound(BACKUP_SURVIVORS, "\x09\x08\x02\xff\xff\x03"));
    assert_false(is_sound(BACKUP_CHANGES, "\x09"));
    assert_false(is_sound(BACKUP_SURVIVORS, "\x0d"));             /* version 0 */
    assert_false(is_sound(BACKUP_SURVIVORS, "\x0c"));             /* home bucket 4 of 4 */
    assert_false(is_sound(BACKUP_SURVIVORS, "\x02\x80\x80\x04")); /* index 65,536 */
    assert_false(is_sound(BACKUP_SURVIVORS, "\x02"));             /* no index */
    assert_false(is_sound(BACKUP_SURVIVORS, "\x03"));             /* an unknown tag */
}

/* ---- chunks that are written by hand ---- */

#define ONE_SLICE   (UINT64_C(1) << 30) /* bytes of memory */
#define MANY_SLICES 256u
#define FAILED      SIZE_MAX

static struct merge by_hand;
static unsigned reads;
static bool reads_fail;

static bool count_read(void *context, const struct merge_chunk *chunk, struct torc_bytes *records)
{
    reads++;
    return read_chunk(context, chunk, records) && !reads_fail;
}

static void begin_by_hand(void)
{
    static struct merge_chunk chunks[KEYS];
    by_hand = (struct merge){.read = count_read, .chunk = chunks};
    stored = 0;
    reads_fail = false;
}

static void begin_chunk(uint16_t age)
{
    by_hand.chunk[by_hand.chunks++] = (struct merge_chunk){.at = stored, .age = age};
}

/* All bytes behind its head are `fill`. */
static void add_record(struct kv_record head, uint8_t fill)
{
    const uint32_t bytes = (uint32_t)sizeof head + head.key_bytes + head.bytes;
    memset(mempcpy(store + stored, &head, sizeof head), fill, bytes - sizeof head);
    stored += bytes;
    by_hand.chunk[by_hand.chunks - 1].bytes += bytes;
}

static void add_item(uint8_t key)
{
    add_record((struct kv_record){.version = 1, .value_bytes = 1, .key_bytes = 1, .bytes = 1}, key);
}

/* Lists the first `count` home buckets, without survivors. */
static void add_homes(uint32_t homes, uint16_t count)
{
    add_record(
        (struct kv_record){.version = 2, .value_bytes = homes, .bytes = (uint16_t)(count - 1)},
        0x04);
}

/* Returns the bytes of the resulting records, or FAILED. The chunks stay. */
static size_t merge_by_hand(uint64_t memory_bytes)
{
    struct backup_job job = {.memory_bytes = memory_bytes};
    struct backup_writer *writer = backup_create_scratch(&job, -1, "none");
    struct merge merge = {.writer = writer, .read = by_hand.read, .is_wanted = by_hand.is_wanted};
    writer->summary.head.flags = BACKUP_INCREMENT;
    writer->summary.index[0] = 1;
    for (uint32_t i = 0; i < by_hand.chunks; i++)
        assert_true(merge_add(&merge, by_hand.chunk[i]));
    reads = 0;
    const bool is_done = merge_write(&merge, (struct backup_partition){0}, MERGE_CHANGES);
    const size_t bytes =
        writer->buffered != 0 ? writer->buffered - sizeof(struct backup_partition) : 0;
    free(merge.chunk);
    backup_destroy(writer);
    return is_done ? bytes : FAILED;
}

static bool is_key_7(void *context, const struct item_record *record)
{
    (void)context;
    return *(const uint8_t *)record->key.data == 7;
}

static void slices_read_only_their_chunks_and_stop_at_an_error(void **unused)
{
    (void)unused;
    begin_by_hand();
    assert_int_equal(merge_by_hand(ONE_SLICE), 0);
    for (uint8_t key = 0; key < 40; key++) {
        begin_chunk(key / 20);
        add_item(key);
        if (key == 10)
            add_homes(1u << 24, 1);
    }
    assert_int_equal(merge_by_hand(MANY_SLICES), 40 * RECORD_BYTES + sizeof(struct kv_record));
    assert_in_range(reads, 41, 80);
    by_hand.is_wanted = is_key_7;
    assert_int_equal(merge_by_hand(ONE_SLICE), RECORD_BYTES + sizeof(struct kv_record));
    reads_fail = true;
    assert_int_equal(merge_by_hand(MANY_SLICES), FAILED);
    assert_int_equal(reads, 1);
}

static void a_list_that_is_too_long_is_divided(void **unused)
{
    (void)unused;
    begin_by_hand();
    begin_chunk(0);
    add_homes(1u << 24, HOME_LIST_BYTES_MAX);
    assert_int_equal(
        merge_by_hand(ONE_SLICE), HOME_LIST_BYTES_MAX - 2 + 2 * sizeof(struct kv_record));
}

static void forged_chunks_fail_a_merge(void **unused)
{
    (void)unused;
    begin_by_hand();
    begin_chunk(0);
    add_item(0);
    by_hand.chunk[0].bytes--;
    assert_int_equal(merge_by_hand(ONE_SLICE), FAILED);

    begin_by_hand();
    begin_chunk(0);
    add_homes(4, 5);
    assert_int_equal(merge_by_hand(ONE_SLICE), FAILED);

    begin_by_hand();
    begin_chunk(0);
    for (uint32_t homes = 1; homes <= 257; homes++)
        add_homes(homes, 1);
    assert_int_equal(merge_by_hand(ONE_SLICE), FAILED);
}

/* The linker calls this for calloc. */
static bool refuses_memory;
void *refusing_calloc(size_t count, size_t bytes) __asm__("__wrap_calloc");
void *real_calloc(size_t count, size_t bytes) __asm__("__real_calloc");
__attribute__((used)) void *refusing_calloc(size_t count, size_t bytes)
{
    return refuses_memory ? NULL : real_calloc(count, bytes);
}

static bool read_and_refuse_memory(
    void *context, const struct merge_chunk *chunk, struct torc_bytes *records)
{
    refuses_memory = true;
    return read_chunk(context, chunk, records);
}

static void a_lack_of_memory_fails_a_merge(void **unused)
{
    (void)unused;
    struct backup_job job = {0};
    struct merge full = {.writer = backup_create_scratch(&job, -1, "none"), .chunks = 1u << 31};
    assert_false(merge_add(&full, (struct merge_chunk){0}));
    assert_int_equal(job.error, -TORC_ENOMEM);
    backup_destroy(full.writer);

    begin_by_hand();
    begin_chunk(0);
    add_homes(1u << 24, 1);
    by_hand.read = read_and_refuse_memory;
    const size_t bytes = merge_by_hand(ONE_SLICE);
    refuses_memory = false;
    assert_int_equal(bytes, FAILED);
}

TEST_GROUP(merge)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_merge_has_the_items_of_the_last_moment),
        cmocka_unit_test(malformed_lists_are_refused),
        cmocka_unit_test(slices_read_only_their_chunks_and_stop_at_an_error),
        cmocka_unit_test(a_list_that_is_too_long_is_divided),
        cmocka_unit_test(forged_chunks_fail_a_merge),
        cmocka_unit_test(a_lack_of_memory_fails_a_merge),
    };
    return GROUP_RUN(tests);
}
