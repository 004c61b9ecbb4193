/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/ring/cover.h"
#include "tests/harness/group.h"
#include "tests/harness/ring_fixture.h"

/* Each partition is in one share, of a member that has it. */
static void check_cover(const struct ring *ring, const struct ring_share *share, uint32_t count)
{
    static uint8_t covered[TORC_PARTITIONS_MAX];
    memset(covered, 0, ring->partitions);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t p = 0; p < share[i].partitions; p++) {
            const uint32_t partition = (share[i].first + p) % ring->partitions;
            bool has = false;
            for (uint32_t place = 0; place < ring->chain_length[partition]; place++)
                has |= ring_chain(ring, partition)[place].member == share[i].member;
            assert_true(has);
            covered[partition]++;
        }
    for (uint32_t i = 0; i < ring->partitions; i++)
        assert_int_equal(covered[i], 1);
}

static uint32_t cover(uint32_t partitions, uint16_t members, uint16_t replicas)
{
    struct ring *ring = fixture_ring(partitions, members, replicas, 1);
    struct ring_share *share = calloc(partitions, sizeof *share);
    const uint32_t count = ring_cover(ring, &ring->class[0], replicas, share);
    check_cover(ring, share, count);
    free(share);
    free(ring);
    return count;
}

/* Where all nodes are up, a node in N answers. */
static void a_fresh_ring_needs_as_few_as_there_can_be(void **state)
{
    (void)state;
    assert_int_equal(cover(64, 4, 3), 22);
    assert_int_equal(cover(64, 5, 3), 22);
    assert_int_equal(cover(64, 5, 4), 16);
    assert_int_equal(cover(8, 4, 3), 3);
    assert_int_equal(cover(12, 3, 3), 4);
    assert_int_equal(cover(12, 4, 3), 4);
    assert_int_equal(cover(64, 1, 1), 64);
}

static void any_ring_is_covered(void **state)
{
    (void)state;
    for (uint16_t members = 1; members <= 9; members++)
        for (uint32_t partitions = 1; partitions <= 40; partitions++)
            for (uint16_t replicas = 1; replicas <= members && replicas <= 4; replicas++) {
                const uint32_t count = cover(partitions, members, replicas);
                assert_in_range(count, (partitions + replicas - 1) / replicas, partitions);
            }
}

static void a_partition_without_members_is_a_share_of_nobody(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 4, 3, 1);
    struct ring_share share[12];
    uint32_t lost = 0;
    ring->chain_length[5] = 0;
    const uint32_t count = ring_cover(ring, &ring->class[0], 3, share);
    for (uint32_t i = 0; i < count; i++) {
        lost += share[i].member == RING_NO_MEMBER;
        assert_true(
            share[i].member != RING_NO_MEMBER || (share[i].first == 5 && share[i].partitions == 1));
    }
    assert_int_equal(lost, 1);
    free(ring);
}

TEST_GROUP(ring_cover)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fresh_ring_needs_as_few_as_there_can_be),
        cmocka_unit_test(any_ring_is_covered),
        cmocka_unit_test(a_partition_without_members_is_a_share_of_nobody),
    };
    return GROUP_RUN(tests);
}
