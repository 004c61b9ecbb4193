/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The arguments of a verb: one loop over them.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "drivers/config/config.h"
#include "drivers/config/config_seeds.h"
#include "drivers/config/nearest.h"
#include "tools/cli/cli.h"

/* ---- which option ---- */

const struct cli_row *cli_option_at(const struct cli_verb *verb, size_t index)
{
    for (const struct cli_row *row = verb->own; row != NULL && row->name != NULL; row++)
        if (index-- == 0)
            return row;
    for (const struct cli_row *row = cli_rows; row->name != NULL; row++)
        if ((row->bit & verb->options) != 0 && index-- == 0)
            return row;
    return NULL;
}

/* Returns the verb's option that `text` names, as "--name" or "--name=value". NULL: none. */
static const struct cli_row *find(const struct cli_verb *verb, const char *text)
{
    const char *name = strcmp(text, "-h") == 0 ? "--help" : text;
    const size_t length = strcspn(name, "=");
    const struct cli_row *row;
    for (size_t i = 0; (row = cli_option_at(verb, i)) != NULL; i++)
        if (strlen(row->name) == length && strncmp(row->name, name, length) == 0)
            break;
    return row;
}

/* "-" and "-5" are values. */
static bool is_option(const char *text)
{
    return text[0] == '-' && text[1] != 0 && (text[1] < '0' || text[1] > '9');
}

int cli_options_before(int count, char **values)
{
    const struct cli_verb any = {.options = ~0u};
    int at = 0;
    while (at < count && is_option(values[at])) {
        const struct cli_row *row = find(&any, values[at]);
        at += row != NULL && row->value != NULL && strchr(values[at], '=') == NULL ? 2 : 1;
    }
    return at < count ? at : count;
}

/* ---- what is wrong ---- */

const char *cli_instead_of(const char *option)
{
    static const struct cli_item instead[] = {{"-h", "; for a host, use --seed HOST"},
        {"-p", "; for a port, use --seed HOST:PORT"}, {"-n", "; for a database, use --bucket NAME"},
        {"-a", "; for a password, name an account's file in TORC_KEYS (torc help account)"}};
    for (size_t i = 0; i < CLI_COUNT(instead); i++)
        if (strcmp(option, instead[i].name) == 0)
            return instead[i].text;
    return "";
}

static int unknown_option(
    const struct cli *cli, const struct cli_verb *verb, const char *text, size_t length)
{
    char typed[32];
    struct nearest nearest = {.typed = typed};
    snprintf(typed, sizeof typed, "%.*s", (int)length, text);
    if (text[1] != '-')
        return CLI_FAIL(cli, CLI_USAGE,
            "unknown option %s; if this is a value, put -- before it: torc %s ... -- %s%s", text,
            verb->name, text, cli_instead_of(text));
    const struct cli_row *row;
    for (size_t i = 0; (row = cli_option_at(verb, i)) != NULL; i++)
        nearest_try(&nearest, row->name);
    if (nearest.word != NULL)
        cli_say(cli, "unknown option %s; did you mean %s?", typed, nearest.word);
    else
        cli_say(
            cli, "unknown option %.*s; torc %s --help lists them", (int)length, text, verb->name);
    return CLI_USAGE;
}

/* Checks that there is a first argument, and that it is one of the verb's words. */
static int check_word(const struct cli *cli, const struct cli_verb *verb)
{
    char all[128] = "";
    size_t used = 0;
    struct nearest nearest = {.typed = cli->argument[0] != NULL ? cli->argument[0] : ""};
    for (const struct cli_item *word = verb->words; word->name != NULL; word++) {
        if (strcmp(word->name, nearest.typed) == 0)
            return CLI_DONE;
        nearest_try(&nearest, word->name);
        const char *separator = used == 0 ? "" : word[1].name == NULL ? " or " : ", ";
        if (used < sizeof all)
            used += (size_t)snprintf(all + used, sizeof all - used, "%s%s", separator, word->name);
    }
    if (cli->argument[0] == NULL)
        cli_say(cli, "an argument is missing: expected %s", all);
    else if (nearest.word != NULL)
        cli_say(cli, "%s: did you mean torc %s %s?", nearest.typed, verb->name, nearest.word);
    else
        cli_say(cli, "%s: expected %s", nearest.typed, all);
    return CLI_USAGE;
}

static int check_arguments(const struct cli *cli, const struct cli_verb *verb)
{
    const int given = cli->arguments + (cli->hex != NULL);
    if (cli->help)
        return CLI_DONE;
    const bool needs_word = cli->argument[0] != NULL || verb->arguments_min > 0;
    if (verb->words != NULL && needs_word && check_word(cli, verb) != CLI_DONE)
        return CLI_USAGE;
    if (given >= verb->arguments_min && given <= verb->arguments_max)
        return CLI_DONE;
    return CLI_FAIL(cli, CLI_USAGE, "%s; usage: torc %s %.*s",
        given < verb->arguments_min ? "an argument is missing" : "too many arguments", verb->name,
        (int)strcspn(verb->usage, "\n"), verb->usage);
}

/* ---- the loop ---- */

/* One option at values[*at], which moves past its value. */
static int take_option(
    struct cli *cli, const struct cli_verb *verb, int count, char **values, int *at)
{
    const char *text = values[*at];
    const size_t length = strcspn(text, "=");
    const struct cli_row *option = find(verb, text);
    if (option == NULL)
        return unknown_option(cli, verb, text, length);
    const char *value = text[length] == '=' ? text + length + 1 : NULL;
    if (option->value != NULL && value == NULL && *at + 1 < count)
        value = values[++*at];
    if ((option->value != NULL) != (value != NULL))
        return CLI_FAIL(cli, CLI_USAGE, "%s %s", option->name,
            option->value != NULL ? "needs a value" : "takes no value");
    const char *why = option->take(cli, value);
    if (why == NULL)
        return CLI_DONE;
    return CLI_FAIL(cli, CLI_USAGE, "%s %s: %s", option->name, value, why);
}

static void defaults(struct cli *cli)
{
    const char *seed = getenv("TORC_SEED");
    cli->seed = seed != NULL && *seed != 0 ? seed : NULL;
    const char *keys = getenv("TORC_KEYS");
    const bool has_keys = access(CLI_KEYS_DEFAULT, R_OK) == 0;
    cli->keys_file = keys != NULL ? keys : has_keys ? CLI_KEYS_DEFAULT : "";
    cli->timeout_ns = 5000000000u;
    cli->partitions = 64;
    cli->hash = TORC_HASH_XXH3;
    cli->claim = TORC_CLAIM_SPREAD;
    cli->keys = 100000;
    cli->value_bytes = 64;
    cli->window = 256;
    cli->reads = 50;
    cli->clients = 1;
    cli->config = HOST_CONFIG_DEFAULT;
}

/* 0, or CLI_USAGE after one line on stderr. */
static int parse(struct cli *cli, const struct cli_verb *verb, int count, char **values)
{
    int literal = INT_MAX; /* the first argument behind "--" */
    for (int i = 0; i < count; i++) {
        if (literal == INT_MAX && strcmp(values[i], "--") == 0) {
            literal = cli->arguments;
        } else if (literal != INT_MAX || !is_option(values[i])) {
            cli->argument[cli->arguments++] = values[i];
        } else {
            const int status = take_option(cli, verb, count, values, &i);
            if (status != CLI_DONE)
                return status;
        }
    }
    cli->literal = cli->argument + (literal < cli->arguments ? literal : cli->arguments);
    return check_arguments(cli, verb);
}

int cli_run(struct cli *cli, const struct cli_verb *verb, int count, char **values)
{
    const char **arguments = calloc((size_t)count + 1, sizeof *arguments);
    defaults(cli);
    cli->verb = verb->name;
    cli->variant = verb->variant;
    cli->argument = arguments; /* verbs move it on */
    int status = arguments == NULL ? CLI_NO : parse(cli, verb, count, values);
    if (cli->seed == NULL && (verb->options & CLI_SEED) != 0) {
        static char seeds[HOST_SEEDS_BYTES];
        host_config_seeds(HOST_CONFIG_DEFAULT, seeds);
        cli->seed = seeds;
    }
    if (status == CLI_DONE && cli->help)
        cli_help(verb);
    else if (status == CLI_DONE)
        status = verb->run(cli);
    if (cli->json)
        cli_print_json_error(cli, status);
    free(cli->hex);
    free(arguments);
    if (fflush(stdout) == 0 || status != CLI_DONE)
        return status;
    return CLI_FAIL(cli, CLI_NO, "the output could not be written to standard output");
}
