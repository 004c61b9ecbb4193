/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A real client core in a world, for tests that send the single operations of transactions. They
 * may leave out steps, as a client that dies does.
 */
#ifndef TESTS_HARNESS_CALLER_H
#define TESTS_HARNESS_CALLER_H

#include "engine/client/lists.h"
#include "engine/wire/tx.h"
#include "tests/harness/world.h"

struct caller {
    struct world *world;
    unsigned client;
    struct client_core *core;
    size_t core_bytes;
    uint64_t timeout_ns; /* of its calls; at first 3 s */
    uint8_t to;          /* enum client_to, of its reads */
    /* Of the last call. */
    bool has_ended;
    struct client_result result; /* its value is a copy */
    uint8_t *body, *value;
};

/* Waits for the ring. With an account, the world must have no seals or that account's key. */
struct caller *caller_create(struct world *world, unsigned client, uint16_t account);
void caller_destroy(struct caller *caller);

static inline struct torc_bytes caller_text(const char *text)
{
    return (struct torc_bytes){text, __builtin_strlen(text)};
}

/* Begins a call, and fills in its deadline and callback. */
void caller_begin(struct caller *caller, struct client_call call);
/* The same for a scan of partition 0. */
void caller_begin_scan(struct caller *caller, struct client_call call);
/* Call it after a call was submitted to the core directly. */
void caller_wake(struct caller *caller);
/* Runs the world until the call has ended. Returns its status. */
enum torc_status caller_await(struct caller *caller);

/* Begins a COMMIT, HOLD or LOOKUP. The request's key is the first action's, or else the anchor. */
void caller_begin_part(struct caller *caller, uint8_t operation, struct wire_part part,
    const struct torc_action *action, size_t count);

/* These wait, and return the status. */
enum torc_status caller_list(
    struct caller *caller, uint8_t operation, const struct torc_action *action, size_t count);
enum torc_status caller_plain(
    struct caller *caller, uint8_t operation, const char *key, const char *value);
/* Holds a key, to put the value. */
enum torc_status caller_hold(struct caller *caller, struct wire_tx_name name, const char *anchor,
    const char *key, const char *value);
/* Decides for one held key. Unless it is a branch, it puts "anchor" under the anchor. */
enum torc_status caller_commit(
    struct caller *caller, struct wire_tx_name name, const char *anchor, const char *held);
enum torc_status caller_end(
    struct caller *caller, uint8_t verb, struct wire_tx_name name, const char *key);
enum torc_status caller_void(struct caller *caller, struct wire_tx_name name, const char *anchor);
enum torc_status caller_verdict(
    struct caller *caller, uint32_t range, uint32_t pause_ms, struct wire_verdict *verdict);
/* Sends EVENTS to a member of partition 0. `flags`: enum wire_events_flag. */
enum torc_status caller_events(
    struct caller *caller, struct torc_bytes positions, struct torc_bytes prefix, uint32_t flags);

/* Returns a result of the last list. */
struct torc_done caller_done(const struct caller *caller, unsigned index);
/* Asserts what a plain get finds; NULL: nothing. */
void caller_finds(struct caller *caller, const char *key, const char *value);

#endif
