/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What INFO says about the data. Nodes know the keys and bytes of each group of partitions, and are
 * asked for these. A database that shares its group is counted by a scan. Both happen only after an
 * INFO, and take a small share of the time however often that comes.
 *
 * Context: the thread of the event loop.
 */
#ifndef REDIS_CENSUS_H
#define REDIS_CENSUS_H

#include <torc/admin.h>

#include "tools/redis/database.h"

struct door;

/* One kind of question. */
struct census_round {
    uint64_t begun_ns;
    uint64_t next_ns; /* no other begins before */
    bool is_running;
};

/* Of one login, since accounts see different keys. */
struct census {
    struct door *door;
    struct login *login;
    struct census_round asking, counting;

    bool has_groups; /* all nodes have answered once */
    bool is_denied;  /* the login lacks the admin right */
    struct torc_group_usage group[TORC_GROUPS_MAX];

    int database; /* that is counted */
    uint64_t cursor, counted;
    uint64_t keys[DATABASES];
};

/* Asks for figures that are old. True: they are about to come, and worth waiting for. */
bool census_refresh(struct door *door, struct login *login, bool wants_keys);

/* The sum over the groups that have a database. False: it is not known. */
bool census_memory(struct login *login, struct torc_group_usage *sum);

/* The last count of a database's keys; 0 also if there is none. */
uint64_t census_keys(struct login *login, int database);

#endif
