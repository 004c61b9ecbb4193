/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/config_advice.h"

#include "drivers/config/config_report.h"

/* A static cluster in memory ignores its data_dir. */
static bool may_keep_votes(const struct host_config *config)
{
    return config->cluster.membership != HOST_MEMBERSHIP_STATIC;
}

static bool is_replicated(const struct host_config *config)
{
    return config->cluster.replicas > 1;
}

static bool can_spare_a_replica(const struct host_config *config)
{
    return config->cluster.replicas > 2 && config->cluster.replicas > config->cluster.min_members;
}

/* A cluster that stores nothing has to form again after all its nodes have stopped. */
static bool may_form_twice(const struct host_config *config)
{
    return config->data_dir[0] != 0 && (config->members > 1 || is_replicated(config));
}

static bool holds_data(const struct host_config *config)
{
    return !config->member[config->self].is_witness;
}

const struct config_advice config_advice[CONFIG_ADVICE_ROWS] = {
    {.name = "votes",
        .key = "data_dir",
        .consequence =
            "a node forgets its votes, and the cluster stops if most voters restart at once",
        .remedy = "write data_dir: /var/lib/torc",
        .matters = may_keep_votes},
    {.name = "durability",
        .key = "cluster.durability",
        .consequence = "data is only in memory, and a restart of all nodes loses it",
        .remedy = "write durability: disk, or durability: memory to accept that",
        .other_key = "defaults"},
    {.name = "min_members",
        .key = "cluster.min_members",
        .consequence = "a write may be acknowledged with a single copy",
        .remedy = "write min_members: 2, or min_members: 1 if the last replica is to write alone",
        .other_key = "defaults",
        .matters = is_replicated},
    {.name = "max_lag",
        .key = "cluster.max_lag",
        .consequence = "writes wait for a slow node, and for a whole lease after a crash",
        .remedy = "write max_lag: auto, or max_lag: off to accept that",
        .other_key = "defaults",
        .matters = can_spare_a_replica},
    {.name = "form",
        .key = "cluster.form",
        .consequence = "nodes that start with an empty data_dir may form a second cluster",
        .remedy = "write form: never once the cluster exists, or defaults: " HOST_DEFAULTS_NEWEST
                  " for a new cluster",
        .other_key = "defaults",
        .matters = may_form_twice},
    {.name = "memory_default",
        .key = "memory.total",
        .other_key = "memory.kv",
        .consequence = "the node holds only 64 MiB of data, however large the server is",
        .remedy = "write total: 80% under memory, or a size if the server is shared",
        .matters = holds_data},
};

void config_find_advice(struct host_config *config, const struct config_report *report)
{
    for (unsigned i = 0; i < CONFIG_ADVICE_ROWS; i++) {
        const struct config_advice *row = &config_advice[i];
        const bool is_stated = config_states(report, row->key) ||
                               (row->other_key != NULL && config_has_value(report, row->other_key));
        if (!is_stated && (row->matters == NULL || row->matters(config)))
            config->advice |= 1u << i;
    }
}
