/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Scans, which list the keys of a bucket a piece at a time, in no particular order. The rules of
 * torc/client.h on threads, callbacks and errors apply.
 *
 * In a plain scan, nodes keep no state between pieces. So it may pause for any time, and any client
 * may resume it from a piece's cursor. A key that exists throughout the scan appears exactly once,
 * even if nodes fail. A key that is written or deleted meanwhile appears at most once. Each piece
 * is as current as a get.
 *
 * A snapshot scan (`frozen`) shows each partition as it was at one moment, after the first request
 * to that partition. The tail of its chain keeps the old values of keys that change meanwhile. It
 * drops the snapshot if the client pauses for 2 s, if too much changes, or if the partition is
 * split or its replicas change. The scan then reports `again`, and repeats that partition from a
 * newer snapshot.
 */
#ifndef TORC_SCAN_H
#define TORC_SCAN_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#endif

#define TORC_SCAN_PREFIX_BYTES_MAX        (TORC_KEY_BYTES_MAX - 1u)
#define TORC_SCAN_FROZEN_PREFIX_BYTES_MAX (TORC_KEY_BYTES_MAX - 32u)

/* A snapshot scan's position within a partition. All zeros is the beginning. */
struct torc_moment {
    uint64_t snapshot;
    uint8_t at[16];
};

/* What to scan. Set unused fields to 0. */
struct torc_scan {
    uint64_t cursor; /* 0 to begin, or the cursor of a piece of the same bucket */
    /* Selects the keys that begin with it. Keep it unchanged until the callback, like a key. */
    const void *prefix;
    size_t prefix_bytes;        /* 0 to TORC_SCAN_PREFIX_BYTES_MAX */
    enum torc_read_level level; /* the consistency level */
    bool count;                 /* returns only the number of keys */
    bool frozen;                /* makes it a snapshot scan, which ignores `level` */
    /* In a snapshot scan, also returns values: see torc_scanned_record_next. */
    bool records;
    /* In a snapshot scan, includes all buckets that share these partitions
     * (torc_bucket_info.group). */
    bool all_buckets;
    uint64_t timeout_ns;       /* for each piece */
    struct torc_moment moment; /* to continue a snapshot scan: from the same piece as `cursor` */
    uint64_t reserved[4];      /* 0 */
};

/*
 * A cursor that is a multiple of this is the beginning of a partition. Until a partition has been
 * split, N times this begins partition N. After a split, old cursors stay valid, but cursors no
 * longer always increase.
 */
#define TORC_SCAN_PARTITION (UINT64_C(1) << 28)

/* One piece of a scan. It is valid only until the callback returns. */
struct torc_scanned {
    struct torc_result result; /* as for a get; read the keys with torc_scanned_next */
    /* Where the next piece begins, or 0 after the last piece. It is below 2^53. If the call
     * failed, it is the cursor that was passed in. */
    uint64_t cursor;
    /* The number of keys in this piece. It may be 0 before the end, since a node spends only a
     * bounded time on each piece. */
    uint64_t keys;
    /* In a snapshot scan, pass this to the next call together with the cursor. Without it, the
     * partition starts over. */
    struct torc_moment moment;
    /* True if the call was REFUSED because the partition's snapshot is gone. Discard what you
     * got from this partition: the cursor points to its beginning. */
    bool again;
    uint64_t reserved[4];
};

typedef void (*torc_scanned_callback)(void *context, const struct torc_scanned *scanned);

/*
 * Submits a request for one piece of a scan of the client's current bucket. Returns as
 * torc_client_get does, and also:
 *
 *     -TORC_EAGAIN  the client has no ring yet; torc_client_ring waits for one
 *     -TORC_EINVAL  the cursor is not valid in this cluster
 */
int torc_client_scan(struct torc_client *client, const struct torc_scan *scan,
    torc_scanned_callback callback, void *context);

/* An iterator over the keys of a piece. Zero it to begin. It points into the piece. */
struct torc_scanned_key {
    const void *key;
    size_t key_bytes;
};
/* Advances *key to the next key of the piece. Returns false if none is left. */
bool torc_scanned_next(const struct torc_scanned *scanned, struct torc_scanned_key *key);

/*
 * An iterator over the records of a snapshot scan with `records`, which leaves out collections.
 * Zero it to begin. A value that is too long for one piece arrives in consecutive parts, and only
 * the first has the key.
 */
struct torc_scanned_record {
    const void *key;
    size_t key_bytes; /* 0: this part continues the previous record's value */
    const void *value;
    uint32_t value_bytes; /* of this part */
    uint32_t value_from;  /* where it begins in the value */
    uint32_t value_total; /* length of the whole value */
    uint16_t bucket;
    uint64_t version;
    uint64_t expiry_ms; /* since 1970; 0: no expiry, or not the first part */
};
/* Advances *record to the next record of the piece. Returns false if none is left. */
bool torc_scanned_record_next(
    const struct torc_scanned *scanned, struct torc_scanned_record *record);

/* Receives each piece of torc_scan, and returns false to stop the scan. Like any callback, it
 * may submit calls but not wait for them. */
typedef bool (*torc_scan_piece)(void *context, const struct torc_scanned *scanned);

/*
 * Scans synchronously from scan->cursor to the end, and calls `piece` for each piece. Unless
 * `cursor` is NULL, it stores there where to resume, or 0 if the scan is complete. Returns as
 * torc_get does.
 *
 * A snapshot scan also calls `piece` to report `again`, and then repeats the partition. If one
 * partition loses its snapshot 16 times, it gives up with -TORC_EREFUSED.
 */
int torc_scan(struct torc_client *client, const struct torc_scan *scan, torc_scan_piece piece,
    void *context, uint64_t *cursor);

#if defined(__cplusplus) && __cplusplus >= 201103L
/* In C++, a function hides the structure of the same name. */
using torc_scan_t = struct torc_scan;
#endif

#ifdef __cplusplus
#pragma GCC diagnostic pop
}
#endif

#endif
