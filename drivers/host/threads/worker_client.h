/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The life of a worker's client, from the node's side. The program may close the client before or
 * after the node stops, and from a callback. Whichever comes first ends its calls and unties it.
 * network/junction.h describes the way of its packets.
 */
#ifndef HOST_THREADS_WORKER_CLIENT_H
#define HOST_THREADS_WORKER_CLIENT_H

#include "drivers/host/network/junction.h"

/* Makes the worker's polls drive a client that was just created with the junction's tie. */
void worker_client_begin(struct junction *junction, struct torc_client *client);

/* Call it inside a poll, but outside of the worker's step. */
void worker_client_turn(struct junction *junction, uint64_t now_ns);

/* Call it outside of a poll, in the worker's thread or in the one that stops the node. */
void worker_client_end(struct junction *junction);

#endif
