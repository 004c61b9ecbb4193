/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the files of membership/ call of each other. `m` is the node's membership, in control's
 * thread. Functions that only a leader may call are those of files listed under "the leader" in
 * membership.h.
 */
#ifndef MEMBERSHIP_INTERNAL_H
#define MEMBERSHIP_INTERNAL_H

#include "engine/base/text.h"
#include "engine/membership/control_internal.h"
#include "engine/membership/membership.h"

static inline uint64_t membership_now(const struct membership *m)
{
    return m->control->now_ns;
}

static inline uint32_t own_id(const struct membership *m)
{
    return m->control->config.self;
}

/* This node's slot in the cluster state, or STATE_NO_SLOT. */
static inline uint16_t own_slot(const struct membership *m)
{
    return state_slot(&m->state, own_id(m));
}

/* ---- presence.c ---- */

/* The peer with that member id; NULL: none. */
struct peer *peer_find(struct membership *m, uint32_t id);
/* The peer that Raft knows under that id; NULL: none. */
struct peer *peer_find_by_raft(struct membership *m, uint32_t raft_id);
/* Adds a peer, or returns the one with that id. NULL: the table is full. */
struct peer *peer_add(
    struct membership *m, uint32_t id, struct torc_addr address, const char *name);
/* Makes the list of peers agree with the members of the cluster state. */
void peers_update(struct membership *m);
/* A PRESENT: a question, or the answer to one of ours. */
void presence_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* True if the peer answered, under its current incarnation, a question sent after `at_ns`. If not,
 * asks it now; call again later. */
bool peer_answered_since(struct membership *m, struct peer *peer, uint64_t at_ns);
/* Answers a PRESENT with the reason why its sender is refused. `epoch`: the one in which it was
 * removed, if it was. */
void presence_refuse(struct membership *m, const struct wire_view *view, struct torc_addr from,
    enum peer_fault why, uint64_t epoch);
/* The node that we asked speaks another protocol version. */
void presence_refused(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* Sends the questions that are due. Returns when the next one is. */
uint64_t presence_step(struct membership *m);
/* Begins Raft if this node may: it is a configured voter, and knows enough of the others. */
void cluster_form(struct membership *m);

/* ---- non_members.c ---- */

/* Handles a PRESENT from a node that is not a member. */
void non_member_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* Handles a PRESENT whose sender claims the id of a member that is proven to be another node. */
void non_member_impostor(struct membership *m, const struct wire_view *view, struct torc_addr from,
    enum peer_fault trouble);
/* Notes a node that speaks another protocol version. */
void non_member_other_version(
    struct membership *m, const struct wire_packet *header, struct torc_addr from);
/* True if the node was heard recently and is still not a member. */
bool non_member_is_present(const struct membership *m, const struct non_member *stranger);
/* Notes why a peer refuses this node; PEER_FINE: it does not. */
void refusal_note(struct membership *m, const struct peer *peer, enum peer_fault why);
/* The newest refusal, while no peer accepts this node; NULL: none. */
const struct refusal *refusal_current(const struct membership *m);
/* Remembers a member that was removed from the cluster state. */
void removal_note(struct membership *m, uint32_t id, const char *name);
/* Name of a member that was removed recently; NULL: not known. */
const char *removal_name(const struct membership *m, uint32_t id);
/* A member says that this node was removed in that epoch. */
void removal_learn(struct membership *m, uint64_t epoch);
/* Call after each command: notes whether this node is still a member. */
void removal_check_self(struct membership *m);

/* ---- consensus.c ---- */

/* This node stops to take part. The first fault counts. */
void consensus_fail(struct membership *m, enum membership_fault fault);
/* Reads what the storage kept, and lets Raft continue from there. */
void consensus_restore(struct membership *m);
/* Joins the group with the restored state as soon as the storage guarantees that it would survive
 * another crash. */
void consensus_prove(struct membership *m);
/* Starts Raft. `initial`: this node is one of the voters that form the cluster. */
void consensus_begin(struct membership *m, bool initial);
/* Hands one event to Raft and carries out the update it returns. Returns what raft_step returned.
 */
int consensus_event(struct membership *m, struct raft_event *event);
/* Reports finished writes of the storage to Raft, and its timeouts. */
void consensus_poll(struct membership *m);
/* The leader proposes a command. False: another one is still under way, or Raft refused it. */
bool consensus_propose(struct membership *m, const void *command, uint32_t bytes);
/* The peer that leads, as far as known; NULL: none, or this node. */
struct peer *consensus_leader(struct membership *m);

/* ---- packets.c ---- */

/* Handles a packet between members, after checking the incarnations of sender and receiver. */
void packet_receive(struct membership *m, const struct wire_view *view);
/* Sends one frame of `bytes` to a peer, in a packet of its own. False: the mailbox to the worker is
 * full. */
bool packet_send(struct membership *m, const struct peer *peer, enum wire_frame_type type,
    const void *frame, uint32_t bytes);
void packet_send_raft(struct membership *m, const struct raft_message *message);

/* ---- heartbeat.c ---- */

/* Sends heartbeats and reports that are due. Returns when the next one is. */
uint64_t heartbeat_step(struct membership *m);
/* Call after a Raft message of the leader: the next heartbeat leaves together with the answer. */
void heartbeat_follow_raft(struct membership *m);
/* Handles a GRANT: the leader's answer to a heartbeat, with a lease. */
void heartbeat_granted(struct membership *m, const struct wire_grant *grant);

/* ---- leader.c ---- */

/* Call when this node becomes leader. */
void leader_begin(struct membership *m);
/* Call when this node stops being leader. */
void leader_end(struct membership *m);
/* Decides what to do about members and chains, and proposes at most one command. Returns when to
 * call it again. */
uint64_t leader_step(struct membership *m);
/* Handles the heartbeat of a member: grants it a lease if it may have one. */
void leader_heartbeat(
    struct membership *m, uint32_t id, uint64_t incarnation, const struct wire_heartbeat *beat);

/* ---- leader_chains.c ---- */

/* Notes what a member reported of a chain, for example that a joiner has caught up. */
void leader_note_fact(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Proposes the next steps of chains. True if there were any. */
bool leader_plan_chains(struct membership *m);
/* True if no chain needs a step. */
bool leader_plan_is_done(const struct membership *m);
/* The chains as they would be with these members, by slot, into target[partitions]. Leaves the
 * chains as they are in m->plan.chain, and in m->capacity what these members can hold. Returns what
 * m->plan.target_members is of such a target; 0: a member that is up has not reported its memory.
 */
uint64_t leader_target_of(struct membership *m, struct state_member *members,
    struct plan_chain *target, struct plan_report *report);

/* info.c: the next question for the status gets a new text. */
void info_status_outdated(struct membership *m);

/* Steps for one command: false once it is full. */
struct steps {
    struct membership *m;
    uint8_t command[COMMAND_BYTES];
    unsigned count;
    struct transfer_counts *counts; /* steps of the plan: joiners, those of these steps included */
};
/* Adds a step. Drops it if the command is full: it is found again in the next round. */
void steps_add(
    struct steps *steps, uint8_t type, uint32_t partition, uint16_t slot, uint8_t worker);

/* True if chains may need what members have on their disks: some class is on disk. */
static inline bool logs_count(const struct membership *m)
{
    bool any = false;
    for (uint16_t i = 0; i <= m->state.more && !any; i++)
        any = state_class(&m->state, i)->durability == RING_DURABILITY_DISK;
    return any && m->leader.recovered != NULL;
}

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

/* ---- capacity.c ---- */

/* True if this node reports its memory, so that quotas follow it. */
bool capacity_is_configured(const struct membership *m);
/* Memory of this node's workers, and how much of it is in use. */
struct member_memory capacity_own(const struct membership *m);
/* Memory that the member reported under its current incarnation; false: nothing yet. */
bool capacity_of_member(struct membership *m, uint16_t slot, struct member_memory *room);
/* Updates m->capacity. False: a member that is up has not reported yet. */
bool capacity_update(struct membership *m);
/* Vnodes of a class that the member may hold in a target of the plan, or while its steps are taken.
 */
enum capacity_purpose { CAPACITY_TARGET, CAPACITY_STEPS };
/* Maximum number of vnodes of a class at the member, in the plan's target or while steps are under
 * way. */
uint32_t capacity_vnodes(struct membership *m, uint16_t slot, const struct ring_class *class,
    enum capacity_purpose what);
/* True if every member that is up has reported its memory. A new leader waits for that. */
bool capacity_is_known(struct membership *m);
/* True if another class fits after lowering the quota of class 0 as far as possible. Only while
 * capacity_is_known. */
bool capacity_takes_class(struct membership *m, const struct ring_class *class);
/* The same if one of the classes were `other`, which has its number. */
bool capacity_takes_change(struct membership *m, const struct ring_class *other);
/* Proposes that each vnode of the class may hold so many blocks. */
bool capacity_propose(struct membership *m, uint16_t class, uint32_t blocks);
#define CAPACITY_NO_WORKER 0xffu
/* Blocks that the worker has beyond what the vnodes in m->plan.load may hold; negative: too few. */
int64_t capacity_left_of_worker(struct membership *m, uint16_t slot, uint8_t worker);
/* True if all replicas fit without that member after lowering the quota as far as possible, or if
 * that is not known. */
bool capacity_suffices_without(struct membership *m, uint16_t slot);
/* True if each member that is up has reported its memory since. If not, asks them; call again
 * later. */
bool capacity_all_said_since(struct membership *m, uint64_t at_ns);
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

/* ---- recovered.c ---- */

/* Notes what a member recovered of a chain from its disk. */
void recovered_note(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Notes that a heartbeat came from that peer. */
void recovered_heard(struct membership *m, uint16_t slot, struct peer *peer, uint64_t incarnation);
/* True if the member had time to say what its disk kept of a chain, which tells on which worker it
 * should join. */
bool recovered_is_said(struct membership *m, uint32_t partition, uint16_t slot);
/* The worker of a member that recovered the vnode; `otherwise` if none is known. */
uint8_t recovered_worker(
    const struct membership *m, uint32_t partition, uint16_t slot, uint8_t otherwise);
/* Adds steps for chains that can continue from a recovered log. */
void recovered_steps(struct steps *steps);
/* The next chain from *partition on that this node recovered. False: there are no more. */
bool recovered_next(const struct membership *m, uint32_t *partition, struct wire_fact *fact);

/* ---- survivors.c ---- */

/* peer_answered_since for a member of the cluster state. */
bool survivor_answered_since(
    struct membership *m, const struct state_member *member, uint64_t at_ns);
/* True if every chain that loses some of these members keeps one that has answered since, or has
 * none left. Else asks them; call again in the next step. */
bool survivors_answered(
    struct membership *m, enum departure why, const uint16_t *slot, unsigned count);

/* ---- leave.c ---- */

/* True if this node is about to stop and has to leave its chains first. */
bool leave_is_wanted(const struct membership *m);
/* Tells the host when this node has left its chains, or cannot. */
void leave_step(struct membership *m);
/* The leader notes that a member is about to stop. */
void leave_note(struct membership *m, uint32_t id);
/* True if the member in that slot is about to stop. */
bool leave_is_noted(const struct membership *m, uint16_t slot);
/* Adds steps that take stopping members out of their chains. False: there are none. */
bool leave_steps(struct steps *steps);
/* True if a stopping member is still in a chain that it can leave. */
bool leave_is_under_way(const struct membership *m);

/* ---- isolated.c ---- */

/* Members that do not answer this node's workers. */
const struct silence *isolated_own_silence(struct membership *m);
/* The leader notes what a member's heartbeat says about silent members and its disk. */
void isolated_note(
    struct membership *m, uint16_t slot, uint64_t incarnation, const struct wire_heartbeat *beat);
/* Allocates the leader's records. */
void isolated_create(struct membership *m, struct arena *arena);
/* Call when this node becomes leader. */
void isolated_begin(struct membership *m);
/* True if the member in that slot is about to be isolated and must not get a lease. */
bool isolated_is_next(const struct membership *m, uint16_t slot);
/* Proposes to isolate a member or to take one back, if one must be. True if it did. */
bool isolated_propose(struct membership *m);
/* Appends " unheard_by=1,3" if members do not hear the one with that id. */
void isolated_tell_by(const struct membership *m, struct text *text, uint32_t id);

/* How long the member in that slot has to stay healthy before it is taken back, in ns. */
uint64_t isolated_well_for_ns(const struct membership *m, uint16_t slot);
/* Appends why the member is isolated and until when, as far as this node knows. */
void isolated_tell_why(const struct membership *m, struct text *text, uint16_t slot);

/* ---- clocks.c ---- */

/* Allocates the leader's records. */
void clocks_create(struct membership *m, struct arena *arena);
/* This node's time of day in ms since 1970; 0: not known. */
uint64_t clocks_own_ms(const struct membership *m);
/* Publishes the time that heads of this node write into entries. */
void clocks_publish(struct membership *m);
/* Notes the median time of day from a GRANT; 0: it has none. */
void clocks_granted(struct membership *m, uint64_t all_ms);
/* The leader notes the time of day from a member's heartbeat; 0: it has none. */
void clocks_note(struct membership *m, uint16_t slot, uint64_t incarnation, uint64_t its_ms);
/* Median of the members' clocks, in ms since 1970; 0: not known. */
uint64_t clocks_median_ms(struct membership *m);
/* Appends " clock_ahead_ms=230" or " clock_behind_ms=230" if the member's clock is that far from
 * the median. */
void clocks_tell_why(struct membership *m, struct text *text, uint16_t slot);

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

/* ---- address_change.c ---- */

/* The member's address in this node's configuration; `otherwise` if it is not listed. */
struct torc_addr address_configured(
    const struct membership *m, uint32_t id, struct torc_addr otherwise);
/* True if the peer has only one possible address. */
static inline bool address_is_single(const struct peer *peer)
{
    return peer->address.ip == peer->other.ip && peer->address.port == peer->other.port;
}
/* True if the peer may be at that address. */
bool address_may_be(const struct peer *peer, struct torc_addr address);
/* True if the sender's address and disk id fit the member. */
bool address_is_proven(const struct membership *m, const struct peer *peer,
    const struct wire_present *present, struct torc_addr from);
/* The peer was found at that address: sends packets there from now on. */
void address_found(struct peer *peer, struct torc_addr from);
/* Proposes new addresses of members to the cluster state. True if there were any. */
bool address_propose(struct membership *m);

/* True if the member is at another address than the cluster state says. */
bool address_has_changed(struct membership *m, const struct state_member *member);

/* ---- releases.c ---- */

/* True if every member applies commands that older releases refuse. */
bool releases_all_apply(struct membership *m);
/* True if every member is known to apply limits on transfers. */
bool releases_all_limit_transfers(struct membership *m);
/* True if the member was heard and runs an older release. */
bool releases_is_older(struct membership *m, const struct state_member *member);

/* ---- lease_length.c ---- */

/* Longest lease that this node accepts, in ms, rounded up. */
uint16_t lease_length_own_ms(const struct membership *m);
/* Length of the leases that this leader grants to the member, in ns. */
uint64_t lease_length_granted(struct membership *m, const struct state_member *member);
/* Call before a new leader's first decision: notes leases that earlier leaders may have granted. */
void lease_length_await_others(struct membership *m);
/* Adapts the leader's heartbeats to the member with the shortest leases. */
void lease_length_set_pace(struct membership *m);
/* How long a member may be silent before it counts as down. */
uint64_t lease_length_silence_ns(const struct membership *m, const struct state_member *member);
/* Interval of this node's heartbeats to its leader. */
uint64_t lease_length_heartbeat_ns(const struct membership *m);
/* The leader grants a lease of that length. Returns the length that this node may use. */
uint64_t lease_length_take(struct membership *m, uint64_t length_ns);

/* ---- voters.c ---- */

/* How many of so many members, at least one, vote: 1, 3, 5 or 7. `wanted` is the configuration's
 * number; 0: up to 5. */
uint16_t voters_among(uint16_t wanted, uint16_t members);
/* Proposes one change of Raft's voters and learners, if one is due. */
void voters_propose(struct membership *m);
/* The voter that leads next if this leader goes, by its Raft id; 0: none. */
uint32_t voters_successor(const struct membership *m);
/* True if the voters that answer are a majority without that member. */
bool voters_suffice_without(const struct membership *m, uint16_t slot);
/* True if the member in that slot votes or leads. */
bool voters_has(const struct membership *m, uint16_t slot);

/* ---- buckets.c ---- */

/* The removed bucket whose keys are cleared next; 0: none. */
uint16_t buckets_first_removed(const struct membership *m);
/* Notes that a head has cleared the keys of a removed bucket. */
void buckets_note_cleared(struct membership *m, uint16_t slot, const struct wire_fact *fact);
/* Proposes to forget a bucket that all heads have cleared. True if it did. */
bool buckets_propose_forget(struct membership *m);

/* ---- pace.c ---- */

/* Bytes of keys and values that each vnode of a member holds on average, by its last report. */
uint64_t pace_vnode_bytes(struct membership *m, uint16_t slot);
/* Call after each change of chains, with what was known of them before. */
void pace_update(struct membership *m);
/* Notes that a joiner has caught up with a chain whose head is that member. */
void pace_note_joined(struct membership *m, uint16_t head);
/* True if enough was copied under this leader to know how fast nodes copy. */
bool pace_is_measured(const struct membership *m);
/* Bytes a second that a node copies: as measured, or else a guess. */
uint64_t pace_bytes_s(const struct membership *m);
/* Call when the plan has no transfer left. */
void pace_note_rest(struct membership *m);
/* Time in ms in which a node copies so many bytes. */
uint64_t pace_ms(const struct membership *m, uint64_t bytes);

/* ---- staged.c ---- */

/* Allocates the leader's records. */
void staged_create(struct membership *m, struct arena *arena, uint32_t partitions);
/* Plans what a commit of the staged changes would do now: m->staged. */
void staged_update(struct membership *m);
/* Proposes to commit the plan with that number, if it is still the current one. */
enum staged_answer {
    STAGED_PROPOSED,
    STAGED_LATER,     /* another command is under way: ask again */
    STAGED_COMMITTED, /* that plan was committed already */
    STAGED_OTHER,     /* the plan is another one by now */
    STAGED_FAULT,     /* m->staged.fault */
};
enum staged_answer staged_commit(struct membership *m, uint32_t number);
/* True if some change is staged. */
bool staged_any(const struct state *state);

/* ---- staged_text.c ---- */

/* Writes m->staged.text. */
void staged_write(struct membership *m);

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

/* ---- digests_member.c ---- */

/* Handles a DIGEST frame. `from` is NULL if this node leads and asks itself. */
void digests_receive(
    struct membership *m, const struct peer *from, const struct wire_digest *digest);

/* ---- digests_text.c ---- */

/* Appends the leader's lines about comparisons to the status. */
void digests_tell(const struct membership *m, struct text *text);
/* Names replicas that differ among the facts of the diagnosis, and so in the log. */
void digests_name(struct membership *m);

/* ---- fixed_config.c ---- */

/* True if this node's configuration fits a cluster of that shape. Else m->consensus.misfit says why
 * not. */
bool fixed_config_fits(struct membership *m, const struct state_shape *shape);
/* The same for the service that keeps the keys. */
bool fixed_config_service_fits(struct membership *m);

/* ---- build_ring.c ---- */

/* True if the cluster state has a newer ring than the published one. */
bool build_ring_wanted(const struct membership *m);
/* Builds the ring of the cluster state in `memory`. */
struct ring *build_ring(struct membership *m, void *memory);

/* ---- admin.c ---- */

/* Handles an operator's command. */
void operator_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* Answers a question with a status and a text of less than WIRE_ANSWER_TEXT bytes. */
void operator_answer(
    struct membership *m, const struct operator_request *to, uint16_t status, const char *words);
/*
 * bucket_request.c: what a question about a bucket needs before it is a command. True: the question
 * was answered, or is to come again.
 */
bool bucket_request_answered(
    struct membership *m, const struct operator_request *to, struct wire_admin *admin);
/* Answers the operator whose command has that index. */
void operator_applied(struct membership *m, uint64_t index);
/* Forgets all pending commands: this node leads no more. */
void operator_forget(struct membership *m);

/* ---- status.c ---- */

/* Writes m->text. */
void status_write(struct membership *m);

/* ---- diagnosis.c ---- */

/* Derives the node's state and the reasons that operators read. */
void diagnosis_update(struct membership *m);
/* State of this node's log disks: the worst of them. */
enum disk_health diagnosis_disk(const struct membership *m);

/* ---- accounts.c ---- */

/* True if a client has no account (id 0), or one with the right admin. Counts a refusal. */
bool accounts_is_admin(struct membership *m, uint32_t id, struct torc_addr from);
/* Returns the rows of the published ring that a client may see. There must be such a ring. */
struct account_table accounts_seen_by(const struct control *control, uint32_t id);
/* True for a member that must stay down, since its release cannot apply the state's accounts. */
bool accounts_exclude(const struct membership *m, const struct peer *peer);
/* Of a request with WIRE_VERB_ACCOUNT: true if it was refused; and its command. */
bool accounts_request_answered(
    struct membership *m, const struct operator_request *from, const struct wire_admin *admin);
uint16_t accounts_command_of(const struct wire_admin *admin, uint8_t *out);

#endif
