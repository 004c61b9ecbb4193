/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members that restart at another address, as when all machines of a cluster get new ones.
 *
 * The cluster state knows a member's address; our own configuration may list another one. The
 * member is looked for at both. It is believed at an address that the state does not have only if
 * it shows the disk that the state knows: who lost that one may be anybody. The leader then writes
 * the new address into the state, before it takes the member up.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/membership/internal.h"

static bool is_same(struct torc_addr one, struct torc_addr other)
{
    return one.ip == other.ip && one.port == other.port;
}

struct torc_addr address_configured(
    const struct membership *m, uint32_t id, struct torc_addr otherwise)
{
    const struct ring_spec *spec = &m->control->config.spec;
    for (uint16_t i = 0; i < spec->members; i++)
        if (spec->member[i].id == id)
            return spec->member[i].address;
    return otherwise;
}

bool address_may_be(const struct peer *peer, struct torc_addr address)
{
    return is_same(address, peer->address) || is_same(address, peer->other);
}

/* Is it heard at the address where it was last? Then whoever speaks from the other one is not it.
 */
static bool is_heard(const struct membership *m, const struct peer *peer)
{
    return peer->incarnation != 0 && membership_now(m) - peer->heard_ns <= m->config.suspect_ns;
}

bool address_is_proven(const struct membership *m, const struct peer *peer,
    const struct wire_present *present, struct torc_addr from)
{
    const uint16_t slot = state_slot(&m->state, peer->id);
    if (!address_may_be(peer, from))
        return false;
    if (!is_same(from, peer->address) && is_heard(m, peer))
        return false;
    return slot == STATE_NO_SLOT || is_same(from, m->state.member[slot].address) ||
           m->state.member[slot].disk == present->disk || MUTANT(moved_unproven);
}

void address_found(struct peer *peer, struct torc_addr from)
{
    if (is_same(from, peer->address))
        return;
    peer->other = peer->address;
    peer->address = from;
}

/* Where a member is that shows the disk that the state knows. */
static struct torc_addr address_of(struct membership *m, const struct state_member *member)
{
    const struct control *control = m->control;
    const struct peer *peer = peer_find(m, member->id);
    if (member->id == own_id(m))
        return m->config.disk == member->disk ? control->member[control->self].address
                                              : member->address;
    return peer != NULL && peer->incarnation != 0 && peer->disk == member->disk ? peer->address
                                                                                : member->address;
}

bool address_has_changed(struct membership *m, const struct state_member *member)
{
    return !is_same(address_of(m, member), member->address);
}

bool address_propose(struct membership *m)
{
    uint8_t command[COMMAND_BYTES];
    struct command_move *move = (struct command_move *)command;
    struct command_place place[COMMAND_MOVE_MAX];
    unsigned count = 0;
    for (uint16_t i = 0; i < m->state.slots && count < COMMAND_MOVE_MAX; i++) {
        const struct state_member *member = &m->state.member[i];
        const struct torc_addr address = address_of(m, member);
        if (member->state != STATE_FREE && !is_same(address, member->address))
            place[count++] =
                (struct command_place){.id = member->id, .ip = address.ip, .port = address.port};
    }
    if (count == 0)
        return false;
    const uint16_t bytes = command_start(command, COMMAND_MOVE, count);
    memcpy(move->place, place, sizeof *place * count);
    return releases_all_apply(m) && state_moves_fit(&m->state, move) &&
           consensus_propose(m, command, bytes);
}
