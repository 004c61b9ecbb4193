/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The seeds of a program on a node's server, from the configuration and the list that torcd leaves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "drivers/config/config_seeds.h"
#include "tests/harness/group.h"

#define OWN  "192.0.2.1:7400"
#define NAME "shop"

struct place {
    struct host_seeds source;
    char file[HOST_PATH_BYTES + sizeof KNOWN_MEMBERS_FILE];
};

/* The configuration lists the node and one other member. */
static int setup(void **state)
{
    struct place *place = *state = calloc(1, sizeof *place);
    snprintf(place->source.data_dir, HOST_PATH_BYTES, "/tmp/torc-members-XXXXXX");
    assert_non_null(mkdtemp(place->source.data_dir));
    snprintf(place->file, sizeof place->file, "%s/" KNOWN_MEMBERS_FILE, place->source.data_dir);
    snprintf(place->source.cluster, sizeof place->source.cluster, NAME);
    known_members_add(&place->source.configured, OWN);
    known_members_add(&place->source.configured, "192.0.2.9:7400");
    return 0;
}

static int teardown(void **state)
{
    struct place *place = *state;
    (void)unlink(place->file);
    assert_int_equal(rmdir(place->source.data_dir), 0);
    free(place);
    return 0;
}

static void expect_seeds(const struct place *place, const char *expected)
{
    char seeds[HOST_SEEDS_BYTES];
    host_seeds_list(&place->source, seeds);
    assert_string_equal(seeds, expected);
}

static void every_user_learns_the_members_until_the_node_is_alone(void **state)
{
    const struct place *place = *state;
    struct known_members members = {3, {{OWN}, {"192.0.2.2:7400"}, {"192.0.2.9:7400"}}};
    struct stat file;
    const mode_t before = umask(0077);
    assert_int_equal(known_members_write(place->source.data_dir, NAME, &members), 0);
    umask(before);
    assert_int_equal(stat(place->file, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0644);
    expect_seeds(place, OWN ",192.0.2.2:7400,192.0.2.9:7400");
    members.count = 1;
    assert_int_equal(known_members_write(place->source.data_dir, NAME, &members), 0);
    assert_int_equal(access(place->file, F_OK), -1);
    expect_seeds(place, OWN ",192.0.2.9:7400");
}

static void a_damaged_or_foreign_list_is_ignored(void **state)
{
    static const char *const texts[] = {"", "\n", NAME "\n", NAME " " OWN ",192.0.2.2:74",
        NAME " " OWN ",192.0.2.2:7400,,\n", NAME " " OWN ",db.example:7400\n",
        NAME " 192.0.2.2:7400," OWN "\n"};
    const struct place *place = *state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        FILE *file = fopen(place->file, "w");
        assert_non_null(file);
        assert_true(fputs(texts[i], file) >= 0);
        assert_int_equal(fclose(file), 0);
        expect_seeds(place, OWN ",192.0.2.9:7400");
    }
}

/* Until its node is ready, the server still has the list from the cluster that it has left. */
static void a_server_that_changes_its_cluster_forgets_the_old_members(void **state)
{
    const struct place *place = *state;
    const struct known_members members = {2, {{OWN}, {"192.0.2.2:7400"}}};
    assert_int_equal(known_members_write(place->source.data_dir, "staging", &members), 0);
    expect_seeds(place, OWN ",192.0.2.9:7400");
}

static void the_longest_list_is_read_back(void **state)
{
    const struct place *place = *state;
    struct known_members members = {0};
    for (unsigned i = 0; i < HOST_SEEDS_MAX + 2; i++) {
        struct address_text at;
        snprintf(at.text, sizeof at.text, "[2001:1db8:ffff:ffff:ffff:ffff:ffff:ff%02x]:65535", i);
        known_members_add(&members, at.text);
    }
    assert_int_equal(known_members_write(place->source.data_dir, NAME, &members), 0);
    struct known_members read = {1, {members.address[0]}};
    assert_true(known_members_read(place->source.data_dir, NAME, &read));
    assert_int_equal(read.count, HOST_SEEDS_MAX);
}

TEST_GROUP(known_members)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            every_user_learns_the_members_until_the_node_is_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_or_foreign_list_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_server_that_changes_its_cluster_forgets_the_old_members, setup, teardown),
        cmocka_unit_test_setup_teardown(the_longest_list_is_read_back, setup, teardown),
    };
    return GROUP_RUN(tests);
}
