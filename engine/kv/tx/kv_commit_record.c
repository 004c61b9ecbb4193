/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commit records, and the two counts of a vnode (T5 to T7, T9, T13, T18, T23).
 *
 * The suffix of a record's key is the transaction's id and a byte 0. That of an XA branch is zeros
 * and a byte 1, so that its anchor alone finds it. The value is a struct kv_commit_head and the
 * held keys.
 */
#include "engine/kv/kv_draft.h"
#include "engine/wire/wire.h"

struct kv_commit_record {
    struct torc_command name;
    struct kv_item *item; /* NULL: there is none */
    struct kv_commit_head head;
    uint8_t key[TORC_KEY_BYTES_MAX];
};

static bool kv_is_branch(const struct wire_tx_name *name)
{
    return (name->flags & WIRE_TX_BRANCH) != 0;
}

/* Finds the record that is in the place of this transaction's. */
static void kv_record_find(const struct kv_store *kv, uint32_t vnode, struct wire_key anchor,
    const struct wire_tx_name *name, struct kv_commit_record *record)
{
    uint8_t *suffix = record->key + anchor.key.bytes;
    TORC_ASSERT(anchor.key.bytes <= TORC_LIST_KEY_BYTES_MAX);
    memcpy(record->key, anchor.key.data, anchor.key.bytes);
    memset(suffix, 0, KV_COMMIT_SUFFIX_BYTES);
    if (kv_is_branch(name))
        suffix[WIRE_TX_ID_BYTES] = 1;
    else
        memcpy(suffix, name, WIRE_TX_ID_BYTES);
    record->name =
        kv_named(kv, anchor.bucket, record->key, anchor.key.bytes + KV_COMMIT_SUFFIX_BYTES);
    record->item = kv_index_find_kind(kv, vnode, &record->name, KV_KIND_COMMIT_RECORD);
    record->head = (struct kv_commit_head){0};
    if (record->item != NULL)
        kv_item_read(kv, record->item, 0, (uint8_t *)&record->head, sizeof record->head);
}

static bool kv_record_is_of(const struct kv_commit_record *record, const struct wire_tx_name *name)
{
    return record->item != NULL && !kv_is_heuristic(record->head.state) &&
           wire_tx_same(&record->head.name, name);
}

/* Copies the held keys to the scratch, behind the room for a head. */
static struct torc_bytes kv_record_held(
    const struct kv_store *kv, const struct kv_commit_record *record)
{
    const uint32_t bytes = record->item->value_bytes - (uint32_t)sizeof record->head;
    kv_item_read(kv, record->item, sizeof record->head, kv->value + sizeof record->head, bytes);
    return (struct torc_bytes){kv->value + sizeof record->head, bytes};
}

/* Writes the head, and the held keys that are behind it in the scratch. */
static void kv_record_store(struct kv_store *kv, uint32_t vnode, struct kv_commit_record *record,
    size_t held_bytes, const struct torc_command *command)
{
    record->head.since_ms = command->time_ms;
    memcpy(kv->value, &record->head, sizeof record->head);
    record->name.value = kv->value;
    record->name.value_bytes = (uint32_t)(sizeof record->head + held_bytes);
    record->name.sequence = kv_serial_next(kv, vnode, command->sequence);
    const bool was_prepared = record->item != NULL;
    record->item = kv_item_write(kv, vnode, record->item, &record->name, KV_KIND_COMMIT_RECORD);
    if (record->head.state == WIRE_TX_COMMITTED && !(was_prepared && MUTANT(branch_not_counted)))
        kv->hidden[vnode].counts.decided++; /* T18 */
}

/* ---- COMMIT ---- */

uint32_t kv_commit_record_blocks(const struct wire_part *part)
{
    if (part->held.bytes == 0 && !kv_is_branch(&part->name))
        return 0;
    return kv_blocks_of((uint32_t)(part->anchor.key.bytes + KV_COMMIT_SUFFIX_BYTES +
                                   sizeof(struct kv_commit_head) + part->held.bytes));
}

bool kv_commit_record_exists(
    const struct kv_store *kv, uint32_t vnode, const struct wire_part *part)
{
    struct kv_commit_record record;
    kv_record_find(kv, vnode, part->anchor, &part->name, &record);
    return record.item != NULL;
}

void kv_commit_record_write(struct kv_store *kv, uint32_t vnode, const struct wire_part *part,
    const struct torc_command *command)
{
    struct kv_commit_record record;
    struct wire_key key;
    kv_record_find(kv, vnode, part->anchor, &part->name, &record);
    TORC_ASSERT(record.item == NULL);
    record.head.state = kv_is_branch(&part->name) ? WIRE_TX_PREPARED : WIRE_TX_COMMITTED;
    record.head.name = part->name;
    for (struct torc_bytes held = part->held; wire_key_next(&held, &key);)
        record.head.keys++;
    if (part->held.bytes != 0)
        memcpy(kv->value + sizeof record.head, part->held.data, part->held.bytes);
    kv_record_store(kv, vnode, &record, part->held.bytes, command);
}

/* ---- VOID, END ---- */

bool kv_record_of(struct kv_store *kv, uint32_t vnode, const struct torc_command *at,
    const struct wire_tx_name *name, struct wire_record *record)
{
    struct kv_commit_record found;
    if (at->key_bytes > TORC_LIST_KEY_BYTES_MAX)
        return false;
    kv_record_find(
        kv, vnode, (struct wire_key){{at->key, at->key_bytes}, at->bucket}, name, &found);
    if (!kv_record_is_of(&found, name))
        return false;
    *record = (struct wire_record){
        .state = found.head.state, .name = found.head.name, .held = kv_record_held(kv, &found)};
    return true;
}

void kv_void(struct kv_store *kv, uint32_t vnode, const struct torc_command *command,
    const struct wire_tx_name *name, struct wire_writer *results)
{
    struct kv_counts *counts = &kv->hidden[vnode].counts;
    struct wire_record record = {.state = WIRE_TX_NEVER};
    const bool is_decided =
        !MUTANT(void_ignores_record) && kv_record_of(kv, vnode, command, name, &record);
    if (!is_decided && !MUTANT(void_keeps_count))
        counts->voids = wire_voids_after(counts->voids, name->voids);
    wire_record_put(results, &record);
}

void kv_void_below(struct kv_store *kv, uint32_t vnode, uint64_t count)
{
    struct kv_counts *counts = &kv->hidden[vnode].counts;
    counts->voids = count > counts->voids ? count : counts->voids;
}

/* Removes a record. T23: of an operator's decision, `outcome` stays. That needs no more memory. */
static void kv_record_end(struct kv_store *kv, uint32_t vnode, struct kv_commit_record *record,
    enum wire_tx_state outcome, const struct torc_command *command)
{
    if (!record->head.is_heuristic || MUTANT(heuristic_outcome_dropped)) {
        kv_item_remove(kv, vnode, record->item, record->name.hash, command->sequence);
        return;
    }
    record->head.state = outcome;
    record->head.keys = 0;
    kv_record_store(kv, vnode, record, 0, command);
}

void kv_commit_record_forget(struct kv_store *kv, uint32_t vnode, const struct wire_end_step *step,
    const struct torc_command *command)
{
    struct kv_commit_record record;
    kv_record_find(kv, vnode, step->key, &step->name, &record);
    if (kv_record_is_of(&record, &step->name) &&
        (record.head.state == WIRE_TX_COMMITTED || MUTANT(prepared_record_forgotten)))
        kv_record_end(kv, vnode, &record, WIRE_TX_HEURISTIC_COMMIT, command);
}

/* T9: a committed record stays until its keys are written, but then leaves no outcome. */
static void kv_outcome_dismiss(struct kv_store *kv, uint32_t vnode, struct kv_commit_record *record,
    const struct torc_command *command)
{
    record->head.is_heuristic = false;
    if (record->head.state == WIRE_TX_COMMITTED)
        kv_record_store(kv, vnode, record, kv_record_held(kv, record).bytes, command);
    else
        kv_record_end(kv, vnode, record, WIRE_TX_NEVER, command);
}

uint16_t kv_branch_decide(struct kv_store *kv, uint32_t vnode, const struct wire_end_step *step,
    const struct torc_command *command, struct wire_writer *results, uint64_t *refusal)
{
    struct kv_commit_record record;
    kv_record_find(kv, vnode, step->key, &(struct wire_tx_name){.flags = WIRE_TX_BRANCH}, &record);
    if (record.item == NULL ||
        (record.head.name.account != step->name.account &&
            (step->name.number & WIRE_END_ANY_ACCOUNT) == 0 && !MUTANT(branch_of_any_account)))
        return TORC_STATUS_NOT_FOUND;
    if (step->verb == WIRE_END_DISMISS) {
        if (!record.head.is_heuristic)
            return TORC_STATUS_NOT_FOUND;
        kv_outcome_dismiss(kv, vnode, &record, command);
        wire_record_put(results, &(struct wire_record){.state = WIRE_TX_NEVER});
        return TORC_STATUS_OK;
    }
    if (kv_is_heuristic(record.head.state)) {
        *refusal = record.head.state;
        return TORC_STATUS_NOT_FOUND;
    }
    const bool is_committed = record.head.state == WIRE_TX_COMMITTED;
    if (step->verb == WIRE_END_ROLLBACK && is_committed && !MUTANT(committed_branch_rolled_back))
        return TORC_STATUS_MISMATCH;
    const struct torc_bytes held = kv_record_held(kv, &record);
    const uint8_t state = step->verb == WIRE_END_ROLLBACK ? record.head.state : WIRE_TX_COMMITTED;
    wire_record_put(
        results, &(struct wire_record){.state = state, .name = record.head.name, .held = held});
    record.head.is_heuristic = (step->name.number & WIRE_END_HEURISTIC) != 0;
    if (step->verb == WIRE_END_ROLLBACK) {
        kv_record_end(kv, vnode, &record, WIRE_TX_HEURISTIC_ROLLBACK, command);
    } else if (!is_committed) {
        record.head.state = WIRE_TX_COMMITTED;
        kv_record_store(kv, vnode, &record, held.bytes, command);
    }
    return TORC_STATUS_OK;
}

bool kv_commit_record_visit(
    const struct kv_store *kv, const struct kv_item *record, struct kv_visit *visit)
{
    struct kv_commit_head head;
    kv_item_read(kv, record, 0, (uint8_t *)&head, sizeof head);
    const struct wire_key anchor = {
        {kv_item_key(kv, record, kv->value), kv_item_owner_bytes(record)}, record->bucket};
    return visit->visit(visit,
        &(struct wire_doubt){.state = head.state == WIRE_TX_COMMITTED || kv_is_heuristic(head.state)
                                          ? head.state
                                          : WIRE_TX_PREPARED,
            .keys = head.keys,
            .since_ms = wire_time_moved(head.since_ms, visit->day_ahead_ms),
            .name = head.name,
            .anchor = anchor,
            .key = anchor});
}
