/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A peer without memory withholds packets, and they time out as if it paused. The link then sent
 * only four packets after each timeout, and the one that would free the peer's memory waited for
 * its turn: for seconds, although the peer was there all the time.
 */
#include "engine/link/link.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS             1000000ull
#define GAP            100u /* the entry that is lost */
/* The shortest timeout, doubled as often as it may be, and a round trip. */
#define TIMEOUT_MAX_NS (64 * LINK_RTO_MIN_NS + MS)

static bool has_the_gap(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)from, (void)to;
    struct wire_view view;
    if (wire_open(packet, bytes, WORLD_CLUSTER, &view) != WIRE_TAKEN ||
        view.header.type != WIRE_DATA)
        return false;
    const uint8_t *cursor = view.frames;
    for (const struct wire_frame *frame; (frame = wire_next(&view, &cursor)) != NULL;)
        if (frame->type == WIRE_FRAME_FORWARD &&
            ((const struct wire_entry *)(frame + 1))->sequence == GAP)
            return true;
    return false;
}

static bool gap_is_filled(struct world *world, void *context)
{
    (void)context;
    return WORLD_COUNTER(world, 1, entries_applied) >= GAP;
}

/* Entries behind the gap fill the tail's memory for entries that come early; it withholds more. */
static void a_peer_that_withholds_gets_the_missing_entry_with_the_next_timeout(void **unused)
{
    (void)unused;
    for (uint64_t lost_ms = 50; lost_ms <= 150; lost_ms += 100) {
        struct world *world = world_create(&(struct world_config){.nodes = 2,
            .partitions = 1,
            .class = {.window = 1024, .session_window = 128},
            .receive_packets = 1024,
            .log_bytes = 16 << 20});
        assert_true(world_serving(world, 5000 * MS));
        world_lose_if(world, has_the_gap, NULL);
        struct load *load = load_create(world, &(struct load_config){.clients = 8,
                                                   .keys = 200,
                                                   .operations = 250,
                                                   .in_flight = 100,
                                                   .value_bytes = 1000,
                                                   .deadline_ns = 20000 * MS});
        world_run(world, lost_ms * MS);
        assert_true(WORLD_COUNTER(world, 2, drop_withheld) > 0);
        assert_false(gap_is_filled(world, NULL));
        world_lose_if(world, NULL, NULL);
        assert_true(world_run_until(world, gap_is_filled, NULL, TIMEOUT_MAX_NS));
        assert_true(load_run(load, 10000 * MS));
        assert_int_equal(load_counts(load).mismatches, 0);
        load_destroy(load);
        world_destroy(world);
    }
}

TEST_GROUP(withholding_taken_for_a_pause)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_peer_that_withholds_gets_the_missing_entry_with_the_next_timeout),
    };
    return GROUP_RUN(tests);
}
