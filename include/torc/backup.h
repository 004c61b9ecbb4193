/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Backup and restore from a program, as `torc backup` and `torc restore` do them. Link with
 * libtorc-backup.
 *
 * Each call blocks until its work is done, and creates its own client. Several threads may call at
 * once, but not a thread that runs a node's worker. Callbacks run in the calling thread. The
 * library prints nothing, and keeps no pointer after a call has returned.
 *
 * A call returns 0 even if the backup is incomplete, so check result->is_complete. Otherwise it
 * returns an error of torc_client_create or torc_client_ring, or one of these. result->message
 * explains it.
 *
 *     -TORC_EINVAL     an argument is wrong
 *     -TORC_EIO        a file cannot be read or written, or is damaged
 *     -TORC_ETIMEDOUT  the cluster does not answer
 *     -TORC_EREFUSED   the state of the cluster or of the data directories does not allow the work
 *     -TORC_ESTOPPED   `progress` returned false
 *     -TORC_ENOMEM     the program is out of memory
 */
#ifndef TORC_BACKUP_H
#define TORC_BACKUP_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_BACKUP_THREADS_MAX   64u
#define TORC_BACKUP_BANDWIDTH_MIN (256u << 10)

enum torc_notice {
    TORC_NOTICE_ERROR = 1,   /* the call will fail */
    TORC_NOTICE_WARNING = 2, /* what a backup lacks, or what a restore has left different */
    TORC_NOTICE_CHANGE = 3,  /* what a restore has created or changed, or would in a dry run */
    TORC_NOTICE_WAIT = 4,    /* why the call makes no progress */
};

enum torc_restore_flag {
    TORC_RESTORE_SELECTED = 1, /* `buckets` and `prefix` choose the keys to restore */
    TORC_RESTORE_MISSING = 2,  /* writes only keys that do not exist */
    TORC_RESTORE_DRY_RUN = 4,  /* changes nothing, and counts what it would change */
    TORC_RESTORE_FORCE = 8, /* writes all keys, even if others lose their memory or are evicted */
};

struct torc_names {
    const char *const *item;
    size_t count;
};

/* Options for all calls of this header. Set unused fields to 0. */
struct torc_backup_options {
    const char *seeds; /* `seeds` and `client` are passed to torc_client_create */
    const struct torc_client_options *client;
    uint64_t timeout_ns; /* of one request; 0: 5 s */

    /* The next six fields are for torc_backup. See also TORC_RESTORE_SELECTED. */
    struct torc_names buckets; /* the buckets to back up; empty: all */
    /* Data directories of stopped nodes, to read instead of a running cluster. */
    struct torc_names directories;
    struct torc_names services; /* shared objects that the directories need; they stay loaded */
    const char *prefix;         /* only keys that begin with it; NULL: all */
    /* How long to wait for a partition that does not answer; 0 means 30 s. It is at least
     * timeout_ns. */
    uint64_t wait_ns;
    bool no_pause; /* never delay transactions; the file may have parts of them */

    bool overwrite; /* lets torc_restore write into a cluster that already has keys */

    /* Receives messages for the operator. `text` is one sentence, which is valid until the
     * callback returns. Paths in it are not escaped. May be NULL. */
    void (*notice)(void *context, enum torc_notice kind, const char *text);
    /* Reports progress: in each pass over the data, `done` rises to `all`. Return false to
     * cancel the call. May be NULL. */
    bool (*progress)(void *context, uint64_t done, uint64_t all, uint64_t keys);
    void *context;
    /* How many threads read the cluster or write to it, up to TORC_BACKUP_THREADS_MAX; 0: one.
     * Each has its own client, so with several, `client` must allow that many at once. */
    uint64_t threads;
    /* The bytes per second that torc_backup reads from a cluster, at least
     * TORC_BACKUP_BANDWIDTH_MIN; 0: no limit. */
    uint64_t bandwidth;
    /* The path of an earlier backup of the same cluster, or NULL. torc_backup then writes an
     * increment, which has only the changes since that parent. It needs level 5. */
    const char *since;

    /* The next three fields are only for torc_restore. */
    uint64_t flags;   /* enum torc_restore_flag */
    const char *into; /* the bucket that gets the keys of the one chosen bucket; NULL: their own */
    /* Partitions that have lost data, such as "3,7-9,1.0" or "all"; or NULL. Only their keys are
     * written, and only those that are missing, or older than in the backup. */
    const char *lost;
    uint64_t reserved[2];
};

struct torc_backup_result {
    uint64_t keys;           /* keys in the file; for torc_restore, the keys that were written */
    uint64_t bytes;          /* of the file */
    bool is_complete;        /* false: keys are missing or may be old, and warnings say which */
    bool whole_transactions; /* false: the file may have parts of transactions */
    char path[4096];         /* the file that torc_backup wrote */
    char message[1024];      /* "" unless the call has failed */
    uint64_t kept;           /* keys that a restore has left alone, because of MISSING or `lost` */
    uint64_t replaced;       /* in a dry run: how many of `keys` exist in the cluster */
    uint64_t left_out;       /* keys that a restore has not written, since a cache had no room */
    uint64_t reserved[5];
};

/*
 * Writes a backup to `path` and syncs it; "-" is standard output. If the call fails, an older file
 * at `path` is kept. It is also kept if the new backup is incomplete, which then gets the suffix
 * ".incomplete". A backup of another cluster is kept with the suffix ".other-cluster".
 */
int torc_backup(
    const char *path, const struct torc_backup_options *options, struct torc_backup_result *result);

/* Joins an increment and its parents into a full backup at `path`, without a cluster. Later
 * increments accept that file in place of `increment`. */
int torc_backup_merge(const char *path, const char *increment,
    const struct torc_backup_options *options, struct torc_backup_result *result);

/* Checks that a backup file and its parents are intact, without a cluster. "-" is standard input.
 */
int torc_backup_verify(
    const char *path, const struct torc_backup_options *options, struct torc_backup_result *result);

/* Checks a file and its parents, creates its buckets, and writes its keys and accounts. After a
 * failure the cluster may have some of the keys. Then repeat the call, with `overwrite` unless it
 * had TORC_RESTORE_MISSING or `lost`. */
int torc_restore(
    const char *path, const struct torc_backup_options *options, struct torc_backup_result *result);

#ifdef __cplusplus
}
#endif

#endif
