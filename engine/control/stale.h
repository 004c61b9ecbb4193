/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How the leader learns of stale copies, so that a lost chain can continue from the newest one
 * (docs/internals/stale-copies.md).
 *
 * While any chain waits, each member lists its copies of such chains with every heartbeat. A page
 * of that list covers a range of partitions, so it also says of which ones the member has no copy.
 * The leader keeps the newest copy of each chain, and how far each member's pages reach without a
 * gap. Both sides begin again when other chains wait, or other members are up.
 *
 * Context: control's thread.
 */
#ifndef CONTROL_STALE_H
#define CONTROL_STALE_H

#include "engine/cluster/continuation.h"
#include "engine/cluster/slot_set.h"
#include "engine/shared/shared.h"
#include "engine/wire/control.h"

struct membership;
struct copy_record;

struct stale_survey {
    uint64_t changes; /* state.changes for which `subject` was computed */
    uint64_t
        subject;    /* a hash of the chains that wait and the members that are up; 0: none waits */
    uint64_t epoch; /* at which the subject began. Pages of older rings do not count */
    uint32_t next_page; /* the partition with which this member's list goes on */
    uint32_t next_held; /* the place with which its reports as a former member go on */
    /* A number for the ring and the leader when that list last began, and for the last whole one.
     */
    uint64_t held_begun, held_listed;
    /* The leader. */
    uint32_t *covered;          /* by slot: the member has listed all partitions below this one */
    struct slot_set has_listed; /* members that have ever listed a copy to this node */
};

/* ---- stale_report.c: each member ---- */

/* Begins a new survey if the cluster state calls for one. False: no chain waits. */
bool stale_survey_follow(struct membership *m);
/* Forgets all pages. */
void stale_survey_begin(struct membership *m);
/* Fills in the next page of this member's list. Returns its number of facts; 0: none is due. */
uint32_t stale_next_page(struct membership *m, struct wire_fact fact[WIRE_FACTS_MAX]);
/* Returns the number of copies for which stale_worker_fact may have a fact. */
uint32_t stale_worker_facts(const struct membership *m);
/* B3: fills in the fact that tells the leader which worker has a copy. False: none is needed. */
bool stale_worker_fact(
    const struct membership *m, const struct shared_copy *shared, struct wire_fact *fact);

/* ---- leader/revive.c ---- */

/* The slot of a member that has yet to report on a chain that waits, or STATE_NO_SLOT. */
uint16_t revive_awaited(struct membership *m, uint32_t place);
/* True if this member is one of those. Only for a chain for which there is one. */
bool revive_awaits(const struct membership *m, uint32_t place, uint16_t slot);
/* The copy from which a reset would continue the chain, as far as this node knows; or NULL. */
const struct copy_record *revive_source(struct membership *m, uint32_t place);
/* True if a takeover continues the chain, or may turn out to. */
bool revive_is_possible(struct membership *m, uint32_t place);
/* N10: when each of the chain's holders that are down will have been so for data_away. */
uint64_t revive_grace_ends_ns(const struct membership *m, uint32_t place);
/* Decides how a chain that nobody serves continues, by all that this leader has heard. */
struct continuation revive_decide(struct membership *m, uint32_t place);

#endif
