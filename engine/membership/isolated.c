/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members whose control answers while packets of data do not pass (cluster/isolation.h says who
 * that is).
 *
 *   workers      who does not answer, by place in the ring       (engine/node/silence.c)
 *   every member the longest silent of them, in each heartbeat
 *   the leader   whom to sever: it gets no lease any more; once the last one has ended, SEVER takes
 *                it out of its chains; heard again by all, and for long enough, it comes back
 *
 * Each time that a member is severed again soon it has to be well for twice as long.
 *
 * Members are isolated in the same way for two more reasons: a disk that others would have to wait
 * for (disks.c), and going down again and again (restarts.c).
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/membership/internal.h"

#define ISOLATED_DOUBLES 5u  /* a member need not be well for longer than 2^5 times data_away_ns */
#define ISOLATED_FORGETS 64u /* times data_away_ns after which it is as if it never was */

/* ---- every member ---- */

static uint32_t silent_of(const struct membership *m, uint16_t slot)
{
    uint32_t longest = 0;
    for (uint32_t w = 0; w < m->control->shared->workers; w++) {
        const struct shared_worker *worker = &m->control->shared->worker[w];
        if (slot >= worker->silent_count)
            continue;
        const uint32_t silent = __atomic_load_n(&worker->silent[slot], __ATOMIC_RELAXED);
        longest = silent > longest ? silent : longest;
    }
    return longest;
}

/* Keeps the longest silent, those first. */
static void note(struct silence *silence, uint32_t id, uint32_t for_ms)
{
    unsigned i = silence->count < WIRE_SILENT_MAX ? silence->count++ : WIRE_SILENT_MAX;
    while (i > 0 && silence->silent[i - 1].for_ms < for_ms) {
        if (i < WIRE_SILENT_MAX)
            silence->silent[i] = silence->silent[i - 1];
        i--;
    }
    if (i < WIRE_SILENT_MAX)
        silence->silent[i] = (struct wire_silent){.id = id, .for_ms = for_ms};
}

const struct silence *isolated_own_silence(struct membership *m)
{
    struct silence *silence = &m->silence;
    if (membership_now(m) < m->silence_ns)
        return silence;
    m->silence_ns = membership_now(m) + m->config.data_away_ns / ISOLATION_LOOKS / 2;
    *silence = (struct silence){0};
    const uint16_t self = own_slot(m);
    for (uint16_t i = 0; i < m->state.slots; i++) {
        /* a link to a former member may have the slot that this one got when it was added again */
        const uint32_t silent = i != self || MUTANT(silent_to_itself) ? silent_of(m, i) : 0;
        silence->asked += silent != 0;
        if (silent <= SHARED_ANSWERS || m->state.member[i].state != STATE_UP)
            continue;
        silence->mute++;
        note(silence, m->state.member[i].id, silent - SHARED_ANSWERS);
    }
    return silence;
}

/* ---- the leader: what the others said ---- */

void isolated_note(
    struct membership *m, uint16_t slot, uint64_t incarnation, const struct wire_heartbeat *beat)
{
    struct silence *said = &m->isolation.said[slot];
    const uint32_t bytes = beat->frame.length - (uint32_t)sizeof *beat;
    const struct wire_silent *silent = (const struct wire_silent *)(beat + 1);
    *said =
        (struct silence){.incarnation = incarnation, .asked = beat->asked, .mute = beat->silent};
    for (uint32_t i = 0; i < bytes / sizeof *silent; i++) {
        if (silent[i].id == m->state.member[slot].id)
            said->disk_ms = silent[i].for_ms;
        else
            said->silent[said->count++] = silent[i];
    }
}

static void look_at_member(struct membership *m, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    const struct silence *said = &m->isolation.said[slot];
    struct severing_member *out = &m->isolation.member[slot];
    const uint64_t away_ms = m->config.data_away_ns / 1000000;
    *out = (struct severing_member){
        .up = member->state == STATE_UP, .severed = (member->flags & STATE_ISOLATED) != 0};
    if (!out->up || said->incarnation != member->incarnation)
        return;
    out->answered = (uint16_t)(said->asked - said->mute);
    for (unsigned i = 0; i < said->count; i++) {
        const uint16_t of = state_slot(&m->state, said->silent[i].id);
        if (of != STATE_NO_SLOT && of != slot && said->silent[i].for_ms >= away_ms / 2)
            out->claim[out->claims++] =
                (struct severing_claim){.of = of, .late = said->silent[i].for_ms >= away_ms};
    }
}

static void look_at_chain(struct membership *m, uint32_t partition)
{
    const struct state_chain *chain = &m->state.chain[partition];
    const struct ring_replica *place = state_places(&m->state, partition);
    const unsigned places = (unsigned)chain->length + chain->joined;
    for (unsigned i = 0; i < places; i++) {
        struct severing_member *member = &m->isolation.member[place[i].member];
        member->alone |= chain->length == 1 && i == 0;
        for (unsigned c = 0; c < member->claims; c++)
            for (unsigned j = 0; j < places; j++)
                member->claim[c].together |= place[j].member == member->claim[c].of;
    }
}

/* Has anybody anything to say? */
static bool look(struct membership *m)
{
    bool any = false;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        look_at_member(m, i);
        any |= m->isolation.member[i].claims > 0 || m->isolation.member[i].severed;
    }
    for (uint32_t p = 0; any && p < m->state.places; p++)
        look_at_chain(m, p);
    return any;
}

/* ---- the leader: who goes, and who returns ---- */

uint64_t isolated_well_for_ns(const struct membership *m, uint16_t slot)
{
    const bool restarts = m->state.member[slot].why == COMMAND_WHY_RESTARTS;
    const unsigned times =
        restarts ? m->isolation.life[slot].early : m->isolation.record[slot].times;
    const unsigned doubles = times > 1 ? times - 1 : 0;
    if (MUTANT(severed_swings))
        return 0;
    return (restarts ? m->config.restart_wait_ns : m->config.data_away_ns)
           << (doubles < ISOLATED_DOUBLES ? doubles : ISOLATED_DOUBLES);
}

/* Do chains need an isolated member as it is? Not one whom packets of data do not reach. */
static bool is_needed(const struct membership *m, uint16_t slot, bool go_on)
{
    const uint8_t why = m->state.member[slot].why;
    if (why == COMMAND_WHY_RESTARTS)
        return restarts_is_needed(m, slot, go_on);
    return why == COMMAND_WHY_DISK && !MUTANT(slow_disk_never_needed) &&
           members_usable_without(m, slot) < state_min_members(&m->state);
}

/* Severed, and well for long enough, or needed? `go_on`: chains_go_on_without of all chains. */
static bool returns(struct membership *m, uint16_t slot, bool go_on)
{
    struct isolation_record *record = &m->isolation.record[slot];
    if (!m->isolation.member[slot].up || !m->isolation.member[slot].severed ||
        !severing_is_over(m->isolation.member, m->state.slots, slot)) {
        record->well_ns = 0;
        return false;
    }
    if (is_needed(m, slot, go_on))
        return true;
    if (disks_delays_chains(m, slot) && !MUTANT(slow_disk_returns)) {
        record->well_ns = 0;
        return false;
    }
    if (record->well_ns == 0)
        record->well_ns = membership_now(m);
    return membership_now(m) - record->well_ns >= isolated_well_for_ns(m, slot);
}

/*
 * One at a time: the next only when those who stay could have noticed that the last one is gone,
 * and a new leader only when all had the time to say what they know.
 */
static void decide(struct membership *m)
{
    struct isolation *severing = &m->isolation;
    const uint16_t chosen = severing->next;
    severing->next = severing->back = STATE_NO_SLOT;
    const bool slow = disks_update(m);
    if (!look(m) && !slow)
        return;
    if (membership_now(m) - severing->last_ns >= m->config.data_away_ns) {
        severing->next = severing_next(severing->member, m->state.slots);
        severing->why = COMMAND_WHY_DATA;
        if (severing->next == STATE_NO_SLOT) {
            severing->next = disks_next_isolated(m, chosen);
            severing->why = COMMAND_WHY_DISK;
        }
    }
    const bool go_on = chains_go_on_without(m, STATE_NO_SLOT);
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (returns(m, i, go_on))
            severing->back = i;
}

static void remember(struct membership *m, uint16_t slot, bool on)
{
    struct isolation_record *record = &m->isolation.record[slot];
    const uint64_t now_ns = membership_now(m);
    record->well_ns = 0;
    if (!on) {
        record->back_ns = now_ns;
        m->isolation.life[slot].waits = false;
        m->counters.members_rejoined++;
        return;
    }
    m->counters.members_severed++;
    if (m->state.member[slot].why == COMMAND_WHY_RESTARTS)
        return;
    if (now_ns - record->back_ns > ISOLATED_FORGETS * m->config.data_away_ns)
        record->times = 0;
    record->times++;
    m->isolation.last_ns = now_ns;
}

static bool propose(struct membership *m, uint16_t slot, bool on)
{
    uint8_t command[COMMAND_BYTES];
    const uint16_t bytes = command_start(command, COMMAND_ISOLATE, 0);
    struct command_isolate *sever = (struct command_isolate *)command;
    sever->id = m->state.member[slot].id;
    sever->incarnation = m->state.member[slot].incarnation;
    sever->on = on;
    m->isolation.next = m->isolation.back = STATE_NO_SLOT;
    if (on)
        lease_book_doom(&m->leader.leases, slot);
    if (!consensus_propose(m, command, bytes))
        return false;
    remember(m, slot, on);
    return true;
}

/* Says why, first; then that member is isolated. */
static bool isolate(struct membership *m, uint16_t slot, enum command_why why)
{
    const struct state_member *member = &m->state.member[slot];
    uint8_t command[COMMAND_BYTES];
    if (member->why == why)
        return propose(m, slot, true);
    const uint16_t bytes = command_start(command, COMMAND_REASON, 0);
    struct command_reason *reason = (struct command_reason *)command;
    reason->id = member->id;
    reason->incarnation = member->incarnation;
    reason->why = why;
    return consensus_propose(m, command, bytes);
}

bool isolated_is_next(const struct membership *m, uint16_t slot)
{
    return m->isolation.next == slot;
}

bool isolated_propose(struct membership *m)
{
    struct isolation *severing = &m->isolation;
    const uint16_t waits = restarts_update(m);
    if (waits != STATE_NO_SLOT) /* it holds nothing, so no lease has to end */
        return isolate(m, waits, COMMAND_WHY_RESTARTS);
    if (membership_now(m) >= severing->look_ns) {
        severing->look_ns = membership_now(m) + m->config.data_away_ns / ISOLATION_LOOKS;
        decide(m);
    }
    if (severing->next != STATE_NO_SLOT &&
        (lease_book_ended(&m->leader.leases, severing->next) || MUTANT(severed_with_lease)) &&
        survivors_answered(m, DEPARTURE_ISOLATED, &severing->next, 1))
        return isolate(m, severing->next, (enum command_why)severing->why);
    return severing->back != STATE_NO_SLOT && propose(m, severing->back, false);
}

void isolated_begin(struct membership *m)
{
    struct isolation *severing = &m->isolation;
    const uint16_t most = m->config.members_max;
    memset(severing->said, 0, sizeof *severing->said * most);
    memset(severing->record, 0, sizeof *severing->record * most);
    memset(severing->disk, 0, sizeof *severing->disk * most);
    memset(severing->life, 0, sizeof *severing->life * most);
    severing->next = severing->back = STATE_NO_SLOT;
    severing->last_ns = membership_now(m);
    severing->look_ns = 0;
}

void isolated_create(struct membership *m, struct arena *arena)
{
    const uint16_t most = m->config.members_max;
    m->isolation.said = ARENA_ARRAY(arena, struct silence, most);
    m->isolation.member = ARENA_ARRAY(arena, struct severing_member, most);
    m->isolation.record = ARENA_ARRAY(arena, struct isolation_record, most);
    m->isolation.disk = ARENA_ARRAY(arena, struct disks_member, most);
    m->isolation.life = ARENA_ARRAY(arena, struct member_life, most);
    m->isolation.next = m->isolation.back = STATE_NO_SLOT;
}

/* ---- people ---- */

static void add_field(struct text *text, const char *name, uint64_t value)
{
    text_add(text, name);
    text_add_number(text, value);
}

void isolated_tell_why(const struct membership *m, struct text *text, uint16_t slot)
{
    static const char *const names[COMMAND_WHYS] = {"data", "disk", "restarts"};
    const struct state_member *member = &m->state.member[slot];
    const bool severed = member->state == STATE_UP && (member->flags & STATE_ISOLATED) != 0;
    if (severed) {
        text_add(text, " isolated=");
        text_add(text, names[member->why < COMMAND_WHYS ? member->why : COMMAND_WHY_DATA]);
    }
    if (!m->leader.leading)
        return;
    const struct isolation *severing = &m->isolation;
    const uint64_t well_ns = severing->record[slot].well_ns;
    const uint64_t end_ns = well_ns + isolated_well_for_ns(m, slot);
    if (severed && well_ns != 0)
        add_field(text,
            " back_ms=", end_ns > membership_now(m) ? (end_ns - membership_now(m)) / 1000000 : 0);
    if (severing->life[slot].early > 0)
        add_field(text, " early_deaths=", severing->life[slot].early);
    if (severing->disk[slot].sync_ms > 0)
        add_field(text, " disk_ms=", severing->disk[slot].sync_ms);
    if (severing->disk[slot].needed)
        text_add(text, " disk_needed=yes");
}

void isolated_tell_by(const struct membership *m, struct text *text, uint32_t id)
{
    bool any = false;
    for (uint16_t i = 0; m->leader.leading && i < m->state.slots; i++) {
        const struct silence *said = &m->isolation.said[i];
        for (unsigned c = 0; c < said->count; c++) {
            if (said->silent[c].id != id || m->state.member[i].state != STATE_UP)
                continue;
            text_add(text, any ? "," : " unheard_by=");
            text_add_number(text, m->state.member[i].id);
            any = true;
        }
    }
}
