/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where a program on a node's server finds the cluster if nobody names a seed.
 */
#ifndef CONFIG_CONFIG_SEEDS_H
#define CONFIG_CONFIG_SEEDS_H

#include "engine/base/address.h"

#define HOST_SEEDS_MAX   16u /* as many as torc_client_create takes */
#define HOST_SEEDS_BYTES (HOST_SEEDS_MAX * sizeof(struct address_text))

/*
 * Writes the members of a node's configuration as a list of seeds, that node first. If the file
 * cannot be read or is not valid, the seed is 127.0.0.1:7400. Names in the file are looked up.
 */
void host_config_seeds(const char *path, char seeds[HOST_SEEDS_BYTES]);

/* The same for a configuration that is loaded. Leaves `seeds` alone if no member has an address. */
struct host_config;
void host_config_member_seeds(const struct host_config *config, char seeds[HOST_SEEDS_BYTES]);

#endif
