/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Scans. A cursor holds the number of a partition, and the first position in it that is still to
 * come. The cursor of a frozen scan only says that the partition is not complete; its moment holds
 * the position.
 */
#include <torc/scan.h>

#include <string.h>

#include <torc/service.h>

#include "drivers/client/client_host.h"
#include "engine/kv/kv.h"

#define SCAN_INSIDE    1u  /* stands for a place in cursors of frozen scans */
#define SCAN_AGAIN_MAX 16u /* times that torc_scan begins one partition anew */
#define SCAN_AGAIN_NS  UINT64_C(20000000)
#define SCAN_READ_NS   500000u /* a frozen scan's piece has one read for so much of a round trip */

static_assert(TORC_OPERATION_SCAN == WIRE_OP_SCAN, "the operation is that on the wire");
static_assert(TORC_SCAN_PARTITION == TORC_SCAN_PLACES, "a partition's places");
static_assert(sizeof((struct torc_moment){0}.at) == sizeof(struct torc_cursor), "where it goes on");

/* ---- a piece ---- */

/* The cursor after a piece that ends at `place` of its partition. */
static uint64_t cursor_after(const struct client_call_slot *slot, uint64_t place)
{
    const uint64_t end = (uint64_t)slot->partitions * TORC_SCAN_PLACES;
    const uint64_t next = slot->cursor - slot->cursor % TORC_SCAN_PLACES + place;
    return next < end ? next : 0;
}

/* Fills in the keys and the next cursor from an answer. False: it is no answer to this scan. */
static bool take_answer(const struct client_call_slot *slot, const struct client_result *result,
    struct torc_scanned *piece)
{
    struct torc_scan_head head;
    struct torc_scan_frozen_head frozen;
    const uint32_t head_bytes = slot->frozen ? sizeof frozen : sizeof head;
    if (result->value == NULL || result->value_bytes < head_bytes)
        return false;
    if (slot->frozen) {
        memcpy(&frozen, result->value, sizeof frozen);
        piece->cursor = cursor_after(slot, frozen.ended != 0 ? TORC_SCAN_PLACES : SCAN_INSIDE);
        piece->keys = frozen.keys;
        if (frozen.ended == 0) {
            piece->moment.snapshot = result->version;
            memcpy(piece->moment.at, &frozen.next, sizeof piece->moment.at);
        }
    } else {
        memcpy(&head, result->value, sizeof head);
        if (head.next <= slot->cursor % TORC_SCAN_PLACES || head.next > TORC_SCAN_PLACES)
            return false;
        piece->cursor = cursor_after(slot, head.next);
        piece->keys = head.keys;
    }
    piece->result.value = result->value + head_bytes;
    piece->result.value_bytes = result->value_bytes - head_bytes;
    return true;
}

static void ended(void *context, const struct client_result *result)
{
    struct client_call_slot *slot = context;
    struct torc_client *client = slot->client;
    const torc_scanned_callback callback = slot->scanned;
    void *callers = slot->context;
    struct torc_scanned piece = {.result = {.outcome = result->outcome,
                                     .status = result->status,
                                     .retries = result->retries,
                                     .stale = result->stale},
        .cursor = slot->frozen ? cursor_after(slot, 0) : slot->cursor,
        .again = slot->frozen && result->status == TORC_STATUS_MISMATCH};
    if (!take_answer(slot, result, &piece) &&
        result->outcome == TORC_DONE) { /* a service answered something else */
        piece.result.outcome = TORC_REFUSED;
        piece.result.status = TORC_STATUS_NO_SERVICE;
    }
    if (slot->frozen && slot->timed_ns != 0 && result->outcome == TORC_DONE && result->retries == 0)
        client->piece_ns = client_now_ns() - slot->timed_ns;
    client_give_slot(slot);
    client->ended++;
    const bool inside = client->inside;
    client->inside = true;
    callback(callers, &piece);
    client->inside = inside;
}

/* ---- questions ---- */

static bool is_sound(const struct torc_scan *scan)
{
    static const struct torc_scan none;
    if (scan == NULL || (scan->prefix == NULL && scan->prefix_bytes != 0) ||
        memcmp(scan->reserved, none.reserved, sizeof none.reserved) != 0)
        return false;
    if (scan->frozen)
        return scan->cursor % TORC_SCAN_PLACES <= SCAN_INSIDE && !(scan->records && scan->count);
    return !scan->records && !scan->all_buckets && scan->moment.snapshot == 0;
}

/* The question of a frozen scan, which only the tail answers. Its key stays in the slot. */
static void ask_frozen(struct torc_client *client, const struct torc_scan *scan,
    struct client_call_slot *slot, struct client_call *call)
{
    struct torc_scan_frozen question = {.wanted = TORC_SCAN_KEYS,
        .all_buckets = scan->all_buckets,
        .snapshot = scan->moment.snapshot};
    if (scan->count || scan->records)
        question.wanted = scan->count ? TORC_SCAN_COUNT : TORC_SCAN_RECORDS;
    const uint64_t reads = question.snapshot != 0 ? client->piece_ns / SCAN_READ_NS : 0;
    question.reads = (uint8_t)(reads < TORC_SCAN_READS_MAX ? reads : TORC_SCAN_READS_MAX);
    slot->timed_ns = reads > 1 ? 0 : client_now_ns();
    memcpy(&question.from, scan->moment.at, sizeof question.from);
    call->key = memcpy(client->copy[slot - client->slots], &question, sizeof question);
    call->key_bytes = sizeof question;
    call->argument = 0;
    call->level = TORC_READ_TAIL;
}

int torc_client_scan(struct torc_client *client, const struct torc_scan *scan,
    torc_scanned_callback callback, void *context)
{
    static const uint8_t wanted[] = {TORC_SCAN_KEYS, TORC_SCAN_COUNT};
    if (client == NULL || callback == NULL || !is_sound(scan))
        return -TORC_EINVAL;
    if (scan->prefix_bytes >
        (scan->frozen ? TORC_SCAN_FROZEN_PREFIX_BYTES_MAX : TORC_SCAN_PREFIX_BYTES_MAX))
        return -TORC_ETOOBIG;
    const int status = client_find_slot(client);
    if (status != 0 || client_ring_table(client) == NULL)
        return status != 0 ? status : -TORC_EAGAIN;
    const uint32_t partitions = client_bucket_partitions(client);
    const uint64_t partition = scan->cursor / TORC_SCAN_PLACES;
    if (partitions != 0 && partition >= partitions)
        return -TORC_EINVAL;
    struct client_call_slot *slot = &client->slots[client->slot_free];
    slot->scanned = callback;
    slot->context = context;
    slot->cursor = scan->cursor;
    slot->partitions = partitions;
    slot->frozen = scan->frozen;
    struct client_call call = {.key = &wanted[scan->count],
        .key_bytes = 1,
        .value = scan->prefix,
        .value_bytes = (uint32_t)scan->prefix_bytes,
        .argument = scan->cursor % TORC_SCAN_PLACES,
        .bucket = client->bucket,
        .level = (uint8_t)scan->level,
        .deadline_ns = client_deadline(scan->timeout_ns),
        .done = ended};
    if (scan->frozen)
        ask_frozen(client, scan, slot, &call);
    return client_submit(client, &call, (uint16_t)partition);
}

bool torc_scanned_next(const struct torc_scanned *scanned, struct torc_scanned_key *key)
{
    const uint8_t *at = scanned != NULL && key != NULL ? scanned->result.value : NULL;
    if (at == NULL)
        return false;
    const uint8_t *end = at + scanned->result.value_bytes;
    uint16_t key_bytes;
    if (key->key != NULL)
        at = (const uint8_t *)key->key + key->key_bytes;
    if ((size_t)(end - at) < sizeof key_bytes)
        return false;
    memcpy(&key_bytes, at, sizeof key_bytes);
    at += sizeof key_bytes;
    if (end - at < key_bytes)
        return false;
    *key = (struct torc_scanned_key){.key = at, .key_bytes = key_bytes};
    return true;
}

bool torc_scanned_record_next(
    const struct torc_scanned *scanned, struct torc_scanned_record *record)
{
    const uint8_t *at = scanned != NULL && record != NULL ? scanned->result.value : NULL;
    if (at == NULL)
        return false;
    const uint8_t *end = at + scanned->result.value_bytes;
    struct kv_record head;
    if (record->value != NULL)
        at = (const uint8_t *)record->value + record->value_bytes;
    if ((size_t)(end - at) < sizeof head)
        return false;
    memcpy(&head, at, sizeof head);
    at += sizeof head;
    uint64_t expiry = 0;
    const uint32_t expiry_bytes =
        head.from == 0 && (head.key_bytes & KV_EXPIRES) != 0 ? sizeof expiry : 0;
    const uint32_t key_bytes = head.from == 0 ? head.key_bytes & (KV_EXPIRES - 1u) : 0;
    if ((size_t)(end - at) < (size_t)expiry_bytes + key_bytes + head.bytes)
        return false;
    memcpy(&expiry, at, expiry_bytes);
    at += expiry_bytes;
    *record = (struct torc_scanned_record){.key = key_bytes != 0 ? at : NULL,
        .key_bytes = key_bytes,
        .value = at + key_bytes,
        .value_bytes = head.bytes,
        .value_from = head.from,
        .value_total = head.value_bytes,
        .bucket = head.bucket,
        .version = head.version,
        .expiry_ms = expiry};
    return true;
}

/* ---- waiting ---- */

struct walk {
    torc_scan_piece piece;
    void *context;
    bool ended, stopped, again;
    uint64_t cursor;
    struct torc_moment moment;
    struct torc_result result;
};

static void take_piece(void *context, const struct torc_scanned *scanned)
{
    struct walk *walk = context;
    walk->result = scanned->result;
    walk->cursor = scanned->cursor;
    walk->moment = scanned->moment;
    walk->again = scanned->again;
    if (scanned->result.outcome == TORC_DONE || scanned->again)
        walk->stopped =
            !walk->piece(walk->context, scanned) || (scanned->cursor == 0 && !scanned->again);
    walk->ended = true;
}

int torc_scan(struct torc_client *client, const struct torc_scan *scan, torc_scan_piece piece,
    void *context, uint64_t *cursor)
{
    struct torc_ring_info info;
    if (client == NULL || client->inside || piece == NULL || !is_sound(scan))
        return -TORC_EINVAL;
    struct walk walk = {
        .piece = piece, .context = context, .cursor = scan->cursor, .moment = scan->moment};
    struct torc_scan next = *scan;
    uint32_t again = 0;
    int status = torc_client_ring(client, scan->timeout_ns, &info);
    while (status == 0 && !walk.stopped) {
        if (walk.cursor / TORC_SCAN_PLACES != next.cursor / TORC_SCAN_PLACES)
            again = 0;
        next.cursor = walk.cursor;
        next.moment = walk.moment;
        walk.ended = false;
        status = torc_client_scan(client, &next, take_piece, &walk);
        if (status != 0)
            break;
        client_poll_until(client, &walk.ended, UINT64_MAX);
        if (walk.again) /* the reason may last */
            client_pause(client, ++again * SCAN_AGAIN_NS, UINT64_MAX);
        status = walk.again && again < SCAN_AGAIN_MAX ? 0 : client_error_of(&walk.result);
    }
    if (cursor != NULL)
        *cursor = walk.cursor;
    return status;
}
