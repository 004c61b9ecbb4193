/* SPDX-License-Identifier: BSD-3-Clause
 *
 * memory.total and `partitions: auto`, by counting: no node takes its memory.
 */
#include "drivers/host/machine/fit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <torc/error.h>

#include "drivers/host/machine/memory.h"
#include "tests/harness/group.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static struct node_config engine;
static struct host_estimate estimate;
static char error[HOST_ERROR_BYTES];

/* Of one among three equal nodes. */
static int estimate_of(const char *memory, const char *cluster, unsigned workers)
{
    char text[1024];
    struct host_config config;
    const int bytes = snprintf(text, sizeof text,
        "{node: 1, data_dir: /none, memory: {%s}, cluster: {name: c, %s, "
        "replicas: 3, members: ["
        "{id: 1, name: a, address: 127.0.0.1, workers: %u},"
        "{id: 2, name: b, address: 127.0.0.2, workers: %u},"
        "{id: 3, name: c, address: 127.0.0.3, workers: %u}]}}",
        memory, cluster, workers, workers, workers);
    int result = host_config_parse("t.yaml", text, (size_t)bytes, &config, error);
    if (result != 0)
        return result;
    host_config_node(&config, &engine);
    result = host_estimate(&config, &engine, &estimate, error, sizeof error);
    host_config_free(&config);
    return result;
}

static int with_total(uint64_t bytes, unsigned workers)
{
    char memory[64];
    (void)snprintf(memory, sizeof memory, "total: %llu", (unsigned long long)bytes);
    return estimate_of(memory, "partitions: auto, durability: disk", workers);
}

static void three_quarters_of_a_large_server_are_store(void **state)
{
    (void)state;
    for (unsigned workers = 1; workers <= TORC_WORKERS_MAX; workers++) {
        assert_int_equal(with_total(100 * GIB, workers), 0);
        assert_in_range(estimate.total_bytes, 99 * GIB, 100 * GIB);
        assert_in_range(estimate.store_bytes, 75 * GIB, 100 * GIB);
    }
}

/* A node whose store is full does not start with a much smaller one. So if a release needs more
 * memory for itself, it must not take that from the keys of a small node. */
static void an_upgrade_leaves_the_store_its_size(void **state)
{
    (void)state;
    const uint64_t of_release_0_3 = 427 * MIB; /* as its log says */
    uint64_t bytes = 0;
    assert_int_equal(with_total(640 * MIB, 1), 0);
    for (const struct node_memory_term *term = estimate.terms; term->name != NULL; term++)
        if (strcmp(term->name, "key-value store") == 0)
            bytes = term->bytes;
    assert_in_range(bytes, of_release_0_3, 640 * MIB);
}

/* Returns the size that the error advises. */
static uint64_t advised(void)
{
    const char *above = strstr(error, "set it above "), *below = strstr(error, "to at most ");
    if (above != NULL)
        return strtoull(above + strlen("set it above "), NULL, 10) * MIB;
    return below != NULL ? strtoull(below + strlen("to at most "), NULL, 10) * GIB : 0;
}

static void any_total_bounds_the_process_or_names_one_that_works(void **state)
{
    (void)state;
    unsigned refused = 0;
    for (unsigned workers = 1; workers <= TORC_WORKERS_MAX; workers *= 4) {
        for (uint64_t asked = 64 * MIB; asked <= 4096 * GIB; asked *= 4) {
            const uint64_t total = with_total(asked, workers) == 0 ? asked : advised();
            refused += total != asked;
            assert_int_equal(with_total(total, workers), 0);
            assert_in_range(estimate.total_bytes, total / 20 * 19, total);
            assert_in_range((uint64_t)engine.ring.class.kv_blocks * engine.ring.partitions, 1,
                (uint64_t)engine.store_blocks * workers);
        }
    }
    assert_in_range(refused, 2, 16);
}

static void a_percentage_is_of_the_whole_server(void **state)
{
    (void)state;
    const uint64_t half = host_memory_limit("") / 2;
    assert_int_equal(estimate_of("total: 50%", "partitions: auto", 4), 0);
    assert_in_range(estimate.total_bytes, half / 20 * 19, half);
}

static void wrong_sizes_are_refused_with_their_reason(void **state)
{
    (void)state;
    static const char *const wrong[][2] = {
        {"total: 1GiB, kv: 64MiB", "memory.kv: cannot be combined"},
        {"total: 0%", "a percentage such as"}, {"total: 101%", "a percentage such as"},
        {"total: 80", "a percentage such as"}, {"total: 1GiB, log: 1GiB", "leave nothing"}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_int_equal(estimate_of(wrong[i][0], "partitions: auto", 1), -TORC_ECONFIG);
        assert_non_null(strstr(error, wrong[i][1]));
    }
    assert_int_equal(estimate_of("", "partitions: 0", 1), -TORC_ECONFIG);
}

static void partitions_follow_from_the_workers(void **state)
{
    (void)state;
    static const unsigned expected[][2] = {{1, 64}, {3, 128}, {30, 1024}, {32, 1024}, {64, 2048}};
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        assert_int_equal(with_total(100 * GIB, expected[i][0]), 0);
        assert_int_equal(engine.ring.partitions, expected[i][1]);
    }
}

/* Its cluster may hold all that 0.2.0 had room for. */
static void a_file_with_kv_keeps_its_store(void **state)
{
    (void)state;
    assert_int_equal(estimate_of("kv: 100GiB", "partitions: 64", 30), 0);
    assert_int_equal(engine.ring.class.kv_blocks, 12905550);
    assert_int_equal(engine.membership.kv_blocks, 4 * 12905550);
    assert_int_equal(engine.kv_vnodes, 7);
    assert_int_equal(engine.vnodes_max, 7);
    assert_int_equal(engine.store_blocks, 0);
}

TEST_GROUP(host_fit)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_quarters_of_a_large_server_are_store),
        cmocka_unit_test(an_upgrade_leaves_the_store_its_size),
        cmocka_unit_test(any_total_bounds_the_process_or_names_one_that_works),
        cmocka_unit_test(a_percentage_is_of_the_whole_server),
        cmocka_unit_test(wrong_sizes_are_refused_with_their_reason),
        cmocka_unit_test(partitions_follow_from_the_workers),
        cmocka_unit_test(a_file_with_kv_keeps_its_store),
    };
    return GROUP_RUN(tests);
}
