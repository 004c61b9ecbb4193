/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/load/run.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PUT_TURNS   32u /* of so many writes one is a delete, and two are a cas */
#define WAIT_MAX_NS 100000000u
#define LATE_MAX_NS 50000000u

static const char *const kind_names[LOAD_KINDS] = {"put", "get", "cas", "delete"};

struct run_client {
    struct load_run *run;
    uint32_t number;
    struct torc_client *torc;
    struct run_call **idle;
    uint32_t idle_count;
};

struct run_call {
    struct run_client *client;
    enum load_kind kind;
    uint64_t key_number, value_number, expected;
    uint64_t due_ns, begun_ns;
    uint32_t key_bytes;
    bool is_drawn; /* and not taken yet by its client: it goes first */
    char key[LOAD_KEY_BYTES];
    uint8_t *value;
};

struct load_run {
    struct load_plan plan;
    struct prng prng;
    struct load_keys keys;
    struct load_arrivals arrivals;
    struct load_result *result;
    struct run_client *client;
    uint32_t clients, turn; /* whose call the next one of an open loop is */
    struct run_call *call;
    struct pollfd *wait;
    uint8_t *values;   /* of all calls, and room for one more to compare with */
    uint64_t *version; /* [keys] the last one seen: what a cas expects; NULL: there are none */
    uint32_t prefix_bytes;
    uint64_t begun, written; /* calls, values */
    uint64_t ended;          /* read by other threads */
    uint64_t counted_ns;     /* when the warm-up is over */
    uint64_t until_ns;
    uint64_t due_ns; /* open loop: the next call */
};

/* ---- ends of calls ---- */

static uint64_t value_of_key(const struct run_call *call)
{
    return call->key_number + 1;
}

static void note_failure(struct load_result *all, const struct torc_result *result, bool done)
{
    all->failed_in_a_row = done ? 0 : all->failed_in_a_row + 1;
    if (!done)
        all->last_failure = result->status;
}

/* What is drawn already stays on top. */
static void give_back(struct run_client *client, struct run_call *call)
{
    const uint32_t top = client->idle_count++;
    client->idle[top] = call;
    if (top > 0 && client->idle[top - 1]->is_drawn) {
        client->idle[top] = client->idle[top - 1];
        client->idle[top - 1] = call;
    }
}

static void note_version(
    struct load_run *run, const struct run_call *call, const struct torc_result *result)
{
    if (run->version == NULL)
        return;
    uint64_t *version = &run->version[call->key_number];
    if (result->outcome == TORC_DONE && call->kind == LOAD_DELETE)
        *version = 0;
    else if (result->version > *version)
        *version = result->version;
}

/* The number of the value that a get found. 0: there is none, or it is too short to have one.
 * UINT64_MAX: nobody wrote these bytes. */
static uint64_t found(
    struct load_run *run, const struct run_call *call, const struct torc_result *result)
{
    const size_t bytes = run->plan.value_bytes;
    uint8_t *scratch = run->values + (size_t)run->clients * run->plan.window * bytes;
    if (result->outcome != TORC_DONE || result->status != TORC_STATUS_OK)
        return 0;
    if (run->plan.value_by_key) {
        load_value(value_of_key(call), scratch, bytes);
        const bool same = result->value_bytes == bytes &&
                          (bytes == 0 || memcmp(result->value, scratch, bytes) == 0);
        return same ? value_of_key(call) : UINT64_MAX;
    }
    if (bytes < LOAD_NUMBER_MIN)
        return 0;
    const uint64_t number =
        result->value_bytes == bytes ? load_value_number(result->value, bytes, scratch) : 0;
    return number != 0 ? number : UINT64_MAX;
}

static void tell(struct load_run *run, const struct run_call *call, uint64_t value, uint64_t now_ns,
    const struct torc_result *result)
{
    if (run->plan.history == NULL && run->plan.ended == NULL)
        return;
    const struct load_op op = {.client = run->plan.first_client + call->client->number,
        .operation = kind_names[call->kind],
        .key = call->key,
        .value = value,
        .expected = call->expected,
        .start_ns = call->begun_ns,
        .end_ns = now_ns,
        .result = result};
    load_history(run->plan.history, &op);
    if (run->plan.ended != NULL)
        run->plan.ended(run->plan.context, &op);
}

static void ended(void *context, const struct torc_result *result)
{
    struct run_call *call = context;
    struct load_run *run = call->client->run;
    struct load_pass *pass = &run->result->pass[call->kind];
    const uint64_t now = load_now_ns();
    const bool done = result->outcome == TORC_DONE || result->status == TORC_STATUS_MISMATCH;
    const bool counted = call->due_ns >= run->counted_ns;
    const uint64_t value = call->kind == LOAD_GET ? found(run, call, result) : call->value_number;
    if (value == UINT64_MAX)
        pass->wrong++;
    else if (counted || !done)
        load_pass_count(pass, result);
    if (counted && done)
        histogram_record(&pass->latency, now - call->due_ns);
    note_failure(run->result, result, done);
    note_version(run, call, result);
    tell(run, call, value, now, result);
    give_back(call->client, call);
    __atomic_store_n(&run->ended, run->ended + 1, __ATOMIC_RELAXED);
}

/* ---- calls ---- */

static enum load_kind draw_kind(struct load_run *run)
{
    if (run->plan.reads == 100 ||
        (run->plan.reads != 0 && prng_below(&run->prng, 100) < run->plan.reads))
        return LOAD_GET;
    const uint32_t turn = run->plan.all_kinds ? prng_below(&run->prng, PUT_TURNS) : PUT_TURNS;
    return turn == 0 ? LOAD_DELETE : turn <= 2 ? LOAD_CAS : LOAD_PUT;
}

/* The digits behind the prefix, which stands there for good. */
static void name_key(struct run_call *call, uint32_t prefix_bytes, uint64_t number)
{
    char digits[24], *at = digits + sizeof digits;
    do
        *--at = (char)('0' + number % 10);
    while ((number /= 10) != 0);
    const size_t count = (size_t)(digits + sizeof digits - at);
    memcpy(call->key + prefix_bytes, at, count);
    call->key_bytes = prefix_bytes + (uint32_t)count;
    call->key[call->key_bytes] = 0;
}

static int submit(struct load_run *run, struct run_call *call)
{
    struct torc_client *torc = call->client->torc;
    const uint64_t timeout = run->plan.timeout_ns;
    const size_t bytes = run->plan.value_bytes, key = call->key_bytes;
    switch (call->kind) {
    case LOAD_GET:
        return torc_client_get_at(torc, call->key, key, run->plan.level, timeout, ended, call);
    case LOAD_DELETE:
        return torc_client_delete(torc, call->key, key, timeout, ended, call);
    case LOAD_CAS:
        return torc_client_cas(
            torc, call->key, key, call->value, bytes, call->expected, timeout, ended, call);
    default:
        return torc_client_put(torc, call->key, key, call->value, bytes, timeout, ended, call);
    }
}

static void draw(struct load_run *run, struct run_call *call)
{
    call->kind = draw_kind(run);
    call->key_number = load_keys_next(&run->keys, &run->prng);
    name_key(call, run->prefix_bytes, call->key_number);
    call->value_number = call->expected = 0;
    if (call->kind == LOAD_PUT || call->kind == LOAD_CAS) {
        call->value_number =
            run->plan.value_by_key ? value_of_key(call) : run->plan.first_value + ++run->written;
        load_value(call->value_number, call->value, run->plan.value_bytes);
    }
    call->is_drawn = true;
}

static bool begin(struct load_run *run, struct run_client *client, uint64_t due_ns, uint64_t now_ns)
{
    struct run_call *call = client->idle[client->idle_count - 1];
    if (!call->is_drawn)
        draw(run, call);
    if (call->kind == LOAD_CAS)
        call->expected = run->version[call->key_number];
    call->due_ns = due_ns;
    call->begun_ns = now_ns;
    if (submit(run, call) != 0)
        return false;
    call->is_drawn = false;
    client->idle_count--;
    run->begun++;
    return true;
}

/* ---- the loop ---- */

/* In an open loop what is due before the end still begins a little after it. */
static bool wants_more(const struct load_run *run, uint64_t now_ns)
{
    const uint64_t give_up = run->plan.give_up;
    if (load_interrupted() || (give_up != 0 && run->result->failed_in_a_row > give_up))
        return false;
    if (run->plan.calls != 0)
        return run->begun < run->plan.calls;
    if (run->plan.pace == LOAD_CLOSED)
        return now_ns < run->until_ns;
    return run->due_ns < run->until_ns && now_ns < run->until_ns + LATE_MAX_NS;
}

static void fill_closed(struct load_run *run)
{
    for (uint32_t i = 0; i < run->clients; i++) {
        struct run_client *client = &run->client[i];
        if (run->plan.together && client->idle_count < run->plan.window)
            continue;
        const uint64_t now = load_now_ns();
        while (client->idle_count > 0 && wants_more(run, now) && begin(run, client, now, now))
            ;
    }
}

/* The next client in turn with room in its window; NULL: all are full. */
static struct run_client *next_client(struct load_run *run)
{
    for (uint32_t i = 0; i < run->clients; i++) {
        struct run_client *client = &run->client[run->turn];
        run->turn = run->turn + 1 < run->clients ? run->turn + 1 : 0;
        if (client->idle_count > 0)
            return client;
    }
    return NULL;
}

static void fill_open(struct load_run *run)
{
    const uint64_t now = load_now_ns();
    while (run->due_ns <= now && wants_more(run, now)) {
        struct run_client *client = next_client(run);
        if (client == NULL || !begin(run, client, run->due_ns, now))
            return;
        if (run->due_ns >= run->counted_ns)
            histogram_record(&run->result->late, now - run->due_ns);
        run->due_ns = load_arrivals_next(&run->arrivals, &run->prng);
    }
}

/* Begins what is to begin; how many calls are under way. */
static uint32_t fill(struct load_run *run)
{
    uint32_t pending = 0;
    if (run->plan.pace == LOAD_CLOSED)
        fill_closed(run);
    else
        fill_open(run);
    for (uint32_t i = 0; i < run->clients; i++)
        pending += torc_client_pending(run->client[i].torc);
    return pending;
}

/* How long nothing needs to be done: until a timer of a client's, or the next call of an open loop.
 */
static uint64_t idle_ns(const struct load_run *run)
{
    uint64_t idle = WAIT_MAX_NS;
    for (uint32_t i = 0; i < run->clients; i++) {
        const uint64_t wake = torc_client_wake_ns(run->client[i].torc);
        idle = wake < idle ? wake : idle;
    }
    if (run->plan.pace == LOAD_CLOSED)
        return idle;
    const uint64_t now = load_now_ns(), due = run->due_ns > now ? run->due_ns - now : 0;
    return due < idle ? due : idle;
}

/*
 * Sends and receives for the clients that have something to do, and waits for one if none has. Of
 * many only those are asked for which packets came: each asking is a system call.
 */
static void turn(struct load_run *run)
{
    uint32_t done = 0;
    for (uint32_t i = 0; i < run->clients; i++) {
        struct torc_client *torc = run->client[i].torc;
        if (run->clients == 1 || run->wait[i].fd < 0 || run->wait[i].revents != 0 ||
            torc_client_wake_ns(torc) == 0)
            done += (uint32_t)torc_client_poll(torc, 0);
    }
    const uint64_t wait_ns = done > 0 || run->plan.spin || run->wait[0].fd < 0 ? 0 : idle_ns(run);
    const struct timespec timeout = {.tv_nsec = (long)wait_ns};
    if (wait_ns != 0 || run->clients > 1)
        ppoll(run->wait, run->clients, &timeout, NULL);
}

/*
 * What was due and never began, once the time is over, took at least until now. To leave it out
 * would hide just those that had to wait longest.
 */
static void count_unsent(struct load_run *run)
{
    const uint64_t now = load_now_ns();
    for (; run->due_ns < run->until_ns && !load_interrupted(); run->result->unsent++) {
        if (run->due_ns >= run->counted_ns)
            histogram_record(&run->result->pass[draw_kind(run)].latency, now - run->due_ns);
        run->due_ns = load_arrivals_next(&run->arrivals, &run->prng);
    }
}

void load_run_go(struct load_run *run, struct load_result *result)
{
    const struct load_plan *plan = &run->plan;
    const uint64_t now = load_now_ns();
    const bool first = result->pass[0].begun_ns == 0;
    run->result = result;
    run->counted_ns = now + plan->warmup_ns;
    run->until_ns = plan->calls != 0 ? UINT64_MAX : run->counted_ns + plan->duration_ns;
    if (plan->pace != LOAD_CLOSED) {
        load_arrivals_init(&run->arrivals, plan->pace, plan->rate, now);
        run->due_ns = load_arrivals_next(&run->arrivals, &run->prng);
    }
    while (fill(run) > 0 || wants_more(run, load_now_ns()))
        turn(run);
    if (plan->pace != LOAD_CLOSED && plan->calls == 0)
        count_unsent(run);
    for (unsigned i = 0; i < LOAD_KINDS; i++) {
        result->pass[i].name = kind_names[i];
        if (!first)
            continue;
        result->pass[i].begun_ns = run->counted_ns;
        result->pass[i].ended_ns = load_now_ns();
    }
}

uint64_t load_run_ended(const struct load_run *run)
{
    return __atomic_load_n(&run->ended, __ATOMIC_RELAXED);
}

void load_result_merge(struct load_result *to, const struct load_result *from)
{
    for (unsigned i = 0; i < LOAD_KINDS; i++)
        load_pass_merge(&to->pass[i], &from->pass[i]);
    histogram_merge(&to->late, &from->late);
    to->unsent += from->unsent;
    to->failed_in_a_row += from->failed_in_a_row;
    to->last_failure = from->last_failure != TORC_STATUS_OK ? from->last_failure : to->last_failure;
}

/* ---- creation ---- */

static bool prepare_client(struct load_run *run, uint32_t number, struct torc_client *torc)
{
    const size_t window = run->plan.window, bytes = run->plan.value_bytes;
    struct run_client *client = &run->client[number];
    *client = (struct run_client){.run = run, .number = number, .torc = torc};
    client->idle = calloc(window, sizeof(struct run_call *));
    for (size_t i = 0; client->idle != NULL && i < window; i++) {
        struct run_call *call = &run->call[number * window + i];
        call->client = client;
        call->value = run->values + (number * window + i) * bytes;
        memcpy(call->key, run->plan.prefix, run->prefix_bytes);
        client->idle[client->idle_count++] = call;
    }
    run->wait[number] = (struct pollfd){.fd = torc_client_fd(torc), .events = POLLIN};
    return client->idle != NULL;
}

struct load_run *load_run_create(
    const struct load_plan *plan, struct torc_client *const *client, uint32_t clients)
{
    const size_t calls = (size_t)clients * plan->window;
    struct load_run *run = calloc(1, sizeof *run);
    if (run == NULL)
        return NULL;
    run->plan = *plan;
    run->prng.state = plan->random;
    run->clients = clients;
    run->prefix_bytes = (uint32_t)strlen(plan->prefix);
    load_keys_init(&run->keys, plan->distribution, plan->keys, plan->exponent, plan->first_key);
    run->client = calloc(clients, sizeof *run->client);
    run->wait = calloc(clients, sizeof *run->wait);
    run->call = calloc(calls, sizeof *run->call);
    run->values = malloc((calls + 1) * (plan->value_bytes + 1));
    if (plan->all_kinds)
        run->version = calloc(plan->keys, sizeof *run->version);
    bool whole = run->client != NULL && run->wait != NULL && run->call != NULL &&
                 run->values != NULL && (run->version != NULL || !plan->all_kinds);
    for (uint32_t i = 0; i < clients && whole; i++)
        whole = prepare_client(run, i, client[i]);
    if (whole)
        return run;
    load_run_free(run);
    return NULL;
}

void load_run_free(struct load_run *run)
{
    if (run == NULL)
        return;
    for (uint32_t i = 0; run->client != NULL && i < run->clients; i++)
        free(run->client[i].idle);
    free(run->client);
    free(run->wait);
    free(run->call);
    free(run->values);
    free(run->version);
    free(run);
}
