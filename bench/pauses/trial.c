/* SPDX-License-Identifier: BSD-3-Clause */
#include "bench/pauses/trial.h"

#include <err.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/cluster/state.h"
#include "engine/ring/image.h"
#include "tests/harness/world_inside.h"

#define DEADLINE_NS (6000 * MS) /* of a call */
#define PATIENCE_NS (30000 * MS)
#define MOMENTS_MAX 4096u

struct notes {
    unsigned moments;
    uint64_t moment_ns[MOMENTS_MAX];
    struct pause pause; /* of the last trial */
};

void trial_aim_also(struct trial *trial, uint64_t ns)
{
    if (trial->fault == NO_FAULT && trial->notes->moments < MOMENTS_MAX)
        trial->notes->moment_ns[trial->notes->moments++] = ns;
}

void trial_aim_only(struct trial *trial, uint64_t ns)
{
    if (trial->fault == NO_FAULT)
        trial->notes->moments = 0;
    trial_aim_also(trial, ns);
}

/* ---- calls ---- */

static void read_records(struct caller *caller)
{
    size_t more;
    caller->record = load_records(caller->load, &more) - caller->count;
    caller->count += more;
    while (caller->first_open < caller->count && caller->record[caller->first_open].end_ns != 0)
        caller->first_open++;
}

/* While one call is stuck, further ones would show nothing new, and only cost processor time. */
static void pace(const struct trial *trial, struct caller *caller)
{
    read_records(caller);
    const bool is_stuck = caller->first_open < caller->count &&
                          world_now_ns(trial->world) - caller->record[caller->first_open].start_ns >
                              40 * MS + 10 * trial->trip_ns;
    if (is_stuck != caller->is_paused)
        (is_stuck ? load_pause : load_resume)(caller->load);
    caller->is_paused = is_stuck;
}

static uint64_t slowest_call(struct caller *caller, uint64_t *failed)
{
    uint64_t ns = 0;
    if (!load_run(caller->load, 2 * DEADLINE_NS))
        errx(1, "a call has outlived its deadline");
    read_records(caller);
    if (caller->count == caller->first_measured)
        errx(1, "no call was measured");
    for (size_t i = caller->first_measured; i < caller->count; i++) {
        ns = MAX(ns, caller->record[i].end_ns - caller->record[i].start_ns);
        *failed += !caller->record[i].is_ok;
    }
    return ns;
}

_Noreturn static void finish(struct trial *trial)
{
    struct pause pause = {0};
    load_pause(trial->caller[0].load);
    load_pause(trial->caller[1].load);
    pause.put_ns = slowest_call(&trial->caller[0], &pause.failed);
    pause.get_ns = slowest_call(&trial->caller[1], &pause.failed);
    if (trial->is_traced)
        printf("# slowest put %.1f ms, get %.1f ms\n", (double)pause.put_ns / 1e6,
            (double)pause.get_ns / 1e6);
    trial->notes->pause = pause;
    _exit(0);
}

/* ---- faults ---- */

static unsigned next_with_data(const struct trial *trial, unsigned id)
{
    do
        id = id % trial->config.nodes + 1;
    while (id == trial->config.witness);
    return id;
}

static void strike(struct trial *trial)
{
    struct world *world = trial->world;
    unsigned victim = trial->number % trial->config.nodes + 1;
    if ((trial->state->traits & HITS_SUBJECT) != 0)
        victim = trial->subject;
    else if ((trial->state->traits & HITS_OTHERS) != 0 && victim == trial->subject)
        victim = next_with_data(trial, victim);
    trial->victim = victim;
    if (trial->is_traced)
        printf("# %.1f node %u fails\n", (double)world_now_ns(world) / 1e6, victim);
    if (world_node(world, victim) == NULL)
        return;
    switch (trial->fault) {
    case FAULT_CRASH:
        world_kill(world, victim);
        break;
    case FAULT_CUT:
        world_cut(world, victim, next_with_data(trial, victim), true);
        world_cut(world, next_with_data(trial, victim), victim, true);
        break;
    case FAULT_HUNG:
        disk_sim_sick(world_disk(world, victim), world_now_ns(world) + PATIENCE_NS, 0);
        break;
    case FAULT_CONTROL:
        world_stall(world, victim, PATIENCE_NS);
        break;
    case FAULT_FREEZE:
        world_pause(world, victim, 300 * MS);
        break;
    case FAULT_DEAF:
        for (unsigned id = 1; id <= trial->config.nodes; id++)
            world_cut(world, id, victim, true);
        break;
    case FAULT_LATE:
        world->config.far_hosts = UINT64_C(1) << victim;
        world->config.far_ns = 50 * MS;
        world_faults(world, 0, 0, 0, 0);
        break;
    case FAULT_SLOW:
        disk_sim_sick(world_disk(world, victim), 0, 50 * MS);
        break;
    default:
        break;
    }
}

/* ---- time ---- */

/* Each chain is the ids of its members. "+" stands before a joiner, and "-" before a leaver. */
static void print_ring(struct world *world, const struct state *state)
{
    printf("# %.1f ring %lu, leader %u:", (double)world_now_ns(world) / 1e6, state->epoch,
        world_leader(world));
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_chain *chain = &state->chain[p];
        putchar(' ');
        for (unsigned i = 0; i < (unsigned)chain->length + chain->joined; i++)
            printf("%s%u",
                i == chain->length       ? "+"
                : i + 1 == chain->leaver ? "-"
                                         : "",
                state->member[state_replicas(state, p)[i].member].id);
    }
    putchar('\n');
}

static void tick(struct trial *trial)
{
    world_run(trial->world, trial->trip_ns);
    if (!trial->is_measured)
        return;
    const uint64_t now_ns = world_now_ns(trial->world);
    const struct state *state = world_newest(trial->world);
    if (state->epoch != trial->seen_epoch) {
        trial->seen_epoch = state->epoch;
        trial_aim_also(trial, now_ns);
        if (trial->is_traced)
            print_ring(trial->world, state);
    }
    if (now_ns >= trial->strike_ns && trial->victim == 0)
        strike(trial);
    pace(trial, &trial->caller[0]);
    pace(trial, &trial->caller[1]);
    if (now_ns >= trial->end_ns)
        finish(trial);
}

void trial_wait(struct trial *trial, uint64_t ns)
{
    for (const uint64_t end_ns = world_now_ns(trial->world) + ns;
         world_now_ns(trial->world) < end_ns;)
        tick(trial);
}

bool trial_within(struct trial *trial, bool (*holds)(struct trial *), uint64_t ns)
{
    for (const uint64_t end_ns = world_now_ns(trial->world) + ns; !holds(trial); tick(trial))
        if (world_now_ns(trial->world) >= end_ns)
            return false;
    return true;
}

void trial_await(struct trial *trial, bool (*holds)(struct trial *))
{
    if (!trial_within(trial, holds, PATIENCE_NS))
        errx(1, "the state %s makes no progress", trial->state->name);
}

/* ---- trials ---- */

static bool is_settled(struct trial *trial)
{
    const unsigned leader = world_leader(trial->world);
    return world_whole(trial->world) && world_has_quotas(trial->world) && leader != 0 &&
           leader != trial->config.witness;
}

static void create_bucket(struct trial *trial)
{
    struct wire_admin command = {.verb = WIRE_VERB_BUCKET, .first = WIRE_BUCKET_CREATE};
    const struct ring_image_class class = {.replicas = (uint16_t)trial->config.replicas,
        .partitions = 4,
        .hash = TORC_HASH_SHA1,
        .durability = RING_DURABILITY_DISK};
    memcpy(command.bucket, &(struct ring_bucket){.name = "own"}, sizeof(struct ring_bucket));
    memcpy(command.class, &class, sizeof class);
    if (load_admin(trial->admin, &command) != TORC_STATUS_OK)
        errx(1, "the bucket was refused");
    trial_wait(trial, 2000 * MS);
}

static void start_clients(struct trial *trial)
{
    struct load_config load = {.keys = 2000,
        .value_bytes = 200,
        .deadline_ns = DEADLINE_NS,
        .is_signed = true,
        .every_ns = MS + trial->trip_ns / 5,
        .client = 2};
    trial->admin = load_create(trial->world, &load);
    if (load_all(trial->admin, LOAD_PUT, NULL, NULL) != load.keys)
        errx(1, "the keys were not written");
    if ((trial->state->traits & HAS_BUCKET) != 0) {
        create_bucket(trial);
        load.class = 1;
    }
    for (load.client = 0; load.client < 2; load.client++) {
        const bool reads = load.client == 1;
        load.reads = reads ? 100 : 0;
        load.keys = reads ? 37 : 101;
        trial->caller[load.client].load = load_create(trial->world, &load);
        (void)load_all(trial->caller[load.client].load, reads ? LOAD_GET : LOAD_PUT, NULL, NULL);
    }
}

void trial_prepare(struct trial *trial)
{
    const uint64_t lease_ns = trial->config.lease_ns;
    trial->notes =
        mmap(NULL, sizeof *trial->notes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (trial->notes == MAP_FAILED)
        err(1, "mmap");
    trial->world = world_create(&trial->config);
    for (unsigned id = 1; id <= trial->config.nodes; id++)
        disk_sim_faults(world_disk(trial->world, id), &(struct disk_sim_faults){.delay_ns = MS});
    trial_await(trial, is_settled);
    start_clients(trial);
    trial_wait(trial, 2 * lease_ns + world_random(trial->world, lease_ns));
    trial->subject = world_leader(trial->world) == 1 ? 2 : 1;
    if (trial->state->prepare != NULL)
        trial->state->prepare(trial);
    load_resume(trial->caller[0].load);
    load_resume(trial->caller[1].load);
    trial_wait(trial, 100 * MS + 50 * trial->trip_ns);
    for (struct caller *caller = trial->caller; caller < trial->caller + 2; caller++) {
        read_records(caller);
        caller->first_measured = caller->count;
    }
    trial->seen_epoch = world_newest(trial->world)->epoch;
}

_Noreturn static void play(struct trial *trial)
{
    trial->is_measured = true;
    trial->strike_ns = trial->end_ns = UINT64_MAX;
    if (trial->fault != NO_FAULT) {
        const uint64_t around_ns = 3 * MS + 3 * trial->trip_ns;
        const uint64_t lasts_ns = (trial->state->traits & AT_REST) != 0 ? 4200 * MS : 550 * MS;
        struct prng prng = {trial->config.seed << 32 | trial->number};
        if (trial->notes->moments == 0)
            errx(1, "the state %s has changed no ring", trial->state->name);
        trial->strike_ns =
            trial->notes->moment_ns[prng_below(&prng, trial->notes->moments)] - around_ns;
        trial->strike_ns += prng_below(&prng, (uint32_t)(2 * around_ns));
        trial->end_ns = trial->strike_ns + lasts_ns + 30 * trial->trip_ns;
    }
    trial_wait(trial, 10 * MS + 5 * trial->trip_ns);
    trial->state->play(trial);
    trial_wait(trial, trial->fault == NO_FAULT ? 50 * MS + 20 * trial->trip_ns : PATIENCE_NS);
    finish(trial);
}

struct pause trial_run(struct trial *trial, enum fault fault, unsigned number)
{
    int status;
    (void)fflush(stdout);
    const pid_t pid = fork();
    if (pid == 0) {
        trial->fault = fault;
        trial->number = number;
        play(trial);
    }
    if (pid < 0 || waitpid(pid, &status, 0) != pid)
        err(1, "fork");
    if (status != 0)
        errx(1, "trial %u of the next cell has failed, in the state %s with seed %lu", number,
            trial->state->name, trial->config.seed);
    return trial->notes->pause;
}

void trial_destroy(struct trial *trial)
{
    load_destroy(trial->admin);
    load_destroy(trial->caller[0].load);
    load_destroy(trial->caller[1].load);
    world_destroy(trial->world);
    (void)munmap(trial->notes, sizeof *trial->notes);
}
