/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Parsers for the values of options, and the options that several verbs share.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/config/config.h"
#include "drivers/config/endpoint.h"
#include "drivers/config/units.h"
#include "engine/base/text.h"
#include "engine/ring/bucket.h"
#include "engine/ring/naming.h"
#include "tools/cli/cli.h"

const char *const cli_level_names[] = {[TORC_READ_LINEARIZABLE] = "linearizable",
    [TORC_READ_TAIL] = "tail",
    [TORC_READ_LOCAL] = "local"};
const char *const cli_hash_names[] = {[TORC_HASH_XXH3] = "xxh3", [TORC_HASH_SHA1] = "sha1"};
static const char *const claim_names[] = {
    [TORC_CLAIM_SPREAD] = "spread", [TORC_CLAIM_BLOCKS] = "blocks"};

/* ---- parsers ---- */

const char *cli_take_word(const char *text, const char *const *words, size_t count, size_t *index)
{
    static char why[96];
    struct text list;
    const char *separator = "must be ";
    text_init(&list, why, sizeof why);
    for (*index = 0; *index < count; ++*index) {
        if (words[*index] == NULL)
            continue;
        if (strcmp(text, words[*index]) == 0)
            return NULL;
        text_add(&list, separator);
        text_add(&list, words[*index]);
        separator = *index + 2 == count ? " or " : ", ";
    }
    return why;
}

const char *cli_take_number(const char *text, uint64_t low, uint64_t high, uint64_t *out)
{
    static char why[96];
    char *end = NULL;
    errno = 0;
    const unsigned long long value = strtoull(text, &end, 10);
    if (*text >= '0' && *text <= '9' && *end == 0 && errno == 0 && value >= low && value <= high) {
        *out = value;
        return NULL;
    }
    snprintf(why, sizeof why, "must be a number from %llu to %llu", (unsigned long long)low,
        (unsigned long long)high);
    return why;
}

const char *cli_take_signed(const char *text, int64_t *out)
{
    char *end = NULL;
    const char *digits = text + (*text == '-');
    errno = 0;
    const long long value = strtoll(text, &end, 10);
    if (*digits < '0' || *digits > '9' || *end != 0 || errno != 0)
        return "must be a whole number from -9223372036854775808 to 9223372036854775807";
    *out = value;
    return NULL;
}

const char *cli_take_bytes(const char *text, uint64_t high, uint64_t *out)
{
    static char why[96];
    char max[32];
    uint64_t bytes = 0;
    if (units_size(text, &bytes) && bytes <= high) {
        *out = bytes;
        return NULL;
    }
    units_size_text(high, max, sizeof max);
    snprintf(why, sizeof why, "must be a number of bytes or a size, up to %s, such as 4KiB", max);
    return why;
}

const char *cli_take_seconds(const char *text, uint64_t *out_ns)
{
    uint64_t ns = 0;
    if (!units_duration(text, 1000000000u, &ns) || ns == 0 || ns > 86400000000000u)
        return "must be a time of up to 86400 seconds, such as 2.5, or with a unit, such as 400ms";
    *out_ns = ns;
    return NULL;
}

bool cli_lifetime_us(const char *text, uint64_t *us)
{
    return units_duration_us(text, 1000000000u, us) && *us <= RING_TTL_MAX_MS * 1000;
}

const char *cli_take_expiry(const char *text, uint64_t *out)
{
    uint64_t us = 0;
    if (strcmp(text, "never") == 0) {
        *out = TORC_EXPIRY_NEVER;
        return NULL;
    }
    if (!cli_lifetime_us(text, &us) || us < 1000)
        return "must be a time of at least 1ms and up to 1000 years, in seconds or with a unit, "
               "such as 90, 10m or 24h, "
               "or never";
    *out = TORC_EXPIRY_IN(us / 1000);
    return NULL;
}

/* ---- options ---- */

CLI_TAKE(take_json, cli->json = true)
CLI_TAKE(take_help, cli->help = true)
CLI_TAKE(take_progress, cli->progress = true)
CLI_TAKE(take_verify, cli->verify = true)
CLI_TAKE(take_no_fill, cli->no_fill = true)
CLI_TAKE(take_clean, cli->clean = true)
CLI_TAKE(take_raw, cli->raw = true)
CLI_TAKE(take_check, cli->check = true)
CLI_TAKE(take_off, cli->off = true)
CLI_TAKE(take_force, cli->force = true)
CLI_TAKE(take_accept_loss, cli->accept_loss = true)
CLI_TAKE(take_watch, cli->watch = true)

CLI_TAKE(take_seed, cli->seed = value)
CLI_TAKE(take_history, cli->history = value)
CLI_TAKE(take_timeline, cli->timeline = value)
CLI_TAKE(take_bucket, cli->bucket = value)
CLI_TAKE(take_config, cli->config = value)

CLI_TAKE_NUMBER(take_reads, cli->reads, 0, 100)
CLI_TAKE_NUMBER(take_clients, cli->clients, 1, 64)
CLI_TAKE_NUMBER(take_nodes, cli->nodes, 1, TORC_NODES_MAX)
CLI_TAKE_NUMBER(take_partitions, cli->partitions, 1, TORC_PARTITIONS_MAX)
CLI_TAKE_NUMBER(take_replicas, cli->replicas, 1, TORC_REPLICAS_MAX)
CLI_TAKE_NUMBER(take_keys, cli->keys, 1, 1000000000)
CLI_TAKE_NUMBER(take_window, cli->window, 1, 65536)
CLI_TAKE_NUMBER(take_workers, cli->workers, 1, TORC_WORKERS_MAX)
CLI_TAKE_NUMBER(take_capacity, cli->capacity, 1, UINT32_MAX)
CLI_TAKE_NUMBER(take_node, cli->node, 1, UINT32_MAX)

CLI_TAKE_WORD(take_hash, cli->hash, cli_hash_names)
CLI_TAKE_WORD(take_claim, cli->claim, claim_names)

static const char *take_level(struct cli *cli, const char *value)
{
    size_t level = 0;
    const char *fault = cli_take_word(value, cli_level_names, CLI_COUNT(cli_level_names), &level);
    cli->level = (int)level;
    cli->has_level = true;
    return fault;
}

static const char *take_hex(struct cli *cli, const char *value)
{
    const size_t length = strlen(value);
    free(cli->hex);
    cli->hex = malloc(length / 2 + 1);
    cli->hex_bytes = length / 2;
    if (length % 2 != 0 || strspn(value, "0123456789abcdefABCDEF") != length || cli->hex == NULL)
        return "must be pairs of hexadecimal digits, such as 836164";
    for (size_t i = 0; i < length / 2; i++) {
        const char pair[] = {value[2 * i], value[2 * i + 1], 0};
        cli->hex[i] = (uint8_t)strtoul(pair, NULL, 16);
    }
    return NULL;
}

static const char *take_timeout(struct cli *cli, const char *value)
{
    return cli_take_seconds(value, &cli->timeout_ns);
}

static const char *take_seconds(struct cli *cli, const char *value)
{
    return cli_take_seconds(value, &cli->seconds_ns);
}

static const char *take_value(struct cli *cli, const char *value)
{
    return cli_take_bytes(value, TORC_VALUE_BYTES_MAX, &cli->value_bytes);
}

static const char *take_address(struct cli *cli, const char *value)
{
    static char why[ENDPOINT_ERROR_BYTES];
    return torc_address_read(value, &cli->address, why, sizeof why) != 0 ? why : NULL;
}

static const char *take_rack(struct cli *cli, const char *value)
{
    uint16_t rack;
    if (!ring_rack_read(value, &rack))
        return "must be a whole number from 0 to 65535, or a name such as zone-a";
    cli->rack = rack;
    return NULL;
}

static const char *take_name(struct cli *cli, const char *value)
{
    if (*value == 0 || strlen(value) >= TORC_MEMBER_NAME_BYTES)
        return "must have 1 to 31 characters";
    cli->name = value;
    return NULL;
}

static const char *take_prefix(struct cli *cli, const char *value)
{
    if (strlen(value) > 64)
        return "must have at most 64 characters";
    cli->prefix = value;
    return NULL;
}

/* ---- the table ---- */

const struct cli_row cli_rows[] = {
    {"--json", NULL, "print one JSON object", CLI_JSON, take_json},
    {"--seed", "ADDRESS[:PORT][,...]",
        "some nodes of the cluster, by address or name (TORC_SEED, else the members in "
        "/etc/torc/torc.yaml, else " CLI_SEED_DEFAULT ")",
        CLI_SEED, take_seed},
    {"--timeout", "SECONDS",
        "how long to wait for an answer; a unit may follow, as in 400ms or 2m (5)", CLI_TIMEOUT,
        take_timeout},
    {"--hex", "DIGITS", "the key in hexadecimal digits, instead of KEY", CLI_HEX, take_hex},
    {"--raw", NULL, "print only the value, without a newline", CLI_RAW, take_raw},
    {"--check", NULL, "print one line and exit, like a Nagios plugin", CLI_CHECK, take_check},
    {"--nodes", "N", "compute a ring of nodes 1 to N, without a cluster", CLI_NODES, take_nodes},
    {"--partitions", "Q", "with --nodes: number of partitions (64)", CLI_NODES, take_partitions},
    {"--replicas", "N", "with --nodes: replicas of each partition (3, or the number of nodes)",
        CLI_NODES, take_replicas},
    {"--hash", "xxh3|sha1", "with --nodes: the hash of keys (xxh3)", CLI_NODES, take_hash},
    {"--claim", "spread|blocks",
        "with --nodes: spread mixes the partitions of the nodes; blocks gives each node "
        "consecutive partitions (spread)",
        CLI_NODES, take_claim},
    {"--keys", "N", "number of keys (100000)", CLI_LOAD, take_keys},
    {"--value", "BYTES", "size of each value; a unit may follow, as in 4KiB (64)", CLI_LOAD,
        take_value},
    {"--window", "W", "calls in progress at a time, like a pipeline in Redis (256)", CLI_LOAD,
        take_window},
    {"--prefix", "TEXT",
        "what the keys begin with (\"load:\" or \"bench:\"; load --seconds uses a new prefix for "
        "each run)",
        CLI_LOAD, take_prefix},
    {"--history", "FILE", "write a line of JSON for each call", CLI_LOAD, take_history},
    {"--seconds", "S", "run a mixed load for this long", CLI_KEYS, take_seconds},
    {"--reads", "PERCENT", "gets among 100 calls of a mixed load (50)", CLI_LOAD, take_reads},
    {"--clients", "N", "clients of a mixed load, each with its own --window (1)", CLI_LOAD,
        take_clients},
    {"--timeline", "FILE",
        "with --seconds: write the number of calls that ended in each millisecond", CLI_KEYS,
        take_timeline},
    {"--verify", NULL, "read all keys back and compare every byte", CLI_KEYS, take_verify},
    {"--no-fill", NULL, "do not write all keys first", CLI_LOAD, take_no_fill},
    {"--clean", NULL, "delete the keys afterwards", CLI_KEYS, take_clean},
    {"--progress", NULL, "show the progress even if stderr is not a terminal", CLI_LOAD,
        take_progress},
    {"--bucket", "NAME", "the bucket (key space) to use (the bucket named default)", CLI_BUCKET,
        take_bucket},
    {"--level", "linearizable|tail|local",
        "linearizable and tail return the newest value; local may return an older one "
        "(linearizable)",
        CLI_LEVEL, take_level},
    {"--watch", NULL, "continue to print changes until interrupted", CLI_WATCH, take_watch},
    {"--address", "ADDRESS[:PORT]",
        "where the node listens; each further worker takes the next port (port 7400)", CLI_MEMBER,
        take_address},
    {"--name", "TEXT", "the node's name (n and its number, such as n4)", CLI_MEMBER, take_name},
    {"--workers", "N", "number of its worker threads, as in its configuration (1)", CLI_MEMBER,
        take_workers},
    {"--rack", "RACK",
        "name or number of its rack; replicas of a partition go to different racks; 0: unknown (0)",
        CLI_MEMBER, take_rack},
    {"--capacity", "N", "maximum number of replicas on the node (all partitions)", CLI_MEMBER,
        take_capacity},
    {"--node", "N", "only this node (all nodes)", CLI_NODE, take_node},
    {"--off", NULL, "drain: end the drain, so that the node receives replicas again", CLI_OFF,
        take_off},
    {"--force", NULL, "drain, remove, commit: go on although a member is down and one copy is left",
        CLI_FORCE, take_force},
    {"--accept-loss", NULL, "confirm that you give up the data that no running node has", CLI_RESET,
        take_accept_loss},
    {"--config", "FILE", "the node's configuration (" HOST_CONFIG_DEFAULT ")", CLI_CONFIG,
        take_config},
    {"--help", NULL, "this text", ~0u, take_help},
    {0},
};
