/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc cluster recover: serves again after most voters were lost.
 */
#ifndef CLI_ADMIN_RECOVER_H
#define CLI_ADMIN_RECOVER_H

#include "tools/cli/admin/status.h"

/* Its options, for the verb `cluster`. */
extern const struct cli_row recover_rows[];

/* True if the command line has one of them. */
bool recover_has_options(const struct cli *cli);

/* Returns the exit status. */
int recover_run(const struct cli *cli);

#endif
