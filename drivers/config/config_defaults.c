/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The key `defaults`. The bare defaults of config_schema.c are not what a production cluster wants,
 * but existing files rely on them. A file that names a release gets that release's settings for a
 * new cluster instead, for the keys that it leaves out.
 *
 * What a released value means never changes. A release that wants other settings adds a value to
 * enum host_defaults, and applies its changes only to files that have that value or a later one.
 */
#include "drivers/config/config_internal.h"

#define REPLICAS    3u
#define MIN_MEMBERS 2u

void config_apply_defaults(struct host_config *config, const struct config_report *report)
{
    struct host_cluster *cluster = &config->cluster;
    if (config->defaults < HOST_DEFAULTS_0_7)
        return;
    if (config->has_default_replicas && cluster->membership == HOST_MEMBERSHIP_LIVE)
        cluster->replicas = REPLICAS; /* also if the file lists fewer, since more may join */
    const bool wants_one_copy = cluster->replicas == 1 || cluster->lag_copies == 1;
    if (!config_has_value(report, "cluster.min_members") && !wants_one_copy)
        cluster->min_members = MIN_MEMBERS;
    if (!config_has_value(report, "cluster.start_alone"))
        cluster->start_alone = 1;
    if (!config_has_value(report, "cluster.max_lag"))
        cluster->max_lag = WIRE_MAX_LAG_AUTO;
    if (!config_has_value(report, "cluster.durability"))
        cluster->durability = RING_DURABILITY_DISK;
}

/* No other machine can reach such a node, so a cluster that it forms splits none. A host name does
 * not count, since it may resolve to loopback only until the network is up. */
static bool is_alone_on_loopback(const struct host_config *config)
{
    return config->members == 1 && !config->member[0].is_named &&
           endpoint_is_loopback(config->member[0].address.ip);
}

int config_default_form(struct host_config *config, const struct config_report *report)
{
    if (config->defaults < HOST_DEFAULTS_0_7 || config_has_value(report, "cluster.form") ||
        is_alone_on_loopback(config))
        return 0;
    if (config->cluster.membership == HOST_MEMBERSHIP_STATIC)
        return config_wrong(report, "defaults",
            "with these, only torc server forms a cluster, and it takes no static one; write "
            "form: auto under cluster");
    if (config->data_dir[0] == 0)
        return config_wrong(report, "defaults",
            "with these, a cluster is formed only once, so its nodes must remember it; set "
            "data_dir, or write form: auto under cluster");
    config->cluster.never_forms = 1;
    return 0;
}
