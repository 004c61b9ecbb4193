/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides which members to isolate because packets of data do not reach them. Such a member answers
 * heartbeats, so it is not suspected, but its chains stand still. Only its neighbours notice
 * (engine/node/silence.c). This function decides whose report to believe. Pure.
 *
 * A silence between two members does not show whose fault it is. So reports are edges of a graph
 * without direction, and the member with the most edges is the cause. A member with a dead path
 * hears nobody, and nobody hears it: it is the centre of a star, whether it accuses the others,
 * they accuse it, or both.
 *
 *   - One member can have at most one other isolated. With its second report it has more edges
 *     than those it accuses: it is isolated itself, and the other returns.
 *   - Members are isolated one by one. If more than half of those that are up would have to go
 *     until all others hear each other, the network is the cause, and nobody is isolated.
 *   - Only members that share a chain count, since others need nothing of each other.
 *
 * Context: control's thread.
 */
#ifndef CLUSTER_ISOLATION_H
#define CLUSTER_ISOLATION_H

#include <stdbool.h>
#include <stdint.h>

#define ISOLATION_REPORTS 8u /* of one member */
#define ISOLATION_NOBODY  UINT16_MAX

/* A member's report that another one has not answered it for some time. */
struct isolation_report {
    uint16_t of;   /* index of the silent member */
    bool late;     /* silent for so long that one of the two has to be isolated */
    bool together; /* the two share a chain */
};

struct isolation_member {
    bool up;       /* its heartbeats arrive */
    bool isolated; /* already */
    bool alone;    /* the only full member of a chain, which it keeps even if isolated */
    uint8_t reports;
    uint16_t answered; /* members that answer it */
    struct isolation_report report[ISOLATION_REPORTS];
    /* Scratch of isolation_next. */
    bool picked;
    uint16_t open, pairs, accused;
};

/* Returns the index of the member to isolate next, or ISOLATION_NOBODY. */
uint16_t isolation_next(struct isolation_member *member, uint16_t members);

/* True if no silence is left between this member and those that are not isolated. */
bool isolation_is_over(const struct isolation_member *member, uint16_t members, uint16_t index);

#endif
