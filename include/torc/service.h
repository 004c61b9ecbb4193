/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Services. A service gives commands their meaning: it decides what a write changes and what a read
 * answers. The engine replicates the commands. The key-value store, "kv", is a service, too.
 * docs/using/services.md is a tutorial.
 *
 * This is a whole service, which counts how often each key was written:
 *
 *   static uint16_t count(const struct torc_command *command, struct torc_record *record)
 *   {
 *       (void)command;
 *       torc_record_set_number(record, torc_record_number(record) + 1);
 *       return TORC_STATUS_OK;
 *   }
 *   TORC_SERVICE(.name = "visits", .write = count);
 *
 * Compile it to a shared object and name that under `services` in the configuration of each node,
 * or give its type to torc_node_add_service (torc/node.h). Clients call it with torc_client_call
 * (torc/client.h).
 *
 * There are two kinds of services:
 *   - A service of records has a function `write`, and perhaps `read`. Each command works on the
 *     record under its key. The engine keeps the records as the key-value store keeps its values,
 *     so that quotas, snapshots, joins and logs on disk need no code.
 *   - A service with memory of its own has `ops`, `bytes` and `create`, and does all of that
 * itself.
 *
 * Every replica executes the same writes in the same order, and must reach the same state and give
 * the same answers. So a write may depend only on the command and on the state: not on a clock,
 * random numbers, addresses or free memory.
 *
 * Context of all calls: the worker that owns the vnode, one call at a time; different workers call
 * at the same time. No call may block, allocate, or use a variable that another worker writes.
 */
#ifndef TORC_SERVICE_H
#define TORC_SERVICE_H

#include <stdbool.h>
#include <stddef.h>

#include <torc/error.h>
#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A committed entry, or a read. The pointers are valid during the call. */
struct torc_command {
    uint8_t operation; /* the service's own numbers: writes 16 to 127, reads from 128 */
    uint8_t flags;     /* of enum torc_command_flag */
    uint16_t key_bytes;
    uint32_t value_bytes;
    const uint8_t *key;
    const uint8_t *value;
    uint64_t hash;     /* upper 64 bits of the key's hash */
    uint64_t argument; /* of the operation; see `read` for that of reads */
    uint64_t sequence; /* number of the entry, never used twice on a vnode; reads: 0 */
    /*
     * Milliseconds since 1970, as the entry says them: the same on all members, and never lower
     * than in the entry before. Reads have the time of the last entry that was applied. 0: no clock
     * was known. For a service with `due` it only counts elapsed time, so it differs from the time
     * of day once the servers' clocks have been set.
     */
    uint64_t time_ms;
    uint64_t expiry_ms; /* with TORC_COMMAND_EXPIRES, else undefined: when the key is to be gone */
    uint16_t bucket;    /* the same key in two buckets is two keys; 0: the first */
    /* Since release 0.2.0: the revision that the service must act as; see `earlier_revisions`. */
    uint16_t revision;
    /* Since release 0.2.0, for services with `due`: */
    uint64_t day_ms;      /* the time of day, with the other properties of time_ms */
    int64_t day_ahead_ms; /* add it to an expiry to get the time of day at which the key is gone */
};

enum torc_command_flag {
    TORC_COMMAND_EXPIRES = 1, /* the key gets an expiry */
    TORC_COMMAND_KEEPS_EXPIRY =
        2,                     /* it keeps the one it has; with both, it gets one if it is new */
    TORC_COMMAND_RESTORES = 4, /* a record as a backup has it; only services of records get it, and
                                  the engine does what is to be done */
};

/* An operation without a key: time has passed, and nobody wrote. Only services that provide `due`
 * get it. */
#define TORC_OPERATION_TIME 4u

struct torc_answer {
    uint16_t status;  /* enum torc_status; of a service's own: TORC_STATUS_OWN_FIRST to _LAST */
    uint64_t version; /* the key's version: the sequence of the last write that changed the key;
                         below 2^48, since sessions keep no more of a write's answer */
    uint32_t total;   /* reads: length of the whole value in bytes */
    uint32_t bytes;   /* reads: bytes written to `out`; writes: 8 if there is a result, else 0 */
    uint64_t result;  /* writes: what the client gets besides, as a value of 8 bytes. A repeated
                         request gets the same again */
};

/* ---- a service of records ---- */

/*
 * What a service keeps under one key. A write gets the record of its key, and changes it in place
 * or with the functions below.
 */
struct torc_record {
    uint8_t *value; /* room for TORC_VALUE_BYTES_MAX bytes; what lies behind `bytes` is undefined */
    uint32_t bytes; /* length; 0 if the record does not exist */
    bool exists;    /* false after a write: the record is removed */
    uint64_t version; /* number of the write that stored it; 0: it does not exist */
    int64_t result;   /* of a write: what its client gets, if has_result */
    bool has_result;  /* false when `write` is called */
};

/* Replaces the value. False, and nothing is changed: it is longer than TORC_VALUE_BYTES_MAX. */
static inline bool torc_record_set(struct torc_record *record, const void *value, size_t bytes)
{
    if (bytes > TORC_VALUE_BYTES_MAX)
        return false;
    if (bytes != 0)
        __builtin_memmove(record->value, value, bytes);
    record->bytes = (uint32_t)bytes;
    record->exists = true;
    return true;
}

/* Adds bytes to the end of the value. False, and nothing is changed: it would be too long. */
static inline bool torc_record_append(struct torc_record *record, const void *value, size_t bytes)
{
    if (bytes > TORC_VALUE_BYTES_MAX - record->bytes)
        return false;
    if (bytes != 0)
        __builtin_memmove(record->value + record->bytes, value, bytes);
    record->bytes += (uint32_t)bytes;
    record->exists = true;
    return true;
}

static inline void torc_record_remove(struct torc_record *record)
{
    record->bytes = 0;
    record->exists = false;
}

/* The client of this write gets a number, if the write returns TORC_STATUS_OK. A client that
 * repeats its request gets the same number again. */
static inline void torc_record_answer(struct torc_record *record, int64_t number)
{
    record->result = number;
    record->has_result = true;
}

/* Reads the value as a decimal number, such as "-12". 0 if it is none, or does not exist. */
static inline int64_t torc_record_number(const struct torc_record *record)
{
    const bool minus = record->bytes > 1 && record->value[0] == '-';
    uint64_t number = 0;
    for (uint32_t i = minus; i < record->bytes; i++) {
        const unsigned digit = (unsigned)record->value[i] - '0';
        if (digit > 9 || i > 19)
            return 0;
        number = number * 10 + digit;
    }
    return (int64_t)(minus ? 0 - number : number);
}

/* Replaces the value by a decimal number. */
static inline void torc_record_set_number(struct torc_record *record, int64_t number)
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    uint8_t digits[20];
    uint32_t first = sizeof digits;
    do
        digits[--first] = (uint8_t)('0' + rest % 10);
    while ((rest /= 10) != 0);
    if (number < 0)
        digits[--first] = '-';
    (void)torc_record_set(record, digits + first, sizeof digits - first);
}

/* ---- a service with memory of its own ---- */

/* The key of a command that the engine is about to execute. */
struct torc_ahead {
    uint64_t hash;
    uint32_t vnode;
};
#define TORC_AHEAD_MOST 32u

/* One worker's instance of a service. It holds the state of all vnodes of this worker, numbered
 * from 0. */
struct torc_service;
struct torc_forget;

/* ---- snapshots ---- */

/*
 * A position in a snapshot; all bytes 0 is its beginning. The service defines the content. Cursors
 * travel between nodes as they are: use a fixed byte order, give equal positions equal bytes, and
 * reject any other content without harm.
 */
struct torc_cursor {
    uint8_t byte[16];
};

/* Result of frozen_read. */
struct torc_frozen_piece {
    struct torc_cursor next; /* position after this piece */
    uint32_t bytes; /* written to `out`; may be 0 before the end, as each call is bounded */
    bool ended;     /* nothing follows `next` */
};

/* How full a vnode is; a byte counts for the quota as the service accounts for it. */
struct torc_usage {
    uint64_t keys;
    uint64_t bytes;
    uint64_t quota;   /* bytes; a command that needs more is refused as FULL, or evicts keys */
    uint64_t evicted; /* keys, since the node started */
};

#define TORC_FROZEN_MOST      3u    /* vnodes of one worker that may be frozen at a time */
#define TORC_FROZEN_BYTES_MIN 1088u /* smallest buffer for a piece */

struct torc_service_ops {
    const char *name;
    /*
     * Prefetches the memory that commands on these keys will use; `count` is at most
     * TORC_AHEAD_MOST. Load first what all the hashes lead to, then what this points to. The keys
     * are hints: no command may follow for some, and a hash may be 0. Changes no state. May be
     * NULL.
     */
    void (*prefetch)(struct torc_service *service, const struct torc_ahead *ahead, uint32_t count);
    /* Executes a committed entry. */
    void (*apply)(struct torc_service *service, uint32_t vnode, const struct torc_command *command,
        struct torc_answer *answer);
    /*
     * Called by the head before it appends a write to its log. Returns TORC_STATUS_OK, or the
     * status with which the client is refused: NO_SERVICE if the service does not know the
     * operation, INVALID if the operation takes no such argument. Depends on the arguments alone.
     * Refuse what apply() does not carry out: a later release may, when it reads the log again.
     * NULL: everything is accepted.
     */
    uint16_t (*accepts)(uint16_t operation, uint64_t argument);
    /*
     * Executes a read: copies up to out_bytes of the answer to `out`, beginning at byte
     * `argument & 0xffffffff` of the answer. `argument >> 32` is what the client gave. An answer
     * that is too long for one packet is read in several calls; if its version changes meanwhile,
     * the client begins again.
     */
    void (*read)(struct torc_service *service, uint32_t vnode, const struct torc_command *command,
        uint8_t *out, uint32_t out_bytes, struct torc_answer *answer);

    /*
     * A joining member copies a vnode's state from a member that has it. Commands continue
     * meanwhile. The first line shows the calls on the source, the second those on the joiner:
     *
     *   freeze   frozen_read (repeated for lost pieces), frozen_done ...   thaw
     *   clear    restore, restore, ...   restore_end
     *
     * A snapshot never makes a command fail, wait or answer differently. When a command changes or
     * removes something that was not read yet, the service keeps the old content in separate
     * memory, which is sized at start. If this memory is full, the snapshot fails, not the command.
     * The engine then tries again with fewer writes, and at last with none.
     * Every service needs all of these calls: a node refuses one that lacks any. The time of each
     * call is bounded by the size of a piece or by its budget, not by the size of the vnode.
     *
     * A member that returns with an older state needs only what changed since:
     *
     *   freeze, frozen_since   frozen_read, frozen_done ...   thaw
     *   restore_since          restore, restore, ...          restore_end
     *
     * Provide both frozen_since and restore_since, or neither: then the member gets the whole
     * state.
     */

    /*
     * Makes the present state readable until thaw. `sequence` identifies this state: it is the
     * number of the last applied entry, or an earlier number that no later command will have (0:
     * no entry was applied). 0; -TORC_EINUSE: the vnode is frozen, or its thaw is not finished;
     * -TORC_EAGAIN: TORC_FROZEN_MOST other vnodes are frozen.
     */
    int (*freeze)(struct torc_service *service, uint32_t vnode, uint64_t sequence);
    /*
     * Limits the snapshot to what changed after the entry `since`. Called before the first
     * frozen_read. 0; -TORC_EINVAL: the vnode is not frozen, or the service no longer knows the
     * changes since then; the snapshot then holds the whole state.
     */
    int (*frozen_since)(struct torc_service *service, uint32_t vnode, uint64_t since);
    /*
     * Writes whole records to `out`, beginning at `from`. A record longer than the buffer is
     * written in parts, each of which is a record. Any position may be read again, in any order,
     * until frozen_done passes it. A repeated read may return a different piece, but any sequence
     * of pieces in which each begins where the one before ended leads to the same state. 0;
     * -TORC_EINVAL: the vnode is not frozen, `from` is invalid or already passed by frozen_done, or
     * out_bytes is below TORC_FROZEN_BYTES_MIN; -TORC_ENOMEM: the snapshot has failed; thaw and
     * begin again.
     */
    int (*frozen_read)(struct torc_service *service, uint32_t vnode, const struct torc_cursor *from,
        uint8_t *out, uint32_t out_bytes, struct torc_frozen_piece *piece);
    /*
     * Frees what the service keeps for positions before `before`; they will not be read again. A
     * position before that of an earlier call changes nothing. 0; -TORC_EINVAL: the vnode is not
     * frozen, or the position is invalid.
     */
    int (*frozen_done)(
        struct torc_service *service, uint32_t vnode, const struct torc_cursor *before);
    /*
     * Ends the snapshot, complete or not, and frees its memory in about `budget` steps a call, each
     * worth one or two cache misses. Call it until it returns true; then the vnode can be frozen
     * again.
     */
    bool (*thaw)(struct torc_service *service, uint32_t vnode, uint32_t budget);
    /*
     * Announces a snapshot that was limited by frozen_since. The following restore calls change the
     * vnode's present state instead of building a new one. That state is the one after the entry
     * `since`. It may also contain pieces of an earlier, incomplete snapshot with the same `since`.
     */
    void (*restore_since)(struct torc_service *service, uint32_t vnode, uint64_t since);
    /*
     * Adds the records of one piece to a vnode that was empty before the first piece. Pieces come
     * in order, each once. After the last one the vnode answers every command as the source would
     * at `sequence`, where it was frozen. The bytes come from another node: check everything. 0;
     * -TORC_EINVAL: a record is malformed; -TORC_ENOMEM: the records exceed the quota, which is the
     * same on all members. After an error call clear and begin again.
     */
    int (*restore)(struct torc_service *service, uint32_t vnode, uint64_t sequence,
        const uint8_t *records, uint32_t bytes);
    /* Ends the restore after the last piece. 0; -TORC_EINVAL: a record is incomplete. */
    int (*restore_end)(struct torc_service *service, uint32_t vnode);
    /*
     * Removes the vnode's state in about `budget` steps a call. Call it until it returns true. In
     * between only thaw may be called for the vnode. A snapshot of the vnode fails.
     */
    bool (*clear)(struct torc_service *service, uint32_t vnode, uint32_t budget);
    /*
     * Adds to *sum a hash of each item in a bounded part of the state, beginning at *at, and moves
     * *at behind this part. True: the end is reached. Start with a zeroed cursor and pass back only
     * cursors from this call. Vnodes with the same state get the same sum, provided that nothing is
     * applied meanwhile. May be NULL.
     *
     * Replicas are compared by this sum, unless the service has frozen_digest. A sum that needs
     * several calls is then given up when a write comes in between. Members must compute the same
     * function: raise the service's revision if you change it.
     */
    bool (*digest)(
        struct torc_service *service, uint32_t vnode, struct torc_cursor *at, uint64_t *sum);
    /*
     * Fills in how full the vnode is, for operators (torc stats). Called now and then by the worker
     * that owns the vnode; takes a bounded time. May be NULL.
     */
    void (*usage)(struct torc_service *service, uint32_t vnode, struct torc_usage *usage);
    /*
     * Like restore, for records that lie in a data directory of disk format 1, which releases
     * before this call wrote. NULL: the service's records have not changed since.
     */
    int (*restore_former)(struct torc_service *service, uint32_t vnode, uint64_t sequence,
        const uint8_t *records, uint32_t bytes);
    /*
     * Sets the quota of a vnode, in blocks of 128 bytes as the service accounts for them. All
     * members call this at the same place in the log, so that they answer TORC_STATUS_FULL alike.
     * Where a vnode holds more than its new quota, it loses nothing, and refuses commands that need
     * more memory until it holds less. Restores may exceed the quota for the same reason. The
     * quotas of a worker's vnodes together fit the memory that the service got at start: the caller
     * sees to that.
     *
     * 0: the vnode is not in use, and has no state; the service may use its memory for others. No
     * other call follows for this vnode before one with a quota has returned true. False: other
     * vnodes still use its memory; call again. Each call gives back a bounded part of that. Returns
     * true in all other cases. May be NULL: then quotas never change.
     */
    bool (*limit)(struct torc_service *service, uint32_t vnode, uint64_t blocks);
    /*
     * Removes keys of a bucket that was removed. All members call this at the same place in the
     * log, and must remove the same keys. NULL: the service has no buckets.
     */
    void (*forget)(struct torc_service *service, uint32_t vnode, const struct torc_forget *forget);
    /*
     * Returns when the state next changes by time alone, in milliseconds since 1970; 0: never. A
     * key with an expiry is gone as soon as time_ms of a command has reached it. If no entry comes
     * by then, the head appends one, which apply() gets as TORC_OPERATION_TIME. Called often. NULL:
     * time changes nothing. Writes with an expiry are then refused, but not those with both flags,
     * which only carry their bucket's time to live.
     */
    uint64_t (*due)(struct torc_service *service, uint32_t vnode);
    /*
     * Says whether the vnode evicts: then a command that needs more memory than the quota leaves
     * removes other keys, and ends as TORC_STATUS_FULL only if the quota could never hold it. All
     * members must remove the same keys. `sequence` is the number of the entry that says so; keys
     * beyond the quota go with it. 0: the vnode evicted before, and a snapshot or a log on disk is
     * read; nothing goes. NULL: the service cannot evict.
     */
    void (*evict)(struct torc_service *service, uint32_t vnode, bool evicts, uint64_t sequence);
    /*
     * The vnode's snapshot is for a client's scan. It may use the memory that snapshots have, but
     * fails before one for a joiner or for the disk lacks any. Called after freeze. May be NULL.
     */
    void (*frozen_yields)(struct torc_service *service, uint32_t vnode);
    /*
     * Like digest, of the state that was frozen: replicas are compared while writes continue. *at
     * is a position as frozen_done takes it, and a call should take a few microseconds. 1: the end
     * is reached; 0: call again; errors as of frozen_read. May be NULL.
     */
    int (*frozen_digest)(
        struct torc_service *service, uint32_t vnode, struct torc_cursor *at, uint64_t *sum);
};

/*
 * Keys that are to go, since their bucket was removed. Which go now is said by the product of a
 * key's hash, as commands carry it, and TORC_HASH_SPREAD, modulo 2^64: the upper bits of the hash
 * alone are the same for all keys of a vnode.
 */
#define TORC_HASH_SPREAD UINT64_C(0x9E3779B97F4A7C15)
struct torc_forget {
    uint16_t bucket;
    uint64_t first, last; /* of these products; both included */
    uint64_t sequence;    /* number of the entry that removes them */
};

/*
 * Scans: a read with this operation asks for keys of a bucket, a piece at a time (`torc keys`). The
 * key-value store answers it, and so do services of records. A service with memory of its own may
 * answer it in `read`; otherwise it returns TORC_STATUS_NO_SERVICE, as for any operation that it
 * does not know.
 *
 * The service divides all keys among 2^28 places, by a function of the key that is the same on all
 * members. The question names the first place; the answer has all keys of this place and of as many
 * further ones as the service likes.
 *
 *   key         1 byte, enum torc_scan_wanted
 *   value       prefix: only keys that begin with it are wanted
 *   argument    upper half: the first place; lower half: offset, as of all reads
 *   answer      struct torc_scan_head; then, for each key, its length in 2 bytes and the key
 *
 * An answer that is longer than out_bytes is read in parts. All parts need the same version, which
 * must change if the answer does.
 */
#define TORC_OPERATION_SCAN  240u
#define TORC_SCAN_PLACE_BITS 28u
#define TORC_SCAN_PLACES     (1u << TORC_SCAN_PLACE_BITS)

enum torc_scan_wanted {
    TORC_SCAN_KEYS = 1,
    TORC_SCAN_COUNT = 2,   /* the head alone */
    TORC_SCAN_RECORDS = 3, /* frozen scans: keys and all that belongs to them */
};

struct torc_scan_head {
    uint32_t next; /* the first place that is not in the answer; TORC_SCAN_PLACES: there is none */
    uint32_t keys; /* how many keys the answer has, or counts */
};

/*
 * Frozen scans show a vnode as it was at one moment (`torc keys --frozen`, `torc backup`). The
 * engine calls freeze before the first read of one, and frozen_done and thaw as for a joiner. A
 * service that does not know them answers NO_SERVICE or INVALID.
 *
 *   key         struct torc_scan_frozen
 *   value       prefix, as above
 *   argument    0
 *   answer      struct torc_scan_frozen_head; then keys as above, or records as frozen_read writes
 *               them. At least one of them, unless none is left or the service has looked long
 *               enough. MISMATCH: the snapshot has failed
 */
struct torc_scan_frozen {
    uint8_t wanted;      /* enum torc_scan_wanted */
    uint8_t all_buckets; /* 1: keys of all buckets that the vnode has; 0: of the command's */
    uint8_t reads;       /* the engine's: it joins up to so many answers into one; 0 counts as 1 */
    uint8_t reserved[5]; /* 0 */
    uint64_t snapshot;   /* by which the engine knows it; 0: it begins */
    struct torc_cursor from;
};

#define TORC_SCAN_READS_MAX 64u

struct torc_scan_frozen_head {
    struct torc_cursor next; /* position after this answer, as of frozen_read */
    uint32_t keys;           /* how many keys the answer has, or counts */
    uint32_t ended;          /* 1: nothing follows */
};

/* The first member of every service's object. The engine sets both after `create`. */
struct torc_service {
    const struct torc_service_ops *ops;
    /* Computes the hash that commands carry, for keys that arrive in snapshot records: the same key
     * has another hash in each bucket. */
    uint64_t (*hash)(uint16_t bucket, const void *key, size_t bytes);
};

/* For how much a worker's instance of a service needs memory. */
struct torc_service_config {
    uint32_t vnodes;        /* most vnodes at a time, numbered from 0 */
    uint32_t blocks;        /* first quota of each vnode, in blocks of 128 bytes */
    uint32_t frozen_blocks; /* for what snapshots keep of the past, in the same blocks */
};

/* ---- what a service is ---- */

#define TORC_SERVICE_VERSION    2u /* of this header */
#define TORC_SERVICE_NAME_BYTES 32u

struct torc_service_type {
    uint32_t version; /* TORC_SERVICE_VERSION; TORC_SERVICE fills in this and `size` */
    uint32_t size;    /* sizeof(struct torc_service_type) */
    const char *name; /* letters, digits, . _ -; shorter than TORC_SERVICE_NAME_BYTES; not "kv" */
    /*
     * Raise it when the same commands would lead to another state or to other answers than before.
     * Nodes share a partition only if they act as the same revision.
     */
    uint16_t revision;
    /*
     * Since release 0.2.0: how many revisions before `revision` the service can act as, too. Each
     * command says which one it must be, and gets exactly the result that this revision gave. It is
     * the earliest one until torc upgrade finish, so nodes can be restarted one after the other.
     *
     * With 0, stop all nodes before you start the first one with a new revision. Where durability
     * is `disk`, nodes execute parts of their logs again at start, each another part: there an
     * operation must then go on doing what it did, and new behavior needs a new number.
     */
    uint16_t earlier_revisions;
    uint16_t reserved[2]; /* 0 */

    /*
     * A service of records. `write` executes a write and returns a status. With TORC_STATUS_OK the
     * record is stored, or removed, as the function left it. With any other one nothing is changed:
     * NOT_FOUND, MISMATCH, FULL, INVALID, NOT_A_NUMBER, OUT_OF_RANGE, NO_SERVICE (unknown
     * operation), or one of its own. Writes that need more than the vnode's quota end as FULL.
     */
    uint16_t (*write)(const struct torc_command *command, struct torc_record *record);
    /*
     * Executes a read of an operation from 129 to 239: writes the answer to `answer`, which is
     * empty at first and has room for TORC_VALUE_BYTES_MAX bytes. Returns a status as `write` does.
     * If the answer is longer than a packet, the function is called again for each packet. NULL:
     * there are no such operations. Operation 128 returns the whole record, as torc_get does, and
     * needs no function.
     */
    uint16_t (*read)(const struct torc_command *command, const struct torc_record *record,
        struct torc_record *answer);
    /* As in struct torc_service_ops; may be NULL. */
    uint16_t (*accepts)(uint16_t operation, uint64_t argument);

    /*
     * A service with memory of its own. The engine calls `bytes` and `create` at start, once for
     * each worker. `memory` is zeroed, aligned to 64 bytes, has as many bytes as the first call
     * said, and is the service's as long as the node runs. There is nothing to end a service: it
     * must hold nothing else, such as files or threads. `create` returns the object, of which
     * struct torc_service is the first member.
     */
    const struct torc_service_ops *ops;
    uint64_t (*bytes)(const struct torc_service_config *config);
    struct torc_service *(*create)(void *memory, const struct torc_service_config *config);
};

/*
 * Defines the service of a shared object; its arguments initialize a struct torc_service_type. A
 * node finds it by the name torc_service_exported.
 */
#define TORC_SERVICE(...)                                                                          \
    __attribute__((                                                                                \
        visibility("default"))) extern const struct torc_service_type torc_service_exported;       \
    const struct torc_service_type torc_service_exported = {                                       \
        .version = TORC_SERVICE_VERSION, .size = sizeof(struct torc_service_type), __VA_ARGS__}

#ifdef __cplusplus
}
#endif
#endif
