/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/torc_bucket_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/torc_stats_view.h"

const char *const bucket_level_names[] = {[TORC_READ_LINEARIZABLE] = "linearizable",
    [TORC_READ_TAIL] = "tail",
    [TORC_READ_LOCAL] = "local"};

static const char *const evictions[] = {
    [TORC_EVICTION_NONE] = "none", [TORC_EVICTION_OLDEST] = "oldest"};

static void part_text(const struct torc_bucket_info *bucket, char text[16])
{
    if (bucket->part == TORC_PART_DELIMITER)
        snprintf(text, 16, "delimiter:%c", bucket->delimiter);
    else
        snprintf(text, 16, "%s", bucket->part == TORC_PART_TAG ? "tag" : "all");
}

json_t *bucket_json(const struct torc_bucket_info *bucket)
{
    char part[16];
    json_t *json = json_object();
    part_text(bucket, part);
    json_object_set_new(json, "name", json_string(bucket->name));
    json_object_set_new(json, "id", cli_json_u64(bucket->id));
    json_object_set_new(json, "group", cli_json_u64(bucket->group));
    json_object_set_new(json, "part", cli_json_text(part, strlen(part)));
    json_object_set_new(json, "read", json_string(bucket_level_names[bucket->read]));
    json_object_set_new(json, "ttl_ms", cli_json_u64(bucket->ttl_ms));
    json_object_set_new(json, "memory", cli_json_u64(bucket->memory));
    json_object_set_new(json, "evict", json_string(evictions[bucket->eviction]));
    json_object_set_new(json, "service", cli_json_text(bucket->service, strlen(bucket->service)));
    json_object_set_new(json, "partitions", cli_json_u64(bucket->partitions));
    json_object_set_new(json, "replicas", cli_json_u64(bucket->replicas));
    json_object_set_new(
        json, "hash", json_string(bucket->hash == TORC_HASH_SHA1 ? "sha1" : "xxh3"));
    json_object_set_new(json, "durability",
        json_string(bucket->durability == TORC_DURABILITY_DISK ? "disk" : "memory"));
    return json;
}

void bucket_print_head(void)
{
    printf("%-32s %5s  %-12s %-13s %8s  %-5s %-10s %-6s %-9s %s\n", "BUCKET", "ID", "PART", "READ",
        "REPLICAS", "HASH", "DURABILITY", "EVICT", "TTL", "SERVICE");
}

void bucket_print_row(const struct torc_bucket_info *bucket)
{
    char part[16], ttl[32] = "none";
    part_text(bucket, part);
    if (bucket->ttl_ms != 0)
        snprintf(ttl, sizeof ttl, "%.10gs", (double)bucket->ttl_ms / 1e3);
    printf("%-32s %5u  %-12s %-13s %8u  %-5s %-10s %-6s %-9s %s\n", bucket->name, bucket->id, part,
        bucket_level_names[bucket->read], bucket->replicas,
        bucket->hash == TORC_HASH_SHA1 ? "sha1" : "xxh3",
        bucket->durability == TORC_DURABILITY_DISK ? "disk" : "memory", evictions[bucket->eviction],
        ttl, bucket->service);
}

/* ---- how full ---- */

#define STATS_BYTES (1u << 20)

/* What the buckets that share these partitions hold together, in one replica. */
struct held {
    uint64_t keys, bytes, quota, evicted;
};

static uint64_t held_number(json_t *stats, uint16_t group, const char *name)
{
    char key[64];
    snprintf(key, sizeof key, "class.%u.%s", group, name);
    return (uint64_t)json_integer_value(json_object_get(stats, key));
}

static struct held ask_held(
    const struct cli *cli, struct torc_client *client, const struct torc_bucket_info *bucket)
{
    struct held held = {0};
    struct torc_member_info member;
    char *text = malloc(STATS_BYTES);
    for (uint32_t i = 0; text != NULL && torc_client_member(client, i, &member) == 0; i++) {
        const int code = torc_client_stats(client, member.id, cli->timeout_ns, text, STATS_BYTES);
        if (code == -TORC_EPERM) {
            cli_say(cli, "keys and bytes are not counted, since the account lacks the right admin");
            break;
        }
        if (code < 0) {
            cli_say(cli,
                "node %u (%s) does not answer: partitions whose head it is are not counted",
                member.id, member.name);
            continue;
        }
        json_t *stats = stats_parse(text);
        held.keys += held_number(stats, bucket->group, "keys");
        held.bytes += held_number(stats, bucket->group, "bytes");
        held.quota += held_number(stats, bucket->group, "quota");
        held.evicted += held_number(stats, bucket->group, "evicted");
        json_decref(stats);
    }
    free(text);
    return held;
}

/* Names the others that share the memory. */
static void print_sharers(const struct torc_client *client, const struct torc_bucket_info *bucket)
{
    struct torc_bucket_info other;
    const char *before = "; shared with ";
    for (uint32_t i = 0; torc_client_bucket_info(client, i, &other) == 0; i++) {
        if (other.group != bucket->group || other.id == bucket->id)
            continue;
        printf("%s%s", before, other.name);
        before = ", ";
    }
}

void bucket_print_held(const struct cli *cli, struct torc_client *client,
    const struct torc_bucket_info *bucket, json_t *json)
{
    const struct held held = ask_held(cli, client, bucket);
    if (json != NULL) {
        json_object_set_new(json, "keys", cli_json_u64(held.keys));
        json_object_set_new(json, "used", cli_json_u64(held.bytes));
        json_object_set_new(json, "limit", cli_json_u64(held.quota));
        json_object_set_new(json, "evicted", cli_json_u64(held.evicted));
        return;
    }
    printf("%" PRIu64 " keys use %.1f of %.1f MiB", held.keys, (double)held.bytes / (1 << 20),
        (double)held.quota / (1 << 20));
    print_sharers(client, bucket);
    putchar('\n');
    if (bucket->eviction != TORC_EVICTION_NONE)
        printf("%" PRIu64 " keys were evicted since the nodes started\n", held.evicted);
}
