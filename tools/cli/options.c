/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Takes and checks the options and arguments of a verb, and runs it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "drivers/config/config.h"
#include "drivers/config/config_seeds.h"
#include "drivers/config/nearest.h"
#include "tools/cli/cli.h"

const struct cli_item cli_exits[] = {
    {"0", "done"},
    {"1", "not found, refused, or failed; the message says why"},
    {"2", "the command line is wrong"},
    {"3", "no answer in time: a write or change may or may not have taken effect"},
    {"4", "the cluster cannot be reached"},
    {0},
};

const struct cli_item cli_exits_read[] = {
    {"0", "done"},
    {"1", "not found, or refused"},
    {"2", "the command line is wrong"},
    {"3", "a node was asked, but no answer came in time; nothing was changed, so try again"},
    {"4", "the cluster, or the node that has the key, cannot be reached"},
    {0},
};

const struct cli_item cli_exits_show[] = {
    {"0", "done"},
    {"1", "not found, refused, or incomplete"},
    {"2", "the command line is wrong"},
    {"4", "the cluster cannot be reached"},
    {0},
};

static const struct cli_item of_redis_cli[] = {{"-h", "; for a host, use --seed HOST"},
    {"-p", "; for a port, use --seed HOST:PORT"}, {"-n", "; for a database, use --bucket NAME"},
    {"-a", "; for a password, name an account's file in TORC_KEYS (torc help account)"}, {0}};

const struct cli_program cli_torc = {
    .name = "torc", .shared = cli_rows, .instead = of_redis_cli, .exits = cli_exits};

int cli_options_before(int count, char **values)
{
    const struct cli_verb any = {.options = ~0u};
    struct cli_parser parser = {
        .program = &cli_torc, .verb = &any, .next = values, .end = values + count};
    for (enum cli_token token; (token = cli_next(&parser)) != CLI_TOKEN_END;)
        if (token == CLI_TOKEN_ARGUMENT)
            return (int)(parser.next - 1 - values);
    return count;
}

/* ---- what is wrong ---- */

static int unknown_option(const struct cli *cli, const struct cli_parser *parser)
{
    const char *word = parser->value, *meant = cli_meant(parser);
    if (word[1] != '-')
        cli_say(cli, "unknown option %s; if this is a value, put -- before it: torc %s ... -- %s%s",
            word, cli->verb, word, cli_instead_of(&cli_torc, word));
    else if (meant != NULL)
        cli_say(cli, "unknown option %s; did you mean %s?", parser->name, meant);
    else
        cli_say(cli, "unknown option %s; torc %s --help lists them", parser->name, cli->verb);
    return CLI_USAGE;
}

/* Checks that there is a first argument, and that it is one of the verb's words. */
static int check_word(const struct cli *cli, const struct cli_verb *verb)
{
    char all[256] = "";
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

static int take_option(struct cli *cli, const struct cli_parser *parser, enum cli_token token)
{
    if (token == CLI_TOKEN_UNKNOWN)
        return unknown_option(cli, parser);
    if (token != CLI_TOKEN_OPTION)
        return CLI_FAIL(cli, CLI_USAGE, "%s %s", parser->row->name,
            token == CLI_TOKEN_LACKS_VALUE ? "needs a value" : "takes no value");
    const char *why = parser->row->take(cli, parser->value);
    if (why == NULL)
        return CLI_DONE;
    return CLI_FAIL(cli, CLI_USAGE, "%s %s: %s", parser->row->name, parser->value, why);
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
    struct cli_parser parser = {
        .program = &cli_torc, .verb = verb, .next = values, .end = values + count};
    enum cli_token token;
    while ((token = cli_next(&parser)) != CLI_TOKEN_END && token != CLI_TOKEN_DASHES) {
        if (token == CLI_TOKEN_ARGUMENT)
            cli->argument[cli->arguments++] = parser.value;
        else if (take_option(cli, &parser, token) != CLI_DONE)
            return CLI_USAGE;
    }
    cli->literal = cli->argument + cli->arguments;
    while (parser.next < parser.end)
        cli->argument[cli->arguments++] = *parser.next++;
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
        cli_help(&cli_torc, verb);
    else if (status == CLI_DONE)
        status = verb->run(cli);
    if (cli->json)
        cli_print_json_error(cli, status);
    free(cli->hex);
    free(arguments);
    /* A long output bypasses the buffer, so its failure leaves nothing to flush. */
    if ((fflush(stdout) == 0 && ferror(stdout) == 0) || status != CLI_DONE)
        return status;
    return CLI_FAIL(cli, CLI_NO, "the output could not be written to standard output");
}
