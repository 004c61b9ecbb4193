/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members that are up but kept out of chains: packets of data do not reach them, their disks are
 * slow, or they go down again and again.
 *
 * Context: control's thread.
 */
#ifndef LEADER_ISOLATED_H
#define LEADER_ISOLATED_H

#include "engine/base/text.h"
#include "engine/cluster/isolation.h"
#include "engine/cluster/slow_disk.h"
#include "engine/cluster/state.h"

struct membership;

#define ISOLATION_LOOKS 8u /* checks of the data path within data_away_ns */

/* Which members do not answer a member on the data path, by its last heartbeat. */
struct silence {
    uint64_t incarnation; /* of the reporting member */
    uint32_t asked, mute; /* members that it sends to, and those of them that do not answer */
    uint32_t disk_ms;     /* that a sync of its disk takes */
    bool unlocked;        /* its disk has yet to record the level, so it adopts no ring */
    uint32_t count;
    struct wire_silent silent[WIRE_SILENT_MAX]; /* the longest silences, in falling order */
};

/* What the leader remembers of a member's isolations. */
struct isolation_record {
    uint64_t well_ns;     /* since when it is healthy again; 0: it is not */
    uint64_t back_ns;     /* when it came back last */
    uint64_t diskless_ns; /* since when it is isolated for its disk; 0: it is not */
    uint32_t times;       /* isolations in a row, each soon after it came back */
};

/* What the leader remembers of how long a member stays up (restarts.c). */
struct member_life {
    uint32_t id;    /* of the member; 0: not seen yet */
    uint32_t early; /* times in a row that it went down soon after it had got chains */
    uint64_t incarnation;
    uint64_t served_ns; /* since when it is a full member of a chain; 0: it is not, or was when
                           this leader began */
    uint64_t seen_ns;   /* when it was up last */
    bool up;
    bool serves; /* it is a full member of a chain */
    bool fresh;  /* this leader saw it come up */
    bool waits;  /* it has to stay up for a while before it gets chains */
};

/* The leader's. Arrays are [members_max], by slot. */
struct isolation {
    struct silence *report;
    struct isolation_member *member; /* as of the last check */
    struct isolation_record *record;
    struct disks_member *disk;
    struct member_life *life;
    uint16_t next;    /* slot to isolate next, which gets no more leases; or STATE_NO_SLOT */
    uint16_t back;    /* slot to take back; or STATE_NO_SLOT */
    uint8_t why;      /* enum command_why, of `next` */
    uint64_t changes; /* state.changes when `serves` was last updated */
    uint64_t look_ns; /* the next check */
    uint64_t last_ns; /* the last isolation, or when this node began to lead */
};

/* ---- isolated.c ---- */

/* Members that do not answer this node's workers. */
const struct silence *isolated_own_silence(struct membership *m);
/* The leader notes what a member's heartbeat says about silent members and its disk. */
void isolated_note(struct membership *m, uint16_t slot, uint64_t incarnation,
    const struct wire_heartbeat *heartbeat);
/* Allocates the leader's records. */
void isolated_create(struct membership *m, struct arena *arena);
/* Call when this node becomes leader. */
void isolated_begin(struct membership *m);
/* Proposes to isolate a member or to take one back, if one must be. True if it did. */
bool isolated_propose(struct membership *m);
/* Appends " unheard_by=1,3" if members do not hear the one with that id. */
void isolated_tell_by(const struct membership *m, struct text *text, uint32_t id);

/* Appends why the member is isolated and until when, as far as this node knows. */
void isolated_tell_why(const struct membership *m, struct text *text, uint16_t slot);

/* ---- disks.c ---- */

/* Time that this node's slowest disk takes for a sync, or has been waiting for one, in ms. */
uint32_t disks_own_ms(const struct membership *m);
/* The leader compares the members' disks. True if one is slow. */
bool disks_update(struct membership *m);
/* True if the member's disk is slow. */
bool disks_is_slow(const struct membership *m, uint16_t slot);
/* True if it is slow and chains wait for it, as with durability `disk`. */
bool disks_delays_chains(const struct membership *m, uint16_t slot);
/* Slot of the next member to isolate for its disk; STATE_NO_SLOT: none, or none that can be spared.
 * `chosen`: the result of the last call. */
uint16_t disks_next_isolated(struct membership *m, uint16_t chosen);
/* True if all chains of that member keep min_members healthy members without it. STATE_NO_SLOT: if
 * all chains have them now. Visits every chain. */
bool chains_go_on_without(const struct membership *m, uint16_t slot);
/* Number of other members that can hold chains: up, not isolated, drained or stopping, and without
 * a disk that delays chains. */
unsigned members_usable_without(const struct membership *m, uint16_t slot);
/* True if this leader's own disk is so slow that another member has to lead. */
bool disks_own_is_slow(const struct membership *m);

/* ---- restarts.c ---- */

/* Notes members that went down or came back; call before planning chains. Returns the slot of a
 * member that has to wait for chains, or STATE_NO_SLOT. */
uint16_t restarts_update(struct membership *m);
/* True if the member is needed and must not wait for chains. `go_on`: chains_go_on_without(m,
 * STATE_NO_SLOT). */
bool restarts_is_needed(const struct membership *m, uint16_t slot, bool go_on);

#endif
