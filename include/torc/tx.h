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

#ifdef __cplusplus
}
#endif
#endif
