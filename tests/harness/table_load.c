/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/table_load.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "lib/table/call.h"

#define CHURNED 12u /* documents that come and go */
#define VALUES  24u /* of the unique field; the fixed documents have the first ones */

enum phase { CREATE, FILL, RANDOM, BUILD, CHECK, CLAIMS, READ };
enum kind { STEP, OWN_FIELD, FIXED_ALL, FIXED_ONE, UPSERTED, INDEX, CHECKED, OTHER };

static const char *const indexes[] = {"u", "k", "+a-b", "-key"}; /* the first is unique */
#define INDEXES ((uint32_t)(sizeof indexes / sizeof *indexes))

__attribute__((format(printf, 2, 3))) static void violation(
    struct table_load *load, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (*load->failure == 0)
        vsnprintf(load->failure, sizeof load->failure, format, arguments);
    va_end(arguments);
}

/* ---- results ---- */

static void documents_check(struct table_load *load, const char *text)
{
    json_t *all = json_loads(text, 0, NULL);
    uint32_t fixed = 0;
    json_int_t last_key = -1;
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *document = json_array_get(all, i), *key = json_object_get(document, "key");
        const json_int_t id = -json_integer_value(json_object_get(document, "_id")) - 1;
        if (key != NULL && json_integer_value(key) == last_key)
            violation(load, "D5: two documents have the key %lld", last_key);
        last_key = key != NULL ? json_integer_value(key) : -1;
        if (id < 0 || id >= TABLE_LOAD_FIXED)
            continue;
        fixed++;
        for (uint32_t client = 0; client < load->clients; client++) {
            char field[16];
            snprintf(field, sizeof field, "f%u", client);
            if (json_integer_value(json_object_get(document, field)) <
                load->client[client].answered[id])
                violation(load, "D1: document %lld has lost an update of %s", -id - 1, field);
        }
    }
    if (fixed != TABLE_LOAD_FIXED)
        violation(load, "%u of the fixed documents are left", fixed);
    json_decref(all);
}

static void step_ended(struct table_load *load, const struct torc_table_result *result)
{
    /* A duplicate is an earlier try that has taken effect, or it ends the build of an index. */
    const bool is_full = result->status == TORC_STATUS_FULL;
    load->has_ended = is_full && load->is_calm && load->phase < RANDOM;
    if (result->error != 0 && result->error != -TORC_EINUSE && !(is_full && load->phase == BUILD))
        return;
    if (load->phase == READ) {
        documents_check(load, result->json);
        load->has_ended = load->is_checked = true;
    } else if (++load->at >= (load->phase == FILL       ? TABLE_LOAD_FIXED
                                 : load->phase == BUILD ? INDEXES
                                                        : 1)) {
        load->phase++;
        load->at = 0;
    }
}

static void ended(void *context, const struct torc_table_result *result)
{
    struct table_load_client *client = context;
    struct table_load *load = client->load;
    const int error = -result->error;
    client->is_busy = false;
    load->busy--;
    load->done += error == 0;
    if (error != 0)
        snprintf(load->refusal, sizeof load->refusal, "%s", result->message);
    load->builds += error == 0 && client->kind == INDEX;
    const bool meets_removal =
        client->kind == INDEX || (client->kind == STEP && load->phase == BUILD);
    if (error == TORC_EIO || error == TORC_EINVAL || error == TORC_ETOOBIG ||
        (error == TORC_ENOTFOUND && !meets_removal) ||
        (error == TORC_EINUSE && (client->kind == OWN_FIELD || client->kind == UPSERTED)))
        violation(load, "a call failed: %s", result->message);
    const bool checks = client->kind == STEP && (load->phase == CHECK || load->phase == CLAIMS);
    if ((checks || client->kind == CHECKED) && result->count != 0)
        violation(load, "the check of the table: %s", result->json);
    if (client->kind == STEP)
        step_ended(load, result);
    if (error != 0)
        return;
    if (client->kind == OWN_FIELD)
        client->answered[client->subject] = client->sent;
    const uint64_t expected = client->kind == FIXED_ALL ? TABLE_LOAD_FIXED : 1;
    if (client->kind >= OWN_FIELD && client->kind <= UPSERTED && result->count != expected)
        violation(load, "a call of kind %u counted %llu documents, not %llu", client->kind,
            (unsigned long long)result->count, (unsigned long long)expected);
}

/* ---- calls ---- */

struct request {
    struct torc_table_call call;
    struct table_extras extras;
    char query[80], document[120];
};

#define QUERY(request, ...)                                                                        \
    (snprintf((request)->query, sizeof(request)->query, __VA_ARGS__),                              \
        (request)->call.query = (request)->query)
#define DOCUMENT(request, ...)                                                                     \
    (snprintf((request)->document, sizeof(request)->document, __VA_ARGS__),                        \
        (request)->call.document = (request)->document)

static void churn_draw(struct table_load *load, struct request *request)
{
    static const enum torc_table_verb verbs[] = {TORC_TABLE_INSERT_ONE, TORC_TABLE_INSERT_ONE,
        TORC_TABLE_UPDATE_ONE, TORC_TABLE_UPDATE_ONE, TORC_TABLE_REPLACE_ONE, TORC_TABLE_DELETE_ONE,
        TORC_TABLE_UPDATE, TORC_TABLE_DELETE};
    const uint32_t id = prng_below(&load->random, CHURNED), a = prng_below(&load->random, 4);
    const uint32_t b = prng_below(&load->random, 4);
    const uint32_t u = TABLE_LOAD_FIXED + prng_below(&load->random, VALUES - TABLE_LOAD_FIXED);
    const enum torc_table_verb verb = verbs[prng_below(&load->random, 8)];
    request->call.verb = verb;
    if (verb == TORC_TABLE_INSERT_ONE)
        DOCUMENT(request, "{\"_id\":\"c%u\",\"a\":%u,\"b\":%u,\"u\":%u}", id, a, b, u);
    else if (verb == TORC_TABLE_UPDATE || verb == TORC_TABLE_DELETE)
        QUERY(request, "{\"a\":%u,\"b\":{\"gte\":%u}}", a, id % 4);
    else if (verb == TORC_TABLE_DELETE_ONE)
        QUERY(request, "{\"u\":%u}", u);
    else
        QUERY(request, "{\"_id\":\"c%u\"}", id);
    if (verb == TORC_TABLE_UPDATE)
        DOCUMENT(request, "{\"b\":%u}", b);
    else if (verb == TORC_TABLE_UPDATE_ONE || verb == TORC_TABLE_REPLACE_ONE)
        DOCUMENT(request, "{\"a\":%u,\"b\":%u,\"%s\":%u}", a, b, id % 3 == b ? "v" : "u", u);
}

static void random_draw(struct table_load_client *client, struct request *request)
{
    struct table_load *load = client->load;
    struct torc_table_call *call = &request->call;
    const uint32_t drawn = prng_below(&load->random, 32),
                   fixed = prng_below(&load->random, TABLE_LOAD_FIXED);
    client->subject = fixed;
    if (drawn < 6) {
        client->kind = OWN_FIELD;
        call->verb = TORC_TABLE_UPDATE_ONE;
        QUERY(request, drawn < 4 ? "{\"_id\":-%u}" : "{\"u\":%u}", fixed + (drawn < 4));
        DOCUMENT(request, "{\"f%u\":%lld}", (uint32_t)(client - load->client),
            (long long)++client->sent);
    } else if (drawn < 11) {
        client->kind = drawn < 9 ? FIXED_ALL : FIXED_ONE;
        call->verb = drawn % 2 == 0 ? TORC_TABLE_FIND : TORC_TABLE_COUNT;
        call->level = (enum torc_read_level)prng_below(&load->random, 2);
        QUERY(request, drawn < 9 ? "{\"k\":%u}" : "{\"u\":%u}", drawn < 9 ? 1 : fixed);
    } else if (drawn < 14) {
        client->kind = UPSERTED;
        call->verb = TORC_TABLE_UPSERT;
        QUERY(request, "{\"key\":%u}", (uint32_t)(load->upserts++ / 4 % 64));
        DOCUMENT(request, "{\"n\":%u}", drawn);
    } else if (drawn < 16) {
        const uint32_t index = prng_below(&load->random, INDEXES + 1) % INDEXES;
        client->kind = INDEX;
        call->verb =
            prng_below(&load->random, 3) == 0 ? TORC_TABLE_REMOVE_INDEX : TORC_TABLE_CREATE_INDEX;
        call->index = indexes[index];
        call->unique = index == 0 && call->verb == TORC_TABLE_CREATE_INDEX;
    } else if (drawn == 16 && fixed == 0) {
        client->kind = CHECKED;
        call->verb = TABLE_CHECK;
    } else {
        client->kind = OTHER;
        churn_draw(load, request);
    }
}

/* Names the key of each value in each index that the table ever had. */
static void claims_name(
    struct table_load *load, const struct table_schema *schema, struct table_extras *extras)
{
    free(load->claim);
    free(load->claim_bytes);
    load->claim = calloc((size_t)schema->numbers * VALUES + 1, sizeof *load->claim);
    load->claim_bytes = calloc((size_t)schema->numbers * VALUES + 1, sizeof *load->claim_bytes);
    TORC_ASSERT(load->claim != NULL && load->claim_bytes != NULL);
    struct table_buffer value = {0};
    for (uint32_t i = 0; i < schema->numbers * VALUES; i++) {
        json_t *number = json_integer(i % VALUES);
        value.bytes = 0;
        table_value_put(&value, number, false);
        json_decref(number);
        load->claim[i] =
            table_claim_key(schema, &(struct table_index){.number = (uint16_t)(1 + i / VALUES)},
                table_buffer_bytes(&value));
        load->claim_bytes[i] = table_key_bytes(&load->claim[i]);
    }
    table_buffer_free(&value);
    *extras = (struct table_extras){.claim = load->claim_bytes, .claims = schema->numbers * VALUES};
}

static void step_draw(struct table_load_client *client, struct request *request)
{
    struct table_load *load = client->load;
    client->kind = STEP;
    if (load->phase == CREATE) {
        request->call = (struct torc_table_call){
            .verb = TORC_TABLE_CREATE, .shards = 1 + prng_below(&load->random, 4)};
    } else if (load->phase == FILL) {
        request->call.verb = TORC_TABLE_INSERT_ONE;
        DOCUMENT(request, "{\"_id\":-%u,\"k\":1,\"u\":%u}", load->at + 1, load->at);
    } else if (load->phase == BUILD) {
        request->call = (struct torc_table_call){
            .verb = TORC_TABLE_CREATE_INDEX, .index = indexes[load->at], .unique = load->at == 0};
    } else if (load->phase == READ) {
        request->call = (struct torc_table_call){.verb = TORC_TABLE_FIND, .sort = "key,n"};
    } else {
        request->call.verb = TABLE_CHECK;
        if (load->phase == CLAIMS)
            claims_name(load, load->client[load->checker].table->schema, &request->extras);
        else
            load->checker = (uint32_t)(client - load->client);
    }
}

void table_load_step(struct table_load *load, uint32_t number)
{
    struct table_load_client *client = &load->client[number];
    struct request request = {0};
    if (load->phase == RANDOM && load->stops)
        load->phase = BUILD;
    if (client->is_busy || load->has_ended || (load->phase != RANDOM && load->busy != 0))
        return;
    if (load->phase == RANDOM)
        random_draw(client, &request);
    else
        step_draw(client, &request);
    request.call.timeout_ns = load->timeout_ns;
    const int error = table_submit(client->table, &request.call, &request.extras, ended, client);
    if (error == -TORC_EINVAL)
        violation(load, "a call was malformed: %s", torc_table_message(client->table));
    client->is_busy = error == 0;
    load->busy += error == 0;
    load->calls += error == 0;
}

struct table_load *table_load_new(uint64_t seed, const char *name)
{
    struct table_load *load = calloc(1, sizeof *load);
    TORC_ASSERT(load != NULL);
    load->random.state = seed ^ UINT64_C(0x7461626c65);
    snprintf(load->name, sizeof load->name, "%s", name);
    return load;
}

void table_load_join(struct table_load *load, const struct table_store *store)
{
    TORC_ASSERT(load->clients < TABLE_LOAD_CLIENTS);
    struct table_load_client *client = &load->client[load->clients++];
    client->load = load;
    TORC_ASSERT(table_open(store, 0, load->name, &client->table) == 0);
}

void table_load_free(struct table_load *load)
{
    if (load == NULL)
        return;
    for (uint32_t i = 0; i < load->clients; i++)
        torc_table_close(load->client[i].table);
    free(load->claim);
    free(load->claim_bytes);
    free(load);
}
