/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The texts of a node as JSON.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/harness/group.h"
#include "tools/common/status_json.h"

/* Compares the whole result, or only `field`, with JSON that has ' for its quotes. */
static void check(
    json_t *(*parse)(char *), const char *text, const char *field, const char *expected)
{
    char *copy = strdup(text);
    json_t *json = parse(copy);
    char *got = json_dumps(field != NULL ? json_object_get(json, field) : json, JSON_COMPACT);
    assert_non_null(got);
    for (char *at = strchr(got, '"'); at != NULL; at = strchr(at, '"'))
        *at = '\'';
    assert_string_equal(got, expected);
    free(got);
    json_decref(json);
    free(copy);
}

static void names_are_strings_whatever_they_look_like(void **state)
{
    (void)state;
    check(status_stats_json, "node.id 7\nnode.name 007\n", NULL, "{'node.id':7,'node.name':'007'}");
    check(status_stats_json, "node.name yes\n", NULL, "{'node.name':'yes'}");
    check(status_json, "member.2 name=123 lacks_service=no unheard_by=1 safe_to_stop=yes\n",
        "members",
        "[{'node':2,'lease_us':null,'safe_to_stop':true,'vote_needed':false,'name':'123',"
        "'lacks_service':'no','unheard_by':'1'}]");
    check(status_json, "bucket.1 name=no replicas=3\n", "buckets",
        "[{'bucket':1,'name':'no','replicas':3}]");
    check(status_json, "differs.7 nodes=3\ndiffers.8 nodes=\n", "differences",
        "[{'partition':7,'nodes':'3'},{'partition':8,'nodes':''}]");
}

static void counters_are_numbers_texts_or_histograms(void **state)
{
    (void)state;
    check(status_stats_json,
        "a 9223372036854775807\nb 9223372036854775808\nnode.trouble 1 of 3 is down\n"
        "duration.commit.counts 1023:5 2047:9\n",
        NULL,
        "{'a':9223372036854775807,'b':'9223372036854775808','node.trouble':'1 of 3 is down',"
        "'duration.commit.counts':{'1023':5,'2047':9}}");
}

static void a_line_about_several_chains_becomes_one_object_each(void **state)
{
    (void)state;
    check(status_json, "chain.4 has=1 last=5\n", "chains",
        "[{'partition':4,'member':null,'has':1},{'partition':5,'member':null,'has':1}]");
}

static void an_empty_chain_keeps_its_index(void **state)
{
    (void)state;
    check(status_ring_json, "0 1 2\n1\n2 4294967295\n", NULL, "[[1,2],[],[4294967295]]");
    check(status_ring_json, "", NULL, "[]");
}

static void a_row_without_fields_is_left_out(void **state)
{
    (void)state;
    check(status_json, "\n\nmember.\nmember.1", "members", "[]");
}

TEST_GROUP(status_json)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_strings_whatever_they_look_like),
        cmocka_unit_test(counters_are_numbers_texts_or_histograms),
        cmocka_unit_test(a_line_about_several_chains_becomes_one_object_each),
        cmocka_unit_test(an_empty_chain_keeps_its_index),
        cmocka_unit_test(a_row_without_fields_is_left_out),
    };
    return GROUP_RUN(tests);
}
