/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a backup has and lacks, by its blocks. Writer and reader both count here, so backup,
 * --verify and restore say the same.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/backup/backup.h"

#define BAR_CELLS 30u
#define BAR_NS    UINT64_C(100000000)

/* ---- blocks ---- */

static struct cli_item reason_of(uint8_t reason)
{
    switch (reason) {
    case BACKUP_UNREACHABLE:
        return (struct cli_item){"unreachable", "no replica answered"};
    case BACKUP_NO_REPLICA:
        return (struct cli_item){"no_replica", "none of the data directories has a replica"};
    case BACKUP_IN_MEMORY:
        return (struct cli_item){"in_memory", "with durability: memory, no keys are on disk"};
    case BACKUP_NO_SERVICE:
        return (struct cli_item){"no_service", "the log needs its service, which --service names"};
    case BACKUP_UNCONFIRMED:
        return (struct cli_item){
            "unconfirmed", "no snapshot could be read, so replicas were read key by key"};
    case BACKUP_NO_EXPIRIES:
        return (struct cli_item){"no_expiries",
            "no snapshot could be read, so replicas were read key by key, which loses the "
            "expiries of a service's records"};
    case BACKUP_BEHIND:
        return (struct cli_item){"behind", "other nodes may have later writes"};
    case BACKUP_DAMAGED:
        return (struct cli_item){"damaged", "the log is damaged, so later writes may be lost"};
    case BACKUP_TORN:
        return (struct cli_item){"torn",
            "transactions kept committing while the partitions were read, so a part of one may be "
            "missing"};
    default:
        return (struct cli_item){"unknown", "the release that wrote the file can say why"};
    }
}

static bool add_gap(struct backup_summary *summary, const uint8_t *body, uint32_t bytes)
{
    struct backup_gap gap;
    uint32_t partitions = 0;
    if (bytes < sizeof gap)
        return false;
    memcpy(&gap, body, sizeof gap);
    const uint64_t count = (uint64_t)gap.buckets + gap.partitions;
    if (gap.buckets == 0 || gap.partitions == 0 || bytes != sizeof gap + count * sizeof(uint16_t))
        return false;
    json_t *names = json_array(), *numbers = json_array();
    for (uint32_t i = 0; i < count; i++) {
        uint16_t number;
        memcpy(&number, body + sizeof gap + i * sizeof number, sizeof number);
        if (i >= gap.buckets) {
            json_array_append_new(numbers, json_integer(number));
        } else if (summary->index[number] != 0) {
            const struct backup_bucket *bucket = &summary->bucket[summary->index[number] - 1];
            json_array_append_new(names, json_string(bucket->name));
            partitions = bucket->partitions;
        }
    }
    const bool has_all_buckets = json_array_size(names) == gap.buckets;
    const struct cli_item reason = reason_of(gap.reason);
    if (summary->gaps == NULL)
        summary->gaps = json_array();
    json_array_append_new(summary->gaps,
        json_pack("{s:o, s:o, s:I, s:s, s:s, s:s}", "buckets", names, "partitions", numbers, "of",
            (json_int_t)partitions, "keys", gap.reason < BACKUP_UNCONFIRMED ? "missing" : "old",
            "reason", reason.name, "text", reason.text));
    return has_all_buckets;
}

static bool add_bucket(struct backup_summary *summary, const uint8_t *body, uint32_t bytes)
{
    struct backup_bucket *bucket = &summary->bucket[summary->buckets];
    if (bytes != sizeof *bucket || summary->buckets == RING_BUCKETS_MAX)
        return false;
    memcpy(bucket, body, sizeof *bucket);
    bucket->name[sizeof bucket->name - 1] = bucket->service[sizeof bucket->service - 1] = 0;
    summary->index[bucket->id] = (uint16_t)++summary->buckets;
    return true;
}

static bool add_records(
    struct backup_summary *summary, uint16_t kind, const uint8_t *body, uint32_t bytes)
{
    const uint32_t head = sizeof(struct backup_partition);
    if (bytes <= head)
        return false;
    struct torc_bytes records = {body + head, bytes - head};
    for (struct item_record record; item_record_next(&records, &record);) {
        const bool is_of_tree = record.kind == KV_KIND_COLLECTION || record.kind == KV_KIND_PAGE;
        if (!record.is_item ||
            (record.kind != KV_KIND_STRING && !(is_of_tree && kind == BACKUP_ITEMS)))
            return false;
        summary->keys += record.key.bytes != 0 && record.kind != KV_KIND_PAGE;
        summary->collections += record.key.bytes != 0 && record.kind == KV_KIND_COLLECTION;
        summary->value_bytes += record.value.bytes;
        if (record.head.version > summary->highest)
            summary->highest = record.head.version;
    }
    return records.bytes == 0;
}

bool backup_summary_add(
    struct backup_summary *summary, uint16_t kind, const uint8_t *body, uint32_t bytes)
{
    if (kind == BACKUP_BUCKET)
        return add_bucket(summary, body, bytes);
    if (kind == BACKUP_RECORDS || kind == BACKUP_ITEMS)
        return add_records(summary, kind, body, bytes);
    if (kind == BACKUP_GAP)
        return add_gap(summary, body, bytes);
    if (kind == BACKUP_HEAD && bytes == sizeof summary->head)
        memcpy(&summary->head, body, bytes);
    else if (kind == BACKUP_END && bytes == sizeof summary->end)
        memcpy(&summary->end, body, bytes);
    else
        return false;
    return true;
}

void backup_summary_free(struct backup_summary *summary)
{
    json_decref(summary->gaps);
    summary->gaps = NULL;
}

/* ---- what is missing ---- */

void backup_say_gaps(const struct cli *cli, const struct backup_summary *summary)
{
    if (summary->end.is_torn != 0)
        cli_say(cli, "the backup may have parts of transactions over several partitions");
    for (size_t i = 0; i < json_array_size(summary->gaps); i++) {
        const json_t *gap = json_array_get(summary->gaps, i);
        const json_t *names = json_object_get(gap, "buckets");
        const json_t *numbers = json_object_get(gap, "partitions");
        const bool is_old = strcmp(json_string_value(json_object_get(gap, "keys")), "old") == 0;
        char buckets[CLI_LIST_BYTES], partitions[CLI_LIST_BYTES];
        cli_say(cli, "bucket%s %s: keys %s in %zu of %lld partitions (%s): %s",
            json_array_size(names) > 1 ? "s" : "", cli_list_text(names, buckets),
            is_old ? "may be old" : "are missing", json_array_size(numbers),
            (long long)json_integer_value(json_object_get(gap, "of")),
            cli_list_text(numbers, partitions), json_string_value(json_object_get(gap, "text")));
    }
}

void backup_set_gaps(json_t *json, const struct backup_summary *summary)
{
    const uint8_t chosen = summary->head.flags & (BACKUP_SOME_BUCKETS | BACKUP_SOME_KEYS);
    json_object_set_new(json, "complete", json_boolean(summary->gaps == NULL));
    json_object_set_new(
        json, "gaps", summary->gaps != NULL ? json_incref(summary->gaps) : json_array());
    json_object_set_new(json, "whole_transactions", json_boolean(summary->end.is_torn == 0));
    json_object_set_new(json, "selection", json_boolean(chosen != 0));
}

const char *backup_selection_text(const struct backup_summary *summary)
{
    static const char *const texts[] = {"", [BACKUP_SOME_BUCKETS] = "; it has only chosen buckets",
        [BACKUP_SOME_KEYS] = "; it has only keys with a chosen prefix",
        [BACKUP_SOME_BUCKETS | BACKUP_SOME_KEYS] =
            "; it has only chosen buckets, and keys with a chosen prefix"};
    return texts[summary->head.flags & (BACKUP_SOME_BUCKETS | BACKUP_SOME_KEYS)];
}

/* ---- progress and times ---- */

struct backup_bar backup_bar_begin(const struct cli *cli)
{
    const bool shown = !cli->json && isatty(STDERR_FILENO) != 0;
    return (struct backup_bar){.begun_ns = cli_now_ns(), .shown = shown, .unit = "keys"};
}

void backup_bar_draw(struct backup_bar *bar, uint64_t done, uint64_t all, uint64_t keys)
{
    const uint64_t now_ns = cli_now_ns();
    if (!bar->shown || (done != all && now_ns - bar->drawn_ns < BAR_NS))
        return;
    bar->drawn_ns = now_ns;
    if (done >= all) {
        fputs("\r\033[K", stderr);
        return;
    }
    const double share = (double)done / (double)all;
    const double seconds = (double)(now_ns - bar->begun_ns) / 1e9;
    char cells[BAR_CELLS + 1] = "";
    memset(cells, '.', BAR_CELLS);
    memset(cells, '#', (size_t)(share * BAR_CELLS));
    fprintf(stderr, "\r[%s] %3.0f %%  %" PRIu64 " %s", cells, 100 * share, keys, bar->unit);
    if (done != 0 && seconds > 1)
        fprintf(stderr, "  %.0f s left", seconds / share - seconds);
    fputs("\033[K", stderr);
    fflush(stderr);
}

void backup_time_text(uint64_t ms, char text[32])
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm parts;
    if (gmtime_r(&seconds, &parts) == NULL ||
        strftime(text, 32, "%Y-%m-%d %H:%M:%S UTC", &parts) == 0)
        text[0] = 0;
}
