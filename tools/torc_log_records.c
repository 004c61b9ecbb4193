/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What lies in a log, record by record, as names and values.
 */
#include <string.h>

#include "engine/cluster/command.h"
#include "engine/raft/message.h"
#include "engine/raft/store_format.h"
#include "tools/torc_log.h"

void log_set(json_t *json, const char *name, uint64_t value)
{
    json_object_set_new(json, name, cli_json_u64(value));
}

static void set_text(json_t *json, const char *name, const char *value)
{
    json_object_set_new(json, name, json_string(value));
}

/* ---- Raft's ---- */

static const char *const command_names[] = {[COMMAND_FORM] = "form",
    [COMMAND_ADD] = "add",
    [COMMAND_UP] = "up",
    [COMMAND_DOWN] = "down",
    [COMMAND_DRAIN] = "drain",
    [COMMAND_REMOVE] = "remove",
    [COMMAND_CLAIM] = "claim",
    [COMMAND_STEPS] = "steps",
    [COMMAND_RESET] = "reset",
    [COMMAND_ISOLATE] = "sever",
    [COMMAND_MOVE] = "move",
    [COMMAND_TUNE] = "tune",
    [COMMAND_TRANSFERS] = "transfers",
    [COMMAND_QUOTA] = "quota"};

static void raft_command(json_t *json, const uint8_t *bytes, uint32_t count)
{
    union {
        uint8_t bytes[COMMAND_BYTES];
        struct command_head head;
        struct command_add add;
        struct command_up up;
        struct command_member member;
        struct command_steps steps;
        struct command_reset reset;
    } command;
    if (!command_sound(bytes, count)) {
        set_text(json, "command", "unknown");
        return;
    }
    memcpy(command.bytes, bytes, count);
    set_text(json, "command", command_names[command.head.type]);
    switch ((enum command_type)command.head.type) {
    case COMMAND_ADD:
        log_set(json, "node", command.add.id);
        set_text(json, "name", command.add.name);
        break;
    case COMMAND_UP:
        log_set(json, "node", command.up.id);
        log_set(json, "workers", command.up.workers);
        break;
    case COMMAND_DRAIN:
    case COMMAND_REMOVE:
        log_set(json, "node", command.member.id);
        break;
    case COMMAND_STEPS:
        log_set(json, "epoch", command.steps.epoch);
        log_set(json, "count", command.head.count);
        break;
    case COMMAND_RESET:
        log_set(json, "first", command.reset.first);
        log_set(json, "last", command.reset.last);
        break;
    default:
        break;
    }
}

static void raft_entry(json_t *json, const uint8_t *body, uint32_t bytes)
{
    struct raft_store_entry entry;
    memcpy(&entry, body, sizeof entry);
    log_set(json, "index", entry.index);
    log_set(json, "term", entry.term);
    if (entry.kind == RAFT_NOOP)
        set_text(json, "command", "none");
    else if (entry.kind == RAFT_CHANGE)
        set_text(json, "command", "change of the voters");
    else
        raft_command(json, body + sizeof entry, bytes - (uint32_t)sizeof entry);
}

static void raft_image(json_t *json, const uint8_t *body)
{
    struct raft_store_snapshot image;
    memcpy(&image, body, sizeof image);
    log_set(json, "index", image.index);
    log_set(json, "term", image.term);
    log_set(json, "snapshot_bytes", image.bytes);
}

/* Records of stream 0; false: none that is known. */
static bool raft_record(json_t *json, uint16_t kind, const uint8_t *body, uint32_t bytes)
{
    static const struct {
        const char *name;
        size_t bytes;
    } kinds[] = {[RAFT_STORE_STATE] = {"state", sizeof(struct raft_store_state)},
        [RAFT_STORE_TRUNCATE] = {"truncate", sizeof(struct raft_store_truncate)},
        [RAFT_STORE_PIECE] = {"piece", sizeof(struct raft_store_piece)},
        [RAFT_STORE_SNAPSHOT] = {"snapshot", sizeof(struct raft_store_snapshot)},
        [RAFT_STORE_ENTRY] = {"entry", sizeof(struct raft_store_entry)}};
    struct raft_store_state state;
    struct raft_store_truncate cut;
    struct raft_store_piece piece;
    if (kind == 0 || kind >= sizeof kinds / sizeof *kinds || bytes < kinds[kind].bytes)
        return false;
    set_text(json, "kind", kinds[kind].name);
    switch ((enum raft_store_kind)kind) {
    case RAFT_STORE_STATE:
        memcpy(&state, body, sizeof state);
        log_set(json, "term", state.term);
        log_set(json, "vote", state.vote);
        log_set(json, "first", state.first);
        break;
    case RAFT_STORE_TRUNCATE:
        memcpy(&cut, body, sizeof cut);
        log_set(json, "from", cut.from);
        break;
    case RAFT_STORE_PIECE:
        memcpy(&piece, body, sizeof piece);
        raft_image(json, body);
        log_set(json, "offset", piece.offset);
        break;
    case RAFT_STORE_SNAPSHOT:
        raft_image(json, body);
        break;
    case RAFT_STORE_ENTRY:
        raft_entry(json, body, bytes);
        break;
    }
    return true;
}

json_t *log_record_json(uint32_t stream, const struct disk_scan_item *item)
{
    json_t *json = json_object();
    char name[32];
    log_stream_name(stream, name, sizeof name);
    set_text(json, "stream", name);
    log_set(json, "segment", item->segment);
    log_set(json, "batch", item->batch);
    log_set(json, "at", item->offset);
    log_set(json, "bytes", item->bytes);
    const bool known = stream == TORC_DISK_STREAM_RAFT || stream == TORC_DISK_STREAM_COPY
                           ? raft_record(json, item->kind, item->body, item->bytes)
                           : log_worker_record(json, item);
    if (known)
        return json;
    set_text(json, "kind", "unknown");
    log_set(json, "number", item->kind);
    json_object_set_new(
        json, "body", cli_json_hex(item->body, item->bytes < 64 ? item->bytes : 64));
    return json;
}
