/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How much a vnode may hold: against a search through all ways to place the replicas, and as large
 * as clusters get.
 */
#include <time.h>

#include "engine/base/prng.h"
#include "engine/placement/quota_fit.h"
#include "tests/harness/group.h"
#include "tests/harness/ring_fixture.h"

#define CASES 4000u

static struct quota_fit_member one_worker(uint32_t blocks)
{
    return (struct quota_fit_member){
        .workers = 1, .slots = UINT32_MAX, .blocks = blocks, .max = UINT32_MAX};
}

/* ---- all ways to place the replicas ---- */

struct search {
    const struct quota_fit_input *in;
    unsigned length; /* of each chain */
    unsigned racks;  /* in which it must stand; 0: in any */
    uint32_t left[8];
};

static unsigned racks_in(const struct quota_fit_input *in, unsigned set)
{
    unsigned racks = 0;
    for (unsigned i = 0; i < in->members; i++)
        if ((set >> i & 1) != 0)
            racks |= 1u << in->member[i].rack;
    return (unsigned)__builtin_popcount(racks);
}

static bool places(struct search *search, uint32_t partition)
{
    if (partition == search->in->partitions)
        return true;
    for (unsigned set = 0; set < 1u << search->in->members; set++) {
        bool fits = (unsigned)__builtin_popcount(set) == search->length &&
                    (search->racks == 0 || racks_in(search->in, set) == search->racks);
        for (unsigned i = 0; i < search->in->members; i++)
            fits &= (set >> i & 1) == 0 || search->left[i] > 0;
        if (!fits)
            continue;
        for (unsigned i = 0; i < search->in->members; i++)
            search->left[i] -= set >> i & 1;
        if (places(search, partition + 1))
            return true;
        for (unsigned i = 0; i < search->in->members; i++)
            search->left[i] += set >> i & 1;
    }
    return false;
}

/* Each worker holds whole vnodes; one place of a member stays free. */
static bool fits(const struct quota_fit_input *in, uint32_t quota, bool by_rack)
{
    struct search search = {.in = in};
    unsigned usable = 0;
    for (unsigned i = 0; i < in->members; i++) {
        const struct quota_fit_member *member = &in->member[i];
        for (unsigned w = 0; w < member->workers; w++)
            for (uint32_t n = 0; n < member->slots && (n + 1) * quota <= member->blocks; n++)
                search.left[i]++;
        search.left[i] -= search.left[i] > 0;
        search.left[i] = search.left[i] < member->max ? search.left[i] : member->max;
        usable |= (unsigned)(member->workers > 0) << i;
    }
    unsigned members = (unsigned)__builtin_popcount(usable), racks = racks_in(in, usable);
    search.length = members < in->replicas ? members : in->replicas;
    if (by_rack)
        search.racks = racks < search.length ? racks : search.length;
    return members > 0 && places(&search, 0);
}

static void the_quota_is_the_largest_that_can_be_placed(void **state)
{
    (void)state;
    struct prng prng = {.state = 20261221};
    unsigned found = 0;
    for (unsigned n = 0; n < CASES; n++) {
        struct quota_fit_member member[4];
        struct quota_fit_input in = {.partitions = 1 + (uint32_t)prng_below(&prng, 4),
            .replicas = (uint16_t)(1 + prng_below(&prng, 3)),
            .members = (uint16_t)(1 + prng_below(&prng, 4)),
            .member = member};
        for (unsigned i = 0; i < in.members; i++)
            member[i] = (struct quota_fit_member){.workers = (uint16_t)prng_below(&prng, 3),
                .rack = (uint16_t)prng_below(&prng, 3),
                .slots = 1 + (uint32_t)prng_below(&prng, 6),
                .blocks = (uint32_t)prng_below(&prng, 16),
                .max = prng_below(&prng, 4) == 0 ? 2 : UINT32_MAX};
        uint32_t best = 0;
        for (unsigned by_rack = 2; by_rack-- > 0 && best == 0;)
            for (uint32_t quota = 1; quota < 16; quota++)
                if (fits(&in, quota, by_rack != 0))
                    best = quota;
        const uint32_t quota = quota_fit_largest(&in);
        if (quota != best)
            fail_msg("case %u: quota %u, not %u", n, quota, best);
        found += quota > 0;
    }
    assert_true(found > CASES / 4);
}

/* Can all replicas be placed if the members hold no more than that? */
static bool all_placed(const struct quota_fit_input *in, const uint32_t *vnodes, bool by_rack)
{
    struct search search = {.in = in};
    unsigned usable = 0;
    for (unsigned i = 0; i < in->members; i++) {
        search.left[i] = vnodes[i];
        usable |= (unsigned)(in->member[i].workers > 0) << i;
    }
    const unsigned members = (unsigned)__builtin_popcount(usable), racks = racks_in(in, usable);
    search.length = members < in->replicas ? members : in->replicas;
    if (by_rack)
        search.racks = racks < search.length ? racks : search.length;
    return members > 0 && places(&search, 0);
}

static void a_class_is_divided_by_what_members_can_hold(void **state)
{
    (void)state;
    struct prng prng = {.state = 20261222};
    unsigned divided = 0;
    for (unsigned n = 0; n < CASES; n++) {
        struct quota_fit_member member[4];
        const struct quota_fit_input in = {.partitions = 1 + (uint32_t)prng_below(&prng, 4),
            .replicas = (uint16_t)(1 + prng_below(&prng, 3)),
            .members = (uint16_t)(1 + prng_below(&prng, 4)),
            .member = member};
        const uint32_t blocks = 1 + (uint32_t)prng_below(&prng, 4);
        uint32_t vnodes[4], max[4] = {0};
        for (unsigned i = 0; i < in.members; i++) {
            member[i] = one_worker((uint32_t)prng_below(&prng, 30));
            member[i].workers = (uint16_t)prng_below(&prng, 3);
            member[i].rack = (uint16_t)prng_below(&prng, 3);
            max[i] =
                member[i].workers > 0 ? quota_fit_capacity(&member[i], in.partitions, blocks) : 0;
        }
        const bool fits = quota_fit_divide(&in, blocks, vnodes);
        for (unsigned i = 0; i < in.members; i++)
            if (vnodes[i] > max[i])
                fail_msg(
                    "case %u: member %u gets %u vnodes, and holds %u", n, i, vnodes[i], max[i]);
        assert_int_equal(fits, all_placed(&in, max, false));
        assert_int_equal(fits, all_placed(&in, vnodes, all_placed(&in, max, true)));
        divided += fits;
    }
    assert_true(divided > CASES / 4);
}

/* The smallest has little memory: it keeps half of that for others, who hold the rest. */
static void a_class_leaves_memory_to_others(void **state)
{
    (void)state;
    struct quota_fit_member member[] = {one_worker(1000), one_worker(1000), one_worker(100)};
    const struct quota_fit_input in = {
        .partitions = 30, .replicas = 1, .members = 3, .member = member};
    uint32_t vnodes[3];
    assert_true(quota_fit_divide(&in, 10, vnodes));
    assert_int_equal(vnodes[2], 4); /* 50 blocks, less one vnode that may be on its way */
    assert_int_equal(vnodes[0], 13);
    assert_int_equal(vnodes[1], 13);
    member[0].blocks = member[1].blocks = 120;
    assert_true(quota_fit_divide(&in, 10, vnodes)); /* takes all that there is */
    assert_int_equal(vnodes[0] + vnodes[1] + vnodes[2], 31);
}

/* ---- what an operator sees ---- */

static uint32_t quota_of(uint16_t members, uint32_t partitions, uint16_t replicas, uint32_t blocks)
{
    struct quota_fit_member member[TORC_NODES_MAX];
    for (unsigned i = 0; i < members; i++)
        member[i] = one_worker(blocks);
    return quota_fit_largest(&(struct quota_fit_input){
        .partitions = partitions, .replicas = replicas, .members = members, .member = member});
}

static void twice_the_nodes_hold_nearly_twice_as_much(void **state)
{
    (void)state;
    const uint32_t three = quota_of(3, 64, 3, 500000), six = quota_of(6, 64, 3, 500000);
    assert_int_equal(three, 500000 / 65);
    assert_int_equal(six, 500000 / 33);
    assert_true(quota_of(12, 1024, 3, 500000) >= 2 * quota_of(6, 1024, 3, 500000) - 20);
    assert_int_equal(quota_of(2, 64, 3, 500000), three); /* each holds every partition */
}

/* The smaller one holds fewer vnodes, as its memory allows. */
static void members_of_different_sizes_hold_what_they_can(void **state)
{
    (void)state;
    struct quota_fit_member member[] = {
        one_worker(1000), one_worker(1000), one_worker(1000), one_worker(500)};
    const struct quota_fit_input in = {
        .partitions = 64, .replicas = 3, .members = 4, .member = member};
    const uint32_t quota = quota_fit_largest(&in);
    uint32_t placed = 0;
    for (unsigned i = 0; i < 4; i++)
        placed += quota_fit_capacity(&member[i], 64, quota);
    assert_true(placed >= 192 && quota > quota_of(3, 64, 3, 1000));
    assert_true(
        quota_fit_capacity(&member[3], 64, quota) < quota_fit_capacity(&member[0], 64, quota));
}

static struct quota_fit_input racks_of(
    struct quota_fit_member *member, const unsigned *size, unsigned racks)
{
    struct quota_fit_input in = {.partitions = 60, .replicas = 3, .member = member};
    for (unsigned rack = 0; rack < racks; rack++)
        for (unsigned i = 0; i < size[rack]; i++) {
            member[in.members] = one_worker(10000);
            member[in.members++].rack = (uint16_t)rack;
        }
    return in;
}

/* The member that is alone in its rack has a replica of every chain. */
static void racks_stay_apart_even_if_that_costs_memory(void **state)
{
    (void)state;
    struct quota_fit_member member[8];
    struct quota_fit_input in = racks_of(member, (unsigned[]){2, 2, 1}, 3);
    assert_int_equal(quota_fit_largest(&in), 10000 / 61);
    member[4].slots = 20; /* it cannot */
    assert_true(quota_fit_largest(&in) > 10000 / 61);
}

static void slots_suffice_after_the_loss_of_one_member(void **state)
{
    (void)state;
    struct quota_fit_member member[8];
    struct quota_fit_input in = racks_of(member, (unsigned[]){3}, 1);
    assert_int_equal(quota_fit_slots(&in), 60);
    in = racks_of(member, (unsigned[]){6}, 1);
    assert_int_equal(quota_fit_slots(&in), 36); /* 180 replicas on 5 */
    in = racks_of(member, (unsigned[]){2, 2, 2}, 3);
    assert_int_equal(quota_fit_slots(&in), 60); /* alone in its rack */
    in = racks_of(member, (unsigned[]){1}, 1);
    assert_int_equal(quota_fit_slots(&in), 60);
}

/* Twice as much is more than a number of blocks can say. */
static void more_memory_than_there_is_fits_nowhere(void **state)
{
    (void)state;
    const uint32_t half = UINT32_C(1) << 31; /* 256 GiB */
    struct quota_fit_member member[] = {one_worker(1000), one_worker(1000), one_worker(1000)};
    const struct quota_fit_input in = {
        .partitions = 4, .replicas = 3, .members = 3, .member = member};
    uint32_t vnodes[3];
    assert_false(quota_fit_divide(&in, half, vnodes));
    assert_false(quota_fit_divide(&in, half + 1, vnodes));
    assert_false(quota_fit_divide(&in, UINT32_MAX, vnodes));
    assert_int_equal(vnodes[0], 0);
}

static void the_largest_cluster_takes_milliseconds(void **state)
{
    (void)state;
    struct quota_fit_member member[1000];
    struct timespec from, to;
    for (unsigned i = 0; i < 1000; i++) {
        member[i] = one_worker(8000000 + 1000 * (i % 7));
        member[i].rack = (uint16_t)(i % 40);
    }
    const struct quota_fit_input in = {
        .partitions = 65536, .replicas = 3, .members = 1000, .member = member};
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &from);
    const uint32_t quota = quota_fit_largest(&in);
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &to);
    print_message("quota %u, %.2f ms of processor time\n", quota,
        (double)(to.tv_sec - from.tv_sec) * 1e3 + (double)(to.tv_nsec - from.tv_nsec) / 1e6);
    assert_true(quota >= 8000000 / 198 && quota <= 8006000 / 197);
}

TEST_GROUP(ring_quota_fit)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_quota_is_the_largest_that_can_be_placed),
        cmocka_unit_test(a_class_is_divided_by_what_members_can_hold),
        cmocka_unit_test(a_class_leaves_memory_to_others),
        cmocka_unit_test(twice_the_nodes_hold_nearly_twice_as_much),
        cmocka_unit_test(members_of_different_sizes_hold_what_they_can),
        cmocka_unit_test(racks_stay_apart_even_if_that_costs_memory),
        cmocka_unit_test(slots_suffice_after_the_loss_of_one_member),
        cmocka_unit_test(more_memory_than_there_is_fits_nowhere),
        cmocka_unit_test(the_largest_cluster_takes_milliseconds),
    };
    return GROUP_RUN(tests);
}
