/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Tells the operator which partitions to restore after a reset. A restore brings deleted keys back,
 * so the advice must name no partition that has lost nothing.
 */
#ifndef ADMIN_RESET_ADVICE_H
#define ADMIN_RESET_ADVICE_H

#include "tools/cli/admin/change.h"

/* Call before the reset. Returns the partitions of its range that no node serves, as class << 16
 * and number, in rising order. */
json_t *reset_candidates(
    const struct cli *cli, struct torc_client *client, const struct torc_change *what);

/* Call after a reset that has given up data. */
void reset_advise(
    const struct cli *cli, const json_t *candidates, const struct torc_changed *result);

#endif
