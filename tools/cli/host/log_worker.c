/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What lies in a worker's log: engine/storage/journal.h.
 */
#include <string.h>

#include "engine/storage/journal.h"
#include "engine/wire/operations.h"
#include "tools/cli/host/log.h"

static const struct {
    const char *name;
    uint32_t bytes; /* at least */
} kinds[] = {[JOURNAL_BEGIN] = {"begin", sizeof(struct journal_begin)},
    [JOURNAL_PIECE] = {"piece", sizeof(struct journal_piece)},
    [JOURNAL_WHOLE] = {"whole", sizeof(struct journal_head)},
    [JOURNAL_ENTRY] = {"entry", sizeof(struct journal_head) + sizeof(struct journal_former)},
    [JOURNAL_COMMITTED] = {"committed", sizeof(struct journal_head)},
    [JOURNAL_CUT] = {"cut", sizeof(struct journal_head)},
    [JOURNAL_LEFT] = {"left", sizeof(struct journal_head)},
    [JOURNAL_DOUBT] = {"doubt", sizeof(struct journal_head)},
    [JOURNAL_PLACES] = {"places", sizeof(struct journal_head)},
    [JOURNAL_ANEW] = {"anew", sizeof(struct journal_head)},
    [JOURNAL_HEIR] = {"heir", sizeof(struct journal_heir)},
    [JOURNAL_DELTA] = {"delta", sizeof(struct journal_delta)},
    [JOURNAL_CHANGES] = {"changes", sizeof(struct journal_piece)},
    [JOURNAL_LIST] = {"list", sizeof(struct journal_list)},
    [JOURNAL_STAMP] = {"stamp", sizeof(struct journal_stamp)}};

static void entry_json(json_t *json, const struct wire_entry *entry, uint32_t bytes)
{
    const struct journal_former *former = (const struct journal_former *)entry;
    const bool is_former = entry->kind == JOURNAL_FORMER_KIND;
    const struct wire_request *request = is_former ? &former->request : &entry->request;
    const uint32_t head = (uint32_t)sizeof *request;
    const uint32_t min_bytes = is_former ? (uint32_t)sizeof *former : (uint32_t)sizeof *entry;
    if (bytes < min_bytes)
        return;
    cli_set_number(json, "sequence", entry->sequence);
    cli_set_number(json, "epoch", entry->epoch);
    const char *name = wire_operations[request->operation].name;
    cli_set_text(json, "operation", name != NULL ? name : "unknown");
    if (request->length < head + request->key_bytes ||
        request->length > bytes - (min_bytes - head) || request->key_bytes == 0)
        return;
    json_t *key = cli_json_text(request + 1, request->key_bytes);
    if (json_is_string(key)) {
        json_object_set_new(json, "key", key);
    } else {
        json_decref(key);
        json_object_set_new(json, "key_hex", cli_json_hex(request + 1, request->key_bytes));
    }
    cli_set_number(json, "value_bytes", request->length - head - request->key_bytes);
}

bool log_worker_record(json_t *json, const struct disk_scan_item *item)
{
    const struct journal_head *head = item->body;
    if (item->kind == 0 || item->kind >= CLI_COUNT(kinds) || item->bytes < kinds[item->kind].bytes)
        return false;
    cli_set_text(json, "kind", kinds[item->kind].name);
    if (!journal_is_list(item->kind))
        cli_set_number(json, "partition", head->partition);
    switch ((enum journal_kind)item->kind) {
    case JOURNAL_BEGIN:
        cli_set_number(json, "number", head->number);
        cli_set_number(json, "epoch", ((const struct journal_begin *)head)->epoch);
        break;
    case JOURNAL_PIECE:
        cli_set_number(json, "piece", head->number);
        cli_set_number(json, "part", ((const struct journal_piece *)head)->part);
        break;
    case JOURNAL_ENTRY:
        entry_json(
            json, (const struct wire_entry *)(head + 1), item->bytes - (uint32_t)sizeof *head);
        break;
    case JOURNAL_LIST:
        cli_set_number(json, "number", head->number);
        cli_set_number(json, "lost", ((const struct journal_list *)head)->lost);
        cli_set_number(json, "flags", ((const struct journal_list *)head)->flags);
        break;
    case JOURNAL_STAMP:
        if (head->number != UINT64_MAX)
            cli_set_number(json, "number", head->number);
        cli_set_number(json, "epoch", ((const struct journal_stamp *)head)->epoch);
        cli_set_number(json, "flags", ((const struct journal_stamp *)head)->flags);
        break;
    case JOURNAL_LEFT:
        break;
    default:
        cli_set_number(json, "number", head->number);
    }
    return true;
}
