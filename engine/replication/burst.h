/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Committed entries of many vnodes, on their way into the service (apply.c).
 */
#ifndef REPLICATION_BURST_H
#define REPLICATION_BURST_H

#include "engine/replication/chain.h"
#include "engine/replication/session.h"
#include "engine/services/service.h"

#define VNODE_BURST_CHAINS  64u
#define VNODE_BURST_ENTRIES TORC_AHEAD_MOST

struct vnode_burst {
    uint32_t chains;  /* whose logs may have more committed entries than were taken */
    uint32_t entries; /* that are to be applied */
    struct chain *chain[VNODE_BURST_CHAINS];
    /* of each entry */
    const struct wire_entry *entry[VNODE_BURST_ENTRIES];
    struct chain *of[VNODE_BURST_ENTRIES];
    struct torc_ahead key[VNODE_BURST_ENTRIES];
    struct session *home[VNODE_BURST_ENTRIES]; /* where its session should be */
    struct service_place *place[VNODE_BURST_ENTRIES];
};

#endif
