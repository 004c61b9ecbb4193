/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The verb restore: its buckets (restore_buckets.c), and then its keys (restore.c).
 */
#ifndef BACKUP_RESTORE_H
#define BACKUP_RESTORE_H

#include "lib/backup/backup.h"

#define RESTORE_PATIENCE_NS UINT64_C(30000000000) /* for each step: a node may fail meanwhile */

struct restore_buckets {
    const struct cli *cli;
    struct torc_client *client;
    const struct backup_summary *file;
    uint16_t id[RING_BUCKETS_MAX];         /* in the cluster, of each bucket of the file */
    json_t *created, *changed, *differing; /* arrays of names; the caller's */
};

/* Checks that the cluster is empty, and finds or creates the file's buckets. Returns CLI_DONE, or
 * the exit status after a line on stderr. */
int restore_buckets(struct restore_buckets *buckets);

/* Returns 1 if the bucket has a key, 0 if not, or an error. The client uses it afterwards. */
int restore_has_keys(const struct cli *cli, struct torc_client *client, uint16_t id);

int run_restore(struct cli *cli);

#endif
