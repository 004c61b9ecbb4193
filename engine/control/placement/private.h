/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Between the files of placement/.
 */
#ifndef CONTROL_PLACEMENT_PRIVATE_H
#define CONTROL_PLACEMENT_PRIVATE_H

#include "engine/control/placement/placement.h"

/* ---- chain_reports.c ---- */

/* Call when this node becomes leader. */
void chain_reports_begin(struct membership *m);
/* What was reported in the chain's present epoch. */
struct chain_report *chain_report_of(const struct membership *m, uint32_t place);

/* ---- rounds.c ---- */

/* True if the chain takes no planned step: it waits for a log, for its division (D5), for a
 * replica that differs to leave, or for a lagging or former member. */
bool rounds_hold_chain(const struct membership *m, uint32_t place);

/* ---- target.c ---- */

/* A hash of the members, classes and limits. If it changes, a round begins again. */
uint64_t target_premises(const struct membership *m);
/* All that the plan concludes from how full the partitions are, as one number. It changes as
 * clients write, without any command, and the plan is then made anew. */
uint8_t target_memory_verdicts(const struct membership *m);
/* Begins a round. Fills in m->plan.chain and m->capacity.load from the cluster state. */
void target_begin_round(struct membership *m);
/* True if the chain still is what m->plan.chain says. */
bool target_chain_is_current(const struct membership *m, uint32_t place);
/* Fills in out[slots] for the plan; `first` is class 0 with the quota to plan for. Returns a number
 * that changes when the members do. m->plan.usable changes only with those that may hold replicas,
 * and the classes. */
uint64_t target_look_at_members(struct membership *m, const struct state_member *members,
    const struct ring_class *first, struct plan_member *out);
struct plan_input target_input_of(const struct membership *m, const struct ring_class *class);
/* Takes out of the target of the round's class what the leader would not bring about. Returns false
 * if the budget has ended first. */
bool target_keep_what_stays(struct membership *m, struct plan_chain *target, plan_budget *budget);
/* Begins to compute the chains of all classes as they should be, by m->plan.member and
 * m->plan.chain. */
void target_begin(struct membership *m, const struct state_member *members, uint32_t quota,
    struct plan_chain *target);
/* Returns true once they are complete. */
bool target_continue(struct membership *m, plan_budget *budget);
/* Does one slice of the stage ROUND_PREVIEW. */
void target_continue_preview(struct membership *m);
/* Sets that as the capacity of each member in m->plan.member. */
void target_set_capacities(
    struct membership *m, const struct ring_class *class, enum capacity_purpose what);

/* ---- joiners.c ---- */

/* Fills in m->capacity.load from the cluster state. */
void joiners_count_all(struct membership *m);
/* Up to how many joiners members return to chains of which they have kept a copy, beyond the
 * default limits on transfers. */
uint32_t joiners_returns_max(const struct membership *m);
bool joiners_has_copy(const struct membership *m, uint32_t place, uint16_t slot);
/* Adds a JOIN of the member that the plan has chosen, unless it has to wait. */
void joiners_add(struct steps *steps, uint32_t place, uint16_t slot);
/* Adds the RESTART of an empty chain, with the planned member or else with one that has memory.
 * `planned` is STATE_NO_SLOT if the plan has found none. */
void joiners_add_first(struct steps *steps, uint32_t place, uint16_t planned);

/* ---- order.c ---- */

/* Call when this node becomes leader. */
void order_begin(struct membership *m);
/* Call when a split has ended, and its child has got that place. */
void order_note_split(struct membership *m, uint32_t child);
/* Proposes that chains pause whose order is not that of their target. Needs a current plan. */
bool order_propose_pause(struct membership *m, struct proposal *out);

/* ---- holders.c ---- */

/* True while the plan must leave the chain alone, since a former member is to join it first. */
bool holders_go_first(const struct membership *m, uint32_t place);
/* The worker on which a former member can join now, or COPY_NO_WORKER. */
uint8_t holders_worker(const struct membership *m, uint32_t place, uint16_t slot);
/* True for a former member that cannot join, since it has reported no sound copy. */
bool holders_lack_report(const struct membership *m, uint32_t place, uint16_t slot);
/* True for a former member that cannot join, since the worker with its copy lacks memory. */
bool holders_lack_memory(const struct membership *m, uint32_t place, uint16_t slot);

/* ---- drains.c ---- */

/* The fewest full members that the plan may leave in a chain of that class now. */
uint8_t drains_minimum(const struct membership *m, const struct ring_class *class);
/* True if that drained member has to stay in the chain, which would otherwise have min_members only
 * by counting a member that has been chosen for isolation. */
bool drains_await_isolation(const struct membership *m, uint32_t place, uint16_t slot);

/* ---- transfers.c ---- */

static inline uint32_t transfers_active(const struct transfer_counts *counts)
{
    return counts->running - counts->sourceless;
}

/* TRANSFER_COUNT or TRANSFER_PER_NODE if a limit keeps one more transfer between these slots from
 * beginning; else TRANSFER_MOVES. */
enum transfer_why transfers_limit_reached(const struct membership *m,
    const struct transfer_counts *counts, uint16_t source, uint16_t target);
/* F18: if the chain lacks copies, and only copies that yield keep its transfer from beginning, this
 * drops as many of them as the limits require, and returns true. The caller then adds the JOIN. */
bool transfers_make_way(struct steps *steps, uint32_t place, uint16_t source, uint16_t target);
/* Tells the plan which members have reached their limit, so that it chooses joins between others.
 * Returns the number of copies that yield, which it has not counted. Call before plan_next_begin.
 */
uint32_t transfers_tell_plan(struct membership *m, const struct transfer_counts *counts);

/* ---- pace.c ---- */

/* Call after each change of chains, with what was known of them before. */
void pace_update(struct membership *m);
/* Notes that a joiner has caught up with a chain whose head is that member. */
void pace_note_joined(struct membership *m, uint16_t head, uint32_t joins);
/* Call when the plan has no transfer left. */
void pace_note_rest(struct membership *m);

/* ---- spare_ends.c ---- */

/* Changes the target of a class so that no such member is a head or a tail, if others can be. */
void unreached_spare_ends(
    const struct membership *m, const struct ring_class *class, struct plan_chain *target);

#endif
