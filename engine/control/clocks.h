/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What control keeps of the cluster time: as a member (clocks.c), and as the leader
 * (leader/clock_vote.c).
 */
#ifndef CONTROL_CLOCKS_H
#define CONTROL_CLOCKS_H

#include "engine/base/arena.h"
#include "engine/base/text.h"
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
    bool sure;             /* of its cluster time */
};

/* By which members a leader has settled the cluster time. */
enum clock_source {
    CLOCK_FROM_SURE,     /* those that were sure of it */
    CLOCK_FROM_MAJORITY, /* none was; a majority's clocks agreed */
    CLOCK_FROM_FEW,      /* no majority agreed, even after a wait */
};

struct clocks {
    struct cluster_clock own;
    uint64_t granted_serial; /* of the newest GRANT */

    /* the leader */
    struct member_clock *member; /* [members_max] by slot */
    int64_t *vote;               /* [members_max] scratch */
    uint64_t round, round_ns;    /* its number, and when it began */
    uint64_t wait_ns;            /* since when it waits for clocks that agree */
    uint64_t look_ns;            /* when to look whether it is over */
    int64_t wanted_offset_ms;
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
void clocks_granted(struct membership *m, const struct wire_grant *grant);

/* ---- leader/clock_vote.c ---- */

/* Gives out no time until the members have voted on it. */
void clock_vote_begin(struct membership *m);
/* The same after a long step of this node's clock. A wait for clocks that agree goes on. */
void clock_vote_repeat(struct membership *m);
bool clock_vote_is_settled(const struct membership *m);
void clock_vote_note(
    struct membership *m, uint16_t slot, uint64_t incarnation, const struct wire_heartbeat *beat);
/* Puts the time into a GRANT, or behind it. Returns how many bytes of *time are to be sent. */
uint32_t clock_vote_grant(const struct membership *m, uint16_t slot, struct wire_grant *grant,
    struct wire_grant_time *time);
void clock_vote_step(struct membership *m);
/* Proposes another offset of the time of day, if the last round asked for one. True if it did. */
bool clock_vote_propose(struct membership *m);
/* Appends " clock_ahead_ms=230" or " clock_behind_ms=230" if the member's time of day is that far
 * from the median. */
void clock_vote_tell(const struct membership *m, struct text *text, uint16_t slot);

#endif
