/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a round of a backup adds while chains are read-only (rule N20). The applied state of the
 * cluster then lacks two kinds of acknowledged writes:
 *
 *   entries in doubt      which such a chain cannot commit
 *   write intents         of a committed transaction, if their chain or that of its anchor key
 *                         takes no entry that would end them
 *
 * So the round first lists the committed transactions, also those whose commit is in doubt. It then
 * replays each partition that may have either kind (replay.h), and writes their intents in that
 * copy. As in any round, the counts show whether another transaction has committed meanwhile.
 */
#ifndef BACKUP_READ_ONLY_H
#define BACKUP_READ_ONLY_H

#include "lib/backup/backup_counts.h"
#include "lib/backup/frozen.h"
#include "lib/backup/item_table.h"

/* Begin with all bytes 0. */
struct read_only_round {
    struct item_table committed; /* keys: the ids of the transactions */
    struct backup_counts counts; /* read after that list; empty if no chain is read-only */
    bool ends_all;               /* no write of a committed transaction is left out */
    uint64_t replayed_bytes;     /* of records, which each further round would read again */
    uint32_t replayed[TORC_PARTITIONS_MAX]; /* as in struct frozen_scan */
};

/* Call it between the counts `before` and the round's scans. `like` has the job, the client and the
 * limits for the scans that this needs. False: the job has failed. */
bool read_only_begin(struct read_only_round *round, const struct backup_counts *before,
    const struct frozen_scan *like);
void read_only_free(struct read_only_round *round);

/* As frozen_run, but replays the partitions that need it. These come whole, and without a moment,
 * since the cluster may never have that state. */
bool read_only_scan(struct read_only_round *round, struct frozen_scan *scan);

#endif
