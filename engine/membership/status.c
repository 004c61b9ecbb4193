/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What is told to people who ask: one `name value` a line, like the counters.
 */
#include "engine/membership/internal.h"
#include "engine/membership/usage.h"

static void line(struct text *text, const char *name, uint64_t value)
{
    text_add(text, name);
    text_add(text, " ");
    text_add_number(text, value);
    text_add(text, "\n");
}

static void line_text(struct text *text, const char *name, const char *value)
{
    text_add(text, name);
    text_add(text, " ");
    text_add(text, value);
    text_add(text, "\n");
}

/* ---- members ---- */

struct holding {
    uint32_t replicas, heads, tails, joining;
};

/* What each member holds, by slot, in one pass over the chains. */
static void count_holdings(const struct state *state, struct holding *holding)
{
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_chain *chain = &state->chain[p];
        const struct ring_replica *place = state_places(state, p);
        for (unsigned i = 0; i < chain->length; i++) {
            holding[place[i].member].replicas++;
            holding[place[i].member].heads += i == 0;
            holding[place[i].member].tails += i + 1 == chain->length;
        }
        if (chain->joined != 0)
            holding[place[chain->length].member].joining++;
    }
}

/*
 * True if the member runs as another process than the one in the cluster state. That one is gone,
 * with what it had in memory, though its lease may last a little longer.
 */
static bool has_restarted(struct membership *m, const struct state_member *member)
{
    const struct peer *peer = peer_find(m, member->id);
    const uint64_t incarnation = member->id == own_id(m) ? m->control->config.incarnation
                                                         : (peer != NULL ? peer->incarnation : 0);
    return member->state == STATE_UP && incarnation != 0 && incarnation != member->incarnation &&
           !state_is_past(member, incarnation);
}

static const char *state_name(struct membership *m, const struct state_member *member)
{
    if (member->state != STATE_UP || has_restarted(m, member))
        return "down";
    if ((member->flags & STATE_LEAVING) != 0)
        return "leaving";
    if (member->stage == COMMAND_STAGE_ADD)
        return "staged";
    if ((member->flags & STATE_DRAINING) != 0)
        return "draining";
    return (member->flags & STATE_ISOLATED) != 0 ? "severed" : "up";
}

static const char *role_name(struct membership *m, const struct state_member *member)
{
    static const char *const names[] = {"none", "learner", "voter"};
    uint32_t raft_id = state_raft_id(member->disk);
    if (member->disk == 0)
        return names[0];
    if (raft_leader(m->consensus.raft) == raft_id)
        return "leader";
    return names[raft_member_role(m->consensus.raft, raft_id)];
}

static void field(struct text *text, const char *name, uint64_t value)
{
    text_add(text, name);
    text_add_number(text, value);
}

static void status_member(
    struct membership *m, struct text *text, uint16_t slot, struct holding holding)
{
    const struct state_member *member = &m->state.member[slot];
    uint64_t ends_ns = m->leader.leading ? lease_book_ends_ns(&m->leader.leases, slot) : 0;
    field(text, "member.", member->id);
    text_add(text, " name=");
    text_add(text, member->name);
    text_add(text, " address=");
    text_add_address(text, member->address.ip, member->address.port);
    field(text, " workers=", member->workers);
    field(text, " rack=", member->rack);
    text_add(text, " state=");
    text_add(text, state_name(m, member));
    text_add(text, " role=");
    text_add(text, role_name(m, member));
    field(text, " replicas=", holding.replicas);
    field(text, " heads=", holding.heads);
    field(text, " tails=", holding.tails);
    field(text, " joining=", holding.joining);
    if (m->leader.leading)
        field(text, " lease_us=",
            ends_ns > m->leader.leases.now_ns ? (ends_ns - m->leader.leases.now_ns) / 1000 : 0);
    isolated_tell_by(m, text, member->id);
    isolated_tell_why(m, text, slot);
    clocks_tell_why(m, text, slot);
    const char *lacked = m->leader.leading ? services_lacked(m, slot) : NULL;
    if (lacked != NULL) {
        text_add(text, " lacks_service=");
        text_add(text, lacked);
    }
    if (m->leader.leading && (member->flags & STATE_DRAINING) != 0 &&
        member->stage != COMMAND_STAGE_ADD && holding.replicas + holding.joining == 0)
        text_add(text, voters_suffice_without(m, slot) ? " safe_to_stop=yes" : " vote_needed=yes");
    text_add(text, "\n");
}

/* ---- chains ---- */

#define STATUS_CHAINS 24u /* lines about chains */

static bool any_isolated(const struct state *state)
{
    for (uint16_t i = 0; i < state->slots; i++)
        if (state->member[i].state == STATE_UP && (state->member[i].flags & STATE_ISOLATED) != 0)
            return true;
    return false;
}

/* Its member that is to leave it; STATE_NO_SLOT: none. */
static uint16_t chain_drains(const struct state *state, uint32_t partition)
{
    const struct ring_replica *place = state_places(state, partition);
    for (unsigned i = 0; i < state->chain[partition].length; i++)
        if ((state->member[place[i].member].flags & STATE_DRAINING) != 0)
            return place[i].member;
    return STATE_NO_SLOT;
}

/* Of all chains, for why one of them is not as it should be. */
struct circumstances {
    bool rests;     /* the plan does */
    bool severed;   /* some member is */
    bool no_memory; /* the members have too little for all replicas */
};

/*
 * Why a chain is not as it should be, and whom that concerns. NULL: it is, or, unless the plan
 * rests, will be.
 */
static const char *chain_why(const struct state *state, uint32_t partition,
    const struct circumstances *now, uint16_t *member)
{
    const struct state_chain *chain = &state->chain[partition];
    const struct ring_replica *place = state_places(state, partition);
    *member = chain->lost;
    if (state_halted(state, partition))
        return "waits_for_log";
    if (chain->length == 0)
        return (chain->flags & STATE_CHAIN_RESET) != 0 ? "starts_empty" : "waits_for_reset";
    *member = place[0].member;
    if (state_full_up(state, partition) == 0)
        return "waits_for_member";
    *member = place[chain->length].member;
    if (chain->joined != 0)
        return "joining";
    *member = STATE_NO_SLOT;
    if (chain->leaver != 0)
        return "leaving";
    if (chain->length < state_class_of(state, partition)->replicas)
        return state_transfers_paused(state) ? "paused"
               : now->severed                ? "severed"
               : now->no_memory              ? "no_memory"
                                             : "no_member_free";
    *member = chain_drains(state, partition);
    return now->rests && *member != STATE_NO_SLOT ? "cannot_leave" : NULL;
}

/* Neighbouring chains that lack the same for the same reason. */
struct lacking {
    const char *why; /* NULL: none */
    uint32_t first, last;
    uint16_t member;
    uint8_t length;
};

static void status_lacking(
    const struct state *state, struct text *text, const struct lacking *lacking)
{
    const struct ring_class *class = state_class_of(state, lacking->first);
    field(text, "chain.", lacking->first - class->first);
    field(text, " has=", lacking->length);
    field(text, " of=", class->replicas);
    text_add(text, " why=");
    text_add(text, lacking->why);
    if (lacking->member != STATE_NO_SLOT)
        field(text, " member=", state->member[lacking->member].id);
    if (lacking->length < class->min_members)
        text_add(text, " writes=refused");
    if (lacking->last != lacking->first)
        field(text, " last=", lacking->last - class->first);
    if (class->number != 0)
        field(text, " class=", class->number);
    text_add(text, "\n");
}

/* A line for each run of chains that are not as they should be, and how many chains had none. */
static void status_lackings(
    const struct state *state, struct text *text, const struct circumstances *now)
{
    struct lacking run = {0};
    uint32_t lines = 0, unlisted = 0;
    for (uint32_t p = 0; p <= state->places; p++) {
        struct lacking next = {.first = p, .last = p};
        if (p < state->places) {
            next.why = chain_why(state, p, now, &next.member);
            next.length = state->chain[p].length;
        }
        if (next.why != NULL && next.why == run.why && next.member == run.member &&
            next.length == run.length &&
            state_class_of(state, p) == state_class_of(state, run.first)) {
            run.last = p;
            continue;
        }
        if (run.why != NULL && lines < STATUS_CHAINS)
            status_lacking(state, text, &run);
        else if (run.why != NULL)
            unlisted += run.last - run.first + 1;
        lines += run.why != NULL;
        run = next;
    }
    line(text, "chains.unlisted", unlisted);
}

/* Members of the partition's chain that are not about to leave it for having restarted. */
static uint32_t chain_holders(const struct state *state, uint32_t partition, const bool *restarted)
{
    const struct ring_replica *place = state_places(state, partition);
    uint32_t holders = 0;
    for (unsigned i = 0; i < state->chain[partition].length; i++)
        holders += !restarted[place[i].member];
    return holders;
}

static void status_chains(struct membership *m, struct text *text)
{
    const struct state *state = &m->state;
    uint32_t full = 0, few = 0, waiting = 0, joining = 0, leaving = 0;
    bool restarted[TORC_NODES_MAX] = {false};
    for (uint16_t i = 0; i < state->slots; i++)
        restarted[i] = has_restarted(m, &state->member[i]);
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_chain *chain = &state->chain[p];
        const bool serves = state_full_up(state, p) > 0;
        const bool whole = chain_holders(state, p, restarted) >= state_class_of(state, p)->replicas;
        full += serves && whole;
        few += serves && !whole;
        waiting += !serves;
        joining += chain->joined;
        leaving += chain->leaver != 0;
    }
    const struct circumstances now = {
        .rests = joining + leaving == 0 && leader_plan_is_done(m) && !state_transfers_paused(state),
        .severed = any_isolated(state),
        .no_memory = m->leader.leading && m->capacity.lacks_ns != 0};
    line(text, "chains.full", full);
    line(text, "chains.short", few);
    line(text, "chains.waiting", waiting);
    line(text, "chains.joining", joining);
    line(text, "chains.leaving", leaving);
    status_lackings(state, text, &now);
}

/* ---- memory ---- */

/* True if a member of a lower slot is the same for capacities: the loss of either leaves as much.
 */
static bool has_earlier_twin(struct membership *m, uint16_t slot)
{
    const struct room_member *one = &m->capacity.member[slot];
    for (uint16_t i = 0; i < slot; i++) {
        const struct room_member *other = &m->capacity.member[i];
        if (other->workers == one->workers && other->rack == one->rack &&
            other->slots == one->slots && other->blocks == one->blocks && other->max == one->max &&
            services_lacked(m, i) == services_lacked(m, slot))
            return true;
    }
    return false;
}

/* The leader: what each partition may hold, and whether all replicas would find memory if any one
 * member were lost. */
static void status_rooms(struct membership *m, struct text *text)
{
    bool spare = true;
    if (!m->leader.leading || !capacity_is_configured(m) || !capacity_update(m))
        return;
    for (uint16_t i = 0; i < m->state.slots && spare; i++)
        spare = m->capacity.member[i].workers == 0 || has_earlier_twin(m, i) ||
                capacity_suffices_without(m, i);
    line(text, "memory.partition", (uint64_t)m->state.shape.class.kv_blocks * ROOM_BLOCK_BYTES);
    line(text, "memory.partition_max", (uint64_t)m->capacity.fits * ROOM_BLOCK_BYTES);
    line_text(text, "memory.survives_loss", spare ? "yes" : "no");
}

/* ---- all ---- */

static void status_counters(const struct membership *m, struct text *text)
{
#define COUNTER_LINE(name) line(text, "live." #name, m->counters.name)
    COUNTER_LINE(present_sent);
    COUNTER_LINE(present_received);
    COUNTER_LINE(present_refused);
    COUNTER_LINE(present_proven);
    COUNTER_LINE(beats_sent);
    COUNTER_LINE(beats_received);
    COUNTER_LINE(grants_sent);
    COUNTER_LINE(grants_received);
    COUNTER_LINE(reports_sent);
    COUNTER_LINE(raft_sent);
    COUNTER_LINE(raft_received);
    COUNTER_LINE(drop_stranger);
    COUNTER_LINE(drop_fence);
    COUNTER_LINE(drop_raft);
    COUNTER_LINE(commands);
    COUNTER_LINE(commands_refused);
    COUNTER_LINE(rings_skipped);
    COUNTER_LINE(admin_received);
    COUNTER_LINE(admin_answered);
    COUNTER_LINE(members_severed);
    COUNTER_LINE(members_rejoined);
#undef COUNTER_LINE
}

static uint32_t leader_of(struct membership *m)
{
    const struct peer *leader = consensus_leader(m);
    if (m->leader.leading)
        return own_id(m);
    return leader != NULL ? leader->id : 0;
}

/* One who was removed knows nothing that still counts. */
static void status_removed(const struct membership *m, struct text *text)
{
    line(text, "cluster.leader", 0);
    line(text, "node.removed", m->outside.removed_epoch);
    status_counters(m, text);
}

static void status_lines(struct membership *m, struct text *text)
{
    const struct state *state = &m->state;
    if (m->outside.removed_epoch != 0) {
        status_removed(m, text);
        return;
    }
    line(text, "cluster.leader", leader_of(m));
    line(text, "cluster.term", m->consensus.raft != NULL ? raft_term(m->consensus.raft) : 0);
    line(text, "cluster.epoch", state->epoch);
    line(text, "cluster.partitions", state->shape.partitions);
    line(text, "cluster.replicas", state->shape.replicas);
    line_text(
        text, "cluster.on_loss", state->shape.on_loss == COMMAND_LOSS_EMPTY ? "empty" : "wait");
    line(text, "cluster.min_members", state->shape.min_members);
    if (state_transfers_paused(state))
        line_text(text, "cluster.transfers", "paused");
    line(text, "node.published", m->ring.published);
    line(text, "node.adopted", m->ring.adopted);
    line(text, "node.lease_us",
        m->heartbeat.lease.until_ns > m->heartbeat.lease.now_ns
            ? (m->heartbeat.lease.until_ns - m->heartbeat.lease.now_ns) / 1000
            : 0);
    if (m->leader.leading) {
        line(text, "plan.joins", m->plan.progress.joins);
        line(text, "plan.leaves", m->plan.progress.leaves);
        line(text, "plan.rotations", m->plan.progress.rotations);
    }
    control_store_write(m->control, text);
    status_counters(m, text);
    if (!state->formed || m->consensus.raft == NULL)
        return;
    status_rooms(m, text);
    status_chains(m, text);
    digests_tell(m, text);
    struct holding holding[TORC_NODES_MAX] = {0};
    count_holdings(state, holding);
    for (uint16_t i = 0; i < state->slots; i++)
        if (state->member[i].state != STATE_FREE)
            status_member(m, text, i, holding[i]);
}

void status_write(struct membership *m)
{
    struct text text;
    text_init(&text, m->text.status, m->text.room);
    status_lines(m, &text);
    m->text.bytes = (uint32_t)text.bytes;
}
