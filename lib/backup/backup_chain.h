/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An increment and its parents, back to a full backup, form a *chain of backups*.
 *
 * An increment describes the cluster completely: its buckets, accounts and partitions. But for a
 * partition it may have only the changes since the parent's moment of that partition. So each
 * partition is followed back to the file that has all its items, and these passes are merged
 * (merge.h). The result is the full backup that could have been written instead of the increment.
 */
#ifndef BACKUP_BACKUP_CHAIN_H
#define BACKUP_BACKUP_CHAIN_H

#include "lib/backup/parents.h"

/* Checks a file and its parents, and writes all blocks of the full backup but the end. */
bool backup_merge(struct backup_writer *writer, const char *path);
/* The same for files that are open, the newest first. */
bool backup_merge_open(
    struct backup_writer *writer, struct backup_reader *reader, uint32_t readers);

/* The caller may set `part`, and sets all else to 0. It frees `parents` in any case. */
struct backup_check {
    struct backup_part part; /* of each parent that is read; all 0: they are read and merged */
    struct backup_parents parents;
};

/* As backup_open, but it needs no temporary file, and the reader has only its summary. It reads
 * from the disk, and not from the system's cache. */
bool backup_verify(struct backup_reader *reader, struct backup_job *job, const char *path,
    struct backup_check *check);

#endif
