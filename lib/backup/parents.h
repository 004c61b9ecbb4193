/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds the parents of increments. An increment names its parent by id, so files may be renamed
 * and moved, as long as they stay in one folder. A full backup with that id comes first: it is the
 * result of a merge, after which older files may be gone. If the folder has no such file, the
 * parent is expected at its former path.
 *
 * A restore takes any copy that it can get. A check is stricter: whoever checks a copied folder
 * wants to know about that copy, and not about the originals.
 */
#ifndef BACKUP_PARENTS_H
#define BACKUP_PARENTS_H

#include "lib/backup/backup.h"

#define BACKUP_PARENTS_MAX 500u /* a merge has all of them open */

/* Begin with all bytes 0, and call backup_parents_free in any case. */
struct backup_parents {
    char *path[BACKUP_PARENTS_MAX]; /* the newest first; the last one is a full backup */
    uint32_t count;
};

/* Finds all parents of an open file. It checks only the first and last blocks of each. */
bool backup_parents_find(struct backup_parents *parents, const struct backup_reader *child);
/* The same for a check. It fails if the folder has only a damaged copy of a parent, and warns of
 * each parent in another folder. */
bool backup_parents_find_strictly(
    struct backup_parents *parents, const struct backup_reader *child);
void backup_parents_free(struct backup_parents *parents);

/* False if the merge of these files would replace a later backup, or one of the parents, which
 * other increments may need. */
bool backup_may_merge(const struct backup_writer *writer, const struct backup_reader *newest,
    const struct backup_parents *parents);

/* Opens the file that the job's `since` names, and checks that the writer may continue it with the
 * cluster of that ring. Call backup_close in any case. */
bool backup_open_parent(
    struct backup_reader *parent, const struct backup_writer *writer, const struct ring *ring);

#endif
