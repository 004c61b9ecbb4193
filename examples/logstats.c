/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Log statistics. Reads the access log of a web server (combined format) from standard input,
 * counts in a torc cluster whose service is "stats" (stats.c), and prints what is there.
 *
 *   logstats 10.0.0.1,10.0.0.2 < access.log
 *
 * Several of them may read the logs of several servers at the same time: they count together.
 */
#include <err.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/client.h>

#include "stats.h"

#define SECOND 1000000000ull

/* client, user, method, path, status, bytes, referrer, agent */
#define LINE                                                                                       \
    "^([^ ]+) [^ ]+ ([^ ]+) [[][^]]+[]] \"([A-Z]+) ([^ \"]+)[^\"]*\" ([0-9]{3}) ([0-9]+|-) "       \
    "\"([^\"]*)\" \"([^\"]*)\""
enum part { WHOLE, CLIENT, USER, METHOD, PATH, STATUS, BYTES, REFERRER, AGENT, PARTS };

static struct torc_client *client;

/* ---- counting ---- */

static void check(void *context, const struct torc_called *called)
{
    (void)context;
    if (called->result.outcome != TORC_DONE)
        errx(1, "a command failed: %s", torc_status_text((int)called->result.status));
}

/* Waits for the answer: the order of these commands on a key matters. */
static void change(enum stats_operation operation, const char *key, const char *value)
{
    const struct torc_call call = {.operation = operation,
        .key = key,
        .key_bytes = strlen(key),
        .value = value,
        .value_bytes = strlen(value),
        .timeout_ns = 10 * SECOND};
    struct torc_called called;
    const int code = torc_call(client, &call, NULL, 0, &called);
    if (code != 0 && code != -TORC_ENOTFOUND)
        errx(1, "%s: %s", key, torc_strerror(code));
}

/*
 * Does not wait: the commands of a line are under way together. `key` is the client's until its
 * command has ended.
 */
static void add(const char *key, uint64_t number)
{
    const struct torc_call call = {.operation = STATS_INCRBY,
        .key = key,
        .key_bytes = strlen(key),
        .argument = number,
        .timeout_ns = 10 * SECOND};
    const int code = torc_client_call(client, &call, check, NULL);
    if (code != 0)
        errx(1, "%s: %s", key, torc_strerror(code));
}

static void finish(void)
{
    while (torc_client_pending(client) > 0)
        torc_client_poll(client, SECOND);
}

static void count_line(char *line, const regex_t *pattern)
{
    regmatch_t match[PARTS];
    const char *part[PARTS];
    if (regexec(pattern, line, PARTS, match, 0) != 0) {
        change(STATS_INCR, "lines that are no requests", "");
        return;
    }
    for (int i = WHOLE + 1; i < PARTS; i++) {
        line[match[i].rm_eo] = 0;
        part[i] = line + match[i].rm_so;
    }
    char method[64], status[64];
    snprintf(method, sizeof method, "method %s", part[METHOD]);
    snprintf(status, sizeof status, "status %s", part[STATUS]);
    add("requests", 1);
    add("bytes", strtoull(part[BYTES], NULL, 10)); /* "-" is 0 */
    add(method, 1);
    add(status, 1);
    finish();
    change(STATS_SADD, "agents", part[AGENT]);
    if (strcmp(part[PATH], "/login") == 0)
        change(STATS_SADD, "online", part[USER]);
    if (strcmp(part[PATH], "/logout") == 0)
        change(STATS_SREM, "online", part[USER]);
    if (part[STATUS][0] == '5') {
        change(STATS_SET, "last failure", part[PATH]);
        change(STATS_APPEND, "failures", part[PATH]);
        change(STATS_APPEND, "failures", "\n");
    }
}

/* ---- printing ---- */

static void print(const char *key, uint16_t operation)
{
    static char value[TORC_VALUE_BYTES_MAX];
    const struct torc_call call = {
        .operation = operation, .key = key, .key_bytes = strlen(key), .timeout_ns = 10 * SECOND};
    struct torc_called called;
    const int code = torc_call(client, &call, value, sizeof value, &called);
    if (code == -TORC_ENOTFOUND)
        return;
    if (code != 0)
        errx(1, "%s: %s", key, torc_strerror(code));
    printf("%s: ", key);
    for (uint32_t i = 0; i < called.result.value_bytes; i++) /* a set, or lines: on one line */
        if (value[i] != '\n')
            putchar(value[i]);
        else if (i + 1 < called.result.value_bytes)
            fputs(", ", stdout);
    putchar('\n');
}

int main(int argc, char **argv)
{
    static const char *const keys[] = {"requests", "bytes", "method GET", "method POST",
        "status 200", "status 404", "status 500", "lines that are no requests", "online",
        "last failure", "failures"};
    regex_t pattern;
    char error[256], *line = NULL;
    size_t capacity = 0;
    if (argc != 2)
        errx(2, "usage: logstats NODE[,NODE...] < access.log");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    if (regcomp(&pattern, LINE, REG_EXTENDED) != 0)
        errx(1, "the pattern is wrong");
    while (getline(&line, &capacity, stdin) > 0)
        count_line(line, &pattern);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        print(keys[i], 128);
    print("agents", STATS_SCARD);
    free(line);
    regfree(&pattern);
    torc_client_close(client);
    return 0;
}
