/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader's plan of staged changes, as the command line has it.
 */
#ifndef CLI_ADMIN_PLAN_H
#define CLI_ADMIN_PLAN_H

#include "tools/cli/admin/status.h"

/*
 * The plan as `torc cluster plan --json` prints it, from the leader. Asks until a leader answers or
 * the time is over. NULL after a line on stderr, with the exit status in *exit.
 */
json_t *plan_ask(const struct cli *cli, struct torc_client *client, int *exit);

/* True if the plan can be committed. */
bool plan_is_sound(const json_t *plan);

/* What a person reads. */
void plan_print(const json_t *plan);

#endif
