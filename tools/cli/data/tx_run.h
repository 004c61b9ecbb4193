/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc tx run: the lines of a file as one list of actions.
 */
#ifndef CLI_DATA_TX_RUN_H
#define CLI_DATA_TX_RUN_H

#include "tools/cli/cli.h"

/* `path` "-" is the standard input. Returns the exit status. */
int tx_run(const struct cli *cli, const char *path);

#endif
