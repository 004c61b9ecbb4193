/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clusters whose members come and go at random, while joiners catch up in any order and steps are
 * committed or not.
 */
#include "engine/base/assert.h"
#include "engine/base/prng.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/placement/ring_plan_fixture.h"

#ifndef WALKS
#define WALKS 300u
#endif

struct walk {
    struct planned planned;
    struct plan_limits limits;
    struct prng prng;
    struct plan_step *step;
    struct plan_step *again;
    uint64_t seed;
    uint32_t joins; /* committed */
    uint32_t keep;  /* of 4 rounds, in so many the target is kept */
};

static uint32_t walk_present(const struct walk *walk, const struct plan_chain *chain)
{
    uint32_t present = 0;
    for (int i = 0; i < chain->length; i++)
        present += walk->planned.member[chain->member[i]].state != PLAN_GONE;
    return present;
}

static uint32_t walk_load(const struct walk *walk, uint16_t member)
{
    uint32_t load = 0;
    for (uint32_t i = 0; i < walk->planned.in.partitions; i++)
        load +=
            planned_has(&walk->planned.chain[i], member) || walk->planned.chain[i].joiner == member;
    return load;
}

/* Could some member that is outside the chain hold a replica of it? */
static bool walk_has_outsider(const struct walk *walk, const struct plan_chain *chain)
{
    for (uint16_t i = 0; i < walk->planned.in.members; i++) {
        if (walk->planned.member[i].state == PLAN_USABLE && !planned_has(chain, i) &&
            walk_load(walk, i) < walk->planned.member[i].capacity)
            return true;
    }
    return false;
}

static void walk_join(struct walk *walk, const struct plan_step *step)
{
    struct plan_chain *chain = &walk->planned.chain[step->partition];
    assert_int_equal(chain->joiner, RING_NO_MEMBER);
    assert_false(planned_has(chain, step->member));
    assert_true(walk_present(walk, chain) > 0);
    assert_true(walk_present(walk, chain) == chain->length);
    assert_true(chain->length <= walk->planned.in.replicas);
    assert_int_equal(walk->planned.member[step->member].state, PLAN_USABLE);
    assert_true(walk_load(walk, step->member) < walk->planned.member[step->member].capacity);
    chain->joiner = step->member;
    walk->joins++;
}

static void walk_leave(struct walk *walk, const struct plan_step *step)
{
    struct plan_chain *chain = &walk->planned.chain[step->partition];
    assert_true(planned_has(chain, step->member) || chain->joiner == step->member);
    bool lowers = planned_has(chain, step->member) &&
                  walk->planned.member[step->member].state != PLAN_GONE &&
                  walk_present(walk, chain) <= walk->planned.in.replicas;
    if (lowers) {
        assert_true(walk_present(walk, chain) > 1);
        assert_true(walk_present(walk, chain) > walk->limits.min_members);
        assert_int_equal(walk->planned.member[step->member].state, PLAN_DRAINING);
    }
    planned_remove(chain, step->member);
}

static void walk_check_limits(const struct walk *walk)
{
    uint32_t joining = 0;
    uint32_t receiving[TORC_NODES_MAX] = {0};
    for (uint32_t i = 0; i < walk->planned.in.partitions; i++) {
        const struct plan_chain *chain = &walk->planned.chain[i];
        if (chain->joiner == RING_NO_MEMBER)
            continue;
        joining++;
        assert_true(++receiving[chain->joiner] <= walk->limits.joins_member);
    }
    assert_true(joining <= walk->limits.joins);
}

/* Steps, asked for twice: the same both times. */
static uint32_t walk_ask(struct walk *walk, struct plan_progress *progress)
{
    struct planned *planned = &walk->planned;
    uint32_t capacity = planned->in.partitions;
    uint32_t count = plan_next(&planned->in, planned->target, &walk->limits, planned->scratch,
        walk->step, capacity, progress);
    uint32_t again = plan_next(&planned->in, planned->target, &walk->limits, planned->scratch,
        walk->again, capacity, NULL);
    assert_int_equal(count, again);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(walk->step[i].partition, walk->again[i].partition);
        assert_int_equal(walk->step[i].member, walk->again[i].member);
        assert_int_equal(walk->step[i].action, walk->again[i].action);
    }
    return count;
}

/* Gives a chain with the members of its target their order, as the leader does. True if it changed.
 */
static bool walk_order(struct plan_chain *chain, const struct plan_chain *target)
{
    bool changes = chain->joiner == RING_NO_MEMBER && chain->length == target->length &&
                   plan_settled(chain, target) < target->length;
    for (int i = 0; i < target->length; i++)
        changes &= planned_has(chain, target->member[i]);
    if (changes)
        *chain = *target;
    return changes;
}

/* One round: some of the steps are committed, some of the joiners catch up. */
static bool walk_round(struct walk *walk)
{
    struct planned *planned = &walk->planned;
    struct plan_progress progress;
    uint32_t count = walk_ask(walk, &progress);
    bool busy = count > 0;
    uint32_t max = 1 + prng_below(&walk->prng, 3); /* of 4 */
    for (uint32_t i = 0; i < count; i++) {
        if (prng_below(&walk->prng, 4) > max)
            continue;
        if (walk->step[i].action == PLAN_JOIN)
            walk_join(walk, &walk->step[i]);
        else
            walk_leave(walk, &walk->step[i]);
    }
    walk_check_limits(walk);
    for (uint32_t i = 0; i < planned->in.partitions; i++) {
        struct plan_chain *chain = &planned->chain[i];
        busy |= walk_order(chain, &planned->target[i]);
        if (chain->joiner == RING_NO_MEMBER)
            continue;
        busy = true;
        if (prng_below(&walk->prng, 2) == 0 && walk_present(walk, chain) > 0) {
            chain->member[chain->length++] = chain->joiner;
            chain->joiner = RING_NO_MEMBER;
        }
    }
    return busy;
}

/* Rounds until nothing is left to do. */
static void walk_settle(struct walk *walk)
{
    struct planned *planned = &walk->planned;
    uint32_t bound = 1000 + 100 * planned->in.partitions * planned->in.replicas;
    while (walk_round(walk)) {
        if (bound-- == 0)
            fail_msg("seed %lu: no end", (unsigned long)walk->seed);
        if (prng_below(&walk->prng, 4) >= walk->keep)
            planned_target(planned);
    }
}

/* Chains that lost all members begin anew, empty, where they are to be and find room. */
static void walk_revive(struct walk *walk)
{
    struct planned *planned = &walk->planned;
    planned_target(planned);
    for (uint32_t i = 0; i < planned->in.partitions; i++) {
        if (walk_present(walk, &planned->chain[i]) != 0)
            continue;
        planned->chain[i] = planned->target[i];
        for (int j = 0; j < planned->target[i].length; j++) {
            const uint16_t member = planned->target[i].member[j];
            if (walk_load(walk, member) > planned->member[member].capacity)
                planned_remove(&planned->chain[i], member);
        }
    }
    planned_target(planned);
}

/* Something happens to a member. At least one stays usable. */
static void walk_event(struct walk *walk)
{
    struct planned *planned = &walk->planned;
    uint16_t member = (uint16_t)prng_below(&walk->prng, planned->in.members);
    uint32_t usable = 0;
    for (uint16_t i = 0; i < planned->in.members; i++)
        usable += planned->member[i].state == PLAN_USABLE && i != member;
    if (planned->member[member].state != PLAN_USABLE) {
        if (planned->member[member].state == PLAN_DRAINING && prng_below(&walk->prng, 2) == 0)
            (void)planned_kill(planned, member);
        else
            planned->member[member].state = PLAN_USABLE;
    } else if (usable > 0) {
        if (prng_below(&walk->prng, 3) == 0)
            planned->member[member].state = PLAN_DRAINING;
        else if (prng_below(&walk->prng, 3) == 0)
            planned->member[member].state = PLAN_GONE; /* and still in chains */
        else
            (void)planned_kill(planned, member);
    }
}

static void walk_init(struct walk *walk, uint64_t seed, uint32_t most_partitions)
{
    memset(walk, 0, sizeof *walk);
    walk->seed = seed;
    walk->prng.state = seed;
    struct prng *prng = &walk->prng;
    uint32_t partitions = 1 + prng_below(prng, most_partitions);
    uint16_t members = (uint16_t)(1 + prng_below(prng, prng_below(prng, 3) == 0 ? 64 : 10));
    planned_init(&walk->planned, partitions, members, (uint8_t)(1 + prng_below(prng, 5)));
    walk->limits = (struct plan_limits){.joins = 1 + prng_below(prng, 2 * partitions),
        .joins_member = 1 + prng_below(prng, 8),
        .min_members = (uint8_t)prng_below(prng, 2)};
    walk->keep = prng_below(prng, 5);
    walk->step = calloc(partitions, sizeof *walk->step);
    walk->again = calloc(partitions, sizeof *walk->again);
    for (uint16_t i = 1; i < members; i++) {
        if (prng_below(prng, 4) == 0)
            walk->planned.member[i].state = PLAN_GONE; /* yet to come */
    }
}

static void walk_free(struct walk *walk)
{
    planned_free(&walk->planned);
    free(walk->step);
    free(walk->again);
}

/* What was reached is even, and its own target. */
static void walk_check_reached(struct walk *walk)
{
    struct planned *planned = &walk->planned;
    struct plan_progress progress;
    planned_target(planned);
    planned_check(planned, planned->chain);
    assert_int_equal(planned->report.joins, 0);
    assert_int_equal(planned->report.leaves, 0);
    assert_int_equal(walk_ask(walk, &progress), 0);
    assert_int_equal(progress.joins + progress.leaves + progress.below, 0);
    assert_int_equal(planned->report.rotations + progress.rotations, 0);
}

static void however_members_come_and_go_balance_is_reached_and_no_step_harms(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= WALKS; seed++) {
        struct walk walk;
        walk_init(&walk, seed, seed % 50 == 0 ? 256 : 24);
        planned_reach(&walk.planned);
        planned_check(&walk.planned, walk.planned.chain);
        for (int event = 0; event < 6; event++) {
            walk_event(&walk);
            walk_revive(&walk);
            for (uint32_t rounds = prng_below(&walk.prng, 4); rounds > 0; rounds--)
                (void)walk_round(&walk); /* the next event may come before the end */
            if (prng_below(&walk.prng, 3) == 0)
                continue;
            walk_settle(&walk);
            walk_check_reached(&walk);
        }
        walk_free(&walk);
    }
}

/* ---- racks and capacities ---- */

static uint32_t racks_of(const struct walk *walk, const struct plan_chain *chain)
{
    uint32_t racks = 0;
    for (int i = 0; i < chain->length; i++) {
        bool seen = false;
        for (int other = 0; other < i; other++)
            seen |= walk->planned.member[chain->member[other]].rack ==
                    walk->planned.member[chain->member[i]].rack;
        racks += !seen;
    }
    return racks;
}

static uint32_t racks_usable(const struct walk *walk)
{
    uint32_t racks = 0;
    bool seen[UINT8_MAX + 1] = {false};
    for (uint16_t i = 0; i < walk->planned.in.members; i++) {
        const struct plan_member *member = &walk->planned.member[i];
        if (member->state != PLAN_USABLE || seen[member->rack])
            continue;
        seen[member->rack] = true;
        racks++;
    }
    return racks;
}

/* Every chain in as many racks as there are, and in none twice if there are enough. */
static void racks_check(const struct walk *walk)
{
    uint32_t racks = racks_usable(walk);
    assert_int_equal(walk->planned.report.rack_faults, 0);
    for (uint32_t i = 0; i < walk->planned.in.partitions; i++) {
        const struct plan_chain *chain = &walk->planned.chain[i];
        assert_int_equal(chain->length, walk->planned.report.replicas);
        uint32_t max = chain->length < racks ? chain->length : racks;
        if (racks_of(walk, chain) != max)
            fail_msg("seed %lu: partition %u in %u of %u racks", (unsigned long)walk->seed, i,
                racks_of(walk, chain), max);
    }
}

static void chains_end_in_as_many_racks_as_there_are(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= WALKS; seed++) {
        struct walk walk;
        walk_init(&walk, seed, seed % 50 == 0 ? 256 : 24);
        uint32_t racks = 1 + prng_below(&walk.prng, 6);
        for (uint16_t i = 0; i < walk.planned.in.members; i++)
            walk.planned.member[i].rack = (uint16_t)prng_below(&walk.prng, racks);
        planned_reach(&walk.planned);
        racks_check(&walk);
        for (int event = 0; event < 4; event++) {
            walk_event(&walk);
            walk_revive(&walk);
            walk_settle(&walk);
            planned_target(&walk.planned);
            racks_check(&walk);
            if (walk.planned.report.joins > 0 || walk.planned.report.rotations > 0)
                fail_msg("seed %lu: %u joins, %u rotations of what was reached",
                    (unsigned long)walk.seed, walk.planned.report.joins,
                    walk.planned.report.rotations);
        }
        walk_free(&walk);
    }
}

/* Members of the chain that may hold it. */
static uint32_t walk_usable(const struct walk *walk, const struct plan_chain *chain)
{
    uint32_t usable = 0;
    for (int i = 0; i < chain->length; i++)
        usable += walk->planned.member[chain->member[i]].state == PLAN_USABLE;
    return usable;
}

/* No member is too full, and no chain lacks a replica that a member could hold. */
static void walk_check_capacity(const struct walk *walk)
{
    const struct planned *planned = &walk->planned;
    for (uint16_t i = 0; i < planned->in.members; i++)
        assert_true(planned->member[i].state != PLAN_USABLE ||
                    walk_load(walk, i) <= planned->member[i].capacity);
    for (uint32_t i = 0; i < planned->in.partitions; i++) {
        const struct plan_chain *chain = &planned->chain[i];
        if (chain->length > 0 && walk_usable(walk, chain) < planned->in.replicas &&
            walk_has_outsider(walk, chain))
            fail_msg("seed %lu: partition %u stays short", (unsigned long)walk->seed, i);
    }
}

/* The target is as full as can be and no fuller, in chains within one of even. */
static void walk_check_target(const struct walk *walk)
{
    const struct planned *planned = &walk->planned;
    const uint32_t wanted = planned->in.partitions * planned->report.replicas;
    uint32_t capacity = 0, placed = 0;
    for (uint16_t member = 0; member < planned->in.members; member++) {
        uint32_t load = 0;
        for (uint32_t i = 0; i < planned->in.partitions; i++)
            load += planned_has(&planned->target[i], member);
        assert_in_range(load, 0, planned->member[member].capacity);
        placed += load;
        if (planned->member[member].state == PLAN_USABLE)
            capacity += planned->member[member].capacity;
    }
    assert_int_equal(placed, capacity < wanted ? capacity : wanted);
    TORC_ASSERT(planned->in.partitions > 0);
    const uint32_t shortest = placed / planned->in.partitions;
    for (uint32_t i = 0; i < planned->in.partitions; i++)
        assert_in_range(planned->target[i].length, shortest, shortest + 1);
}

/*
 * Members that have too little room for all: none ever holds more than it has room for, and no
 * healthy replica makes room for another.
 */
static void little_room_is_used_and_never_exceeded(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= WALKS; seed++) {
        struct walk walk;
        walk_init(&walk, seed, seed % 50 == 0 ? 256 : 24);
        struct planned *planned = &walk.planned;
        uint32_t racks = 1 + prng_below(&walk.prng, 4);
        for (uint16_t i = 0; i < planned->in.members; i++) {
            planned->member[i].capacity = 1 + prng_below(&walk.prng, planned->in.partitions);
            planned->member[i].repair_capacity = planned->member[i].capacity;
            planned->member[i].rack = (uint16_t)prng_below(&walk.prng, racks);
        }
        planned_reach(planned);
        for (int event = 0; event < 4; event++) {
            walk_event(&walk);
            walk_revive(&walk);
            walk_check_target(&walk);
            walk_settle(&walk);
            walk_check_target(&walk);
            walk_check_capacity(&walk);
        }
        walk_free(&walk);
    }
}

/* Its disk has them, so any other choice would cost a copy. */
static void a_member_that_returns_gets_its_former_replicas(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= WALKS; seed++) {
        struct walk walk;
        walk_init(&walk, seed, 64);
        struct planned *planned = &walk.planned;
        const uint32_t racks = 1 + prng_below(&walk.prng, 4);
        const uint16_t back = (uint16_t)prng_below(&walk.prng, planned->in.members);
        for (uint16_t i = 0; i < planned->in.members; i++)
            planned->member[i].rack = (uint16_t)(i % racks);
        planned_reach(planned);
        const uint32_t held = walk_load(&walk, back);
        for (uint32_t i = 0; i < planned->in.partitions; i++)
            if (planned_has(&planned->chain[i], back))
                planned_remove(&planned->chain[i], back);
        planned_target(planned);
        uint32_t gets = 0;
        for (uint32_t i = 0; i < planned->in.partitions; i++)
            gets += planned_has(&planned->target[i], back);
        /* With one replica less, it may be at the level of the others. */
        if (held > 1 && (gets != held || planned->report.joins != held))
            fail_msg("seed %lu, %u racks: it gets %u of %u, in %u joins", (unsigned long)seed,
                racks, gets, held, planned->report.joins);
        walk_free(&walk);
    }
}

TEST_GROUP(ring_plan_walk)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(however_members_come_and_go_balance_is_reached_and_no_step_harms),
        cmocka_unit_test(chains_end_in_as_many_racks_as_there_are),
        cmocka_unit_test(little_room_is_used_and_never_exceeded),
        cmocka_unit_test(a_member_that_returns_gets_its_former_replicas),
    };
    return GROUP_RUN(tests);
}
