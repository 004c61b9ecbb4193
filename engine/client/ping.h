/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds out which workers of a member this client reaches. A ping is a READ of a partition that
 * does not exist, which the worker refuses from its own port. An INFO would not do: the first
 * worker sends all answers of control.
 */
#ifndef CLIENT_PING_H
#define CLIENT_PING_H

#include "engine/client/client.h"

#define CLIENT_PING 0u /* as the kind of a client_fetch */

/*
 * Like client_core_info. It ends with OK once all workers have answered, or with TIMED_OUT. Then
 * `answered` has a 1 for each worker that did, and a 0 for the others.
 */
int client_core_ping(struct client_core *core, uint16_t member, uint8_t answered[TORC_WORKERS_MAX],
    uint64_t deadline_ns, client_info_done done, void *context);

/* Pings the workers that have not answered yet. */
void client_ping_send(struct client_core *core);
/* Takes a frame of an unknown partition. False: it answers no ping. */
bool client_ping_reply(struct client_core *core, const struct wire_frame *frame);

#endif
