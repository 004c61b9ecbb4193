/* SPDX-License-Identifier: BSD-3-Clause
 *
 * While a member joined its chains there was a new ring each millisecond. A client fetches a ring
 * in pieces, and each time the next ring was there before it had them all: it had to begin again,
 * and wrote to a node that had left until the cluster rested.
 */
#include "engine/control/report/report.h"
#include "tests/harness/group.h"
#include "tests/harness/ring_fixture.h"

#define MS         1000000u
#define PARTITIONS 500u
#define RINGS      20u /* one each millisecond */

/* The newest ring is the one with that revision. */
static void publish(struct control *control, struct ring *ring, uint64_t revision)
{
    ring->epoch = revision;
    control->current = ring;
    control->revision = revision;
    control->now_ns = revision * MS;
}

static void all_pieces_of_a_ring_can_be_fetched(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(PARTITIONS, 5, 3, 1);
    const size_t capacity = ring_image_bytes(ring);
    struct control control = {.image_capacity = (uint32_t)capacity,
        .image = {{.bytes = fixture_memory(capacity)}, {.bytes = fixture_memory(capacity)}}};
    assert_int_equal(ring_image_of(&control, 0, 1024)->generation, 0); /* there is none yet */
    uint64_t begun[RINGS + 1] = {0}; /* fetches, by the millisecond */
    for (uint64_t now = 1; now <= RINGS; now++) {
        publish(&control, ring, now);
        begun[now] = ring_image_of(&control, 0, 1024)->generation;
        assert_true(begun[now] + 3 >= now); /* it is not old */
        for (uint64_t i = now > 2 ? now - 2 : 1; i < now; i++)
            assert_int_equal(ring_image_of(&control, begun[i], 1024)->generation, begun[i]);
    }
    publish(&control, ring, 100);
    assert_int_equal(ring_image_of(&control, 0, 1024)->generation, 100);
    assert_int_equal(ring_image_of(&control, 3, 1024)->generation, 100); /* that is gone */
    free(control.image[0].bytes);
    free(control.image[1].bytes);
    free(ring);
}

/* What comes in one piece is always the newest. */
static void a_ring_that_fits_one_chunk_is_never_old(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(PARTITIONS, 5, 3, 1);
    const size_t capacity = ring_image_bytes(ring);
    struct control control = {.image_capacity = (uint32_t)capacity,
        .image = {{.bytes = fixture_memory(capacity)}, {.bytes = fixture_memory(capacity)}}};
    for (uint64_t revision = 1; revision < RINGS; revision++) {
        publish(&control, ring, revision);
        control.now_ns = 0;
        assert_int_equal(ring_image_of(&control, 0, (uint32_t)capacity)->generation, revision);
    }
    free(control.image[0].bytes);
    free(control.image[1].bytes);
    free(ring);
}

TEST_GROUP(ring_pieces_overtaken)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_pieces_of_a_ring_can_be_fetched),
        cmocka_unit_test(a_ring_that_fits_one_chunk_is_never_old)};
    return GROUP_RUN(tests);
}
