/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The client's side of a LOOKUP that a member keeps until it finds elements (rule C12).
 *
 * While no answer comes, the client cannot tell whether nothing has happened or a packet was lost.
 * So it repeats the read. With WIRE_LOOKUP_KEEP it does so after the member's delay. A caller that
 * expects the answer soon uses WIRE_LOOKUP_KEEP_QUIETLY. Its first try gets no BUSY, which saves a
 * third of the packets. It is repeated after one retransmission timeout, and that pause doubles up
 * to the member's delay. Each repetition asks for BUSY, so a dead member is noticed as usual.
 */
#ifndef CLIENT_KEPT_READS_H
#define CLIENT_KEPT_READS_H

#include "engine/client/core.h"
#include "engine/wire/lookup.h"

static inline bool client_may_be_kept(const struct client_request *request)
{
    return request->operation == WIRE_OP_LOOKUP && request->to == CLIENT_TO_ANY &&
           wire_lookup_mode(request->argument) != WIRE_LOOKUP_NOW;
}

/* Call before such a read is sent. True: this was its quiet first try, and nothing is left to do.
 */
bool client_kept_send_quietly(struct client_core *core, struct client_request *request);

/* Call when a BUSY with that delay says that the read is kept. Returns the pause until its next
 * try. */
uint32_t client_kept_pause_us(struct client_request *request, uint32_t delay_us);

#endif
