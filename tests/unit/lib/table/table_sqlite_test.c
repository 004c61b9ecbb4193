/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Random documents, writes and queries go to SQLite, to a table without indexes, and to one whose
 * indexes come and go. All answers must be equal. An argument sets the number of seeds.
 */
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "tests/unit/lib/table/table_fixture.h"

#define COUNT(array) ((uint32_t)(sizeof(array) / sizeof(__typeof__(*(array)))))
#define LONG         "0123456789012345678901234567890123456789012345678901234567890123456789012345"

enum type { NOTHING, BOOLEAN, NUMBER, TEXT, CONTAINER };
static const char *const sql_types[] = {"'null'", "'false','true'", "'integer','real'", "'text'"};

static const struct value {
    const char *json;
    enum type type;
} values[] = {{"1", NUMBER}, {"2", NUMBER}, {"\"a\"", TEXT}, {"null", NOTHING}, {"true", BOOLEAN},
    {"\"" LONG "xxxxa\"", TEXT}, {"\"" LONG "xxxxb\"", TEXT}, {"\"" LONG "xx\"", TEXT},
    {"\"" LONG "x\"", TEXT}, {"\"" LONG "\"", TEXT}, {"1.0", NUMBER}, {"1.5", NUMBER},
    {"-0.0", NUMBER}, {"0", NUMBER}, {"-1", NUMBER}, {"-0.25", NUMBER}, {"-256.5", NUMBER},
    {"-257", NUMBER}, {"255", NUMBER}, {"256", NUMBER}, {"9007199254740993", NUMBER},
    {"9007199254740992.0", NUMBER}, {"9223372036854775807", NUMBER}, {"1e19", NUMBER},
    {"-9223372036854775807", NUMBER}, {"-1e19", NUMBER}, {"false", BOOLEAN}, {"\"\"", TEXT},
    {"\"1\"", TEXT}, {"\"a\\u0001\"", TEXT}, {"\"ab\"", TEXT}, {"\"B\"", TEXT},
    {"\"\xc3\xa9\"", TEXT}, {"[1]", CONTAINER}, {"{\"x\":1}", CONTAINER}};
#define SCALARS (COUNT(values) - 2)

static const char *const fields[] = {"a", "b", "c", "n.x", "u", "_id"};
#define ID (COUNT(fields) - 1)

struct trial {
    uint64_t seed;
    struct prng random;
    sqlite3 *database;
    struct site *site[2]; /* without, and with indexes */
    char *index[TORC_TABLE_INDEXES_MAX - 1];
    /* Of the next call: */
    sqlite3_str *query, *where, *sort, *order;
    uint32_t ranged[4], ranges; /* fields without one value */
    uint64_t found;
};

static uint32_t below(struct trial *trial, uint32_t count)
{
    return prng_below(&trial->random, count);
}

/* The first values come most often, so that conditions match. */
static struct value value_draw(struct trial *trial, uint32_t field, uint32_t count)
{
    static char text[4][16];
    static unsigned next;
    if (field != ID || (count == SCALARS && below(trial, 8) == 0))
        return values[below(trial, below(trial, 3) == 0 || field == ID - 1 ? count : 8)];
    const int number = (int)below(trial, 300) - 20;
    char *id = text[next++ % 4];
    snprintf(id, sizeof *text, number % 5 == 0 ? "\"k%d\"" : "%d", number);
    return (struct value){id, number % 5 == 0 ? TEXT : NUMBER};
}

static const char *text_of(sqlite3_str *text)
{
    return sqlite3_str_value(text) != NULL ? sqlite3_str_value(text) : "";
}

static void sql_compare(
    sqlite3_str *sql, const char *field, const char *operator, struct value value)
{
    sqlite3_str_appendf(sql,
        "(ifnull(json_type(d,'$.%s'),'null') IN (%s) AND ifnull(d->>'$.%s',0) %s "
        "ifnull(%Q->>'$',0))",
        field, sql_types[value.type], field, operator, value.json);
}

static void condition_draw(struct trial *trial, uint32_t field)
{
    static const char *const names[] = {"gt", "gte", "lt", "lte"}, *const signs[] = {
                                                                       ">", ">=", "<", "<="};
    const char *name = fields[field];
    const uint32_t kind = below(trial, 5);
    sqlite3_str_appendf(trial->query, "\"%s\":", name);
    sqlite3_str_appendall(trial->where, " AND ");
    if (kind < 2) {
        const struct value value = value_draw(trial, field, SCALARS);
        sqlite3_str_appendf(trial->query, kind == 0 ? "%s" : "{\"eq\":%s}", value.json);
        sql_compare(trial->where, name, "=", value);
        return;
    }
    trial->ranged[trial->ranges++] = field;
    if (kind == 2) {
        /* Two values that are surely different, so that the field orders the result. */
        sqlite3_str_appendall(trial->query, "{\"in\":[-77,-78");
        sqlite3_str_appendall(trial->where, "(0");
        for (uint32_t count = below(trial, 24); count > 0; count--) {
            const struct value value = value_draw(trial, field, SCALARS);
            sqlite3_str_appendf(trial->query, ",%s", value.json);
            sqlite3_str_appendall(trial->where, " OR ");
            sql_compare(trial->where, name, "=", value);
        }
        sqlite3_str_appendall(trial->query, "]}");
        sqlite3_str_appendall(trial->where, ")");
        return;
    }
    for (uint32_t i = 0, which = below(trial, 4); i < kind - 2; i++) {
        const struct value value = value_draw(trial, field, SCALARS);
        sqlite3_str_appendf(
            trial->query, "%s\"%s\":%s", i == 0 ? "{" : ",", names[which], value.json);
        sqlite3_str_appendall(trial->where, i == 0 ? "" : " AND ");
        sql_compare(trial->where, name, signs[which], value);
        which = (which + 1 + below(trial, 3)) % 4;
    }
    sqlite3_str_appendall(trial->query, "}");
}

static void order_add(struct trial *trial, uint32_t field, const char *direction)
{
    const char *name = fields[field];
    sqlite3_str_appendf(trial->order,
        "CASE ifnull(json_type(d,'$.%s'),'null') WHEN 'null' THEN 0 WHEN 'false' THEN 1 WHEN "
        "'true' "
        "THEN 2 WHEN 'text' THEN 4 WHEN 'array' THEN 5 WHEN 'object' THEN 5 ELSE 3 END %s, "
        "iif(json_type(d,'$.%s') IN ('array','object'),0,d->>'$.%s') %s,",
        name, direction, name, name, direction);
}

/* Draws up to `most` different fields, of which the first ones come most often. */
static uint32_t fields_draw(struct trial *trial, uint32_t most, uint32_t field[])
{
    uint32_t count = 0, used = 0;
    for (uint32_t i = 0; i < most; i++) {
        const uint32_t drawn = below(trial, below(trial, 2) == 0 ? 3 : COUNT(fields));
        if ((used & 1u << drawn) == 0)
            field[count++] = drawn;
        used |= 1u << drawn;
    }
    return count;
}

static struct torc_table_call query_draw(struct trial *trial, enum torc_table_verb verb, bool sorts)
{
    sqlite3_str *texts[] = {trial->query, trial->where, trial->sort, trial->order};
    for (unsigned i = 0; i < COUNT(texts); i++)
        sqlite3_str_reset(texts[i]);
    uint32_t field[3];
    trial->ranges = 0;
    sqlite3_str_appendall(trial->query, "{");
    const uint32_t most = verb == TORC_TABLE_DELETE ? 3 : below(trial, 4);
    for (uint32_t i = 0, count = fields_draw(trial, most, field); i < count; i++) {
        sqlite3_str_appendall(trial->query, i > 0 ? "," : "");
        condition_draw(trial, field[i]);
    }
    sqlite3_str_appendall(trial->query, "}");
    const uint32_t count = sorts ? fields_draw(trial, below(trial, 3), field) : 0;
    const char *direction = "ASC";
    for (uint32_t i = 0; i < count; i++) {
        direction = below(trial, 2) == 0 ? "ASC" : "DESC";
        sqlite3_str_appendf(trial->sort, "%c%s", *direction == 'A' ? '+' : '-', fields[field[i]]);
        order_add(trial, field[i], direction);
    }
    for (uint32_t i = 0; count == 0 && i < trial->ranges; i++)
        order_add(trial, trial->ranged[i], "ASC");
    sqlite3_str_appendf(trial->order, "id %s", direction);
    return (struct torc_table_call){
        .verb = verb, .query = text_of(trial->query), .sort = sqlite3_str_value(trial->sort)};
}

/* Returns the first column of all rows as JSON, or NULL if a constraint has failed. */
static json_t *sql_run(struct trial *trial, char *sql)
{
    sqlite3_stmt *statement;
    if (sqlite3_prepare_v2(trial->database, sql, -1, &statement, NULL) != SQLITE_OK)
        fail_msg("%s: %s", sql, sqlite3_errmsg(trial->database));
    json_t *rows = json_array();
    int code;
    while ((code = sqlite3_step(statement)) == SQLITE_ROW)
        json_array_append_new(rows,
            json_loads((const char *)sqlite3_column_text(statement, 0), JSON_DECODE_ANY, NULL));
    sqlite3_finalize(statement);
    sqlite3_free(sql);
    if (code == SQLITE_DONE)
        return rows;
    assert_int_equal(code, SQLITE_CONSTRAINT);
    json_decref(rows);
    return NULL;
}

static void expect(
    struct trial *trial, unsigned site, struct torc_table_call call, const json_t *expected)
{
    const struct torc_table_result *result = &trial->site[site]->result;
    char *after = call.after != NULL ? strdup(call.after) : NULL;
    call.after = after;
    site_run(trial->site[site], 0, call);
    json_t *got = json_loads(result->json, JSON_DECODE_ANY, NULL);
    if (expected != NULL ? result->error != 0 || !json_equal(got, expected)
                         : result->error != -TORC_EINUSE)
        fail_msg("seed %llu, table %u, verb %d, query %s, sort %s, skip %u, limit %u, after %s: "
                 "%s\n%s\nnot\n%s",
            (unsigned long long)trial->seed, site, call.verb, call.query, call.sort,
            (unsigned)call.skip, (unsigned)call.limit, after, result->message, result->json,
            json_dumps(expected, JSON_ENCODE_ANY | JSON_COMPACT));
    json_decref(got);
    free(after);
}

/* Compares both tables with SQLite's rows, which it frees. Only the second has a unique index. */
static void compare(struct trial *trial, struct torc_table_call call, json_t *rows)
{
    json_t *count = json_integer((json_int_t)json_array_size(rows));
    const json_t *expected = json_array_size(rows) > 0 ? json_array_get(rows, 0) : json_null();
    if (call.verb == TORC_TABLE_UPDATE || call.verb == TORC_TABLE_DELETE ||
        call.verb == TORC_TABLE_DELETE_ONE || call.verb == TORC_TABLE_COUNT)
        expected = count;
    if (rows != NULL)
        expect(trial, 0, call, expected);
    expect(trial, 1, call, rows != NULL ? expected : NULL);
    json_decref(count);
    json_decref(rows);
}

static json_t *sql_select(struct trial *trial, int64_t limit, uint64_t skip)
{
    return sql_run(
        trial, sqlite3_mprintf("SELECT d FROM t WHERE 1 %s ORDER BY %s LIMIT %lld OFFSET %llu",
                   text_of(trial->where), text_of(trial->order), (long long)limit,
                   (unsigned long long)skip));
}

/* Finds the first pages by their cursors. */
static void find_draw(struct trial *trial)
{
    const struct torc_table_call first = query_draw(trial, TORC_TABLE_FIND, true);
    const uint32_t skip = below(trial, 2) * below(trial, 5), limit = below(trial, 12);
    json_t *rows = sql_select(trial, -1, skip);
    trial->found += json_array_size(rows);
    for (unsigned site = 0; site < 2; site++) {
        struct torc_table_call call = first;
        call.skip = skip;
        call.limit = limit;
        for (size_t at = 0, pages = 0; pages < 3 && (pages == 0 || call.after != NULL); pages++) {
            json_t *page = json_array();
            while (at < json_array_size(rows) && (limit == 0 || json_array_size(page) < limit))
                json_array_append(page, json_array_get(rows, at++));
            expect(trial, site, call, page);
            json_decref(page);
            call.skip = 0;
            call.after = trial->site[site]->result.cursor;
            assert_int_equal(call.after != NULL, at < json_array_size(rows));
        }
    }
    json_decref(rows);
}

/* Draws a document or an update, and the SQL that applies it to `base`. */
static void document_draw(
    struct trial *trial, enum torc_table_verb verb, const char *id, char **document, char **sql)
{
    const bool updates =
        verb == TORC_TABLE_UPDATE || verb == TORC_TABLE_UPDATE_ONE || verb == TORC_TABLE_UPSERT;
    *document = sqlite3_mprintf("{\"z\":0");
    *sql = sqlite3_mprintf("json_set(%z,'$.z',0)", *sql);
    if (id != NULL)
        *document = sqlite3_mprintf("%z,\"_id\":%s", *document, id);
    for (uint32_t field = 0; field < (verb == TORC_TABLE_UPDATE ? ID - 1 : ID); field++) {
        if (below(trial, 8) < (updates || field == ID - 1 ? 5 : 1))
            continue;
        const bool is_nested = fields[field][1] == '.';
        char *value = sqlite3_mprintf(
            is_nested ? "{\"x\":%s}" : "%s", value_draw(trial, field, COUNT(values)).json);
        *document = sqlite3_mprintf("%z,\"%c\":%s", *document, *fields[field], value);
        *sql = sqlite3_mprintf("json_set(%z,'$.%c',json(%Q))", *sql, *fields[field], value);
        sqlite3_free(value);
    }
    if (updates && below(trial, 3) == 0) {
        const char name = *fields[below(trial, ID)];
        *document = sqlite3_mprintf("%z,\"_unset\":[\"%c\"]", *document, name);
        *sql = sqlite3_mprintf("json_remove(%z,'$.%c')", *sql, name);
    }
    *document = sqlite3_mprintf("%z}", *document);
}

static void insert_draw(struct trial *trial, enum torc_table_verb verb)
{
    const char *id = json("%s", value_draw(trial, ID, 0).json);
    char *document, *sql = sqlite3_mprintf("d");
    document_draw(trial, verb, id, &document, &sql);
    const bool upserts = verb == TORC_TABLE_UPSERT;
    compare(trial,
        (struct torc_table_call){
            .verb = verb, .query = upserts ? json("{'_id':%s}", id) : NULL, .document = document},
        sql_run(trial,
            sqlite3_mprintf(
                "INSERT INTO t SELECT %Q->>'$', %s FROM (SELECT json_object('_id',json(%Q)) AS d) "
                "WHERE 1 %s%s RETURNING d",
                id, sql, id, upserts ? "ON CONFLICT(id) DO UPDATE SET d = " : "",
                upserts ? sql : "")));
    sqlite3_free(document);
    sqlite3_free(sql);
}

static void change_draw(struct trial *trial, enum torc_table_verb verb)
{
    const bool is_one = verb != TORC_TABLE_UPDATE && verb != TORC_TABLE_DELETE;
    struct torc_table_call call = query_draw(trial, verb, is_one);
    char *document = NULL, *sql = sqlite3_mprintf("DELETE FROM t");
    if (verb != TORC_TABLE_DELETE && verb != TORC_TABLE_DELETE_ONE) {
        sqlite3_free(sql);
        sql = sqlite3_mprintf(verb == TORC_TABLE_REPLACE_ONE ? "json_object('_id',id)" : "d");
        document_draw(trial, verb, NULL, &document, &sql);
        sql = sqlite3_mprintf("UPDATE t SET d = %z", sql);
    }
    call.document = document;
    compare(trial, call,
        sql_run(trial,
            sqlite3_mprintf(
                "%z WHERE id IN (SELECT id FROM t WHERE 1 %s ORDER BY %s LIMIT %d) RETURNING d",
                sql, text_of(trial->where), text_of(trial->order), is_one ? 1 : -1)));
    sqlite3_free(document);
}

static void index_draw(struct trial *trial)
{
    char **index = &trial->index[below(trial, COUNT(trial->index))];
    if (*index != NULL)
        site_run(trial->site[1], 1, CALL(REMOVE_INDEX, .index = *index));
    sqlite3_free(*index);
    *index = NULL;
    uint32_t field[3];
    for (uint32_t i = 0, count = fields_draw(trial, 1 + below(trial, 3), field); i < count; i++)
        *index = sqlite3_mprintf("%z%c%s", *index, "+-"[below(trial, 2)], fields[field[i]]);
    TORC_ASSERT(*index != NULL);
    if (strcmp(*index, "-u") == 0)
        **index = '+';
    assert_int_equal(site_run(trial->site[1], 1, CALL(CREATE_INDEX, .index = *index)), 0);
}

static void step_draw(struct trial *trial)
{
    static const enum torc_table_verb changes[] = {TORC_TABLE_UPDATE_ONE, TORC_TABLE_UPDATE_ONE,
        TORC_TABLE_REPLACE_ONE, TORC_TABLE_DELETE_ONE, TORC_TABLE_UPDATE, TORC_TABLE_DELETE};
    const uint32_t kind = below(trial, 32);
    if (kind < 8) {
        insert_draw(trial, kind < 6 ? TORC_TABLE_INSERT_ONE : TORC_TABLE_UPSERT);
    } else if (kind < 12) {
        change_draw(trial, changes[below(trial, COUNT(changes))]);
    } else if (kind < 18) {
        const struct torc_table_call call =
            query_draw(trial, kind < 16 ? TORC_TABLE_COUNT : TORC_TABLE_FIND_ONE, kind >= 16);
        compare(trial, call, sql_select(trial, -1, 0));
    } else if (kind < 31) {
        find_draw(trial);
    } else {
        index_draw(trial);
    }
}

static uint64_t seeds = 3;

static void answers_equal_those_of_sqlite(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct trial trial = {.seed = seed,
            .random = {seed},
            .query = sqlite3_str_new(NULL),
            .where = sqlite3_str_new(NULL),
            .sort = sqlite3_str_new(NULL),
            .order = sqlite3_str_new(NULL)};
        assert_int_equal(sqlite3_open(":memory:", &trial.database), SQLITE_OK);
        assert_int_equal(sqlite3_exec(trial.database,
                             "CREATE TABLE t (id PRIMARY KEY, d); CREATE UNIQUE INDEX u ON t ("
                             "json_type(d,'$.u') IN ('true','false'), "
                             "iif(json_type(d,'$.u') IN ('array','object'),NULL,d->>'$.u'))",
                             NULL, NULL, NULL),
            SQLITE_OK);
        for (unsigned i = 0; i < 2; i++) {
            trial.site[i] = site_new(seed, 8000);
            const uint32_t probed = i == 1 && seed % 3 == 0 ? 20 : 0;
            SUCCEEDS(trial.site[i], CALL(CREATE, .shards = probed + 1 + below(&trial, 5)));
        }
        SUCCEEDS(trial.site[1], CALL(CREATE_INDEX, .index = "-u", .unique = true));
        for (unsigned i = 0; i < 100; i++)
            i % 10 == 0 ? index_draw(&trial) : insert_draw(&trial, TORC_TABLE_INSERT_ONE);
        for (unsigned i = 0; i < 300; i++)
            step_draw(&trial);
        assert_true(trial.found > 300);
        for (unsigned i = 0; i < 2; i++) {
            site_check(trial.site[i], 0);
            site_free(trial.site[i]);
        }
        sqlite3_str *texts[] = {trial.query, trial.where, trial.sort, trial.order};
        for (unsigned i = 0; i < COUNT(texts); i++)
            sqlite3_free(sqlite3_str_finish(texts[i]));
        for (unsigned i = 0; i < COUNT(trial.index); i++)
            sqlite3_free(trial.index[i]);
        sqlite3_close(trial.database);
    }
}

TEST_GROUP(table_sqlite)
{
    if (argc > 1)
        seeds = strtoull(argv[1], NULL, 10);
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers_equal_those_of_sqlite)};
    return GROUP_RUN(tests);
}
