/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks that documents, index elements and claims agree. Each comparison uses one list, so writes
 * of other clients cause no false alarm.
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

/* ---- each document has its elements and claims ---- */

static bool entries_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    struct table_lane *lane = subject;
    if (acted->outcome != TORC_DONE)
        return table_lane_refused(call, lane, acted);
    if (!table_revision_fits(call, lane->shard, &acted->done[0]))
        return true;
    for (size_t i = 1; i < acted->count; i++) {
        const struct table_subject *asked = &lane->subject[i];
        const struct torc_done *done = &acted->done[i];
        const struct torc_bytes value =
            done->type == TORC_TYPE_STRING ? table_claim_owner(done->value) : done->value;
        if (asked->lack != NULL &&
            (done->status != TORC_STATUS_OK || hash_of(value) != asked->expected))
            problem(call, asked->lack, asked->index, asked->document, TABLE_NO_NAME);
    }
    call->check.documents += lane->batch;
    table_lane_done(call, lane);
    return true;
}

static void document_visit(struct table_call *call, struct table_lane *lane)
{
    const struct table_schema *schema = call->schema;
    struct torc_action list[TABLE_LANE_ACTIONS];
    struct table_entry entry[TABLE_LANE_ACTIONS];
    size_t count = 0;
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
        lane->subject[count].lack = NULL;
        list[count++] = table_expect_token(&lane->key, element);
        for (const struct table_index *index = schema->index;
             index < schema->index + schema->indexes; index++) {
            if (index->state != TABLE_READY)
                continue;
            struct table_entry *own = &entry[count];
            *own = table_entry_of(schema, index, document, &call->scratch);
            lane->subject[count] = (struct table_subject){
                element.value, index, "a document lacks its element", hash_of(element.name)};
            list[count++] = table_action(TORC_DO_ELEMENT, &lane->key, table_name_bytes(&own->name));
            if (own->claim.bytes == 0)
                continue;
            call->scratch.bytes = 0;
            table_json_put(&call->scratch, json_object_get(document, "_id"));
            lane->subject[count] = (struct table_subject){element.value, index,
                "a document does not own its unique value",
                hash_of(table_buffer_bytes(&call->scratch))};
            list[count++] = table_action(TORC_DO_GET, &own->claim, TABLE_NO_NAME);
        }
        json_decref(document);
    }
    table_send(call, list, count, entries_read, lane);
}

/* ---- each element has its document ---- */

static void element_visit(struct table_call *call, struct table_lane *lane)
{
    for (struct torc_element element; table_lane_take(lane, &element); call->check.elements++) {
        const uint8_t *name = element.name.data;
        const struct table_index *index =
            element.name.bytes >= TABLE_INDEX_HEAD
                ? table_schema_index(call->schema, (uint16_t)(name[1] << 8 | name[2]))
                : NULL;
        json_t *document = table_document_load(element.value);
        struct table_entry entry = {0};
        if (index != NULL && document != NULL)
            entry = table_entry_of(call->schema, index, document, &call->scratch);
        json_decref(document);
        if (!are_equal(table_name_bytes(&entry.name), element.name))
            problem(call, "an element has no document with its values", index, element.value,
                element.name);
    }
    table_lane_done(call, lane);
}

/* ---- each claim has its document ---- */

static bool owner_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    const struct torc_bytes *key = subject;
    if (acted->outcome != TORC_DONE) /* a claim that has changed was a writer's work */
        return table_refuser(acted) != SIZE_MAX;
    uint8_t revision[TABLE_REVISION_BYTES];
    table_schema_revision(call->schema, revision);
    if (table_compare(acted->done[0].value, (struct torc_bytes){revision, sizeof revision}) > 0)
        call->is_stale = table_may_retry(call);
    json_t *document = table_document_load(acted->done[1].value);
    bool is_owned = false;
    for (uint32_t i = 0; i < call->schema->indexes && document != NULL; i++) {
        const struct table_entry entry =
            table_entry_of(call->schema, &call->schema->index[i], document, &call->scratch);
        is_owned |= are_equal(table_key_bytes(&entry.claim), *key);
    }
    json_decref(document);
    call->check.claims++;
    if (!is_owned && !table_claim_is_loose(acted->done[3].value))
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

static void check_end(struct table_call *call)
{
    json_t *json = json_pack("{sI sI sI sI sO}", "documents", (json_int_t)call->check.documents,
        "elements", (json_int_t)call->check.elements, "claims", (json_int_t)call->check.claims,
        "problems", (json_int_t)call->check.problems, "examples", call->check.examples);
    table_json_put(&call->json, json);
    json_decref(json);
    call->count = call->check.problems;
}

static void elements_check(struct table_call *call)
{
    call->begin = elements_check;
    table_sweep(call, 2, (struct table_name){1, {'i'}}, TORC_FOLLOWS, element_visit);
    call->next = check_end;
}

void table_check(struct table_call *call)
{
    if (call->check.examples == NULL)
        call->check.examples = json_array();
    if (call->extras.claims == 0) {
        table_sweep(call, 1, table_index_prefix(&table_primary), 0, document_visit);
        call->next = elements_check;
        return;
    }
    call->check.claims = call->check.problems = 0;
    json_array_clear(call->check.examples);
    for (size_t i = 0; i < call->extras.claims; i++) {
        struct torc_action get = {.verb = TORC_DO_GET, .key = call->extras.claim[i]};
        table_send(call, &get, 1, claim_read, (void *)&call->extras.claim[i]);
    }
    call->next = check_end;
}
