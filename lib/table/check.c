/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks that documents, index elements and claims agree. Each comparison uses one list, so writes
 * of other clients cause no false alarm. In a repair, the same passes correct what they find.
 */
#include <string.h>

#include "engine/ring/ring.h"
#include "lib/table/call.h"

#define EXAMPLES_MAX 20u

/* `document` is the value of its element, or empty; `bytes` are shown in hex in its place. */
static void problem(struct table_call *call, const char *what, const struct table_index *index,
    struct torc_bytes document, struct torc_bytes bytes)
{
    if (call->check.problems++ >= EXAMPLES_MAX)
        return;
    struct table_buffer text = {0};
    char shown[TABLE_SHOWN_BYTES];
    json_t *json = table_document_load(document);
    table_buffer_add_text(&text, what);
    if (index != NULL) {
        table_buffer_add_text(&text, ", in index ");
        table_fields_put(&text, &index->fields);
    }
    table_buffer_add_text(&text, json != NULL ? ": _id " : ": hex ");
    if (json != NULL)
        table_buffer_add_text(&text, table_json_shown(json_object_get(json, "_id"), shown));
    else
        table_buffer_add_hex(&text, bytes.data, bytes.bytes);
    json_decref(json);
    json_array_append_new(call->check.examples, json_string(table_buffer_text(&text)));
    table_buffer_free(&text);
}

static bool are_equal(struct torc_bytes one, struct torc_bytes other)
{
    return table_compare(one, other) == 0;
}

static uint64_t hash_of(struct torc_bytes bytes)
{
    return ring_hash_quick(bytes.data, bytes.bytes);
}

static bool repairs(const struct table_call *call)
{
    return call->given.verb == TABLE_REPAIR;
}

/* ---- each document has its elements and claims ---- */

/* Reports what the lane's documents still lack, once the last correction has ended. */
static void batch_release(struct table_call *call, struct table_lane *lane)
{
    if (--lane->pending != 0)
        return;
    if (lane->has_conflict) {
        table_lane_repeat(call, lane);
        return;
    }
    const char *const texts[] = {[TABLE_LACKS_ELEMENT] = "a document lacks its element",
        [TABLE_LACKS_CLAIM] = repairs(call) ? "a document has the unique value of another"
                                            : "a document does not own its unique value"};
    for (const struct table_subject *asked = lane->subject;
         asked < lane->subject + TABLE_LANE_ACTIONS; asked++)
        if (asked->lack != TABLE_LACKS_NOTHING)
            problem(call, texts[asked->lack], asked->index, asked->document.value, TABLE_NO_NAME);
    call->check.documents += lane->batch;
    table_lane_done(call, lane);
}

static bool corrected(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    struct table_subject *asked = subject;
    if (acted->outcome != TORC_DONE && table_refuser(acted) == SIZE_MAX)
        return false;
    asked->lack = TABLE_LACKS_NOTHING;
    asked->lane->has_conflict |= acted->outcome != TORC_DONE;
    call->check.repaired += acted->outcome == TORC_DONE;
    batch_release(call, asked->lane);
    return true;
}

/* Writes the element or claim that a document lacks. */
static void correct(struct table_call *call, struct table_subject *asked)
{
    const struct table_key *key = &asked->lane->key;
    json_t *document = table_load(call, asked->document.value);
    const struct table_entry entry =
        table_entry_of(call->schema, asked->index, document, &call->scratch);
    table_claim_put(&call->scratch, document);
    json_decref(document);
    uint8_t revision[TABLE_REVISION_BYTES];
    struct torc_action list[] = {table_expect_revision(call, key, revision),
        table_expect_token(key, asked->document),
        table_action(TORC_DO_SET, key, table_name_bytes(&entry.name)),
        table_action(TORC_DO_EXPECT, &entry.claim, TABLE_NO_NAME),
        table_action(TORC_DO_PUT, &entry.claim, TABLE_NO_NAME)};
    list[2].value = asked->document.name;
    list[3].number = (int64_t)asked->claim_version;
    list[4].value = table_buffer_bytes(&call->scratch);
    if (TABLE_HAS_MEMORY(call, !call->scratch.failed))
        table_send(call, list, asked->lack == TABLE_LACKS_CLAIM ? 5 : 3, corrected, asked);
}

static bool rival_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    struct table_subject *asked = subject;
    if (acted->outcome != TORC_DONE)
        return corrected(call, subject, acted);
    json_t *document = table_load(call, asked->document.value),
           *rival = table_document_load(acted->done[1].value);
    const struct table_key wanted = table_claim_of(call, asked->index, document),
                           owned = table_claim_of(call, asked->index, rival);
    const bool is_duplicate =
        table_keys_equal(&wanted, &owned) &&
        !json_equal(json_object_get(document, "_id"), json_object_get(rival, "_id"));
    json_decref(document);
    json_decref(rival);
    if (is_duplicate)
        batch_release(call, asked->lane);
    else
        correct(call, asked);
    return true;
}

/* Reads the other document that a claim names. */
static void rival_ask(struct table_call *call, struct table_subject *asked, struct torc_bytes claim)
{
    const struct table_name name = table_claim_document(call, claim);
    const struct table_key key = table_shard_key(call->schema, table_shard_of(call->schema, &name));
    struct torc_action list[] = {table_expect_token(&asked->lane->key, asked->document),
        table_action(TORC_DO_ELEMENT, &key, table_name_bytes(&name))};
    table_send(call, list, 2, rival_read, asked);
}

/* TB16: reads or writes all elements of a document in an index on items, which need their own list.
 */
static void items_send(
    struct table_call *call, struct table_subject *asked, enum torc_do verb, table_handler *handler)
{
    const struct table_key *key = &asked->lane->key;
    struct table_name name[TORC_TABLE_ITEMS_MAX];
    struct torc_action list[2 + TORC_TABLE_ITEMS_MAX];
    uint8_t revision[TABLE_REVISION_BYTES];
    json_t *document = table_load(call, asked->document.value);
    const uint32_t names = table_names_of(asked->index, document, &call->scratch, name);
    json_decref(document);
    list[0] = verb == TORC_DO_SET ? table_expect_revision(call, key, revision)
                                  : table_action(TORC_DO_ELEMENT, key, TABLE_REVISION_NAME);
    list[1] = table_expect_token(key, asked->document);
    for (uint32_t i = 0; i < names; i++) {
        list[2 + i] = table_action(verb, key, table_name_bytes(&name[i]));
        if (verb == TORC_DO_SET)
            list[2 + i].value = asked->document.name;
    }
    if (TABLE_HAS_MEMORY(call, !call->scratch.failed))
        table_send(call, list, 2 + names, handler, asked);
}

static bool items_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    struct table_subject *asked = subject;
    if (acted->outcome != TORC_DONE)
        return corrected(call, subject, acted);
    if (!table_revision_fits(call, asked->lane->shard, &acted->done[0]))
        return true;
    for (size_t i = 2; i < acted->count; i++)
        if (!are_equal(acted->done[i].value, asked->document.name))
            asked->lack = TABLE_LACKS_ELEMENT;
    if (asked->lack != TABLE_LACKS_NOTHING && repairs(call))
        items_send(call, asked, TORC_DO_SET, corrected);
    else
        batch_release(call, asked->lane);
    return true;
}

static bool entries_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    struct table_lane *lane = subject;
    if (acted->outcome != TORC_DONE)
        return table_lane_refused(call, lane, acted);
    if (!table_revision_fits(call, lane->shard, &acted->done[0]))
        return true;
    lane->pending = 1;
    lane->has_conflict = false;
    for (size_t i = 1; i < acted->count; i++) {
        struct table_subject *asked = &lane->subject[i];
        const struct torc_done *done = &acted->done[i];
        const bool is_claim = done->type == TORC_TYPE_STRING;
        if (asked->index != NULL && table_items_field(&asked->index->fields) != NULL) {
            lane->pending++;
            items_send(call, asked, TORC_DO_ELEMENT, items_read);
            continue;
        }
        if (done->status == TORC_STATUS_OK &&
            hash_of(is_claim ? table_claim_owner(done->value) : done->value) == asked->expected)
            asked->lack = TABLE_LACKS_NOTHING;
        if (asked->lack == TABLE_LACKS_NOTHING || !repairs(call))
            continue;
        lane->pending++;
        asked->claim_version = done->version;
        if (is_claim)
            rival_ask(call, asked, done->value);
        else
            correct(call, asked);
    }
    batch_release(call, lane);
    return true;
}

static void document_visit(struct table_call *call, struct table_lane *lane)
{
    const struct table_schema *schema = call->schema;
    struct torc_action list[TABLE_LANE_ACTIONS];
    struct table_entry entry[TABLE_LANE_ACTIONS];
    size_t count = 0;
    memset(lane->subject, 0, sizeof lane->subject);
    list[count++] = table_action(TORC_DO_ELEMENT, &lane->key, TABLE_REVISION_NAME);
    for (struct torc_element element; count + 1 + 2 * schema->indexes <= TABLE_LANE_ACTIONS &&
                                      table_lane_take(lane, &element);) {
        json_t *document = table_document_load(element.value);
        const struct table_name name =
            table_entry_of(schema, &table_primary, document, &call->scratch).name;
        if (document == NULL || !are_equal(table_name_bytes(&name), element.name) ||
            table_shard_of(schema, &name) != lane->shard) {
            problem(call, "a document is damaged or misplaced", NULL, element.value, element.name);
            json_decref(document);
            continue;
        }
        list[count++] = table_expect_token(&lane->key, element);
        for (const struct table_index *index = schema->index;
             index < schema->index + schema->indexes; index++) {
            if (index->state != TABLE_READY && !table_repair_covers(call, index))
                continue;
            if (table_items_field(&index->fields) != NULL) {
                lane->subject[count] =
                    (struct table_subject){.lane = lane, .document = element, .index = index};
                list[count++] = list[0]; /* each subject has an action */
                continue;
            }
            struct table_entry *own = &entry[count];
            *own = table_entry_of(schema, index, document, &call->scratch);
            lane->subject[count] = (struct table_subject){
                lane, element, index, TABLE_LACKS_ELEMENT, hash_of(element.name), 0};
            list[count++] = table_action(TORC_DO_ELEMENT, &lane->key, table_name_bytes(&own->name));
            if (own->claim.bytes == 0)
                continue;
            call->scratch.bytes = 0;
            table_json_put(&call->scratch, json_object_get(document, "_id"));
            lane->subject[count] = (struct table_subject){lane, element, index, TABLE_LACKS_CLAIM,
                hash_of(table_buffer_bytes(&call->scratch)), 0};
            list[count++] = table_action(TORC_DO_GET, &own->claim, TABLE_NO_NAME);
        }
        json_decref(document);
    }
    table_send(call, list, count, entries_read, lane);
}

/* ---- each element has its document ---- */

static bool elements_removed(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    if (acted->outcome != TORC_DONE)
        return table_lane_refused(call, subject, acted);
    call->check.repaired += acted->count - 1;
    table_lane_done(call, subject);
    return true;
}

/* True if the document to which an element leads has that element. `index` may be NULL. */
static bool is_due(
    struct table_call *call, const struct table_index *index, struct torc_element element)
{
    struct table_name name[TORC_TABLE_ITEMS_MAX];
    json_t *document = index != NULL ? table_document_load(element.value) : NULL;
    uint32_t left = document != NULL ? table_names_of(index, document, &call->scratch, name) : 0;
    json_decref(document);
    while (left > 0 && !are_equal(table_name_bytes(&name[left - 1]), element.name))
        left--;
    return left > 0;
}

static void element_visit(struct table_call *call, struct table_lane *lane)
{
    struct torc_action list[TABLE_LANE_ACTIONS];
    uint8_t revision[TABLE_REVISION_BYTES];
    size_t count = 0;
    list[count++] = table_expect_revision(call, &lane->key, revision);
    for (struct torc_element element; count < TABLE_LANE_ACTIONS && table_lane_take(lane, &element);
         call->check.elements++) {
        const uint8_t *name = element.name.data;
        const struct table_index *index =
            element.name.bytes >= TABLE_INDEX_HEAD
                ? table_schema_index(call->schema, (uint16_t)(name[1] << 8 | name[2]))
                : NULL;
        if (is_due(call, index, element) || !TABLE_HAS_MEMORY(call, !call->scratch.failed))
            continue;
        if (repairs(call))
            list[count++] = table_action(TORC_DO_UNSET, &lane->key, element.name);
        else
            problem(call, "an element has no document with its values", index, element.value,
                element.name);
    }
    if (count > 1)
        table_send(call, list, count, elements_removed, lane);
    else
        table_lane_done(call, lane);
}

/* ---- each claim has its document ---- */

static bool claim_deleted(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    (void)subject;
    call->check.repaired += acted->outcome == TORC_DONE;
    return acted->outcome == TORC_DONE || table_refuser(acted) == 0;
}

static bool owner_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    const struct torc_bytes *key = subject;
    if (acted->outcome != TORC_DONE) /* a claim that has changed was a writer's work */
        return table_refuser(acted) != SIZE_MAX;
    const struct table_name name = table_claim_document(call, acted->done[3].value);
    if (!table_revision_fits(call, table_shard_of(call->schema, &name), &acted->done[0]))
        return true;
    json_t *document = table_document_load(acted->done[1].value);
    bool is_owned = false;
    for (uint32_t i = 0; i < call->schema->indexes && document != NULL; i++) {
        const struct table_key owned = table_claim_of(call, &call->schema->index[i], document);
        is_owned |= are_equal(table_key_bytes(&owned), *key);
    }
    json_decref(document);
    call->check.claims += is_owned || !repairs(call);
    struct torc_action list[] = {
        {.verb = TORC_DO_EXPECT, .key = *key, .number = (int64_t)acted->done[3].version},
        {.verb = TORC_DO_DELETE, .key = *key}};
    if (!is_owned && repairs(call))
        table_send(call, list, 2, claim_deleted, NULL);
    else if (!is_owned && !table_claim_is_loose(acted->done[3].value))
        problem(call, "a unique value has no document", NULL, TABLE_NO_NAME, *key);
    return true;
}

static bool claim_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    if (acted->outcome != TORC_DONE || acted->done->status == TORC_STATUS_NOT_FOUND)
        return acted->outcome == TORC_DONE;
    const struct table_name name = table_claim_document(call, acted->done->value);
    const struct table_key key = table_shard_key(call->schema, table_shard_of(call->schema, &name));
    struct torc_action list[] = {table_action(TORC_DO_ELEMENT, &key, TABLE_REVISION_NAME),
        table_action(TORC_DO_ELEMENT, &key, table_name_bytes(&name)),
        {.verb = TORC_DO_EXPECT,
            .key = *(const struct torc_bytes *)subject,
            .number = (int64_t)acted->done->version},
        {.verb = TORC_DO_GET, .key = *(const struct torc_bytes *)subject}};
    table_send(call, list, 4, owner_read, subject);
    return true;
}

/* ---- the passes ---- */

void table_check_clear(struct table_call *call)
{
    json_decref(call->check.examples);
    call->check.examples = json_array();
    call->check.documents = call->check.elements = call->check.claims = call->check.problems = 0;
}

void table_check_documents(struct table_call *call)
{
    table_sweep(call, 1, table_index_prefix(&table_primary), 0, document_visit);
}

void table_check_elements(struct table_call *call)
{
    table_sweep(call, 2, (struct table_name){1, {'i'}}, TORC_FOLLOWS, element_visit);
}

void table_check_report(struct table_call *call)
{
    json_t *json = json_pack("{sI sI sI sI sO}", "documents", (json_int_t)call->check.documents,
        "elements", (json_int_t)call->check.elements, "claims", (json_int_t)call->check.claims,
        "problems", (json_int_t)call->check.problems, "examples", call->check.examples);
    if (repairs(call)) {
        json_object_set_new(json, "repaired", json_integer((json_int_t)call->check.repaired));
        json_object_set_new(json, "lost_shards", json_integer(call->repair.lost_shards));
    }
    table_json_put(&call->json, json);
    json_decref(json);
    call->count = call->check.problems;
}

static void elements_check(struct table_call *call)
{
    call->begin = elements_check;
    table_check_elements(call);
    call->next = table_check_report;
}

void table_check(struct table_call *call)
{
    if (call->check.examples == NULL || call->extras.claims != 0)
        table_check_clear(call);
    if (call->extras.claims == 0) {
        table_check_documents(call);
        call->next = elements_check;
        return;
    }
    for (size_t i = 0; i < call->extras.claims; i++) {
        struct torc_action get = {.verb = TORC_DO_GET, .key = call->extras.claim[i]};
        table_send(call, &get, 1, claim_read, (void *)&call->extras.claim[i]);
    }
    call->next = table_check_report;
}
