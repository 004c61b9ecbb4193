/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a node knows, for dpdk-telemetry.py and telegraf:
 *
 *   /torc/stats         counters of the whole node, and whatever is of no worker
 *   /torc/workers       the numbers of its workers; /torc/workers,N: the counters of worker N
 *   /torc/ring          the members of each partition, the head first; /torc/ring,P: from partition
 * P
 */
#ifndef DPDK_DPDK_TELEMETRY_H
#define DPDK_DPDK_TELEMETRY_H

#include <stddef.h>

struct torc_dpdk_telemetry {
    /* Write lines of "name value", and "partition member member ...". Return the length of the
     * text, or a negative number. A thread of DPDK calls them; they may take a second. */
    int (*stats)(void *context, char *text, size_t bytes);
    int (*ring)(void *context, char *text, size_t bytes);
    void *context;
};

/* After EAL has started, for one node at a time. */
void torc_dpdk_telemetry_start(const struct torc_dpdk_telemetry *source);
/* Returns once nobody calls the source any more; the commands then answer that there is no node. */
void torc_dpdk_telemetry_stop(void);

#endif
