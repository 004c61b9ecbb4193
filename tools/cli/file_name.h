/* SPDX-License-Identifier: BSD-3-Clause
 *
 * People and programs go by the ending of a file's name. So a command warns if it writes one format
 * under a name that promises another, such as an SQLite file as users.csv. It still writes the
 * file, since a script may have used that name for years.
 */
#ifndef CLI_FILE_NAME_H
#define CLI_FILE_NAME_H

#include "tools/cli/cli.h"

enum file_format { FILE_BACKUP, FILE_SQLITE, FILE_JSON_LINES, FILE_SVG };

/* Prints a warning on stderr, unless the name promises this format or none. */
void file_name_check(const struct cli *cli, const char *path, enum file_format format);

#endif
