/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A scan reads the keys of a bucket, a piece at a time. Nodes keep nothing between two pieces, so a
 * scan may pause for any time, and any client may continue it from the cursor of its last piece.
 *
 * A key that exists from the first piece to the last comes exactly once, whatever happens to the
 * cluster meanwhile. A key that is written or deleted meanwhile comes once or not at all. A
 * piece shows each key as it is at some moment after the call, as a get does. Keys come in no
 * particular order.
 *
 * A frozen scan shows each partition as it was at one moment after its first question. For that the
 * partition's last replica keeps what changes meanwhile, up to a limit. If the client does not ask
 * for 2 s, if too much changes, or if it is divided or its replicas change, the cluster forgets
 * that moment. Then the scan says so (`again`), and the partition comes anew, as of a later moment.
 */
#ifndef TORC_SCAN_H
#define TORC_SCAN_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_SCAN_PREFIX_BYTES_MAX        (TORC_KEY_BYTES_MAX - 1u)
#define TORC_SCAN_FROZEN_PREFIX_BYTES_MAX (TORC_KEY_BYTES_MAX - 32u)

/* Where a frozen scan stands within a partition. All 0: before its first piece. */
struct torc_moment {
    uint64_t snapshot;
    uint8_t at[16];
};

struct torc_scan {
    uint64_t cursor;            /* 0: the beginning; else that of a piece of the same bucket */
    const void *prefix;         /* only keys that begin with it; the caller keeps it as a key */
    size_t prefix_bytes;        /* 0 to TORC_SCAN_PREFIX_BYTES_MAX */
    enum torc_read_level level; /* as of a get */
    bool count;                 /* no keys, only their number */
    bool frozen;                /* one moment for each partition; `level` does not count */
    bool records;               /* frozen scans: keys with their values: torc_scanned_record_next */
    bool all_buckets;           /* frozen scans: also keys of the other buckets that lie in the same
                                   partitions, as torc_bucket_info.partitions says */
    uint64_t timeout_ns;        /* of each piece */
    struct torc_moment moment;  /* frozen scans: that of the piece that had the cursor */
    uint64_t reserved[4];       /* 0 */
};

/* Cursors that are multiples of it begin a partition. Until partitions are divided, N times it
 * begins partition N. Afterwards, cursors do not always rise, and all earlier ones stay valid. */
#define TORC_SCAN_PARTITION (UINT64_C(1) << 28)

/* A piece. */
struct torc_scanned {
    struct torc_result result; /* as of a get; torc_scanned_next reads the value */
    uint64_t cursor; /* where the next piece begins, below 2^53; 0: this was the last one. After a
                        failure that of the call */
    uint64_t keys;   /* how many this piece has, or counts. May be 0 before the last piece, since
                        nodes work on each for a bounded time */
    /* Frozen scans: with the cursor, where the next piece begins. A cursor that continues without
     * its moment begins the partition anew. */
    struct torc_moment moment;
    bool again; /* frozen scans: this call was REFUSED since the partition's moment is gone. Forget
                   what came of the partition: the cursor leads to its beginning */
    uint64_t reserved[4];
};

typedef void (*torc_scanned_callback)(void *context, const struct torc_scanned *scanned);

/*
 * Asks for one piece of a scan, in the bucket that calls use. Returns as torc_client_get does;
 * -TORC_EAGAIN also means that the client has no ring yet (torc_client_ring waits for it), and
 * -TORC_EINVAL that the cluster has no such cursor.
 */
int torc_client_scan(struct torc_client *client, const struct torc_scan *scan,
    torc_scanned_callback callback, void *context);

/* A key of a piece; all 0: before the first. Valid as long as the piece. */
struct torc_scanned_key {
    const void *key;
    size_t key_bytes;
};
/* Moves *key to the next key of the piece. False: there is none. */
bool torc_scanned_next(const struct torc_scanned *scanned, struct torc_scanned_key *key);

/*
 * A key of a piece of a frozen scan with `records`, which leaves out collections. A value that is
 * too long for one piece comes in parts, one after the other: the first has the key, and the others
 * have none.
 */
struct torc_scanned_record {
    const void *key;
    size_t key_bytes; /* 0: the value of the last record goes on */
    const void *value;
    uint32_t value_bytes; /* of this part */
    uint32_t value_from;  /* where it begins in the value */
    uint32_t value_total; /* length of the whole value */
    uint16_t bucket;
    uint64_t version;
    uint64_t expiry_ms; /* since 1970; 0: none, or the key came earlier */
};
/* As torc_scanned_next. */
bool torc_scanned_record_next(
    const struct torc_scanned *scanned, struct torc_scanned_record *record);

/*
 * Scans from scan->cursor to the end, waiting. Calls `piece` for each piece, in which it may submit
 * calls but not wait for them. If it returns false, the scan ends after this piece. Sets *cursor,
 * which may be NULL, to where a scan would continue; 0: at the end. Returns as torc_get does. A
 * frozen scan calls `piece` also to say `again`, and goes on; it gives up with -TORC_EREFUSED if
 * the moment of one partition is gone 16 times.
 */
typedef bool (*torc_scan_piece)(void *context, const struct torc_scanned *scanned);
int torc_scan(struct torc_client *client, const struct torc_scan *scan, torc_scan_piece piece,
    void *context, uint64_t *cursor);

#ifdef __cplusplus
}
#endif

#endif
