/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Exactly once (rule 11). The head recognizes a repeated request (session_head.c), and every member
 * checks again before it applies an entry (session_apply.c). This file keeps the table.
 *
 * A vnode's sessions lie in an open-addressing table of cache lines, by the id's hash, never more
 * than two thirds full; removal shifts back what follows, so there are no tombstones. The line has
 * the newest answer. Earlier answers that the client still awaits lie apart, by the session's
 * index, which it keeps when its line is moved. So the next request of a client that awaits no
 * other one touches the line alone.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/session/session_record.h"
#include "engine/replication/session/session_table.h"

struct session_table *session_create(
    struct arena *arena, uint32_t vnodes, uint32_t sessions, uint32_t window)
{
    TORC_ASSERT(window != 0 && (window & (window - 1)) == 0);
    TORC_ASSERT(sessions != 0 && (uint64_t)vnodes * sessions < UINT32_MAX / 4);
    uint32_t places = 2;
    while (places < sessions + sessions / 2 + 1)
        places *= 2;
    size_t all = (size_t)vnodes * sessions;
    struct session_table *table = ARENA_ARRAY(arena, struct session_table, 1);
    struct session_table made = {
        .place = ARENA_ARRAY(arena, struct session, (size_t)vnodes * places),
        .answer = ARENA_ARRAY(arena, struct session_slot, all * window),
        .skipped = ARENA_ARRAY(arena, uint32_t, all * window),
        .nonce = ARENA_ARRAY(arena, uint64_t, all),
        .where = ARENA_ARRAY(arena, uint32_t, all),
        .unused = ARENA_ARRAY(arena, uint32_t, all),
        .vnodes = ARENA_ARRAY(arena, struct session_vnode, vnodes),
        .changes = 1,
        .sessions = sessions,
        .places_mask = places - 1,
        .places_log2 = (uint32_t)__builtin_ctz(places),
        .window = window,
        .window_shift = (uint32_t)__builtin_ctz(window),
    };
    session_take_snapshots(&made, arena, vnodes);
    if (table == NULL)
        return NULL;
    *table = made;
    for (uint32_t vnode = 0; vnode < vnodes; vnode++) {
        table->vnodes[vnode].changed = 1;
        for (uint32_t i = 0; i < sessions; i++) {
            table->unused[vnode * sessions + i] = (vnode + 1) * sessions - 1 - i;
            table->where[vnode * sessions + i] = SESSION_NOWHERE;
        }
    }
    return table;
}

void session_clock(struct session_table *table, uint64_t now_ns)
{
    if (now_ns > table->now_ns)
        table->now_ns = now_ns;
}

/* ---- the table of places ---- */

__attribute__((noinline)) struct session *session_look_further(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    struct session *places = session_vnode_places(table, vnode);
    uint64_t at = session_home(table->places_log2, id);
    while (places[at].number != 0) {
        if (places[at].number == id->number && places[at].epoch == id->epoch)
            return &places[at];
        at = (at + 1) & table->places_mask;
    }
    return NULL;
}

struct session *session_look_up(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    return session_find(table, vnode, id);
}

/* ---- opening and closing ---- */

bool session_by_opener(const struct session_table *table, uint32_t vnode,
    struct session_opener opener, struct wire_session *id)
{
    const size_t first = (size_t)vnode * table->sessions;

    for (size_t i = first; i < first + table->sessions; i++) {
        if (table->nonce[i] != opener.nonce || table->where[i] == SESSION_NOWHERE)
            continue;
        const struct session *session = &session_vnode_places(table, vnode)[table->where[i]];
        const struct wire_session found = session_id(session);
        if (session->life == opener.life &&
            (wire_session_account(&found) == opener.account || MUTANT(opener_of_any_account))) {
            *id = found;
            return true;
        }
    }
    return false;
}

struct session *session_make(struct session_table *table, uint32_t vnode,
    const struct wire_session *id, struct session_opener opener)
{
    struct session_vnode *owner = &table->vnodes[vnode];
    const uint32_t *unused = &table->unused[(size_t)vnode * table->sessions];
    TORC_ASSERT(owner->count < table->sessions);
    struct session made = {.epoch = id->epoch,
        .number = id->number,
        .life = opener.life,
        .used_ns = opener.life == 0 ? 0 : table->now_ns, /* unusable, so it ends first */
        .index = unused[table->sessions - 1 - owner->count],
        .checked = table->changes};
    if (TORC_UNLIKELY(table->frozen_now != 0))
        session_keep(table, vnode, made.index);
    table->nonce[made.index] = opener.nonce;
    memset(session_answer_slot(table, &made, 0), 0, table->window * sizeof(struct session_slot));
    memset(session_skipped_slot(table, &made, 0), 0, table->window * sizeof(uint32_t));
    owner->count++;

    struct session *places = session_vnode_places(table, vnode);
    uint32_t at = (uint32_t)session_home(table->places_log2, id);
    while (places[at].number != 0)
        at = (at + 1) & table->places_mask;
    places[at] = made;
    table->where[made.index] = at;
    return &places[at];
}

uint16_t session_open(struct session_table *table, uint32_t vnode, uint64_t epoch, uint64_t number,
    struct session_opener opener, struct wire_session *id)
{
    TORC_ASSERT(number != 0);
    if (session_by_opener(table, vnode, opener, id))
        return TORC_STATUS_OK;
    if (table->vnodes[vnode].count == table->sessions)
        return TORC_STATUS_SESSIONS_FULL;
    *id = (struct wire_session){.epoch = epoch, .number = number};
    session_make(table, vnode, id, opener);
    return TORC_STATUS_OK;
}

/* Empties a place, and moves back those after it that would not be found across the hole. */
static void session_place_clear(struct session_table *table, uint32_t vnode, uint32_t hole)
{
    struct session *places = session_vnode_places(table, vnode);
    uint32_t mask = table->places_mask;
    for (uint32_t at = (hole + 1) & mask; places[at].number != 0; at = (at + 1) & mask) {
        const struct wire_session id = session_id(&places[at]);
        uint32_t home = (uint32_t)session_home(table->places_log2, &id);
        if (((at - home) & mask) < ((at - hole) & mask))
            continue;
        places[hole] = places[at];
        table->where[places[hole].index] = hole;
        hole = at;
    }
    memset(&places[hole], 0, sizeof places[hole]);
}

void session_close(struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    const struct session *session = session_find(table, vnode, id);
    if (session == NULL)
        return;
    struct session_vnode *owner = &table->vnodes[vnode];
    uint32_t *unused = &table->unused[(size_t)vnode * table->sessions];
    if (TORC_UNLIKELY(table->frozen_now != 0))
        session_keep(table, vnode, session->index);
    owner->count--;
    unused[table->sessions - 1 - owner->count] = session->index;
    table->where[session->index] = SESSION_NOWHERE;
    session_place_clear(table, vnode, (uint32_t)(session - session_vnode_places(table, vnode)));
}

uint32_t session_count(const struct session_table *table, uint32_t vnode)
{
    return table->vnodes[vnode].count;
}
