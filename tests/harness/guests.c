/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/guests.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/prng.h"
#include "engine/client/client.h"
#include "engine/cluster/state.h"
#include "tests/harness/pages.h"

#define MS          UINT64_C(1000000)
#define OPERATOR    (WORLD_CLIENTS_MAX - 3)
#define GUEST       (WORLD_CLIENTS_MAX - 2) /* the last one is the forger's address */
#define CALLS       8u
#define CALL_NS     MS         /* between two calls of the guest, on average */
#define DEADLINE_NS (100 * MS) /* of each */
#define CHANGE_NS   (100 * MS) /* between two changes of its account, on average */
#define REVOKED_NS  (70 * MS)  /* for which it goes on with a revoked secret */

/* Keys that begin with "own-" never exist. */
enum kind {
    GET_OWN,
    GET_FOREIGN,
    DELETE_OWN,
    PUT_FOREIGN,
    PUT_LARGE,
    RESTORE,
    SCAN,
    BACKUP,
    KINDS
};

struct call {
    struct guests *guests;
    enum kind kind;
    bool is_busy;
    bool is_revoked;     /* when the call began, no running node took the secret any more */
    uint32_t recoveries; /* forced elections that their rings had seen by then */
};

struct end {
    struct client_core *core; /* NULL: there is none yet */
    void *memory;
    size_t bytes;
    uint64_t next_ns;
};

struct guests {
    struct world *world;
    unsigned nodes;
    unsigned slower; /* guests_slow_down */
    struct prng prng;
    struct end keeper, guest; /* clients of the operator and of the guest */
    void (*crew_added)(void *context, const struct account *crew);
    bool lacks_crew; /* the crew's account is still to be added */
    void *context;
    struct account account; /* of the guest's client */
    uint32_t known_at;      /* changes of the table that had it */
    uint64_t revoked_ns;    /* when its client first found it revoked; 0: not yet */
    struct call call[CALLS];
    struct guests_result result;
    bool is_stopped;
    const char *broken;
};

static void end_begin(struct guests *guests, struct end *end, uint16_t account)
{
    struct client_config config = {.seeds = guests->nodes,
        .random = prng_next(&guests->prng),
        .requests = CALLS,
        .partitions_max = 512,
        .members_max = WORLD_NODES_MAX + 1,
        .destinations_max = 27,
        .large = 1,
        .account = account,
        .is_signed = true};
    for (unsigned i = 0; i < guests->nodes; i++)
        config.seed[i] = world_address(i + 1, 0);
    client_config_defaults(&config);
    if (end->memory != NULL)
        pages_give(end->memory, end->bytes);
    end->bytes = client_core_bytes(&config);
    end->memory = pages_take(end->bytes);
    end->core = client_core_create(&config, end->memory, end->bytes);
    guests->result.clients++;
}

static void end_step(struct end *end, const struct guests *guests, struct torc_burst *burst)
{
    client_core_step(end->core, burst);
    if (!guests->is_stopped && end->next_ns < burst->wake_ns)
        burst->wake_ns = end->next_ns;
}

/* ---- the model ---- */

static bool is_allowed(const struct account *account, enum kind kind)
{
    const bool reads = kind == GET_OWN || kind == GET_FOREIGN || kind >= SCAN;
    if ((account->rights & (reads ? ACCOUNT_READ : ACCOUNT_WRITE)) == 0 || kind == RESTORE ||
        (account->buckets != 0 && (account->bucket[0] != 0 || kind == BACKUP)))
        return false;
    if (kind >= SCAN)
        return account->prefixes <= 1;
    return account->prefixes == 0 || kind == GET_OWN || kind == DELETE_OWN;
}

/* NULL: the node is down, or has no ring. */
static const struct ring *ring_of(const struct guests *guests, unsigned id)
{
    return world_state(guests->world, id) != NULL ? node_ring(world_node(guests->world, id)) : NULL;
}

static uint32_t count_recoveries(const struct guests *guests)
{
    uint32_t most = 0;
    for (unsigned id = 1; id <= guests->nodes; id++) {
        const struct ring *ring = ring_of(guests, id);
        if (ring != NULL && wire_epoch_recoveries(ring->epoch) > most)
            most = wire_epoch_recoveries(ring->epoch);
    }
    return most;
}

static bool is_revoked(struct guests *guests)
{
    bool is_known = false;
    for (unsigned id = 1; id <= guests->nodes; id++) {
        const struct ring *ring = ring_of(guests, id);
        if (ring == NULL)
            continue;
        const struct account *row = account_find(&ring->accounts, guests->account.id);
        if (ring->accounts.changes < guests->known_at ||
            (row != NULL && row->salt == guests->account.salt))
            return false;
        is_known = true;
    }
    return is_known;
}

static void call_done(void *context, const struct client_result *result)
{
    struct call *call = context;
    struct guests *guests = call->guests;
    const bool is_done = result->outcome == TORC_DONE;
    const bool allowed = is_allowed(&guests->account, call->kind);
    struct torc_scan_head head = {0};
    if (call->kind == SCAN && is_done && result->value_bytes >= sizeof head)
        memcpy(&head, result->value, sizeof head);
    /* A forced election undoes a revocation that only the lost nodes knew. */
    if (is_done && call->is_revoked && call->recoveries == count_recoveries(guests))
        guests->broken = "a call with a revoked secret was carried out";
    else if (is_done && !allowed)
        guests->broken = "a call that the account may not make was carried out";
    else if (result->status == TORC_STATUS_FORBIDDEN && allowed)
        guests->broken = "a call that the account may make was forbidden";
    else if (head.keys != 0 && guests->account.prefixes != 0)
        guests->broken = "a scan found keys outside the account's prefix";
    guests->result.done += is_done;
    guests->result.forbidden += result->status == TORC_STATUS_FORBIDDEN;
    guests->result.denied += result->status == TORC_STATUS_DENIED;
    call->is_busy = false;
}

/* ---- the guest ---- */

/* Fills in what a kind of call asks for. Calls that would change the keys of others, or hold their
 * snapshot, are only made where they must be refused. */
static bool describe(const struct guests *guests, enum kind kind, struct client_call *call)
{
    static const uint8_t value[3000], count = TORC_SCAN_COUNT;
    static const struct torc_scan_frozen backup = {.wanted = TORC_SCAN_COUNT, .all_buckets = 1};
    const bool is_own = kind == GET_OWN || kind == DELETE_OWN || kind == RESTORE;
    call->key = is_own ? "own-key" : GUESTS_FOREIGN_KEY;
    call->key_bytes = (uint16_t)strlen(call->key);
    call->operation = kind <= GET_FOREIGN ? WIRE_OP_GET : is_own ? WIRE_OP_DELETE : WIRE_OP_PUT;
    call->flags = kind == RESTORE ? WIRE_RESTORES : 0;
    call->value = value;
    call->value_bytes = kind == PUT_LARGE ? sizeof value : kind == PUT_FOREIGN ? 1 : 0;
    if (kind >= SCAN) {
        call->key = kind == SCAN ? (const void *)&count : &backup;
        call->key_bytes = kind == SCAN ? sizeof count : sizeof backup;
        call->level = kind == BACKUP ? WIRE_READ_TAIL : WIRE_READ_LINEARIZABLE;
    }
    const bool harms = kind == PUT_FOREIGN || kind == PUT_LARGE || kind == BACKUP;
    return !harms || !is_allowed(&guests->account, kind);
}

static void call_begin(struct guests *guests, uint64_t now_ns)
{
    struct call *call = &guests->call[prng_below(&guests->prng, CALLS)];
    const enum kind kind = (enum kind)prng_below(&guests->prng, KINDS);
    const struct ring *ring = client_core_ring(guests->guest.core);
    struct client_call asked = {
        .deadline_ns = now_ns + DEADLINE_NS, .done = call_done, .context = call};
    if (call->is_busy || ring == NULL || !describe(guests, kind, &asked))
        return;
    const uint16_t partition = (uint16_t)prng_below(&guests->prng, ring->class[0].partitions);
    *call = (struct call){.guests = guests, .kind = kind, .is_revoked = is_revoked(guests)};
    call->recoveries = count_recoveries(guests);
    call->is_busy = (kind >= SCAN ? client_core_scan(guests->guest.core, &asked, partition)
                                  : client_core_submit(guests->guest.core, &asked)) == 0;
}

static void guest_step(void *context, struct torc_burst *burst)
{
    struct guests *guests = context;
    if (!guests->is_stopped && burst->now_ns >= guests->guest.next_ns) {
        call_begin(guests, burst->now_ns);
        guests->guest.next_ns =
            burst->now_ns + 1 + prng_next(&guests->prng) % (2 * CALL_NS * guests->slower);
    }
    end_step(&guests->guest, guests, burst);
}

/* Gives the guest its account as it is now, some time after the former secret was revoked. */
static void guest_follow(struct guests *guests, const struct account_table *table, uint64_t now_ns)
{
    const struct account *row = account_named(table, "guest");
    if (row == NULL || row->salt == guests->account.salt || table->changes < guests->known_at)
        return;
    if (guests->revoked_ns == 0)
        guests->revoked_ns = now_ns;
    if (guests->account.id != 0 && now_ns < guests->revoked_ns + REVOKED_NS * guests->slower)
        return;
    guests->account = *row;
    guests->known_at = table->changes;
    guests->revoked_ns = 0;
    memset(guests->call, 0, sizeof guests->call);
    end_begin(guests, &guests->guest, row->id);
    world_client_account(guests->world, GUEST, row);
    world_forger(guests->world, row);
    world_client(guests->world, GUEST, guest_step, guests);
}

/* ---- the operator ---- */

static struct account draw_guest(struct guests *guests)
{
    struct prng *prng = &guests->prng;
    struct account account = {.name = "guest",
        .rights = (uint8_t)(1 + prng_below(prng, 3)),
        .rate = prng_below(prng, 4) == 0 ? 100 : 0,
        .prefixes = (uint8_t)prng_below(prng, 3),
        .buckets = (uint8_t)prng_below(prng, 2),
        .bucket = {prng_below(prng, 3) == 0 ? 999 : 0},
        .prefix = {{4, "own-"}, {5, "mine-"}}};
    memset(account.prefix + account.prefixes, 0, sizeof *account.prefix * (2 - account.prefixes));
    return account;
}

static void changed(void *context, enum torc_status status, const struct wire_answer *answer)
{
    struct guests *guests = context;
    (void)answer;
    guests->result.changes += status == TORC_STATUS_OK;
}

static void change(struct guests *guests, const struct account_table *table, uint64_t now_ns)
{
    const struct account *guest = account_named(table, "guest");
    struct {
        struct wire_admin admin;
        struct account account;
    } question = {.admin = {.verb = WIRE_VERB_ACCOUNT, .first = WIRE_ACCOUNT_ADD},
        .account = {.name = "crew", .rights = ACCOUNT_READ | ACCOUNT_WRITE}};
    if (guest != NULL) {
        if (guest->salt != guests->account.salt ||
            prng_below(&guests->prng, CHANGE_NS / 10 / MS) != 0)
            return;
        question.admin.first = WIRE_ACCOUNT_RENEW + prng_below(&guests->prng, 2);
        question.account = *guest;
    } else if (!guests->lacks_crew) {
        question.account = draw_guest(guests);
    }
    question.account.salt = prng_next(&guests->prng) | 1;
    (void)client_core_admin(
        guests->keeper.core, &question.admin, now_ns + 500 * MS, changed, guests);
}

static void operator_step(void *context, struct torc_burst *burst)
{
    struct guests *guests = context;
    if (!guests->is_stopped && burst->now_ns >= guests->keeper.next_ns) {
        const struct state *state = world_newest(guests->world);
        const struct account *crew = state != NULL ? account_named(&state->accounts, "crew") : NULL;
        guests->keeper.next_ns = burst->now_ns + 10 * MS * guests->slower;
        /* A forced election undoes an account that only the lost nodes knew. */
        if (state != NULL && crew == NULL && wire_epoch_recoveries(state->epoch) != 0)
            guests->lacks_crew = guests->crew_added != NULL;
        if (crew != NULL && guests->lacks_crew) {
            guests->crew_added(guests->context, crew);
            guests->lacks_crew = false;
        }
        if (state != NULL) {
            guest_follow(guests, &state->accounts, burst->now_ns);
            change(guests, &state->accounts, burst->now_ns);
        }
    }
    end_step(&guests->keeper, guests, burst);
}

/* ---- all of it ---- */

struct guests *guests_create(struct world *world, unsigned nodes, uint64_t seed,
    void (*crew_added)(void *context, const struct account *crew), void *context)
{
    struct guests *guests = calloc(1, sizeof *guests);
    *guests = (struct guests){.world = world,
        .nodes = nodes,
        .slower = 1,
        .prng = {seed ^ 0xacc0u},
        .crew_added = crew_added,
        .lacks_crew = crew_added != NULL,
        .context = context};
    end_begin(guests, &guests->keeper, 0);
    world_client(world, OPERATOR, operator_step, guests);
    return guests;
}

void guests_slow_down(struct guests *guests, unsigned factor)
{
    guests->slower = factor;
}

void guests_destroy(struct guests *guests)
{
    if (guests == NULL)
        return;
    pages_give(guests->keeper.memory, guests->keeper.bytes);
    if (guests->guest.memory != NULL)
        pages_give(guests->guest.memory, guests->guest.bytes);
    free(guests);
}

void guests_stop(struct guests *guests)
{
    if (guests != NULL)
        guests->is_stopped = true;
}

const char *guests_broken(const struct guests *guests)
{
    return guests != NULL ? guests->broken : NULL;
}

struct guests_result guests_result(const struct guests *guests)
{
    return guests->result;
}
