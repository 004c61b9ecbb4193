/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster for tests of plans: members that come and go, chains that take steps.
 */
#ifndef PLACEMENT_RING_PLAN_FIXTURE_H
#define PLACEMENT_RING_PLAN_FIXTURE_H

#include "engine/placement/plan.h"
#include "tests/harness/ring_fixture.h"

struct planned {
    struct plan_input in;
    struct plan_member *member;
    struct plan_chain *chain;
    struct plan_chain *target;
    struct plan_report report;
    void *scratch;
};

static inline void planned_free(struct planned *planned)
{
    free(planned->member);
    free(planned->chain);
    free(planned->target);
    free(planned->scratch);
}

/* Members 0..members-1 usable, in one rack, of any capacity; chains empty. */
static inline void planned_init(
    struct planned *planned, uint32_t partitions, uint16_t members, uint8_t replicas)
{
    memset(planned, 0, sizeof *planned);
    size_t bytes = plan_scratch_bytes(partitions, members);
    planned->member = calloc(members, sizeof *planned->member);
    planned->chain = calloc(partitions, sizeof *planned->chain);
    planned->target = calloc(partitions, sizeof *planned->target);
    planned->scratch = fixture_memory(bytes);
    assert_non_null(planned->member);
    assert_non_null(planned->chain);
    assert_non_null(planned->target);
    memset(planned->scratch, 0xa5, bytes);
    for (uint16_t i = 0; i < members; i++)
        planned->member[i] = (struct plan_member){.state = PLAN_USABLE, .capacity = UINT32_MAX};
    for (uint32_t i = 0; i < partitions; i++)
        planned->chain[i].joiner = RING_NO_MEMBER;
    planned->in = (struct plan_input){.partitions = partitions,
        .members = members,
        .replicas = replicas,
        .claim = TORC_CLAIM_SPREAD,
        .member = planned->member,
        .chain = planned->chain};
}

static inline void planned_target(struct planned *planned)
{
    plan_target(&planned->in, planned->scratch, planned->target, &planned->report);
}

/* The target at once, as if all steps had been taken. */
static inline void planned_reach(struct planned *planned)
{
    planned_target(planned);
    memcpy(planned->chain, planned->target, sizeof *planned->chain * planned->in.partitions);
}

static inline bool planned_has(const struct plan_chain *chain, uint16_t member)
{
    for (int i = 0; i < chain->length; i++) {
        if (chain->member[i] == member)
            return true;
    }
    return false;
}

static inline void planned_remove(struct plan_chain *chain, uint16_t member)
{
    uint8_t length = 0;
    for (int i = 0; i < chain->length; i++) {
        if (chain->member[i] != member)
            chain->member[length++] = chain->member[i];
    }
    chain->length = length;
    if (chain->joiner == member)
        chain->joiner = RING_NO_MEMBER;
}

/* The member is gone, out of every chain. Returns how many replicas it had. */
static inline uint32_t planned_kill(struct planned *planned, uint16_t member)
{
    uint32_t lost = 0;
    planned->member[member].state = PLAN_GONE;
    for (uint32_t i = 0; i < planned->in.partitions; i++) {
        lost += planned_has(&planned->chain[i], member);
        planned_remove(&planned->chain[i], member);
    }
    return lost;
}

struct planned_count {
    uint32_t replicas[TORC_NODES_MAX];
    uint32_t heads[TORC_NODES_MAX];
    uint32_t tails[TORC_NODES_MAX];
};

static inline void planned_count(
    const struct planned *planned, const struct plan_chain *chains, struct planned_count *count)
{
    memset(count, 0, sizeof *count);
    for (uint32_t i = 0; i < planned->in.partitions; i++) {
        const struct plan_chain *chain = &chains[i];
        for (int place = 0; place < chain->length; place++)
            count->replicas[chain->member[place]]++;
        if (chain->length > 0) {
            count->heads[chain->member[0]]++;
            count->tails[chain->member[chain->length - 1]]++;
        }
    }
}

/* Each usable member has the floor or the ceiling of its part of `sum`, the others nothing. */
static inline void planned_even(
    const struct planned *planned, const uint32_t *count, uint32_t sum, const char *what)
{
    uint32_t usable = 0;
    for (uint16_t i = 0; i < planned->in.members; i++)
        usable += planned->member[i].state == PLAN_USABLE;
    for (uint16_t i = 0; i < planned->in.members; i++) {
        bool wants = planned->member[i].state == PLAN_USABLE;
        uint32_t low = wants ? sum / usable : 0;
        uint32_t high = wants ? (sum + usable - 1) / usable : 0;
        if (count[i] < low || count[i] > high)
            fail_msg("%s of member %u: %u, not %u to %u", what, i, count[i], low, high);
    }
}

/* Chains whole, of distinct usable members; replicas, heads and tails within one of even. */
static inline void planned_check(const struct planned *planned, const struct plan_chain *chains)
{
    struct planned_count count;
    uint32_t partitions = planned->in.partitions;
    uint32_t usable = 0;
    for (uint16_t i = 0; i < planned->in.members; i++)
        usable += planned->member[i].state == PLAN_USABLE;
    uint32_t length = usable < planned->in.replicas ? usable : planned->in.replicas;
    for (uint32_t i = 0; i < partitions; i++) {
        const struct plan_chain *chain = &chains[i];
        assert_int_equal(chain->length, length);
        assert_int_equal(chain->joiner, RING_NO_MEMBER);
        for (int place = 0; place < chain->length; place++) {
            assert_int_equal(planned->member[chain->member[place]].state, PLAN_USABLE);
            for (int other = 0; other < place; other++)
                assert_int_not_equal(chain->member[place], chain->member[other]);
        }
    }
    if (usable == 0)
        return;
    planned_count(planned, chains, &count);
    planned_even(planned, count.replicas, partitions * length, "replicas");
    planned_even(planned, count.heads, partitions, "heads");
    planned_even(planned, count.tails, partitions, "tails");
}

/*
 * The fewest replicas that can move, by a formula that looks at each member alone: all that the
 * chains should have, less what stays. A member keeps no more than its share, and the shares that
 * are one larger go to members that can fill them. `chains` no longer than they should be.
 */
static inline uint32_t planned_optimum(
    const struct planned *planned, const struct plan_chain *chains)
{
    struct planned_count count;
    uint32_t usable = 0;
    uint32_t full = 0; /* members that can fill a larger share */
    uint32_t kept = 0;
    for (uint16_t i = 0; i < planned->in.members; i++)
        usable += planned->member[i].state == PLAN_USABLE;
    if (usable == 0)
        return 0;
    uint32_t length = usable < planned->in.replicas ? usable : planned->in.replicas;
    uint32_t sum = planned->in.partitions * length;
    planned_count(planned, chains, &count);
    for (uint16_t i = 0; i < planned->in.members; i++) {
        uint32_t share = sum / usable;
        if (planned->member[i].state != PLAN_USABLE)
            continue;
        kept += count.replicas[i] < share ? count.replicas[i] : share;
        full += count.replicas[i] > share;
    }
    return sum - kept - (full < sum % usable ? full : sum % usable);
}

#endif
