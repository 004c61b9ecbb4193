/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Copies replicas of a running cluster into this process, and applies their entries in doubt there
 * (rule N20). The engine does that, as for a stopped node, so each entry has the result that its
 * client may have got. One replica is in memory at a time.
 */
#ifndef BACKUP_REPLAY_H
#define BACKUP_REPLAY_H

#include "engine/node/recovery/salvage.h"
#include "lib/backup/frozen.h"

/* A replica after its last entry. It is valid during the callback that gets it. */
struct replayed {
    struct node *engine;
    struct node_salvaged replica;
    const struct frozen_partition *partition;
};

/* Reads the partitions of a scan as frozen_run does, but gives each to `visit` in place of the
 * scan's `take`. False from `visit` ends the scan. A partition that this process has no memory for
 * counts as unread. */
typedef bool replay_visit(void *context, struct replayed *replayed);
bool replay_run(struct frozen_scan *scan, replay_visit *visit, void *context);

#endif
