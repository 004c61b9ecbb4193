/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Memory for keys and values. Each member tells the leader in PRESENT how much it has and how full
 * it is. From that follow the quota of a vnode (quota.c) and how many vnodes each member may hold,
 * which the plan heeds.
 *
 * The quota of class 0 is what follows. Vnodes of other classes may hold as much as an operator
 * said: their memory is taken off first, an even share of each class from every member.
 *
 * Members that say nothing of their memory may hold any number of vnodes, and the quota stays as it
 * was formed: so it is in tests that are about something else.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/cluster/quota.h"
#include "engine/membership/internal.h"

/* Who restarts is back by then. Replicas of others find room at the cost of a lower quota. */
#define ROOM_AWAY_NS 5000000000u

bool capacity_is_configured(const struct membership *m)
{
    return m->config.kv_blocks != 0 && m->config.slots != 0;
}

/* ---- what members say ---- */

struct member_memory capacity_own(const struct membership *m)
{
    const struct shared *shared = m->control->shared;
    struct member_memory room = {.slots = m->config.slots, .kv_blocks = m->config.kv_blocks};
    for (uint32_t w = 0; w < shared->workers; w++) {
        for (uint32_t i = 0; i < shared->worker[w].report_count; i++) {
            const struct shared_report *report = &shared->worker[w].report[i];
            const uint64_t blocks =
                __atomic_load_n(&report->bytes, __ATOMIC_RELAXED) / ROOM_BLOCK_BYTES;
            if (__atomic_load_n(&report->place, __ATOMIC_RELAXED) == SHARED_NO_PLACE)
                continue;
            room.kv_used += blocks;
            if (__atomic_load_n(&report->place, __ATOMIC_RELAXED) < m->state.shape.partitions &&
                blocks > room.kv_fullest)
                room.kv_fullest = (uint32_t)blocks; /* of class 0 */
        }
    }
    return room;
}

bool capacity_of_member(struct membership *m, uint16_t slot, struct member_memory *room)
{
    const struct state_member *member = &m->state.member[slot];
    if (member->id == own_id(m)) {
        *room = capacity_own(m);
        return true;
    }
    const struct peer *peer = peer_find(m, member->id);
    if (peer == NULL || peer->incarnation != member->incarnation || peer->room.slots == 0)
        return false;
    *room = peer->room;
    return true;
}

/* ---- the leader: all of it together ---- */

/* The largest quota of class 0 under which each worker of the member can hold its vnodes, and so
 * many more. */
static uint32_t worker_holds(
    const struct membership *m, uint16_t slot, const struct member_memory *room, uint32_t more)
{
    uint32_t holds = UINT32_MAX;
    for (uint16_t w = 0; w < m->state.member[slot].workers; w++) {
        const struct worker_load *load = worker_load(m, slot, w);
        const uint64_t left = room->kv_blocks > load->blocks ? room->kv_blocks - load->blocks : 0;
        const uint32_t vnodes = load->first + more;
        if (vnodes > 0 && left / vnodes < holds)
            holds = (uint32_t)(left / vnodes);
    }
    return holds;
}

/* Vnodes of class 0 that each worker of the member has where all members have equally many. */
static uint32_t worker_share(const struct membership *m, uint16_t slot, uint32_t usable)
{
    const struct ring_class *class = &m->state.shape.class;
    TORC_ASSERT(usable > 0);
    const uint32_t replicas = class->replicas < usable ? class->replicas : usable;
    const uint32_t share = (class->partitions * replicas + usable - 1) / usable;
    const uint32_t workers = m->state.member[slot].workers;
    return (share + workers - 1) / workers;
}

/* Takes memory for a class beside class 0 off what members have. share[] is the most vnodes of it
 * that each may hold; there is memory for one more, which may be on its way to another member.
 * False: not all of its replicas find memory. */
static bool take_off(struct membership *m, struct room_member *member,
    const struct ring_class *class, uint32_t *share)
{
    struct room_member able[TORC_NODES_MAX];
    const struct room_input in = {.partitions = class->partitions,
        .replicas = class->replicas,
        .members = m->state.slots,
        .member = able};
    for (uint16_t i = 0; i < in.members; i++) {
        able[i] = member[i];
        if (member[i].workers != 0 && !services_suffice(m, i, class))
            able[i].workers = 0;
    }
    const bool fits = room_divide(&in, class->kv_blocks > 0 ? class->kv_blocks : 1, share);
    for (uint16_t i = 0; i < in.members; i++) {
        if (share[i] == 0)
            continue;
        TORC_ASSERT(member[i].workers > 0);
        const uint32_t one_more = share[i] / member[i].workers + 1;
        const uint32_t vnodes = one_more < class->partitions ? one_more : class->partitions;
        const uint64_t blocks = (uint64_t)vnodes * class->kv_blocks;
        member[i].slots = member[i].slots > vnodes ? member[i].slots - vnodes : 0;
        member[i].blocks = member[i].blocks > blocks ? member[i].blocks - (uint32_t)blocks : 0;
    }
    return fits;
}

static uint32_t *shares_of(const struct membership *m, uint16_t class)
{
    return m->capacity.share + (class - 1u) * (size_t)m->config.members_max;
}

/* Is there a partition that nobody serves, and that may begin empty as soon as there is room? */
static bool is_unserved(const struct membership *m)
{
    for (uint32_t p = 0; p < m->state.places; p++)
        if (m->state.chain[p].length == 0 && (m->state.chain[p].flags & STATE_CHAIN_RESET) != 0)
            return true;
    return false;
}

/* True if a drained member that is up still has a replica. */
static bool is_being_emptied(const struct state *state)
{
    uint32_t replicas[TORC_NODES_MAX];
    bool counted = false;
    for (uint16_t i = 0; i < state->slots; i++) {
        if (state->member[i].state != STATE_UP || (state->member[i].flags & STATE_DRAINING) == 0)
            continue;
        if (!counted)
            state_count_replicas(state, replicas);
        counted = true;
        if (replicas[i] > 0)
            return true;
    }
    return false;
}

static bool is_usable(const struct membership *m, uint16_t slot)
{
    return m->state.member[slot].state == STATE_UP && m->state.member[slot].flags == 0 &&
           !leave_is_noted(m, slot);
}

/* The largest quota of class 0 that fits. */
static uint32_t quota_that_fits(const struct membership *m, const struct room_member *member)
{
    return room_quota(&(struct room_input){.partitions = m->state.shape.partitions,
        .replicas = m->state.shape.replicas,
        .members = m->state.slots,
        .member = member});
}

/* What quotas the workers of a member allow. */
static void look_at_quotas(
    struct membership *m, uint16_t slot, const struct member_memory *room, uint32_t usable)
{
    struct capacity *rooms = &m->capacity;
    uint32_t held = room->kv_blocks, now = UINT32_MAX;
    if (m->state.claimed) {
        held = worker_holds(m, slot, room, 1);
        now = worker_holds(m, slot, room, 0);
    } else if (is_usable(m, slot)) {
        held /= worker_share(m, slot, usable) + 1;
    }
    rooms->held = held < rooms->held ? held : rooms->held;
    rooms->now = now < rooms->now ? now : rooms->now;
    if (!ring_bucket_evicts(&m->state.bucket[0])) /* else keys go where memory does */
        rooms->fullest = room->kv_fullest > rooms->fullest ? room->kv_fullest : rooms->fullest;
}

static struct room_member room_of(
    const struct state_member *member, const struct member_memory *memory)
{
    return (struct room_member){.workers = member->workers,
        .rack = member->rack,
        .slots = memory->slots,
        .blocks = memory->kv_blocks,
        .max = member->capacity};
}

/* What each member has, and what follows from it. False: of a member that is up it is not known. */
static bool look_at_rooms(struct membership *m)
{
    struct capacity *rooms = &m->capacity;
    uint32_t usable = 0;
    rooms->held = rooms->now = UINT32_MAX;
    rooms->fullest = 0;
    rooms->empties = m->state.claimed && (is_unserved(m) || is_being_emptied(&m->state));
    rooms->complete = true;
    for (uint16_t i = 0; i < m->state.slots; i++)
        usable += is_usable(m, i);
    rooms->usable = usable;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &m->state.member[i];
        struct member_memory room;
        rooms->member[i] = (struct room_member){0};
        rooms->complete &= member->state != STATE_DOWN;
        if (member->state != STATE_UP)
            continue;
        if (!capacity_of_member(m, i, &room))
            return false;
        look_at_quotas(m, i, &room, usable);
        if (!is_usable(m, i))
            continue;
        rooms->member[i] = room_of(member, &room);
    }
    for (uint16_t c = 1; c <= m->state.more; c++)
        (void)take_off(m, rooms->member, state_class(&m->state, c), shares_of(m, c));
    rooms->fits = quota_that_fits(m, rooms->member);
    return true;
}

bool capacity_update(struct membership *m)
{
    struct capacity *rooms = &m->capacity;
    const uint64_t news = m->state.changes + m->counters.present_proven + 1;
    if (rooms->news != news || m->plan.planned_changes != m->state.changes) {
        rooms->known = look_at_rooms(m);
        rooms->news = news;
    }
    return rooms->known;
}

uint32_t capacity_vnodes(
    struct membership *m, uint16_t slot, const struct ring_class *class, enum capacity_purpose what)
{
    const struct capacity *rooms = &m->capacity;
    const struct room_member *member = &rooms->member[slot];
    const uint32_t current = class->kv_blocks;
    if (!services_suffice(m, slot, class))
        return 0;
    if (member->workers == 0 || current == 0)
        return m->state.member[slot].capacity;
    /* A member keeps memory free for one vnode more, unless it is too small for a single one. */
    const bool holds_any = class->number != 0 ? shares_of(m, class->number)[slot] > 0
                                              : member->blocks >= current && member->slots > 0;
    const uint32_t spare = what == CAPACITY_STEPS && (holds_any || MUTANT(spare_without_memory));
    if (class->number != 0)
        return shares_of(m, class->number)[slot] + spare;
    const uint32_t quota = what == CAPACITY_STEPS ? current : quota_aim(current, rooms->fits);
    return room_capacity(member, class->partitions, quota) + spare;
}

bool capacity_is_known(struct membership *m)
{
    return !capacity_is_configured(m) || (capacity_update(m) && m->capacity.usable > 0);
}

bool capacity_takes_class(struct membership *m, const struct ring_class *class)
{
    if (!capacity_is_configured(m))
        return true;
    struct room_member left[TORC_NODES_MAX];
    uint32_t share[TORC_NODES_MAX];
    memcpy(left, m->capacity.member, sizeof left[0] * m->state.slots);
    return (take_off(m, left, class, share) &&
               quota_that_fits(m, left) >= quota_floor(m->capacity.fullest)) ||
           MUTANT(class_without_room);
}

int64_t capacity_left_of_worker(struct membership *m, uint16_t slot, uint8_t worker)
{
    const struct worker_load *load = worker_load(m, slot, worker);
    struct member_memory memory;
    if (!capacity_is_configured(m) || !capacity_of_member(m, slot, &memory))
        return INT64_MAX;
    return (int64_t)memory.kv_blocks - (int64_t)load->blocks -
           (int64_t)load->first * m->state.shape.class.kv_blocks;
}

/*
 * The largest quota of class 0 that would fit without that member, and if a class were `other`. 0:
 * none, or another class does not fit. STATE_NO_SLOT and NULL: all stays.
 */
static uint32_t quota_if(struct membership *m, uint16_t slot, const struct ring_class *other)
{
    struct room_member left[TORC_NODES_MAX];
    uint32_t share[TORC_NODES_MAX];
    bool fits = true;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        struct member_memory memory;
        left[i] = (struct room_member){0};
        if (i != slot && m->capacity.member[i].workers != 0 && capacity_of_member(m, i, &memory))
            left[i] = room_of(&m->state.member[i], &memory);
    }
    for (uint16_t c = 1; c <= m->state.more; c++) {
        const bool is_other = other != NULL && other->number == c;
        const bool suits = take_off(m, left, is_other ? other : state_class(&m->state, c), share);
        fits &= suits || !is_other;
    }
    return fits ? quota_that_fits(m, left) : 0;
}

bool capacity_takes_change(struct membership *m, const struct ring_class *other)
{
    return !capacity_is_configured(m) ||
           quota_if(m, STATE_NO_SLOT, other) >= quota_floor(m->capacity.fullest);
}

bool capacity_suffices_without(struct membership *m, uint16_t slot)
{
    if (!capacity_is_configured(m) || !capacity_update(m))
        return true;
    /* Where it was the last one there is nobody to hold anything, which others judge. */
    return m->capacity.usable < 2 || quota_if(m, slot, NULL) >= quota_floor(m->capacity.fullest);
}

/* ---- the leader: the quota ---- */

bool capacity_propose(struct membership *m, uint16_t class, uint32_t blocks)
{
    uint8_t command[COMMAND_BYTES];
    const uint16_t bytes = command_start(command, COMMAND_QUOTA, 0);
    struct command_quota *quota = (struct command_quota *)command;
    quota->class_number = class;
    quota->kv_blocks = blocks;
    m->capacity.asked_ns = 0;
    return consensus_propose(m, command, bytes);
}

bool capacity_all_said_since(struct membership *m, uint64_t at_ns)
{
    bool all = true;
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (m->state.member[i].state == STATE_UP)
            all &= survivor_answered_since(m, &m->state.member[i], at_ns);
    return all;
}

/* Do the workers of all members use the newest ring, so that none still has a vnode that moved? */
static bool all_adopted(struct membership *m)
{
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &m->state.member[i];
        const struct peer *peer = peer_find(m, member->id);
        if (member->state == STATE_UP && member->id != own_id(m) &&
            (peer == NULL || peer->epoch < m->state.epoch))
            return false;
    }
    return m->ring.adopted >= m->state.epoch;
}

static struct quota_facts facts_of(struct membership *m)
{
    struct capacity *rooms = &m->capacity;
    const uint32_t current = m->state.shape.class.kv_blocks;
    const struct plan_progress *progress = &m->plan.progress;
    /* A worker that has kept more on its disk than its share may have promised too much. */
    const bool beyond = rooms->now < current;
    const uint32_t fits = beyond && rooms->now < rooms->fits ? rooms->now : rooms->fits;
    if (fits >= current)
        rooms->lacks_ns = 0;
    else if (rooms->lacks_ns == 0)
        rooms->lacks_ns = membership_now(m);
    return (struct quota_facts){.current = current,
        .fits = fits,
        .held = rooms->held,
        .fullest = rooms->fullest,
        /* Who is down may come back with less memory than the others have. */
        .rests = (rooms->complete || MUTANT(quota_without_the_dead)) && leader_plan_is_done(m) &&
                 progress->joining + progress->joins + progress->leaves == 0,
        .urgent = rooms->empties || rooms->complete || beyond,
        .lacks_ns = rooms->lacks_ns != 0 ? membership_now(m) - rooms->lacks_ns : 0,
        .wait_ns = m->config.voter_away_ns < ROOM_AWAY_NS ? m->config.voter_away_ns : ROOM_AWAY_NS};
}

bool capacity_quota_will_fall(const struct membership *m)
{
    const struct quota_facts facts = {.current = m->state.shape.class.kv_blocks,
        .fits = m->capacity.fits,
        .fullest = m->capacity.fullest};
    return capacity_is_configured(m) && facts.fits > 0 && quota_lowered(&facts) < facts.current;
}

bool capacity_propose_quota(struct membership *m)
{
    if (!capacity_is_configured(m) || !capacity_update(m) || m->capacity.fits == 0)
        return false;
    const struct quota_facts facts = facts_of(m);
    const uint32_t next = m->state.claimed ? quota_decide(&facts) : quota_begin(&facts);
    if (next == facts.current) {
        m->capacity.asked_ns = 0;
        return false;
    }
    if (!m->state.claimed)
        return capacity_propose(m, 0, next);
    if (next > facts.current)
        return all_adopted(m) && capacity_propose(m, 0, next);
    if (m->capacity.asked_ns == 0)
        m->capacity.asked_ns = membership_now(m);
    return capacity_all_said_since(m, m->capacity.asked_ns) && capacity_propose(m, 0, next);
}
