/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads the keys of a backup file in an order that keeps a whole cluster busy.
 *
 * The keys of one section mostly go to one partition, which takes only 64 writes of a client at a
 * time. So a thread reads several sections in turns, each in a *lane*. A lane that has finished its
 * section takes the next one that no thread has begun.
 *
 * A lane must keep its large collections in memory until its section ends. Once a thread has used
 * its share of the job's memory for that, only its fullest lane reads further collections.
 */
#ifndef BACKUP_LANES_H
#define BACKUP_LANES_H

#include <stdatomic.h>

#include "lib/backup/backup.h"

#define LANES_MAX 16u /* of one thread */

/* One pass over a file, which its threads share. */
struct lanes_pass {
    const struct backup_reader *reader;
    uint32_t threads;
    _Atomic uint32_t begun; /* sections; begin with 0 */
};

/* Each thread calls this once, with its own job. Together they take each key of the file once. */
bool lanes_read(struct lanes_pass *pass, struct backup_job *job, stored_take *take, void *context);

#endif
