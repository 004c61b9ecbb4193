/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members of two releases, as while an operator upgrades a cluster node by node. A node refuses
 * commands that it does not know, and its cluster state would differ from the others' for good. So
 * a leader proposes those that older releases refuse (command.h names them) only while every member
 * applies them. A member reports that in PRESENT. For a member that is down, the state tells it:
 * the state has a lease's length only of members that apply them.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/control/internal.h"

bool releases_is_older(struct membership *m, const struct state_member *member)
{
    const struct peer *peer = peer_find(m, member->id);
    return member->id != own_id(m) && peer != NULL && peer->incarnation != 0 && !peer->applies_all;
}

static bool applies_all(struct membership *m, const struct state_member *member)
{
    if (member->state == STATE_FREE || member->id == own_id(m))
        return true;
    const struct peer *peer = peer_find(m, member->id);
    if (peer != NULL && peer->incarnation != 0)
        return peer->applies_all;
    return member->lease != 0 || member->incarnation == 0; /* or it never was there */
}

bool releases_all_apply(struct membership *m)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (!applies_all(m, &m->state.member[i]) && !MUTANT(older_refuses))
            return false;
    return true;
}

/* Of a member that this leader has not heard, only limits that were set before prove it. */
bool releases_all_limit_transfers(struct membership *m)
{
    const bool were_set =
        memcmp(&m->state.transfers, &(struct state_transfers){0}, sizeof m->state.transfers) != 0;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &m->state.member[i];
        if (member->state == STATE_FREE || member->id == own_id(m) || member->incarnation == 0)
            continue;
        const struct peer *peer = peer_find(m, member->id);
        if (peer != NULL && peer->incarnation != 0 ? !peer->limits_transfers : !were_set)
            return false;
    }
    return true;
}
