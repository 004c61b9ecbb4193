/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Ordered logs. Any number of handles append entries to a log, and each reader gets all of them
 * once, in one order. So programs that apply the entries to their own state stay equal.
 *
 *   struct torc_log *log;
 *   torc_log_open(client, &(struct torc_log_options){.name = "orders", .apply = apply}, &log);
 *   torc_log_append(log, (struct torc_bytes)TORC_TEXT("buy 7"), 0, appended, NULL);
 *   for (;;)
 *       torc_client_poll(client, 1000000000);
 *
 * A log is a stream under the key NAME/batches, and begins with its first entry. It must fit one
 * partition, so checkpoints or torc_log_trim must shorten it. Keys that begin with NAME/checkpoint
 * are its own, too. Appends need a cluster at level 3.
 *
 * A handle belongs to the thread that uses its client. Callbacks run as in torc/client.h. They may
 * allocate, block, and make all calls of this header. Their arguments are valid until they return.
 * The child of a fork may only close the parent's handles.
 *
 * Calls return 0, -TORC_EINVAL, -TORC_ENOMEM, or -TORC_ESTOPPED if the handle has ended. After an
 * error there is no callback. A call's `callback` may be NULL. `version` in its result is a
 * position.
 */
#ifndef TORC_LOG_H
#define TORC_LOG_H

#include <torc/actions.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_LOG_NAME_BYTES_MAX  200u
#define TORC_LOG_ENTRY_BYTES_MAX 1000000u

struct torc_log;

/* Names an entry, and the state after it. It is the same for all readers. */
struct torc_log_mark {
    uint64_t position; /* rises, with gaps; never 0 */
    uint64_t stamp;    /* tells this entry from one at its position in another history; never 0 */
    uint64_t time_ms;  /* since 1970: the highest of the writers' clocks so far */
};

struct torc_log_entry {
    struct torc_log_mark at;
    struct torc_bytes data;
    void *own; /* the `context` of its append, if this handle made that; else NULL */
};

/* A part of a checkpoint, which is the program's state after the entry `at`, in any format. */
struct torc_log_piece {
    struct torc_log_mark at;
    uint64_t
        offset; /* bytes before this piece. 0 begins a checkpoint, and drops an unfinished one */
    struct torc_bytes data;
    bool is_last;
};

enum torc_log_open_flag {
    /* Without `after` and `load`: begin with the oldest entry that is not trimmed. */
    TORC_LOG_FROM_OLDEST = 1,
};

/* All but `name` may be 0. */
struct torc_log_options {
    const char *name;
    uint16_t bucket; /* 0: "default". See torc_client_current_bucket */
    /* The same for all handles; 0: `bucket`. In a bucket of another group, a checkpoint finds room
     * even if the log is full. */
    uint16_t checkpoint_bucket;
    uint32_t flags; /* enum torc_log_open_flag */
    /* The last entry that the program's state has; a `stamp` of 0 is not compared. Position 0: the
     * state is empty, and the reader begins with the newest checkpoint or the first entry. */
    struct torc_log_mark after;
    /* Gets each entry. NULL: the handle only writes. */
    void (*apply)(void *context, const struct torc_log_entry *entry);
    /* Gets the pieces of a checkpoint that replaces the state: at the start, and if the next entry
     * was trimmed. They may be cut otherwise than they were written. */
    void (*load)(void *context, const struct torc_log_piece *piece);
    /*
     * The last callback, after those of all calls. The program still closes the handle.
     *   TOO_OLD    the next entry was trimmed, and there is no `load` or no checkpoint behind it
     *   MISMATCH   the log lacks what the handle has seen: it was restored, lost or replaced
     *   DAMAGED    the keys hold no log, or a piece of the checkpoint is lost
     *   INVALID    a bucket evicts, or has a time to live
     *   TIMED_OUT, STOPPED, FORBIDDEN, NO_BUCKET and so on, as for other calls
     */
    void (*ended)(void *context, enum torc_status status);
    void *context;
    uint64_t timeout_ns; /* the handle ends if a request fails for so long; 0: never */
    /* While others keep appending, the reader fetches their entries at this interval, unless one of
     * its calls waits for them. Default: 1 ms. A shorter one costs more CPU. */
    uint64_t read_interval_ns;
    uint64_t reserved[4]; /* 0 */
};

/* Allocates a handle, and copies the options. Awaits no node. -TORC_ETOOBIG: the name is too long.
 */
int torc_log_open(
    struct torc_client *client, const struct torc_log_options *options, struct torc_log **log);

/* Frees a handle. No callback follows; calls in flight may still take effect. torc_client_close
 * ends and frees the handles that are left. NULL is allowed. */
void torc_log_close(struct torc_log *log);

enum torc_log_append_flag {
    /* Refuse the entry as CHANGED if it would follow an entry of another handle that `apply` has
     * not got at the time of this call. That fences a former primary. Needs `apply`. */
    TORC_LOG_IF_CURRENT = 1,
};

/*
 * Copies an entry, and appends it once, behind the handle's earlier ones. Callbacks come in that
 * order. If an append fails, all that were made before its callback and follow it are refused.
 *   DONE      it is in the log. `apply` has got it, unless a checkpoint had it or the handle ends
 *   REFUSED   FULL, CHANGED, FORBIDDEN, UPGRADE, or the status with which the handle ends
 *   UNKNOWN   the handle ends; or TOO_OLD: the answer was lost, and the log trimmed meanwhile
 * -TORC_EAGAIN: 4 MiB are waiting; poll first. -TORC_ETOOBIG.
 */
int torc_log_append(struct torc_log *log, struct torc_bytes data, uint32_t flags,
    torc_callback callback, void *context);

/* Ends once the state has all entries that the log has now. A read of the state is then
 * linearizable. Needs `apply`. */
int torc_log_sync(struct torc_log *log, torc_callback callback, void *context);

/*
 * Copies a piece of any length, and stores it. Entries are appended and applied meanwhile. The last
 * piece publishes the checkpoint, and trims the log up to the checkpoint before it.
 *
 * A refusal drops the checkpoint. CHANGED: one at this position or a later one exists. BUSY:
 * another handle is writing one. TOO_OLD: its position is trimmed. FULL. -TORC_EINUSE: the piece
 * before has had no callback yet. -TORC_EINVAL: it does not continue that.
 */
int torc_log_checkpoint(struct torc_log *log, const struct torc_log_piece *piece,
    torc_callback callback, void *context);

/*
 * Frees what a reader that has applied `position` does not need, also in a full log. It does not
 * look at checkpoints. REFUSED with OUT_OF_RANGE: the log is not that long. -TORC_EINUSE: another
 * trim of this handle is in flight.
 */
int torc_log_trim(struct torc_log *log, uint64_t position, torc_callback callback, void *context);

/* As torc_status_text, with what the status means for a log. Any thread. */
const char *torc_log_status_text(int status);

#ifdef __cplusplus
}
#endif
#endif
