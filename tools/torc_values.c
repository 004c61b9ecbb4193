/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The options of all verbs, and what each does with its value.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/host/config.h"
#include "drivers/host/endpoint.h"
#include "drivers/host/units.h"
#include "tools/torc_cli.h"

const char *cli_take_number(const char *text, uint64_t low, uint64_t high, uint64_t *out)
{
    static char why[96];
    char *end = NULL;
    const unsigned long long value = strtoull(text, &end, 10);
    if (*text >= '0' && *text <= '9' && *end == 0 && value >= low && value <= high) {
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

const char *cli_take_expiry(const char *text, uint64_t *out)
{
    uint64_t ns = 0;
    if (strcmp(text, "never") == 0) {
        *out = TORC_EXPIRY_NEVER;
        return NULL;
    }
    if (!units_duration(text, 1000000000u, &ns) || ns < 1000000)
        return "must be a time of at least 1ms, in seconds or with a unit, such as 90, 10m or 24h, "
               "or never";
    *out = TORC_EXPIRY_IN(ns / 1000000);
    return NULL;
}

static const char *take_json(struct cli *cli, const char *value)
{
    (void)value;
    cli->json = true;
    return NULL;
}

static const char *take_help(struct cli *cli, const char *value)
{
    (void)value;
    cli->help = true;
    return NULL;
}

static const char *take_progress(struct cli *cli, const char *value)
{
    (void)value;
    cli->progress = true;
    return NULL;
}

static const char *take_verify(struct cli *cli, const char *value)
{
    (void)value;
    cli->verify = true;
    return NULL;
}

static const char *take_no_fill(struct cli *cli, const char *value)
{
    (void)value;
    cli->no_fill = true;
    return NULL;
}

static const char *take_clean(struct cli *cli, const char *value)
{
    (void)value;
    cli->clean = true;
    return NULL;
}

static const char *take_raw(struct cli *cli, const char *value)
{
    (void)value;
    cli->raw = true;
    return NULL;
}

static const char *take_check(struct cli *cli, const char *value)
{
    (void)value;
    cli->check = true;
    return NULL;
}

static const char *take_seed(struct cli *cli, const char *value)
{
    cli->seed = value;
    return NULL;
}

const char *cli_take_bytes(const char *text, uint64_t high, uint64_t *out)
{
    static char why[96];
    char most[32];
    uint64_t bytes = 0;
    if (units_size(text, &bytes) && bytes <= high) {
        *out = bytes;
        return NULL;
    }
    units_size_text(high, most, sizeof most);
    snprintf(why, sizeof why, "must be a number of bytes or a size, up to %s, such as 4KiB", most);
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

static const char *take_timeout(struct cli *cli, const char *value)
{
    return cli_take_seconds(value, &cli->timeout_ns);
}

static const char *take_seconds(struct cli *cli, const char *value)
{
    return cli_take_seconds(value, &cli->seconds_ns);
}

static const char *take_reads(struct cli *cli, const char *value)
{
    return cli_take_number(value, 0, 100, &cli->reads);
}

static const char *take_clients(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, 64, &cli->clients);
}

static const char *take_history(struct cli *cli, const char *value)
{
    cli->history = value;
    return NULL;
}

static const char *take_timeline(struct cli *cli, const char *value)
{
    cli->timeline = value;
    return NULL;
}

static int digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static const char *take_hex(struct cli *cli, const char *value)
{
    const size_t length = strlen(value);
    free(cli->hex);
    cli->hex = malloc(length / 2 + 1);
    cli->hex_bytes = length / 2;
    if (length % 2 != 0 || cli->hex == NULL)
        return "must be pairs of hexadecimal digits, such as 836164";
    for (size_t i = 0; i < length / 2; i++) {
        const int high = digit(value[2 * i]), low = digit(value[2 * i + 1]);
        if (high < 0 || low < 0)
            return "must be pairs of hexadecimal digits, such as 836164";
        cli->hex[i] = (uint8_t)(high << 4 | low);
    }
    return NULL;
}

static const char *take_nodes(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, TORC_NODES_MAX, &cli->nodes);
}

static const char *take_partitions(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, TORC_PARTITIONS_MAX, &cli->partitions);
}

static const char *take_replicas(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, TORC_REPLICAS_MAX, &cli->replicas);
}

static const char *take_hash(struct cli *cli, const char *value)
{
    if (strcmp(value, "xxh3") != 0 && strcmp(value, "sha1") != 0)
        return "must be xxh3 or sha1";
    cli->hash = *value == 'x' ? TORC_HASH_XXH3 : TORC_HASH_SHA1;
    return NULL;
}

static const char *take_claim(struct cli *cli, const char *value)
{
    if (strcmp(value, "spread") != 0 && strcmp(value, "blocks") != 0)
        return "must be spread or blocks";
    cli->claim = *value == 's' ? TORC_CLAIM_SPREAD : TORC_CLAIM_BLOCKS;
    return NULL;
}

static const char *take_keys(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, 1000000000, &cli->keys);
}

static const char *take_value(struct cli *cli, const char *value)
{
    return cli_take_bytes(value, TORC_VALUE_BYTES_MAX, &cli->value_bytes);
}

static const char *take_window(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, 65536, &cli->window);
}

static const char *take_level(struct cli *cli, const char *value)
{
    static const char *const levels[] = {
        [TORC_READ_LINEARIZABLE] = "linearizable",
        [TORC_READ_TAIL] = "tail",
        [TORC_READ_LOCAL] = "local",
    };
    for (int i = 0; i < 3; i++) {
        if (strcmp(value, levels[i]) != 0)
            continue;
        cli->level = i;
        cli->has_level = true;
        return NULL;
    }
    return "must be linearizable, tail or local";
}

static const char *take_bucket(struct cli *cli, const char *value)
{
    cli->bucket = value;
    return NULL;
}

static const char *take_address(struct cli *cli, const char *value)
{
    static char why[ENDPOINT_ERROR_BYTES];
    struct endpoint endpoint;
    if (!endpoint_read(value, ENDPOINT_OF_NODE, &endpoint, why))
        return why;
    cli->address = endpoint.address;
    if (cli->address.port == 0)
        cli->address.port = TORC_PORT_DEFAULT;
    return NULL;
}

static const char *take_name(struct cli *cli, const char *value)
{
    if (*value == 0 || strlen(value) >= TORC_MEMBER_NAME_BYTES)
        return "must have 1 to 31 characters";
    cli->name = value;
    return NULL;
}

static const char *take_workers(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, TORC_WORKERS_MAX, &cli->workers);
}

static const char *take_rack(struct cli *cli, const char *value)
{
    return cli_take_number(value, 0, 65535, &cli->rack);
}

static const char *take_capacity(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, UINT32_MAX, &cli->capacity);
}

static const char *take_node(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, UINT32_MAX, &cli->node);
}

static const char *take_off(struct cli *cli, const char *value)
{
    (void)value;
    cli->off = true;
    return NULL;
}

static const char *take_accept_loss(struct cli *cli, const char *value)
{
    (void)value;
    cli->accept_loss = true;
    return NULL;
}

static const char *take_watch(struct cli *cli, const char *value)
{
    (void)value;
    cli->watch = true;
    return NULL;
}

static const char *take_config(struct cli *cli, const char *value)
{
    cli->config = value;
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
        "some nodes of the cluster, by address or name (TORC_SEED; those in "
        "/etc/torc/torc.yaml; " CLI_SEED_DEFAULT ")",
        CLI_SEED, take_seed},
    {"--timeout", "SECONDS", "how long to wait for an answer; also 400ms or 2m (5)", CLI_TIMEOUT,
        take_timeout},
    {"--hex", "DIGITS", "the key in hexadecimal digits, instead of KEY", CLI_HEX, take_hex},
    {"--raw", NULL, "print only the value, without a newline", CLI_RAW, take_raw},
    {"--check", NULL, "print one line and exit as monitoring plugins do", CLI_CHECK, take_check},
    {"--nodes", "N", "compute a ring of nodes 1 to N, without a cluster", CLI_NODES, take_nodes},
    {"--partitions", "Q", "with --nodes: number of partitions (64)", CLI_NODES, take_partitions},
    {"--replicas", "N", "with --nodes: replicas of each partition (3, or the number of nodes)",
        CLI_NODES, take_replicas},
    {"--hash", "xxh3|sha1", "with --nodes: the hash of keys (xxh3)", CLI_NODES, take_hash},
    {"--claim", "spread|blocks", "with --nodes: how partitions are assigned to nodes (spread)",
        CLI_NODES, take_claim},
    {"--keys", "N", "number of keys (100000)", CLI_LOAD, take_keys},
    {"--value", "BYTES", "size of each value; also 4KiB (64)", CLI_LOAD, take_value},
    {"--window", "W", "calls in flight (256)", CLI_LOAD, take_window},
    {"--prefix", "TEXT",
        "what the keys begin with (load: or bench:; with load --seconds another for each run)",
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
    {"--level", "linearizable|tail|local", "how new the value must be (linearizable)", CLI_LEVEL,
        take_level},
    {"--watch", NULL, "continue to print changes until interrupted", CLI_WATCH, take_watch},
    {"--address", "ADDRESS[:PORT]",
        "where worker 0 of the node listens (port 7400); worker 1 has the next port, and so "
        "on",
        CLI_MEMBER, take_address},
    {"--name", "TEXT", "the node's name (n and its number, such as n4)", CLI_MEMBER, take_name},
    {"--workers", "N", "number of workers (1)", CLI_MEMBER, take_workers},
    {"--rack", "N",
        "number of its rack; replicas of a partition go to different racks; 0: unknown (0)",
        CLI_MEMBER, take_rack},
    {"--capacity", "N", "maximum number of replicas on the node (all partitions)", CLI_MEMBER,
        take_capacity},
    {"--node", "N", "only this node (all nodes)", CLI_NODE, take_node},
    {"--off", NULL, "drain: end the drain, so that the node receives replicas again", CLI_OFF,
        take_off},
    {"--accept-loss", NULL, "confirm that data without any replica left is given up", CLI_RESET,
        take_accept_loss},
    {"--config", "FILE", "the node's configuration (" HOST_CONFIG_DEFAULT ")", CLI_CONFIG,
        take_config},
    {"--help", NULL, "this text", ~0u, take_help},
    {0},
};
