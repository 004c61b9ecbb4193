/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The worker of member D, with a lease, a max_lag of 8 ms, and so read leases of 4 ms. Its links to
 * A, B and C have the numbers of those slots. It has one vnode, which is the tail of "ABD".
 */
#ifndef DECISIONS_WORKER_H
#define DECISIONS_WORKER_H

#include "engine/node/worker.h"
#include "tests/decisions/case.h"

#define EPOCH      10u
#define MAX_LAG_NS (8 * MS)
#define NO_STATUS  UINT16_MAX

struct rig {
    struct worker *worker;
    /* Parts of it. */
    struct vnode_set *set;
    struct chain_set *chains;
    struct vnode *vnode;
    struct chain *chain;
    struct chain_cold *cold;
    struct link *link;
    struct ring *ring;

    bool is_dirty;     /* each key has an uncommitted write */
    bool lacks_buffer; /* for a frame to a member */

    /* What it has sent. */
    uint32_t probed, sent_to; /* a bit for each link */
    union {                   /* the last frame to a member */
        struct wire_read_index_reply sent;
        struct wire_join_agreed sent_agreed;
        struct wire_reserve sent_reserve;
    };
    unsigned answers;  /* to reads */
    uint16_t status;   /* of the last one, or NO_STATUS */
    uint32_t delay_us; /* that the last refusal has asked for */
};
extern struct rig rig;

void rig_begin(void);
void rig_pass(uint64_t ns);
/* In "ABD+C", C joins. `second` is a further chain, or NULL. */
struct ring *rig_ring(uint64_t epoch, const char *first, const char *second);
/* Puts the vnode into that chain, whose members are in step. */
void rig_chain(const char *text);

#endif
