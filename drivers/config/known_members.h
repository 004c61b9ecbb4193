/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The file in which torcd leaves the members of its cluster for the programs on its server. A
 * configuration lists only the members of the day when it was written. This file has the present
 * ones, and outlasts the node's process and a reboot.
 *
 * It is one line: the cluster's name, a space, and seeds, with the node's own address first. It
 * holds no secret, so everybody may read it. The package hides data_dir from all other programs, so
 * under systemd the file is in the service's cache directory. Elsewhere it is in data_dir.
 */
#ifndef CONFIG_KNOWN_MEMBERS_H
#define CONFIG_KNOWN_MEMBERS_H

#include "engine/base/address.h"

#define HOST_SEEDS_MAX   16u /* as many as torc_client_create takes */
#define HOST_SEEDS_BYTES (HOST_SEEDS_MAX * sizeof(struct address_text))

#define KNOWN_MEMBERS_CACHE "/var/cache/torc" /* CacheDirectory= of torcd.service */
#define KNOWN_MEMBERS_FILE  "members"
#define KNOWN_MEMBERS_DRAFT "members.new"

struct known_members {
    uint32_t count;
    struct address_text address[HOST_SEEDS_MAX];
};

/* Adds an address, unless the list has it already or is full. */
void known_members_add(struct known_members *members, const char *address);
void known_members_join(const struct known_members *members, char seeds[HOST_SEEDS_BYTES]);

/*
 * Adds the addresses in a folder's file to a list that begins with the node's own. Returns false
 * if the file is missing or damaged, or begins with another cluster or address. Then it is of an
 * earlier use of this server, or of another node. Looks no name up.
 */
bool known_members_read(const char *folder, const char *cluster, struct known_members *members);

/* Replaces the file. A cluster of one node needs none. Returns 0 or an errno. */
int known_members_write(
    const char *folder, const char *cluster, const struct known_members *members);

#endif
