/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The transfers of a cluster, as the command line has them.
 *
 *   transfers.c        asks the leader and the nodes
 *   transfers_view.c   prints them for people
 *   cmd_transfers.c    the verb
 */
#ifndef CLI_ADMIN_TRANSFERS_H
#define CLI_ADMIN_TRANSFERS_H

#include <torc/transfers.h>

#include "tools/cli/admin/status.h"

/*
 * The transfers as `torc transfers --json` prints them. Asks until a leader answers or the time is
 * over. NULL after a line on stderr, with the exit status in *exit.
 */
json_t *transfers_ask(const struct cli *cli, struct torc_client *client, int *exit);

/* What a person reads: all of it; and the limits alone. */
void transfers_print(const json_t *transfers);
void transfers_print_limits(const json_t *transfers);

#endif
