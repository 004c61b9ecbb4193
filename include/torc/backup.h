/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Backup and restore, as torc backup and torc restore do them. Link with libtorc-backup.
 *
 * Each call waits until its work is done, and uses a client of its own. Any threads may make calls
 * at once, but not a worker of a node. Callbacks run in the calling thread. The library prints
 * nothing, and keeps no pointer after a call.
 *
 * A call returns 0, also for an incomplete backup, or an error that result->message explains:
 *   -TORC_EINVAL     an argument is wrong
 *   -TORC_EIO        a file cannot be read or written, or is damaged
 *   -TORC_ETIMEDOUT  the cluster does not answer
 *   -TORC_EREFUSED   the cluster or the data directories do not allow the work
 *   -TORC_ESTOPPED   `progress` returned false
 *   -TORC_ENOMEM, or an error of torc_client_create or torc_client_ring
 */
#ifndef TORC_BACKUP_H
#define TORC_BACKUP_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

enum torc_notice {
    TORC_NOTICE_ERROR = 1,   /* the call will fail */
    TORC_NOTICE_WARNING = 2, /* what a backup lacks, or what a restore has left different */
    TORC_NOTICE_CHANGE = 3,  /* a restore has created or changed a bucket */
    TORC_NOTICE_WAIT = 4,    /* why the call makes no progress */
};

struct torc_names {
    const char *const *item;
    size_t count;
};

/* Set all fields to 0 first. */
struct torc_backup_options {
    const char *seeds; /* these two as for torc_client_create */
    const struct torc_client_options *client;
    uint64_t timeout_ns; /* of one request; 0: 5 s */

    /* Of torc_backup. */
    struct torc_names buckets;     /* none: all */
    struct torc_names directories; /* of stopped nodes, to read instead of a cluster */
    struct torc_names services;    /* shared objects that the directories need; they stay loaded */
    const char *prefix;            /* only keys that begin with it; NULL: all */
    uint64_t wait_ns;              /* for silent partitions, but at least `timeout_ns`; 0: 30 s */
    bool no_pause;                 /* never delay transactions; the file may have parts of them */

    bool overwrite; /* torc_restore: the cluster may have keys */

    /* May be NULL. `text` is one sentence, valid during the callback, with unescaped paths. */
    void (*notice)(void *context, enum torc_notice kind, const char *text);
    /* May be NULL. In each pass over the data, `done` rises to `all`. False stops the call. */
    bool (*progress)(void *context, uint64_t done, uint64_t all, uint64_t keys);
    void *context;
    uint64_t reserved[8];
};

struct torc_backup_result {
    uint64_t keys;           /* in the file; of torc_restore: those that were written */
    uint64_t bytes;          /* of the file */
    bool is_complete;        /* false: keys are missing or may be old, and warnings say which */
    bool whole_transactions; /* false: the file may have parts of transactions */
    char path[4096];         /* the file that torc_backup wrote */
    char message[1024];      /* "" unless the call has failed */
    uint64_t reserved[8];
};

/* Writes and syncs a backup; "-" is standard output. A failed call leaves an older file as it is.
 * So does an incomplete backup, which then gets the suffix ".incomplete". */
int torc_backup(
    const char *path, const struct torc_backup_options *options, struct torc_backup_result *result);

/* Checks a file, and needs no cluster; "-" is standard input. */
int torc_backup_verify(
    const char *path, const struct torc_backup_options *options, struct torc_backup_result *result);

/* Checks a file, creates its buckets, and writes its keys. After a failure the cluster may have
 * some of them: repeat the call with `overwrite`. */
int torc_restore(
    const char *path, const struct torc_backup_options *options, struct torc_backup_result *result);

#ifdef __cplusplus
}
#endif

#endif
