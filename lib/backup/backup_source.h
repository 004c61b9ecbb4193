/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where the keys of a backup come from: a running cluster, or data directories.
 */
#ifndef BACKUP_BACKUP_SOURCE_H
#define BACKUP_BACKUP_SOURCE_H

#include "lib/backup/backup.h"

/* The values of an option that may be repeated. */
struct backup_list {
    uint32_t count;
    const char *item[RING_BUCKETS_MAX];
};

struct backup_options {
    struct backup_list buckets;     /* none: all */
    struct backup_list directories; /* none: the cluster is asked */
    struct backup_list services;    /* shared objects */
    const char *prefix;
    uint64_t wait_ns; /* for partitions that do not answer */
    bool no_pause;
};

/* Returns the enum backup_flags that follow from the options. */
uint8_t backup_flags_of(const struct backup_options *options);
bool backup_has_bucket(const struct backup_options *options, const char *name);

/* Each writes all blocks but the end. Returns CLI_DONE, also if there are gaps; else the exit
 * status after a line on stderr. */
int backup_cluster(struct backup_writer *writer, const struct backup_options *options);
int backup_directories(struct backup_writer *writer, const struct backup_options *options);

/* Buckets of a cluster that share partitions, and are read together. */
struct backup_group {
    struct backup_writer *writer;
    struct torc_client *client;
    const char *prefix;
    uint32_t buckets, partitions;
    uint16_t bucket[RING_BUCKETS_MAX];
    uint8_t reason[TORC_PARTITIONS_MAX]; /* enum backup_reason */
    /* Of each partition: its range when the scan began, and where its unread part begins. */
    uint32_t roots, range[TORC_PARTITIONS_MAX], rest[TORC_PARTITIONS_MAX];
    struct backup_bar bar;
    uint64_t bar_partitions; /* of all groups */
};

/* backup_replicas.c: reads the partitions that are BACKUP_UNREACHABLE from any replica that
 * answers, and changes their reasons. False after a line on stderr. */
bool backup_replicas(struct backup_group *group);

#endif
