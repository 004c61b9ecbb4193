/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/config_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <xxhash.h>

#include "drivers/config/cpu_list.h"
#include "engine/kv/kv.h"
#include "engine/placement/quota_fit.h"
#include "engine/replication/log.h"
#include "engine/replication/session/session.h"

#define PATH_BYTES             64u
#define HOST_DISK_SEGMENTS_MIN 8u
#define HOST_LEASE_NS          400000000u
#define HOST_LEASE_POLL_NS     10000000u
#define HOST_LEASE_HEARTBEATS  10u
#define HOST_HEARTBEAT_MIN_NS  1000000u
#define HOST_HEARTBEAT_MAX_NS  1000000000u
#define HOST_VNODES_SPARE      4u
#define HOST_MEMBERS_FEW       10u
#define SESSION_PLACES_DEFAULT 4096u /* for 2,700 sessions */
#define SESSION_PLACES_MAX     65536u
#define SESSION_BYTES_DEFAULT  (UINT64_C(128) << 20)
#define KV_BLOCKS_MIN          128u              /* of a vnode; less is a mistake in the unit */
#define KV_BLOCKS_MAX          (UINT32_MAX - 2u) /* of a worker: its store numbers them by 32 bits */

static const char *member_path(char path[PATH_BYTES], uint32_t index, const char *key)
{
    snprintf(path, PATH_BYTES, "cluster.members[%u].%s", index, key);
    return path;
}

/* The line on which a member's key stands, for "as on line 7". */
static size_t member_line(const struct config_report *report, uint32_t index, const char *key)
{
    char path[PATH_BYTES];
    return config_locate(report, member_path(path, index, key)).line + 1;
}

static int check_pair(
    const struct host_config *config, const struct config_report *report, uint32_t i, uint32_t j)
{
    const struct ring_member *a = &config->member[j];
    const struct ring_member *b = &config->member[i];
    char path[PATH_BYTES];
    if (a->id == b->id)
        return config_wrong(report, member_path(path, i, "id"),
            "%u is already used on line %zu; give each member its own id", b->id,
            member_line(report, j, "id"));
    if (strcmp(a->name, b->name) == 0)
        return config_wrong(report, member_path(path, i, "name"),
            "\"%s\" is already used on line %zu; give each member its own name", b->name,
            member_line(report, j, "name"));
    if (a->rack == b->rack && strcmp(config->rack_name[i], config->rack_name[j]) != 0)
        return config_wrong(report, member_path(path, i, "rack"),
            "this rack and that on line %zu both have the number %u; rename one",
            member_line(report, j, "rack"), b->rack);
    /* Two members may share an address if their ports, one for each worker, differ. Two names may
     * have the same address for a while. */
    const bool is_one_host = a->is_named && b->is_named
                                 ? strcmp(config->host_name[i], config->host_name[j]) == 0
                                 : a->address.ip == b->address.ip;
    if (is_one_host && a->address.port < b->address.port + b->workers &&
        b->address.port < a->address.port + a->workers)
        return config_wrong(report, member_path(path, i, "port"),
            "ports %u to %u overlap with those of %s on line %zu, %u to %u; each worker needs its "
            "own port",
            b->address.port, b->address.port + b->workers - 1, a->name,
            member_line(report, j, "port"), a->address.port, a->address.port + a->workers - 1);
    return 0;
}

static int check_pairs(const struct host_config *config, const struct config_report *report)
{
    int result = 0;
    for (uint32_t i = 0; i < config->members; i++)
        for (uint32_t j = 0; j < i && result == 0; j++)
            result = check_pair(config, report, i, j);
    return result;
}

/* Also sets config->self. */
static int check_members(struct host_config *config, const struct config_report *report)
{
    char path[PATH_BYTES];
    for (uint32_t i = 0; i < config->members; i++) {
        const struct ring_member *member = &config->member[i];
        if (member->address.port + member->workers > 65536)
            return config_wrong(report, member_path(path, i, "port"),
                "%u workers from port %u on need ports past 65535; choose a port up to %u",
                member->workers, member->address.port, 65536 - member->workers);
    }
    const int result = check_pairs(config, report);
    if (result != 0)
        return result;
    while (config->self < config->members && config->member[config->self].id != config->node)
        config->self++;
    if (config->self == config->members)
        return config_wrong(report, "node",
            "no member has the id %llu; set node to the id of one of cluster.members",
            (unsigned long long)config->node);
    return 0;
}

static int check_net(struct host_config *config, const struct config_report *report)
{
    uint16_t workers = config->member[config->self].workers;
    char names[64];
    net_driver_names(names, sizeof names);
    config->driver = net_driver_find(config->driver_name);
    if (config->driver == NULL)
        return config_wrong(report, "net.driver", "\"%s\" is no driver of this build; expected %s",
            config->driver_name, names);
    if (config->queues == 0)
        config->queues = workers;
    if (config->queues > workers)
        return config_wrong(report, "net.queues",
            "%llu is more than the %u workers of this node; write a number from 1 to %u",
            (unsigned long long)config->queues, workers, workers);
    return config->driver->check != NULL ? config->driver->check(config, report) : 0;
}

static int check_cores(const struct host_config *config, const struct config_report *report)
{
    const unsigned workers = config->member[config->self].workers;
    cpu_set_t set;
    if (!cpu_list_parse(&set, config->cores))
        return config_wrong(report, "cores",
            "is no list of processors; write numbers below %d and ranges, such as 2-5,8",
            CPU_SETSIZE);
    if (config->cores[0] != 0 && (unsigned)CPU_COUNT(&set) != workers)
        return config_wrong(report, "cores",
            "names %d processors, but this node has %u workers; name one for each worker",
            CPU_COUNT(&set), workers);
    return 0;
}

/* Sets lease and heartbeat where they are left out: a lease is ten heartbeats. Workers that sleep
 * share their cores and may wait for them, so their default lease is long. */
static void default_lease(struct host_config *config)
{
    struct host_cluster *cluster = &config->cluster;
    if (cluster->lease_ns == 0 && cluster->heartbeat_ns == 0)
        cluster->lease_ns = config->idle == HOST_IDLE_POLL ? HOST_LEASE_POLL_NS : HOST_LEASE_NS;
    if (cluster->lease_ns == 0)
        cluster->lease_ns = HOST_LEASE_HEARTBEATS * cluster->heartbeat_ns;
    if (cluster->heartbeat_ns == 0)
        cluster->heartbeat_ns = cluster->lease_ns / HOST_LEASE_HEARTBEATS;
    if (cluster->heartbeat_ns < HOST_HEARTBEAT_MIN_NS)
        cluster->heartbeat_ns = HOST_HEARTBEAT_MIN_NS;
    if (cluster->heartbeat_ns > HOST_HEARTBEAT_MAX_NS)
        cluster->heartbeat_ns = HOST_HEARTBEAT_MAX_NS;
}

static int check_cluster(const struct host_config *config, const struct config_report *report)
{
    const struct host_cluster *cluster = &config->cluster;
    if (cluster->membership == HOST_MEMBERSHIP_STATIC && cluster->replicas > config->members)
        return config_wrong(report, "cluster.replicas",
            "%llu is more than the %u members, and membership is static; write a number from 1 to "
            "%u",
            (unsigned long long)cluster->replicas, config->members,
            config->members < TORC_REPLICAS_MAX ? config->members : TORC_REPLICAS_MAX);
    if (cluster->min_members > cluster->replicas)
        return config_wrong(report, "cluster.min_members",
            "%llu is more than the %llu replicas; write a number from 1 to %llu",
            (unsigned long long)cluster->min_members, (unsigned long long)cluster->replicas,
            (unsigned long long)cluster->replicas);
    if (config->members_max != 0 && config->members_max < config->members)
        return config_wrong(report, "cluster.members_max",
            "%llu is less than the %u members; write a number from %u to %u",
            (unsigned long long)config->members_max, config->members, config->members,
            TORC_NODES_MAX);
    if (cluster->voters != 0 && (cluster->voters % 2 == 0 || cluster->voters > config->members))
        return config_wrong(report, "cluster.voters",
            "%llu voters do not fit %u members; write 1, 3, 5 or 7, and at most the number of "
            "members",
            (unsigned long long)cluster->voters, config->members);
    if (cluster->lease_ns < 4 * cluster->heartbeat_ns)
        return config_wrong(report, "cluster.lease",
            "shorter than four heartbeats, so one lost heartbeat could end it; make the lease "
            "longer, or cluster.heartbeat shorter");
    return 0;
}

static int check_disk(const struct host_config *config, const struct config_report *report)
{
    const struct host_disk *disk = &config->disk;
    if (config->data_dir[0] == 0)
        return config_wrong(report, "cluster.durability",
            "disk needs a data_dir; set it to a directory for the logs");
    if (config->cluster.durability == RING_DURABILITY_DISK &&
        config->cluster.on_loss == RING_ON_LOSS_EMPTY)
        return config_wrong(report, "cluster.on_loss",
            "empty is for durability memory; with durability disk a partition waits for a node "
            "that has its data: write wait, or leave the line out");
    if (disk->segment_bytes % TORC_DISK_BLOCK != 0)
        return config_wrong(report, "disk.segment", "must be a multiple of 4KiB");
    if (disk->log_bytes < HOST_DISK_SEGMENTS_MIN * disk->segment_bytes)
        return config_wrong(report, "disk.log",
            "less than %u times disk.segment, so old segments could not be removed while new ones "
            "are written; set it to at least %lluMiB, or make disk.segment smaller",
            HOST_DISK_SEGMENTS_MIN,
            (unsigned long long)(HOST_DISK_SEGMENTS_MIN * disk->segment_bytes >> 20));
    return 0;
}

/* ---- what follows ---- */

static uint32_t divide_up(uint64_t sum, uint64_t by)
{
    return (uint32_t)((sum + by - 1) / by);
}

uint32_t config_worker_vnodes(uint32_t vnodes, uint16_t workers)
{
    const uint32_t share = divide_up(vnodes, workers) + HOST_VNODES_SPARE;
    return share < TORC_PARTITIONS_MAX ? share : TORC_PARTITIONS_MAX;
}

/* Sets the slots for vnodes: enough for this node's share while other members are away, which are
 * half of a small cluster, or one member of a large one. Each slot has sessions and a log, so there
 * are no more than that. */
static void derive_slots(struct host_config *config)
{
    struct quota_fit_member member[TORC_NODES_MAX];
    for (uint32_t i = 0; i < config->members; i++)
        member[i] = (struct quota_fit_member){
            .workers = config->member[i].workers, .rack = config->member[i].rack};
    const bool is_small = config->members > 3 && config->members <= HOST_MEMBERS_FEW;
    const uint32_t away = is_small ? config->members / 2 : 1;
    const struct quota_fit_input in = {.partitions = (uint32_t)config->cluster.partitions,
        .replicas = (uint16_t)config->cluster.replicas,
        .members = (uint16_t)(config->members - away + 1), /* quota_fit_slots lets one more go */
        .member = member};
    const uint32_t vnodes = quota_fit_slots(&in) + (uint32_t)config->more_partitions;
    config->slots = config_worker_vnodes(vnodes, config->member[config->self].workers);
}

/* Returns the bytes that this node needs for so many sessions in each vnode. */
static uint64_t session_bytes(const struct host_config *config, uint32_t sessions)
{
    struct arena counting = {0};
    (void)session_create(&counting, (struct session_shape){.vnodes = config->slots,
                                        .sessions = sessions + SESSION_OPENS_MAX,
                                        .windows = (uint32_t)config->cluster.sessions,
                                        .window = (uint32_t)config->cluster.session_window});
    return (uint64_t)counting.used * config->member[config->self].workers;
}

/* Sets the sessions of a vnode: those of the largest table that memory.sessions pays for. */
static void derive_sessions(struct host_config *config)
{
    const bool is_set = config->sessions_bytes != 0;
    const uint32_t least = (uint32_t)config->cluster.sessions;
    const uint64_t bytes =
        session_bytes(config, least) + (is_set ? config->sessions_bytes : SESSION_BYTES_DEFAULT);
    config->sessions = (uint16_t)least;
    for (uint32_t places = is_set ? SESSION_PLACES_MAX : SESSION_PLACES_DEFAULT;
         session_fitting(places) > least + SESSION_OPENS_MAX; places /= 2) {
        const uint32_t sessions = session_fitting(places) - SESSION_OPENS_MAX;
        if (session_bytes(config, sessions) <= bytes) {
            config->sessions = (uint16_t)sessions;
            return;
        }
    }
}

/*
 * The quota with which a cluster begins: memory.kv for all partitions, and one that moves. It does
 * not depend on who the members are, so that members with the same memory.kv have their keys in the
 * same order and can send each other only what changed. The leader raises it where members hold
 * fewer partitions. Members of a static cluster all know each other, so there it is right at once.
 */
static int derive_quota(struct host_config *config, const struct config_report *report)
{
    const struct host_cluster *cluster = &config->cluster;
    const bool is_live = cluster->membership == HOST_MEMBERSHIP_LIVE;
    const uint64_t replicas = cluster->partitions * cluster->replicas;
    config->kv_vnodes =
        is_live ? (uint32_t)cluster->partitions : divide_up(replicas, config->members);
    const uint64_t vnodes = config->kv_vnodes + 1u;
    uint64_t blocks = config->kv_bytes / KV_BLOCK_BYTES / vnodes;
    if (blocks < KV_BLOCKS_MIN)
        return config_wrong(report, "memory.kv",
            "too small for %llu partitions; set it to at least %lluKiB",
            (unsigned long long)vnodes - 1,
            (unsigned long long)(vnodes * KV_BLOCKS_MIN * KV_BLOCK_BYTES / 1024));
    /* An eighth of a worker's blocks is there once more, for what frozen snapshots keep. */
    const uint16_t workers = config->member[config->self].workers;
    const uint64_t blocks_max =
        KV_BLOCKS_MAX / config_worker_vnodes(config->kv_vnodes, workers) / 9 * 8;
    if (blocks > blocks_max)
        return config_wrong(report, "memory.kv",
            "more than the workers can address; set it to at most %lluGiB, or give this node "
            "more workers",
            (unsigned long long)((blocks_max * vnodes * KV_BLOCK_BYTES) >> 30));
    config->kv_blocks = (uint32_t)blocks;
    return 0;
}

/*
 * Returns the hash of all that must be the same on every node. Members change, so they are no part
 * of it. Nodes may differ in the last three lines, but older releases compare them. So these lines
 * have the defaults of those releases, and nodes of both go together.
 */
static uint64_t hash_of(const struct host_cluster *cluster)
{
    char text[512], durability[48] = "";
    if (cluster->durability != RING_DURABILITY_MEMORY)
        snprintf(durability, sizeof durability, "durability %" PRIu64 " \n", cluster->durability);
    const int bytes = snprintf(text, sizeof text,
        "name 0 %s\npartitions %" PRIu64 " \nreplicas %" PRIu64 " \nhash %" PRIu64
        " \nclaim %" PRIu64 " \nwindow %" PRIu64 " \nsessions %" PRIu64 " \nsession_window %" PRIu64
        " \nsession_idle_ms %" PRIu64 " \n%s%s 1 \non_loss %" PRIu64
        " \nmin_members 1 \nheartbeat_ns 1000000 \nlease_ns 10000000 \n",
        cluster->name, cluster->partitions, cluster->replicas, cluster->hash, cluster->claim,
        cluster->window, cluster->sessions, cluster->session_window,
        cluster->session_idle_ns / 1000000, durability,
        cluster->membership == HOST_MEMBERSHIP_LIVE ? "live" : "static", cluster->on_loss);
    return XXH3_64bits(text, (size_t)bytes);
}

/* Returns the hash of the settings that cannot change in place. */
static uint32_t fixed_hash_of(struct host_cluster cluster)
{
    cluster.partitions = cluster.replicas = cluster.durability = cluster.on_loss = 0;
    return (uint32_t)hash_of(&cluster) | 1u;
}

int config_check(struct host_config *config, const struct config_report *report)
{
    default_lease(config);
    int result = check_members(config, report);
    if (result == 0)
        result = check_cluster(config, report);
    if (result == 0 && host_keeps_logs(config))
        result = check_disk(config, report);
    if (result == 0 && config->log_bytes < log_bytes_min())
        result = config_wrong(report, "memory.log",
            "too small for the largest values; set it to at least %lluKiB",
            (unsigned long long)((log_bytes_min() + 1023) / 1024));
    if (result == 0)
        result = check_net(config, report);
    if (result == 0)
        result = check_cores(config, report);
    if (result == 0)
        result = config_check_addresses(config, report);
    if (result == 0)
        result = check_pairs(config, report); /* again, with the addresses of names */
    if (result != 0)
        return result;
    config->config_hash = hash_of(&config->cluster);
    config->fixed_hash = fixed_hash_of(config->cluster);
    config->cluster_id = XXH3_64bits(config->cluster.name, strlen(config->cluster.name));
    if (config->cluster_id == 0)
        config->cluster_id = 1;
    /* After a restart of the whole cluster a static one begins empty: it keeps nothing. */
    if (config->cluster.membership == HOST_MEMBERSHIP_STATIC &&
        config->cluster.durability == RING_DURABILITY_MEMORY)
        config->data_dir[0] = 0;
    derive_slots(config);
    derive_sessions(config);
    return derive_quota(config, report);
}
