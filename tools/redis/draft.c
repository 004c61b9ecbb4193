/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/draft.h"

#include <string.h>
#include <xxhash.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/wire/actions.h"

#define SLOTS_MIN 32u

/* A written value. The state of its key and the saved states share it. */
struct draft_value {
    size_t holders, bytes;
    uint8_t data[];
};

/* ---- memory ---- */

static void *take(struct draft *draft, size_t bytes)
{
    void *memory = scratch_take(&draft->memory, bytes);
    draft->lacks_memory |= memory == NULL;
    return memory;
}

static void release(struct draft *draft, struct draft_value *value)
{
    if (value != NULL && --value->holders == 0)
        budget_return(draft->memory.budget, value, sizeof *value + value->bytes);
}

static void assign(struct draft *draft, struct draft_state *to, const struct draft_state *from)
{
    if (from->value != NULL)
        from->value->holders++;
    release(draft, to->value);
    *to = *from;
}

void draft_init(struct draft *draft, struct buffer_budget *budget, uint64_t now_ms)
{
    *draft = (struct draft){
        .memory.budget = budget, .log.budget = budget, .encoded.budget = budget, .now_ms = now_ms};
}

void draft_free(struct draft *draft)
{
    for (struct draft_key *key = draft->keys; key != NULL; key = key->next) {
        release(draft, key->state.value);
        for (unsigned i = 0; i < DRAFT_MARKS; i++)
            release(draft, key->saved[i].value);
    }
    buffer_free(&draft->log);
    buffer_free(&draft->encoded);
    scratch_free(&draft->memory);
    draft_init(draft, draft->memory.budget, 0);
}

static bool keep_bytes(struct torc_bytes *bytes, struct scratch *memory)
{
    bytes->data = bytes->bytes != 0 ? scratch_copy(memory, bytes->data, bytes->bytes) : "";
    return bytes->data != NULL;
}

bool draft_keep(struct torc_done *done, struct scratch *memory)
{
    return keep_bytes(&done->value, memory) && keep_bytes(&done->elements, memory);
}

/* ---- the table of keys and nodes; bit 0 of a hash tells them apart ---- */

static struct draft_link *first_link(const struct draft *draft, uint64_t hash)
{
    return draft->slots != 0 ? draft->table[(hash >> 1) % draft->slots] : NULL;
}

static void put_link(struct draft *draft, struct draft_link *link)
{
    struct draft_link **slot = &draft->table[(link->hash >> 1) % draft->slots];
    link->next = *slot;
    *slot = link;
}

/* Returns memory for a key or node, for which the table has room. NULL: there is none. */
static void *take_link(struct draft *draft, size_t bytes)
{
    if (draft->links == draft->slots) {
        struct draft_link **before = draft->table;
        const uint32_t slots = draft->slots != 0 ? 4 * draft->slots : SLOTS_MIN;
        struct draft_link **table = take(draft, slots * sizeof(struct draft_link *));
        if (table == NULL)
            return NULL;
        draft->table = memset(table, 0, slots * sizeof(struct draft_link *));
        draft->slots = slots;
        for (uint32_t i = 0; i < draft->links; i++)
            for (struct draft_link *link = before[i], *next; link != NULL; link = next) {
                next = link->next;
                put_link(draft, link);
            }
    }
    draft->links++;
    return take(draft, bytes);
}

/* NULL: no memory, or too many keys. */
static struct draft_key *key_of(struct draft *draft, const struct torc_action *action)
{
    const struct torc_bytes name = action->key;
    const uint64_t hash = XXH3_64bits_withSeed(name.data, name.bytes, (uintptr_t)draft) | 1;
    for (struct draft_link *i = first_link(draft, hash); i != NULL; i = i->next)
        if (i->hash == hash && wire_action_same_key(&((struct draft_key *)i)->name, action))
            return (struct draft_key *)i;
    if (draft->key_count == DRAFT_KEYS_MAX) {
        draft->is_full = true;
        return NULL;
    }
    struct draft_key *key = take_link(draft, sizeof *key + name.bytes);
    if (key == NULL)
        return NULL;
    *key = (struct draft_key){.link.hash = hash,
        .next = draft->keys,
        .name = {
            .bucket = action->bucket, .key = {memcpy(key + 1, name.data, name.bytes), name.bytes}}};
    put_link(draft, &key->link);
    draft->keys = key;
    draft->key_count++;
    return key;
}

/* Returns the node for the action behind the key's writes so far. NULL: no memory. */
static struct draft_node *node_of(
    struct draft *draft, const struct draft_key *key, const struct torc_action *action)
{
    const struct draft_node *before = MUTANT(draft_ignores_history) ? NULL : key->state.last;
    struct wire_writer writer = {0};
    wire_action_put(&writer, action, &key->name);
    draft->encoded.used = 0;
    writer = (struct wire_writer){buffer_add(&draft->encoded, writer.bytes), writer.bytes, 0};
    draft->lacks_memory |= writer.out == NULL;
    if (writer.out == NULL)
        return NULL;
    wire_action_put(&writer, action, &key->name);
    const uint64_t seed = (uintptr_t)key ^ (uintptr_t)before << 16;
    const uint64_t hash = XXH3_64bits_withSeed(writer.out, writer.bytes, seed) << 1;
    for (struct draft_link *i = first_link(draft, hash); i != NULL; i = i->next) {
        struct draft_node *node = (struct draft_node *)i;
        if (i->hash == hash && node->before == before &&
            node->action.key.data == key->name.key.data && node->encoded.bytes == writer.bytes &&
            memcmp(node->encoded.data, writer.out, writer.bytes) == 0)
            return node;
    }
    struct draft_node *node = take_link(draft, sizeof *node + writer.bytes);
    if (node == NULL)
        return NULL;
    struct torc_bytes encoded = {memcpy(node + 1, writer.out, writer.bytes), writer.bytes};
    *node = (struct draft_node){
        .link.hash = hash, .before = before, .encoded = encoded, .action = key->name};
    (void)wire_action_next(&encoded, &node->action);
    put_link(draft, &node->link);
    return node;
}

bool draft_watch(struct draft *draft, uint16_t bucket, struct torc_bytes name, uint64_t version)
{
    struct draft_key *key = key_of(draft, &(struct torc_action){.bucket = bucket, .key = name});
    if (key == NULL)
        return true;
    const bool agrees = !key->is_watched || key->version == version;
    key->is_watched = true;
    key->version = version;
    return agrees;
}

/* ---- marks ---- */

void draft_mark(struct draft *draft, enum draft_mark mark)
{
    draft->mark[mark]++;
    draft->log_at[mark] = draft->log.used;
}

/* Call before the key's state changes. */
static void save(struct draft *draft, struct draft_key *key)
{
    for (unsigned i = 0; i < DRAFT_MARKS; i++) {
        if (key->saved_at[i] != draft->mark[i])
            assign(draft, &key->saved[i], &key->state);
        key->saved_at[i] = draft->mark[i];
    }
}

void draft_return(struct draft *draft, enum draft_mark mark)
{
    for (struct draft_key *key = draft->keys; key != NULL; key = key->next) {
        const bool was_read = key->state.is_read;
        if (key->saved_at[mark] == draft->mark[mark])
            assign(draft, &key->state, &key->saved[mark]);
        key->state.is_read |= was_read && mark == DRAFT_SCRIPT;
    }
    draft->log.used = draft->log_at[mark];
    draft->is_full = false;
    draft_mark(draft, DRAFT_GUESS);
}

/* ---- actions that run on the record ---- */

/* False: the record lacks something for this action. */
static bool has_record(const struct draft_key *key, const struct torc_action *action)
{
    const struct draft_state *state = &key->state;
    const uint8_t type = state->has_record ? state->record.type : key->look.type;
    return key->has_look && (!record_needs_value(action) || type != TORC_TYPE_STRING ||
                                state->record.is_written || key->has_value);
}

static void run_on_record(struct draft *draft, struct draft_key *key,
    const struct torc_action *action, struct torc_done *done, struct scratch *memory)
{
    struct draft_state *state = &key->state;
    struct record *record = &state->record;
    char number[RECORD_NUMBER_BYTES];
    if (!state->has_record)
        *record = record_of(&key->look);
    if (record->type == TORC_TYPE_STRING && !record->is_written)
        record->value = key->value;
    state->has_record = state->is_read = true;
    *done = record_run(record, action, draft->now_ms, number);
    done->version = key->version;
    draft->lacks_memory |= !draft_keep(done, memory);
    if (!record->is_written || (state->value != NULL && record->value.data == state->value->data))
        return;
    const size_t bytes = record->value.bytes;
    struct draft_value *value = budget_take(draft->memory.budget, sizeof *value + bytes);
    if (value == NULL) {
        draft->lacks_memory = true;
        return;
    }
    *value = (struct draft_value){.holders = 1, .bytes = bytes};
    if (bytes != 0)
        memcpy(value->data, record->value.data, bytes);
    release(draft, state->value);
    state->value = value;
    record->value.data = value->data;
}

/* ---- actions that the cluster runs ---- */

static void add_entry(struct draft *draft, struct draft_entry entry)
{
    struct draft_state *state = &entry.key->state;
    entry.before = state->entry;
    if (entry.node == NULL || !buffer_append(&draft->log, &entry, sizeof entry)) {
        draft->lacks_memory = true;
        return;
    }
    if (entry.node->action.verb == TORC_DO_PUBLISH)
        return;
    state->entry = (uint32_t)(draft->log.used / sizeof entry);
    if (!entry.is_question) {
        state->last = entry.node;
        state->is_logged = true;
    }
}

/* What the record has is written before an action that needs the cluster. */
static void log_record(struct draft *draft, struct draft_key *key)
{
    struct torc_action change = key->name;
    if (key->state.has_record && !key->state.is_logged &&
        record_change(&key->state.record, &change))
        add_entry(draft, (struct draft_entry){.node = node_of(draft, key, &change), .key = key});
}

/* False: its result is not known. */
static bool run_in_cluster(struct draft *draft, struct draft_key *key,
    const struct torc_action *action, bool defers, struct torc_done *done, struct scratch *memory)
{
    log_record(draft, key);
    struct draft_entry entry = {.node = node_of(draft, key, action), .key = key};
    if (defers || entry.node == NULL) {
        entry.into = done;
        add_entry(draft, entry);
        return false;
    }
    entry.is_question = !wire_action_writes(action);
    if (!entry.is_question || !entry.node->is_known)
        add_entry(draft, entry);
    key->state.is_read = true;
    key->state.is_wanted |= !entry.node->is_known;
    if (entry.node->is_known) {
        *done = entry.node->done;
        draft->lacks_memory |= !draft_keep(done, memory);
    }
    return entry.node->is_known;
}

static bool apply_one(struct draft *draft, const struct torc_action *action, bool defers,
    struct torc_done *done, struct scratch *memory)
{
    struct draft_key *key = key_of(draft, action);
    if (key == NULL)
        return false;
    save(draft, key);
    if (action->verb == TORC_DO_PUBLISH) {
        add_entry(draft, (struct draft_entry){.node = node_of(draft, key, action), .key = key});
        return true;
    }
    if (record_takes(action) && !key->state.is_logged) {
        if (has_record(key, action)) {
            run_on_record(draft, key, action, done, memory);
            return true;
        }
        if (!defers) {
            key->state.is_wanted = true;
            key->state.wants_value |= record_needs_value(action);
            return false;
        }
    }
    return run_in_cluster(draft, key, action, defers, done, memory);
}

bool draft_apply(struct draft *draft, const struct torc_action *actions, uint32_t count,
    enum draft_use use, struct torc_done *done, struct scratch *memory)
{
    const bool defers = use != DRAFT_NEEDS_RESULTS;
    bool are_known = true, is_known = true;
    for (uint32_t i = 0; i < count && !draft->lacks_memory; i++) {
        struct torc_action action = actions[i];
        done[i] = (struct torc_done){0};
        if ((action.flags & TORC_THEN) != 0 && is_known && i != 0 &&
            done[i - 1].status != TORC_STATUS_OK) {
            done[i].status = TORC_STATUS_MISMATCH;
            continue;
        }
        /* Only the commit has the action before it next to it. A guess takes that for OK. */
        if (is_known || !defers)
            action.flags &= ~(uint32_t)TORC_THEN;
        /* How far such a write gets depends on the list that it is in. */
        if (wire_action_writes(&action)) {
            action.flags &= use == DRAFT_DEFERS_PARTLY ? UINT32_MAX : ~(uint32_t)TORC_PARTLY;
            draft->has_writes = true;
        }
        is_known = apply_one(draft, &action, defers, &done[i], memory);
        are_known &= is_known;
    }
    return are_known && !draft->lacks_memory;
}
