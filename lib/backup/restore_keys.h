/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes the keys of a backup file to a cluster, with as many threads as the job asks for.
 *
 * Each thread has its own client and key writer, and reads its own sections of the file (lanes.h).
 * The first thread is the caller's, and it alone runs the job's callbacks. If one thread fails, the
 * others stop, too.
 *
 * The first record of a consumer group makes its partition keep headroom, which data cannot use
 * (C11). The saved data may have used it, so these records are written after all keys.
 */
#ifndef BACKUP_RESTORE_KEYS_H
#define BACKUP_RESTORE_KEYS_H

#include "lib/backup/restore_caches.h"
#include "lib/backup/restore_logs.h"
#include "lib/backup/restore_tables.h"

/* The caller sets the first eight fields, and the others to 0. */
struct restore_keys {
    const struct backup_reader *reader;
    const struct restore_buckets *buckets;
    const struct restore_tables *tables;
    const struct restore_logs *logs;
    struct restore_caches *caches;
    enum key_condition condition;
    struct key_writer *writer; /* of the first thread; gets the keys and failures of the others */
    uint64_t now_ms;           /* keys that expire by then are left out */

    uint64_t expired, unchosen;
    bool has_shards;   /* the file has keys for RESTORE_SHARDS */
    bool has_groups;   /* likewise for RESTORE_GROUPS */
    bool is_cancelled; /* by the job's `progress` */
};

/* Writes the keys of one turn, and waits for the writes. False: the job has an error, the writer
 * has failed, or the restore is cancelled. */
bool restore_keys_write(struct restore_keys *keys, enum restore_turn turn);

#endif
