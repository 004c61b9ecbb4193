/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A local search. In each round, every partition that is to change tries an exchange with one more
 * partition that has the same chain. An exchange is kept if it lowers the sum of the squares of all
 * workers' replicas and heads. Joiners do not count, since their workers are chosen later.
 */
#include "engine/placement/plan_workers.h"

#include <string.h>

#include "engine/placement/plan_inside.h"

#define ROUNDS         32u
#define VISITS_MAX     131072u /* rounds times partitions: bounds the time of a plan */
#define REPLICA_WEIGHT 3       /* a replica is about three times the work that being head adds */
#define NO_PARTITION   UINT32_MAX

/* What stays on a worker once the target is reached. */
struct worker_tally {
    int32_t replicas, heads;
};

struct search_row {
    uint32_t next;    /* in a circular list of the partitions whose chains have the same hash */
    uint32_t partner; /* of its last try */
    uint8_t worker[PLAN_LENGTH_MAX];
};

/* The passes over all partitions. The rounds follow. */
enum { PASS_READ, PASS_COUNT, PASS_FIRST_ROUND };

/* The beginning of the scratch memory. */
struct search {
    struct plan_input in;
    plan_worker_of *worker_of;
    void *context;
    uint32_t pass, partition; /* where the search continues */
    bool has_workers;         /* a replica is on another worker than the first */
    struct plan_chain *target;
    struct search_row *row;     /* [partitions] */
    uint32_t *by_hash;          /* [partitions] a member of each list */
    struct worker_tally *tally; /* [members][TORC_WORKERS_MAX] */
};

static void search_cut(
    struct search *search, struct arena *arena, uint32_t partitions, uint16_t members)
{
    (void)ARENA_ARRAY(arena, struct search, 1);
    search->row = ARENA_ARRAY(arena, struct search_row, partitions);
    search->by_hash = ARENA_ARRAY(arena, uint32_t, partitions);
    search->tally = ARENA_ARRAY(arena, struct worker_tally, (size_t)members * TORC_WORKERS_MAX);
}

size_t plan_workers_bytes(uint32_t partitions, uint16_t members)
{
    struct arena count;
    struct search search;
    arena_init(&count, NULL, 0);
    search_cut(&search, &count, partitions, members);
    return count.used;
}

static bool are_alike(const struct plan_chain *one, const struct plan_chain *other)
{
    bool alike = one->length == other->length && one->joiner == other->joiner;
    for (unsigned i = 0; i < one->length && alike; i++)
        alike = one->member[i] == other->member[i];
    return alike;
}

/* Adds 1 or -1 to a count, and returns by how much its square grows. */
static int64_t add(int32_t *count, int sign)
{
    *count += sign;
    return 2 * (int64_t)sign * *count - 1;
}

/* Adds (1) or removes (-1) the replicas that a partition keeps. Returns the change of the sum. */
static int64_t count_kept(struct search *search, uint32_t partition, int sign)
{
    const struct plan_chain *now = &search->in.chain[partition];
    int64_t change = 0;
    for (unsigned i = 0; i < now->length; i++) {
        const int position = plan_chain_position(&search->target[partition], now->member[i]);
        struct worker_tally *tally =
            &search->tally[now->member[i] * TORC_WORKERS_MAX + search->row[partition].worker[i]];
        if (position >= 0)
            change += REPLICA_WEIGHT * add(&tally->replicas, sign);
        if (position == 0)
            change += add(&tally->heads, sign);
    }
    return change;
}

/* Exchanges the targets of two partitions. Returns the change of the sum. */
static int64_t exchange(struct search *search, uint32_t one, uint32_t other)
{
    int64_t change = count_kept(search, one, -1);
    change += count_kept(search, other, -1);
    const struct plan_chain of_one = search->target[one];
    search->target[one] = search->target[other];
    search->target[other] = of_one;
    change += count_kept(search, one, 1);
    return change + count_kept(search, other, 1);
}

static void add_to_list(struct search *search, uint32_t partition)
{
    const struct plan_chain *now = &search->in.chain[partition];
    uint64_t hash = now->joiner;
    for (unsigned i = 0; i < now->length; i++)
        hash = (hash + now->member[i]) * 0x9e3779b97f4a7c15u;
    uint32_t *first = &search->by_hash[(hash >> 32) * search->in.partitions >> 32];
    struct search_row *row = &search->row[partition];
    row->next = row->partner = partition;
    if (*first == NO_PARTITION)
        *first = partition;
    row->next = search->row[*first].next;
    search->row[*first].next = partition;
}

/* Returns the work that it took. */
static unsigned try_next_partner(struct search *search, uint32_t one)
{
    const struct plan_chain *now = search->in.chain, *target = search->target;
    if (are_alike(&now[one], &target[one]))
        return 1;
    const uint32_t other = search->row[search->row[one].partner].next;
    search->row[one].partner = other;
    if (!are_alike(&now[one], &now[other]) || are_alike(&target[one], &target[other]))
        return 2;
    if (exchange(search, one, other) >= 0)
        (void)exchange(search, one, other);
    return 5u * now[one].length + 1;
}

/* Does this pass's work on one partition, and returns how much that was. */
static unsigned visit(struct search *search, uint32_t p)
{
    if (search->pass >= PASS_FIRST_ROUND)
        return try_next_partner(search, p);
    if (search->pass == PASS_COUNT) {
        add_to_list(search, p);
        (void)count_kept(search, p, 1);
        return 3;
    }
    search->by_hash[p] = NO_PARTITION;
    for (unsigned i = 0; i < search->in.chain[p].length; i++) {
        search->row[p].worker[i] = search->worker_of(search->context, p, i);
        TORC_ASSERT(search->row[p].worker[i] < TORC_WORKERS_MAX);
        search->has_workers |= search->row[p].worker[i] != 0;
    }
    return 2;
}

static bool is_done(const struct search *search)
{
    if (search->pass < PASS_FIRST_ROUND)
        return search->pass == PASS_COUNT && !search->has_workers;
    const uint32_t rounds = search->pass - PASS_FIRST_ROUND;
    return rounds == ROUNDS || rounds * search->in.partitions >= VISITS_MAX;
}

void plan_workers_begin(const struct plan_input *in, plan_worker_of *worker_of, void *context,
    void *scratch, struct plan_chain *target)
{
    struct search *search = scratch;
    struct arena arena;
    *search =
        (struct search){.in = *in, .worker_of = worker_of, .context = context, .target = target};
    arena_init(&arena, scratch, plan_scratch_bytes(in->partitions, in->members));
    search_cut(search, &arena, in->partitions, in->members);
    memset(search->tally, 0, sizeof *search->tally * in->members * TORC_WORKERS_MAX);
}

bool plan_workers_continue(void *scratch, plan_budget *budget)
{
    struct search *search = scratch;
    for (; !is_done(search); search->pass++, search->partition = 0) {
        for (; search->partition < search->in.partitions; search->partition++) {
            if (*budget <= 0)
                return false;
            *budget -= visit(search, search->partition);
        }
    }
    return true;
}
