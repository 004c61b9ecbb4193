/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transfers, for people.
 */
#include <string.h>

#include "engine/shared/transfer.h"
#include "tools/cli/admin/transfers.h"

#define VIEW_BAR   20  /* characters */
#define VIEW_LINES 16u /* transfers that are listed one by one */

#define WHY_ROW(upper, word, text) {#word, text},
static const struct cli_item reasons[] = {TRANSFER_WHYS(WHY_ROW){0}};
#undef WHY_ROW

/* "[#####---------------]  25 %" */
static void print_bar(long long part, long long whole)
{
    const long long percent = whole > 0 ? part * 100 / whole : 0;
    putchar('[');
    for (long long i = 0; i < VIEW_BAR; i++)
        putchar(i < percent * VIEW_BAR / 100 ? '#' : '-');
    printf("] %3lld %%", percent);
}

static const char *rate_text(const json_t *json, char text[40])
{
    char size[32];
    const long long rate = status_number(json, "bytes_per_s");
    snprintf(text, 40, rate > 0 ? "%s/s" : "-", status_size(rate, size));
    return text;
}

void transfers_print_limits(const json_t *transfers)
{
    const json_t *limits = json_object_get(transfers, "limits");
    char size[32];
    printf("limits: %lld transfers at a time, %lld for %s, ", status_number(limits, "count"),
        status_number(limits, "per_node"),
        json_is_true(json_object_get(limits, "auto")) ? "the largest node (auto)" : "each node");
    if (json_is_null(json_object_get(limits, "bandwidth")))
        puts("any bandwidth");
    else
        printf("%s/s for each node\n", status_size(status_number(limits, "bandwidth"), size));
    if (json_is_true(json_object_get(limits, "paused")))
        puts(
            "PAUSED: no replica is copied, not even after a failure, until: torc transfers resume");
}

static void print_total(const json_t *transfers)
{
    const long long done = status_number(transfers, "done"),
                    all = done + status_number(transfers, "left");
    const long long bytes = status_number(transfers, "done_bytes");
    const long long all_bytes = bytes + status_number(transfers, "left_bytes");
    char part[32], whole[32], rate[40], time[32];
    print_bar(all_bytes > 0 ? bytes : done, all_bytes > 0 ? all_bytes : all);
    printf("  %lld of %lld replicas, %s of %s", done, all, status_size(bytes, part),
        status_size(all_bytes, whole));
    if (status_number(transfers, "bytes_per_s") > 0)
        printf(", %s", rate_text(transfers, rate));
    if (status_number(transfers, "ms_left") > 0)
        printf(", %s left", status_time(status_number(transfers, "ms_left"), time));
    putchar('\n');
}

static void print_one(const json_t *transfer)
{
    char name[48], size[32], rate[40], time[32];
    printf("%9s  %4lld  %4lld  ", status_partition(transfer, name), status_number(transfer, "from"),
        status_number(transfer, "to"));
    print_bar(status_number(transfer, "bytes"), status_number(transfer, "of"));
    printf("  %10s  %12s  %7s", status_size(status_number(transfer, "of"), size),
        rate_text(transfer, rate), status_time(status_number(transfer, "ms_left"), time));
    if (!json_is_null(json_object_get(transfer, "why")))
        printf("  %s", status_text(transfer, "why"));
    const char *writers = status_text(transfer, "writers");
    if (strcmp(writers, "slowed") == 0 || strcmp(writers, "held") == 0)
        printf("  (writers %s)", writers);
    putchar('\n');
}

/* Explains what the transfers do to writers, unless they do nothing. */
static void print_writers(const json_t *running)
{
#define WRITERS_TEXT(upper, name, text) text,
    static const char *const texts[] = {TRANSFER_WRITERS(WRITERS_TEXT)};
#undef WRITERS_TEXT
    for (enum transfer_writers kind = WRITERS_SLOWED; kind < CLI_COUNT(texts); kind++) {
        const char *name = transfer_writers_name(kind);
        size_t i, count = 0;
        json_t *transfer;
        json_array_foreach(running, i, transfer) count +=
            strcmp(status_text(transfer, "writers"), name) == 0;
        if (count > 0)
            printf("%5zu with writers %s: %s\n", count, name, texts[kind]);
    }
}

/* Lists first those that copy, then as many of the others as fit. Explains each reason once. */
static void print_running(const json_t *running)
{
    json_t *whys = json_object(), *transfer, *count;
    const char *why;
    size_t i, lines = 0;
    printf("\n%9s  %4s  %4s  %-28s  %10s  %12s  %7s  %s\n", "partition", "from", "to", "progress",
        "size", "rate", "left", "held by");
    for (int copies = 1; copies >= 0; copies--) {
        json_array_foreach(running, i, transfer)
        {
            if ((status_number(transfer, "bytes") > 0) != copies)
                continue;
            if (lines++ < VIEW_LINES)
                print_one(transfer);
            why = json_string_value(json_object_get(transfer, "why"));
            if (why != NULL)
                json_object_set_new(whys, why, json_integer(status_number(whys, why) + 1));
        }
    }
    if (lines > VIEW_LINES)
        printf("%9s  and %zu more; torc transfers --json lists all\n", "", lines - VIEW_LINES);
    if (json_object_size(whys) > 0)
        putchar('\n');
    json_object_foreach(whys, why, count)
        printf("%5lld %s: %s\n", json_integer_value(count), why, status_explain(reasons, why));
    json_decref(whys);
    print_writers(running);
}

static void print_waiting(const json_t *transfers)
{
    const char *why;
    json_t *count;
    printf("\nnot begun yet: %lld\n", status_number(transfers, "waiting"));
    json_object_foreach(json_object_get(transfers, "waiting_why"), why, count)
        printf("%5lld %s: %s\n", json_integer_value(count), why, status_explain(reasons, why));
}

static void print_division(const json_t *division)
{
    static const struct cli_item states[] = {{"preparing", "prepares for its division"},
        {"moving", "pauses while its keys are sorted into halves"},
        {"paused", "divisions pause with the transfers"},
        {"chain_busy", "the next division waits until the chains are complete, and at rest"},
        {"no_slot", "the nodes have no memory for another partition: raise memory.partitions on "
                    "each, and restart them one after the other"},
        {0}};
    const long long from = status_number(division, "from"), goal = status_number(division, "goal");
    const long long partitions = status_number(division, "partitions");
    const char *state = status_text(division, "state");
    print_bar(partitions - from, goal - from);
    printf("  %lld of %lld partitions", partitions, goal);
    if (status_number(division, "class") != 0)
        printf(" in class %lld", status_number(division, "class"));
    printf(", divided from %lld\n", from);
    if (json_object_get(division, "partition") != NULL && strcmp(state, "paused") != 0)
        printf("partition %lld ", status_number(division, "partition"));
    else if (strcmp(state, "preparing") == 0)
        fputs("the next partition ", stdout);
    fputs(status_explain(states, state), stdout);
    if (status_number(division, "awaits") != 0)
        printf("; node %lld is not ready yet", status_number(division, "awaits"));
    puts("\n");
}

void transfers_print(const json_t *transfers)
{
    const json_t *running = json_object_get(transfers, "running");
    if (json_is_object(json_object_get(transfers, "division")))
        print_division(json_object_get(transfers, "division"));
    if (json_is_true(json_object_get(transfers, "finished")))
        puts("no transfer runs or waits");
    else if (status_number(transfers, "left") == 0)
        puts("no transfer runs or waits just now; the leader is still changing partitions");
    else
        print_total(transfers);
    if (json_array_size(running) > 0)
        print_running(running);
    if (status_number(transfers, "waiting") > 0)
        print_waiting(transfers);
    if (status_number(transfers, "left") > 0)
        putchar('\n');
    transfers_print_limits(transfers);
}
