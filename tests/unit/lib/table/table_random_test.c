/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Random documents, queries and updates give the same results with and without indexes.
 *
 *   test-unit table_random [SEEDS [FILE]]
 *
 * FILE gets each call with its result as a line of JSON, for table_mingo.js. The calls then avoid
 * the plain forms, and the cases in which mingo differs from MongoDB; table_operators_test.c has
 * those.
 */
#include <stdlib.h>

#include "tests/unit/lib/table/table_fixture.h"

#define CALLS 150u
#define LONG  "0123456789012345678901234567890123456789012345678901234567890123456789012345678"
#define PICK(...)                                                                                  \
    ((const char *const[]){                                                                        \
        __VA_ARGS__})[below(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]

static uint64_t seeds = 8, seed;
static FILE *record;
static struct prng prng;
static struct site *bare, *indexed;
static bool has_arrays; /* else the plans find no outliers */
static uint64_t by_items, found;

static uint32_t below(size_t limit)
{
    return prng_below(&prng, (uint32_t)limit);
}

static json_t *member(const char *name, json_t *value)
{
    return json_pack("{so}", name, value);
}

static json_t *array_of(json_t *(*draw)(void), uint32_t count)
{
    json_t *array = json_array();
    while (count-- > 0)
        json_array_append_new(array, draw());
    return array;
}

/* ---- documents ---- */

static json_t *known(void)
{
    if (below(4) != 0)
        return json_integer(below(4));
    return json_loads(PICK("1.0", "2.5", "-1", "true", "false", "\"a\"", "\"\"", ("\"" LONG "a\""),
                          ("\"" LONG "b\"")),
        JSON_DECODE_ANY, NULL);
}

static json_t *scalar(void)
{
    return below(10) == 0 ? json_null() : known();
}

static json_t *value(void)
{
    if (below(2) == 0 || !has_arrays)
        return scalar();
    json_t *array = array_of(record == NULL && below(6) == 0 ? value : scalar, below(4));
    for (uint32_t left = below(60) == 0 ? TORC_TABLE_ITEMS_MAX : 0; left > 0; left--)
        json_array_insert_new(array, 0, json_integer(100 + left));
    return array;
}

static json_t *object(void)
{
    json_t *json = member("y", scalar());
    if (below(5) != 0 || !has_arrays)
        json_object_set_new(json, "x", record == NULL ? value() : scalar());
    return json;
}

static json_t *document(void)
{
    json_t *json = member("b", scalar());
    if (below(6) != 0)
        json_object_set_new(json, "a", value());
    if (below(6) != 0 || !has_arrays)
        json_object_set_new(
            json, "n", has_arrays && below(3) != 0 ? array_of(object, below(4)) : object());
    return json;
}

/* ---- queries and updates ---- */

static json_t *comparisons(json_t *(*operand)(void))
{
    json_t *json = json_object();
    do {
        const char *name =
            PICK("$eq", "$eq", "$eq", "$ne", "$in", "$in", "$nin", "$gt", "$gte", "$lt", "$lte");
        const bool is_range = strchr(name, 't') != NULL;
        json_object_set_new(json, name,
            strstr(name, "in") != NULL ? array_of(operand, below(4))
            : !is_range                ? operand()
            : record != NULL           ? known()
                                       : scalar());
    } while (below(3) == 0);
    return json;
}

static json_t *item_condition(const char *field)
{
    if (strcmp(field, "n") != 0)
        return comparisons(scalar);
    json_t *json = member("x", below(2) == 0 ? scalar() : comparisons(scalar));
    if (below(2) == 0)
        json_object_set_new(json, "y", comparisons(scalar));
    return json;
}

static json_t *condition(const char *field)
{
    /* mingo collects the values behind an array into a new array, and drops the missing ones. */
    const bool is_limited = record != NULL && strchr(field, '.') != NULL;
    const uint32_t kind = below(12);
    if (kind == 0)
        return member("$exists", json_boolean(below(2)));
    if (strcmp(field, "n") == 0 && kind < 4)
        return comparisons(object);
    if (strcmp(field, "n") == 0 || (kind == 1 && !is_limited))
        return member("$elemMatch", item_condition(field));
    if (kind == 2)
        return member("$all", array_of(known, below(3)));
    if (kind < 5 && record == NULL)
        return kind == 3 ? scalar() : member("gte", scalar());
    return comparisons(is_limited ? known : kind == 5 ? value : scalar);
}

static json_t *query(void)
{
    json_t *json = json_object();
    do {
        const char *name = PICK("a", "a", "a", "a", "b", "b", "n", "n.x", "n.x", "n.y", "a.0",
            "n.1.x", "_id", "$or", "$and");
        json_object_set_new(
            json, name, *name == '$' ? array_of(query, 1 + below(2)) : condition(name));
    } while (below(3) == 0);
    return json;
}

static json_t *update(void)
{
    const char *name = has_arrays ? PICK("$set", "$unset", "$inc", "$push", "$pull") : "$set";
    const bool takes_array = name[1] == 'p';
    const char *field =
        takes_array ? PICK("a", "a", "n", "c.d") : PICK("a", "b", "a.1", "n.x", "n.0.x", "c.d");
    json_t *(*item)(void) = strcmp(field, "n") == 0 ? object : scalar, *operand;
    if (strcmp(name, "$inc") == 0)
        operand = below(3) == 0 ? json_real(0.5) : json_integer(-1);
    else if (strcmp(name, "$push") == 0 && below(2) == 0)
        operand = member("$each", array_of(item, below(3)));
    else if (strcmp(name, "$pull") == 0 && below(2) == 0)
        operand = item_condition(field);
    else
        operand = strcmp(field, "a") == 0 && !takes_array ? value() : item();
    return member(name, member(field, operand));
}

/* ---- calls ---- */

static char *text_of(json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    assert_non_null(text);
    json_decref(json);
    return text;
}

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

static void both_run(const char *verb, struct torc_table_call call)
{
    const int error = site_run(bare, 0, call);
    if (site_run(indexed, below(2), call) != error ||
        strcmp(bare->result.json, indexed->result.json) != 0 ||
        strcmp(or_empty(bare->result.cursor), or_empty(indexed->result.cursor)) != 0 ||
        (error != 0 && strstr(bare->result.message, "the document with _id") == NULL))
        fail_msg("seed %llu: %s %s %s, sort %s: %s%s; with indexes %s%s", (unsigned long long)seed,
            verb, or_empty(call.query), or_empty(call.document), or_empty(call.sort),
            bare->result.message, bare->result.json, indexed->result.message, indexed->result.json);
    found += call.query != NULL && bare->result.count != 0;
    if (record == NULL || call.limit != 0)
        return;
    json_t *line = json_pack("{sI ss ss? ss? ss? ss ss}", "seed", (json_int_t)seed, "verb", verb,
        "query", call.query, "document", call.document, "fields", call.fields, "result",
        bare->result.json, "error", bare->result.message);
    json_dumpf(line, record, JSON_COMPACT);
    fputc('\n', record);
    json_decref(line);
}

static void pages_compare(const char *text)
{
    struct torc_table_call call = CALL(FIND, .query = text, .limit = 1 + below(5));
    call.sort = PICK(NULL, NULL, "a", "-a", "b", "-b,a", "a,b", "n.x", "-_id");
    for (unsigned page = 0; page == 0 || (page < 3 && call.after != NULL); page++) {
        both_run("find", call);
        call.after = bare->result.cursor != NULL ? json("%s", bare->result.cursor) : NULL;
    }
    SUCCEEDS(indexed, CALL(EXPLAIN, .query = text));
    by_items += strstr(indexed->result.json, "[]") != NULL;
}

static void index_change(void)
{
    const char *index = PICK("a", "a[]", "-a[]", "b", "b,a", "-b,a[]", "a[],-b", "a,b", "n.x",
        "n[].x", "n.y,n.x[]", "-n.x,a", "a.0", "a.0[]");
    if (site_run(indexed, 0, CALL(REMOVE_INDEX, .index = index)) != 0 &&
        site_run(indexed, 0, CALL(CREATE_INDEX, .index = index)) != 0)
        assert_int_equal(indexed->result.error, -TORC_ETOOBIG);
}

static void call_compare(uint32_t number)
{
    const uint32_t kind = number < 20 ? 0 : below(20);
    json_t *json = kind < 2 ? document() : update();
    if (kind < 2)
        json_object_set_new(json, "_id", json_integer(number));
    char *given = text_of(json), *text = text_of(query());
    if (number < 6 || below(20) == 0)
        index_change();
    if (kind < 2)
        both_run("insert", CALL(INSERT_ONE, .document = given));
    else if (kind < 7)
        both_run("updateOne", CALL(UPDATE_ONE, .query = text, .document = given, .sort = "_id"));
    else if (kind == 7)
        both_run("update", CALL(UPDATE, .query = text, .document = "{\"$inc\":{\"i\":1}}"));
    else if (kind == 8)
        both_run("deleteOne", CALL(DELETE_ONE, .query = text, .sort = "_id"));
    else if (kind < 12)
        both_run("count", CALL(COUNT, .query = text));
    else if (kind < 15)
        both_run("find", CALL(FIND, .query = text, .sort = "_id",
                             .fields = PICK(NULL, NULL, "a,i", "b,-_id", "-a,-n.x")));
    else
        pages_compare(text);
    free(given);
    free(text);
}

static void indexes_change_no_result(void **state)
{
    (void)state;
    for (seed = 1; seed <= seeds; seed++) {
        prng.state = seed;
        bare = site_with_documents(seed, 1, 0);
        indexed = site_with_documents(seed, seed % 8 == 0 ? 32 : 1 + below(4), 0);
        indexed->extras.inspects = seed % 3 == 0;
        for (uint32_t number = 0; number < CALLS; number++) {
            has_arrays = seed % 2 != 0 || number > CALLS * 2 / 3;
            call_compare(number);
        }
        both_run("find", CALL(FIND));
        site_check(indexed, 0);
        site_free(bare);
        site_free(indexed);
    }
    assert_true(by_items >= seeds && found >= seeds * CALLS / 4);
}

TEST_GROUP(table_random)
{
    if (argc > 1)
        seeds = strtoull(argv[1], NULL, 10);
    if (argc > 2 && (record = fopen(argv[2], "w")) == NULL)
        return 1;
    const struct CMUnitTest tests[] = {cmocka_unit_test(indexes_change_no_result)};
    const int failures = GROUP_RUN(tests);
    return failures + (record != NULL && fclose(record) != 0);
}
