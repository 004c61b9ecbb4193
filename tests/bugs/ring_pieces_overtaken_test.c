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

static void images_create(struct control *control)
{
    for (unsigned i = 0; i < CONTROL_IMAGES; i++)
        control->image[i].bytes = fixture_memory(control->image_capacity);
}

static void images_free(struct control *control)
{
    for (unsigned i = 0; i < CONTROL_IMAGES; i++)
        free(control->image[i].bytes);
}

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
    struct control control = {.image_capacity = (uint32_t)capacity};
    images_create(&control);
    assert_int_equal(ring_image_of(&control, 0, 1024)->generation, 0); /* there is none yet */
    uint64_t begun[RINGS + 1] = {0}; /* fetches, by the millisecond */
    for (uint64_t now = 1; now <= RINGS; now++) {
        publish(&control, ring, now);
        begun[now] = ring_image_of(&control, 0, 1024)->generation;
        assert_int_equal(begun[now], now);
        for (uint64_t i = now > 2 ? now - 2 : 1; i < now; i++)
            assert_int_equal(ring_image_of(&control, begun[i], 1024)->generation, begun[i]);
    }
    publish(&control, ring, 100);
    assert_int_equal(ring_image_of(&control, 0, 1024)->generation, 100);
    assert_int_equal(ring_image_of(&control, 3, 1024)->generation, 100); /* that is gone */
    images_free(&control);
    free(ring);
}

/* With ten rings per millisecond the images run out. Each fetch still has two milliseconds. */
static void a_storm_of_rings_ends_no_fetch(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(PARTITIONS, 5, 3, 1);
    struct control control = {.image_capacity = (uint32_t)ring_image_bytes(ring)};
    images_create(&control);
    uint64_t begun[100];
    for (uint64_t now = 1; now < 100; now++) {
        publish(&control, ring, now);
        control.now_ns /= 10;
        begun[now] = ring_image_of(&control, 0, 1024)->generation;
        assert_true(begun[now] + 30 >= now);
        if (now > 20)
            assert_int_equal(
                ring_image_of(&control, begun[now - 20], 1024)->generation, begun[now - 20]);
    }
    images_free(&control);
    free(ring);
}

/* What comes in one piece is always the newest. */
static void a_ring_that_fits_one_chunk_is_never_old(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(PARTITIONS, 5, 3, 1);
    const size_t capacity = ring_image_bytes(ring);
    struct control control = {.image_capacity = (uint32_t)capacity};
    images_create(&control);
    for (uint64_t revision = 1; revision < RINGS; revision++) {
        publish(&control, ring, revision);
        control.now_ns = 0;
        assert_int_equal(ring_image_of(&control, 0, (uint32_t)capacity)->generation, revision);
    }
    images_free(&control);
    free(ring);
}

TEST_GROUP(ring_pieces_overtaken)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_pieces_of_a_ring_can_be_fetched),
        cmocka_unit_test(a_storm_of_rings_ends_no_fetch),
        cmocka_unit_test(a_ring_that_fits_one_chunk_is_never_old)};
    return GROUP_RUN(tests);
}
