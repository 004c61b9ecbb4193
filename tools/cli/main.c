/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc: the command line of a cluster.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <torc/version.h>

#include "drivers/config/nearest.h"
#include "drivers/config/printable.h"
#include "tools/cli/cli.h"

static const struct cli_verb *const families[] = {cli_verbs_kv, cli_verbs_scan, cli_verbs_watch,
    cli_verbs_table, cli_verbs_backup, cli_verbs_import, cli_verbs_call, cli_verbs_tx,
    cli_verbs_status, cli_verbs_member, cli_verbs_cluster, cli_verbs_transfers, cli_verbs_upgrade,
    cli_verbs_bucket, cli_verbs_partition, cli_verbs_ring, cli_verbs_stats, cli_verbs_load,
    cli_verbs_bench, cli_verbs_check, cli_verbs_log, cli_verbs_snapshot, cli_verbs_compare,
    cli_verbs_key, cli_verbs_account};

/* True if `word` is one of `words`, which are separated by spaces. */
static bool is_among(const char *words, const char *word)
{
    const size_t length = strlen(word);
    for (; words != NULL && *words != 0; words += strspn(words, " ")) {
        const size_t next = strcspn(words, " ");
        if (next == length && strncasecmp(words, word, length) == 0)
            return true;
        words += next;
    }
    return false;
}

/* NULL after a line on stderr: there is no such verb. `before` is the word before it, or "". */
static const struct cli_verb *find(const char *name, const char *before)
{
    struct nearest nearest = {.typed = name};
    const char *meant = NULL;
    for (unsigned i = 0; i < CLI_COUNT(families); i++) {
        for (const struct cli_verb *verb = families[i]; verb->name != NULL; verb++) {
            if (strcmp(verb->name, name) == 0)
                return verb;
            if (is_among(verb->also, name))
                meant = verb->name;
            nearest_try(&nearest, verb->name);
        }
    }
    if (meant == NULL)
        meant = nearest.word;
    char shown[256];
    name = printable_line(name, shown, sizeof shown);
    if (*cli_instead_of(&cli_torc, before) !=
        0) /* then `name` is its value, and may be a password */
        fprintf(stderr, "torc: unknown option %s%s\n", before, cli_instead_of(&cli_torc, before));
    else if (meant != NULL)
        fprintf(stderr, "torc: unknown verb %s; did you mean torc %s?\n", name, meant);
    else
        fprintf(stderr, "torc: unknown verb %s; torc --help lists them\n", name);
    return NULL;
}

static void usage(FILE *to)
{
    fputs("usage: torc [OPTIONS] VERB [ARGUMENTS] [OPTIONS]\n\n"
          "Reads and writes the keys of a torc cluster, and manages its nodes. A key's hash\n"
          "selects its partition (like a hash slot of Redis Cluster). Each partition has a\n"
          "chain of replicas on several nodes: the first, its head, accepts writes, and the\n"
          "last, its tail, answers them. The ring is the table of all chains. The nodes are\n"
          "the cluster's members; they elect a leader, which replaces failed nodes.\n\n",
        to);
    for (unsigned i = 0; i < CLI_COUNT(families); i++)
        for (const struct cli_verb *verb = families[i]; verb->name != NULL; verb++)
            fprintf(to, "  %-10s %s\n", verb->name, verb->what);
    fputs("\n"
          "torc help VERB shows its options and examples. Words after -- are never options.\n"
          "\n"
          "--seed ADDRESS[:PORT][,...] or TORC_SEED names some nodes of the cluster, as\n"
          "-h and -p do for redis-cli. Without them, torc asks the members that are listed\n"
          "in /etc/torc/torc.yaml, or else " CLI_SEED_DEFAULT ". TORC_KEYS names the file with\n"
          "your credentials: see torc help account and torc help key.\n"
          "\n"
          "Exit status:\n",
        to);
    cli_print_items(to, cli_exits);
}

/* Without a verb: the options may ask for help or the version. */
static int no_verb(int count, char **values)
{
    for (int i = 0; i < count; i++) {
        if (strcmp(values[i], "--help") == 0 || strcmp(values[i], "-h") == 0) {
            usage(stdout);
            return CLI_DONE;
        }
        if (strcmp(values[i], "--version") == 0 || strcmp(values[i], "-V") == 0) {
            puts("torc " TORC_VERSION);
            return CLI_DONE;
        }
    }
    usage(stderr);
    return CLI_USAGE;
}

/* Runs the verb at values[at]. The options before it count as if they stood behind it. */
static int run(int count, char **values, int at)
{
    struct cli cli = {0};
    const struct cli_verb *verb = find(values[at], at > 0 ? values[at - 1] : "");
    if (verb == NULL)
        return CLI_USAGE;
    memmove(values + 1, values, (size_t)at * sizeof *values);
    return cli_run(&cli, verb, count - 1, values + 1);
}

/* "help", "help put", "help --json" */
static int help(const char *name)
{
    if (name == NULL) {
        usage(stdout);
    } else if (strcmp(name, "--json") == 0) {
        json_t *verbs = json_array();
        for (unsigned i = 0; i < CLI_COUNT(families); i++)
            for (const struct cli_verb *verb = families[i]; verb->name != NULL; verb++)
                json_array_append_new(verbs, cli_describe(&cli_torc, verb));
        cli_print_json(
            json_pack("{so so}", "verbs", verbs, "exits", cli_describe_items(cli_exits)));
    } else {
        const struct cli_verb *verb = find(name, "");
        if (verb == NULL)
            return CLI_USAGE;
        cli_help(&cli_torc, verb);
    }
    return CLI_DONE;
}

int main(int count, char **values)
{
    count--;
    values++;
    const int at = cli_options_before(count, values);
    if (at == count)
        return no_verb(count, values);
    if (strcmp(values[at], "help") == 0)
        return help(at + 1 < count ? values[at + 1] : NULL);
    return run(count, values, at);
}
