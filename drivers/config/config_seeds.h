/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where a program on a node's server finds the cluster if nobody names a seed.
 */
#ifndef CONFIG_CONFIG_SEEDS_H
#define CONFIG_CONFIG_SEEDS_H

#include "drivers/config/config.h"
#include "drivers/config/known_members.h"

/*
 * Writes a list of seeds: the node of a configuration, the members that it last knew
 * (known_members.h), and the others of the configuration. If that file cannot be read or is not
 * valid, the seed is 127.0.0.1:7400. Names in the file are looked up.
 */
void host_config_seeds(const char *path, char seeds[HOST_SEEDS_BYTES]);

/* The same in two steps, for a program that runs for long and repeats the second. Only the first
 * looks names up. */
struct host_seeds {
    struct known_members configured;
    char cluster[HOST_CLUSTER_NAME_BYTES];
    char data_dir[HOST_PATH_BYTES];
};
void host_seeds_load(const char *path, struct host_seeds *source);
void host_seeds_list(const struct host_seeds *source, char seeds[HOST_SEEDS_BYTES]);

/* Only the members of a configuration. Leaves `seeds` alone if none of them has an address. */
void host_config_member_seeds(const struct host_config *config, char seeds[HOST_SEEDS_BYTES]);

#endif
