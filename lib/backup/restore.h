/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A restore: its buckets (restore_buckets.c), and then its keys (restore.c).
 */
#ifndef BACKUP_RESTORE_H
#define BACKUP_RESTORE_H

#include "lib/backup/backup.h"

#define RESTORE_PATIENCE_NS UINT64_C(30000000000) /* for each step: a node may fail meanwhile */

struct restore_report {
    uint64_t keys, ended;                  /* that were written; that had expired */
    json_t *created, *changed, *differing; /* the caller's arrays for names of buckets, or NULL */
};

/* The client must have a ring. */
bool restore_file(
    struct backup_reader *reader, struct torc_client *client, struct restore_report *report);

struct restore_buckets {
    struct backup_job *job;
    struct torc_client *client;
    const struct backup_summary *file;
    struct restore_report *report;
    uint16_t id[RING_BUCKETS_MAX]; /* in the cluster, of each bucket of the file */
    bool is_new[RING_BUCKETS_MAX];
};

/* Checks that the cluster is empty, and finds or creates the file's buckets. */
bool restore_buckets(struct restore_buckets *buckets);
/* Call after the keys are written. Divides partitions, and sets on_loss. Failures are warnings. */
void restore_groups(struct restore_buckets *buckets);
/* Warns of each bucket whose settings are not those of the file. */
void restore_compare(const struct restore_buckets *buckets);

/* Returns 1 if the bucket has a key, 0 if not, or an error. The client uses it afterwards. */
int restore_has_keys(struct backup_job *job, struct torc_client *client, uint16_t id);

#endif
