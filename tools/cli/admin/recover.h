/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc cluster recover: serves again after most voters were lost.
 */
#ifndef CLI_ADMIN_RECOVER_H
#define CLI_ADMIN_RECOVER_H

#include "tools/cli/admin/status.h"

/* Its options, for the verb `cluster`. */
extern const struct cli_row recover_rows[];

/* Returns the exit status. */
int recover_run(struct cli *cli);

#endif
