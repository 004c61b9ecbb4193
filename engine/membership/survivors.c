/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Who takes a member out of a chain leaves it to the others, and they may just have died: of that
 * nobody knows for some heartbeats, and a packet that was long under way hides it for longer. So
 * one of them has to answer first, a question that was asked since the member is to go.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/membership/internal.h"

#define MATES_FORGET_HEARTBEATS 4u /* not asked for so long: it was about others */

bool survivor_answered_since(
    struct membership *m, const struct state_member *member, uint64_t at_ns)
{
    struct peer *peer = peer_find(m, member->id);
    if (member->id == own_id(m)) /* we may be another ourselves */
        return member->incarnation == m->control->config.incarnation || MUTANT(former_self_counts);
    return peer != NULL && peer->incarnation == member->incarnation &&
           peer_answered_since(m, peer, at_ns);
}

/* Does a chain that loses somebody keep one who lives? Or else nobody: then it waits, whole. */
static bool mate_lives(
    struct membership *m, uint32_t partition, const bool goes[TORC_NODES_MAX], uint64_t since_ns)
{
    const struct state_chain *chain = &m->state.chain[partition];
    const struct ring_replica *place = state_places(&m->state, partition);
    bool loses = false, keeps = false;
    for (unsigned i = 0; i < chain->length; i++)
        loses |= goes[place[i].member];
    for (unsigned i = 0; i < chain->length && loses; i++) {
        const struct state_member *member = &m->state.member[place[i].member];
        if (goes[place[i].member] || member->state != STATE_UP || (chain->restarted >> i & 1) != 0)
            continue;
        if (survivor_answered_since(m, member, since_ns))
            return true;
        keeps = true;
    }
    return !keeps;
}

bool survivors_answered(
    struct membership *m, enum departure why, const uint16_t *slot, unsigned count)
{
    struct survivors_check *mates = &m->leader.survivors[why];
    bool goes[TORC_NODES_MAX] = {false}, all_answered = true;
    const uint64_t now_ns = membership_now(m);
    if (now_ns - mates->looked_ns > MATES_FORGET_HEARTBEATS * m->config.heartbeat_ns)
        mates->since_ns = now_ns;
    mates->looked_ns = now_ns;
    for (unsigned i = 0; i < count; i++)
        goes[slot[i]] = true;
    for (uint32_t p = 0; p < m->state.places && m->state.claimed; p++)
        all_answered &= mate_lives(m, p, goes, mates->since_ns);
    return all_answered || MUTANT(mates_unasked);
}
