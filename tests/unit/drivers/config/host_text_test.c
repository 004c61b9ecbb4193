/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Sizes, durations, words and addresses as people type them. Names are looked up in a table of the
 * test's own: nothing is asked of the network.
 */
#include "drivers/config/endpoint.h"
#include "drivers/config/nearest.h"
#include "drivers/config/printable.h"
#include "drivers/config/seeds.h"
#include "drivers/config/units.h"
#include "drivers/os.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include <torc/error.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/config/host_names.h"

#define MIB (1ull << 20)

static void test_sizes(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t bytes; /* 0: refused */
    } cases[] = {
        {"64MiB", 64 * MIB},
        {"64 MiB", 64 * MIB},
        {"64mib", 64 * MIB},
        {"64\xc2\xa0MiB", 64 * MIB},
        {"64MB", 64000000},
        {"64 kb", 64000},
        {"0.5GiB", 512 * MIB},
        {"1.5 KiB", 1536},
        {"0.3KiB", 307},
        {"1B", 1},
        {"4096", 4096},
        {"16777215TiB", 16777215ull << 40},
        {"16777216TiB", 0},
        {"99999999999999999999", 0},
        {"0.00000000000000000001TiB", 0},
        {"64M", 0},
        {"64Mi", 0},
        {"64MiB ", 0},
        {"64,5MiB", 0},
        {"1.MiB", 0},
        {".5MiB", 0},
        {"-1MiB", 0},
        {"+1MiB", 0},
        {"MiB", 0},
        {"", 0},
        {"64s", 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t bytes = 7;
        const bool valid = units_size(cases[i].text, &bytes);
        if (valid != (cases[i].bytes != 0) || bytes != (valid ? cases[i].bytes : 7))
            fail_msg("\"%s\" is %llu", cases[i].text, (unsigned long long)bytes);
    }
}

static void test_durations(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t bare_ns, ns; /* ns 0: refused */
    } cases[] = {
        {"400ms", 0, 400000000},
        {"0.4s", 0, 400000000},
        {"1 s", 0, 1000000000},
        {"5m", 0, 300000000000},
        {"5 min", 0, 300000000000},
        {"1H", 0, 3600000000000},
        {"1d", 0, 86400000000000},
        {"10us", 0, 10000},
        {"2.5", 1000000000, 2500000000},
        {"2.5ms", 1000000000, 2500000},
        {"2.5", 0, 0},
        {"5 minutes", 0, 0},
        {"5MiB", 0, 0},
        {"s", 1, 0},
        {"nan", 1, 0},
        {"1e3", 1, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t ns = 7;
        const bool valid = units_duration(cases[i].text, cases[i].bare_ns, &ns);
        if (valid != (cases[i].ns != 0) || ns != (valid ? cases[i].ns : 7))
            fail_msg("\"%s\" is %llu", cases[i].text, (unsigned long long)ns);
    }
}

static void test_what_is_written_reads_back(void **state)
{
    (void)state;
    static const uint64_t values[] = {0, 1, 1000, 1024, 1536, MIB, 64 * MIB, 1ull << 40, UINT64_MAX,
        1000000, 60000000000, 90000000000, 3600000000000};
    char text[32];
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        uint64_t read = 7;
        units_size_text(values[i], text, sizeof text);
        assert_true(units_size(text, &read) && read == values[i]);
        units_duration_text(values[i], text, sizeof text);
        assert_true(units_duration(text, 0, &read) && read == values[i]);
    }
    units_size_text(64 * MIB, text, sizeof text);
    assert_string_equal(text, "64MiB");
    units_duration_text(90000000000, text, sizeof text);
    assert_string_equal(text, "90s");
}

static const char *nearest_of(const char *typed, const char *const *words)
{
    struct nearest nearest = {.typed = typed};
    for (; *words != NULL; words++)
        nearest_try(&nearest, *words);
    return nearest.word != NULL ? nearest.word : "";
}

static void test_the_nearest_word(void **state)
{
    (void)state;
    static const char *const words[] = {"get", "put", "delete", "member", "replicas", "partitions",
        "session_idle", "session_window", NULL};
    static const char *const cases[][2] = {
        {"gett", "get"},
        {"gte", "get"}, /* swapped */
        {"putt", "put"},
        {"members", "member"},
        {"replica", "replicas"},
        {"replcas", "replicas"},
        {"Partitons", "partitions"},
        {"session-idel", "session_idle"},
        {"part", "partitions"}, /* its beginning */
        {"x", ""},
        {"colour", ""},
        {"", ""},
        {"a-word-that-is-longer-than-any-of-the-words-there-are", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_string_equal(nearest_of(cases[i][0], words), cases[i][1]);
    assert_true(words_alike("data-dir", "Data_Dir"));
    assert_false(words_alike("data", "data_dir"));
}

static void test_endpoints(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t ip; /* 0: refused */
        uint16_t port;
        const char *why; /* ... with this in it */
    } cases[] = {
        {"10.0.0.1", 0x0a000001, 0, NULL},
        {"10.0.0.1:7401", 0x0a000001, 7401, NULL},
        {"db1", 0x0a000001, 0, NULL},
        {"db1.example:7401", 0x0a000001, 7401, NULL},
        {"db9", 0, 0, "cannot resolve the name"},
        {"many", 0, 0, "several addresses, such as 10.0.0.1 and 10.0.0.2"},
        {"10.0.0.256", 0, 0, "neither an IP address"},
        {"10.0.1", 0, 0, "neither an IP address"}, /* inet_aton takes it for 10.0.0.1 */
        {"no such host", 0, 0, "neither an IP address"},
        {"http://db1:7400", 0, 0, "a URL"},
        {"db1:http", 0, 0, "port must be a number"},
        {"db1:", 0, 0, "port must be a number"},
        {"db1:0", 0, 0, "port must be a number"},
        {"db1:65536", 0, 0, "port must be a number"},
        {"db1:7400x", 0, 0, "port must be a number"},
        {":7400", 0, 0, "address is missing"},
        {"", 0, 0, "address is missing"},
        {"localhost", 0x7f000001, 0, NULL}, /* it has an IPv6 address, too */
        {"fe80::1%eth0", 0, 0, "link-local"},
        {"fe80::1", 0, 0, "link-local"},
        {"::", 0, 0, "not the address of a host"},
        {"ff02::1", 0, 0, "not the address of a host"},
        {"::ffff:10.0.0.1", 0, 0, "not the address of a host"},
        {"[::1", 0, 0, "the ] is missing"},
        {"[::1]7400", 0, 0, "port must be a number"},
        {"[db1]:7400", 0, 0, "not an IPv6 address"},
        {"2001:db8:::1", 0, 0, "not an IPv6 address"},
        {"224.0.0.1", 0, 0, "not the address of a host"},
        {"0.0.0.0", 0, 0, "not the address of a host"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct endpoint endpoint;
        char why[ENDPOINT_ERROR_BYTES] = "";
        const bool valid = endpoint_read(cases[i].text, ENDPOINT_OF_NODE, &endpoint, why);
        if (valid != (cases[i].ip != 0) ||
            (valid &&
                (endpoint.address.ip != cases[i].ip || endpoint.address.port != cases[i].port)) ||
            (!valid && strstr(why, cases[i].why) == NULL))
            fail_msg("\"%s\": %s", cases[i].text, why);
    }
}

static void test_any_address_of_a_name_leads_to_a_cluster(void **state)
{
    (void)state;
    static struct seeds seeds;
    struct torc_addr all[SEEDS_MAX];
    char error[512];
    assert_int_equal(seeds_read("db9, many:7401,six,db1:7401", &seeds, error, sizeof error), 0);
    seeds_await(&seeds, INT64_MAX);
    seeds_end(&seeds);
    assert_int_equal(seeds_list(&seeds, all), 3);
    assert_string_equal(address_text(all[0]).text, "10.0.0.1:7401");
    assert_string_equal(address_text(all[1]).text, "[2001:db8::6]:7400");
    assert_string_equal(address_text(all[2]).text, "10.0.0.2:7401");
    assert_int_equal(seeds_read("db9,db8", &seeds, error, sizeof error), -TORC_EINVAL);
    assert_non_null(strstr(error, "seed \"db9\": this machine cannot resolve"));

    /* The cluster may have either family. */
    assert_int_equal(seeds_read("localhost", &seeds, error, sizeof error), 0);
    assert_int_equal(seeds_list(&seeds, all), 2);
    assert_string_equal(address_text(all[1]).text, "[::1]:7400");

    /* A silent name server delays no other name, and its late answer counts. */
    pthread_mutex_lock(&host_names_silence);
    assert_int_equal(seeds_read("slow,db1", &seeds, error, sizeof error), 0);
    assert_int_equal(seeds_list(&seeds, all), 1);
    pthread_mutex_unlock(&host_names_silence);
    seeds_await(&seeds, INT64_MAX);
    assert_int_equal(seeds_list(&seeds, all), 2);
    seeds_end(&seeds);

    /* Beside an address, names are looked up later, by a thread. */
    assert_int_equal(seeds_read("[::1]:7500,many", &seeds, error, sizeof error), 0);
    assert_int_equal(seeds_list(&seeds, all), 1);
    assert_string_equal(address_text(all[0]).text, "[::1]:7500");
    seeds_renew(&seeds);
    while (!seeds_collect(&seeds))
        os_sleep(1000000);
    assert_int_equal(seeds_list(&seeds, all), 3);
    seeds_end(&seeds);
}

static void test_what_could_steer_a_terminal_gets_escapes(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"caf\xc3\xa9 \xe6\x97\xa5 \xf0\x9f\x99\x82 \\",
            "caf\xc3\xa9 \xe6\x97\xa5 \xf0\x9f\x99\x82 \\"},
        {"a\nb\r\t\033[2J\x7f", "a\\nb\\r\\t\\x1b[2J\\x7f"}, {"\xc2\x9b", "\\xc2\\x9b"}, /* CSI */
        {"\xe2\x80\x8f", "\\xe2\\x80\\x8f"},          /* right to left */
        {"\xc0\xaf", "\\xc0\\xaf"},                   /* too long a form */
        {"\xed\xa0\x80", "\\xed\\xa0\\x80"},          /* a surrogate */
        {"\xf4\x90\x80\x80", "\\xf4\\x90\\x80\\x80"}, /* beyond Unicode */
        {"\xe6\x97", "\\xe6\\x97"},                   /* cut short */
    };
    char line[64];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(printable_line(cases[i][0], line, sizeof line), cases[i][1]);
    assert_string_equal(printable_line("a\xc3\xa9", line, 3), "a");
    assert_string_equal(printable_line("a\033", line, 5), "a");
    assert_int_equal(printable_span("a\xc3\xa9\0b", 5), 3);
}

TEST_GROUP(host_text)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sizes),
        cmocka_unit_test(test_durations),
        cmocka_unit_test(test_what_is_written_reads_back),
        cmocka_unit_test(test_the_nearest_word),
        cmocka_unit_test(test_endpoints),
        cmocka_unit_test(test_what_could_steer_a_terminal_gets_escapes),
        cmocka_unit_test(test_any_address_of_a_name_leads_to_a_cluster),
    };
    return GROUP_RUN(tests);
}
