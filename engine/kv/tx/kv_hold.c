/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Holds (T2, T8). A hold is a hidden item with the key and the hash of its owner. Its value is:
 *
 *   struct kv_hold_head
 *   holders   each a struct kv_holder, and its anchor
 *   changes   for writing: each a struct kv_change, and its bytes; the first one is of the key
 *   padding   zeros, until the hold has as many blocks as the changes add to the vnode
 *
 * The changes are finished items, so END runs no action. The key and its pages stay as they are
 * while it is held. So END frees at least the blocks that it takes, and never meets FULL.
 *
 * A hold may come from another node or a disk, so readers check its lengths.
 */
#include "engine/kv/kv_draft.h"
#include "engine/wire/wire.h"

struct WIRE_PACKED kv_holder {
    struct wire_tx_name name;
    uint64_t since_ms; /* the time of its entry */
    uint16_t bucket, anchor_bytes;
};
#define KV_HOLDER_BYTES_MAX (sizeof(struct kv_holder) + TORC_LIST_KEY_BYTES_MAX)

enum kv_change_what {
    KV_CHANGE_NOTHING = 0, /* of the key: it only has messages */
    KV_CHANGE_DELETE = 1,
    KV_CHANGE_STRING = 2,
    KV_CHANGE_COLLECTION = 3,
    KV_CHANGE_PAGE = 4,
    KV_CHANGE_DROP_PAGE = 5,
    KV_CHANGE_MESSAGE = 6,
};

struct WIRE_PACKED kv_change {
    uint8_t what;    /* enum kv_change_what */
    uint8_t buries;  /* of the key: 1 if its pages become remains */
    uint64_t number; /* the key's expiry, or the page's number */
    uint32_t bytes;
};

/* ---- reading ---- */

/* Returns the head. One whose lengths are wrong has no holders. */
static struct kv_hold_head kv_head_of(const struct kv_store *kv, const struct kv_item *hold)
{
    struct kv_hold_head head;
    kv_item_read(kv, hold, 0, (uint8_t *)&head, sizeof head);
    if (sizeof head + head.holder_bytes + head.change_bytes > hold->value_bytes)
        head = (struct kv_hold_head){.writes = head.writes};
    return head;
}

/* A holder, and where it is in the value of its hold. */
struct kv_holder_at {
    struct kv_holder holder;
    uint32_t first, end;
};

/* Goes to the next holder. *at must be zeroed at first. False: there is none. */
static bool kv_holder_next(const struct kv_store *kv, const struct kv_item *hold,
    struct kv_hold_head head, struct kv_holder_at *at)
{
    const uint32_t end = (uint32_t)sizeof head + head.holder_bytes;
    at->first = at->end != 0 ? at->end : sizeof head;
    if (end - at->first < sizeof at->holder)
        return false;
    kv_item_read(kv, hold, at->first, (uint8_t *)&at->holder, sizeof at->holder);
    at->end = at->first + (uint32_t)sizeof at->holder + at->holder.anchor_bytes;
    return at->end <= end && at->holder.anchor_bytes - 1u < TORC_LIST_KEY_BYTES_MAX;
}

static bool kv_holder_find(const struct kv_store *kv, const struct kv_item *hold,
    const struct wire_tx_name *name, struct kv_holder_at *at)
{
    const struct kv_hold_head head = kv_head_of(kv, hold);
    *at = (struct kv_holder_at){0};
    while (kv_holder_next(kv, hold, head, at))
        if (wire_tx_same(&at->holder.name, name))
            return true;
    return false;
}

void kv_read_with(struct kv_store *kv, const struct kv_reader *reader, void *context)
{
    kv->reader = reader;
    kv->reader_context = context;
}

/* No entry is due when a held key expires, so a read asks the clock. */
static bool kv_is_overdue(
    const struct kv_store *kv, uint32_t vnode, const struct kv_item *item, bool for_sure)
{
    return item != NULL && kv_item_expires(item) && kv->reader != NULL &&
           kv->reader->is_overdue(kv->reader_context, vnode, kv_item_expiry(item), for_sure);
}

bool kv_held_is_over(const struct kv_store *kv, uint32_t vnode, const struct kv_item *item)
{
    return (item->key_bytes & KV_HELD) != 0 && kv_is_overdue(kv, vnode, item, true);
}

uint16_t kv_hold_shows(const struct kv_store *kv, uint32_t vnode, const struct kv_item *hold,
    const struct kv_item *item, const struct torc_command *read)
{
    const struct kv_hold_head head = kv_head_of(kv, hold);
    bool is_over;
    if (!WIRE_OP_IS_READ(read->operation))
        is_over = head.is_timed && item != NULL && kv_item_expires(item) &&
                  kv_item_expiry(item) <= read->time_ms;
    else if ((read->flags & KV_READS_LOCALLY) != 0 || MUTANT(held_key_read))
        return kv_is_overdue(kv, vnode, item, true) ? TORC_STATUS_NOT_FOUND : TORC_STATUS_OK;
    else
        is_over = kv_is_overdue(kv, vnode, item, false);
    return head.writes != 0 || is_over ? TORC_STATUS_HELD : TORC_STATUS_OK;
}

bool kv_hold_bars_scan(const struct kv_store *kv, uint32_t vnode, const struct kv_item *hold,
    const struct torc_command *scan)
{
    const struct kv_hold_head head = kv_head_of(kv, hold);
    struct kv_holder_at at = {0};
    struct kv_change change;
    if (kv_hold_shows(kv, vnode, hold, NULL, scan) != TORC_STATUS_HELD ||
        head.change_bytes < sizeof change || MUTANT(scan_passes_holds))
        return false;
    kv_item_read(kv, hold, sizeof head + head.holder_bytes, (uint8_t *)&change, sizeof change);
    const struct kv_item *owner = kv_owner_of(kv, vnode, hold);
    const bool exists = owner != NULL && !kv_held_is_over(kv, vnode, owner);
    if (change.what == KV_CHANGE_NOTHING || (change.what != KV_CHANGE_DELETE) == exists)
        return false;
    return kv->reader == NULL || !kv_holder_next(kv, hold, head, &at) ||
           !kv->reader->is_in_doubt(kv->reader_context, &at.holder.name);
}

bool kv_hold_visit(const struct kv_store *kv, const struct kv_item *hold, struct kv_visit *visit)
{
    const struct kv_hold_head head = kv_head_of(kv, hold);
    uint8_t *key = kv->value, *anchor = kv->value + TORC_KEY_BYTES_MAX;
    for (struct kv_holder_at at = {0}; kv_holder_next(kv, hold, head, &at);) {
        const uint32_t anchor_bytes = at.holder.anchor_bytes;
        kv_item_read(kv, hold, at.end - anchor_bytes, anchor, anchor_bytes);
        const struct wire_doubt doubt = {
            .state = head.writes != 0 ? WIRE_TX_HOLDS_TO_WRITE : WIRE_TX_HOLDS_TO_READ,
            .since_ms = wire_time_moved(at.holder.since_ms, visit->day_ahead_ms),
            .name = at.holder.name,
            .anchor = {{anchor, anchor_bytes}, at.holder.bucket},
            .key = {{kv_item_key(kv, hold, key), kv_item_key_bytes(hold)}, hold->bucket}};
        if (!visit->visit(visit, &doubt))
            return false;
    }
    return true;
}

/* ---- HOLD ---- */

static bool kv_key_is_written(const struct kv_draft_key *key)
{
    return key->changed || key->first_message != 0;
}

static void kv_change_put(
    struct wire_writer *writer, struct kv_change change, struct torc_bytes value)
{
    change.bytes = (uint32_t)value.bytes;
    wire_bytes_put(writer, &change, sizeof change);
    wire_bytes_put(writer, value.data, value.bytes);
}

static void kv_changes_put(
    struct wire_writer *writer, const struct kv_draft *draft, const struct kv_draft_key *key)
{
    const uint8_t what = !key->changed        ? KV_CHANGE_NOTHING
                         : !key->exists       ? KV_CHANGE_DELETE
                         : key->is_collection ? KV_CHANGE_COLLECTION
                                              : KV_CHANGE_STRING;
    kv_change_put(writer,
        (struct kv_change){.what = what, .buries = key->buries, .number = key->expiry_ms},
        key->value);
    for (uint32_t i = key->first_page; i != 0; i = draft->page[i].next) {
        const struct kv_draft_page *page = &draft->page[i];
        kv_change_put(writer,
            (struct kv_change){.what = page->exists ? KV_CHANGE_PAGE : KV_CHANGE_DROP_PAGE,
                .number = page->number},
            page->value);
    }
    for (uint32_t i = key->first_message; i != 0; i = draft->message[i].next)
        kv_change_put(
            writer, (struct kv_change){.what = KV_CHANGE_MESSAGE}, draft->message[i].text);
}

/* Writes the value of the key's hold, with a further holder. A writer without a buffer measures. */
static void kv_hold_put(struct wire_writer *writer, const struct kv_draft *draft,
    const struct kv_draft_key *key, const struct wire_part *part)
{
    const struct kv_store *kv = draft->of.kv;
    const struct kv_holder holder = {.name = part->name,
        .since_ms = draft->time_ms,
        .bucket = part->anchor.bucket,
        .anchor_bytes = (uint16_t)part->anchor.key.bytes};
    struct kv_hold_head head = {.writes = kv_key_is_written(key)};
    if (key->hold != NULL)
        head = kv_head_of(kv, key->hold);
    uint8_t *front = wire_bytes_put(writer, NULL, sizeof head + head.holder_bytes);
    if (front != NULL && key->hold != NULL)
        kv_item_read(kv, key->hold, sizeof head, front + sizeof head, head.holder_bytes);
    wire_bytes_put(writer, &holder, sizeof holder);
    wire_bytes_put(writer, part->anchor.key.data, part->anchor.key.bytes);
    head.holders++;
    head.is_timed |= (part->flags & WIRE_PART_TIMED) != 0;
    head.holder_bytes = (uint16_t)(writer->bytes - sizeof head);
    if (head.writes != 0)
        kv_changes_put(writer, draft, key);
    head.change_bytes = (uint32_t)(writer->bytes - sizeof head - head.holder_bytes);
    if (front != NULL)
        memcpy(front, &head, sizeof head);

    const int64_t growth = MUTANT(hold_not_padded) ? 0 : kv_draft_growth(draft, key);
    const int64_t least = growth > 1 ? KV_ITEM_PAYLOAD + (growth - 2) * KV_BLOCK_PAYLOAD + 1 : 0;
    const int64_t padding = least - (int64_t)(key->name.key.bytes + writer->bytes);
    uint8_t *zeros = padding > 0 ? wire_bytes_put(writer, NULL, (size_t)padding) : NULL;
    if (zeros != NULL)
        memset(zeros, 0, (size_t)padding);
}

/* True if the key has a hold that this transaction cannot share. */
static bool kv_hold_conflicts(
    const struct kv_store *kv, const struct kv_draft_key *key, const struct wire_tx_name *name)
{
    struct kv_holder_at at;
    if (key->hold == NULL)
        return false;
    const struct kv_hold_head head = kv_head_of(kv, key->hold);
    return kv_key_is_written(key) || head.writes != 0 || head.holders >= KV_HOLDERS_MAX ||
           head.holder_bytes > (KV_HOLDERS_MAX - 1) * KV_HOLDER_BYTES_MAX ||
           kv_holder_find(kv, key->hold, name, &at);
}

/* Gives the key's hold the value that is in the scratch. */
static void kv_hold_write(
    const struct kv_draft *draft, const struct kv_draft_key *key, size_t bytes)
{
    struct kv_store *kv = draft->of.kv;
    struct torc_command command = kv_key_named(key);
    command.value = kv->value;
    command.value_bytes = (uint32_t)bytes;
    command.sequence = kv_serial_next(kv, draft->of.vnode, draft->sequence);
    kv_item_write(kv, draft->of.vnode, key->hold, &command, KV_KIND_HOLD);
}

uint16_t kv_holds_take(struct kv_draft *draft, const struct torc_command *command,
    const struct wire_part *part, struct kv_outcome *outcome)
{
    struct kv_store *kv = draft->of.kv;
    const struct kv_draft_key *end = draft->key + 1 + draft->keys;
    int64_t growth = 0;
    for (struct kv_draft_key *key = draft->key + 1; key != end; key++) {
        struct wire_writer measure = {0};
        draft->current = key;
        if (kv_hold_conflicts(kv, key, &part->name))
            return TORC_STATUS_HELD;
        kv_hold_put(&measure, draft, key, part);
        if (measure.bytes > KV_HOLD_BYTES_MAX || key->name.key.bytes > TORC_LIST_KEY_BYTES_MAX)
            return TORC_STATUS_TOO_LARGE;
        const int64_t more =
            (int64_t)kv_blocks_of((uint32_t)(key->name.key.bytes + measure.bytes)) -
            (key->hold != NULL ? kv_item_blocks(key->hold) : 0);
        growth += more > 0 ? more : 0;
    }
    outcome->blocks = (uint32_t)growth;
    if (!kv_draft_make_room(draft, growth, command))
        return TORC_STATUS_FULL;
    for (const struct kv_draft_key *key = draft->key + 1; key != end; key++) {
        struct wire_writer writer = {.out = kv->value, .capacity = KV_HOLD_BYTES_MAX};
        if (!kv_key_is_written(key) && MUTANT(no_holds_for_reading))
            continue;
        kv_hold_put(&writer, draft, key, part);
        kv_hold_write(draft, key, writer.bytes);
    }
    return TORC_STATUS_OK;
}

/* ---- END ---- */

/* Gives the draft's current key a change. False: it cannot be one of this key. */
static bool kv_change_load(
    struct kv_draft *draft, struct kv_change change, struct torc_bytes value, bool is_first)
{
    struct kv_draft_key *key = draft->current;
    if (is_first != (change.what <= KV_CHANGE_COLLECTION) || value.bytes > TORC_VALUE_BYTES_MAX)
        return false;
    if (change.what == KV_CHANGE_MESSAGE)
        return kv_draft_publish(draft, value);
    if (change.what == KV_CHANGE_PAGE || change.what == KV_CHANGE_DROP_PAGE)
        return key->changed &&
               kv_draft_page(draft, change.number, change.what == KV_CHANGE_PAGE ? &value : NULL);
    if (change.what == KV_CHANGE_NOTHING || !is_first)
        return is_first;
    key->buries = change.buries != 0 && key->is_collection;
    key->changed = true;
    key->exists = change.what != KV_CHANGE_DELETE;
    key->is_collection = change.what == KV_CHANGE_COLLECTION;
    key->value = value;
    key->expiry_ms = change.number;
    return !key->is_collection || value.bytes <= KV_ROOT_BYTES;
}

/* Puts the changes of the current key's hold into the draft. False: they are damaged, or the items
 * that they replace are gone because the bucket is being cleared. */
static bool kv_changes_load(struct kv_draft *draft, struct kv_hold_head head)
{
    const struct kv_store *kv = draft->of.kv;
    const struct kv_draft_key *key = draft->current;
    kv_item_read(kv, key->hold, sizeof head + head.holder_bytes, kv->value, head.change_bytes);
    for (uint32_t at = 0; at < head.change_bytes;) {
        const bool is_first = at == 0;
        struct kv_change change;
        if (head.change_bytes - at < sizeof change)
            return false;
        memcpy(&change, kv->value + at, sizeof change);
        at += sizeof change;
        if (change.bytes > head.change_bytes - at ||
            !kv_change_load(
                draft, change, (struct torc_bytes){kv->value + at, change.bytes}, is_first))
            return false;
        at += change.bytes;
    }
    return kv_draft_growth(draft, key) <= kv_item_blocks(key->hold);
}

/* Removes one of several holders. */
static void kv_holder_remove(
    struct kv_draft *draft, struct kv_hold_head head, struct kv_holder_at at)
{
    struct kv_store *kv = draft->of.kv;
    const struct kv_draft_key *key = draft->current;
    const uint32_t end = (uint32_t)sizeof head + head.holder_bytes;
    kv_item_read(kv, key->hold, 0, kv->value, end);
    memmove(kv->value + at.first, kv->value + at.end, end - at.end);
    head.holders--;
    head.holder_bytes = (uint16_t)(head.holder_bytes - (at.end - at.first));
    memcpy(kv->value, &head, sizeof head);
    kv_hold_write(draft, key, sizeof head + head.holder_bytes);
}

uint16_t kv_hold_end(struct kv_store *kv, uint32_t vnode, const struct wire_end_step *step,
    uint64_t sequence, struct kv_ending *ending)
{
    struct kv_draft *draft = kv_draft_begin(kv, vnode, sequence, 0);
    struct kv_draft_key *key = kv_draft_key(draft, step->key);
    struct kv_holder_at at;
    if (key->hold == NULL ||
        (!kv_holder_find(kv, key->hold, &step->name, &at) && !MUTANT(end_of_any_hold)))
        return TORC_STATUS_OK;
    const struct kv_hold_head head = kv_head_of(kv, key->hold);
    if (head.writes == 0 && head.holders > 1 && !MUTANT(end_of_all_readers) &&
        !MUTANT(end_of_any_hold)) {
        kv_holder_remove(draft, head, at);
        return TORC_STATUS_OK;
    }
    if (step->verb == WIRE_END_WRITE && !kv_changes_load(draft, head))
        return TORC_STATUS_DAMAGED;
    if (!key->changed)
        draft->due_ms = key->expiry_ms; /* T17: it may expire again */
    ending->blocks += kv_item_blocks(key->hold) + draft->pages;
    kv_item_remove(kv, vnode, key->hold, key->hash, sequence);
    key->hold = NULL;
    kv_draft_write(draft);
    kv_released(kv, vnode, key->name, sequence);
    ending->due_ms = kv_due_first(ending->due_ms, draft->due_ms);
    return TORC_STATUS_OK;
}
