/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/load.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/harness/pages.h"
#include "tools/load/generator.h"

#define MAYBE_MAX     8u /* values that a key may hold after writes of unknown outcome */
#define STEADY_WINDOW 1024u
#define SWEEP_WINDOW  64u
#define REFILL_NS     20000u
#define ADMIN_NS      2000000000ull
#define ALL_NS        60000000000ull

/* What a checked load knows of a key. */
struct key {
    uint64_t maybe[MAYBE_MAX]; /* numbers of the values that it may hold; 0: no such key */
    unsigned maybes;           /* maybe[0] was seen last, the others are of unknown outcome */
    uint64_t version;          /* 0: unknown */
    bool busy;
};

struct client {
    struct load *load;
    unsigned number; /* in the world */
    uint8_t class;
    char prefix[16];
    struct load_generator generator;
    struct client_core *core;
    void *memory;
    size_t bytes;
    struct key *key;     /* NULL in a steady load */
    uint32_t sweep_next; /* the next key of a sweep; config.keys: no sweep runs */
};

struct load {
    struct world *world;
    struct load_config config;
    struct client client[WORLD_CLIENTS_MAX];
    struct load_result result;
    struct load_counts counts;
    struct load_record *record;
    size_t records, capacity, returned; /* returned: by load_records */
    enum load_kind sweep_kind;          /* a sweep calls each key once */
    const bool *sweep_wanted;
    const struct wire_admin *command; /* still to be submitted */
    bool is_answered;
    enum torc_status answer;
};

/* ---- the check ---- */

static void mismatch(const struct load_call *call, const char *what)
{
    const struct client *client = call->owner;
    if (client->load->counts.mismatches++ == 0)
        fprintf(stderr, "client %u, key %s, at %llu us: %s\n", client->number, call->name,
            (unsigned long long)world_now_ns(client->load->world) / 1000, what);
}

/* Returns the index in key->maybe of the value or absence that was found; else key->maybes. */
static unsigned find(
    const struct client *client, const struct key *key, const struct client_result *result)
{
    const struct load_sizes *sizes = &client->generator.plan.sizes;
    for (unsigned i = 0; i < key->maybes; i++) {
        const uint64_t number = key->maybe[i];
        if (result->status == TORC_STATUS_NOT_FOUND
                ? number == 0
                : number != 0 && result->value_bytes == load_value_bytes(sizes, number) &&
                      load_value_is(LOAD_MIXED, number, result->value, result->value_bytes))
            return i;
    }
    return key->maybes;
}

static void check_get(
    struct key *key, const struct load_call *call, const struct client_result *result)
{
    const struct client *client = call->owner;
    const unsigned i = find(client, key, result);
    if (i == key->maybes) {
        mismatch(call, "a read answered what was never, or is no longer, there");
        return;
    }
    /* The value seen before is gone. Other writes of unknown outcome may still take effect, until a
     * later write of the session ends. */
    key->maybe[0] = key->maybe[i];
    if (i > 0)
        key->maybe[i] = key->maybe[--key->maybes];
    key->version = result->status == TORC_STATUS_OK ? result->version : 0;
    client->load->counts.hits += result->status == TORC_STATUS_OK;
}

static void check_write(
    struct key *key, const struct load_call *call, const struct client_result *result)
{
    const bool deletes = call->kind == LOAD_DELETE, is_ok = result->status == TORC_STATUS_OK;
    const uint64_t number = deletes ? 0 : call->number;
    if (result->outcome == TORC_DONE && (is_ok || deletes)) {
        if (!is_ok && find(call->owner, key, result) == key->maybes)
            mismatch(call, "a delete did not find what was there");
        key->maybe[0] = number;
        key->maybes = 1;
        key->version = deletes ? 0 : result->version;
    } else if (result->outcome == TORC_OUTCOME_UNKNOWN) {
        key->maybe[key->maybes++] = number;
        key->version = 0;
    } else if (call->kind == LOAD_CAS && result->status == TORC_STATUS_MISMATCH) {
        if (key->maybes == 1)
            mismatch(call, "a cas with the right version did not match");
        key->version = 0;
    }
}

/* ---- calls ---- */

static void ended(void *context, const struct client_result *result)
{
    struct load_call *call = context;
    struct client *client = call->owner;
    struct load *load = client->load;
    struct load_record *record = &load->record[call->record];
    record->end_ns = world_now_ns(load->world);
    load_end(&client->generator, call,
        &(struct torc_result){.outcome = result->outcome,
            .status = result->status,
            .value = result->value,
            .value_bytes = result->value_bytes},
        record->end_ns);
    record->done = result->outcome == TORC_DONE && call->number != LOAD_WRONG;
    record->is_ok = record->done && result->status == TORC_STATUS_OK;
    load->counts.done += result->outcome == TORC_DONE;
    load->counts.refused += result->outcome == TORC_REFUSED;
    load->counts.unknown += result->outcome == TORC_OUTCOME_UNKNOWN;
    if (result->outcome != TORC_DONE)
        load->counts.statuses[result->status]++;
    if (client->key == NULL)
        return;
    struct key *key = &client->key[call->key];
    key->busy = false;
    if (call->kind != LOAD_GET)
        check_write(key, call, result);
    else if (result->outcome == TORC_DONE)
        check_get(key, call, result);
}

/* Makes the call one whose result can be checked. False: the key has a call in flight. */
static bool make_checkable(const struct key *key, struct load_call *call)
{
    if (key->maybes == MAYBE_MAX)
        call->kind = LOAD_GET;
    if (call->kind == LOAD_CAS && key->version == 0)
        call->kind = LOAD_DELETE;
    call->expected = call->kind == LOAD_CAS ? key->version : 0;
    return !key->busy;
}

static bool submit(struct load_call *call)
{
    static const uint16_t operations[] = {[LOAD_PUT] = WIRE_OP_PUT,
        [LOAD_GET] = WIRE_OP_GET,
        [LOAD_CAS] = WIRE_OP_CAS,
        [LOAD_DELETE] = WIRE_OP_DELETE};
    struct client *client = call->owner;
    struct load *load = client->load;
    if (client->key != NULL && !make_checkable(&client->key[call->key], call))
        return false;
    const struct client_call request = {.key = call->name,
        .key_bytes = (uint16_t)call->name_bytes,
        .value = call->value,
        .value_bytes = call->kind == LOAD_PUT || call->kind == LOAD_CAS ? call->value_bytes : 0,
        .operation = operations[call->kind],
        .class = client->class,
        .argument = call->expected,
        .deadline_ns = call->begun_ns + load->config.deadline_ns,
        .done = ended,
        .context = call};
    if (client_core_submit(client->core, &request) != 0)
        return false;
    if (client->key != NULL)
        client->key[call->key].busy = true;
    if (load->records == load->capacity) {
        load->capacity = load->capacity * 2 + 4096;
        load->record = realloc(load->record, load->capacity * sizeof *load->record);
    }
    call->record = load->records++;
    load->record[call->record] = (struct load_record){
        .start_ns = call->begun_ns, .key = (uint32_t)call->key, .kind = call->kind};
    return true;
}

static void answered(void *context, enum torc_status status, const struct wire_answer *answer)
{
    struct load *load = context;
    (void)answer;
    load->is_answered = true;
    load->answer = status;
}

static bool may_sweep(const struct client *client)
{
    return client->sweep_next < client->load->config.keys &&
           client_core_pending(client->core) < SWEEP_WINDOW &&
           client->generator.window[0].idle != NULL;
}

static void step(void *context, struct torc_burst *burst)
{
    struct client *client = context;
    struct load *load = client->load;
    struct load_generator *generator = &client->generator;
    const uint64_t now_ns = burst->now_ns;
    const bool is_steady = load->config.every_ns != 0;
    if (is_steady) {
        load_begin_due(generator, now_ns);
        while (!generator->stopped && generator->due_ns <= now_ns) /* the window is full */
            load_drop_due(generator, now_ns);
    } else {
        for (unsigned tries = 0; tries < 4; tries++) /* each ends at a key that is busy */
            load_refill(generator, 0, now_ns);
    }
    for (; may_sweep(client); client->sweep_next++)
        if ((load->sweep_wanted == NULL || load->sweep_wanted[client->sweep_next]) &&
            !load_begin(generator, 0, load->sweep_kind, client->sweep_next, now_ns))
            abort(); /* load_verify before the end of load_run */
    if (load->command != NULL &&
        client_core_admin(client->core, load->command, now_ns + ADMIN_NS, answered, load) == 0)
        load->command = NULL;
    client_core_step(client->core, burst);
    if (load->command != NULL)
        burst->wake_ns = now_ns + 1000000;
    const uint64_t next_ns = is_steady ? generator->due_ns : now_ns + REFILL_NS;
    const bool may_begin = is_steady || generator->window[0].idle != NULL;
    if (may_begin && load_wants_more(generator, now_ns) && next_ns < burst->wake_ns)
        burst->wake_ns = next_ns;
    if (may_sweep(client))
        burst->wake_ns = now_ns;
}

static void wake(struct client *client)
{
    world_client(client->load->world, client->number, step, client);
}

/* ---- clients ---- */

static void client_create(struct load *load, struct client *client, unsigned number)
{
    const struct load_config *config = &load->config;
    const uint64_t random = world_random(load->world, UINT64_MAX);
    *client = (struct client){.load = load,
        .number = number,
        .class = config->classes > 0 ? (uint8_t)(number % config->classes) : config->class,
        .prefix = "k",
        .sweep_next = config->keys};
    struct load_plan plan = {.keys = config->keys,
        .prefix = client->prefix,
        .sizes = {0, config->value_bytes, config->large, config->large_bytes},
        .first_value = random >> 1,
        .random = ~random};
    struct client_config core = {.seed = {world_address(1, 0), world_address(2, 0)},
        .random = random,
        .members_max = 16,
        .destinations_max = 64,
        .is_signed = config->is_signed};
    if (config->every_ns != 0) {
        plan.distribution = LOAD_SEQUENTIAL;
        plan.shares = (struct load_shares){.gets = config->reads, .puts = 100 - config->reads};
        plan.sizes.min = config->value_bytes;
        plan.window = core.requests = STEADY_WINDOW;
        plan.pace = LOAD_CONSTANT;
        plan.rate = 1e9 / (double)config->every_ns;
        plan.calls = UINT64_MAX;
        core.seeds = 2;
        core.partitions_max = world_ring(load->world)->partitions > 256 ? 4096 : 256;
        core.large = 1;
        core.spread_reads = true;
    } else {
        snprintf(client->prefix, sizeof client->prefix, "c%u-", number);
        plan.shares = (struct load_shares){.gets = 40, .puts = 40, .deletes = 10, .cas = 10};
        if (config->only_puts) {
            plan.shares = (struct load_shares){.puts = 100};
            plan.sizes.min = config->value_bytes;
        }
        plan.window = config->in_flight;
        plan.calls = config->operations;
        core.seeds = 1;
        core.requests = 256;
        core.partitions_max = 4096;
        client->key = calloc(config->keys, sizeof *client->key);
        for (unsigned i = 0; i < config->keys; i++)
            client->key[i].maybes = 1;
    }
    if (world_packet_bytes(load->world) > WIRE_PACKET_BYTES)
        core.packet_bytes = world_packet_bytes(load->world);
    client_config_defaults(&core);
    client->bytes = client_core_bytes(&core);
    client->memory = pages_take(client->bytes);
    client->core = client_core_create(&core, client->memory, client->bytes);
    if (!load_generator_init(&client->generator, &plan, 1, submit, client))
        abort();
    load_start(&client->generator, &load->result, world_now_ns(load->world));
    client->generator.stopped = config->every_ns != 0;
    wake(client);
}

struct load *load_create(struct world *world, const struct load_config *config)
{
    struct load *load = calloc(1, sizeof *load);
    load->world = world;
    load->config = *config;
    if (config->every_ns != 0)
        load->config.clients = 1;
    for (unsigned i = 0; i < load->config.clients; i++)
        client_create(load, &load->client[i], config->client + i);
    return load;
}

void load_destroy(struct load *load)
{
    for (unsigned i = 0; i < load->config.clients; i++) {
        load_generator_free(&load->client[i].generator);
        pages_give(load->client[i].memory, load->client[i].bytes);
        free(load->client[i].key);
    }
    free(load->record);
    free(load);
}

/* ---- what tests call ---- */

static bool is_over(struct world *world, void *context)
{
    const struct load *load = context;
    for (unsigned i = 0; i < load->config.clients; i++) {
        const struct client *client = &load->client[i];
        if (client_core_pending(client->core) > 0 || client->sweep_next < load->config.keys ||
            (client->key != NULL && load_wants_more(&client->generator, world_now_ns(world))))
            return false;
    }
    return true;
}

bool load_run(struct load *load, uint64_t ns)
{
    return world_run_until(load->world, is_over, load, ns);
}

static bool sweep(struct load *load, enum load_kind kind, const bool *wanted, uint64_t ns)
{
    load->sweep_kind = kind;
    load->sweep_wanted = wanted;
    for (unsigned i = 0; i < load->config.clients; i++) {
        load->client[i].sweep_next = 0;
        wake(&load->client[i]);
    }
    return load_run(load, ns);
}

bool load_verify(struct load *load, uint64_t ns)
{
    return sweep(load, LOAD_GET, NULL, ns);
}

unsigned load_all(struct load *load, enum load_kind kind, const bool *wanted, bool *found)
{
    const size_t from = load->records;
    unsigned count = 0;
    (void)sweep(load, kind, wanted, ALL_NS);
    for (size_t i = from; i < load->records; i++) {
        count += load->record[i].is_ok;
        if (found != NULL)
            found[load->record[i].key] = load->record[i].is_ok;
    }
    return count;
}

void load_pause(struct load *load)
{
    load->client[0].generator.stopped = true;
    wake(&load->client[0]);
}

void load_resume(struct load *load)
{
    load->client[0].generator.stopped = false;
    load_start(&load->client[0].generator, &load->result, world_now_ns(load->world));
    wake(&load->client[0]);
}

static bool is_answered(struct world *world, void *context)
{
    (void)world;
    return ((const struct load *)context)->is_answered;
}

void load_admin_begin(struct load *load, const struct wire_admin *command)
{
    load->command = command;
    load->is_answered = false;
    load->answer = TORC_STATUS_TIMED_OUT;
    wake(&load->client[0]);
}

bool load_admin_has_ended(const struct load *load, enum torc_status *status)
{
    *status = load->answer;
    return load->is_answered;
}

enum torc_status load_admin(struct load *load, const struct wire_admin *command)
{
    load_admin_begin(load, command);
    (void)world_run_until(load->world, is_answered, load, 2 * ADMIN_NS);
    load->command = NULL;
    return load->answer;
}

const struct load_record *load_records(struct load *load, size_t *count)
{
    const struct load_record *first = load->record + load->returned;
    *count = load->records - load->returned;
    load->returned = load->records;
    return first;
}

struct load_counts load_counts(const struct load *load)
{
    return load->counts;
}

const struct client_counters *load_client_counters(const struct load *load, unsigned client)
{
    return client_core_counters(load->client[client].core);
}

uint32_t load_partition(const struct load *load, uint32_t key)
{
    char name[16];
    const int length = snprintf(name, sizeof name, "k%u", key);
    const struct ring *ring = world_ring(load->world);
    const struct ring_hash hash =
        ring_hash_key((enum torc_hash)ring->class[0].hash, (const uint8_t *)name, (uint16_t)length);
    return ring_partition(&ring->class[0], &hash);
}
