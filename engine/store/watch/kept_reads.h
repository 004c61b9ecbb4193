/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Kept reads (rule C12). A reader at the end of a stream wants the next element as soon as it is
 * committed. A hint would cost it another round trip. So the worker keeps a copy of the LOOKUP that
 * found nothing. When a batch writes its key, the copy goes to vnode_read as an ordinary read, as
 * if the network had delayed it until then. Nothing here decides whether this member may answer.
 *
 * Clients repeat their reads, so a kept read may be forgotten at any time.
 *
 * Context: the worker.
 */
#ifndef STORE_WATCH_KEPT_READS_H
#define STORE_WATCH_KEPT_READS_H

#include <torc/actions.h>

#include "engine/store/store.h"

struct lists_read;

/* Reads are numbered from 1, and 0 ends a list. */
struct kept_reads {
    struct kept_read *read;
    uint16_t *by_key;    /* [capacity] lists of those that wait, by the hash of their key */
    uint16_t *by_caller; /* [capacity] lists of all, in which a repetition finds its first copy */
    uint16_t capacity;   /* a power of 2 */
    uint16_t used;
    uint16_t fresh;             /* no read with a higher number was ever used */
    uint16_t unused;            /* list of the other free ones */
    uint16_t woken, last_woken; /* queue of those that are to be answered */
    uint64_t expire_ns;         /* when to remove old ones */
};

/* For a worker with so many bytes for keys and values. NULL if the arena only counts. */
struct kept_reads *kept_reads_create(struct arena *arena, uint64_t store_bytes);

/* Call with the results of a LOOKUP that has succeeded. True: it waits for elements, and the
 * results must not be sent. */
bool kept_reads_take(
    struct vnode_set *set, const struct lists_read *read, struct torc_bytes results);

/* Call while `woken` is not 0, after the step's entries are applied and before links are flushed.
 * Some reads may be left for the next step. */
void kept_reads_answer(struct vnode_set *set);

/* Call for each new ring. */
void kept_reads_follow_ring(struct vnode_set *set);
/* Call now and then. Removes the reads that their clients have stopped repeating. */
void kept_reads_tidy(struct vnode_set *set);

#endif
