/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader collects what restarted and former members report of their logs (kept_logs.c), so that
 * a chain can resume from one. The same reports name the workers that have stale copies (B3).
 */
#include <string.h>

#include "engine/control/leader/leader.h"
#include "engine/control/peers/peers.h"

static struct recovered_chain *kept_of(const struct membership *m, uint32_t partition)
{
    return &m->leader.recovered[(size_t)partition * (m->state.replicas_max + 2u)];
}

/* The member's report under its current incarnation; NULL: there is none. */
static struct recovered_chain *kept_find(
    const struct membership *m, uint32_t partition, uint16_t slot)
{
    struct recovered_chain *kept = kept_of(m, partition);
    for (unsigned i = 0; i < m->state.stride; i++)
        if (kept[i].slot == slot && kept[i].incarnation != 0 &&
            kept[i].incarnation == m->state.member[slot].incarnation)
            return &kept[i];
    return NULL;
}

bool recovered_is_ahead(const struct membership *m, uint32_t partition, uint16_t slot)
{
    const uint64_t resumed = m->state.chain[partition].resumed.epoch;
    const struct recovered_chain *kept = resumed != 0 ? kept_find(m, partition, slot) : NULL;
    return kept != NULL && kept->ahead_of == resumed;
}

/* What the leader loses with an entry, in rising order. */
enum kept_worth {
    WORTH_NOTHING, /* it is free, or its member has joined the chain since */
    WORTH_WORKER,  /* its member might join on another worker, which erases its copy (B3) */
    WORTH_AHEAD,   /* its log is ahead of the chain (rule 10c) */
    WORTH_AWAITED, /* the chain waits for its log, so it is never replaced */
};

static enum kept_worth worth_of(
    const struct membership *m, uint32_t partition, const struct recovered_chain *kept)
{
    if (kept->incarnation == 0 || kept_find(m, partition, kept->slot) != kept)
        return WORTH_NOTHING;
    if (state_awaits_log(&m->state, partition, kept->slot) ||
        state_is_former(&m->state, partition, kept->slot))
        return WORTH_AWAITED;
    if (recovered_is_ahead(m, partition, kept->slot))
        return WORTH_AHEAD;
    return state_position(&m->state, partition, kept->slot) < 0 ? WORTH_WORKER : WORTH_NOTHING;
}

/* Returns the entry that a new report replaces, or NULL. */
static struct recovered_chain *kept_spare(const struct membership *m, uint32_t partition)
{
    struct recovered_chain *kept = kept_of(m, partition), *spare = NULL;
    enum kept_worth least = WORTH_AWAITED;
    for (unsigned i = 0; i < m->state.stride; i++) {
        const enum kept_worth worth = worth_of(m, partition, &kept[i]);
        if (worth < least) {
            spare = &kept[i];
            least = worth;
        }
    }
    return spare;
}

/* Returns the entry for a fact, or NULL. The member repeats its report as long as it may matter. */
static struct recovered_chain *kept_for(
    struct membership *m, uint32_t id, uint32_t partition, const struct wire_fact *fact)
{
    const uint16_t slot = state_slot(&m->state, id);
    const uint64_t incarnation = peer_incarnation(m, id);
    const bool is_held = fact->what == WIRE_FACT_HELD;
    if (!m->leader.leading || slot == STATE_NO_SLOT || partition == RING_NO_PLACE ||
        m->state.member[slot].incarnation != incarnation ||
        is_held != state_is_former(&m->state, partition, slot) ||
        (is_held && fact->chain_epoch != m->state.chain[partition].epoch))
        return NULL;
    struct recovered_chain *kept = kept_find(m, partition, slot);
    if (kept == NULL && (is_held || fact->what == WIRE_FACT_KEPT) &&
        (kept = kept_spare(m, partition)) != NULL) {
        *kept = (struct recovered_chain){.incarnation = incarnation, .slot = slot};
        leader_note_input(m);
    }
    return kept;
}

void recovered_note_held(struct membership *m, uint32_t id, const struct wire_fact fact[HELD_FACTS])
{
    for (unsigned i = 0; i < HELD_FACTS; i++)
        if (fact[i].what != WIRE_FACT_HELD + i || fact[i].partition != fact->partition)
            return;
    const uint32_t partition = state_place_of(&m->state, fact->partition);
    struct recovered_chain *kept = kept_for(m, id, partition, fact);
    if (kept == NULL)
        return;
    const bool is_news = kept->held_epoch != fact->chain_epoch || kept->suspect != fact->suspect;
    kept->held_epoch = fact->chain_epoch;
    kept->worker = fact->worker;
    kept->suspect = fact->suspect;
    kept->last = fact[1].chain_epoch;
    kept->last_epoch = fact[2].chain_epoch;
    kept->committed = fact[3].chain_epoch;
    if ((fact->suspect & WIRE_KEPT_AHEAD) != 0)
        kept->ahead_of = m->state.chain[partition].resumed.epoch;
    if (is_news)
        leader_note_input(m);
}

static bool says_the_same(const struct recovered_chain *one, const struct recovered_chain *other)
{
    return one->last == other->last && one->last_epoch == other->last_epoch &&
           one->committed == other->committed && one->ahead_of == other->ahead_of &&
           one->worker == other->worker && one->suspect == other->suspect &&
           one->has_epoch == other->has_epoch && one->has_commit == other->has_commit;
}

void recovered_note(struct membership *m, uint32_t id, const struct wire_fact *fact)
{
    const uint32_t partition = state_place_of(&m->state, fact->partition);
    struct recovered_chain *kept = kept_for(m, id, partition, fact);
    if (kept == NULL)
        return;
    const struct recovered_chain before = *kept;
    if (fact->what == WIRE_FACT_KEPT_EPOCH) {
        kept->last_epoch = fact->chain_epoch;
        kept->has_epoch = true;
    } else if (fact->what == WIRE_FACT_KEPT_COMMIT) {
        kept->committed = fact->chain_epoch;
        kept->has_commit = true;
    } else {
        kept->last = fact->chain_epoch;
        kept->worker = fact->worker;
        kept->suspect = fact->suspect;
        if ((fact->suspect & WIRE_KEPT_AHEAD) != 0)
            kept->ahead_of = m->state.chain[partition].resumed.epoch;
    }
    if (!says_the_same(kept, &before))
        leader_note_input(m);
}

uint8_t recovered_worker(
    const struct membership *m, uint32_t partition, uint16_t slot, uint8_t otherwise)
{
    const struct recovered_chain *kept = kept_find(m, partition, slot);
    const bool is_present = kept != NULL && (kept->suspect & WIRE_KEPT_NOTHING) == 0 &&
                            kept->worker < m->state.member[slot].workers;
    return is_present ? (uint8_t)kept->worker : otherwise;
}

void recovered_forget(struct membership *m, uint32_t partition)
{
    memset(kept_of(m, partition), 0, m->state.stride * sizeof *m->leader.recovered);
}

/* A member reports what its disk kept right behind its first heartbeat as a member. */
#define REPORT_HEARTBEATS 2u

void recovered_heard(struct membership *m, uint16_t slot, struct peer *peer, uint64_t incarnation)
{
    struct peer_kept *kept = &peer->kept;
    if (m->state.member[slot].incarnation != incarnation || m->state.member[slot].state != STATE_UP)
        return;
    if (kept->incarnation != incarnation)
        *kept = (struct peer_kept){.incarnation = incarnation, .epoch = m->state.epoch};
    if (kept->heartbeats == REPORT_HEARTBEATS || peer->epoch < kept->epoch)
        return;
    if (++kept->heartbeats == REPORT_HEARTBEATS)
        leader_note_input(m); /* it may join its chains now */
}

void recovered_expect(struct membership *m, uint16_t slot)
{
    struct peer *peer = peer_find(m, m->state.member[slot].id);
    if (peer != NULL)
        peer->kept = (struct peer_kept){0};
}

bool recovered_is_reported(struct membership *m, uint32_t partition, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    const struct peer *peer = peer_find(m, member->id);
    const bool is_on_disk =
        state_class_of(&m->state, partition)->durability == RING_DURABILITY_DISK && logs_count(m);
    if ((!is_on_disk && member->workers == 1) || member->id == own_id(m))
        return true;
    return peer != NULL && peer->kept.incarnation == member->incarnation &&
           peer->kept.heartbeats == REPORT_HEARTBEATS;
}

/* At level 3 a report has several facts, which may be in different packets. */
static bool has_all_facts(const struct recovered_chain *kept)
{
    return (kept->has_epoch || (kept->suspect & WIRE_KEPT_NOTHING) != 0) &&
           (kept->has_commit || (kept->suspect & WIRE_KEPT_DAMAGED) == 0);
}

struct holder_report recovered_report(const struct membership *m, uint32_t partition, uint16_t slot)
{
    const struct state *state = &m->state;
    const struct recovered_chain *kept = kept_find(m, partition, slot);
    if (kept == NULL || state->member[slot].state != STATE_UP)
        return (struct holder_report){0};
    /* A former member's copy changes whenever it joins, so its report counts for one chain epoch.
     */
    const bool is_known = state_is_former(state, partition, slot)
                              ? kept->held_epoch == state->chain[partition].epoch
                              : state->level < LEVEL_0_3 || has_all_facts(kept);
    return (struct holder_report){.is_known = is_known,
        .suspect = kept->suspect,
        .committed = kept->committed,
        .log = {kept->last_epoch, kept->last, slot, recovered_worker(m, partition, slot, 0)}};
}

uint16_t recovered_newly_ahead(const struct membership *m, uint32_t partition)
{
    const struct recovered_chain *kept = kept_of(m, partition);
    for (unsigned i = 0; i < m->state.stride && m->state.chain[partition].resumed.epoch != 0; i++)
        if (kept[i].ahead_of != 0 && recovered_is_ahead(m, partition, kept[i].slot) &&
            state_may_note_ahead(&m->state, partition, kept[i].slot))
            return kept[i].slot;
    return STATE_NO_SLOT;
}
