/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the command lines of torcd and torc-redis share: --help, --version, and errors.
 */
#ifndef COMMON_DAEMON_H
#define COMMON_DAEMON_H

#include "tools/common/options.h"

#define DAEMON_RUN   (-1) /* in place of an exit status: the program goes on */
#define DAEMON_USAGE 2

extern const struct cli_row daemon_rows[];
extern const struct cli_item daemon_letters[], daemon_exits[];
/* The members of struct cli_program that are the same for each daemon. */
#define DAEMON_PROGRAM .shared = daemon_rows, .letters = daemon_letters, .exits = daemon_exits

/* Reads the next argument, or option of the verb's own table. False at the end, where *status is
 * DAEMON_RUN, and after printing the help, the version or an error. */
bool daemon_next(struct cli_parser *parser, int *status);

/* Prints an error in the command line. Returns DAEMON_USAGE. */
int daemon_usage(const struct cli_program *program, const char *what, const char *which);

#endif
