/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc table.
 *
 *   cmd_table.c     the words, and calls on documents   table_import.c   files into a table
 *   table_admin.c   list, indexes, check, repair        table_input.h    documents from JSON and
 * CSV table_export.c  a table into an SQLite file         table_sqlite.c   the format of that file
 */
#ifndef CLI_TABLE_TABLE_H
#define CLI_TABLE_TABLE_H

#include "lib/backup/backup.h"
#include "lib/table/client.h"
#include "lib/table/schema.h"
#include "tools/cli/backup/progress.h"
#include "tools/cli/table/table_input.h"

struct table_command {
    const struct cli *cli;
    struct torc_client *client; /* NULL in an export from a backup */
    uint16_t bucket;
    const char *name;
    struct torc_table *table;
    const char *const *argument; /* behind the name; ends with NULL */

    struct torc_table_call options; /* sort, skip, limit, after, level, shards */
    bool one, overwrite;
    char warned[TABLE_MESSAGE_BYTES]; /* the last warning, which further pages would repeat */
    const char *from, *omit;
    struct table_input_options input;
    uint32_t indexes;
    struct table_index_option {
        const char *fields;
        enum table_index_change { TABLE_INDEX_PLAIN, TABLE_INDEX_UNIQUE, TABLE_INDEX_DROP } kind;
    } index[2 * TORC_TABLE_INDEXES_MAX];

    struct backup_bar bar;
    uint64_t done, all; /* what the bar shows; all 0: there is none */
};

/* ---- cmd_table.c ---- */

/* Runs a call and draws the bar. Prints only its warning. */
int table_command_try(struct table_command *command, struct torc_table_call call,
    struct table_extras extras, struct torc_table_result *result);
/* The same. Returns the exit status, after a line on stderr unless that is CLI_DONE. */
int table_command_call(
    struct table_command *command, struct torc_table_call call, struct torc_table_result *result);
/* Returns the exit status for a result. */
int table_exit_of(const struct torc_table_result *result);

/* ---- table_admin.c ---- */

/* Each returns the exit status. */
int table_run_list(struct table_command *command);
int table_run_create(struct table_command *command);
int table_run_index(struct table_command *command);
int table_run_show(struct table_command *command);
int table_run_check(struct table_command *command);
int table_run_repair(struct table_command *command);
int table_run_import(struct table_command *command);
int table_run_export(struct table_command *command);
/* Creates and drops the indexes that the options name. */
int table_indexes_change(struct table_command *command);

/* ---- table_sqlite.c ---- */

/* An exported file. Functions that fail have printed a line on stderr. Begin with all bytes 0, and
 * call table_file_close in any case. */
struct table_file {
    const struct cli *cli;
    const char *path;
    char *part;       /* the name of a file that is being written */
    char *other_path; /* owns `path` if that has changed */
    /* Set before table_file_finish: */
    int64_t last_id; /* the counter of ids */
    bool is_incomplete;

    struct sqlite3 *database;
    struct sqlite3_stmt *statement;
    char name[TORC_TABLE_NAME_BYTES_MAX + 2]; /* of the SQL table */
    bool has_failed;
};

bool table_file_create(struct table_file *file, const struct cli *cli, const char *path,
    const struct table_schema *schema);
/* `value` is that of a document's element. */
bool table_file_add(struct table_file *file, struct torc_bytes value);
/* Creates the indexes, and gives the file its name. An incomplete export replaces no file, so
 * file->path may change. */
bool table_file_finish(struct table_file *file, const struct table_schema *schema);

/* Returns the table's description, which the caller frees, or NULL. */
json_t *table_file_open(
    struct table_file *file, const struct cli *cli, const char *path, uint64_t *documents);
/* As table_input_next. */
const char *table_file_next(struct table_file *file);
void table_file_close(struct table_file *file);

#endif
