/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How many subscribers each topic has, over all proxies. A tally has a share for each roster
 * (roster.h) of this or another proxy and each database with subscribers of the topic.
 *
 * Context: the thread of the event loop.
 */
#ifndef WAITING_TALLY_H
#define WAITING_TALLY_H

#include <sys/queue.h>

#include "tools/redis/protocol/buffer.h"
#include "tools/redis/protocol/words.h"
#include "tools/redis/session/database.h"

/* These numbers stand in announcements. */
enum topic_kind {
    TOPIC_CHANNEL = 0,
    TOPIC_PATTERN = 1,
    TOPIC_SHARD = 2,
    TOPIC_MASTER = 3, /* has no messages: the address that a proxy gives to clients of Sentinel */
    TOPIC_KINDS
};

struct topic_id {
    struct word name;
    enum topic_kind kind;
    uint8_t database;
    bool spans; /* its subscribers get the messages of other databases, too */
};

struct tally {
    struct word name;
    enum topic_kind kind;
    LIST_ENTRY(tally) listed;
    LIST_HEAD(, share) shares;
};

struct tallies {
    struct buffer_budget *budget;
    size_t bytes; /* of tallies and shares */
    void *tree;   /* of tsearch */
    LIST_HEAD(, tally) of_kind[TOPIC_KINDS];
    bool has_seen[DATABASES];
    bool wants_rings; /* a share has a database that the ring of a login may lack */
};

struct share {
    struct topic_id id;
    struct tally *tally;
    LIST_ENTRY(share) of_tally;
    TAILQ_ENTRY(share) listed;
    uint32_t count;
    /* The rest belongs to roster.c. */
    bool is_announced;
    uint64_t stamp;
    TAILQ_ENTRY(share) changed;
};

/* Those of one roster, oldest first. */
struct shares {
    void *tree; /* of tsearch */
    TAILQ_HEAD(, share) all;
};

/* NULL: there is none. */
struct tally *tally_find(const struct tallies *tallies, enum topic_kind kind, struct word name);
struct share *share_find(const struct shares *shares, struct topic_id id);
/* Returns the topic's share, perhaps a new one with the count 0. NULL: no memory. */
struct share *share_open(struct tallies *tallies, struct shares *shares, struct topic_id id);
void share_free(struct tallies *tallies, struct shares *shares, struct share *share);

#endif
