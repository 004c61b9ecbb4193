/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Parsers for the values of options, and the options that several verbs share.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/config/units.h"
#include "engine/base/text.h"
#include "engine/ring/bucket.h"
#include "tools/cli/cli.h"

const char *const cli_level_names[] = {[TORC_READ_LINEARIZABLE] = "linearizable",
    [TORC_READ_TAIL] = "tail",
    [TORC_READ_LOCAL] = "local"};
const char *const cli_hash_names[] = {[TORC_HASH_XXH3] = "xxh3", [TORC_HASH_SHA1] = "sha1"};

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
CLI_TAKE(take_raw, cli->raw = true)
CLI_TAKE(take_watch, cli->watch = true)
CLI_TAKE(take_seed, cli->seed = value)
CLI_TAKE(take_bucket, cli->bucket = value)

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

CLI_PARSE(take_timeout, (cli->has_timeout = true, cli_take_seconds(value, &cli->timeout_ns)))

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
    {"--bucket", "NAME", "the bucket (key space) to use (the bucket named default)", CLI_BUCKET,
        take_bucket},
    {"--level", "linearizable|tail|local",
        "linearizable and tail return the newest value; local may return an older one "
        "(linearizable)",
        CLI_LEVEL, take_level},
    {"--watch", NULL, "continue to print changes until interrupted", CLI_WATCH, take_watch},
    {"--help", NULL, "this text", ~0u, take_help},
    {0},
};
