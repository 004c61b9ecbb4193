/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How many subscribers each topic has, over all proxies. A tally is the sum of its shares: one for
 * each roster (roster.h) of this or another proxy that has subscribers of the topic.
 *
 * Context: the thread of the event loop.
 */
#ifndef WAITING_TALLY_H
#define WAITING_TALLY_H

#include <sys/queue.h>

#include "tools/redis/protocol/buffer.h"
#include "tools/redis/protocol/words.h"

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
    uint16_t bucket;
};

struct tally {
    struct topic_id id;
    LIST_ENTRY(tally) listed;
    int64_t count;
    uint32_t shares;
};

struct tallies {
    struct buffer_budget *budget;
    size_t bytes; /* of tallies and shares */
    void *tree;   /* of tsearch */
    LIST_HEAD(, tally) of_kind[TOPIC_KINDS];
};

struct share {
    struct tally *tally;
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

int64_t tally_count(const struct tallies *tallies, struct topic_id id);

/* NULL: there is none. */
struct share *share_find(const struct shares *shares, struct topic_id id);
/* Returns the topic's share, perhaps a new one with the count 0. NULL: no memory. */
struct share *share_open(struct tallies *tallies, struct shares *shares, struct topic_id id);
void share_set(struct share *share, uint32_t count);
void share_free(struct tallies *tallies, struct shares *shares, struct share *share);

#endif
