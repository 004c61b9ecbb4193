/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Requests that came and were not answered yet, by name: a hash table of counts that only grows.
 */
#ifndef TESTS_SIM_CHECKS_ASKED_H
#define TESTS_SIM_CHECKS_ASKED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <torc/types.h>

/* A request's name: who sent it, and what its answer will repeat. */
struct asked_name {
    struct torc_addr from;
    uint32_t partition; /* class << 16 and the number in it */
    uint64_t epoch, session, number;
    uint64_t nonce; /* of the opening of a session, else 0 */
};

struct asked_place {
    uint64_t name;                 /* 0: free */
    uint32_t replies, acks, hints; /* that may still be sent */
    uint32_t keeps;                /* likewise: BUSYs that say that a LOOKUP is kept */
    uint64_t epoch;                /* of the chain, when the request came first, or changed since */
    bool read;                     /* or a list: its reply may have a value */
};

struct asked {
    struct asked_place *place;
    size_t capacity, count;
};

/* The place of a request that came. */
struct asked_place *asked_add(struct asked *asked, const struct asked_name *name);
/* NULL: none such ever came. */
struct asked_place *asked_find(const struct asked *asked, const struct asked_name *name);
void asked_free(struct asked *asked);

#endif
