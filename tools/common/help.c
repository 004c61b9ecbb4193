/* SPDX-License-Identifier: BSD-3-Clause
 *
 * --help: what the table of a verb says, in columns that fit a terminal.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "tools/cli/cli.h"

#define WIDTH      80u
#define COLUMN_MAX 26u /* where texts begin at most; a longer name has a line of its own */
#define INDENT     2u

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

/* Prints text in lines from `column` to WIDTH. The cursor is at `column` already. */
static void wrap(FILE *to, const char *text, size_t column)
{
    size_t at = column;
    while (*text != 0) {
        const size_t word = strcspn(text, " \n");
        if (at > column && at + 1 + word > WIDTH) {
            fprintf(to, "\n%*s", (int)column, "");
            at = column;
        } else if (at > column) {
            fputc(' ', to);
            at++;
        }
        fwrite(text, 1, word, to);
        at += word;
        text += word;
        for (; *text == ' ' || *text == '\n'; text++) {
            if (*text != '\n')
                continue;
            fprintf(to, "\n%*s", text[1] != '\n' ? (int)column : 0, "");
            at = column;
        }
    }
    fputc('\n', to);
}

/* "  name  text", the text from `column` on. */
static void print_item(FILE *to, const char *name, const char *text, size_t column)
{
    int used = fprintf(to, "%*s%s", (int)INDENT, "", name);
    if (used < 0 || (size_t)used + 2 > column)
        used = fprintf(to, "\n") - 1;
    fprintf(to, "%*s", (int)column - used, "");
    wrap(to, text, column);
}

/* Returns `column`, moved to the right if that makes room for this name and value. */
static size_t column_for(size_t column, const char *name, const char *value)
{
    const size_t wanted = INDENT + strlen(name) + (value != NULL ? strlen(value) + 1 : 0) + 2;
    return wanted > column && wanted <= COLUMN_MAX ? wanted : column;
}

void cli_print_items(FILE *to, const struct cli_item *item)
{
    size_t column = 0;
    for (const struct cli_item *i = item; i->name != NULL; i++)
        column = column_for(column, i->name, NULL);
    for (; item->name != NULL; item++)
        print_item(to, item->name, item->text, column != 0 ? column : COLUMN_MAX);
}

static void print_list(const char *title, const struct cli_item *item)
{
    if (item == NULL)
        return;
    printf("\n%s:\n", title);
    cli_print_items(stdout, item);
}

/* ---- the parts ---- */

static void print_usage(const struct cli_verb *verb)
{
    const char *form = verb->usage;
    for (const char *title = "usage:"; title != NULL; title = *form != 0 ? "      " : NULL) {
        const size_t length = strcspn(form, "\n");
        printf("%s torc %s%s%.*s\n", title, verb->name, length > 0 ? " " : "", (int)length, form);
        form += length + (form[length] == '\n');
    }
}

static void print_options(const struct cli_verb *verb)
{
    const struct cli_row *row;
    size_t column = 0;
    for (size_t i = 0; (row = cli_option_at(verb, i)) != NULL; i++)
        column = column_for(column, row->name, row->value);
    puts("\nOptions: (defaults are in parentheses)");
    for (size_t i = 0; (row = cli_option_at(verb, i)) != NULL; i++) {
        char left[64];
        snprintf(left, sizeof left, "%s%s%s", row->name, row->value != NULL ? " " : "",
            row->value != NULL ? row->value : "");
        print_item(stdout, left, row->what, column);
    }
}

void cli_help(const struct cli_verb *verb)
{
    print_usage(verb);
    printf("\n%c%s.\n", toupper((unsigned char)verb->what[0]), verb->what + 1);
    if (verb->more != NULL) {
        putchar('\n');
        wrap(stdout, verb->more, 0);
    }
    if (verb->words != NULL) {
        putchar('\n');
        cli_print_items(stdout, verb->words);
    }
    print_options(verb);
    print_list("Exit status", verb->exits != NULL ? verb->exits : cli_exits);
    print_list("With --json, an object with", verb->fields);
    if (verb->examples != NULL)
        puts("\nExamples:");
    for (const struct cli_item *item = verb->examples; item != NULL && item->name != NULL; item++) {
        printf("  torc %s\n%*s", item->name, 6, "");
        wrap(stdout, item->text, 6);
    }
}
