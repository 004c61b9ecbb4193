/* SPDX-License-Identifier: BSD-3-Clause */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <torc/account.h>

#include "drivers/config/printable.h"
#include "lib/client/client_host.h"
#include "lib/client/client_reason.h"
#include "tools/cli/cli.h"

/* What this process has printed so far. With --json, every failure prints an object. */
static struct {
    bool json;
    char error[1024]; /* the newest line on stderr, without "torc VERB: " */
    bool is_silence;  /* the line says only that no node answered */
} printed;

void cli_say(const struct cli *cli, const char *format, ...)
{
    char line[4 * sizeof printed.error];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(printed.error, sizeof printed.error, format, arguments);
    va_end(arguments);
    fprintf(stderr, "torc %s: %s\n", cli->verb, printable_line(printed.error, line, sizeof line));
}

/* ---- the cluster ---- */

static void say_unreachable(const struct cli *cli, const struct torc_client *client, int error)
{
    const char *cause = client_known_fault(client), *trouble = torc_client_trouble(client);
    printed.is_silence = *cause == 0;
    const bool lacks_keys =
        *cli->keys_file == 0 && getenv("TORC_KEYS") == NULL && access(CLI_KEYS_DEFAULT, F_OK) == 0;
    if (lacks_keys && *cause != 0)
        cli_say(cli, "%s. This user may not read " CLI_KEYS_DEFAULT ": try sudo", cause);
    else if (error == -TORC_EPERM)
        cli_say(cli, "%s: %s", cli->keys_file, cause);
    else if (error == -TORC_EVERSION)
        cli_say(cli, "%s: %s", cli->seed, cause);
    else if (*cause != 0)
        cli_say(cli, "%s: the cluster did not answer within %g s: %s; try other nodes with --seed",
            cli->seed, (double)cli->timeout_ns / 1e9, cause);
    else
        cli_say(cli,
            "%s: no node answered within %g s; start the cluster, or name one of its nodes with "
            "--seed or TORC_SEED%s%s%s",
            cli->seed, (double)cli->timeout_ns / 1e9,
            cli->keys_file != NULL && *cli->keys_file != 0
                ? ". If its nodes have no key file, set TORC_KEYS to an empty string"
                : "",
            *trouble != 0 ? ". There was " : "", trouble);
}

const char *cli_connect_error(void)
{
    return printed.is_silence ? NULL : printed.error;
}

struct torc_client *cli_connect(const struct cli *cli, int *status)
{
    const struct client_extras none = {0};
    return cli_connect_with(cli, &none, status);
}

struct torc_client *cli_connect_admin(const struct cli *cli, int *status)
{
    struct torc_client *client = cli_connect(cli, status);
    struct torc_account account;
    if (client == NULL || torc_client_account(client, cli->timeout_ns, &account) != 0 ||
        (account.rights & TORC_RIGHT_ADMIN) != 0)
        return client;
    cli_say(cli,
        "account %s lacks the admin right: set TORC_KEYS to the file of an account that has it, or "
        "to the cluster's key file",
        account.name);
    torc_client_close(client);
    *status = CLI_NO;
    return NULL;
}

bool cli_find_bucket(
    const struct cli *cli, struct torc_client *client, const char *name, uint16_t *id)
{
    if (torc_client_bucket(client, name, cli->timeout_ns, id) == 0)
        return true;
    cli_say(cli, "there is no bucket %s: torc bucket list shows those that exist", name);
    return false;
}

int cli_with_client(
    const struct cli *cli, int (*work)(const struct cli *cli, struct torc_client *client))
{
    int status = CLI_DONE;
    struct torc_client *client = cli_connect(cli, &status);
    if (client != NULL)
        status = work(cli, client);
    torc_client_close(client);
    return status;
}

struct torc_client *cli_connect_with(
    const struct cli *cli, const struct client_extras *extras, int *status)
{
    struct torc_client_options options = {.keys = cli->keys_file, .port = extras->port};
    struct torc_client *client = NULL;
    struct torc_ring_info info;
    char error[256];
    if (cli->window > 4096)
        options.requests = (uint32_t)cli->window;
    const int code = client_create(cli->seed, &options, extras, &client, error, sizeof error);
    if (code != 0) {
        cli_say(cli, "%s", error);
        *status = code == -TORC_EINVAL ? CLI_USAGE : CLI_UNREACHABLE;
        return NULL;
    }
    const int ring = torc_client_ring(client, cli->timeout_ns, &info);
    uint16_t bucket = 0;
    if (ring == 0 && (cli->bucket == NULL || cli_find_bucket(cli, client, cli->bucket, &bucket))) {
        (void)torc_client_use(client, bucket);
        *status = CLI_DONE;
        return client;
    }
    if (ring != 0)
        say_unreachable(cli, client, ring);
    *status = ring != 0 ? CLI_UNREACHABLE : CLI_NO;
    torc_client_close(client);
    return NULL;
}

char *cli_ask(cli_question *question, struct torc_client *client, uint32_t node,
    uint64_t timeout_ns, int *code)
{
    static char text[1u << 20];
    *code = question(client, node, timeout_ns, text, sizeof text);
    return *code >= 0 ? text : NULL;
}

/* ---- results of calls ---- */

const char *cli_reason_of(const struct torc_client *client, enum torc_status status)
{
    return status == TORC_STATUS_HELD ? torc_client_status_text(client, status)
                                      : cli_reason(status);
}

const char *cli_outcome_name(enum torc_outcome outcome)
{
    return outcome == TORC_DONE ? "done" : outcome == TORC_REFUSED ? "refused" : "unknown";
}

int cli_exit_of(const struct torc_result *result)
{
    if (result->outcome == TORC_DONE)
        return result->status == TORC_STATUS_OK ? CLI_DONE : CLI_NO;
    if (result->outcome == TORC_REFUSED)
        return result->status == TORC_STATUS_TIMED_OUT ? CLI_UNREACHABLE : CLI_NO;
    return CLI_UNKNOWN;
}

/* ---- files ---- */

bool cli_file_open(const struct cli *cli, const char *path, FILE **file)
{
    *file = NULL;
    if (path == NULL)
        return true;
    *file = fopen(path, "we");
    if (*file == NULL)
        cli_say(cli, "%s: cannot be written: %s", path, strerror(errno));
    return *file != NULL;
}

bool cli_file_close(const struct cli *cli, const char *path, FILE *file)
{
    if (file == NULL)
        return true;
    const bool failed = ferror(file) != 0;
    if (fclose(file) == 0 && !failed)
        return true;
    cli_say(cli, "%s: could not be written completely; check the free disk space", path);
    return false;
}

/* ---- time ---- */

uint64_t cli_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

uint64_t cli_wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

void cli_sleep_ns(uint64_t ns)
{
    const struct timespec pause = {
        .tv_sec = (time_t)(ns / 1000000000u), .tv_nsec = (long)(ns % 1000000000u)};
    nanosleep(&pause, NULL);
}

/* ---- arguments ---- */

bool cli_node(const struct cli *cli, const char *text, uint32_t *node)
{
    uint64_t number = 0;
    if (cli_take_number(text, 1, UINT32_MAX, &number) != NULL)
        cli_say(cli, "%s: expected the number of a node, from 1", text);
    *node = (uint32_t)number;
    return number != 0;
}

const void *cli_key(struct cli *cli, size_t *bytes)
{
    const void *key = cli->hex;
    *bytes = cli->hex_bytes;
    if (key == NULL) {
        key = cli->argument[0];
        *bytes = strlen(cli->argument[0]);
        cli->argument++;
        cli->arguments--;
    }
    if (*bytes >= 1 && *bytes <= TORC_KEY_BYTES_MAX)
        return key;
    cli_say(cli, "a key has 1 to %u bytes; this one has %zu", TORC_KEY_BYTES_MAX, *bytes);
    return NULL;
}

/* ---- JSON ---- */

void cli_print_json(json_t *json)
{
    printed.json = true;
    cli_dump_json(stdout, json, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    putchar('\n');
    json_decref(json);
}

void cli_print_json_line(json_t *json)
{
    printed.json = true;
    cli_dump_json(stdout, json, JSON_COMPACT | JSON_PRESERVE_ORDER);
    putchar('\n');
    fflush(stdout);
    json_decref(json);
}

void cli_print_json_text(const char *text, size_t bytes)
{
    printed.json = true;
    cli_dump_json_text(stdout, text, bytes);
}

void cli_print_json_error(const struct cli *cli, int status)
{
    if (status == CLI_DONE || printed.json)
        return;
    json_t *json = json_object();
    cli_set_text(json, "verb", cli->verb);
    json_object_set_new(json, "error", cli_json_text(printed.error, strlen(printed.error)));
    json_object_set_new(json, "exit_status", json_integer(status));
    cli_print_json(json);
}

json_t *cli_json_hex(const void *bytes, size_t count)
{
    char *text = malloc(2 * count + 1);
    if (text == NULL)
        return json_null();
    for (size_t i = 0; i < count; i++)
        sprintf(text + 2 * i, "%02x", ((const uint8_t *)bytes)[i]);
    json_t *json = json_stringn(text, 2 * count);
    free(text);
    return json;
}

json_t *cli_json_text(const void *bytes, size_t count)
{
    json_t *json = memchr(bytes, 0, count) == NULL ? json_stringn(bytes, count) : NULL;
    return json != NULL ? json : json_null();
}

json_t *cli_json_u64(uint64_t value)
{
    char digits[24];
    if (value <= INT64_MAX)
        return json_integer((json_int_t)value);
    snprintf(digits, sizeof digits, "%llu", (unsigned long long)value);
    return json_string(digits);
}

void cli_set_number(json_t *json, const char *name, uint64_t value)
{
    json_object_set_new(json, name, cli_json_u64(value));
}

void cli_set_text(json_t *json, const char *name, const char *text)
{
    json_object_set_new(json, name, text == NULL ? json_null() : json_string(text));
}

void cli_set_bytes(json_t *json, const char *name, const void *bytes, size_t count)
{
    char hex_name[32];
    snprintf(hex_name, sizeof hex_name, "%s_hex", name);
    json_object_set_new(json, name, bytes != NULL ? cli_json_text(bytes, count) : json_null());
    json_object_set_new(json, hex_name, bytes != NULL ? cli_json_hex(bytes, count) : json_null());
}
