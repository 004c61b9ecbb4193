/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/census.h"

#include <torc/scan.h>

#include <stdlib.h>
#include <string.h>

#include "tools/redis/door.h"

#define FRESH_NS UINT64_C(1000000000)
#define WORTH_NS                                                                                   \
    UINT64_C(100000000) /* from the beginning of a round; then INFO has old figures                \
                         */
#define ANSWER_NS   UINT64_C(2000000000)
#define PAUSE_TIMES 20u /* as long as a round took */

static bool begin_round(struct census *census, struct census_round *round)
{
    if (round->is_running || census->door->now_ns < round->next_ns)
        return false;
    round->is_running = true;
    round->begun_ns = census->door->now_ns;
    login_hold(census->login);
    return true;
}

static void end_round(struct census *census, struct census_round *round)
{
    const uint64_t pause_ns = (census->door->now_ns - round->begun_ns) * PAUSE_TIMES;
    round->is_running = false;
    round->next_ns = census->door->now_ns + (pause_ns > FRESH_NS ? pause_ns : FRESH_NS);
    login_release(census->door, census->login);
}

static bool is_worth_waiting(const struct census *census, const struct census_round *round)
{
    return round->is_running && census->door->now_ns - round->begun_ns < WORTH_NS;
}

/* ---- asking the nodes ---- */

static void answered(void *context, enum torc_status status, const struct torc_group_usage *group)
{
    struct census *census = context;
    census->is_denied = status == TORC_STATUS_FORBIDDEN;
    census->has_groups |= group != NULL;
    if (group != NULL)
        memcpy(census->group, group, sizeof census->group);
    end_round(census, &census->asking);
}

/* ---- counting by a scan ---- */

/* True if the nodes' figures for the bucket's group are those of the bucket. */
static bool is_alone(const struct census *census, const struct torc_bucket_info *bucket)
{
    struct torc_bucket_info other;
    for (uint32_t i = 0; torc_client_bucket_info(census->login->client, i, &other) == 0; i++)
        if (other.group == bucket->group && other.id != bucket->id)
            return false;
    return !census->is_denied && bucket->group < TORC_GROUPS_MAX;
}

static void count(struct census *census);

static void next_database(struct census *census)
{
    census->database++;
    census->cursor = census->counted = 0;
}

static void counted(void *context, const struct torc_scanned *piece)
{
    struct census *census = context;
    if (piece->result.outcome != TORC_DONE && piece->result.status != TORC_STATUS_FORBIDDEN) {
        end_round(census, &census->counting);
        return;
    }
    census->counted += piece->keys;
    census->cursor = piece->cursor;
    if (piece->result.outcome != TORC_DONE || piece->cursor == 0) {
        census->keys[census->database] = census->counted;
        next_database(census);
    }
    count(census);
}

static void count(struct census *census)
{
    struct login *login = census->login;
    struct torc_bucket_info bucket;
    while (census->database < DATABASES &&
           (!database_describe(login, census->database, &bucket) || is_alone(census, &bucket)))
        next_database(census);
    const struct torc_scan scan = {
        .cursor = census->cursor, .level = TORC_READ_LOCAL, .count = true, .timeout_ns = ANSWER_NS};
    if (census->database == DATABASES ||
        torc_client_use(login->client, census->database != 0 ? bucket.id : 0) != 0 ||
        torc_client_scan(login->client, &scan, counted, census) != 0)
        end_round(census, &census->counting);
}

/* ---- for INFO ---- */

bool census_refresh(struct door *door, struct login *login, bool wants_keys)
{
    if (login->census == NULL && (login->census = calloc(1, sizeof *login->census)) == NULL)
        return false;
    struct census *census = login->census;
    census->door = door;
    census->login = login;
    if (!census->is_denied && begin_round(census, &census->asking) &&
        torc_client_usage(login->client, ANSWER_NS, answered, census) != 0)
        end_round(census, &census->asking);
    if (wants_keys && begin_round(census, &census->counting)) {
        census->database = 0;
        census->cursor = census->counted = 0;
        count(census);
    }
    return is_worth_waiting(census, &census->asking) ||
           (wants_keys && is_worth_waiting(census, &census->counting));
}

bool census_memory(struct login *login, struct torc_group_usage *sum)
{
    const struct census *census = login->census;
    struct torc_bucket_info bucket;
    bool is_added[TORC_GROUPS_MAX] = {false};
    *sum = (struct torc_group_usage){0};
    if (census == NULL || !census->has_groups)
        return false;
    for (int i = 0; i < DATABASES; i++) {
        if (!database_describe(login, i, &bucket) || bucket.group >= TORC_GROUPS_MAX ||
            is_added[bucket.group])
            continue;
        is_added[bucket.group] = true;
        sum->bytes += census->group[bucket.group].bytes;
        sum->quota += census->group[bucket.group].quota;
        sum->evicted += census->group[bucket.group].evicted;
    }
    return true;
}

uint64_t census_keys(struct login *login, int database)
{
    const struct census *census = login->census;
    struct torc_bucket_info bucket;
    if (census == NULL || !database_describe(login, database, &bucket))
        return 0;
    return is_alone(census, &bucket) ? census->group[bucket.group].keys : census->keys[database];
}
