/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/run.h"

#include <stdlib.h>
#include <string.h>

#include "drivers/net/sim.h"
#include "engine/membership/internal.h"
#include "engine/node/internal.h"
#include "engine/replication/chain.h"
#include "tests/sim/admin.h"
#include "tests/sim/buckets.h"
#include "tests/sim/checker.h"
#include "tests/sim/digests.h"
#include "tests/sim/echo.h"
#include "tests/sim/fate.h"
#include "tests/sim/planner.h"
#include "tests/sim/remains.h"
#include "tests/sim/rules.h"
#include "tests/sim/scans.h"
#include "tests/sim/state.h"
#include "tests/sim/stranger.h"
#include "tests/sim/strays.h"
#include "tests/sim/transfers.h"
#include "tests/sim/weather.h"

#define MS                  1000000ull
#define S                   1000000000ull
#define RUN_UNDER_WAY_MAX   500000u
#define RUN_ANSWER_NS       3000000000ull
#define RUN_SERVICE_NS      60000000ull  /* the default lease, and 50 ms */
#define RUN_SEED_NS         (50 * MS)    /* until a client without a ring asks the next seed */
#define RUN_KNOWN_NS        200000000ull /* then every client has heard of a ring */
#define RUN_SETTLE_NS       400000000ull /* twice the longest timeout of a link */
#define RUN_SETTLE_TIGHT_NS 3000000000ull
#define RUN_LOOK_AGAIN_NS   50000000u

struct run {
    const struct run_options *options;
    struct plan plan;
    struct world *world;
    struct crew *crew;
    struct weather *weather;
    struct rules *rules;
    struct fate *fate;
    struct admin *admin;
    struct history history;
    struct strays strays;
    struct echo *echo;
    struct scans *scans;     /* NULL: nobody scans */
    struct planner *planner; /* NULL, both: nobody plans */
    struct transfer_rules *transfers;
    struct stranger stranger;
    struct sim_digests digests;
    uint64_t whole_ns; /* all chains were at full strength for the first time */
    uint64_t few_ns;   /* from then on the planner had left too few members to survive a crash */
    uint64_t moments;
    uint64_t healed_ns; /* everything healed then, and all nodes served */
    uint64_t busy_told; /* answers BUSY that were sent */
    uint64_t stuck;     /* chains found stuck until everything had healed */
    struct run_result result;
};

static void run_fail(struct run *run, const char *invariant, const char *why)
{
    if (!run->result.held)
        return;
    run->result.held = false;
    run->result.failed_ns = world_now_ns(run->world);
    snprintf(run->result.invariant, sizeof run->result.invariant, "%s", invariant);
    snprintf(run->result.why, sizeof run->result.why, "%s", why);
    if (run->options->trace != NULL)
        remains_tell(run->world, run->options->trace);
}

static void run_look(struct run *run)
{
    if (rules_broken(run->rules) != NULL)
        run_fail(run, "replication", rules_broken(run->rules));
    if (fate_broken(run->fate) != NULL)
        run_fail(run, "fate", fate_broken(run->fate));
    if (world_protection(run->world).broken != NULL)
        run_fail(run, "protection", world_protection(run->world).broken);
    if (admin_broken(run->admin) != NULL)
        run_fail(run, "operator", admin_broken(run->admin));
    if (echo_broken(run->echo) != NULL)
        run_fail(run, "amplification", echo_broken(run->echo));
    if (crew_damage(run->crew) != NULL)
        run_fail(run, "value", crew_damage(run->crew));
    if (crew_broken(run->crew) != NULL)
        run_fail(run, "outcome", crew_broken(run->crew));
    if (scans_broken(run->scans) != NULL)
        run_fail(run, "scan", scans_broken(run->scans));
    if (run->digests.broken != NULL)
        run_fail(run, "digest", run->digests.broken);
    if (planner_broken(run->planner) != NULL)
        run_fail(run, "plan", planner_broken(run->planner));
    if (transfer_rules_broken(run->transfers) != NULL)
        run_fail(run, "transfer", transfer_rules_broken(run->transfers));
}

static void run_watch(void *context, unsigned id, unsigned worker)
{
    struct run *run = context;
    rules_check(run->rules, id, worker);
    run_look(run);
}

static void run_watch_control(void *context, unsigned id)
{
    struct run *run = context;
    fate_follow(run->fate, id);
    planner_look(run->planner);
    transfer_rules_look(run->transfers, id);
    weather_reported(run->weather, id);
    if (run->plan.world.compare_ns != 0)
        sim_digests_follow(&run->digests, run->world, id);
    if (run->whole_ns == 0 && world_whole(run->world))
        run->whole_ns = world_now_ns(run->world);
    if (run->whole_ns != 0 && run->few_ns == 0 && planner_left_too_few(run->planner))
        run->few_ns = world_now_ns(run->world);
}

/* The weather starts nodes: the rules must know whose memory is new. */
static void run_started(void *context, unsigned id)
{
    struct run *run = context;
    rules_restarted(run->rules, id);
    echo_restarted(run->echo, id);
}

static void run_hear(void *context, const struct world_heard *heard)
{
    const struct run *run = context;
    echo_hear(run->echo, heard);
    transfer_rules_hear(run->transfers, heard);
}

static void run_story(void *context, const char *what)
{
    struct run *run = context;
    if (run->options->trace != NULL)
        fprintf(run->options->trace, "[%6llu] -- %s\n",
            (unsigned long long)(world_now_ns(run->world) - RUN_BEGIN_NS) / 1000, what);
}

/* Packets that beget packets would end only with the memory of the machine. */
static bool run_over(struct world *world, void *context)
{
    struct run *run = context;
    if (run->moments++ % 16 == 0 && net_sim_under_way(world_net(world)) > RUN_UNDER_WAY_MAX)
        run_fail(run, "storm", "more packets are under way than any load explains");
    return !run->result.held;
}

static bool is_busy(const struct wire_frame *frame)
{
    return frame->type == WIRE_FRAME_REPLY &&
           ((const struct wire_reply *)frame)->status == TORC_STATUS_BUSY;
}

/* Every packet that a node sends passes here. */
static uint32_t run_sent(void *context, uint8_t *packet, uint32_t bytes)
{
    struct run *run = context;
    if (((const struct wire_packet *)packet)->type != WIRE_REPLY)
        return strays_slip_in(&run->strays, packet, bytes);
    struct wire_view view = {.frames = packet + WIRE_PACKET_MIN, .end = packet + bytes};
    const uint8_t *cursor = view.frames;
    const struct wire_frame *frame;
    while ((frame = wire_next(&view, &cursor)) != NULL)
        run->busy_told += is_busy(frame);
    return bytes;
}

/* "BUSY is a hint with a delay, never silence" (rule 12). */
static void run_check_busy(struct run *run)
{
    uint64_t meant = 0;
    for (unsigned id = 1; id <= run->plan.world.nodes; id++)
        meant +=
            WORLD_COUNTER(run->world, id, busy_window) + WORLD_COUNTER(run->world, id, busy_log) +
            WORLD_COUNTER(run->world, id, busy_draining) - WORLD_COUNTER(run->world, id, tx_short);
    if ((int64_t)(meant - run->busy_told) > 0)
        run_fail(run, "silence", "requests that met a full window or log were not answered BUSY");
}

/* Lets the world go on, with its weather, for so long or until something breaks. */
static void run_weather(struct run *run, uint64_t ns)
{
    uint64_t end_ns = world_now_ns(run->world) + ns;
    while (run->result.held && world_now_ns(run->world) < end_ns) {
        uint64_t next = weather_next_ns(run->weather);
        uint64_t until = next < end_ns ? next : end_ns;
        if (until > world_now_ns(run->world))
            world_run_until(run->world, run_over, run, until - world_now_ns(run->world));
        run_look(run);
        weather_turn(run->weather);
    }
}

static bool run_idle(struct world *world, void *context)
{
    const struct run *run = context;
    (void)world;
    return crew_pending(run->crew) == 0;
}

static bool run_drained(struct world *world, void *context)
{
    const struct run *run = context;
    for (unsigned i = 0; i < run->plan.world.nodes; i++)
        if (!node_drained(world_node(world, i + 1)))
            return false;
    return true;
}

/* How often chains were found stuck, by the last net that there is for them. */
static uint64_t run_stuck(const struct run *run)
{
    uint64_t sum = 0;
    for (unsigned id = 1; id <= run->plan.world.nodes; id++)
        sum += WORLD_COUNTER(run->world, id, chains_resent);
    return sum;
}

static bool run_whole(struct world *world, void *context)
{
    const struct run *run = context;
    return admin_mended(run->admin) && world_whole(world);
}

/*
 * Once everything healed, and what waited for a timeout has been sent, links lose nothing: a chain
 * that is still stuck has an entry that was forgotten. Only a large entry needs the last net: one
 * that was damaged under way, or whose sender paused for so long that its receiver gave its parts
 * up.
 */
static void run_settle(struct run *run)
{
    world_run(run->world, run->plan.tight ? RUN_SETTLE_TIGHT_NS : RUN_SETTLE_NS);
    run->stuck = run_stuck(run);
}

/* Large entries that members dropped though they had parts of them. */
static uint64_t run_parts_dropped(const struct run *run)
{
    uint64_t sum = 0;
    for (unsigned id = 1; id <= run->plan.world.nodes; id++)
        sum += WORLD_COUNTER(run->world, id, parts_given_up) +
               WORLD_COUNTER(run->world, id, drop_bad_part);
    return sum;
}

static void run_check_stuck(struct run *run)
{
    if (run_stuck(run) > run->stuck && run_parts_dropped(run) == 0)
        run_fail(run, "forgotten", "a chain was stuck although everything had healed");
}

/*
 * A call that had long enough after everything healed ends with an answer, not at its deadline.
 * Only sessions of clients that crashed may be in its way: they end by themselves, later.
 */
static void run_check_answers(struct run *run)
{
    for (size_t i = 0; i < run->history.count; i++) {
        const struct history_op *op = &run->history.op[i];
        uint64_t deadline_ns = op->start_ns + run->plan.deadline_ns;
        bool at_deadline =
            op->outcome != TORC_DONE && op->end_ns != HISTORY_NEVER && op->end_ns >= deadline_ns;
        if (!at_deadline || op->status == TORC_STATUS_SESSIONS_FULL || op->crowded ||
            deadline_ns < run->healed_ns + RUN_ANSWER_NS)
            continue;
        char why[160];
        snprintf(why, sizeof why,
            "key %u: a call from %llu us on ended without an answer (%s), although for the last "
            "%llu us of its time nothing was wrong",
            op->key, (unsigned long long)(op->start_ns - RUN_BEGIN_NS) / 1000,
            torc_status_name(op->status),
            (unsigned long long)(deadline_ns - run->healed_ns) / 1000);
        run_fail(run, "liveness", why);
    }
}

/* Nothing happens but that members crash, one after the other, and return. */
static bool run_is_calm(const struct plan *plan)
{
    const struct world_config *world = &plan->world;
    return plan->careful && world->loss + world->duplication + world->corruption == 0 &&
           world->straggle + world->jitter_ns == 0 && world->class.min_members < 2 &&
           world->lease_ns == 0 &&
           plan->cut_every_ns + plan->pause_every_ns + plan->clock_every_ns + plan->sever_every_ns +
                   plan->stall_every_ns + plan->hang_every_ns ==
               0;
}

/*
 * How long a call may take, at most; 0: there is no bound. Service goes on within the lease and 50
 * ms; who has a sick disk is isolated after 100 ms and data_away_ns, some looks, and a lease.
 */
static uint64_t run_longest_call_ns(const struct plan *plan)
{
    if (plan->sick_alone && plan->hang_every_ns != 0)
        return 100 * MS + 3 * plan->world.data_away_ns / 2 + RUN_SERVICE_NS;
    if (!run_is_calm(plan))
        return 0;
    /* A new client may ask the member that is down for the ring first. Where packets are signed,
     * clients are replaced when they get their account. */
    const bool has_accounts = plan->world.protect != 0 || plan->world.key_files;
    const bool has_new_clients =
        plan->crash_every_ns != 0 || (has_accounts && plan->loop_every_ns != 0);
    return RUN_SERVICE_NS + (has_new_clients ? RUN_SEED_NS : 0);
}

static void run_check_service(struct run *run)
{
    const uint64_t longest_ns = run_longest_call_ns(&run->plan);
    for (size_t i = 0; i < run->history.count && longest_ns != 0; i++) {
        const struct history_op *op = &run->history.op[i];
        if (run->whole_ns == 0 || op->start_ns < run->whole_ns + RUN_KNOWN_NS || op->crowded ||
            op->end_ns == HISTORY_NEVER || op->end_ns - op->start_ns <= longest_ns ||
            (run->few_ns != 0 && op->end_ns > run->few_ns))
            continue;
        char why[160];
        snprintf(why, sizeof why, "key %u: a call from %llu us on took %llu us", op->key,
            (unsigned long long)(op->start_ns - RUN_BEGIN_NS) / 1000,
            (unsigned long long)(op->end_ns - op->start_ns) / 1000);
        run_fail(run, "service", why);
    }
}

/* The same entries make the same state. */
static void run_check_state(struct run *run)
{
    char why[256];
    struct state_key key;
    for (unsigned i = 0; (key.name = crew_key(run->crew, i)) != NULL; i++) {
        key.bucket = buckets_id(&run->plan, i);
        if (key.bucket >= fate_state(run->fate)->buckets && admin_is_crowded(run->admin))
            continue;
        if (!state_same(run->world, &key, why, sizeof why))
            run_fail(run, "state", why);
    }
}

static void fail_whole(struct run *run, const char *what)
{
    char want[160], why[240];
    world_want(run->world, want, sizeof want);
    snprintf(why, sizeof why, "%s: %s", what, want);
    run_fail(run, "liveness", why);
}

/* All serve, at full strength and balanced. */
static void run_heal(struct run *run)
{
    weather_clear(run->weather);
    if (run->plan.world.class.durability == RING_DURABILITY_DISK) {
        world_run(run->world, RUN_LOOK_AGAIN_NS);
        weather_look_again(run->weather);
    }
    admin_mend(run->admin);
    const bool serves = world_serving(run->world, 30 * S);
    const bool is_whole = serves && world_run_until(run->world, run_whole, run, 30 * S);
    /* Clients may have written more than there is memory for in all replicas. */
    if (!is_whole && !world_lacks_memory(run->world))
        fail_whole(run, serves ? "after everything healed the chains are not whole and balanced"
                               : "after everything healed the cluster does not serve");
    run->healed_ns = world_now_ns(run->world);
}

/* A key's read may have to wait for what was left over to be committed. */
static void run_read_all(struct run *run)
{
    crew_read_all(run->crew);
    if (!world_run_until(run->world, run_idle, run, run->plan.deadline_ns + 20 * S))
        run_fail(run, "liveness", "a read has no outcome although its deadline passed");
    if (crew_unread(run->crew) > 0)
        run_fail(run, "liveness", "a key cannot be read although everything healed");
}

/* Chains may be complete and balanced while the leader still changes their order. */
static bool run_rests(struct world *world, void *context)
{
    const struct run *run = context;
    const struct state *state = fate_state(run->fate);
    const unsigned leader = world_leader(world);
    for (uint32_t p = 0; p < state->places; p++)
        if (state->chain[p].joined != 0 || state->chain[p].leaver != 0)
            return false;
    return leader != 0 && leader_plan_is_done(world_node(world, leader)->control->membership);
}

/* Everything heals; then everything must finish: liveness is an invariant too. */
static void run_finish(struct run *run)
{
    crew_stop(run->crew);
    scans_stop(run->scans);
    planner_stop(run->planner);
    stranger_stop(&run->stranger);
    run_heal(run);
    run_settle(run);
    if (!world_run_until(run->world, run_idle, run, run->plan.deadline_ns + 5 * S))
        run_fail(run, "liveness", "a call has no outcome although its deadline passed");
    run_look(run);
    if (run->result.held && sim_digests_damage(&run->digests, run->world, &run->plan))
        run_settle(run);
    const uint64_t over_ns = crew_over_ns(run->crew);
    if (over_ns > world_now_ns(run->world))
        world_run(run->world, over_ns - world_now_ns(run->world) + 1);
    if (!admin_is_crowded(run->admin)) /* else some keys are in buckets that there are not */
        run_read_all(run);
    if (!run_rests(run->world, run)) {
        (void)world_run_until(run->world, run_rests, run, 5 * S);
        world_run(run->world, RUN_SETTLE_NS);
    }
    for (unsigned id = 1; id <= run->plan.world.nodes; id++)
        node_drain(world_node(run->world, id));
    if (!world_run_until(run->world, run_drained, run, 30 * S))
        run_fail(run, "liveness", "a node does not drain although everything healed");
    run_look(run);
    rules_check_quiet(run->rules);
    run_look(run);
    run_check_stuck(run);
    run_check_answers(run);
    run_check_service(run);
    if (weather_broken(run->weather) != NULL)
        run_fail(run, "back-off", weather_broken(run->weather));
    run_check_state(run);
    if (!run->options->no_checks)
        run_check_busy(run);
}

static void run_tell_verdict(
    struct run *run, const struct history *history, const struct checker_verdict *verdict)
{
    char why[512];
    const char *key = crew_key(run->crew, verdict->key % run->plan.keys);
    const uint32_t place = crew_place(run->crew, verdict->key % run->plan.keys);
    char name[STORY_NAME_BYTES];
    int used = snprintf(why, sizeof why, "%s, partition %s: %s", key,
        fate_partition(run->fate, place, name), verdict->why);
    for (unsigned i = 0; i < verdict->ops && used < (int)sizeof why - 80; i++) {
        static const char *const kinds[] = {"put", "delete", "cas", "get"};
        const struct history_op *op = &history->op[verdict->op[i]];
        used += snprintf(why + used, sizeof why - (size_t)used,
            "\n    client %u %s value %llu version %llu from %llu to %llu us: %s", op->client,
            kinds[op->kind], (unsigned long long)op->value, (unsigned long long)op->version,
            (unsigned long long)(op->start_ns - RUN_BEGIN_NS) / 1000,
            op->end_ns == HISTORY_NEVER ? 0
                                        : (unsigned long long)(op->end_ns - RUN_BEGIN_NS) / 1000,
            op->outcome == 0 ? "never ended" : torc_status_name(op->status));
    }
    bool first = run->result.held;
    run_fail(run, "linearizability", why);
    for (unsigned i = 0; first && i < verdict->ops; i++) {
        uint64_t end_ns = history->op[verdict->op[i]].end_ns;
        if (end_ns != HISTORY_NEVER && (i == 0 || end_ns > run->result.failed_ns))
            run->result.failed_ns = end_ns;
    }
}

static unsigned run_place(const void *context, unsigned key)
{
    return crew_place(context, key);
}

/* Each life of a chain is judged by itself. */
static struct history run_lives(const struct run *run)
{
    struct fate_keys keys = {.keys = run->plan.keys,
        .deadline_ns = run->plan.deadline_ns,
        .place = run_place,
        .context = run->crew};
    return fate_split(run->fate, &run->history, &keys);
}

static void run_check_history(struct run *run)
{
    struct history lives = run_lives(run);
    history_add_ends(&lives);
    buckets_add_evictions(&run->plan, &lives);
    struct checker_verdict verdict = checker_check(&lives);
    if (!verdict.holds)
        run_tell_verdict(run, &lives, &verdict);
    if (!scans_check(run->scans, &lives))
        run_fail(run, "scan", "a frozen scan shows two moments of a partition");
    history_free(&lives);
}

static uint64_t hash_add(uint64_t hash, uint64_t value)
{
    hash ^= value;
    hash *= 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 29;
}

static void run_count(struct run *run)
{
    struct run_result *result = &run->result;
    uint64_t hash = world_hash(run->world);
    for (size_t i = 0; i < run->history.count; i++) {
        const struct history_op *op = &run->history.op[i];
        result->done += op->outcome == TORC_DONE;
        result->refused += op->outcome == TORC_REFUSED;
        result->unknown += op->outcome == TORC_OUTCOME_UNKNOWN;
        result->never += op->outcome == 0;
        hash = hash_add(hash, op->start_ns ^ op->end_ns << 1);
        hash = hash_add(hash, op->value + op->version * 31 + op->outcome + op->status * 7u);
    }
    result->calls = run->history.count;
    result->hash = hash;
    result->packets = net_sim_counters(world_net(run->world))->sent;
    result->entries = rules_entries(run->rules);
    result->virtual_ns = world_now_ns(run->world);
    result->pieces = scans_pieces(run->scans);
    result->moments = scans_moments(run->scans);
    result->compared = run->digests.compared;
    result->repaired = run->digests.repaired;
    result->plans = planner_compared(run->planner);
    result->stalls = transfer_rules_stalls(run->transfers);
}

static void run_begin_checks(struct run *run)
{
    const struct world_config *config = &run->plan.world;
    run->fate = fate_create(run->world, config, run->options->trace);
    run->rules = rules_create(run->world, config, run->fate);
    run->echo = echo_create(run->world, config->nodes, config->workers);
    run->transfers = transfer_rules_create(run->world, &run->plan, run->fate);
    world_watch_control(run->world, run_watch_control, run);
}

static void run_end_checks(struct run *run)
{
    admin_destroy(run->admin);
    planner_destroy(run->planner);
    transfer_rules_destroy(run->transfers);
    rules_destroy(run->rules);
    fate_destroy(run->fate);
    echo_destroy(run->echo);
}

/* Times of day, some of them more wrong than heads believe. Drawn apart: older seeds stay the
 * worlds that they were. */
static void run_set_days(struct world *world, const struct world_config *config)
{
    struct prng prng = {config->seed ^ 0xda45ull};
    for (unsigned id = 1; id <= config->nodes; id++)
        world_day_ahead(world, id, (int64_t)prng_below(&prng, 4000) - 2000);
}

struct run_result run_seed(uint64_t seed, const struct run_options *options)
{
    struct run run = {.options = options, .plan = plan_draw(seed, &options->plan)};
    run.result.held = true;
    history_init(&run.history);
    run.world = world_create(&run.plan.world);
    run_set_days(run.world, &run.plan.world);
    run_begin_checks(&run);
    world_started(run.world, run_started, &run);
    if (options->trace != NULL)
        world_story_to(run.world, options->trace);
    run.strays = (struct strays){.prng = {seed ^ 0x57a95ull}, .of_1000 = run.plan.strays};
    if (!options->no_checks) {
        world_rewrite(run.world, run_sent, &run);
        world_watch(run.world, run_watch, &run);
        world_overhear(run.world, run_hear, &run);
    }
    run.crew = crew_create(run.world, &run.plan, &run.history);
    stranger_begin(&run.stranger, run.world, &run.plan);
    run.admin = admin_create(run.world, &run.plan, run.fate, run_story, &run);
    run.planner = planner_create(run.world, &run.plan, run.fate, run_story, &run);
    if (run.plan.scans)
        run.scans = scans_create(run.world, &run.plan, run.crew, &run.history);
    run.weather = weather_create(run.world, &run.plan, run.crew, run_story, &run);
    run_weather(&run, run.plan.length_ns);
    if (run.result.held)
        run_finish(&run);
    if (!options->no_checks)
        run_check_history(&run);
    run_count(&run);
    weather_destroy(run.weather);
    scans_destroy(run.scans);
    crew_destroy(run.crew);
    run_end_checks(&run);
    world_destroy(run.world);
    history_free(&run.history);
    return run.result;
}
