/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client by hand: single packets with chosen requests, for tests that must say exactly what is
 * sent, when, and how often.
 */
#ifndef TESTS_HARNESS_HAND_H
#define TESTS_HARNESS_HAND_H

#include "tests/harness/world.h"

struct hand {
    struct world *world;
    unsigned client;
    uint64_t life;
    struct wire_session session;
    uint64_t number;  /* of the last request */
    uint64_t awaited; /* lowest number still awaited; 0: that of the request */
    uint8_t flags;    /* enum wire_request_flag: of what it writes from now on */
    uint64_t expiry;  /* with WIRE_EXPIRES */
    uint16_t bucket;  /* of the keys */
    bool asks_head;   /* its packets have WIRE_HEAD_ANSWERS */
    /* It goes by the ring of the node that it names, however old, instead of the newest. */
    bool has_nodes_ring;
};

/* What came back last for a request. */
struct hand_reply {
    bool came;
    uint16_t status;
    uint32_t delay_us;
    uint64_t number;
    uint64_t version;
    uint32_t total, bytes;
    struct wire_session session;
    char value[1400];
};

struct hand hand_new(struct world *world, unsigned client);

/* Opens a session on a partition; waits for the answer. False if none came in 100 ms. Partitions of
 * further classes go by their places in the ring. */
bool hand_open(struct hand *hand, uint32_t partition, uint64_t nonce);

/* Sends one request without waiting. `node`: to whom; 0: head for writes, tail for reads. */
void hand_send(struct hand *hand, unsigned node, uint32_t partition, uint16_t operation,
    uint64_t number, const char *key, const char *value, uint64_t argument);

/* The next number; waits for the answer. */
struct hand_reply hand_do(struct hand *hand, uint32_t partition, uint16_t operation,
    const char *key, const char *value, uint64_t argument);

/* Waits up to `ns` for an answer to `number`. */
struct hand_reply hand_wait(struct hand *hand, uint64_t number, uint64_t ns);

/* A key of the form k<n> that falls on that partition. */
void hand_key(const struct world *world, uint32_t partition, unsigned nth, char key[16]);

/* As hand_do, but repeats a request that is answered BUSY, as a client does, for up to 3 s. */
struct hand_reply hand_persist(struct hand *hand, uint32_t partition, uint16_t operation,
    const char *key, const char *value, uint64_t argument);

/* Returns a value with which an item is charged exactly one block at every level, so that a quota
 * is a number of keys. `other_bytes` are those of its key and expiry. */
const char *hand_block_value(size_t other_bytes);

#endif
