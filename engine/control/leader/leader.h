/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader's decisions about members, voters, chains and memory, and what members report for
 * them.
 */
#ifndef LEADER_LEADER_H
#define LEADER_LEADER_H

#include "engine/cluster/batch.h"
#include "engine/control/internal.h"
#include "engine/control/leader/safe_stop.h"
#include "engine/services/service.h"
#include "engine/shared/transfer.h"

/* ---- leader.c ---- */

/* Call when this node becomes leader. */
void leader_begin(struct membership *m);
/* Call when this node stops being leader. */
void leader_end(struct membership *m);
/* Decides what to do about members and chains, and proposes at most one command. Returns when to
 * call it again. */
uint64_t leader_step(struct membership *m);
/* Handles the heartbeat of a member: grants it a lease if it may have one. */
void leader_heartbeat(struct membership *m, uint32_t id, uint64_t incarnation,
    const struct wire_heartbeat *heartbeat);

/* ---- timers.c ---- */

/* Call on every member after a command or a snapshot. */
void timers_follow_state(struct membership *m, bool buckets_have_changed);
/* When the last of the members that are down or isolated became so; 0: there is none. */
uint64_t timers_last_departure_ns(const struct membership *m);

/* ---- chain_reports.c ---- */

/* Call when this node becomes leader. */
void chain_reports_begin(struct membership *m);
/* Notes what a member reported of a chain, for example that a joiner has caught up. */
void leader_note_fact(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* What was reported in the chain's present epoch. */
struct chain_report *chain_report_of(const struct membership *m, uint32_t place);
/* Proposes the steps that follow from those reports. True if it did. */
bool chain_reports_propose(struct membership *m);

/* ---- leader_chains.c ---- */

/* Proposes the next steps of chains. True if there were any, or if the plan needs another slice. */
bool leader_plan_chains(struct membership *m);
/* True if the chain takes no planned step: it waits for a log, for its division (D5), for a
 * replica that differs to leave, or for a lagging or former member. */
bool leader_holds_chain(const struct membership *m, uint32_t place);
/* True if no chain needs a step. */
bool leader_plan_is_done(const struct membership *m);

/* ---- target.c ---- */

/* A hash of the members, classes and limits. If it changes, a round begins again. */
uint64_t target_premises(const struct membership *m);
/* All that the plan concludes from how full the partitions are, as one number. It changes as
 * clients write, without any command, and the plan is then made anew. */
uint8_t target_memory_verdicts(const struct membership *m);
/* Begins a round. Fills in m->plan.chain and m->plan.load from the cluster state. */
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

#define TARGET_LATER UINT64_MAX
/*
 * The chains as they would be with these members, by slot, into target[partitions]. Leaves the
 * chains as they are in m->plan.chain, and in m->capacity what these members can hold. Returns what
 * m->plan.target_members is of such a target; 0: a member that is up has not reported its memory.
 * TARGET_LATER: the leader's next steps compute it, so ask again with the same arrays.
 */
uint64_t leader_target_of(struct membership *m, const struct state_member *members,
    struct plan_chain *target, struct plan_report *report);

/* ---- steps.c ---- */

/* The steps for one command. */
struct steps {
    struct membership *m;
    uint8_t of; /* COMMAND_LOGS or COMMAND_ORDER; 0: COMMAND_STEPS */
    struct command_batch batch;
    struct batch_cursor end;
    unsigned count;
    bool is_full;
    struct transfer_counts *counts; /* steps of the plan: joiners, those of these steps included */
    uint32_t *held;                 /* likewise, by slot: replicas of the class that restarts */
};
/* How many more steps the command takes at most. */
unsigned steps_left(const struct steps *steps);
/* Adds a step. Returns false if the command is full: the step is found again for the next one. */
bool steps_append(struct steps *steps, struct batch_step step);
/* The same, for a step without a value. */
void steps_add(
    struct steps *steps, uint8_t type, uint32_t partition, uint16_t slot, uint8_t worker);
/* Proposes them. False: there are none, or Raft takes none now. */
bool steps_propose(struct steps *steps);

/* True if the chains that are ready should take their steps now. Otherwise the leader steps again
 * when their wait ends. */
bool steps_are_due(struct membership *m, struct gathering *gathering);

/* ---- joiners.c ---- */

/* Blocks to plan for a vnode at that place: its share in class 0, whose loans can be recalled. In
 * other classes, a division leaves each chain a quota of its own. */
uint32_t joiners_blocks_at(const struct membership *m, uint32_t place);
/* Counts the vnode at that place in the worker's load. Returns the worker. */
uint8_t joiners_count_vnode(struct membership *m, uint32_t place, uint16_t slot, uint8_t worker);
/* Fills in m->plan.load from the cluster state. */
void joiners_count_all(struct membership *m);
/* Chooses the member's worker for the vnode at that place, and counts it there. */
uint8_t joiners_pick_worker(struct membership *m, uint32_t place, uint16_t slot);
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
/* Notes the fact SCANNED, or CAUGHT_UP from the head of a paused chain. */
void order_note(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Proposes that paused chains go on. True if it did. */
bool order_propose_end(struct membership *m);
/* Proposes that chains pause whose order is not that of their target. Needs a current plan. */
bool order_propose_pause(struct membership *m);
/* D13: true once a chain that is about to be split has committed all its entries, and takes no
 * more. */
bool order_is_drained(const struct membership *m, uint32_t place);
/* Proposes the pause for that. False: it has begun, or must wait. */
bool order_propose_drain(struct membership *m, uint32_t place);

/* ---- divide.c ---- */

#define RARE_HEARTBEATS 8u /* between two reports of large partitions, and of what a disk kept */

/* Call when this node becomes leader, or has got a whole state. */
void divide_begin(struct membership *m);
/* Call after a command has given a class a partition by division. */
void divide_applied(struct membership *m);
/* Notes the fact DIVIDED or PLACES. */
void divide_note(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Proposes the next phase of the division that is under way. */
bool divide_propose_phase(struct membership *m);
/* Proposes the next division, or else lets a replica move to another worker of its node. */
bool divide_propose_next(struct membership *m);
/* A full member of the parent that has not done its phase; STATE_NO_SLOT: all have. */
uint16_t divide_awaited(const struct membership *m);
/* Why no division begins although the goal is not reached, as one word. */
const char *divide_why(struct membership *m);
/* Why the members cannot have that many partitions in the class, for the operator; NULL: they can.
 * Call it only if capacity_is_known. */
const char *divide_fault(struct membership *m, const struct ring_class *class, uint32_t goal);
/* The partitions of all classes for which each member that is up has memory. */
uint32_t divide_places(struct membership *m);
/* On every member: its report about the division. False: it has none. */
bool divide_own_fact(const struct membership *m, struct wire_fact *fact);
/* On every member: the fact LARGE about one of its vnodes. False: there is none. */
bool divide_large_fact(
    const struct membership *m, const struct shared_report *vnode, struct wire_fact *fact);
/* True if any class divides by size. */
bool divide_is_by_size(const struct state *state);
/* Why the class cannot be divided at all, for the operator; NULL: it can. */
const char *divide_service_fault(const struct membership *m, const struct ring_class *class);
/* Notes the fact LARGE. */
void divide_note_large(struct membership *m, const struct wire_fact *fact);
/* True if class 0 has a large partition, and does not divide by size. Visits every chain. */
bool divide_is_advised(const struct membership *m);
/* True if this node has memory for more partitions than the leader assumes. */
bool divide_has_more_places(const struct membership *m);

/* ---- spread.c ---- */

/* Proposes that a replica leaves a crowded worker, if the plan rests. It joins again on another. */
bool spread_propose(struct membership *m);
/* True if replicas of the class can move between the workers of one node. */
static inline bool spread_is_possible(const struct ring_class *class)
{
    return class->replicas > 2 && class->replicas > class->min_members;
}

/* ---- copy_table.c ---- */

/* Takes the first of these facts of a member, with those that belong to it, and returns how many
 * that were. 0: it is not about a copy. */
size_t copy_table_note(
    struct membership *m, uint32_t id, const struct wire_fact *fact, size_t count);
/* Notes that a heartbeat came from that peer. */
void copy_table_heard(struct membership *m, uint16_t slot, struct peer *peer, uint64_t incarnation);
/* True if the member had time to report what its disk kept of a chain, which tells on which worker
 * it should join. */
bool copy_table_is_reported(struct membership *m, uint32_t partition, uint16_t slot);
#define COPY_NO_WORKER 0xffu
/* The worker of a member that recovered the vnode; `otherwise` if none is known. */
uint8_t copy_table_worker(
    const struct membership *m, uint32_t partition, uint16_t slot, uint8_t otherwise);
/* Forgets what members have reported of a chain. */
void copy_table_forget(struct membership *m, uint32_t partition);
/* True if the member must not join the chain, since its log is ahead (rule 10c). */
bool copy_table_is_ahead(const struct membership *m, uint32_t partition, uint16_t slot);
/* Call when a member comes up. Its joins wait until it has had time to report its copies. */
void copy_table_expect(struct membership *m, uint16_t slot);
/* The newest stale copy that the present survey has found of a chain that waits, or NULL. */
const struct copy_record *copy_table_newest_stale(const struct membership *m, uint32_t place);
/* What a holder that does not serve the chain, or a dropped member, has reported of its log. */
struct holder_report copy_table_report(
    const struct membership *m, uint32_t partition, uint16_t slot);
/* The slot of a member whose log needs the step AHEAD, or STATE_NO_SLOT. */
uint16_t copy_table_newly_ahead(const struct membership *m, uint32_t partition);

/* ---- holders.c ---- */

/* On every member: notes since when chains await a former member. */
void holders_follow_state(struct membership *m);
/* Proposes the steps that follow from the reports of holders and stale copies. False: none. */
bool holders_propose(struct membership *m);
/* True while the plan must leave the chain alone, since a former member is to join it first. */
bool holders_go_first(const struct membership *m, uint32_t place);
/* The worker on which a former member can join now, or COPY_NO_WORKER. */
uint8_t holders_worker(const struct membership *m, uint32_t place, uint16_t slot);
/* True for a former member that cannot join, since the worker with its copy lacks memory. */
bool holders_lack_memory(const struct membership *m, uint32_t place, uint16_t slot);

/* ---- copies.c ---- */

/*
 * The member that is absent, if a change would leave partitions with one copy meanwhile; else NULL.
 * The change drains the member in `slot`. With STATE_NO_SLOT, it commits what is staged.
 */
const struct state_member *copies_endangered(const struct membership *m, uint16_t slot);
/* The fewest full members that the plan may leave in a chain of that class now. */
uint8_t copies_minimum(const struct membership *m, const struct ring_class *class);
/* True if the drain of this member cannot end because of that. */
bool copies_hold(const struct membership *m, uint16_t slot);
/* True if that drained member has to stay in the chain, which would otherwise have min_members only
 * by counting a member that has been chosen for isolation. */
bool copies_await_isolation(const struct membership *m, uint32_t place, uint16_t slot);
/* Call after each command. `forced`: by an operator, who accepts one copy for all present drains.
 */
void copies_applied(struct membership *m, bool forced);

/* ---- survivors.c ---- */

/* peer_answered_since for a member of the cluster state. */
bool survivor_answered_since(
    struct membership *m, const struct state_member *member, uint64_t at_ns);
/* True if every chain that loses some of these members keeps one that has answered since, or has
 * none left. Else asks them; call again in the next step. */
bool survivors_answered(
    struct membership *m, enum departure why, const uint16_t *slot, unsigned count);
/* Proposes that these members go down, once survivors_answered is true for them. Their leases must
 * have ended. */
bool survivors_propose_down(struct membership *m, const uint16_t *slot, unsigned count);

/* ---- leave.c ---- */

/* Heartbeats without progress, after which a member stops all the same, or gives its attempt up. */
#define LEAVE_HEARTBEATS 40u

/* True if this node will stop, whatever the leader says. */
bool leave_is_final(const struct membership *m);
/* True if this node is about to stop and has to leave its chains first. */
bool leave_is_wanted(const struct membership *m);
/* Tells the host when this node has left its chains, or cannot. */
void leave_step(struct membership *m);
/* True if this node stops, and each of its chains has another full member that has answered since.
 * Else asks them. Expendable chains do not count (H2). */
bool leave_is_covered(struct membership *m);
/* The leader notes that a member is about to stop. */
void leave_note(struct membership *m, uint32_t id);
/* The leader drops that note. */
void leave_forget(struct membership *m, uint16_t slot);
/* True if the member in that slot is about to stop. */
bool leave_is_noted(const struct membership *m, uint16_t slot);
/* True if members[slot] may get replicas, and is not about to stop. */
static inline bool member_is_usable(
    const struct membership *m, const struct state_member *members, uint16_t slot)
{
    return state_is_usable(&members[slot]) && !leave_is_noted(m, slot) &&
           !slot_set_has(&m->unreached.held, slot);
}
/* Proposes the steps that take stopping members out of their chains. True if it did. */
bool leave_propose(struct membership *m);
/* True if a stopping member is still in a chain that it can leave. */
bool leave_is_under_way(const struct membership *m);

/* ---- safe_stop.c, try_leave.c ---- */

/* The leader judges for each member, by slot, whether it could stop now (H2). */
void safe_stop_judge(struct membership *m, struct stop_verdict verdict[TORC_NODES_MAX]);
/* Runs this node's attempt to stop safely, and as the leader watches those of the others. */
void try_leave_step(struct membership *m);
/* Takes a member's question whether it may stop, or the leader's answer. */
void try_leave_note(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Ends this node's attempt. STOP_SAFE makes the stop final. */
void try_leave_end(struct membership *m, enum stop_answer answer);

/* ---- racks.c ---- */

struct rack_votes {
    uint32_t voters, witnesses;
    uint16_t rack[RAFT_VOTERS_MAX]; /* of each */
};
void racks_count(const struct membership *m, struct rack_votes *votes);
uint32_t racks_votes_in(const struct rack_votes *votes, uint16_t rack);
/* The rack whose loss would leave no majority; 0: there is none. */
uint16_t racks_crowded(const struct rack_votes *votes);
/* True if one more vote would make it such a rack, among so many voters. */
bool racks_would_crowd(const struct rack_votes *votes, uint16_t rack, uint32_t voters);
void racks_remove_vote(struct rack_votes *votes, uint16_t rack);
/* Names the crowded rack in the status, if members are in several racks. */
void racks_tell(const struct membership *m, struct text *text);

/* ---- voters.c ---- */

/* The slot of the member with this id in Raft, or STATE_NO_SLOT. */
uint16_t voters_slot_of(const struct membership *m, uint32_t raft_id);
/* How many of so many members, at least one, vote: 1, 3, 5 or 7. `wanted` is the configuration's
 * number; 0: up to 5. */
uint16_t voters_among(uint16_t wanted, uint16_t members);
/* Proposes one change of Raft's voters and learners, if one is due. */
void voters_propose(struct membership *m);
/* True if the member of Raft answered this leader within `suspect_ns`. */
bool voters_is_heard(const struct membership *m, const struct raft_member_info *info);
/* True if the member in that slot votes or leads. */
bool voters_has(const struct membership *m, uint16_t slot);

/* ---- buckets.c ---- */

/* The removed bucket whose keys are cleared next; 0: none. */
uint16_t buckets_first_removed(const struct membership *m);
/* Notes that a head has cleared the keys of a removed bucket. */
void buckets_note_cleared(struct membership *m, uint16_t slot, const struct wire_fact *fact);
/* Proposes to forget a bucket that all heads have cleared. True if it did. */
bool buckets_propose_forget(struct membership *m);

/* ---- capacity.c ---- */

/* Memory of this node's workers, and how much of it is in use. With many chains, one count
 * serves for ring_cost_ns. */
struct member_memory capacity_own(struct membership *m);
/* Memory that the member reported under its current incarnation; false: nothing yet. */
bool capacity_of_member(struct membership *m, uint16_t slot, struct member_memory *memory);
/* Fills in m->capacity for these members, by slot. False: one that is up has not reported yet. */
bool capacity_compute(struct membership *m, const struct state_member *members);
/* The same for the members of the cluster state, unless nothing has changed. */
bool capacity_update(struct membership *m);
enum capacity_purpose { CAPACITY_TARGET, CAPACITY_STEPS };
/* Maximum number of vnodes of a class at the member, in the plan's target or while steps are under
 * way. */
uint32_t capacity_vnodes(struct membership *m, uint16_t slot, const struct ring_class *class,
    enum capacity_purpose what);
/* Sets that as the capacity of each member in m->plan.member. */
void capacity_tell_plan(
    struct membership *m, const struct ring_class *class, enum capacity_purpose what);
/* True if every member that is up has reported its memory. A new leader waits for that. */
bool capacity_is_known(struct membership *m);
/* Why another class does not fit, even with the lowest quota of class 0, and what to do, for the
 * operator; NULL: it fits. The text is valid until the next call. Only while capacity_is_known. */
const char *capacity_class_fault(struct membership *m, const struct ring_class *class);
/* Such a text for nodes that lack slots for the class. */
const char *capacity_slots_fault(struct membership *m, const struct ring_class *class);
/* Returns how an operator restarts all nodes without losing data, as part of a sentence. */
const char *capacity_restart_advice(const struct membership *m);
/* True if all fits while one of the classes is `other`, which has its number. */
bool capacity_takes_change(struct membership *m, const struct ring_class *other);
/* Proposes that each vnode of the class may hold so many blocks. */
bool capacity_propose(struct membership *m, uint16_t class, uint32_t blocks);
/* Blocks that the worker has beyond what the vnodes in m->plan.load may hold; negative: too few. */
int64_t capacity_left_of_worker(struct membership *m, uint16_t slot, uint8_t worker);
/* True if all replicas fit without that member after lowering the quota as far as possible, or if
 * that is not known. */
bool capacity_suffices_without(struct membership *m, uint16_t slot);
/* Returns the slot of the member with the least memory, if the larger members alone would allow a
 * much higher quota, which is `without`. Else STATE_NO_SLOT. Call it after capacity_update. */
uint16_t capacity_small_member(const struct membership *m, uint32_t *without);
/* True if each member that is up has reported its memory since. If not, asks them; call again
 * later. */
bool capacity_all_reported_since(struct membership *m, uint64_t at_ns);
/* Proposes another quota if one is due. True if it did. */
bool capacity_propose_quota(struct membership *m);
/* True if the quota is to be lowered, at once or when the wait for a member ends. Call it after
 * capacity_update. */
bool capacity_quota_will_fall(const struct membership *m);

static inline struct worker_load *worker_load(
    const struct membership *m, uint16_t slot, uint16_t worker)
{
    return &m->plan.load[(size_t)slot * TORC_WORKERS_MAX + worker];
}

/* ---- quotas.c ---- */

/* True if chains of class 0 may borrow memory from each other. */
bool quotas_follow_use(const struct membership *m);
/* Allocates the leader's records. */
void quotas_create(struct membership *m, struct arena *arena, uint32_t places);
/* Call when this node becomes leader. */
void quotas_begin(struct membership *m);
/* Notes a fact USAGE of the member with that id. */
void quotas_note(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Estimates the use of both halves of a division in class 0, until their heads report it. */
void quotas_note_child(struct membership *m, uint32_t child);
/* Proposes other quotas for some chains if that is due. True if it did. */
bool quotas_propose(struct membership *m);
/* True if every head has confirmed that its chain cannot use more than its quota. */
bool quotas_are_settled(struct membership *m);
/* Blocks that a chain of class 0 uses on average; 0 while all have the quota of the class. */
uint32_t quotas_mean_use(struct membership *m);
/* True if the equal share is too high, and cannot fall. It may be so for the members' memory as a
 * whole, or for one worker that has more vnodes than the others of its node. */
bool quotas_are_tight(const struct membership *m);
/* Call before joins are planned. Adds steps that drop joiners whose data no longer fits. */
void quotas_begin_plan(struct steps *steps);
/* Asks for another plan soon, since the use changes without any change of the state. */
void quotas_plan_again_later(struct membership *m);
/* Blocks that a replica of the chain takes at least. */
uint32_t quotas_blocks_of(const struct membership *m, uint32_t place);
/* Blocks that the data leaves on the member's emptiest worker; UINT32_MAX while equal shares
 * decide. */
uint32_t quotas_room(const struct membership *m, uint16_t slot);
/* True if no worker of the member has memory for the chain's data, whatever others lend. */
bool quotas_lack_memory(const struct membership *m, uint32_t place, uint16_t slot);
/* The opposite. If it returns false, the leader plans again later. */
bool quotas_admit_join(struct membership *m, uint32_t place, uint16_t slot);
/* Returns the worker for a join that was admitted: `preferred`, unless its memory is short. */
uint8_t quotas_place_join(struct membership *m, uint32_t place, uint16_t slot, uint8_t preferred);
/* Call before joins that are decided outside a round of planning. */
void quotas_look_again(struct membership *m);
/* As quotas_lack_memory, for a joiner that has no choice of worker. */
bool quotas_lack_memory_on(const struct membership *m, uint32_t place, struct ring_replica joiner);
/* Counts the chain's data as used on the worker of a joiner that the leader has just chosen. */
void quotas_count_join(struct membership *m, uint32_t place, struct ring_replica joiner);
/* True if a chain has borrowed memory, so that equal shares do not tell what workers have left. */
bool quotas_have_borrower(struct membership *m);
/* Call once after that. True if the data on each worker leaves `blocks` for each vnode of a class
 * beside class 0 (Q3). */
bool quotas_admit_raise(struct membership *m, const struct ring_class *class, uint32_t blocks);
/* The same for a class that is about to be created. */
bool quotas_admit_class(const struct membership *m, const struct ring_class *class);
/* Appends lines of the status. Call it after capacity_update. */
void quotas_tell(struct membership *m, struct text *text);

/* ---- quotas_member.c ---- */

/* Reports to the leader what this node's heads use, if that is due. NULL: this node leads. */
void quotas_report(struct membership *m, const struct peer *leader);
/* ---- members_max.c ---- */

/* Returns the limit of members for a new cluster. */
uint16_t members_max_first(const struct membership *m);
/* Proposes a higher limit if all members have memory for it. True if it did. */
bool members_max_propose(struct membership *m);
/* Writes what the operator of a full cluster can do. False: ask again later. */
bool members_max_advise(struct membership *m, char *words, size_t bytes);

/* ---- revisions.c ---- */

struct revision_verdict {
    const struct ring_class *class;      /* the first one of the service */
    const struct state_member *obstacle; /* to a newer revision; NULL: none */
    bool is_unknown;                     /* it is down or silent; else it lacks that revision */
    uint16_t in_force, newest;           /* the newest that any member has */
    uint16_t ready;                      /* the revision to propose; 0: none */
};

struct service_range revisions_own(const struct membership *m, const char *name);
/* True if the peer has the service, and acts as the same revision as this node. */
bool revisions_agree(const struct membership *m, const struct peer *peer, const char *name);
/* True if the member runs, but would act as another revision of the first class's service than
 * those that are up. */
bool revisions_exclude(struct membership *m, uint16_t slot);
/* Of a service that is ready for a newer revision, or else of one with an obstacle; or all 0. */
struct revision_verdict revisions_verdict(struct membership *m);
void revisions_tell(struct membership *m, struct text *text);

/* ---- sessions.c ---- */

/* True if the limit of sessions must fall before a member with memory for so many may be up. */
bool sessions_are_too_many(const struct membership *m, uint16_t sessions);
/* Proposes that lower limit. True if it did. */
bool sessions_lower(struct membership *m, uint16_t sessions);
/* Proposes a higher limit if all members have memory for it. True if it did. */
bool sessions_propose(struct membership *m);

/* ---- services.c ---- */

/* True if every member that is up has reported its services; else ask again later. */
bool services_are_known(struct membership *m, const char *name);
/* Why no bucket can be made with that service, and what to do, for the operator; NULL: it can. The
 * text is valid until the next call. Only while services_are_known. */
const char *services_fault(struct membership *m, const char *name);
/* True if the member has the service of the class, or has not reported yet. */
bool services_suffice(struct membership *m, uint16_t slot, const struct ring_class *class);
/* Name of a service that the member lacks, so that it gets no partitions of some bucket; NULL: it
 * lacks none. */
const char *services_lacked(struct membership *m, uint16_t slot);

/* ---- settings.c ---- */

/* True if a class is in a stage, and this node has prepared for the next one. */
bool settings_are_prepared(const struct membership *m);
void settings_note_prepared(struct membership *m, uint32_t id, uint64_t epoch);
/* A full member of the class that has not reported this; NULL: all have. */
const struct state_member *settings_awaited(
    const struct membership *m, const struct ring_class *class);
/* Proposes the next step of a change, if one is due. */
bool settings_propose(struct membership *m);
/* What stands against a change, for the operator; NULL: nothing. Needs capacity_is_known. */
const char *settings_fault(
    struct membership *m, const struct ring_class *class, const struct command_settings *command);

/* ---- classes.c ---- */

enum class_answer {
    CLASS_EXISTS,
    CLASS_PENDING, /* not yet: call again after the next step, on the node that leads then */
    CLASS_REFUSED, /* *why has the reason, for the operator */
};
/*
 * The leader finds or proposes a class with the replicas, hash, durability, on_loss and min_members
 * of `wanted`, and with the service of that name. A new class also gets the partitions and
 * kv_blocks of `wanted`. With CLASS_EXISTS, *number is the class.
 */
enum class_answer class_choose(struct membership *m, const struct ring_class *wanted,
    const char *service, uint16_t *number, const char **why);
/* True if the class of that number has these settings and that service. */
bool class_is_such(const struct membership *m, uint16_t number, const struct ring_class *wanted,
    const char *service);
/* Checks that the workers have memory for a class that is about to get its first bucket. */
enum class_answer class_check_room(struct membership *m, uint16_t number, const char **why);
/* The leader lets all partitions of a class other than 0 hold so many bytes together. */
enum class_answer class_resize(
    struct membership *m, uint16_t number, uint64_t bytes, const char **why);

/* ---- retire.c ---- */

/* Call when an operator asks to create or remove a bucket in the class. */
void retire_note_use(struct membership *m, uint16_t class);
/* Proposes to retire a class without buckets. True if it did. */
bool retire_propose(struct membership *m);
/* True if a class has just lost its last bucket, so that its room is about to become free. */
bool retire_is_near(const struct membership *m);
/* True if the ring has room for a further class with so many partitions. */
bool retire_may_append(struct membership *m, uint32_t partitions);
/* True if the class began with so many partitions, and the ring is too full to pass it over because
 * it was split since. */
bool retire_keeps_splits(struct membership *m, const struct ring_class *class, uint32_t partitions);
/* Returns the retired class that `wanted` is to replace; NULL: it needs a new number. Only if the
 * ring is short of room may the result have another number of partitions. */
const struct ring_class *retire_choose(
    struct membership *m, const struct ring_class *wanted, const char *service);

/* ---- reached.c ---- */

/* Notes answers to Raft's rounds, and asks the members whose answer is overdue. */
void reached_step(struct membership *m);
/* True if the peer has answered this leader within a lease. */
bool reached_peer(const struct membership *m, const struct peer *peer);
/* For a member that is up: true if its incarnation has done so, and is still heard. */
bool reached_member(struct membership *m, const struct state_member *member);
/* R11: true if a member that a forced recovery has given up still counts as up. */
bool lost_member_is_up(const struct state *state);

/* ---- lagging.c ---- */

/* Proposes to leave an accused member behind, or to let one return. True if it did. */
bool lagging_propose(struct membership *m);
/* Proposes LAG for the member if rules F4 and F5 allow that, whether or not it is accused. */
bool lagging_leave_behind(struct membership *m, uint16_t slot, enum wire_lag_why why);
/* True if the chain keeps its lagging member, which the plan then counts as a full one. */
bool lagging_holds_chain(const struct membership *m, uint32_t place);
/* True if a former member lags, and so must not displace a joiner that keeps up again. */
bool lagging_yields_to_joiner(const struct membership *m, uint32_t place, uint16_t slot);
/* Visits all chains if the state has changed since the last call for this member. */
const struct lag_standing *lagging_standing(struct membership *m, uint16_t slot);
/* True if the member has lagged for so long that others should get its replicas, and they can. */
bool lagging_is_replaced(const struct membership *m, uint16_t slot);

/* ---- stuck.c ---- */

/* True if the member's disk hangs, and stops a chain that could go on without it. */
bool stuck_disk(struct membership *m, uint16_t slot);
/* True if a silence that the member reports has lasted for half a lease, and one of its ends is
 * stuck. Call it after stuck_update. */
bool stuck_has_link(const struct membership *m, uint16_t slot, const struct wire_silent *silent);
/* Updates m->isolation.stuck. True if the view has to be made again. */
bool stuck_update(struct membership *m);

/* ---- max_lag.c ---- */

/* The highest setting that the members' leases allow. */
uint32_t max_lag_limit_us(const struct membership *m);
/* The command for a setting (enum wire_max_lag). It is sound only if the setting is. */
struct command_max_lag max_lag_command(const struct membership *m, uint32_t setting);
/* Appends a setting as operators write it. */
void max_lag_add_setting(struct text *text, uint32_t setting);
/* Proposes the configured setting, or another value in force. True if it did. */
bool max_lag_propose(struct membership *m);

/* ---- view.c ---- */

/* Allocates m->isolation. */
void view_create(struct membership *m, struct arena *arena);
/* Call when this node becomes leader. */
void view_begin(struct membership *m);
/* Chooses again who leads and who serves, if the state has changed or the next look is due. */
void view_update(struct membership *m);

/* ---- handover.c ---- */

/* Call when this node becomes leader, and when it stops being one. */
void handover_begin(struct membership *m);
void handover_end(struct membership *m);
/* Raft takes no command during a transfer, whose target may be the very member that has failed. */
void handover_cancel(struct membership *m);
/* True if an operator waits for this leader to go: it is stopping, or drained and empty. */
bool handover_is_ordered(const struct membership *m);
/* Call after each choice. */
void handover_note_choice(struct membership *m);
/* True if another voter is chosen to lead, or this leader has yet to choose for the newest state.
 */
bool handover_is_pending(const struct membership *m);
/* Hands over to it, if the time has come. */
void handover_step(struct membership *m);

/* ---- isolated.c ---- */

/* Counts that it has happened again. The count begins anew if the last time ended more than
 * forget_ns ago. */
void back_off_count(const struct membership *m, struct back_off *back_off, uint64_t forget_ns);
/* The same for what is forgotten after some minutes. */
void back_off_relapse(const struct membership *m, struct back_off *back_off);
/* By how much the next wait is longer than the first: 1 to 32. */
unsigned back_off_factor(const struct back_off *back_off);
/* Call after each choice. `is_look`: it is one of the ISOLATION_LOOKS within data_away. */
void isolated_note_choice(struct membership *m, bool is_look);
/* True if the member is about to be isolated, and so gets no more leases; and if any member is. */
bool isolated_is_due(const struct membership *m, uint16_t slot);
bool isolated_is_under_way(const struct membership *m);
/* True if the member must not join the chain now, since data may not pass (G4). */
bool isolated_bars_join(const struct membership *m, uint32_t place, uint16_t slot);
/* Adds a DROP for each joiner that gets no data from its isolated source. Another may get them. */
void isolated_drop_joiners(struct steps *steps);
/* Proposes to isolate a member or to take one back, if one must be. True if it did. */
bool isolated_propose(struct membership *m);
/* True if its disk delays chains, and the member stays in them since they need it. */
bool isolated_needs_slow_disk(const struct membership *m, uint16_t slot);
/* Appends " unheard_by=1,3" if members do not hear the one with that id. */
void isolated_tell_by(const struct membership *m, struct text *text, uint32_t id);

/* Appends why the member is isolated and until when, as far as this node knows. */
void isolated_tell_why(const struct membership *m, struct text *text, uint16_t slot);

/* ---- restarts.c ---- */

/* Notes members that went down or came back. Call after each change of the state. */
void restarts_update(struct membership *m);
/* The isolated member is being taken back. */
void restarts_note_return(struct membership *m, uint16_t slot);
/* True if the member is up after an early crash, and is neither isolated nor in a chain yet. */
bool restarts_must_wait(const struct membership *m, uint16_t slot);

/* ---- digests.c ---- */

/* Allocates the leader's records. */
void digests_create(struct membership *m, struct arena *arena, uint32_t places);
/* Call when this node becomes leader. */
void digests_begin(struct membership *m);
/* Begins, continues and ends comparisons of replicas. Returns when to call it again. */
uint64_t digests_step(struct membership *m);
/* Handles an operator's request to compare now, and answers it. */
void digests_request(
    struct membership *m, const struct operator_request *to, const struct wire_admin *admin);
/* Notes the answer of the member with that id. */
void digests_note(struct membership *m, uint32_t id, const struct wire_digest *answer);
/* Notes that a full member reported its replica as differing. True if the chain can spare it. */
bool digests_may_leave(struct membership *m, uint32_t place, uint16_t slot);
/* True if the plan must not change the chain now: a member is being told that it differs. */
bool digests_hold(const struct membership *m, uint32_t place);
/* Ends the comparisons of a class that is about to be retired, and drops their findings. */
void digests_forget_class(struct membership *m, const struct ring_class *class);
/* Call when a new chain has got that place, and later ones have moved. */
void digests_insert_place(struct membership *m, uint32_t place);
/* True if the chain's last comparison has left a replica that differs. */
static inline bool digests_are_open(const struct membership *m, uint32_t place)
{
    const uint8_t outcome = m->digests.chain[place].outcome;
    return outcome == DIGEST_UNDECIDED || outcome == DIGEST_NEEDED || digests_hold(m, place);
}

/* Has the chain compared soon. False if it has one replica, so that there is nothing to compare. */
bool digests_make_due(struct membership *m, uint32_t place);
/* Goes on with a comparison that a former leader began, if its workers are free. */
void digests_inherit(struct membership *m, const struct wire_digest *running);
/* While this node does not lead, passes its unfinished comparisons to the leader. */
void digests_hand_over(struct membership *m);

/* ---- disputes.c ---- */

/* Drops all findings but those that still wait for an operator's choice. */
void disputes_keep(struct membership *m);
/* While this node does not lead, reports those findings to the leader. */
void disputes_step(struct membership *m);
void disputes_receive(
    struct membership *m, const struct peer *from, const struct wire_digest *frame);

/* ---- digests_member.c ---- */

/* Handles a DIGEST frame. `from` is NULL if this node leads and asks itself. */
void digests_receive(
    struct membership *m, const struct peer *from, const struct wire_digest *digest);

/* ---- transfers.c ---- */

/* The limits in force: an operator's, or the defaults. */
struct transfer_limits {
    uint32_t count, per_node; /* with `auto`, per_node is that of the node with the most workers */
    uint64_t bandwidth;       /* bytes a second of each node; WIRE_TRANSFERS_DEFAULT: any number */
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
    uint32_t most_workers; /* of any member; each queued transfer needs it for the limits */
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

/* Tells the plan which members have reached their limit, so that it chooses joins between others.
 * Call before plan_next_begin. */
void transfers_tell_plan(struct membership *m, const struct transfer_counts *counts);

/* The leader: true if no chain changes, and its plan has no step that it can take, nor one that
 * waits for a lower quota. */
bool transfers_rest(const struct membership *m, const struct transfer_counts *counts);

/* The member that `target` would copy from: the last other one that is up, or STATE_NO_SLOT. */
uint16_t transfers_source(const struct state *state, uint32_t place, uint16_t target);

/* What one of its two nodes knows of a transfer that runs; as in struct shared_transfer. */
struct transfer_side {
    bool is_target;
    enum transfer_why why;
    enum transfer_writers writers;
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

/* ---- pace.c ---- */

/* Bytes of keys and values that each vnode of a member holds on average, by its last report. */
uint64_t pace_vnode_bytes(struct membership *m, uint16_t slot);
/* Call after each change of chains, with what was known of them before. */
void pace_update(struct membership *m);
/* Notes that a joiner has caught up with a chain whose head is that member. */
void pace_note_joined(struct membership *m, uint16_t head, uint32_t joins);
/* True if enough was copied under this leader to know how fast nodes copy. */
bool pace_is_measured(const struct membership *m);
/* Bytes a second that a node copies: as measured, or else a guess. */
uint64_t pace_bytes_s(const struct membership *m);
/* Call when the plan has no transfer left. */
void pace_note_rest(struct membership *m);
/* Time in ms in which a node copies so many bytes. */
uint64_t pace_ms(const struct membership *m, uint64_t bytes);

/* ---- clock_vote.c ---- */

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
