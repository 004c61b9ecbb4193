/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Between sites, small congestion windows slowed calls although no packet was being lost. A window
 * kept the size that an earlier spell of loss had left. And where a write usually takes 20 ms, each
 * timeout halved it. Seed 9800700178 showed both.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS TALE_MS

/* A write takes four hops of 6 ms. */
static struct world *between_sites(void)
{
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 3,
        .partitions = 1,
        .delay_ns = 6 * MS,
        .heartbeat_ns = 100 * MS,
        .lease_ns = 3000 * MS,
        .large_logs = true,
        .receive_packets = 1024,
        .class = {.window = 256, .session_window = 64, .kv_blocks = 4000}});
    durable_whole(world);
    return world;
}

static uint64_t time_of_puts(struct world *world, struct load *load)
{
    const uint64_t begun_ns = world_now_ns(world);
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), 200);
    return world_now_ns(world) - begun_ns;
}

static const struct load_config puts_of_a_packet = {
    .keys = 200, .value_bytes = 1000, .every_ns = MS, .deadline_ns = 60000 * MS};

static void idle_senders_forget_a_spell_of_loss(void **state)
{
    (void)state;
    struct world *world = between_sites();
    struct load *load = load_create(world, &puts_of_a_packet);
    const uint64_t first_ns = time_of_puts(world, load);
    world_faults(world, 200, 0, 0, 0);
    assert_true(time_of_puts(world, load) > 4 * first_ns);
    world_faults(world, 0, 0, 0, 0);
    world_run(world, 5000 * MS);
    assert_in_range(time_of_puts(world, load), 1, 2 * first_ns);
    load_destroy(load);
    world_destroy(world);
}

static void a_short_pause_on_a_long_path_is_no_deep_queue(void **state)
{
    (void)state;
    struct world *world = between_sites();
    struct load *load = load_create(world, &puts_of_a_packet);
    load_resume(load);
    world_run(world, 1000 * MS);
    const struct client_counters before = *load_client_counters(load, 0);
    for (unsigned i = 0; i < 9; i++) {
        world_pause(world, 1 + i % 3, 12 * MS);
        world_run(world, 200 * MS);
    }
    assert_in_range(load_client_counters(load, 0)->timeouts - before.timeouts, 9, 1000);
    assert_int_equal(load_client_counters(load, 0)->congested, before.congested);
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(window_stays_small)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(idle_senders_forget_a_spell_of_loss),
        cmocka_unit_test(a_short_pause_on_a_long_path_is_no_deep_queue),
    };
    return GROUP_RUN(tests);
}
