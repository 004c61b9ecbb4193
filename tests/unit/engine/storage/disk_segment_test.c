/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Heads of segments: what belongs here, and the name of what does not.
 */
#include <isa-l/crc.h>

#include "tests/harness/group.h"
#include "tests/unit/engine/storage/disk_fixture.h"

static const struct disk_place own_place = {
    .identity = {.cluster = 77, .node = 3, .disk = {1, 2, 3}},
    .stream = 5,
    .segment = 9,
    .first_batch = 100};

static uint8_t block[TORC_DISK_BLOCK];

static enum disk_head check_against(struct disk_place written)
{
    disk_segment_write(block, &written, 1 << 20);
    return disk_segment_check(block, sizeof block, &own_place);
}

static void a_head_belongs_where_it_was_written_for(void **state)
{
    (void)state;
    assert_int_equal(check_against(own_place), DISK_HEAD_FINE);
}

static void a_stranger_is_named(void **state)
{
    (void)state;
    struct disk_place other = own_place;
    other.identity.cluster = 78;
    assert_int_equal(check_against(other), DISK_HEAD_FOREIGN_CLUSTER);
    other = own_place;
    other.identity.node = 4;
    assert_int_equal(check_against(other), DISK_HEAD_FOREIGN_NODE);
    other = own_place;
    other.identity.disk[15] = 1;
    assert_int_equal(check_against(other), DISK_HEAD_FOREIGN_DISK);
    other = own_place;
    other.stream = 6;
    assert_int_equal(check_against(other), DISK_HEAD_FOREIGN_STREAM);
    other = own_place;
    other.segment = 8;
    assert_int_equal(check_against(other), DISK_HEAD_MISPLACED);
    other = own_place;
    other.first_batch = 101;
    assert_int_equal(check_against(other), DISK_HEAD_MISPLACED);
}

static void another_version_is_named_before_all_else(void **state)
{
    (void)state;
    struct disk_place other = own_place;
    other.identity.cluster = 78;
    disk_segment_write(block, &other, 1 << 20);
    struct disk_segment head;
    memcpy(&head, block, sizeof head);
    head.version = DISK_VERSION + 1;
    memcpy(block, &head, sizeof head);
    assert_int_equal(disk_segment_check(block, sizeof block, &own_place), DISK_HEAD_DAMAGED);
    head.crc = crc32_iscsi(block + 8, (int)(sizeof block - 8), 0xffffffffu);
    memcpy(block, &head, sizeof head);
    assert_int_equal(
        disk_segment_check(block, sizeof block, &own_place), DISK_HEAD_FOREIGN_VERSION);
}

/* What differs lies in the records of a stream. */
static void a_segment_of_format_1_is_read(void **state)
{
    (void)state;
    disk_segment_write(block, &own_place, 1 << 20);
    struct disk_segment head;
    memcpy(&head, block, sizeof head);
    for (head.version = 0; head.version <= DISK_VERSION; head.version++) {
        memcpy(block, &head, sizeof head);
        head.crc = crc32_iscsi(block + 8, (int)(sizeof block - 8), 0xffffffffu);
        memcpy(block, &head, sizeof head);
        assert_int_equal(disk_segment_check(block, sizeof block, &own_place),
            head.version == 0 ? DISK_HEAD_FOREIGN_VERSION : DISK_HEAD_FINE);
    }
}

static void every_flipped_byte_of_a_head_is_seen(void **state)
{
    (void)state;
    disk_segment_write(block, &own_place, 1 << 20);
    for (unsigned i = 0; i < sizeof block; i++) {
        block[i] ^= 0x40;
        assert_int_equal(disk_segment_check(block, sizeof block, &own_place), DISK_HEAD_DAMAGED);
        block[i] ^= 0x40;
    }
}

static void a_head_that_was_never_written_is_absent(void **state)
{
    (void)state;
    memset(block, 0, sizeof block);
    assert_int_equal(disk_segment_check(block, sizeof block, &own_place), DISK_HEAD_ABSENT);
    assert_int_equal(disk_segment_check(block, 0, &own_place), DISK_HEAD_ABSENT);
    disk_segment_write(block, &own_place, 1 << 20);
    assert_int_equal(disk_segment_check(block, 100, &own_place), DISK_HEAD_ABSENT);
    assert_int_equal(disk_segment_check(block, 1000, &own_place), DISK_HEAD_DAMAGED);
}

static void each_place_has_its_own_seed(void **state)
{
    (void)state;
    struct disk_place other[6] = {own_place, own_place, own_place, own_place, own_place, own_place};
    other[0].identity.cluster++;
    other[1].identity.node++;
    other[2].identity.disk[0]++;
    other[3].stream++;
    other[4].segment++;
    other[5].first_batch++;
    for (int i = 0; i < 6; i++)
        assert_true(disk_seed(&other[i]) != disk_seed(&own_place));
    assert_true(disk_seed(&own_place) == disk_seed(&own_place));
}

static void every_answer_has_a_text(void **state)
{
    (void)state;
    for (int i = 0; i <= DISK_HEAD_MISPLACED; i++)
        assert_true(strlen(disk_head_text((enum disk_head)i)) > 5);
    assert_string_equal(disk_head_text((enum disk_head)99), "unknown");
}

TEST_GROUP(disk_segment)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_head_belongs_where_it_was_written_for),
        cmocka_unit_test(a_stranger_is_named),
        cmocka_unit_test(another_version_is_named_before_all_else),
        cmocka_unit_test(a_segment_of_format_1_is_read),
        cmocka_unit_test(every_flipped_byte_of_a_head_is_seen),
        cmocka_unit_test(a_head_that_was_never_written_is_absent),
        cmocka_unit_test(each_place_has_its_own_seed),
        cmocka_unit_test(every_answer_has_a_text),
    };
    return GROUP_RUN(tests);
}
