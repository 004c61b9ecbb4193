/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/config_seeds.h"

#include <stdio.h>

#include "drivers/config/config.h"
#include "drivers/os.h"

void host_config_member_seeds(const struct host_config *config, char seeds[HOST_SEEDS_BYTES])
{
    size_t used = 0;
    for (uint32_t i = 0, count = 0; i < config->members && count < HOST_SEEDS_MAX; i++) {
        const struct torc_addr at = config->member[(config->self + i) % config->members].address;
        if (at.ip != 0)
            used += (size_t)snprintf(seeds + used, HOST_SEEDS_BYTES - used, "%s" ADDRESS_FORMAT,
                count++ != 0 ? "," : "", ADDRESS_PARTS(at));
    }
}

void host_config_seeds(const char *path, char seeds[HOST_SEEDS_BYTES])
{
    struct host_config config;
    char error[HOST_ERROR_BYTES];
    snprintf(seeds, HOST_SEEDS_BYTES, "127.0.0.1:7400");
    if (host_config_load(path, &config, error) != 0)
        return;
    host_config_member_seeds(&config, seeds);
    host_config_free(&config);
}
