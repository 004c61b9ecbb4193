/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/cluster/log_tally.h"

#include "engine/wire/control.h"

bool log_tally_add(struct log_tally *tally, unsigned suspect, uint64_t last, uint64_t committed)
{
    tally->reported++;
    if ((suspect & WIRE_KEPT_DAMAGED) != 0) {
        tally->committed = committed > tally->committed ? committed : tally->committed;
        return false;
    }
    if ((suspect & WIRE_KEPT_NOTHING) != 0) {
        tally->empty++;
        return false;
    }
    tally->last = last > tally->last ? last : tally->last;
    tally->torn += (suspect & WIRE_KEPT_TORN) != 0;
    tally->whole += (suspect & WIRE_KEPT_TORN) == 0;
    tally->proven += (suspect & WIRE_KEPT_PROVEN) != 0;
    return true;
}

bool log_tally_shows_loss(const struct log_tally *tally)
{
    return tally->committed > tally->last;
}

bool log_tally_suffices(const struct log_tally *tally, const struct state *state, uint32_t place)
{
    if (log_tally_shows_loss(tally))
        return false;
    /* Rule 10b: a stop mark proves a log. */
    if (tally->proven > 0)
        return true;
    /* Rule 10a: a log that lost its end may look whole, so a second log has to confirm it. Both may
     * be torn, which is the normal result of a power failure. */
    if (tally->whole + tally->torn >= 2)
        return true;
    const struct state_chain *chain = &state->chain[place];
    unsigned lost = 0; /* members whose disks a forced recovery has given up */
    for (unsigned i = 0; i < state_holders_of(state, place); i++)
        lost += state_was_lost(&state->member[state_holder(state, place, i).slot]);
    if (tally->reported + lost < state_holders_of(state, place))
        return false;
    /* No other log can come. Without a whole one, a member that lost its disk may have had more. */
    const bool has_all_disks = lost == 0 && (chain->flags & STATE_CHAIN_SHORT) == 0;
    /* N2: a missing log is no empty one. Only if no holder has ever synced the replica did the
     * chain stop before its first commit. */
    const bool is_new = tally->empty > 0 && tally->empty == tally->reported;
    return tally->whole > 0 || (has_all_disks && (tally->torn > 0 || is_new));
}
