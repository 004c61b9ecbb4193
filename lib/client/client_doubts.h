/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds holds and commit records, for XA and the command line. These calls wait, and ask all
 * partitions of a bucket's class. `timeout_ns` is for each request. They return OK, or the status
 * of the request that failed.
 */
#ifndef CLIENT_CLIENT_DOUBTS_H
#define CLIENT_CLIENT_DOUBTS_H

#include <torc/client.h>

#include "engine/wire/tx.h"

struct client_doubts_call {
    uint16_t bucket; /* names the class; the doubts are of all its buckets */
    uint32_t states; /* as in struct wire_doubts_ask */
    uint64_t timeout_ns;
    /* Runs as a callback, with the program's numbers of buckets. False ends the walk with BUSY. */
    bool (*visit)(void *context, const struct wire_doubt *doubt);
    void *context;
    bool as_applied; /* see WIRE_AS_APPLIED */
};

/* Visits each doubt that exists all the while; twice, if its partition is divided meanwhile. */
enum torc_status client_each_doubt(
    struct torc_client *client, const struct client_doubts_call *call);

/* Sets *state to the enum wire_tx_state of the branch under that anchor. Asks only its partition.
 */
enum torc_status client_branch_state(
    struct torc_client *client, struct wire_key anchor, uint64_t timeout_ns, uint8_t *state);

/* Returns the range of the partition of a key, whose bucket is an id; RING_NO_RANGE: there is none.
 */
uint32_t client_range_of(const struct torc_client *client, struct wire_key key);

/* An XA branch that is prepared, or has a heuristic outcome. */
struct client_branch {
    struct wire_key anchor; /* allocated */
    uint64_t since_ms;
    uint32_t keys;
    uint16_t account;
    uint8_t state; /* enum wire_tx_state */
};

struct client_branches {
    struct client_branch *branch;
    size_t count, capacity;
};

/* Adds the class's branches to a list, which is zeroed at first. The list then has each branch
 * once, the oldest first. Free it also after a failure. */
enum torc_status client_branches_find(struct torc_client *client, uint16_t bucket,
    uint64_t timeout_ns, struct client_branches *branches);
void client_branches_free(struct client_branches *branches);

#endif
