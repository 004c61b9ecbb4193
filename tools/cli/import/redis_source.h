/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads the keys of a running Redis, in the layout of torc-redis (tools/common/redis_layout.h).
 * It sends only commands that read, each for a bounded piece.
 *
 * Functions that return false have printed a line on stderr, and set `status` if Redis has failed.
 */
#ifndef CLI_IMPORT_REDIS_SOURCE_H
#define CLI_IMPORT_REDIS_SOURCE_H

#include "lib/backup/items.h"
#include "tools/cli/backup/progress.h"

#define REDIS_DATABASES  256u /* that torc-redis can serve */
#define REDIS_ANY        (-1)
#define REDIS_WORD_BYTES 512u

/* redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE] */
struct redis_url {
    char user[REDIS_WORD_BYTES], password[REDIS_WORD_BYTES], host[REDIS_WORD_BYTES];
    uint16_t port;
    int database; /* or REDIS_ANY */
};

/* Returns what is wrong with the text, or NULL. It never quotes the text, which has a password. */
const char *redis_url_parse(const char *text, struct redis_url *url);

struct redis_source {
    const struct cli *cli;
    struct redisContext *redis;
    char name[REDIS_WORD_BYTES + 16]; /* HOST:PORT */
    int status;                       /* enum cli_exit */
    uint64_t keys[REDIS_DATABASES];   /* when it was opened */
    uint64_t slack_ms;                /* by which an expiry may be too early */
    uint32_t database;                /* that is selected */
    bool is_cluster, has_high_database;
};

/* A key. `stored` has its name, type and expiry, and a string's value. */
struct redis_key {
    struct stored_key stored;
    const char *lost; /* why the key cannot be copied; NULL: it can */
    bool has_groups;  /* a stream has consumer groups; known after the walk */

    struct redis_source *source;
    struct redisReply *piece; /* the first one */
    uint8_t last_id[TORC_ID_BYTES];
    char why[96];
};
typedef bool redis_take(void *context, struct redis_key *key);

/* Call redis_source_close in any case. */
bool redis_source_open(
    struct redis_source *source, const struct cli *cli, const struct redis_url *url);
void redis_source_close(struct redis_source *source);

/* Gives `take` each key of a database; it may come more than once. */
bool redis_each_key(
    struct redis_source *source, uint32_t database, redis_take *take, void *context);

/* Visits each element of a collection once, those of a list or stream in order. It may set `lost`,
 * and then returns true. Sets `stored.value` of a stream. */
bool redis_key_walk(struct redis_key *key, stored_visit *visit, void *context);

#endif
