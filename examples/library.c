/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Books in a table, and a transaction that lends one. docs/using/tables.md explains it.
 *
 *   library 10.0.0.1,10.0.0.2 anna
 */
#include <err.h>
#include <stdio.h>

#include <torc/table.h>
#include <torc/tx.h>

#define SECOND    1000000000ull
#define LOANS_MAX 2
#define NOT_LENT  1

static struct torc_table *books;

/* Runs a call. What exists already is no error, so that the program may run again. */
static struct torc_table_result run(struct torc_table_call call)
{
    struct torc_table_result result;
    if (torc_table_run(books, &call, &result) != 0 && result.error != -TORC_EINUSE)
        errx(1, "%s", result.message);
    return result;
}

static void fill(void)
{
    static const char *const documents[] = {
        "{\"_id\": 1, \"isbn\": \"a1\", \"topic\": \"sea\", \"year\": 1851}",
        "{\"_id\": 2, \"isbn\": \"b2\", \"topic\": \"sea\", \"year\": 1952}",
        "{\"_id\": 3, \"isbn\": \"c3\", \"topic\": \"sea\", \"year\": 1904}",
        "{\"_id\": 4, \"isbn\": \"d4\", \"topic\": \"moon\", \"year\": 1865}"};
    run((struct torc_table_call){.verb = TORC_TABLE_CREATE, .shards = 4});
    run((struct torc_table_call){.verb = TORC_TABLE_CREATE_INDEX, .index = "+topic-year"});
    run((struct torc_table_call){.verb = TORC_TABLE_CREATE_INDEX, .index = "isbn", .unique = true});
    for (unsigned i = 0; i < sizeof documents / sizeof *documents; i++)
        run((struct torc_table_call){.verb = TORC_TABLE_INSERT_ONE, .document = documents[i]});
}

static void print_pages(void)
{
    struct torc_table_call find = {
        .verb = TORC_TABLE_FIND, .query = "{\"topic\": \"sea\"}", .sort = "-year", .limit = 2};
    do {
        const struct torc_table_result page = run(find);
        puts(page.json);
        find.after = page.cursor;
    } while (find.after != NULL);
}

/* `loan` is {"reader": NAME}: the query for a reader's books, and the update that lends one. */
static int lend(struct torc_transaction *tx, void *loan)
{
    struct torc_table_result result;
    const struct torc_table_call count = {.verb = TORC_TABLE_COUNT, .query = loan, .tx = tx};
    const struct torc_table_call take = {
        .verb = TORC_TABLE_UPDATE_ONE, .query = "{\"reader\": null}", .document = loan, .tx = tx};
    if (torc_table_run(books, &count, &result) != 0)
        return result.error;
    if (result.count >= LOANS_MAX)
        return NOT_LENT;
    if (torc_table_run(books, &take, &result) != 0)
        return result.error;
    return result.count == 1 ? 0 : NOT_LENT;
}

int main(int argc, char **argv)
{
    struct torc_client *client;
    char error[256], loan[64];
    int length = 0;
    if (argc != 3 || sscanf(argv[2], "%*32[a-z]%n", &length) != 0 || length == 0 ||
        argv[2][length] != 0)
        errx(2, "usage: library NODE[,NODE...] READER, a name in small letters");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    if (torc_table_open(client, 0, "books", &books) != 0)
        errx(1, "out of memory");
    fill();
    print_pages();
    snprintf(loan, sizeof loan, "{\"reader\": \"%s\"}", argv[2]);
    const int code = torc_tx_run(client, lend, loan, 20 * SECOND, NULL);
    if (code < 0)
        errx(1, "%s", torc_strerror(code));
    puts(code == 0 ? "lent" : "not lent");
    torc_table_close(books);
    torc_client_close(client);
    return 0;
}
