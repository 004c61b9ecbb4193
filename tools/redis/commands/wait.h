/* SPDX-License-Identifier: BSD-3-Clause
 *
 * WAIT tells how many servers besides the first have all writes of a connection. Every member of a
 * chain has every acknowledged write of its partition, so the answer follows from the shortest
 * chain among the partitions that the connection has written.
 *
 * Context: the thread of the event loop.
 */
#ifndef COMMANDS_WAIT_H
#define COMMANDS_WAIT_H

#include <torc/actions.h>

#define WRITTEN_MAX 32u

struct command;
struct connection;

/* Where a connection has written since a WAIT last found all replicas. Later writes than the first
 * few stand for all partitions of their bucket, so a client that never sends WAIT pays little. */
struct written {
    uint32_t partition[2 * WRITTEN_MAX]; /* as torc_client_locate numbers them */
    uint32_t count;
    uint32_t anchors;    /* shared batches, each of which may add an entry beyond WRITTEN_MAX */
    bool is_confirmed;   /* WAIT has found all replicas: the next write begins a new record */
    bool has_unknown;    /* a write has ended as UNKNOWN since the last WAIT */
    uint64_t classes;    /* a bit for each class of the ring whose partitions all count */
    uint64_t refresh_ns; /* when a WAIT that blocks asks for a newer ring */
};

/* Call after a write was acknowledged. An empty key stands for any key of the bucket. */
void wait_note_write(struct connection *connection, uint16_t bucket, struct torc_bytes key);

/* Call after a shared batch was acknowledged, with the key whose partition stores its outcome. */
void wait_note_anchor(struct connection *connection, uint16_t bucket, struct torc_bytes key);

/* Call before a WAIT begins or is queued. True: it blocks, and the connection is resumed later. */
bool wait_delays(struct command *command);

#endif
