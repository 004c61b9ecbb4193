/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How the client core carries the engine's operations on lists of actions, transactions and feeds.
 *
 *   HOLD, COMMIT, VOID, END, LOOKUP, WAIT   client_core_submit. `key` is any key of the body
 *   VERDICT, DOUBTS, EVENTS                 client_core_submit_range. `key` is the body's head
 *
 * done() gets status, version and results as the node gave them, also with a refusal. The core
 * fetches long results by itself. If a write took effect, and its results cannot be read any more,
 * its outcome is unknown. HELD ends these calls as refused.
 *
 * Context: as in client.h.
 */
#ifndef CLIENT_LISTS_H
#define CLIENT_LISTS_H

#include <torc/actions.h>

#include "engine/client/client.h"
#include "engine/wire/kept.h"

/* As client_core_scan, for the call's operation. */
int client_core_submit_range(struct client_core *core, struct client_call *call, uint32_t range);

/* True if a write to that place would not have to open a session at now_ns. */
bool client_core_has_session(const struct client_core *core, uint32_t place, uint64_t now_ns);

/* As client_core_submit, for a call that sends nothing but what opens the session of its key's
 * partition. It is DONE once that session is open. Its operation is not used. */
int client_core_open_session(struct client_core *core, const struct client_call *call);

/* Returns the place in the ring of a key's partition. RING_NO_PLACE: there is no ring, or it has no
 * bucket with that id. */
uint32_t client_core_place(
    const struct client_core *core, uint16_t bucket_id, struct torc_bytes key);

/* Turns the number of an action's bucket into its id, and adds the bucket's time to live where the
 * action may create a key and has no expiry. False: the ring has no such bucket. */
bool client_action_bind(const struct client_core *core, struct torc_action *action);

/* As torc_client_loss_epoch. */
uint64_t client_core_loss_epoch(const struct client_core *core, uint16_t number);

/* Within the core. True if the bucket of each key of a bound request has the same id in `next` as
 * in the ring in use. With that ring itself: true if none of these buckets is removed. */
struct client_request;
bool client_buckets_stay(
    const struct client_core *core, const struct client_request *request, const struct ring *next);

#endif
