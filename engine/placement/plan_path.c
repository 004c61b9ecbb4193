/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Exchanges through several rows. They are needed if the members below their quota are in all rows
 * that have a free position or a member above its quota. Then such a member replaces another one
 * in some row, that one replaces a third in another row, and so on, up to a free position or a
 * member above its quota. The search finds the cheapest path. A replacement costs one move, unless
 * the taker was in that chain, or the giver was not.
 */
#include <string.h>

#include "engine/placement/plan_inside.h"

#define PATH_ROWS_MAX 2000000u /* rows that plan_path_back looks at: about 20 ms */

enum path_result { PATH_UNFINISHED, PATH_FOUND, PATH_NONE };

/* True if a path may end by taking a replica from this member. */
static bool path_ends(const struct path *path, uint16_t giver)
{
    const struct plan_tally *tally = &path->work->tally[giver];
    if (path->ends == PATH_BACK)
        return giver == path->back || plan_quota_may_shift(path->work, giver, path->back);
    return path->ends == PATH_ANY && tally->count > tally->quota;
}

/* Lets `taker` replace each member of the row to which this is a shorter way. */
static void path_row(struct path *path, uint32_t partition, uint16_t taker)
{
    struct plan_work *work = path->work;
    const struct plan_row *row = &work->row[partition];
    bool returns = plan_chain_position(&work->in->chain[partition], taker) >= 0;
    for (int position = 0; position < row->length; position++) {
        uint16_t giver = row->member[position];
        uint32_t cost = path->cost + !(returns || position >= row->settled);
        if (path->ends == PATH_BACK && cost > 0)
            continue;
        if (work->level[giver] <= cost || !plan_row_admits(work, row, position, taker))
            continue;
        work->level[giver] = cost;
        work->from[giver] = taker;
        work->via[giver] = partition;
        if (cost == path->cost)
            path->near[path->near_count++] = giver;
        else
            path->far[path->far_count++] = giver;
        if (path_ends(path, giver) &&
            (path->end == RING_NO_MEMBER || cost < work->level[path->end]))
            path->end = giver;
    }
}

/* All rows that `taker` is not in. */
static enum path_result path_member(struct path *path, uint16_t taker)
{
    struct plan_work *work = path->work;
    while (path->next_row < work->partitions) {
        if (!plan_afford(&work->budget, 2))
            return PATH_UNFINISHED;
        const uint32_t partition = path->next_row++;
        const struct plan_row *row = &work->row[partition];
        path->rows++;
        if (plan_row_position(row, taker) >= 0)
            continue;
        /* A position that is still free for PATH_BACK stays free: no member has capacity for it. */
        if (path->ends != PATH_BACK && row->length < work->replicas &&
            plan_row_admits(work, row, -1, taker)) {
            path->end = taker;
            path->free = partition;
            return PATH_FOUND;
        }
        path_row(path, partition, taker);
        if (path->end != RING_NO_MEMBER && work->level[path->end] <= 1)
            return PATH_FOUND;
    }
    path->next_row = 0;
    return path->end != RING_NO_MEMBER && work->level[path->end] <= path->cost ? PATH_FOUND
                                                                               : PATH_NONE;
}

static void path_begin(struct path *path)
{
    struct plan_work *work = path->work;
    memset(work->level, 0xff, sizeof *work->level * work->members);
    path->near = work->queue;
    path->far = work->queue + 2u * work->members;
    path->near_count = 0;
    path->far_count = 0;
    path->cost = path->next_taker = path->next_row = 0;
    path->is_searching = true;
    work->budget -= 1 + work->members / 8;
    path->end = RING_NO_MEMBER;
    path->free = work->partitions;
    for (uint16_t i = 0; i < work->needy_count; i++) {
        const uint16_t member = work->needy[i];
        work->level[member] = 0;
        work->from[member] = RING_NO_MEMBER;
        path->near[path->near_count++] = member;
    }
}

static enum path_result path_search(struct path *path)
{
    struct plan_work *work = path->work;
    while (path->near_count > 0) {
        for (; path->next_taker < path->near_count; path->next_taker++) {
            const uint16_t member = path->near[path->next_taker];
            const enum path_result result =
                work->level[member] == path->cost ? path_member(path, member) : PATH_NONE;
            if (result != PATH_NONE)
                return result;
        }
        if (path->end != RING_NO_MEMBER && work->level[path->end] <= path->cost + 1)
            return PATH_FOUND;
        uint16_t *near = path->near;
        path->near = path->far;
        path->near_count = path->far_count;
        path->far = near;
        path->far_count = path->next_taker = 0;
        path->cost++;
    }
    return path->end != RING_NO_MEMBER ? PATH_FOUND : PATH_NONE;
}

/* From the end back to the needy one. */
static void path_apply(const struct path *path)
{
    struct plan_work *work = path->work;
    uint16_t member = path->end;
    if (path->free < work->partitions)
        plan_row_add(work, path->free, member);
    while (work->from[member] != RING_NO_MEMBER) {
        uint32_t partition = work->via[member];
        plan_row_remove(work, partition, plan_row_position(&work->row[partition], member));
        member = work->from[member];
        plan_row_add(work, partition, member);
    }
}

/* Finds and applies one more path. Returns true if there is none. */
static bool path_all(struct plan_work *work, enum path_end ends)
{
    struct path *path = &work->path;
    if (!path->is_searching) {
        *path = (struct path){.work = work, .ends = ends};
        plan_needy(work);
        path_begin(path);
    }
    const enum path_result result = path_search(path);
    path->is_searching = result == PATH_UNFINISHED;
    if (result == PATH_FOUND)
        path_apply(path);
    return result == PATH_NONE;
}

/* Gives free positions to members that were in the chain and are below their quota. */
static void path_return(struct plan_work *work, uint32_t partition)
{
    const struct plan_chain *chain = &work->in->chain[partition];
    const struct plan_row *row = &work->row[partition];
    for (int i = 0; i < chain->length && row->length < work->replicas; i++) {
        uint16_t member = chain->member[i];
        if (work->tally[member].count < work->tally[member].quota &&
            plan_row_admits(work, row, -1, member))
            plan_row_add(work, partition, member);
    }
}

bool plan_path(struct plan_work *work)
{
    return path_all(work, PATH_ANY);
}

bool plan_path_across_racks(struct plan_work *work)
{
    if (work->needy_count == 0 || work->goal <= 1)
        return true;
    work->by_rack = false;
    if (work->at.pass > 0)
        return path_all(work, PATH_FREE);
    (void)plan_pass(work, 1, path_return);
    return false;
}

/* ---- back ---- */

/*
 * Lets `back`, which was in the chain, replace the joining member at `position`. Then `back` has a
 * replica too many, and the other member one too few. Unless their quotas can follow, a search
 * begins for a path that evens this out without another move.
 */
static enum path_result undo_begin(
    struct path *path, uint32_t partition, int position, uint16_t back)
{
    struct plan_work *work = path->work;
    if (!work->tally[back].usable || !plan_row_admits(work, &work->row[partition], position, back))
        return PATH_NONE;
    path->out = work->row[partition].member[position];
    path->back = back;
    plan_row_remove(work, partition, position);
    plan_row_add(work, partition, back);
    if (plan_quota_may_shift(work, path->out, back)) {
        plan_quota_shift(work, path->out, back);
        return PATH_FOUND;
    }
    work->needy_count = 1;
    work->needy[0] = path->out;
    path_begin(path);
    return PATH_UNFINISHED;
}

/* Continues that search. If it finds no path, the row gets its joining member back. */
static enum path_result undo_continue(struct path *path, uint32_t partition)
{
    struct plan_work *work = path->work;
    const enum path_result result = path_search(path);
    path->is_searching = result == PATH_UNFINISHED;
    if (result == PATH_NONE) {
        plan_row_remove(work, partition, plan_row_position(&work->row[partition], path->back));
        plan_row_add(work, partition, path->out);
    } else if (result == PATH_FOUND) {
        if (path->free == work->partitions && path->end != path->back)
            plan_quota_shift(work, path->end, path->back);
        path_apply(path);
    }
    return result;
}

/* In each row, tries each member of the chain in place of each that joins it. */
bool plan_path_back(struct plan_work *work)
{
    struct path *path = &work->path;
    struct plan_cursor *at = &work->at;
    if (path->ends != PATH_BACK)
        *path = (struct path){.work = work, .ends = PATH_BACK, .moved = plan_rows_moved(work)};
    if (!path->is_searching && at->attempt == 0 &&
        (at->row == work->partitions || path->moved <= work->moves_min ||
            path->rows >= PATH_ROWS_MAX))
        return true;
    const struct plan_chain *chain = &work->in->chain[at->row];
    const struct plan_row *row = &work->row[at->row];
    const unsigned joining = row->length - row->settled;
    if (!path->is_searching && (joining == 0 || at->attempt == joining * chain->length)) {
        *at = (struct plan_cursor){.row = at->row + 1};
        return false;
    }
    const enum path_result result =
        path->is_searching ? undo_continue(path, at->row)
                           : undo_begin(path, at->row, (int)(row->settled + at->attempt % joining),
                                 chain->member[at->attempt / joining]);
    path->moved -= result == PATH_FOUND;
    at->attempt = result == PATH_FOUND ? 0 : at->attempt + (result == PATH_NONE);
    return false;
}
