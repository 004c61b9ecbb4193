/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/config_seeds.h"

#include <string.h>

#include "drivers/config/config.h"

static void list_members(const struct host_config *config, struct known_members *members)
{
    *members = (struct known_members){0};
    for (uint32_t i = 0; i < config->members; i++) {
        const struct torc_addr at = config->member[(config->self + i) % config->members].address;
        if (at.ip != 0)
            known_members_add(members, address_text(at).text);
    }
}

void host_config_member_seeds(const struct host_config *config, char seeds[HOST_SEEDS_BYTES])
{
    struct known_members members;
    list_members(config, &members);
    if (members.count != 0)
        known_members_join(&members, seeds);
}

void host_seeds_load(const char *path, struct host_seeds *source)
{
    struct host_config config;
    char error[HOST_ERROR_BYTES];
    *source = (struct host_seeds){0};
    if (host_config_load(path, &config, error) == 0) {
        list_members(&config, &source->configured);
        memcpy(source->cluster, config.cluster.name, sizeof source->cluster);
        memcpy(source->data_dir, config.data_dir, sizeof source->data_dir);
        host_config_free(&config);
    }
    if (source->configured.count == 0)
        known_members_add(&source->configured, "127.0.0.1:7400");
}

/* The configuration may list servers that are gone, so its other members come last. */
void host_seeds_list(const struct host_seeds *source, char seeds[HOST_SEEDS_BYTES])
{
    struct known_members members = {.count = 1, .address = {source->configured.address[0]}};
    if (!known_members_read(KNOWN_MEMBERS_CACHE, source->cluster, &members) &&
        source->data_dir[0] != 0)
        (void)known_members_read(source->data_dir, source->cluster, &members);
    for (uint32_t i = 1; i < source->configured.count; i++)
        known_members_add(&members, source->configured.address[i].text);
    known_members_join(&members, seeds);
}

void host_config_seeds(const char *path, char seeds[HOST_SEEDS_BYTES])
{
    struct host_seeds source;
    host_seeds_load(path, &source);
    host_seeds_list(&source, seeds);
}
