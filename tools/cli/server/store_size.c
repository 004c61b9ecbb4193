/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds out whether a new member would shrink the cluster's store.
 *
 * All partitions have the same quota, and the leader lowers it until every replica finds memory.
 * So a member that has to hold many replicas, such as the third of three, limits the whole store.
 * The limit is calculated as the leader does it, but as if the other members had endless memory.
 * What they really allow is the quota of today.
 */
#include <string.h>

#include "tools/cli/server/server.h"

/* Lists this node first, and then the members that may hold replicas. Returns their number. */
static uint16_t list_holders(
    const struct server *server, const json_t *status, struct quota_fit_member *holder)
{
    const json_t *row;
    size_t i;
    uint16_t holders = 1;
    holder[0] = server->store;
    json_array_foreach(json_object_get(status, "members"), i, row)
    {
        const bool is_own = status_number(row, "node") == server->self.member.id;
        if (is_own && status_number(row, "capacity") != 0) /* as torc member add has set it */
            holder[0].max = (uint32_t)status_number(row, "capacity");
        if (!is_own && strcmp(status_text(row, "state"), "up") == 0 &&
            !json_is_true(json_object_get(row, "witness")) && holders < TORC_NODES_MAX)
            holder[holders++] =
                (struct quota_fit_member){.workers = (uint16_t)status_number(row, "workers"),
                    .rack = (uint16_t)status_number(row, "rack"),
                    .slots = UINT32_MAX,
                    .blocks = UINT32_MAX,
                    .max = UINT32_MAX};
    }
    return holders;
}

/* Returns the largest quota of the default bucket, in bytes, that this node allows. */
static long long quota_allowed(
    const struct server *server, const json_t *status, const struct ring *ring)
{
    struct quota_fit_member holder[TORC_NODES_MAX];
    uint32_t share[TORC_NODES_MAX];
    struct quota_fit_input in = {.members = list_holders(server, status, holder), .member = holder};
    for (uint32_t i = 1; i < ring->classes; i++) {
        const struct ring_class *class = &ring->class[i];
        if (class->kv_blocks == 0)
            continue;
        in.partitions = class->partitions;
        in.replicas = class->replicas;
        (void)quota_fit_divide(&in, class->kv_blocks, share);
        quota_fit_take_off(&holder[0], share[0], class->partitions, class->kv_blocks);
    }
    in.partitions = ring->class[0].partitions;
    in.replicas = ring->class[0].replicas;
    return (long long)quota_fit_largest(&in) * QUOTA_BLOCK_BYTES;
}

static void warn_if_small(const struct server *server, const json_t *status)
{
    const long long own = server_store_bytes(server),
                    leaders = status_number(status, "store.quota");
    char sizes[2][32];
    if (own < leaders / 2)
        cli_say(server->cli,
            "warning: this node has %s for keys, but the leader has %s: raise memory.total in %s",
            status_size(own, sizes[0]), status_size(leaders, sizes[1]), server->options.config);
}

bool store_size_check(struct server *server, const json_t *status, const struct ring *ring)
{
    if (server->self.member.is_witness)
        return true;
    const long long partitions = ring->class[0].partitions;
    const long long fits = status_number(status, "memory.partition_max");
    long long allowed = quota_allowed(server, status, ring);
    long long quota = (long long)ring->class[0].kv_blocks * QUOTA_BLOCK_BYTES;
    char sizes[2][32];
    /* Soon after a member has failed, the quota is about to fall anyway. */
    if (fits != 0 && fits < quota)
        quota = fits;
    /* A new server that is as large as the others may have less for keys only because of `auto`. */
    if (quota_fit_is_much_less((uint64_t)allowed, (uint64_t)quota) &&
        server->own.cluster != ring->cluster && node_file_limit_partitions(server, status)) {
        if (!start_check(server))
            return false;
        allowed = quota_allowed(server, status, ring);
    }
    if (!quota_fit_is_much_less((uint64_t)allowed, (uint64_t)quota)) {
        warn_if_small(server, status);
        return true;
    }
    status_size(partitions * quota, sizes[0]);
    status_size(partitions * allowed, sizes[1]);
    if (!server->options.accepts_shrink)
        return SERVER_FAIL(server, CLI_NO,
            "with this node's memory, the store of the whole cluster would shrink from %s to %s, "
            "so nothing was changed: give more with --memory, such as 80%%, or add --accept-shrink",
            sizes[0], sizes[1]);
    cli_say(server->cli, "warning: the store of the whole cluster shrinks from %s to %s", sizes[0],
        sizes[1]);
    return true;
}
