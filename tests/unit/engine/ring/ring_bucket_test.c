/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Buckets: which part of a key counts, and what a bucket may be.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "engine/ring/ring.h"
#include "tests/harness/group.h"

static void check_fragment(uint8_t part, char delimiter, const char *key, const char *counts)
{
    const struct ring_bucket bucket = {.id = 3, .part = part, .delimiter = (uint8_t)delimiter};
    uint32_t bytes;
    const uint8_t *found =
        ring_bucket_part(&bucket, (const uint8_t *)key, (uint32_t)strlen(key), &bytes);
    assert_int_equal(bytes, strlen(counts));
    assert_memory_equal(found, counts, bytes);
}

static void the_part_of_a_key_that_counts(void **state)
{
    (void)state;
    check_fragment(RING_PART_ALL, 0, "a{b}/c", "a{b}/c");
    check_fragment(RING_PART_DELIMITER, '/', "user/7/name", "user");
    check_fragment(RING_PART_DELIMITER, '/', "/7", "");
    check_fragment(RING_PART_DELIMITER, '/', "user", "user");
    /* as Redis Cluster has it */
    check_fragment(RING_PART_TAG, 0, "{user1000}.following", "user1000");
    check_fragment(RING_PART_TAG, 0, "foo{}{bar}", "foo{}{bar}");
    check_fragment(RING_PART_TAG, 0, "foo{{bar}}zap", "{bar");
    check_fragment(RING_PART_TAG, 0, "foo{bar}{zap}", "bar");
    check_fragment(RING_PART_TAG, 0, "foo{bar", "foo{bar");
    check_fragment(RING_PART_TAG, 0, "foo}bar{", "foo}bar{");
}

static struct ring_hash hash_of(const struct ring_bucket *bucket, const char *key)
{
    return ring_hash_part(
        TORC_HASH_XXH3, bucket, ring_hash_in(bucket->id, key, strlen(key)), key, strlen(key));
}

static void keys_with_the_same_tag_lie_together(void **state)
{
    (void)state;
    const struct ring_bucket tagged = {.id = 9, .part = RING_PART_TAG}, whole = {.id = 9};
    const struct ring_hash one = hash_of(&tagged, "{u}a"), other = hash_of(&tagged, "{u}b");
    const struct ring_hash alone = hash_of(&whole, "u");
    assert_memory_equal(&one, &other, sizeof one);
    assert_memory_equal(&one, &alone, sizeof one);
}

/* The first has the places that keys had before there were buckets. */
static void the_same_key_has_another_place_in_each_bucket(void **state)
{
    (void)state;
    const struct ring_bucket first = {0}, second = {.id = 1};
    const struct ring_hash one = hash_of(&first, "key"), other = hash_of(&second, "key");
    const struct ring_hash before = ring_hash_key(TORC_HASH_XXH3, "key", 3);
    assert_memory_equal(&one, &before, sizeof one);
    assert_memory_not_equal(&one, &other, sizeof one);
}

static void a_bucket_is_found_by_its_id(void **state)
{
    (void)state;
    const struct ring_bucket bucket[] = {{.id = 0}, {.id = 3}, {.id = 4}, {.id = 900}};
    for (uint32_t count = 0; count <= 4; count++)
        for (uint32_t id = 0; id < 1000; id++) {
            const struct ring_bucket *found = ring_bucket_find(bucket, count, (uint16_t)id);
            const struct ring_bucket *wanted = NULL;
            for (uint32_t i = 0; i < count; i++)
                wanted = bucket[i].id == id ? &bucket[i] : wanted;
            assert_ptr_equal(found, wanted);
        }
}

static void what_makes_no_sense_is_named(void **state)
{
    (void)state;
    struct ring_bucket bucket = {.name = "a-b_c.9"};
    assert_null(ring_bucket_fault(&bucket));
    bucket.name[1] = ' ';
    assert_non_null(ring_bucket_fault(&bucket));
    memset(bucket.name, 'x', sizeof bucket.name);
    assert_non_null(ring_bucket_fault(&bucket));
    bucket = (struct ring_bucket){.name = ""};
    assert_non_null(ring_bucket_fault(&bucket));
    bucket = (struct ring_bucket){.name = "a", .delimiter = '/'};
    assert_non_null(ring_bucket_fault(&bucket));
    bucket = (struct ring_bucket){.name = "a", .part = RING_PART_NOTHING};
    assert_non_null(ring_bucket_fault(&bucket));
    bucket = (struct ring_bucket){.name = "a", .read = 3};
    assert_non_null(ring_bucket_fault(&bucket));
    bucket = (struct ring_bucket){.name = "a", .eviction = RING_EVICTION_ON + 1};
    assert_non_null(ring_bucket_fault(&bucket));
}

TEST_GROUP(ring_bucket)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_part_of_a_key_that_counts),
        cmocka_unit_test(keys_with_the_same_tag_lie_together),
        cmocka_unit_test(the_same_key_has_another_place_in_each_bucket),
        cmocka_unit_test(a_bucket_is_found_by_its_id),
        cmocka_unit_test(what_makes_no_sense_is_named),
    };
    return GROUP_RUN(tests);
}
