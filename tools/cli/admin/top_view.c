/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/admin/top_view.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <torc/account.h>

#include "lib/client/client_host.h"
#include "tools/cli/admin/status.h"

static const struct {
    const char *field, *title, *columns;
} tables[WIRE_TOP_KINDS] = {
    [WIRE_TOP_ROUND] = {"nodes", "Nodes", "node"},
    [WIRE_TOP_PARTITION] = {"partitions", "Busiest partitions", "partition  head  bucket"},
    [WIRE_TOP_KEY] = {"keys", "Hot keys", "partition  head  bucket        key"},
    [WIRE_TOP_CLIENT] = {"clients", "Busiest clients", "account       address"},
    [WIRE_TOP_SIZE] = {"largest", "Largest partitions", "partition  head  bucket"},
};

struct view {
    const struct cli *cli;
    struct torc_client *client;
    struct torc_account account[ACCOUNTS_MAX];
    int accounts; /* 0: not asked for yet */
};

/* ---- order ---- */

static int by_identity(const void *one, const void *other)
{
    return memcmp(one, other, offsetof(struct wire_top, rate));
}

static int by_weight(const void *one, const void *other)
{
    const uint64_t first = wire_top_weight(one), second = wire_top_weight(other);
    return first != second ? (first > second ? -1 : 1) : by_identity(one, other);
}

static void add_up(struct top_rows *rows)
{
    struct wire_top *sum = rows->row;
    qsort(rows->row, rows->count, sizeof *sum, by_identity);
    for (const struct wire_top *row = sum + 1; row < rows->row + rows->count; row++) {
        if (by_identity(sum, row) != 0) {
            *++sum = *row;
        } else if (row->kind != WIRE_TOP_SIZE) { /* else its head has just changed */
            sum->rate.reads += row->rate.reads;
            sum->rate.writes += row->rate.writes;
            sum->rate.bytes += row->rate.bytes;
        }
    }
    rows->count = (size_t)(sum - rows->row) + 1;
    qsort(rows->row, rows->count, sizeof *sum, by_weight);
}

/* ---- names ---- */

static size_t name_bytes(const struct wire_top *row)
{
    return row->name_bytes < sizeof row->name ? row->name_bytes : sizeof row->name;
}

/* Returns the bucket of a key, or the first one with the partition. NULL: it was removed. */
static const char *bucket_of(
    const struct view *view, const struct wire_top *row, struct torc_bucket_info *info)
{
    for (uint32_t i = 0; torc_client_bucket_info(view->client, i, info) == 0; i++)
        if (row->kind == WIRE_TOP_KEY ? info->id == row->bucket : info->group == row->class)
            return info->name;
    return NULL;
}

/* Returns 0 if the partition has no head. */
static uint32_t head_of(const struct view *view, const struct wire_top *row)
{
    struct torc_partition_info info;
    const uint32_t index = (uint32_t)row->class << 16 | row->partition;
    return torc_client_partition(view->client, index, &info) == 0 ? info.chain[0] : 0;
}

static const char *account_of(struct view *view, const struct wire_top *row)
{
    if (row->account != 0 && view->accounts == 0)
        view->accounts =
            torc_client_accounts(view->client, view->cli->timeout_ns, view->account, ACCOUNTS_MAX);
    for (int i = 0; i < view->accounts; i++)
        if (view->account[i].id == row->account)
            return view->account[i].name;
    return NULL;
}

/* ---- rows ---- */

static json_t *row_json(struct view *view, const struct wire_top *row)
{
    json_t *json = json_object();
    if (row->kind == WIRE_TOP_ROUND) {
        cli_set_number(json, "node", row->id);
    } else if (row->kind == WIRE_TOP_CLIENT) {
        json_object_set_new(json, "address", cli_json_text(row->name, name_bytes(row)));
        cli_set_text(json, "account", account_of(view, row));
    } else {
        cli_set_text(json, "bucket", bucket_of(view, row, &(struct torc_bucket_info){0}));
        cli_set_number(json, "partition", row->partition);
        cli_set_number(json, "head", head_of(view, row));
    }
    if (row->kind == WIRE_TOP_KEY) {
        cli_set_bytes(json, "key", row->name_bytes != 0 ? row->name : NULL, name_bytes(row));
        cli_set_number(json, "key_bytes", row->name_bytes);
    }
    if (row->kind == WIRE_TOP_SIZE) {
        cli_set_number(json, "keys", row->usage.keys);
        cli_set_number(json, "bytes", row->usage.bytes);
        cli_set_number(json, "quota", row->usage.quota);
    } else {
        cli_set_number(json, "reads", row->rate.reads);
        cli_set_number(json, "writes", row->rate.writes);
        cli_set_number(json, "written_bytes", row->rate.bytes);
    }
    return json;
}

static void print_size(uint64_t bytes)
{
    char text[32];
    printf("%11s  ", status_size((long long)bytes, text));
}

static void print_row(struct view *view, const struct wire_top *row)
{
    struct torc_bucket_info info;
    if (row->kind == WIRE_TOP_SIZE) {
        printf("%11" PRIu64 "  ", row->usage.keys);
        print_size(row->usage.bytes);
        print_size(row->usage.quota);
    } else {
        printf("%11" PRIu64 "  %11" PRIu64 "  ", row->rate.reads, row->rate.writes);
        print_size(row->rate.bytes);
    }
    if (row->kind == WIRE_TOP_ROUND) {
        printf("%4" PRIu64 "\n", row->id);
        return;
    }
    const bool is_client = row->kind == WIRE_TOP_CLIENT;
    const char *owner = is_client ? account_of(view, row) : bucket_of(view, row, &info);
    if (!is_client)
        printf("%9u  %4u  ", row->partition, head_of(view, row));
    printf(is_client || row->kind == WIRE_TOP_KEY ? "%-12s  " : "%s", owner != NULL ? owner : "-");
    cli_print_field(row->name, name_bytes(row));
    if (row->name_bytes > sizeof row->name)
        printf("... (%u bytes)", row->name_bytes);
    puts(row->kind == WIRE_TOP_KEY && row->name_bytes == 0 ? "(keys that this account may not read)"
                                                           : "");
}

void top_print(
    const struct cli *cli, struct torc_client *client, struct top_rows *rows, uint32_t max)
{
    struct view view = {.cli = cli, .client = client};
    json_t *json = cli->json ? json_object() : NULL;
    add_up(rows);
    for (enum wire_top_kind kind = WIRE_TOP_ROUND; kind < WIRE_TOP_KINDS; kind++) {
        uint32_t shown = 0;
        if (cli->json)
            json_object_set_new(json, tables[kind].field, json_array());
        for (size_t i = 0; i < rows->count && (shown < max || kind == WIRE_TOP_ROUND); i++) {
            if (rows->row[i].kind != kind)
                continue;
            if (shown++ == 0 && !cli->json)
                printf("%s\n%s  %s\n", tables[kind].title,
                    kind == WIRE_TOP_SIZE ? "       keys       memory        quota"
                                          : "    reads/s     writes/s    written/s",
                    tables[kind].columns);
            if (cli->json)
                json_array_append_new(
                    json_object_get(json, tables[kind].field), row_json(&view, &rows->row[i]));
            else
                print_row(&view, &rows->row[i]);
        }
        if (!cli->json && shown == 0)
            printf("%s: none\n", tables[kind].title);
        if (!cli->json)
            putchar('\n');
    }
    if (cli->json)
        (cli->watch ? cli_print_json_line : cli_print_json)(json);
    fflush(stdout);
}
