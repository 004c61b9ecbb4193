/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Seeds that change. The driver looks their names up again while the client finds no node.
 */
#include <string.h>

#include "engine/client/core.h"

#define LOST_POLLS 8u /* in a row that bring no ring, while calls wait for one */

bool client_core_is_lost(const struct client_core *core)
{
    if (core->ring == NULL || core->ring_unanswered >= LOST_POLLS)
        return true;
    return core->ring_polls >= LOST_POLLS && core->silent != 0;
}

void client_core_seeds(struct client_core *core, const struct torc_addr *seed, uint32_t seeds)
{
    TORC_ASSERT(seeds >= 1 && seeds <= CLIENT_SEEDS_MAX);
    memcpy(core->config.seed, seed, sizeof *seed * seeds);
    core->config.seeds = seeds;
    core->seed_next %= seeds;
    core->seeds_refused = core->mtu.small_seeds = 0;
}
