/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where the keys of a backup come from: a running cluster, or data directories.
 */
#ifndef BACKUP_BACKUP_SOURCE_H
#define BACKUP_BACKUP_SOURCE_H

#include "lib/backup/backup.h"

/* Each writes all blocks but the end. Gaps are no error. The client must have a ring. */
bool backup_cluster(struct backup_writer *writer, struct torc_client *client);
bool backup_directories(struct backup_writer *writer);

/* Buckets of a cluster that share partitions, and are read together. */
struct backup_group {
    struct backup_writer *writer;
    struct torc_client *client;
    const char *prefix;
    uint32_t buckets, partitions;
    uint16_t bucket[RING_BUCKETS_MAX];
    uint8_t reason[TORC_PARTITIONS_MAX]; /* enum backup_reason */
    /* Of each partition: its range when the scan began, and where its unread part begins. */
    uint32_t range[TORC_PARTITIONS_MAX], rest[TORC_PARTITIONS_MAX];
    uint64_t all_partitions;                  /* of all groups */
    uint8_t long_value[TORC_VALUE_BYTES_MAX]; /* scratch */
};

/* backup_replicas.c: reads the partitions that are BACKUP_UNREACHABLE from any replica that
 * answers, and changes their reasons. */
bool backup_replicas(struct backup_group *group);

#endif
