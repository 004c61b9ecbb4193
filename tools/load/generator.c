/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/load/generator.h"

#include <stdlib.h>

#define LATE_MAX_NS 50000000u /* a call that was due before the end may begin so long after it */

bool load_generator_init(struct load_generator *generator, const struct load_plan *plan,
    uint32_t clients, load_submit submit, void *owner)
{
    const struct load_sizes *sizes = &plan->sizes;
    const bool has_large = sizes->large != 0 && sizes->large_max > sizes->max;
    const size_t call_bytes = (size_t)LOAD_KEY_BYTES + (has_large ? sizes->large_max : sizes->max);
    const size_t calls = (size_t)clients * plan->window;
    *generator = (struct load_generator){.plan = *plan,
        .submit = submit,
        .prng = {plan->random},
        .window = calloc(clients, sizeof *generator->window),
        .clients = clients,
        .prefix_bytes = (uint32_t)strlen(plan->prefix),
        .call = calloc(calls, sizeof *generator->call),
        .memory = malloc(calls * call_bytes),
        .version = plan->shares.cas != 0 ? calloc(plan->keys, sizeof *generator->version) : NULL};
    if (generator->window == NULL || generator->call == NULL || generator->memory == NULL ||
        (plan->shares.cas != 0 && generator->version == NULL))
        return false;
    load_keys_init(
        &generator->keys, plan->distribution, plan->keys, plan->exponent, plan->first_key);
    for (size_t i = 0; i < calls; i++) {
        struct load_call *call = &generator->call[i];
        uint8_t *memory = generator->memory + i * call_bytes;
        *call = (struct load_call){.owner = owner,
            .client = (uint32_t)(i / plan->window),
            .name = memcpy(memory, plan->prefix, generator->prefix_bytes),
            .value = memory + LOAD_KEY_BYTES};
        load_window_give(&generator->window[call->client], call);
    }
    return true;
}

void load_generator_free(struct load_generator *generator)
{
    free(generator->window);
    free(generator->call);
    free(generator->memory);
    free(generator->version);
}

void load_start(struct load_generator *generator, struct load_result *result, uint64_t now_ns)
{
    const struct load_plan *plan = &generator->plan;
    generator->result = result;
    generator->counted_ns = now_ns + plan->warmup_ns;
    generator->until_ns = plan->calls != 0 ? UINT64_MAX : generator->counted_ns + plan->duration_ns;
    if (plan->pace != LOAD_CLOSED) {
        load_arrivals_init(&generator->arrivals, plan->pace, plan->rate, now_ns);
        generator->due_ns = load_arrivals_next(&generator->arrivals, &generator->prng);
    }
}

/* ---- calls begin ---- */

bool load_wants_more(const struct load_generator *generator, uint64_t now_ns)
{
    const struct load_plan *plan = &generator->plan;
    if (generator->stopped ||
        (plan->give_up != 0 && generator->result->failed_in_a_row > plan->give_up))
        return false;
    if (plan->calls != 0)
        return generator->begun < plan->calls;
    if (plan->pace == LOAD_CLOSED)
        return now_ns < generator->until_ns;
    return generator->due_ns < generator->until_ns && now_ns < generator->until_ns + LATE_MAX_NS;
}

/* Writes the key's digits behind the prefix, which is there already. */
static void name_key(struct load_call *call, uint32_t prefix_bytes, uint32_t key_bytes)
{
    char digits[24], *at = digits + sizeof digits;
    uint64_t rest = call->key;
    do
        *--at = (char)('0' + rest % 10);
    while ((rest /= 10) != 0);
    const size_t count = (size_t)(digits + sizeof digits - at);
    while (prefix_bytes + count < key_bytes)
        call->name[prefix_bytes++] = '0';
    memcpy(call->name + prefix_bytes, at, count);
    call->name_bytes = prefix_bytes + (uint32_t)count;
    call->name[call->name_bytes] = 0;
}

bool load_begin(struct load_generator *generator, uint32_t client, enum load_kind kind,
    uint64_t key, uint64_t now_ns)
{
    const struct load_plan *plan = &generator->plan;
    struct load_call *call = generator->window[client].idle;
    if (call == NULL)
        return false;
    call->kind = kind;
    call->key = key;
    name_key(call, generator->prefix_bytes, plan->key_bytes);
    call->due_ns = call->begun_ns = now_ns;
    call->expected = kind == LOAD_CAS ? generator->version[key] : 0;
    call->number = call->value_bytes = 0;
    if (kind == LOAD_PUT || kind == LOAD_CAS) {
        call->number = plan->value_by_key ? key + 1 : plan->first_value + ++generator->written;
        call->value_bytes = load_value_bytes(&plan->sizes, call->number);
        load_value_write(LOAD_MIXED, call->number, call->value, call->value_bytes);
    }
    if (!generator->submit(call))
        return false;
    load_window_take(&generator->window[client]);
    return true;
}

/* Begins the plan's next call. If that fails, a sequential plan tries the same key next time. */
static bool begin_next(struct load_generator *generator, uint32_t client, uint64_t now_ns)
{
    const uint64_t next_key = generator->keys.next;
    const enum load_kind kind = load_draw_kind(&generator->plan.shares, &generator->prng);
    const uint64_t key = load_keys_next(&generator->keys, &generator->prng);
    if (!load_begin(generator, client, kind, key, now_ns)) {
        generator->keys.next = next_key;
        return false;
    }
    generator->begun++;
    return true;
}

void load_refill(struct load_generator *generator, uint32_t client, uint64_t now_ns)
{
    const struct load_window *window = &generator->window[client];
    if (generator->plan.together && window->idle_count < generator->plan.window)
        return;
    while (window->idle != NULL && load_wants_more(generator, now_ns) &&
           begin_next(generator, client, now_ns))
        ;
}

/* Returns an idle call of the next client in turn that has one; NULL if all windows are full. */
static struct load_call *next_idle(struct load_generator *generator)
{
    struct load_call *call = NULL;
    for (uint32_t i = 0; i < generator->clients && call == NULL; i++) {
        call = generator->window[generator->turn].idle;
        generator->turn = generator->turn + 1 < generator->clients ? generator->turn + 1 : 0;
    }
    return call;
}

void load_begin_due(struct load_generator *generator, uint64_t now_ns)
{
    while (generator->due_ns <= now_ns && load_wants_more(generator, now_ns)) {
        struct load_call *call = next_idle(generator);
        if (call == NULL || !begin_next(generator, call->client, now_ns))
            return;
        call->due_ns = generator->due_ns;
        if (call->due_ns >= generator->counted_ns)
            histogram_record(&generator->result->late, now_ns - call->due_ns);
        generator->due_ns = load_arrivals_next(&generator->arrivals, &generator->prng);
    }
}

/* Without these calls, the latencies would lack just those that waited longest. */
void load_drop_due(struct load_generator *generator, uint64_t now_ns)
{
    const enum load_kind kind = load_draw_kind(&generator->plan.shares, &generator->prng);
    if (generator->due_ns >= generator->counted_ns)
        histogram_record(&generator->result->pass[kind].latency, now_ns - generator->due_ns);
    generator->result->unsent++;
    generator->due_ns = load_arrivals_next(&generator->arrivals, &generator->prng);
}

/* ---- calls end ---- */

static uint64_t number_found(
    const struct load_plan *plan, const struct load_call *call, const struct torc_result *result)
{
    if (result->outcome != TORC_DONE || result->status != TORC_STATUS_OK ||
        (!plan->value_by_key && plan->sizes.min < LOAD_NUMBER_MIN))
        return 0;
    const uint32_t bytes = result->value_bytes;
    const uint64_t number =
        plan->value_by_key ? call->key + 1 : load_value_number(result->value, bytes);
    const bool is_intact = number != 0 && bytes == load_value_bytes(&plan->sizes, number) &&
                           load_value_is(LOAD_MIXED, number, result->value, bytes);
    return is_intact ? number : LOAD_WRONG;
}

static void count(struct load_pass *pass, const struct torc_result *result)
{
    pass->retries += result->retries;
    if (result->outcome == TORC_OUTCOME_UNKNOWN)
        pass->unknown++;
    else if (result->status == TORC_STATUS_MISMATCH)
        pass->mismatch++;
    else if (result->outcome == TORC_REFUSED)
        pass->refused++;
    else if (result->status == TORC_STATUS_NOT_FOUND)
        pass->not_found++;
    else
        pass->done++;
}

void load_end(struct load_generator *generator, struct load_call *call,
    const struct torc_result *result, uint64_t now_ns)
{
    struct load_result *all = generator->result;
    struct load_pass *pass = &all->pass[call->kind];
    const bool answered = load_is_answered(result);
    const bool counted = call->due_ns >= generator->counted_ns;
    if (call->kind == LOAD_GET)
        call->number = number_found(&generator->plan, call, result);
    if (call->number == LOAD_WRONG)
        pass->wrong++;
    else if (counted || !answered)
        count(pass, result);
    if (counted && answered)
        histogram_record(&pass->latency, now_ns - call->due_ns);
    all->failed_in_a_row = answered ? 0 : all->failed_in_a_row + 1;
    if (!answered)
        all->last_failure = result->status;
    if (generator->version != NULL) {
        uint64_t *version = &generator->version[call->key];
        if (result->outcome == TORC_DONE && call->kind == LOAD_DELETE)
            *version = 0;
        else if (result->version > *version)
            *version = result->version;
    }
    load_window_give(&generator->window[call->client], call);
}
