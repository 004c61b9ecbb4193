/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transactions that read, decide and then write, over any keys and buckets of the key-value store.
 * They are strictly serializable, together with plain reads and writes.
 *
 *   struct torc_transaction *tx;
 *   torc_tx_begin(client, &tx);
 *   torc_tx_get(tx, "a", 1, buffer, sizeof buffer, 1000000000, &result);
 *   torc_tx_put(tx, "b", 1, buffer, result.value_bytes);
 *   torc_tx_commit(tx, 1000000000, &acted);
 *
 * Writes stay in the client until the commit, and no key is locked before it. The commit is refused
 * if a key that was read has changed: that is a conflict, and the program begins again. Until the
 * commit is done, values that were read may not belong together. Reads see the transaction's own
 * writes. If no write depends on a read, torc_act (torc/actions.h) does the same in one call.
 *
 * A transaction belongs to the thread that uses its client, and must be ended before the client is
 * closed. It has up to TORC_LIST_KEYS_MAX keys, and up to TORC_LIST_ACTIONS_MAX actions, where each
 * key that was read counts as one: beyond that, calls return -TORC_ETOOBIG. A call that returns
 * -TORC_EINVAL, -TORC_ETOOBIG, -TORC_EAGAIN, -TORC_EINUSE or -TORC_ENOMEM has changed nothing,
 * unless it is a commit. Callbacks and other errors are as in torc/client.h.
 *
 * torc_tx_allow_open raises these limits, and lets work that keeps losing conflicts lock its keys.
 */
#ifndef TORC_TX_H
#define TORC_TX_H

#include <torc/actions.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_transaction;

/* Allocates a transaction. A commit or a rollback frees it. Sends nothing. */
int torc_tx_begin(struct torc_client *client, struct torc_transaction **tx);

/* Drops the writes and frees the transaction. Calls in flight still get their callbacks. NULL is
 * allowed. */
void torc_tx_rollback(struct torc_transaction *tx);

/* Gets, puts, deletes and adds from now on are for keys of this bucket; at first, of the one that
 * torc_client_use had named at the beginning. Actions name their own buckets. */
int torc_tx_use(struct torc_transaction *tx, uint16_t bucket);

/* ---- writes: they copy their arguments, send nothing, and cause no conflict ---- */

int torc_tx_put(struct torc_transaction *tx, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes);
int torc_tx_delete(struct torc_transaction *tx, const void *key, size_t key_bytes);
/* As torc_client_add. NOT_A_NUMBER and OUT_OF_RANGE refuse the commit. */
int torc_tx_add(struct torc_transaction *tx, const void *key, size_t key_bytes, int64_t number);
/* Any actions, all or none. They run with the commit, which has their results. -TORC_EINUSE, also
 * from the calls above: a list that writes one of these keys is in flight. */
int torc_tx_queue(struct torc_transaction *tx, const struct torc_action *action, size_t count);

/* Forgets all writes so far. What was read stays, and the commit checks it. -TORC_EINUSE: a read is
 * in flight. */
int torc_tx_drop_writes(struct torc_transaction *tx);

/* ---- reads ---- */

/* As torc_get and torc_client_get, but the key is copied. `version` is that before the transaction.
 * REFUSED with MISMATCH: a conflict. */
int torc_tx_get(struct torc_transaction *tx, const void *key, size_t key_bytes, void *buffer,
    size_t capacity, uint64_t timeout_ns, struct torc_result *result);
int torc_client_tx_get(struct torc_transaction *tx, const void *key, size_t key_bytes,
    uint64_t timeout_ns, torc_callback callback, void *context);

/*
 * As torc_act and torc_client_act, but within the transaction. All keys of the list count as read.
 * If the list is DONE, its writes are queued, and the commit will give them the same results.
 * Otherwise nothing is queued, and the transaction may go on unless it has a conflict.
 *
 * Several lists may be in flight. -TORC_EINUSE: one of them writes a key of this list.
 */
int torc_tx_act(
    struct torc_transaction *tx, const struct torc_list *list, struct torc_acted *acted);
int torc_client_tx_act(struct torc_transaction *tx, const struct torc_list *list,
    torc_acted_callback callback, void *context);

/* ---- the end ---- */

/*
 * Commits, and ends as a list does. `done` and `refused` are about the queued actions, in their
 * order. The transaction is freed whatever the call returns, except -TORC_EAGAIN and -TORC_EINUSE
 * (a read is in flight).
 */
int torc_tx_commit(struct torc_transaction *tx, uint64_t timeout_ns, struct torc_acted *acted);
int torc_client_tx_commit(
    struct torc_transaction *tx, uint64_t timeout_ns, torc_acted_callback callback, void *context);

/* True if a list or a commit was refused since a key that was read has changed: the status is
 * MISMATCH, and no action has refused. Any thread. */
bool torc_tx_is_conflict(const struct torc_acted *acted);

/*
 * Begins a transaction, calls `body` and commits. After a conflict it pauses and does all that
 * again, until timeout_ns have passed. `body` must not end the transaction. If it returns anything
 * but 0, the transaction is rolled back, and torc_tx_run returns that number once it has checked
 * that what `body` read belonged together. Otherwise it returns as torc_tx_commit does.
 */
typedef int (*torc_tx_body)(struct torc_transaction *tx, void *context);
int torc_tx_run(struct torc_client *client, torc_tx_body body, void *context, uint64_t timeout_ns,
    struct torc_acted *acted);

/* ---- open transactions ---- */

#define TORC_TX_KEYS_MAX    131072u    /* different keys */
#define TORC_TX_ACTIONS_MAX 2097152u   /* queued actions, and keys that were read */
#define TORC_TX_BYTES_MAX   134217728u /* of queued names and values; of the results of one call */

/* What the attempts of one piece of work share. Zero it before the first one. */
struct torc_tx_attempts {
    /* Attempts that had a conflict. libtorc counts them, and the program may add to it. Unless it
     * is 0, the transaction opens with its next read. */
    uint64_t lost;
    uint64_t opaque[7]; /* the work's age: older work wins */
};

/*
 * Lets the transaction *open* where that is needed: if it exceeds a list, reads behind many writes
 * of its own, waits 100 ms for a held key, or has lost before. An open transaction locks each key
 * that it uses until its end, and sends its actions in as many requests as they need. Then the
 * limits above apply, also to each list of torc_tx_act. Sends nothing.
 *
 * `attempts` must stay until the rollback, or the commit's first callback. With NULL, torc_tx_run
 * uses its own; any other transaction counts as a first attempt. -TORC_EINUSE: a read is in
 * flight. From now on, a write returns that also while a read of its key is in flight.
 *
 * While a transaction is open:
 * - Calls outside the transaction wait for its keys, also those of the same client.
 * - It loses its locks to an older transaction, by a failure, or if the client is not polled for
 *   2 s; also with a list that is refused or only tried after some of its writes have run. Then its
 *   next call takes them again, and repeats the writes. That is a conflict if a key that was read
 *   has changed.
 * - A queued action that refuses the commit may refuse any read before it.
 * - One action, with those that follow it by TORC_THEN, must still fit a list. Use TORC_PARTLY.
 *
 * Nothing opens before the cluster's upgrade is finished, in a full partition, or without the right
 * to write. What fits a list then works as ever. The rest is refused as TOO_LARGE (with
 * TORC_TX_LIMIT_UPGRADE), FULL or FORBIDDEN.
 */
int torc_tx_allow_open(struct torc_transaction *tx, struct torc_tx_attempts *attempts);

/* True if the transaction has opened. Even so, only its commit tells that its reads were valid. */
bool torc_tx_is_open(const struct torc_transaction *tx);

enum torc_tx_limit {
    TORC_TX_LIMIT_NONE = 0,
    TORC_TX_LIMIT_LIST = 1,    /* those of a list, without torc_tx_allow_open */
    TORC_TX_LIMIT_UPGRADE = 2, /* those of a list, since the upgrade is not finished */
    TORC_TX_LIMIT_KEYS = 3,
    TORC_TX_LIMIT_ACTIONS = 4,
    TORC_TX_LIMIT_BYTES = 5,
    TORC_TX_LIMIT_RESULTS = 6,
    TORC_TX_LIMIT_ALL_KEY_BYTES = 7, /* of all keys together */
    TORC_TX_LIMIT_KEY_BYTES = 8,
    TORC_TX_LIMIT_NAME_BYTES = 9,
    TORC_TX_LIMIT_VALUE_BYTES = 10,
    TORC_TX_LIMIT_ONE_ACTION = 11, /* it reads or changes more than a list may */
    TORC_TX_LIMIT_MESSAGES = 12,   /* that are published under one key */
    TORC_TX_LIMIT_TIME = 13,       /* for which a transaction may be open */
};

/* Returns the limit behind the client's last -TORC_ETOOBIG or TOO_LARGE from a call of this header.
 * Ask right after that call, or in its callback. */
enum torc_tx_limit torc_tx_exceeded(const struct torc_client *client);
/* Returns a static sentence that states the limit. Any thread. */
const char *torc_tx_limit_text(enum torc_tx_limit limit);

#ifdef __cplusplus
}
#endif
#endif
