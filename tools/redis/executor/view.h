/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A view is what one attempt of a job sees of the keys, with its own writes. It is the only part of
 * the executor that talks to the cluster: a cache in front of a transaction of torc/tx.h.
 *
 * An action whose result follows from the cache (record.h, element.h) runs here. Any other is
 * *pending*, as are the writes. When a result is needed, the pending actions of its key go into the
 * transaction. Those that are left go with the commit, which also expects the version of each key
 * whose cache was used.
 *
 * The cache is filled outside the transaction, unless that holds its keys or is large. One that
 * holds its contended keys may *peek* at further ones: it reads them outside, at level local, and
 * holds them all at once in the commit. A read at another level could wait for a transaction that
 * waits for this one.
 */
#ifndef EXECUTOR_VIEW_H
#define EXECUTOR_VIEW_H

#include "tools/redis/executor/element.h"
#include "tools/redis/executor/long_strings.h"
#include "tools/redis/executor/plan.h"
#include "tools/redis/executor/record.h"
#include "tools/redis/executor/task.h"

struct view_pending {
    TAILQ_ENTRY(view_pending) link; /* of view->pending, or of view->spare */
    struct view_pending *next;      /* of its key */
    struct torc_action action;
    struct torc_done *into; /* gets its result; or NULL */
    struct scratch *memory; /* for the bytes of that */
};

/* What the next request for a key has to bring. */
enum view_want {
    VIEW_WANTS_LOOK = 1,
    VIEW_WANTS_VALUE = 2,
    VIEW_WANTS_ELEMENTS = 4,
    VIEW_WANTS_RESULTS = 8,  /* of its pending actions */
    VIEW_WANTS_REMOVAL = 16, /* in place of those: see removals.h */
};

/* A key's first pending actions, if removals.h has found their results. */
struct view_removals {
    struct view_pending *last; /* NULL: there are none */
    uint64_t collection;       /* of the elements that count what was removed, by value */
    uint32_t actions, removed;
};

/* What the actions so far have made of a key. */
struct view_state {
    struct record record;
    struct record_tail tail;
    struct view_pending *first, *last;
    struct view_removals removals;
    uint64_t collection; /* of its elements in the cache; 0: none */
    int64_t front;       /* of a list: the position of its first element (element.h) */
    int64_t sent_front;  /* the same, without the pending actions */
    bool is_whole;       /* it has no other elements */
    bool has_record;     /* else it is as `look` says */
    bool is_remote;      /* a write that the cache could not run has outdated it */
    bool is_in_tx;       /* the transaction has read it */
    bool is_changed;     /* in the transaction */
};

struct view_key {
    struct view_key *next, *next_in_slot, *next_wanted;
    uint64_t hash;
    struct torc_action name; /* only key and bucket */
    uint64_t version;        /* if is_watched or has_look */
    struct torc_done look;   /* before the transaction, like `value` */
    struct torc_bytes value;
    struct buffer written; /* the record's value */
    struct view_state state;
    struct element *wanted;
    uint32_t asked; /* actions of its request */
    uint8_t wants;  /* enum view_want */
    bool is_watched, has_look, has_value;
    bool is_read;    /* the commit expects its version */
    bool is_used;    /* it is a key of the transaction, and not only read ahead */
    bool is_shown;   /* an action returns some of its data */
    bool is_reduced; /* an action removes it, or some of its elements */
};

/* Of several, the last one counts. */
enum view_verdict { VIEW_AGREES, VIEW_FAILED, VIEW_CONFLICT, VIEW_WATCH_BROKEN };

enum view_reach {
    VIEW_MAY_OPEN, /* its transaction, if it needs one */
    VIEW_LARGE,    /* the same, and a list has been too large, so nothing is sent outside of it */
    VIEW_SHORT,    /* the limits of a list apply, and no key is held before the commit */
};

struct view {
    struct command *command;
    struct torc_tx_attempts *attempts;
    enum view_reach reach;
    enum long_strings long_strings; /* lasts for all attempts */
    uint64_t latest_ns;  /* large requests move the command's deadline, but not beyond this */
    uint64_t give_up_ns; /* task.h: of its requests, but for the commit */
    struct torc_transaction *tx; /* NULL: nothing has needed one */
    size_t tx_bytes;             /* of its writes, which count in the budget */
    struct scratch memory, requests;
    struct view_key **slot, *keys, *wanted;
    struct view_key *first; /* that the job has named */
    uint32_t slots, key_count, keys_used;
    TAILQ_HEAD(, view_pending) pending, spare;
    struct elements elements;
    uint64_t collections; /* numbers so far */
    bool caches_elements; /* while a script runs: other commands use an element once */
    uint64_t now_ms;
    uint64_t writes;   /* rounds that had one */
    bool adds;         /* one of them does more than remove */
    bool removes;      /* one of them removes a key or elements, and that key is also shown */
    bool takes;        /* as in task.h, for the commit */
    bool has_deferred; /* a result was left to the commit */
    bool may_peek, has_peeked;
    bool must_check;   /* the commit checks even a single read */
    bool lacks_memory; /* then nothing else counts */

    /* The requests under way, and how they ended. */
    void (*ended)(struct view *view);
    uint32_t asking;
    enum view_verdict verdict;
    const struct task *failed; /* with VIEW_FAILED */
    struct torc_acted failure;
    enum torc_tx_limit exceeded; /* if the transaction was TOO_LARGE */
};

void view_init(struct view *view, struct command *command, struct torc_tx_attempts *attempts);

/* Begins the next attempt. If that holds its keys, it first wants those of the last one. */
void view_restart(struct view *view, enum view_reach reach);

static inline bool view_is_open(const struct view *view)
{
    return view->tx != NULL && torc_tx_is_open(view->tx);
}

/* True if each key that is read from now on stays held until the end. */
static inline bool view_holds(const struct view *view)
{
    return (view->reach != VIEW_SHORT && view->attempts->lost != 0) || view_is_open(view);
}

/* Rolls the transaction back. No request may be under way. Only view_init may follow. */
void view_free(struct view *view);

/* Rolls the transaction back, which unlocks its keys. Only view_restart or view_free may follow. */
void view_unlock(struct view *view);

/* Forgets all writes. What was read stays, and the commit still expects it. */
void view_drop_writes(struct view *view);

/* Lets the commit expect this version. With `checks`, the next view_ask compares it. False: it
 * expects another one already. */
bool view_watch(
    struct view *view, uint16_t bucket, struct torc_bytes key, uint64_t version, bool checks);

/* Lets the next view_ask fetch what the cache lacks for this action. Unless it `is_sure` to come,
 * its key does not join the transaction, and need not be available. */
void view_read_ahead(struct view *view, const struct torc_action *action, bool is_sure);

enum view_use {
    VIEW_NEEDS_RESULTS,
    VIEW_DEFERS,       /* those results that are not at hand may come with the commit */
    VIEW_DEFERS_PARTLY /* the same, and a write may keep its flag TORC_PARTLY */
};

enum view_result {
    VIEW_KNOWN,
    VIEW_LATER,   /* view_ask or the commit fills in the rest; the plan must stay until then */
    VIEW_NOT_YET, /* nothing was applied: call again after view_ask */
};

/* Applies the round of a plan, and fills in the results, whose bytes go to the plan's memory. */
enum view_result view_apply(
    struct view *view, struct plan *plan, enum view_use use, struct torc_done *done);

/* Makes what the key's record has changed a pending action. */
void view_write_record(struct view *view, struct view_key *key);

/* Copies the bytes of a result. False: no memory. */
bool view_keep(struct torc_done *done, struct scratch *memory);

/* ---- view_requests.c: each sets the verdict and calls `ended`, perhaps at once ---- */

/* Asks about the wanted keys. Some may stay wanted. */
void view_ask(struct view *view, void (*ended)(struct view *view));

/* Uses command->task, with `flags` and `may_divide` as there. The results that it fills in are
 * valid only during `ended`. */
void view_commit(
    struct view *view, uint32_t flags, bool may_divide, void (*ended)(struct view *view));

#endif
