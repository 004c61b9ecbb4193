/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/ring_fixture.h"

#include <isa-l/crc.h>

#include "engine/ring/image.h"
#include "tests/harness/group.h"

/* An image on the heap, exactly as long as it is, so that a byte too far is seen. */
struct picture {
    uint8_t *image;
    size_t bytes;
};

static struct picture picture_of(const struct ring *ring)
{
    struct picture picture = {.bytes = ring_image_bytes(ring)};
    picture.image = malloc(picture.bytes);
    assert_non_null(picture.image);
    ring_image_write(ring, picture.image);
    return picture;
}

static struct ring *read_back(const uint8_t *image, size_t bytes)
{
    size_t needs = ring_image_needs(image, bytes);
    if (needs == 0)
        return NULL;
    void *memory = fixture_memory(needs);
    struct ring *ring = ring_image_read(image, bytes, memory);
    if (ring == NULL)
        free(memory);
    return ring;
}

static void check_same(const struct ring *one, const struct ring *other)
{
    uint32_t partitions = one->partitions;
    assert_int_equal(one->bytes, other->bytes);
    assert_int_equal(one->cluster, other->cluster);
    assert_int_equal(one->epoch, other->epoch);
    assert_int_equal(one->claim, other->claim);
    assert_int_equal(one->classes, other->classes);
    assert_memory_equal(one->class, other->class, sizeof one->class);
    assert_int_equal(partitions, other->partitions);
    assert_int_equal(one->members, other->members);
    assert_memory_equal(one->member, other->member, sizeof *one->member * one->members);
    assert_memory_equal(one->chain_epoch, other->chain_epoch, sizeof(uint64_t) * partitions);
    assert_memory_equal(one->chain_length, other->chain_length, partitions);
    assert_memory_equal(one->owner, other->owner, sizeof(uint16_t) * partitions);
    assert_memory_equal(one->joined, other->joined, partitions);
    assert_memory_equal(one->leaver, other->leaver, partitions);
    assert_memory_equal(one->chain_flags, other->chain_flags, partitions);
    assert_int_equal(one->stride, other->stride);
    assert_memory_equal(
        one->chain, other->chain, sizeof *one->chain * one->stride * (size_t)partitions);
    for (uint16_t i = 0; i < one->members; i++)
        assert_int_equal(ring_member_by_id(other, one->member[i].id), i);
}

static void an_image_reads_back_as_the_ring(void **state)
{
    (void)state;
    static const uint32_t partitions[] = {1, 2, 12, 64, 1000, 65536};
    for (size_t i = 0; i < sizeof partitions / sizeof *partitions; i++) {
        for (uint16_t members = 1; members <= 9; members += 4) {
            struct ring *ring = fixture_ring(partitions[i], members, members < 3 ? members : 3, 3);
            struct picture picture = picture_of(ring);
            struct ring *other = read_back(picture.image, picture.bytes);
            assert_non_null(other);
            check_same(ring, other);
            free(picture.image);
            free(other);
            free(ring);
        }
    }
}

static void an_image_keeps_short_chains_and_members_that_are_down(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 4, 3, 2);
    ring->epoch = 7;
    ring->chain_epoch[5] = 6;
    ring->chain_length[5] = 1;
    ring->chain[5 * 5 + 1] = (struct ring_replica){RING_NO_MEMBER, 0};
    ring->chain[5 * 5 + 2] = (struct ring_replica){RING_NO_MEMBER, 0};
    ring->member[3].state = RING_MEMBER_DOWN;
    ring->member[1].rack = 7;
    ring->class[0].min_members = 2;
    ring->class[0].on_loss = RING_ON_LOSS_EMPTY;
    ring->class[0].durability = RING_DURABILITY_DISK;
    struct picture picture = picture_of(ring);
    struct ring *other = read_back(picture.image, picture.bytes);
    assert_non_null(other);
    check_same(ring, other);
    free(picture.image);
    free(other);
    free(ring);
}

static void an_image_has_all_classes(void **state)
{
    (void)state;
    struct ring_fixture fixture;
    const char *why = NULL;
    fixture_init(&fixture, 3, 4, 2, 2);
    struct ring_class other[2] = {fixture.spec.class, fixture.spec.class};
    struct ring_chain_spec chain[3 + 1 + 5];
    for (uint16_t i = 0; i < 2; i++) {
        other[i].number = i + 1u;
        other[i].hash = TORC_HASH_SHA1;
        other[i].partitions = i == 0 ? 1 : 5;
        other[i].replicas = i == 0 ? 4 : 1;
    }
    fixture.spec.more = 2;
    fixture.spec.other = other;
    for (uint32_t p = 0; p < 3 + 1 + 5; p++)
        chain[p] = (struct ring_chain_spec){.epoch = 1, .begun = 1, .length = 1};
    chain[3] = (struct ring_chain_spec){
        .epoch = 1, .begun = 1, .length = 4, .replica = {{2, 1}, {0, 0}, {3, 0}, {1, 1}}};
    void *memory = fixture_memory(ring_bytes(&fixture.spec));
    struct ring *ring = ring_build_chains(&fixture.spec, chain, memory, &why);
    assert_non_null(ring);
    struct picture picture = picture_of(ring);
    assert_true(picture.bytes <= ring_image_bytes_max(4, 3 + 1 + 5, 4));
    struct ring *read = read_back(picture.image, picture.bytes);
    assert_non_null(read);
    check_same(ring, read);
    free(picture.image);
    free(read);
    free(memory);
}

static void an_image_may_lie_at_any_alignment(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    size_t bytes = ring_image_bytes(ring);
    uint8_t *shifted = malloc(bytes + 1);
    assert_non_null(shifted);
    ring_image_write(ring, shifted + 1);
    struct ring *other = read_back(shifted + 1, bytes);
    assert_non_null(other);
    check_same(ring, other);
    free(shifted);
    free(other);
    free(ring);
}

static void every_flipped_bit_is_refused(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct picture picture = picture_of(ring);
    for (size_t bit = 0; bit < picture.bytes * 8; bit++) {
        picture.image[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        assert_int_equal(ring_image_needs(picture.image, picture.bytes), 0);
        picture.image[bit / 8] ^= (uint8_t)(1u << (bit % 8));
    }
    assert_int_not_equal(ring_image_needs(picture.image, picture.bytes), 0);
    free(picture.image);
    free(ring);
}

static void seal(uint8_t *image, size_t bytes)
{
    uint32_t crc = crc32_iscsi(image + 8, (int)(bytes - 8), 0xffffffffu);
    memcpy(image + offsetof(struct ring_image_head, crc), &crc, sizeof crc);
}

/* Whatever an accepted image said: all that a client indexes with is in range. */
static void check_sound(const struct ring *ring)
{
    assert_true(ring->members >= 1 && ring->members <= TORC_NODES_MAX);
    assert_true(ring->classes >= 1 && ring->classes <= RING_CLASSES_MAX);
    for (uint16_t i = 0; i < ring->members; i++)
        assert_true(memchr(ring->member[i].name, 0, RING_NAME_BYTES) != NULL);
    for (uint32_t i = 0; i < ring->partitions; i++) {
        const struct ring_replica *row = ring_chain(ring, i);
        assert_true(ring_chain_places(ring, i) <= ring->stride);
        assert_true(ring->chain_length[i] > 0 || ring->chain_flags[i] == RING_CHAIN_WAITING);
        assert_true(ring->owner[i] < ring->members || ring->chain_length[i] == 0);
        for (uint8_t place = 0; place < ring_chain_places(ring, i); place++) {
            assert_true(row[place].member < ring->members);
            assert_true(row[place].worker < ring->member[row[place].member].workers);
        }
    }
}

/* Is it a byte of the image below that means nothing yet, or whose value may mean nothing? */
static bool is_ignored(size_t at)
{
    const size_t classes = sizeof(struct ring_image_head) + 3 * sizeof(struct ring_image_member);
    const size_t buckets = classes + sizeof(struct ring_image_class);
    const size_t partitions = buckets + sizeof(struct ring_bucket);
    const size_t partition =
        sizeof(struct ring_image_partition) + 5 * sizeof(struct ring_image_replica);
    if (at < sizeof(struct ring_image_head))
        return at == offsetof(struct ring_image_head, claim) ||
               at >= offsetof(struct ring_image_head, level);
    if (at < classes) {
        const size_t in_member =
            (at - sizeof(struct ring_image_head)) % sizeof(struct ring_image_member);
        return in_member / 2 == offsetof(struct ring_image_member, state) / 2;
    }
    if (at < buckets) /* nor does a client need to know the service */
        return (at - classes >= offsetof(struct ring_image_class, on_loss) &&
                   at - classes <= offsetof(struct ring_image_class, cell_bits)) ||
               at - classes >= offsetof(struct ring_image_class, divisions);
    if (at < partitions)
        return at - buckets >= offsetof(struct ring_bucket, reserved) &&
               at - buckets < offsetof(struct ring_bucket, ttl_ms);
    return (at - partitions) % partition >= offsetof(struct ring_image_partition, flags) &&
           (at - partitions) % partition < sizeof(struct ring_image_partition);
}

/* What was accepted was also understood: the ring writes the same image again, but for the byte at
 * `at` if that means nothing yet. */
static void check_writes(const struct ring *ring, const uint8_t *image, size_t bytes, size_t at)
{
    assert_int_equal(ring_image_bytes(ring), bytes);
    struct picture again = picture_of(ring);
    const size_t blocks = sizeof(struct ring_image_head) + 3 * sizeof(struct ring_image_member) +
                          offsetof(struct ring_image_class, kv_blocks);
    if (is_ignored(at))
        again.image[at] = image[at];
    if (at >= blocks && at < blocks + sizeof(uint64_t)) /* more than there can be here: the most */
        memcpy(again.image + blocks, image + blocks, sizeof(uint64_t));
    seal(again.image, bytes);
    assert_memory_equal(again.image, image, bytes);
    free(again.image);
}

static void a_liar_with_a_good_crc_is_refused_or_harmless(void **state)
{
    (void)state;
    static const uint8_t damage[] = {0x01, 0x02, 0x04, 0x08, 0x10, 0x20, 0x40, 0x80, 0xff};
    uint32_t refused = 0;
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct picture picture = picture_of(ring);
    for (size_t at = 8; at < picture.bytes; at++) {
        for (size_t i = 0; i < sizeof damage; i++) {
            picture.image[at] ^= damage[i];
            seal(picture.image, picture.bytes);
            struct ring *other = read_back(picture.image, picture.bytes);
            refused += other == NULL;
            if (other != NULL) {
                check_sound(other);
                check_writes(other, picture.image, picture.bytes, at);
            }
            free(other);
            picture.image[at] ^= damage[i];
        }
    }
    assert_true(refused > 0);
    free(picture.image);
    free(ring);
}

static void every_other_length_is_refused(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(3, 3, 2, 2);
    struct picture picture = picture_of(ring);
    for (size_t bytes = 0; bytes < picture.bytes; bytes++) {
        uint8_t *part = malloc(bytes + 1);
        assert_non_null(part);
        memcpy(part, picture.image, bytes);
        if (bytes >= sizeof(struct ring_image_head)) {
            uint32_t claimed = (uint32_t)bytes; /* a liar: its length agrees, and its CRC */
            memcpy(part + offsetof(struct ring_image_head, bytes), &claimed, sizeof claimed);
            seal(part, bytes);
        }
        assert_int_equal(ring_image_needs(part, bytes), 0);
        free(part);
    }
    picture.image = realloc(picture.image, picture.bytes + 1);
    picture.image[picture.bytes] = 0;
    assert_int_equal(ring_image_needs(picture.image, picture.bytes + 1), 0);
    free(picture.image);
    free(ring);
}

/* One field of a 12-partition image set to a value it must not have; CRC right. */
static void check_field_refused(size_t offset, size_t bytes, uint64_t value)
{
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct picture picture = picture_of(ring);
    memcpy(picture.image + offset, &value, bytes);
    seal(picture.image, picture.bytes);
    struct ring *other = read_back(picture.image, picture.bytes);
    if (other != NULL)
        fail_msg("offset %zu took %llu", offset, (unsigned long long)value);
    free(picture.image);
    free(ring);
}

#define HEAD(field, value)                                                                         \
    check_field_refused(offsetof(struct ring_image_head, field),                                   \
        sizeof(((struct ring_image_head *)0)->field), value)
#define MEMBER_1 (sizeof(struct ring_image_head) + sizeof(struct ring_image_member))
#define MEMBER(field, value)                                                                       \
    check_field_refused(MEMBER_1 + offsetof(struct ring_image_member, field),                      \
        sizeof(((struct ring_image_member *)0)->field), value)
#define CLASS_0 (sizeof(struct ring_image_head) + 3 * sizeof(struct ring_image_member))
#define CLASS(field, value)                                                                        \
    check_field_refused(CLASS_0 + offsetof(struct ring_image_class, field),                        \
        sizeof(((struct ring_image_class *)0)->field), value)
#define BUCKET_0 (CLASS_0 + sizeof(struct ring_image_class))
#define BUCKET(field, value)                                                                       \
    check_field_refused(BUCKET_0 + offsetof(struct ring_bucket, field),                            \
        sizeof(((struct ring_bucket *)0)->field), value)
#define PARTITION_0 (BUCKET_0 + sizeof(struct ring_bucket))
#define PARTITION(field, value)                                                                    \
    check_field_refused(PARTITION_0 + offsetof(struct ring_image_partition, field),                \
        sizeof(((struct ring_image_partition *)0)->field), value)
#define REPLICA(place, value)                                                                      \
    check_field_refused(                                                                           \
        PARTITION_0 + sizeof(struct ring_image_partition) + sizeof(uint16_t) * (place), 2, value)

static void a_head_out_of_range_is_refused(void **state)
{
    (void)state;
    HEAD(magic, 0);
    HEAD(version, 0);
    HEAD(version, 1); /* without joiners: of a time before there were any */
    HEAD(version, 2); /* of one class only */
    HEAD(version, 4);
    HEAD(members, 0);
    HEAD(members, 0xffff);
    HEAD(bytes, 0xffffffff);
    HEAD(cluster, 0);
    HEAD(epoch, 0);
    HEAD(classes, 0);
    HEAD(classes, 2);
    HEAD(buckets, 0);
    HEAD(buckets, 2);
    HEAD(buckets, 0xffff);
    HEAD(needs, 1);
    HEAD(member_bytes, 55);
    HEAD(class_bytes, 65);
    HEAD(bucket_bytes, 0);
    HEAD(partition_bytes, 0xffff);
    HEAD(session_window, 3);
    HEAD(window, 0);
    HEAD(sessions, 0);
    CLASS(number, 1);
    CLASS(partitions, 0);
    CLASS(partitions, 0xffffffff);
    CLASS(replicas, 0);
    CLASS(replicas, 4);
    CLASS(hash, 0);
    CLASS(hash, 3);
    CLASS(min_members, 9);
    CLASS(needs, 1);
    BUCKET(id, 1); /* the first is 0 */
    BUCKET(needs, 1);
}

static void a_member_or_a_chain_out_of_range_is_refused(void **state)
{
    (void)state;
    MEMBER(id, 0);
    MEMBER(id, 1); /* member 0 has it */
    MEMBER(workers, 0);
    MEMBER(workers, 65);
    MEMBER(state, 4); /* unused, and yet it has an id */
    MEMBER(port, 65535);
    MEMBER(ip, 0xe0000001); /* stands for an IPv6 address, which the image lacks */
    PARTITION(chain_epoch, 0);
    PARTITION(chain_epoch, 2); /* the ring's is 1 */
    PARTITION(owner, 3);
    PARTITION(length, 0);
    PARTITION(length, 4); /* there are only three */
    PARTITION(length, 5);
    PARTITION(joined, 1); /* the same */
    PARTITION(joined, 2);
    PARTITION(leaver, 4);
    PARTITION(length, 2); /* leaves a replica past the end */
    REPLICA(0, 3);        /* member */
    REPLICA(1, 2);        /* worker */
    REPLICA(2, 0);        /* the head again */
}

/* As a later release may send it, whose clients know more than this one. */
static void what_is_not_known_is_left_out(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct ring_bucket bucket[] = {{.name = "default"}, {.id = 2, .name = "odd"},
        {.id = 3, .name = "tagged", .part = RING_PART_TAG}, {.id = 7, .name = "gone"}};
    struct ring_bucket *kept = ring->bucket;
    ring->bucket = bucket;
    ring->buckets = 4;
    for (unsigned turn = 0; turn < 5; turn++) {
        bucket[1].needs = turn == 1;
        bucket[1].part = turn == 2 ? 200 : RING_PART_ALL;
        bucket[1].class = turn == 3 ? 9 : 0;
        bucket[1].reserved[3] = turn == 4; /* that is ignored */
        bucket[3].state = RING_BUCKET_GOES;
        struct picture picture = picture_of(ring);
        struct ring *other = read_back(picture.image, picture.bytes);
        assert_non_null(other);
        const bool is_known = turn == 0 || turn == 4;
        assert_int_equal(other->buckets, is_known ? 3 : 2);
        assert_int_equal(ring_bucket_find(other->bucket, other->buckets, 2) != NULL, is_known);
        assert_string_equal(ring_bucket_find(other->bucket, other->buckets, 3)->name, "tagged");
        assert_null(ring_bucket_find(other->bucket, other->buckets, 7));
        free(other);
        free(picture.image);
    }
    ring->bucket = kept;
    free(ring);
}

/* Values of a later release that are the members' business alone: clients find their keys. */
static void values_that_are_not_known_do_not_matter(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct picture picture = picture_of(ring);
    uint8_t *class = picture.image + CLASS_0;
    const uint64_t blocks = UINT64_C(1) << 40;
    picture.image[offsetof(struct ring_image_head, claim)] = 3;
    picture.image[MEMBER_1 + offsetof(struct ring_image_member, state)] = 5;
    picture.image[PARTITION_0 + offsetof(struct ring_image_partition, flags)] = 0x82;
    class[offsetof(struct ring_image_class, on_loss)] = RING_ON_LOSS_SALVAGE + 1;
    class[offsetof(struct ring_image_class, durability)] = 200;
    memcpy(class + offsetof(struct ring_image_class, kv_blocks), &blocks, sizeof blocks);
    seal(picture.image, picture.bytes);
    struct ring *other = read_back(picture.image, picture.bytes);
    assert_non_null(other);
    assert_int_equal(other->class[0].kv_blocks, UINT32_MAX);
    other->class[0].kv_blocks = ring->class[0].kv_blocks;
    check_same(ring, other);
    free(other);
    free(picture.image);
    free(ring);
}

/* Each record is longer by some bytes that this release does not know. */
static void longer_records_are_read_as_far_as_they_are_known(void **state)
{
    (void)state;
    enum { MORE = 8 };
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct picture picture = picture_of(ring);
    const size_t chain = 5 * sizeof(struct ring_image_replica);
    const struct {
        size_t count, known, rest;
    } tables[] = {{3, sizeof(struct ring_image_member), 0}, {1, sizeof(struct ring_image_class), 0},
        {1, sizeof(struct ring_bucket), 0}, {12, sizeof(struct ring_image_partition), chain}};
    struct ring_image_head head;
    uint8_t *longer = malloc(picture.bytes + 17 * MORE), *to = longer + sizeof head;
    const uint8_t *from = picture.image + sizeof head;
    memcpy(&head, picture.image, sizeof head);
    for (unsigned i = 0; i < 4; i++)
        for (size_t record = 0; record < tables[i].count; record++) {
            memcpy(to, from, tables[i].known);
            memset(to + tables[i].known, 0xa5, MORE);
            memcpy(to + tables[i].known + MORE, from + tables[i].known, tables[i].rest);
            from += tables[i].known + tables[i].rest;
            to += tables[i].known + MORE + tables[i].rest;
        }
    head.member_bytes += MORE;
    head.class_bytes += MORE;
    head.bucket_bytes += MORE;
    head.partition_bytes += MORE;
    head.bytes = (uint32_t)(to - longer);
    memcpy(longer, &head, sizeof head);
    seal(longer, head.bytes);
    struct ring *other = read_back(longer, head.bytes);
    assert_non_null(other);
    check_same(ring, other);
    free(other);
    free(longer);
    free(picture.image);
    free(ring);
}

static void a_name_without_an_end_is_refused(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 3, 3, 2);
    struct picture picture = picture_of(ring);
    memset(picture.image + MEMBER_1 + offsetof(struct ring_image_member, name), 'x', 32);
    seal(picture.image, picture.bytes);
    assert_int_equal(ring_image_needs(picture.image, picture.bytes), 0);
    free(picture.image);
    free(ring);
}

TEST_GROUP(ring_image)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_image_reads_back_as_the_ring),
        cmocka_unit_test(an_image_keeps_short_chains_and_members_that_are_down),
        cmocka_unit_test(an_image_has_all_classes),
        cmocka_unit_test(an_image_may_lie_at_any_alignment),
        cmocka_unit_test(every_flipped_bit_is_refused),
        cmocka_unit_test(a_liar_with_a_good_crc_is_refused_or_harmless),
        cmocka_unit_test(every_other_length_is_refused),
        cmocka_unit_test(a_head_out_of_range_is_refused),
        cmocka_unit_test(a_member_or_a_chain_out_of_range_is_refused),
        cmocka_unit_test(a_name_without_an_end_is_refused),
        cmocka_unit_test(what_is_not_known_is_left_out),
        cmocka_unit_test(values_that_are_not_known_do_not_matter),
        cmocka_unit_test(longer_records_are_read_as_far_as_they_are_known),
    };
    return GROUP_RUN(tests);
}
