/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What stories of live control share: how they begin, and what operators read.
 */
#ifndef CONTROL_MEMBERSHIP_STORY_H
#define CONTROL_MEMBERSHIP_STORY_H

#include "engine/control/report/report.h"
#include "tests/harness/membership_fixture.h"

#define FAILOVER (SIM_LEASE + 50 * MS)

/* All chains at full strength, and everybody holds a lease. */
static inline struct sim *story_served(uint32_t members, uint32_t nodes, uint16_t replicas)
{
    struct sim *sim = sim_begin(members * 100 + nodes, members, nodes, replicas);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, replicas), 2000 * MS);
    for (uint32_t i = 0; i < members; i++)
        (void)SIM_UNTIL(sim, sim_leased(sim, i), 100 * MS);
    return sim;
}

/* Does the leader's status say that in the line that begins so? */
static inline bool story_says(const struct sim *sim, const char *line, const char *what)
{
    const uint32_t leader = sim_leader(sim);
    if (leader == SIM_NODES)
        return false;
    struct membership *live = sim->node[leader].control->membership;
    status_write(live);
    const char *at = (const char *)live->status.text, *end = at + live->status.bytes;
    for (const char *next; at < end; at = next + 1) {
        char text[512];
        next = memchr(at, '\n', (size_t)(end - at));
        assert_non_null(next);
        (void)snprintf(text, sizeof text, "%.*s", (int)(next - at), at);
        if (strncmp(text, line, strlen(line)) == 0 && strstr(text, what) != NULL)
            return true;
    }
    return false;
}

#endif
