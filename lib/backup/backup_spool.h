/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A temporary file for a backup that is read in rounds (T18). A *pass* is one partition at one
 * moment: all its items, or the changes since its pass in the round before. At the end the passes
 * of each partition are merged, so the backup itself has each item once (merge.h).
 */
#ifndef BACKUP_BACKUP_SPOOL_H
#define BACKUP_BACKUP_SPOOL_H

#include "lib/backup/backup.h"
#include "lib/backup/frozen.h"

struct backup_spool;

struct backup_spool *backup_spool_create(struct backup_writer *writer);
void backup_spool_destroy(struct backup_spool *spool);

/* Call before the partitions of a group are read. Sets since[p], for frozen_scan.since, if the last
 * round has that partition. */
void backup_spool_group(struct backup_spool *spool, uint32_t group, const struct ring_class *class,
    struct frozen_moment since[TORC_PARTITIONS_MAX]);
/* Takes a chunk of a scan that streams. Only one thread at a time may call it. */
bool backup_spool_add(struct backup_spool *spool, struct backup_partition where,
    const struct frozen_partition *partition);
/* Instead of reading a group again: keeps its passes for this round, too. */
bool backup_spool_repeat(struct backup_spool *spool, uint32_t group);

/* Ends a round. Only one that is kept replaces the round before. */
void backup_spool_end_round(struct backup_spool *spool, bool is_kept);

/* Writes the records of the last round that was kept. */
bool backup_spool_write(struct backup_spool *spool);

#endif
