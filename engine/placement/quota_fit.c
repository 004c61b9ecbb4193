/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/placement/quota_fit.h"

#include "engine/base/assert.h"

/* Usable members by rack: racks are numbered from 0 in the order of their first members. */
struct fit_racks {
    uint16_t usable; /* members */
    uint16_t count;
    uint16_t of[TORC_NODES_MAX];    /* the rack of each usable member */
    uint16_t size[TORC_NODES_MAX];  /* its members */
    uint64_t holds[TORC_NODES_MAX]; /* vnodes that they can hold together */
};

uint32_t quota_fit_capacity(
    const struct quota_fit_member *member, uint32_t partitions, uint32_t quota)
{
    TORC_ASSERT(quota > 0);
    const uint32_t by_memory = member->blocks / quota;
    const uint64_t each = by_memory < member->slots ? by_memory : member->slots;
    const uint64_t all = each * member->workers;
    const uint64_t spare = 1;
    uint64_t capacity = all > spare ? all - spare : 0;
    capacity = capacity < member->max ? capacity : member->max;
    return (uint32_t)(capacity < partitions ? capacity : partitions);
}

enum fit_heed { FIT_RACKS_COUNT, FIT_RACKS_IGNORED };

static void fit_find_racks(
    const struct quota_fit_input *in, enum fit_heed heed, struct fit_racks *racks)
{
    uint16_t name[TORC_NODES_MAX];
    racks->usable = racks->count = 0;
    for (uint16_t i = 0; i < in->members; i++) {
        const uint16_t named = heed == FIT_RACKS_COUNT ? in->member[i].rack : 0;
        uint16_t rack = 0;
        if (in->member[i].workers == 0)
            continue;
        while (rack < racks->count && name[rack] != named)
            rack++;
        if (rack == racks->count) {
            name[rack] = named;
            racks->size[rack] = 0;
            racks->count++;
        }
        racks->of[i] = rack;
        racks->size[rack]++;
        racks->usable++;
    }
}

/*
 * True if all replicas fit where `holds` says what each rack can hold. With at least N racks no two
 * replicas of a chain share one; with fewer, each rack has a replica of every chain. Sums decide: a
 * member that holds at most Q replicas can always hold those of different partitions.
 */
static bool fit_suffices(const struct quota_fit_input *in, const struct fit_racks *racks)
{
    const uint64_t partitions = in->partitions;
    const uint16_t replicas = in->replicas < racks->usable ? in->replicas : racks->usable;
    uint16_t count = 0;
    uint64_t sum = 0;
    for (uint16_t rack = 0; rack < racks->count; rack++)
        count += racks->size[rack] > 0;
    const bool every = replicas >= count;
    const uint64_t rack_max = partitions * (every ? replicas - count + 1u : 1u);
    for (uint16_t rack = 0; rack < racks->count; rack++) {
        if (every && racks->size[rack] > 0 && racks->holds[rack] < partitions)
            return false;
        sum += racks->holds[rack] < rack_max ? racks->holds[rack] : rack_max;
    }
    return sum >= partitions * replicas;
}

/* True if all replicas fit with `blocks` each, and no member holds more than `share` of them. */
static bool all_replicas_fit(
    const struct quota_fit_input *in, struct fit_racks *racks, uint32_t blocks, uint32_t share)
{
    for (uint16_t rack = 0; rack < racks->count; rack++)
        racks->holds[rack] = 0;
    for (uint16_t i = 0; i < in->members; i++)
        if (in->member[i].workers > 0)
            racks->holds[racks->of[i]] += quota_fit_capacity(&in->member[i], share, blocks);
    return fit_suffices(in, racks);
}

static uint32_t fit_search(const struct quota_fit_input *in, enum fit_heed heed)
{
    struct fit_racks racks;
    uint64_t fits = 0, too_large = 1; /* more blocks than any worker has */
    fit_find_racks(in, heed, &racks);
    if (racks.usable == 0)
        return 0;
    for (uint16_t i = 0; i < in->members; i++)
        if (in->member[i].blocks >= too_large)
            too_large = (uint64_t)in->member[i].blocks + 1;
    while (too_large - fits > 1) {
        const uint64_t quota = fits + (too_large - fits) / 2;
        if (all_replicas_fit(in, &racks, (uint32_t)quota, in->partitions))
            fits = quota;
        else
            too_large = quota;
    }
    return (uint32_t)fits;
}

uint32_t quota_fit_largest(const struct quota_fit_input *in)
{
    const uint32_t quota = fit_search(in, FIT_RACKS_COUNT);
    return quota > 0 ? quota : fit_search(in, FIT_RACKS_IGNORED);
}

/* Returns the smallest share that fits if a vnode has `blocks`; 0 if none does. */
static uint32_t fit_min_share(const struct quota_fit_input *in, enum fit_heed heed, uint32_t blocks)
{
    struct fit_racks racks;
    fit_find_racks(in, heed, &racks);
    if (racks.usable == 0 || !all_replicas_fit(in, &racks, blocks, in->partitions))
        return 0;
    uint32_t too_few = 0, enough = in->partitions;
    while (enough - too_few > 1) {
        const uint32_t share = too_few + (enough - too_few) / 2;
        if (all_replicas_fit(in, &racks, blocks, share))
            enough = share;
        else
            too_few = share;
    }
    return enough;
}

bool quota_fit_divide(const struct quota_fit_input *in, uint32_t blocks, uint32_t *vnodes)
{
    const uint32_t twice = blocks <= UINT32_MAX / 2 ? 2 * blocks : UINT32_MAX;
    const struct {
        enum fit_heed heed;
        uint32_t blocks;
    } attempt[] = {{FIT_RACKS_COUNT, twice}, {FIT_RACKS_COUNT, blocks}, {FIT_RACKS_IGNORED, twice},
        {FIT_RACKS_IGNORED, blocks}};
    uint32_t share = 0, each = blocks;
    for (unsigned i = 0; i < sizeof attempt / sizeof *attempt && share == 0; i++) {
        each = attempt[i].blocks;
        share = fit_min_share(in, attempt[i].heed, each);
    }
    for (uint16_t i = 0; i < in->members; i++) {
        vnodes[i] = quota_fit_capacity(&in->member[i], share > 0 ? share : in->partitions, each);
    }
    return share > 0;
}

void quota_fit_take_off(
    struct quota_fit_member *member, uint32_t share, uint32_t partitions, uint32_t blocks)
{
    if (share == 0)
        return;
    TORC_ASSERT(member->workers > 0);
    const uint32_t one_more = share / member->workers + 1;
    const uint32_t vnodes = one_more < partitions ? one_more : partitions;
    const uint64_t all = (uint64_t)vnodes * blocks;
    member->slots = member->slots > vnodes ? member->slots - vnodes : 0;
    member->blocks = member->blocks > all ? member->blocks - (uint32_t)all : 0;
}

/* Returns how many vnodes each member must be able to hold, if all can hold equally many. */
static uint32_t fit_min_equal_share(const struct quota_fit_input *in, struct fit_racks *racks)
{
    uint32_t too_few = 0, enough = in->partitions;
    while (enough - too_few > 1) {
        const uint32_t share = too_few + (enough - too_few) / 2;
        for (uint16_t rack = 0; rack < racks->count; rack++)
            racks->holds[rack] = (uint64_t)share * racks->size[rack];
        if (fit_suffices(in, racks))
            enough = share;
        else
            too_few = share;
    }
    return enough;
}

uint32_t quota_fit_slots(const struct quota_fit_input *in)
{
    struct fit_racks racks;
    fit_find_racks(in, FIT_RACKS_COUNT, &racks);
    uint32_t share = fit_min_equal_share(in, &racks);
    for (uint16_t rack = 0; rack < racks.count && racks.usable > 1; rack++) {
        racks.size[rack]--;
        racks.usable--;
        const uint32_t without = fit_min_equal_share(in, &racks);
        share = without > share ? without : share;
        racks.size[rack]++;
        racks.usable++;
    }
    return share;
}
