/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A call of a load, and the window that limits how many are in flight. All of it is inline, since
 * bench-chain counts its instructions.
 */
#ifndef LOAD_CALL_H
#define LOAD_CALL_H

#include <stddef.h>

#include "engine/base/prng.h"

enum load_kind { LOAD_PUT, LOAD_GET, LOAD_CAS, LOAD_DELETE, LOAD_KINDS };

/* How often each kind occurs, relative to the others. */
struct load_shares {
    uint32_t gets, deletes, cas, puts;
};

static inline enum load_kind load_draw_kind(const struct load_shares *shares, struct prng *prng)
{
    const uint32_t below_cas = shares->gets + shares->deletes, below_put = below_cas + shares->cas;
    const uint32_t draw = prng_below(prng, below_put + shares->puts);
    if (draw < below_cas)
        return draw < shares->gets ? LOAD_GET : LOAD_DELETE;
    return draw < below_put ? LOAD_CAS : LOAD_PUT;
}

/* Holds the key and the value of a call until the call has ended. */
struct load_call {
    struct load_call *next; /* idle call */
    void *owner;            /* for the callback that gets the result */
    uint64_t key;           /* its number */
    uint64_t number;        /* of the value (value.h); 0: none */
    uint8_t *value;
    uint64_t begun_ns;
    size_t record; /* the owner's: index in its history */
    /* The fields below are set by generator.h. */
    enum load_kind kind;
    uint32_t client;
    char *name; /* of the key */
    uint32_t name_bytes, value_bytes;
    uint64_t expected; /* cas: the version */
    uint64_t due_ns;
};

/* A client's calls that are not in flight. Zero it, then give it each call. */
struct load_window {
    struct load_call *idle; /* NULL: all are in flight */
    uint32_t idle_count;
};

static inline void load_window_give(struct load_window *window, struct load_call *call)
{
    call->next = window->idle;
    window->idle = call;
    window->idle_count++;
}

/* Returns the call that was given last, whose memory is still in the cache. There must be one. */
static inline struct load_call *load_window_take(struct load_window *window)
{
    struct load_call *call = window->idle;
    window->idle = call->next;
    window->idle_count--;
    return call;
}

#endif
