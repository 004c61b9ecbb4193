/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The transactions of torc/tx.h, without I/O. Each call does what the public one of its name does.
 * Context and done(): as in act.h.
 */
#ifndef CLIENT_TX_TXN_H
#define CLIENT_TX_TXN_H

#include <torc/tx.h>

#include "engine/client/tx/act.h"

/* NULL: there is no memory. */
struct torc_transaction *txn_begin(struct client_acts *acts, struct client_memory memory);
void txn_allow_open(struct torc_transaction *tx, struct torc_tx_attempts *attempts);
int txn_queue(struct torc_transaction *tx, const struct torc_action *action, size_t count);
int txn_drop_writes(struct torc_transaction *tx);
int txn_act(struct torc_transaction *tx, const struct client_list_call *call);

/* Prepares if the call has a `branch`, whose bytes must stay until the first done(). `list` is not
 * used. No read may be in flight. After an error the transaction is still there. */
int txn_commit(struct torc_transaction *tx, const struct client_list_call *call);
void txn_rollback(struct torc_transaction *tx);
/* Call after client_acts_forget: frees a transaction with its calls in flight. */
void txn_forget(struct torc_transaction *tx);

/* True if the transaction has neither read nor queued anything. Its prepare leaves no branch. */
bool txn_is_empty(const struct torc_transaction *tx);
/* True if it has queued an action that writes. */
bool txn_writes(const struct torc_transaction *tx);

#endif
