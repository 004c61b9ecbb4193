/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Makes a chain of incremental backups in a simulated cluster, and checks that it equals a full
 * backup once it is merged.
 *
 * Clients may keep writing, so no two backups are of one moment. Each increment is therefore made
 * between two full backups. Of two states of a partition in one chain epoch, the earlier one must
 * have each item of the later one that is not newer than itself. So the first full backup finds
 * what the chain has in excess, and the second one what it lacks. Without writes, that is equality.
 */
#ifndef HARNESS_INCREMENTS_H
#define HARNESS_INCREMENTS_H

#include "tests/harness/program.h"

#define INCREMENTS_MAX 64u /* further ones all have the same parent */

/* Begin with all bytes 0. */
struct increments {
    struct program_backup file[INCREMENTS_MAX]; /* the last one is the next parent */
    uint32_t files;
    struct backup_head head; /* of that one */
    /* The most that the cluster's time of day was ahead of the program's so far; NULL: never. */
    const int64_t *day_ahead_ms;
    /* True while the cluster has not corrected its clock, which moves all expiries; NULL: it may
     * have. */
    const bool *is_time_steady;
    uint64_t compared; /* items, so far */
    char broken[1024]; /* what did not hold; "": all did */
};

/* As program_back_up, but makes an increment if there is a parent for it. That file can be read
 * until increments_end. */
bool increments_back_up(struct increments *increments, struct torc_client *client,
    struct backup_job *job, struct program_backup *backup);
void increments_end(struct increments *increments);

#endif
