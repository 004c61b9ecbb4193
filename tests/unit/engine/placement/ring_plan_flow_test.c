/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Plans against the best there is, found another way: a flow of least cost from partitions to
 * members, one unit a replica. What counts, most first: chains of even length, as long as there is
 * room; members that hold alike, as far as they have room; replicas that need not move.
 *
 * FLOW_CASES and FLOW_FIRST in the environment: so many random clusters, from that seed on.
 */
#include "engine/base/prng.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/placement/ring_plan_fixture.h"

#define CASES 1000u

/* Costs of one thing more: far enough apart that none of one makes up for one of the next. */
#define COST_MOVE   INT64_C(1)
#define COST_LOAD   INT64_C(1000)
#define COST_LENGTH INT64_C(1000000)

#define FLOW_PARTITIONS 24u
#define FLOW_MEMBERS    10u

/* Which replicas the flow has. Partition p is node p, member m is node FLOW_PARTITIONS + m. */
struct flow {
    const struct planned *planned;
    uint32_t replicas; /* that a whole chain has */
    bool has[FLOW_PARTITIONS][FLOW_MEMBERS];
    uint32_t length[FLOW_PARTITIONS];
    uint32_t load[FLOW_MEMBERS];
    int64_t cost[FLOW_PARTITIONS + FLOW_MEMBERS];
    uint32_t from[FLOW_PARTITIONS + FLOW_MEMBERS];
};

static int64_t flow_move(const struct flow *flow, uint32_t partition, uint32_t member)
{
    const struct plan_chain *chain = &flow->planned->chain[partition];
    return planned_has(chain, (uint16_t)member) || chain->joiner == member ? 0 : COST_MOVE;
}

/* One pass over all replicas that could be had, or given up. Returns whether a way got shorter. */
static bool flow_relax(struct flow *flow)
{
    bool shorter = false;
    for (uint32_t p = 0; p < flow->planned->in.partitions; p++) {
        for (uint32_t m = 0; m < flow->planned->in.members; m++) {
            uint32_t from = flow->has[p][m] ? FLOW_PARTITIONS + m : p;
            uint32_t to = flow->has[p][m] ? p : FLOW_PARTITIONS + m;
            int64_t step = flow->has[p][m] ? -flow_move(flow, p, m) : flow_move(flow, p, m);
            if (flow->planned->member[m].state != PLAN_USABLE || flow->cost[from] == INT64_MAX ||
                flow->cost[from] + step >= flow->cost[to])
                continue;
            flow->cost[to] = flow->cost[from] + step;
            flow->from[to] = from;
            shorter = true;
        }
    }
    return shorter;
}

/* The member at which the cheapest way for one replica more ends; FLOW_MEMBERS: there is none. */
static uint32_t flow_search(struct flow *flow)
{
    const struct planned *planned = flow->planned;
    uint32_t best = FLOW_MEMBERS;
    int64_t min = INT64_MAX;
    for (uint32_t i = 0; i < FLOW_PARTITIONS + FLOW_MEMBERS; i++) {
        bool open = i < planned->in.partitions && flow->length[i] < flow->replicas;
        flow->cost[i] = open ? COST_LENGTH * (2 * flow->length[i] + 1) : INT64_MAX;
        flow->from[i] = UINT32_MAX;
    }
    while (flow_relax(flow)) {
    }
    for (uint32_t m = 0; m < planned->in.members; m++) {
        int64_t cost = flow->cost[FLOW_PARTITIONS + m];
        if (cost == INT64_MAX || flow->load[m] >= planned->member[m].capacity)
            continue;
        cost += COST_LOAD * (2 * flow->load[m] + 1);
        if (cost < min) {
            min = cost;
            best = m;
        }
    }
    return best;
}

static void flow_run(struct flow *flow)
{
    uint32_t member;
    while ((member = flow_search(flow)) < FLOW_MEMBERS) {
        uint32_t at = FLOW_PARTITIONS + member;
        flow->load[member]++;
        for (; flow->from[at] != UINT32_MAX; at = flow->from[at]) {
            uint32_t from = flow->from[at];
            if (from < FLOW_PARTITIONS)
                flow->has[from][at - FLOW_PARTITIONS] = true;
            else
                flow->has[at][from - FLOW_PARTITIONS] = false;
        }
        flow->length[at]++;
    }
}

/* What a distribution is worth, by the same measures. */
struct worth {
    uint32_t replicas;
    uint32_t length, load; /* sums of squares: the less, the more even */
    uint32_t moves;
};

static struct worth worth_of_flow(const struct flow *flow)
{
    struct worth worth = {0};
    for (uint32_t p = 0; p < flow->planned->in.partitions; p++) {
        worth.replicas += flow->length[p];
        worth.length += flow->length[p] * flow->length[p];
        for (uint32_t m = 0; m < flow->planned->in.members; m++)
            worth.moves += flow->has[p][m] && flow_move(flow, p, m) != 0;
    }
    for (uint32_t m = 0; m < flow->planned->in.members; m++)
        worth.load += flow->load[m] * flow->load[m];
    return worth;
}

static struct worth worth_of_target(const struct planned *planned)
{
    struct planned_count count;
    struct worth worth = {.moves = planned->report.joins};
    planned_count(planned, planned->target, &count);
    for (uint32_t p = 0; p < planned->in.partitions; p++) {
        worth.replicas += planned->target[p].length;
        worth.length += planned->target[p].length * planned->target[p].length;
    }
    for (uint32_t m = 0; m < planned->in.members; m++) {
        assert_true(count.replicas[m] <= planned->member[m].capacity);
        worth.load += count.replicas[m] * count.replicas[m];
    }
    return worth;
}

static void flow_compare(const struct planned *planned, uint64_t seed)
{
    struct flow flow = {.planned = planned, .replicas = planned->report.replicas};
    flow_run(&flow);
    struct worth best = worth_of_flow(&flow), is = worth_of_target(planned);
    if (memcmp(&best, &is, sizeof is) != 0)
        fail_msg(
            "seed %lu: %u replicas, lengths %u, loads %u, %u moves; possible are %u, %u, %u, %u",
            (unsigned long)seed, is.replicas, is.length, is.load, is.moves, best.replicas,
            best.length, best.load, best.moves);
}

/* A member goes, is to go, or is there again. */
static void flow_change(struct planned *planned, struct prng *prng)
{
    uint16_t member = (uint16_t)prng_below(prng, planned->in.members);
    if (planned->member[member].state != PLAN_USABLE)
        planned->member[member].state = PLAN_USABLE;
    else if (prng_below(prng, 3) == 0)
        planned->member[member].state = PLAN_DRAINING;
    else
        (void)planned_kill(planned, member);
}

static void flow_case(uint64_t seed, bool room_is_short)
{
    struct prng prng = {.state = seed};
    struct planned planned;
    uint32_t partitions = 1 + prng_below(&prng, FLOW_PARTITIONS);
    uint16_t members = (uint16_t)(1 + prng_below(&prng, FLOW_MEMBERS));
    planned_init(&planned, partitions, members, (uint8_t)(1 + prng_below(&prng, 5)));
    for (uint16_t i = 0; i < members; i++) {
        if (room_is_short)
            planned.member[i].capacity = 1 + prng_below(&prng, partitions);
        if (i > 0 && prng_below(&prng, 4) == 0)
            planned.member[i].state = PLAN_GONE;
    }
    planned_reach(&planned);
    for (int i = 0; i < 8; i++) {
        for (uint32_t changes = 1 + prng_below(&prng, 2); changes > 0; changes--)
            flow_change(&planned, &prng);
        planned_target(&planned);
        flow_compare(&planned, seed);
        planned_reach(&planned);
    }
    planned_free(&planned);
}

static uint64_t flow_setting(const char *name, uint64_t otherwise)
{
    const char *value = getenv(name);
    return value != NULL ? strtoull(value, NULL, 10) : otherwise;
}

static void flow_cases(bool room_is_short)
{
    uint64_t first = flow_setting("FLOW_FIRST", 1);
    uint64_t end = first + flow_setting("FLOW_CASES", CASES);
    for (uint64_t seed = first; seed < end; seed++)
        flow_case(seed, room_is_short);
}

static void no_plan_moves_a_replica_more_than_it_must(void **state)
{
    (void)state;
    flow_cases(false);
}

static void what_room_there_is_is_used_and_shared_alike_by_all_chains(void **state)
{
    (void)state;
    flow_cases(true);
}

TEST_GROUP(ring_plan_flow)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_plan_moves_a_replica_more_than_it_must),
        cmocka_unit_test(what_room_there_is_is_used_and_shared_alike_by_all_chains),
    };
    return GROUP_RUN(tests);
}
