/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides how a chain continues that no member serves: from a holder's log, from a stale copy,
 * empty, or not yet (N6 and N7 in docs/internals/holders.md). The leader collects the evidence, and
 * proposes the step.
 *
 * Context: pure functions.
 */
#ifndef CLUSTER_CONTINUATION_H
#define CLUSTER_CONTINUATION_H

#include "engine/cluster/state.h"

/* Where a copy is, and the last entry with which a chain would continue from it. */
struct copy_end {
    uint64_t epoch, number;
    uint16_t slot;
    uint8_t worker;
};

struct holder_report {
    bool is_known;      /* the holder is up, and has reported */
    uint8_t suspect;    /* enum wire_kept_suspect */
    uint64_t committed; /* of a damaged log: its last readable commit index */
    struct copy_end log;
};

/* What members have reported of one chain. */
struct chain_evidence {
    struct holder_report holder[STATE_HOLDERS_MAX]; /* in the order of state_holder */
    bool trusts_sync;                               /* rule 10e */
    bool is_surveyed;      /* each member that is up has listed its stale copies */
    uint8_t stale_state;   /* enum wire_copy_state of the newest one */
    struct copy_end stale; /* with its last committed entry */
};

#define CONTINUATION_WAITS 0u
struct continuation {
    uint8_t step;         /* enum command_step_type, or CONTINUATION_WAITS */
    struct copy_end with; /* all 0 if the step concerns no member */
    /* For operators. */
    uint16_t silent;    /* the slot of a holder that is up and has not reported, or STATE_NO_SLOT */
    bool prefers_stale; /* a reset would take the stale copy */
};

struct continuation continuation_decide(
    const struct state *state, uint32_t place, const struct chain_evidence *evidence);

#endif
