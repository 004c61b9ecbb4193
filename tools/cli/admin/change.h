/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Shared by the verbs that ask the leader to change the cluster.
 */
#ifndef CLI_ADMIN_CHANGE_H
#define CLI_ADMIN_CHANGE_H

#include "tools/cli/admin/status.h"

/* --force, and the options that describe a new member. */
extern const struct cli_row change_rows[];

/* A client, if a member answers. NULL after a line on stderr, with the exit status in *exit. */
struct torc_client *change_connect(const struct cli *cli, int *exit);

/* Describes a node that is to be added, from the options. False after a line on stderr. */
bool change_new_member(
    const struct cli *cli, enum torc_verb verb, uint32_t node, struct torc_change *what);

/* Asks for a change, as torc_client_change. `why`: the reason if no leader answered, else "". */
int change_ask(const struct cli *cli, struct torc_client *client, const struct torc_change *what,
    struct torc_changed *result, char why[STATUS_TEXT_BYTES]);

/* The answer as --json prints it; `why` as above. */
json_t *change_json(
    const struct torc_change *change, const struct torc_changed *result, const char *why);

/* Prints the answer for people, and returns the exit status. `code`: of change_ask. */
int change_exit(
    const struct cli *cli, int code, const struct torc_changed *result, const char *why);

/* The flags of a change that the command line asks for. */
static inline uint64_t change_flags(const struct cli *cli)
{
    return cli->force ? TORC_CHANGE_FORCE : 0;
}

#endif
