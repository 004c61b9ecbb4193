/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides whether a ring is of the client's own cluster, and whether to change over to another.
 * Clusters with the same name have the same id. The other one may be the successor of a cluster
 * that was lost, or a stranger that has got the address of a member.
 *
 * Generations tell clusters apart, but those of the first release have none. For them we use that
 * one process at a time has an address. Say that the client's ring has incarnation A at an address,
 * and B answers there now. B started after A, so each ring of this cluster with B is newer than the
 * client's. If B's ring has B and is older, it is another cluster's.
 *
 * The client changes over only if its own cluster cannot be serving: the other one answers at most
 * of its addresses, or no member answers for a while. The client's ring may be too old to show
 * that, so it asks its seeds as well (survey.c). Afterwards it never takes a ring from survivors of
 * the old cluster, unless an operator has chosen them since by a forced recovery.
 */
#include <string.h>

#include "engine/client/core.h"

#define SILENCE_NS 2000000000u
#define MOVED_NS   500000000u /* for a member to report that most others have new addresses */
#define GAP_MAX_NS 250000000u /* that counts of a gap: a program may not have run its client */

bool client_ring_has_process(const struct ring *ring, uint64_t incarnation)
{
    for (uint32_t i = 0; incarnation != 0 && i < ring->members; i++)
        if (ring->member[i].incarnation == incarnation)
            return true;
    return false;
}

/* Returns the incarnation that a ring has at an address; 0: none. */
static uint64_t incarnation_at(const struct ring *ring, struct torc_addr address)
{
    for (uint32_t i = 0; i < ring->members; i++)
        if (ring->member[i].address.ip == address.ip &&
            ring->member[i].address.port == address.port)
            return ring->member[i].incarnation;
    return 0;
}

bool client_rings_are_disjoint(const struct ring *a, const struct ring *b)
{
    for (uint32_t i = 0; i < a->members; i++)
        if (client_ring_has_process(b, a->member[i].incarnation))
            return false;
    return true;
}

void client_history_answered(struct client_core *core, uint64_t incarnation)
{
    core->history.answerer = incarnation;
    for (uint32_t i = 0; core->ring != NULL && incarnation != 0 && i < core->ring->members; i++) {
        if (core->ring->member[i].incarnation != incarnation)
            continue;
        core->history.silence_ns = 0;
        core->history.is_taken[i] = false;
    }
}

bool client_history_replaced(const struct client_core *core)
{
    const uint64_t known = incarnation_at(core->ring, core->ring_fetch.to);
    const uint64_t answerer = core->history.answerer;
    return answerer != 0 && answerer != known && known != 0;
}

/* A forced election changes the generation too, but keeps its lineage. */
bool client_history_differs(const struct ring *own, uint64_t epoch, uint32_t generation)
{
    const bool was_forced = wire_epoch_recoveries(own->epoch | epoch) != 0;
    if (own->generation == 0 || generation == 0)
        return false;
    return was_forced ? wire_lineage(own->generation) != wire_lineage(generation)
                      : own->generation != generation;
}

/* True if the generations show that `ring` is of another cluster. */
static bool is_other_generation(const struct ring *own, const struct ring *ring)
{
    return client_history_differs(own, ring->epoch, ring->generation) &&
           client_rings_are_disjoint(own, ring);
}

/* Returns at how many of the own addresses the cluster of `ring` has answered. Its ring alone
 * proves nothing, since one survivor of an earlier cluster lists them all. So after each new
 * address, the client at once asks the next one that is listed. */
static uint32_t count_taken(struct client_core *core, const struct ring *ring)
{
    struct client_history *history = &core->history;
    const struct ring_member *unasked = NULL;
    uint32_t taken = 0;
    bool is_new = false;
    for (uint32_t i = 0; i < core->ring->members; i++) {
        const struct ring_member *member = &core->ring->member[i];
        const uint64_t other = incarnation_at(ring, member->address);
        if (member->incarnation == 0 || other == 0)
            continue;
        if (other == history->answerer && !history->is_taken[i])
            history->is_taken[i] = is_new = true;
        if (history->is_taken[i])
            taken++;
        else
            unasked = member;
    }
    if (is_new && unasked != NULL) {
        core->ring_reporter = unasked->address;
        core->ring_reported_ns = core->now_ns;
    }
    return taken;
}

/* Call each time that another cluster has answered with `ring`. True if the own one is gone. */
static bool own_is_gone(struct client_core *core, const struct ring *ring)
{
    struct client_history *history = &core->history;
    const uint32_t taken = count_taken(core, ring);
    uint32_t members = 0;
    for (uint32_t i = 0; i < core->ring->members; i++)
        members += core->ring->member[i].incarnation != 0;
    const uint64_t gap_ns = history->seen_ns != 0 ? core->now_ns - history->seen_ns : 0;
    const uint64_t counted_ns = gap_ns < GAP_MAX_NS ? gap_ns : GAP_MAX_NS;
    history->seen_ns = core->now_ns;
    history->silence_ns += counted_ns;
    history->outvoted_ns = 2 * taken > members ? history->outvoted_ns + counted_ns : 0;
    return taken == members || history->outvoted_ns >= MOVED_NS ||
           history->silence_ns >= SILENCE_NS;
}

void client_history_leave(struct client_core *core)
{
    struct client_history *history = &core->history;
    history->recoveries = wire_epoch_recoveries(core->ring->epoch);
    history->seen_ns = history->silence_ns = history->outvoted_ns = 0;
    memset(history->is_taken, 0, sizeof history->is_taken);
    history->formers = core->ring->members;
    for (uint32_t i = 0; i < core->ring->members; i++)
        history->former[i] = core->ring->member[i].incarnation;
    core->counters.clusters_followed++;
}

static bool is_other_cluster(const struct client_core *core, const struct ring *ring)
{
    if (ring->epoch >= core->ring->epoch)
        return is_other_generation(core->ring, ring);
    return client_history_replaced(core) && client_ring_has_process(ring, core->history.answerer) &&
           client_rings_are_disjoint(core->ring, ring);
}

/* True if the ring is of the cluster that the client has left. */
static bool is_former(const struct client_history *history, const struct ring *ring)
{
    for (uint32_t i = 0; i < history->formers; i++)
        if (client_ring_has_process(ring, history->former[i]))
            return true;
    return false;
}

enum client_kinship client_history_judge(struct client_core *core, const struct ring *ring)
{
    if (ring->cluster != core->ring->cluster)
        return CLIENT_RING_UNWANTED;
    if (is_former(&core->history, ring)) {
        const bool was_chosen = wire_epoch_recoveries(ring->epoch) > core->history.recoveries;
        return was_chosen ? CLIENT_RING_OF_SUCCESSOR : CLIENT_RING_UNWANTED;
    }
    if (is_other_cluster(core, ring))
        return own_is_gone(core, ring) ? CLIENT_RING_OF_SUCCESSOR : CLIENT_RING_UNWANTED;
    return ring->epoch >= core->ring->epoch ? CLIENT_RING_OWN : CLIENT_RING_UNWANTED;
}
