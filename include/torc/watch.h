/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Watches and waits. A watch follows a key or a prefix, and gets its events: changes, in a bucket
 * with a feed, and the messages of TORC_DO_PUBLISH, in any bucket. A wait only learns that one key
 * has changed, and needs no feed.
 *
 * A watch gets each event once. Those of one partition, and so of one key, come in the order in
 * which they took effect; those of different partitions have no order. It goes on through failures,
 * restarts and divisions. Nodes keep only recent events, in memory. If none has the next one any
 * more, the watch gets TORC_EVENT_GAP: after READY it never skips an event silently.
 *
 * To keep a copy of keys, read them after READY and after each GAP, and apply the events whose
 * version is higher than that of the copy.
 *
 * Threads, callbacks and errors are as in torc/client.h.
 */
#ifndef TORC_WATCH_H
#define TORC_WATCH_H

#include <torc/actions.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_EVENT_VALUE_BYTES_MAX 1024u /* of a put whose event has the value */

enum torc_event_kind {
    TORC_EVENT_PUT = 1, /* the key was written, got another expiry, or its elements changed */
    TORC_EVENT_DELETE = 2,
    TORC_EVENT_EXPIRY = 3,
    TORC_EVENT_EVICTION = 4,
    TORC_EVENT_MESSAGE = 5,
    /* Comes once. The watch gets all that takes effect from now on. Events may come before it. */
    TORC_EVENT_READY = 16,
    /* Events may have been missed. The watch goes on, and gets all that takes effect from now on.
     */
    TORC_EVENT_GAP = 17,
    /* The last one. `status` says why: NO_BUCKET; NO_SERVICE, the bucket has no feed, or has a
     * service; FORBIDDEN, also if the account was removed; UPGRADE; TIMED_OUT; STOPPED, the client
     * was closed. */
    TORC_EVENT_END = 18,
};

struct torc_event {
    enum torc_event_kind kind;
    enum torc_status status; /* of END; else OK */
    uint8_t type;            /* of PUT: enum torc_type */
    bool has_value;          /* a message, or a put of a string that is not too long */
    struct torc_bytes key, value;
    /* That a put gave the key. It never falls within a partition, and the events of one write share
     * it. READY of a watch of one key: later events have a higher one. */
    uint64_t version;
    uint64_t reserved[4];
};

enum torc_watch_flag {
    TORC_WATCH_PREFIX = 1,    /* all keys that begin with `key`, which may be empty */
    TORC_WATCH_MESSAGES = 2,  /* only messages; the bucket needs no feed */
    TORC_WATCH_NO_VALUES = 4, /* no event has a value */
};

/* An account needs the read right, and gets only the events of its own keys. */
struct torc_watch {
    uint16_t bucket; /* 0: "default". See torc_client_current_bucket */
    uint32_t flags;  /* enum torc_watch_flag */
    struct torc_bytes key;
    /* NULL: from now on. Else the text of torc_watcher_cursor, from a watch of any client with the
     * same bucket, key and flags. */
    const char *cursor;
    uint64_t timeout_ns;  /* it ends if a partition does not answer for so long; 0: never */
    uint64_t reserved[4]; /* 0 */
};

/* A running watch. */
struct torc_watcher;

/* `event` is valid only during the callback. If it returns false, no further event comes. */
typedef bool (*torc_event_callback)(
    void *context, struct torc_watcher *watcher, const struct torc_event *event);

/*
 * Begins a watch, and copies `watch`. Callbacks run in torc_client_poll. A watch uses one of the
 * client's `requests` for each worker of the cluster that it asks, and for each 48 partitions.
 * In the child of a fork, the parent's watches get no events.
 *
 * 0; -TORC_EINVAL, also for a cursor that is damaged or of another watch; -TORC_ETOOBIG;
 * -TORC_ENOMEM.
 */
int torc_client_watch(struct torc_client *client, const struct torc_watch *watch,
    torc_event_callback callback, void *context, struct torc_watcher **watcher);

/* Ends and frees a watch, also one that has ended; no callback follows. It may be called from any
 * callback. torc_client_close frees those that are left. NULL is allowed. */
void torc_watcher_close(struct torc_watcher *watcher);

/*
 * Writes the cursor behind the last event that the callback got, as text with a final 0, and
 * returns its length as snprintf does. It has about 10 bytes for each partition of the watch. It is
 * empty before READY, unless the watch began with a cursor.
 */
size_t torc_watcher_cursor(const struct torc_watcher *watcher, char *text, size_t bytes);

/*
 * A watch that waits until the callback returns false, and returns 0 then. After END it returns
 * -TORC_ETIMEDOUT or -TORC_EREFUSED. The callback must not close the watcher.
 */
int torc_watch(struct torc_client *client, const struct torc_watch *watch,
    torc_event_callback callback, void *context);

struct torc_wait {
    uint16_t bucket;       /* as above */
    struct torc_bytes key; /* up to TORC_LIST_KEY_BYTES_MAX; the client copies it */
    uint64_t version;      /* that the caller knows; 0: the key does not exist */
    uint64_t timeout_ns;
    uint64_t reserved[4]; /* 0 */
};

/*
 * Ends once the key has another version: DONE, with OK and that version, or with NOT_FOUND. At the
 * timeout it ends as UNKNOWN, with the status BUSY if a node said that the key was unchanged.
 * Returns as torc_client_get does.
 */
int torc_client_wait(struct torc_client *client, const struct torc_wait *wait,
    torc_callback callback, void *context);

/* The same, waiting. 0 if the key has changed, also if it is gone; -TORC_ETIMEDOUT; -TORC_EREFUSED.
 * `result` may be NULL. */
int torc_wait(struct torc_client *client, const struct torc_wait *wait, struct torc_result *result);

#ifdef __cplusplus
}
#endif
#endif
