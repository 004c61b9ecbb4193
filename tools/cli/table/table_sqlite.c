/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An exported table is an SQLite file:
 *
 *   CREATE TABLE "users" (_id PRIMARY KEY NOT NULL, document TEXT NOT NULL);
 *   CREATE INDEX "users/1" ON "users" (json_extract(document, '$.state'), ...);
 *   CREATE TABLE "torc/table" (name TEXT, description TEXT);
 *
 * Values are bound to statements, and names are quoted by SQLite.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/table/document.h"
#include "tools/cli/table/table.h"

#define APPLICATION_ID 0x746f7263 /* "torc", at byte 68 of the file */

static bool holds(struct table_file *file, int code)
{
    if (code == SQLITE_OK || code == SQLITE_DONE || code == SQLITE_ROW)
        return true;
    if (!file->has_failed)
        cli_say(file->cli, "%s cannot be %s: %s", file->path,
            file->part != NULL ? "written" : "read",
            code == SQLITE_NOMEM ? sqlite3_errstr(code) : sqlite3_errmsg(file->database));
    file->has_failed = true;
    return false;
}

/* Each takes a text of sqlite3_mprintf, and frees it. */
static bool execute(struct table_file *file, char *sql)
{
    const int code =
        sql != NULL ? sqlite3_exec(file->database, sql, NULL, NULL, NULL) : SQLITE_NOMEM;
    sqlite3_free(sql);
    return holds(file, code);
}

static bool prepare(struct table_file *file, char *sql)
{
    sqlite3_finalize(file->statement);
    file->statement = NULL;
    const int code = sql != NULL
                         ? sqlite3_prepare_v2(file->database, sql, -1, &file->statement, NULL)
                         : SQLITE_NOMEM;
    sqlite3_free(sql);
    return holds(file, code);
}

/* SQLite would read a name that begins with "file:" as a URI. */
static bool database_open(struct table_file *file, const char *path, int flags)
{
    char *name = sqlite3_mprintf("%s%s", *path == '/' ? "" : "./", path);
    const int code =
        name != NULL ? sqlite3_open_v2(name, &file->database, flags, NULL) : SQLITE_NOMEM;
    sqlite3_free(name);
    return holds(file, code);
}

static bool step(struct table_file *file)
{
    const int code = sqlite3_step(file->statement);
    return holds(file, code) && code == SQLITE_ROW;
}

static const char *column(const struct table_file *file, int index)
{
    const char *text = (const char *)sqlite3_column_text(file->statement, index);
    return text != NULL ? text : "";
}

/* ---- writing ---- */

static const char *volatile unfinished; /* the file that is being written */

static void interrupt(int number)
{
    if (unfinished != NULL)
        unlink(unfinished);
    raise(number);
}

/* SQLite would apply the journal of an earlier file to the new one, and so corrupt it. */
static bool has_no_journal(const struct cli *cli, const char *path)
{
    static const char *const endings[] = {"-wal", "-journal"};
    for (size_t i = 0; i < CLI_COUNT(endings); i++) {
        char journal[PATH_MAX + 16];
        struct stat status;
        snprintf(journal, sizeof journal, "%s%s", path, endings[i]);
        if (lstat(journal, &status) == 0)
            return CLI_FAIL(cli, false,
                "%s exists, so a program uses the file or has not closed it; end that program and "
                "remove both files, or name another file",
                journal);
    }
    return true;
}

/* Writes the first value of a query on an earlier export; "" if it has none, or is damaged. */
static void earlier_ask(const char *path, const char *query, char *answer, size_t bytes)
{
    struct table_file earlier = {.has_failed = true}; /* so it prints nothing */
    /* A reader without the right to write would leave a write-ahead log behind. */
    const bool has_row =
        database_open(&earlier, path, SQLITE_OPEN_READWRITE) &&
        sqlite3_db_config(earlier.database, SQLITE_DBCONFIG_ENABLE_VIEW, 0, NULL) == SQLITE_OK &&
        prepare(&earlier, sqlite3_mprintf("%s", query)) && step(&earlier);
    snprintf(answer, bytes, "%s", has_row ? column(&earlier, 0) : "");
    sqlite3_finalize(earlier.statement);
    sqlite3_close(earlier.database);
}

static bool has_no_additions(const struct cli *cli, const char *path)
{
    char added[128];
    earlier_ask(path,
        "SELECT name FROM sqlite_master WHERE type IN ('table', 'view') AND name <> 'torc/table' "
        "AND name NOT GLOB 'sqlite_*' AND name NOT IN (SELECT name FROM \"torc/table\")",
        added, sizeof added);
    return *added == 0 || CLI_FAIL(cli, false,
                              "%s has the table or view %s, which no export wrote, so it is not "
                              "replaced; name another file",
                              path, added);
}

/* True if there is no such file, or if it is empty or only an earlier export. */
static bool may_replace(const struct cli *cli, const char *path)
{
    if (!has_no_journal(cli, path))
        return false;
    struct stat status;
    uint8_t head[72];
    if (lstat(path, &status) != 0)
        return true;
    const int file = S_ISREG(status.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    const ssize_t count = file >= 0 ? read(file, head, sizeof head) : -1;
    if (file >= 0)
        close(file);
    if (count == 0 || (count == sizeof head && memcmp(head + 68, "torc", 4) == 0))
        return has_no_additions(cli, path);
    return CLI_FAIL(cli, false,
        "%s exists and is not an exported table, so it is not replaced; name another file", path);
}

bool table_file_create(struct table_file *file, const struct cli *cli, const char *path,
    const struct table_schema *schema)
{
    file->cli = cli;
    file->path = path;
    char *part = NULL;
    if (strcmp(path, "-") == 0)
        return CLI_FAIL(cli, false, "an export needs a file; torc table find prints lines of JSON");
    if (!may_replace(cli, path))
        return false;
    const int made = asprintf(&part, "%s.part-XXXXXX", path) >= 0 ? mkostemp(part, O_CLOEXEC) : -2;
    if (made < 0) {
        cli_say(cli, "%s cannot be written: %s", path, strerror(errno));
        free(made == -1 ? part : NULL);
        return false;
    }
    close(made);
    unfinished = file->part = part;
    const struct sigaction once = {.sa_handler = interrupt, .sa_flags = SA_RESETHAND};
    sigaction(SIGINT, &once, NULL);
    sigaction(SIGTERM, &once, NULL);
    const bool is_reserved = sqlite3_strnicmp(schema->name, "sqlite_", 7) == 0 ||
                             sqlite3_stricmp(schema->name, "torc/table") == 0;
    snprintf(file->name, sizeof file->name, "%s%s", is_reserved ? "_" : "", schema->name);
    char *sql = sqlite3_mprintf(
        "PRAGMA application_id = %d; PRAGMA journal_mode = OFF; PRAGMA cache_size = -65536; BEGIN;"
        "CREATE TABLE \"torc/table\" (name TEXT, description TEXT);"
        "CREATE TABLE \"%w\" (_id PRIMARY KEY NOT NULL, document TEXT NOT NULL)",
        APPLICATION_ID, file->name);
    if (!database_open(file, part, SQLITE_OPEN_READWRITE)) {
        sqlite3_free(sql);
        return false;
    }
    return execute(file, sql) &&
           prepare(
               file, sqlite3_mprintf("INSERT OR REPLACE INTO \"%w\" VALUES (?, ?)", file->name));
}

bool table_file_add(struct table_file *file, struct torc_bytes value)
{
    json_t *document = table_document_load(value);
    if (document == NULL)
        return CLI_FAIL(file->cli, false, "a document is damaged; torc table check shows it");
    const json_t *id = json_object_get(document, "_id");
    const struct torc_bytes text = table_document_text(value);
    if (json_is_integer(id))
        sqlite3_bind_int64(file->statement, 1, json_integer_value(id));
    else
        sqlite3_bind_text(file->statement, 1, json_string_value(id), -1, SQLITE_STATIC);
    sqlite3_bind_text(file->statement, 2, text.data, (int)text.bytes, SQLITE_STATIC);
    const bool is_added = holds(file, sqlite3_step(file->statement));
    sqlite3_reset(file->statement);
    json_decref(document);
    return is_added;
}

/* Appends the path as people write it, since SQLite uses an index only for the same text. False:
 * a path of SQLite cannot name this field. */
static bool path_put(struct table_buffer *path, const struct table_field *field)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
    table_buffer_add_text(path, "$");
    for (const char *name = field->path; name < field->path + field->bytes;
         name += strlen(name) + 1) {
        const bool is_plain = *name != 0 && name[strspn(name, plain)] == 0;
        for (const char *at = name; *at != 0; at++)
            if ((uint8_t)*at < ' ' || *at == '"' || *at == '\\')
                return false;
        table_buffer_add_text(path, is_plain ? "." : ".\"");
        table_buffer_add_text(path, name);
        table_buffer_add_text(path, is_plain ? "" : "\"");
    }
    return true;
}

/* No index is UNIQUE: the shards are of different moments, and SQL has true equal to 1. */
static bool index_create(struct table_file *file, const struct table_index *index)
{
    char *sql = sqlite3_mprintf(
        "CREATE INDEX \"%w/%d\" ON \"%w\" (", file->name, index->number, file->name);
    bool is_possible = true;
    for (uint32_t i = 0; i < index->fields.count && sql != NULL; i++) {
        const struct table_field *field = &index->fields.field[i];
        struct table_buffer path = {0};
        is_possible &= path_put(&path, field) && !field->has_items;
        sql = sqlite3_mprintf("%zjson_extract(document, %Q)%s%s", sql, table_buffer_text(&path),
            field->descending ? " DESC" : "", i + 1 < index->fields.count ? ", " : ")");
        table_buffer_free(&path);
    }
    if (is_possible)
        return execute(file, sql);
    sqlite3_free(sql);
    cli_say(file->cli,
        "index number %u has no SQL index in the file, since SQLite cannot name its fields; an "
        "import still creates it",
        index->number);
    return true;
}

static bool description_add(struct table_file *file, const struct table_schema *schema)
{
    json_t *json = table_schema_describe(schema);
    const bool is_set = json_object_set_new(json, "last_id", json_integer(file->last_id)) == 0 &&
                        json_object_set(json, "incomplete", json_boolean(file->is_incomplete)) == 0;
    char *text = is_set ? json_dumps(json, JSON_COMPACT) : NULL;
    char *sql = text != NULL ? sqlite3_mprintf(
                                   "INSERT INTO \"torc/table\" VALUES (%Q, %Q)", file->name, text)
                             : NULL;
    free(text);
    json_decref(json);
    return execute(file, sql);
}

/* Sets file->path to the first of FILE, FILE.incomplete, FILE.incomplete.2, ... that is free. */
static bool free_path_choose(struct table_file *file)
{
    const char *wanted = file->path;
    struct stat status;
    for (unsigned i = 1; lstat(file->path, &status) == 0; i++) {
        char *other = sqlite3_mprintf(i == 1 ? "%s.incomplete" : "%s.incomplete.%u", wanted, i);
        if (other == NULL)
            return holds(file, SQLITE_NOMEM);
        sqlite3_free(file->other_path);
        file->path = file->other_path = other;
    }
    return true;
}

bool table_file_finish(struct table_file *file, const struct table_schema *schema)
{
    for (uint32_t i = 0; i < schema->indexes; i++)
        if (schema->index[i].state == TABLE_READY && !index_create(file, &schema->index[i]))
            return false;
    if (!description_add(file, schema) || !execute(file, sqlite3_mprintf("COMMIT")) ||
        (file->is_incomplete && !free_path_choose(file)))
        return false;
    /* A program may have opened or replaced the earlier file during the export. */
    if (!may_replace(file->cli, file->path))
        return false;
    char earlier[sizeof file->name];
    earlier_ask(file->path, "SELECT name FROM \"torc/table\"", earlier, sizeof earlier);
    if (*earlier != 0 && strcmp(earlier, file->name) != 0)
        cli_say(file->cli, "%s was an export of another table, %s", file->path, earlier);
    if (rename(file->part, file->path) != 0)
        return CLI_FAIL(file->cli, false, "%s cannot be written: %s", file->path, strerror(errno));
    unfinished = NULL;
    free(file->part);
    file->part = NULL;
    return true;
}

/* ---- reading ---- */

json_t *table_file_open(
    struct table_file *file, const struct cli *cli, const char *path, uint64_t *documents)
{
    file->cli = cli;
    file->path = path;
    if (!database_open(file, path, SQLITE_OPEN_READONLY))
        return NULL;
    /* The file may be anybody's. */
    sqlite3_db_config(file->database, SQLITE_DBCONFIG_ENABLE_VIEW, 0, NULL);
    if (!prepare(file, sqlite3_mprintf("SELECT 1 FROM sqlite_master WHERE name = 'torc/table'")))
        return NULL;
    json_t *description = NULL;
    if (step(file) &&
        prepare(file, sqlite3_mprintf("SELECT name, description FROM \"torc/table\"")) &&
        step(file)) {
        snprintf(file->name, sizeof file->name, "%s", column(file, 0));
        description = json_loads(column(file, 1), 0, NULL);
    }
    if (description == NULL && !file->has_failed)
        cli_say(cli,
            "%s is an SQLite file, but not from torc table export; pipe the output of sqlite3 "
            "-json to torc table import NAME -",
            path);
    if (description != NULL &&
        prepare(file, sqlite3_mprintf("SELECT count(*) FROM \"%w\"", file->name)) && step(file)) {
        *documents = (uint64_t)sqlite3_column_int64(file->statement, 0);
        if (prepare(file, sqlite3_mprintf("SELECT document FROM \"%w\" ORDER BY _id", file->name)))
            return description;
    }
    json_decref(description);
    return NULL;
}

const char *table_file_next(struct table_file *file)
{
    return step(file) ? column(file, 0) : NULL;
}

void table_file_close(struct table_file *file)
{
    sqlite3_finalize(file->statement);
    sqlite3_close(file->database);
    sqlite3_free(file->other_path);
    if (file->part != NULL)
        unlink(file->part);
    unfinished = NULL;
    free(file->part);
}
