/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What control keeps of the cluster time: as a member (clocks.c), and as the leader
 * (leader/clock_vote.c).
 */
#ifndef CONTROL_CLOCKS_H
#define CONTROL_CLOCKS_H

#include "engine/base/arena.h"
#include "engine/cluster/clock.h"
#include "engine/wire/control.h"

struct membership;

#define CLOCK_NONE INT64_MIN

/* What the leader has heard of a member's clocks. */
struct member_clock {
    uint64_t incarnation;
    uint64_t serial;   /* of its last heartbeat */
    uint64_t heard_ns; /* when that came, by the host's clock */
    uint64_t round;    /* in which it came. The next three are the highest values of that round */
    int64_t day_ns;    /* its time of day minus this host's clock */
    int64_t time_ns;   /* its cluster time minus this host's clock, or CLOCK_NONE */
    int64_t day_offset_ns; /* its time of day minus the cluster time */
    int64_t ahead_ms;      /* its time of day minus the median, in its last complete round */
    int64_t late_ns;       /* how far the network's delay put its vote behind, in that round */
    bool sure;             /* of its cluster time */
};

/* A round of votes takes at least so many heartbeats. */
#define CLOCK_ROUND_HEARTBEATS 4u

/* By which members a leader has settled the cluster time. */
enum clock_source {
    CLOCK_FROM_SURE,     /* those that were sure of it */
    CLOCK_FROM_MAJORITY, /* none was; a majority's clocks agreed */
    CLOCK_FROM_FEW,      /* no majority agreed, even after a wait */
};

struct clocks {
    struct cluster_clock own;
    uint64_t granted_serial; /* of the newest GRANT */
    uint64_t term;           /* of the leader whose time `own` follows; 0: none */
    uint64_t sample_ns;      /* the cluster time in the last GRANT that had one */

    /* the leader */
    struct member_clock *member; /* [members_max] by slot */
    int64_t *vote;               /* [members_max] scratch */
    uint64_t round, round_ns;    /* its number, and when it began */
    uint64_t wait_ns;            /* since when it waits for clocks that agree */
    uint64_t look_ns;            /* when to look whether it is over */
    int64_t candidate_ms;        /* another offset, as one round found it */
    uint64_t candidate_round;
    int64_t wanted_offset_ms;
    int64_t counted_offset_ms; /* the state's offset in `candidate_round` */
    uint64_t settled_ns;
    enum clock_source source;
    bool offset_is_wanted;
    bool settled; /* `own` defines the cluster time */
};

/* ---- clocks.c ---- */

void clocks_create(struct membership *m, struct arena *arena);
/* This node's time of day in ms since 1970; 0: not known. */
uint64_t clocks_own_ms(const struct membership *m);
/* Call at the start of each step, with the host's clock. */
void clocks_advance(struct membership *m, uint64_t host_ns);
/* Passes the time and the state's offset to the workers. */
void clocks_publish(struct membership *m);
/* Returns the flags of a HEARTBEAT. With WIRE_HEARTBEAT_TIME, it ends with *time_ns. */
uint8_t clocks_report(const struct membership *m, uint64_t *time_ns);
void clocks_granted(struct membership *m, uint32_t sender, const struct wire_grant *grant);

#endif
