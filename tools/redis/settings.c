/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/settings.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <torc/version.h>

#include "drivers/config/config.h"
#include "drivers/config/config_seeds.h"
#include "drivers/config/config_syntax.h"
#include "drivers/config/config_value.h"
#include "drivers/config/nearest.h"
#include "tools/redis/command.h"
#include "tools/redis/door.h"

#define EXIT_USAGE     2
#define FILE_BYTES_MAX 65536u
#define OPTIONS_MAX    64

struct setting {
    struct config_field field;
    const char *value; /* what --help calls it */
    const char *help;
};

static const struct config_choice orders[] = {
    {"connection", DOOR_ORDER_CONNECTION}, {"key", DOOR_ORDER_KEY}, {NULL, 0}};

static const struct config_choice execs[] = {{"atomic", 0}, {"split", 1}, {NULL, 0}};

static const struct config_choice logins[] = {{"optional", 0}, {"required", 1}, {NULL, 0}};

#define OUT(member) offsetof(struct redis_settings, member)

static const struct setting settings_table[] = {
    {{"seed", OUT(seed), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""}, "ADDRESS[:PORT],...",
        "some nodes of the cluster (the members in " HOST_CONFIG_DEFAULT ", else 127.0.0.1)"},
    {{"port", OUT(port), CONFIG_NUMBER, 0, 65535, NULL, "6379"}, "PORT",
        "TCP port for clients without TLS; 0: none"},
    {{"listen", OUT(listen), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, "127.0.0.1,-::1"},
        "ADDRESS,...",
        "addresses to listen on, like bind in Redis; * is all. An address that other hosts reach "
        "needs a password, or --login required"},
    {{"login", OUT(login), CONFIG_CHOICE, 0, 0, logins, "optional"}, "WHEN",
        "required: each client logs in with AUTH, as an account of the cluster or with the "
        "password; "
        "optional: without a password, a client that does not log in may do anything"},
    {{"keys", OUT(keys), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""}, "FILE",
        "key file or account's file for clients that use no account; or none. Without it: "
        "TORC_KEYS, else " REDIS_KEYS_DEFAULT " if this user may read it"},
    {{"tls_port", OUT(tls_port), CONFIG_NUMBER, 0, 65535, NULL, ""}, "PORT",
        "TCP port for clients with TLS"},
    {{"tls_certificate", OUT(tls_certificate), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""},
        "FILE", "certificate chain for TLS as PEM, the server's first; read again when it changes"},
    {{"tls_key", OUT(tls_key), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""}, "FILE",
        "the server's private key as PEM"},
    {{"tls_clients", OUT(tls_clients), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""}, "FILE",
        "certificates of authorities; clients with TLS need a certificate that one of them has "
        "signed"},
    {{"order", OUT(order), CONFIG_CHOICE, 0, 0, orders, "connection"}, "WHAT",
        "connection: the commands of a connection take effect in their order; key: only those on "
        "the same key do, which is faster in pipelines"},
    {{"exec", OUT(exec), CONFIG_CHOICE, 0, 0, execs, "atomic"}, "HOW",
        "what to do with a MULTI on several keys, which torc cannot run atomically: atomic refuses "
        "it; split runs it command by command"},
    {{"flush", OUT(flush), CONFIG_SWITCH, 0, 0, NULL, "false"}, "BOOL",
        "true: FLUSHDB and FLUSHALL delete keys"},
    {{"cluster", OUT(cluster), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""}, "HOST:PORT,...",
        "for clients of Redis Cluster: the addresses of all torc-redis processes, this one first; "
        "or true if this is the only one"},
    {{"clients", OUT(clients), CONFIG_NUMBER, 1, 1000000, NULL, "10000"}, "N",
        "maximum number of connections"},
    {{"memory", OUT(memory), CONFIG_SIZE, 16 << 20, UINT64_C(1) << 40, NULL, "256MiB"}, "SIZE",
        "memory for requests and answers in progress"},
    {{"password", OUT(password), CONFIG_TEXT, 1, REDIS_TEXT_BYTES - 1, NULL, ""}, NULL,
        "that clients give with AUTH; only in the file"},
};
#define SETTINGS (sizeof settings_table / sizeof *settings_table)

/* ---- help ---- */

/* Prints words behind a column, in lines of 96 characters. */
static void print_column(FILE *out, const char *text)
{
    const int column = 32, width = 64;
    while ((int)strlen(text) > width) {
        int bytes = width;
        while (text[bytes] != ' ')
            bytes--;
        fprintf(out, "%.*s\n%*s", bytes, text, column, "");
        text += bytes + 1;
    }
    fprintf(out, "%s\n", text);
}

static void print_commands(FILE *out)
{
    int column = 0;
    for (const struct command_kind *kind = command_kinds; kind->name != NULL; kind++) {
        const int bytes = (int)strlen(kind->name) + 1;
        if (column + bytes > 94)
            column = 0;
        column += fprintf(out, "%s%s", column == 0 ? "\n  " : " ", kind->name);
    }
    fputs("\n", out);
}

static void print_help(FILE *out)
{
    fputs("usage: torc-redis [--seed ADDRESS[:PORT],...] [OPTIONS]\n"
          "\n"
          "Lets programs that know Redis use a torc cluster. Runs in the foreground. SIGTERM or\n"
          "SIGINT ends it once the commands under way are answered. Defaults are in parentheses.\n"
          "\n",
        out);
    for (unsigned i = 0; i < SETTINGS; i++) {
        const struct setting *setting = &settings_table[i];
        char name[64], text[512];
        snprintf(name, sizeof name, "--%s %s", setting->field.key,
            setting->value != NULL ? setting->value : "");
        for (char *at = strchr(name, '_'); at != NULL; at = strchr(at, '_'))
            *at = '-';
        snprintf(text, sizeof text, "%s%s%s%s", setting->help,
            *setting->field.fallback != 0 ? " (" : "", setting->field.fallback,
            *setting->field.fallback != 0 ? ")" : "");
        if (setting->value != NULL) {
            fprintf(out, "  %-29s ", name);
            print_column(out, text);
        }
    }
    fputs(
        "  -c, --config FILE             these settings, and `password`, as \"key: value\"\n"
        "                                (" REDIS_CONFIG_DEFAULT ", if it exists)\n"
        "      --check                   only check the settings; status 0 if they are valid\n"
        "  -h, --help                    show this text\n"
        "  -V, --version                 show the version\n"
        "\n"
        "There are no lists, hashes, sets, streams or Pub/Sub: subscribe is known only because a\n"
        "client library sends it when it connects.\n"
        "\n"
        "Commands:",
        out);
    print_commands(out);
}

/* ---- the file ---- */

static int set_from_file(
    const struct config_report *report, const yaml_node_pair_t *pair, struct redis_settings *out)
{
    const yaml_node_t *key = yaml_document_get_node(report->document, pair->key);
    const yaml_node_t *value = yaml_document_get_node(report->document, pair->value);
    const char *name = config_scalar(key), *text = config_scalar(value);
    struct nearest nearest = {.typed = name};
    char expected[256], why[ENDPOINT_ERROR_BYTES];
    if (name == NULL)
        return config_wrong_at(report, key->start_mark, "", "a key must be a word");
    for (unsigned i = 0; i < SETTINGS; i++) {
        const struct config_field *field = &settings_table[i].field;
        nearest_try(&nearest, field->key);
        if (!words_alike(field->key, name))
            continue;
        if (text != NULL && config_value_set(field, text, out, why))
            return 0;
        config_value_expected(field, expected, sizeof expected);
        return config_wrong_at(report, value->start_mark, field->key,
            "\"%.64s\" is not valid; expected %s", text != NULL ? text : "", expected);
    }
    return config_wrong_at(report, key->start_mark, name, "unknown key%s%s%s",
        nearest.word != NULL ? "; did you mean " : "", nearest.word != NULL ? nearest.word : "",
        nearest.word != NULL ? "?" : "");
}

static bool parse_file(
    const char *path, const char *text, size_t bytes, struct redis_settings *settings, char *error)
{
    yaml_document_t document;
    char keys[256] = "the keys ";
    size_t used = strlen(keys);
    for (unsigned i = 0; i < SETTINGS; i++)
        used += (size_t)snprintf(keys + used, sizeof keys - used, "%s%s", i == 0 ? "" : ", ",
            settings_table[i].field.key);
    struct config_report report = {.name = path, .error = error, .keys = keys};
    if (!config_syntax_load(&report, text, bytes, &document))
        return false;
    const yaml_node_t *root = yaml_document_get_root_node(&document);
    int result = 0;
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         pair < root->data.mapping.pairs.top && result == 0; pair++)
        result = set_from_file(&report, pair, settings);
    yaml_document_delete(&document);
    return result == 0;
}

/* False, after a line on stderr. */
static bool read_file(const char *path, struct redis_settings *settings)
{
    char error[HOST_ERROR_BYTES] = "", *text = malloc(FILE_BYTES_MAX);
    FILE *file = fopen(path, "re");
    const size_t bytes = file != NULL && text != NULL ? fread(text, 1, FILE_BYTES_MAX, file) : 0;
    bool is_good = false;
    if (file == NULL || text == NULL || ferror(file))
        snprintf(error, sizeof error, "%s: cannot be read: %s", path, strerror(errno));
    else if (bytes == FILE_BYTES_MAX)
        snprintf(
            error, sizeof error, "%s: longer than 64 KiB, so this is not a configuration", path);
    else
        is_good = parse_file(path, text, bytes, settings, error);
    if (file != NULL)
        fclose(file);
    free(text);
    if (!is_good)
        fprintf(stderr, "torc-redis: %s\n", error);
    return is_good;
}

/* ---- the command line ---- */

struct option {
    const struct config_field *field;
    const char *text;
};

struct line {
    int count;
    struct option option[OPTIONS_MAX];
};

static int usage(const char *what, const char *which)
{
    fprintf(stderr, "torc-redis: %s%s; torc-redis --help lists the options\n", what, which);
    return EXIT_USAGE;
}

/* An option that has a value, such as --port 6379. As redis_settings_read. */
static int take_option(
    const char *name, const char *text, struct line *line, struct redis_settings *settings)
{
    struct nearest nearest = {.typed = name};
    if (text == NULL)
        return usage("a value is missing after --", name);
    if (strcmp(name, "config") == 0) {
        settings->config = text;
        return -1;
    }
    for (unsigned i = 0; i < SETTINGS; i++) {
        if (settings_table[i].value == NULL)
            continue;
        nearest_try(&nearest, settings_table[i].field.key);
        if (!words_alike(settings_table[i].field.key, name))
            continue;
        if (line->count == OPTIONS_MAX)
            return usage("too many options", "");
        line->option[line->count++] = (struct option){&settings_table[i].field, text};
        return -1;
    }
    if (words_alike(name, "requirepass") || words_alike(name, "password")) {
        fprintf(stderr,
            "torc-redis: unknown option --%s; write \"password: ...\" in the file that --config "
            "names\n",
            name);
        return EXIT_USAGE;
    }
    if (words_alike(name, "bind"))
        nearest.word = "listen";
    if (nearest.word == NULL)
        return usage("unknown option --", name);
    fprintf(stderr, "torc-redis: unknown option --%s; did you mean --%s?\n", name, nearest.word);
    return EXIT_USAGE;
}

static int read_line(int argc, char **argv, struct line *line, struct redis_settings *settings)
{
    int result = -1;
    for (int i = 1; i < argc && result < 0; i++) {
        char name[64];
        const char *word = argv[i], *value = strchr(word, '=');
        if (strcmp(word, "-h") == 0 || strcmp(word, "--help") == 0) {
            print_help(stdout);
            return EXIT_SUCCESS;
        }
        if (strcmp(word, "-V") == 0 || strcmp(word, "--version") == 0) {
            puts("torc-redis " TORC_VERSION);
            return EXIT_SUCCESS;
        }
        if (strcmp(word, "--check") == 0) {
            settings->is_check = 1;
            continue;
        }
        if (strcmp(word, "-c") == 0)
            word = "--config";
        if (strncmp(word, "--", 2) != 0)
            return usage("unexpected argument ", word);
        snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
        result = take_option(name,
            value != NULL  ? value + 1
            : i + 1 < argc ? argv[++i]
                           : NULL,
            line, settings);
    }
    return result;
}

int redis_settings_read(int argc, char **argv, struct redis_settings *settings)
{
    struct line line = {0};
    char expected[256], why[ENDPOINT_ERROR_BYTES];
    *settings = (struct redis_settings){0};
    const int result = read_line(argc, argv, &line, settings);
    if (result >= 0)
        return result;
    for (unsigned i = 0; i < SETTINGS; i++)
        if (*settings_table[i].field.fallback != 0)
            (void)config_value_set(
                &settings_table[i].field, settings_table[i].field.fallback, settings, why);
    if (settings->config == NULL && access(REDIS_CONFIG_DEFAULT, F_OK) == 0)
        settings->config = REDIS_CONFIG_DEFAULT;
    if (settings->config != NULL && !read_file(settings->config, settings))
        return EXIT_FAILURE;
    for (int i = 0; i < line.count; i++) {
        const struct option *option = &line.option[i];
        if (config_value_set(option->field, option->text, settings, why))
            continue;
        config_value_expected(option->field, expected, sizeof expected);
        fprintf(stderr, "torc-redis: --%s %s: expected %s\n", option->field->key, option->text,
            expected);
        return EXIT_USAGE;
    }
    if (settings->seed[0] == 0)
        host_config_seeds(HOST_CONFIG_DEFAULT, settings->seed);
    return -1;
}
