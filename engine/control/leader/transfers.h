/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transfers, as control knows them (transfers.c), and their text for operators (transfers_text.c).
 *
 * Context: control's thread.
 */
#ifndef LEADER_TRANSFERS_H
#define LEADER_TRANSFERS_H

#include "engine/control/membership.h"
#include "engine/shared/transfer.h"

/* The limits in force: an operator's, or the defaults. */
struct transfer_limits {
    uint32_t count, per_node;
    uint64_t bandwidth; /* bytes a second of each node; WIRE_TRANSFERS_DEFAULT: any number */
    bool paused;
};
struct transfer_limits transfers_limits(const struct membership *m);

/* Tells the workers their bandwidth. Call before a ring is published. */
void transfers_publish(struct membership *m);

/* Joiners in the chains of all classes. */
struct transfer_counts {
    uint32_t running;
    uint32_t
        sourceless;   /* of these, without a full member that is up: they count against no limit */
    uint32_t leaving; /* chains that a full member is leaving */
    uint16_t receives[TORC_NODES_MAX]; /* by slot */
    uint16_t sends[TORC_NODES_MAX];
};
void transfers_count(const struct state *state, struct transfer_counts *counts);

static inline uint32_t transfers_active(const struct transfer_counts *counts)
{
    return counts->running - counts->sourceless;
}

/* TRANSFER_COUNT or TRANSFER_PER_NODE if a limit keeps one more transfer between these slots from
 * beginning; else TRANSFER_MOVES. */
enum transfer_why transfers_limit_reached(const struct membership *m,
    const struct transfer_counts *counts, uint16_t source, uint16_t target);

/* To change the order of a chain, a member leaves it and joins again. So a chain whose target has
 * fewer replicas than its class keeps its order. */
static inline bool transfers_may_reorder(
    const struct ring_class *class, const struct plan_chain *target)
{
    return target->length >= class->replicas;
}

/* The leader: true if no chain changes, and its plan has no step that it can take, nor one that
 * waits for a lower quota. */
bool transfers_rest(const struct membership *m, const struct transfer_counts *counts);

/* The member that `target` would copy from: the last other one that is up, or STATE_NO_SLOT. */
uint16_t transfers_source(const struct state *state, uint32_t place, uint16_t target);

/* What one of its two nodes knows of a transfer that runs; as in struct shared_transfer. */
struct transfer_side {
    bool is_target;
    enum transfer_why why;
    uint32_t tries;
    uint64_t bytes, copied, copy_ns;
};
/* False: the chain has no joiner, or this node is neither that nor its tail. */
bool transfers_own(const struct membership *m, uint32_t place, struct transfer_side *side);

/* A transfer that has not begun. */
struct transfer_queued {
    uint32_t place;
    uint16_t source, target; /* slots; the source may be STATE_NO_SLOT */
    bool follows;            /* another one of the same chain */
    enum transfer_why why;
};
typedef void transfers_visit(void *context, const struct transfer_queued *transfer);
/* The leader visits all of them. Takes time in proportion to the partitions. */
void transfers_walk_queue(struct membership *m, transfers_visit *visit, void *context);

/* Allocates m->transfers. */
void transfers_text_create(struct membership *m, struct arena *arena, uint32_t partitions);
/* Writes m->transfers. */
void transfers_text_write(struct membership *m);

#endif
