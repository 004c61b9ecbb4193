/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transfers, the copies of replicas between nodes: what runs, and limits on that.
 *
 * Context: as all calls of a client, one thread at a time. Both calls wait for their answer.
 */
#ifndef TORC_TRANSFERS_H
#define TORC_TRANSFERS_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Writes what node `node` knows of transfers. The leader lists all, in
 * lines such as "transfer.7 class=0 epoch=12 from=1 to=4 bytes=10922", "queue.per_node 48" and
 * "limit.count 64". Each node adds its side of those that it takes part in:
 * "own.7 class=0 epoch=12 bytes=4096 why=source_busy". Returns as torc_client_stats does.
 */
int torc_client_transfers(
    struct torc_client *client, uint32_t node, uint64_t timeout_ns, char *text, size_t bytes);

enum torc_transfer_field {
    TORC_TRANSFERS_COUNT = 1,
    TORC_TRANSFERS_PER_NODE = 2,
    TORC_TRANSFERS_BANDWIDTH = 4,
    TORC_TRANSFERS_PAUSE = 8,   /* stops all transfers, repairs included */
    TORC_TRANSFERS_RESUME = 16, /* ends that, and sets each limit that is 0 back to its default */
};
#define TORC_TRANSFERS_DEFAULT       UINT64_MAX /* as a limit: 64, 16, and any bandwidth */
#define TORC_TRANSFERS_MAX           1024u
#define TORC_TRANSFERS_BANDWIDTH_MIN 65536u

/* A limit of 0 pauses transfers. */
struct torc_transfer_limits {
    uint32_t fields;      /* enum torc_transfer_field: what changes; the rest stays as it is */
    uint64_t count;       /* transfers at a time in the cluster, up to TORC_TRANSFERS_MAX */
    uint64_t per_node;    /* that one node receives at a time, and that it sends; likewise */
    uint64_t bandwidth;   /* bytes a second that one node receives, and that it sends */
    uint64_t reserved[4]; /* 0 */
};

/* Changes the cluster's limits on transfers, also on those that run. Waits and returns as
 * torc_client_change does. */
int torc_client_limit_transfers(struct torc_client *client,
    const struct torc_transfer_limits *limits, uint64_t timeout_ns, struct torc_changed *result);

#ifdef __cplusplus
}
#endif

#endif
