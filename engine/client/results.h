/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The answers to the operations of lists.h, within the client core.
 */
#ifndef CLIENT_RESULTS_H
#define CLIENT_RESULTS_H

#include "engine/client/core.h"

/* Each ends the call with the answer's results, or begins to fetch them. */
void client_results_of_write(
    struct client_core *core, struct client_request *request, const struct wire_reply *reply);
void client_results_of_read(
    struct client_core *core, struct client_request *request, const struct wire_reply *reply);

/* True for a write that the head appends only once it has reserved room for the results. */
static inline bool client_reserves_room(uint8_t operation, uint64_t argument)
{
    return (operation == WIRE_OP_COMMIT || operation == WIRE_OP_HOLD) && argument != 0;
}

/* Call when an ANSWER has all the results: frees the room that the head has reserved for them. */
void client_results_release(struct client_core *core, const struct client_request *answer);

static inline bool client_may_get_ticket(const struct client_request *read)
{
    return read->operation == WIRE_OP_LOOKUP || read->operation == WIRE_OP_DOUBTS;
}

static inline bool client_fetches_results_of_write(const struct client_request *read)
{
    return read->operation == WIRE_OP_ANSWER &&
           (uint8_t)((const struct client_fetching *)read->context)->ticket == WIRE_TICKET_ENTRY;
}

/* Returns the context with which the call was submitted. */
static inline const void *client_context_of(
    const struct client_core *core, const struct client_request *request)
{
    return request->operation == WIRE_OP_ANSWER
               ? core->fetching[client_index(core, request)].context
               : request->context;
}

#endif
