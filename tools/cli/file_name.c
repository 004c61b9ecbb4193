/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/file_name.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* Each ending stands between spaces. Those such as .db, .bak and .log promise nothing. */
static const struct {
    const char *name, *usual, *endings;
} formats[] = {
    [FILE_BACKUP] = {"a backup in torc's own format", ".torc", ""},
    [FILE_SQLITE] = {"an SQLite file", ".db", " .sqlite .sqlite3 "},
    [FILE_JSON_LINES] = {"lines of JSON", ".jsonl", " .json .jsonl .ndjson .txt "},
    [FILE_SVG] = {"an SVG image", ".svg", " .svg .xml .html "},
    {.endings = " .csv .tsv .xls .xlsx .ods .parquet .geojson .bson .yaml .yml .sql .rdb .pdf .png "
                ".jpg .jpeg .gif .zip .tar .tgz .gz .bz2 .xz .zst .7z .gpg "},
};

void file_name_check(const struct cli *cli, const char *path, enum file_format format)
{
    const char *dot = strrchr(path, '.');
    char ending[16];
    bool promises_other = false;
    if (dot == NULL || snprintf(ending, sizeof ending, " %s ", dot) >= (int)sizeof ending)
        return;
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        promises_other |= i != format && strcasestr(formats[i].endings, ending) != NULL;
    if (promises_other)
        cli_say(cli, "%s: the name promises another format, but this writes %s; let it end with %s",
            path, formats[format].name, formats[format].usual);
}
