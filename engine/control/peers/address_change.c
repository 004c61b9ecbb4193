/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members that restart at another address, as when all machines of a cluster get new ones.
 *
 * The cluster state knows a member's address; this node's configuration may list another one. The
 * member is looked for at both. It is believed at an address that the state does not have only if
 * it shows the disk that the state knows: a node without that disk may be any node. The leader then
 * writes the new address into the state, before it takes the member up.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/control/peers/peers.h"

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
    return address_equals(address, peer->address) || address_equals(address, peer->other);
}

bool address_is_proven(const struct membership *m, const struct peer *peer,
    const struct wire_present *present, struct torc_addr from)
{
    const struct state_member *member = state_member(&m->state, peer->id);
    if (!address_may_be(peer, from))
        return false;
    /* While the peer is heard at its last address, a sender at the other one is another node. */
    if (!address_equals(from, peer->address) && peer_is_heard(m, peer))
        return false;
    return member == NULL || address_equals(from, member->address) ||
           member->disk == present->disk || MUTANT(moved_unproven);
}

void address_found(struct peer *peer, struct torc_addr from)
{
    if (address_equals(from, peer->address))
        return;
    peer->other = peer->address;
    peer->address = from;
}

/* The address at which the member has shown the disk that the state knows; else the state's. */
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
    return !address_equals(address_of(m, member), member->address);
}

bool address_propose(struct membership *m)
{
    uint8_t command[COMMAND_BYTES];
    struct command_move *move = (struct command_move *)command;
    struct command_address place[COMMAND_MOVE_MAX];
    unsigned count = 0;
    for (uint16_t i = 0; i < m->state.slots && count < COMMAND_MOVE_MAX; i++) {
        const struct state_member *member = &m->state.member[i];
        const struct torc_addr address = address_of(m, member);
        if (member->state != STATE_FREE && !address_equals(address, member->address))
            place[count++] =
                (struct command_address){.id = member->id, .ip = address.ip, .port = address.port};
    }
    if (count == 0)
        return false;
    command_start(command, COMMAND_MOVE, count);
    memcpy(move->place, place, sizeof *place * count);
    return state_moves_fit(&m->state, move) && consensus_propose(m, move);
}
