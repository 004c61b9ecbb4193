/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/placement/plan_inside.h"

int plan_chain_position(const struct plan_chain *chain, uint16_t member)
{
    for (int i = 0; i < chain->length; i++) {
        if (chain->member[i] == member)
            return i;
    }
    return chain->joiner == member ? chain->length : -1;
}

int plan_settled(const struct plan_chain *chain, const struct plan_chain *target)
{
    int settled = 0;
    for (int i = 0; i < chain->length && settled < target->length; i++)
        settled += chain->member[i] == target->member[settled];
    return settled;
}

static void row_tally(struct plan_work *work, const struct plan_row *row, uint32_t by)
{
    if (row->length == 0)
        return;
    work->tally[row->member[0]].natural[PLAN_HEAD] += by;
    work->tally[row->member[row->length - 1]].natural[PLAN_TAIL] += by;
}

void plan_row_add(struct plan_work *work, uint32_t partition, uint16_t member)
{
    struct plan_row *row = &work->row[partition];
    const struct plan_chain *chain = &work->in->chain[partition];
    const int was = plan_chain_position(chain, member);
    /* A member of the chain returns to its position among the others. A new member comes last. */
    int position = was >= 0 ? row->settled : row->length;
    while (was >= 0 && position > 0 && plan_chain_position(chain, row->member[position - 1]) > was)
        position--;
    TORC_ASSERT(row->length < PLAN_LENGTH_MAX + 1u);
    row_tally(work, row, (uint32_t)-1);
    for (int i = row->length; i > position; i--)
        row->member[i] = row->member[i - 1];
    row->member[position] = member;
    row->length++;
    row->settled += was >= 0;
    row_tally(work, row, 1);
    work->tally[member].count++;
    work->budget--;
}

void plan_row_remove(struct plan_work *work, uint32_t partition, int position)
{
    struct plan_row *row = &work->row[partition];
    TORC_ASSERT(position >= 0 && position < row->length);
    row_tally(work, row, (uint32_t)-1);
    work->tally[row->member[position]].count--;
    work->budget--;
    row->length--;
    row->settled -= position < row->settled;
    for (int i = position; i < row->length; i++)
        row->member[i] = row->member[i + 1];
    row_tally(work, row, 1);
}

/* In how many racks the members stand, but for the one at `out`. */
static uint16_t row_racks(const struct plan_work *work, const struct plan_row *row, int out)
{
    uint16_t racks = 0;
    for (int i = 0; i < row->length; i++) {
        bool seen = i == out;
        for (int other = 0; other < i && !seen; other++)
            seen = other != out &&
                   work->tally[row->member[other]].rack == work->tally[row->member[i]].rack;
        racks += !seen;
    }
    return racks;
}

static bool row_in_rack(
    const struct plan_work *work, const struct plan_row *row, int out, uint16_t rack)
{
    for (int i = 0; i < row->length; i++) {
        if (i != out && work->tally[row->member[i]].rack == rack)
            return true;
    }
    return false;
}

bool plan_row_admits(
    const struct plan_work *work, const struct plan_row *row, int out, uint16_t member)
{
    if (plan_row_position(row, member) >= 0)
        return false;
    if (!work->by_rack || !row_in_rack(work, row, out, work->tally[member].rack))
        return true;
    int left = work->replicas - row->length - (out < 0); /* places it will still have */
    return row_racks(work, row, out) + left >= work->goal;
}

bool plan_chain_rack_fault(const struct plan_work *work, const struct plan_chain *chain)
{
    struct plan_row row = {.length = chain->length};
    uint16_t goal = chain->length < work->goal ? chain->length : work->goal;
    for (int i = 0; i < chain->length; i++)
        row.member[i] = chain->member[i];
    return row_racks(work, &row, -1) < goal;
}

/*
 * Returns the position of the member that is furthest above its quota, the last of several. With
 * `keep_racks`, only members count without which the row stays in as many racks; -1 if there is
 * none.
 */
static int row_victim(const struct plan_work *work, const struct plan_row *row, bool keep_racks)
{
    int victim = -1;
    int64_t past_max = 0;
    uint16_t racks = keep_racks ? row_racks(work, row, -1) : 0;
    for (int i = row->length - 1; i >= 0; i--) {
        const struct plan_tally *tally = &work->tally[row->member[i]];
        int64_t past = (int64_t)tally->count - tally->quota;
        if (victim >= 0 && past <= past_max)
            continue;
        if (keep_racks && row_racks(work, row, i) < racks)
            continue;
        victim = i;
        past_max = past;
    }
    return victim;
}

static void row_trim(struct plan_work *work, uint32_t partition)
{
    const bool racks = work->goal > 1;
    struct plan_row *row = &work->row[partition];
    while (row->length > work->replicas) {
        int victim = racks ? row_victim(work, row, true) : -1;
        plan_row_remove(work, partition, victim >= 0 ? victim : row_victim(work, row, false));
    }
    /* Free positions until they suffice for the racks that the row lacks. */
    while (racks && row_racks(work, row, -1) + work->replicas - row->length < work->goal)
        plan_row_remove(work, partition, row_victim(work, row, true));
}

bool plan_rows_trim(struct plan_work *work)
{
    return plan_pass(work, 1, row_trim);
}

static bool is_above_quota(const struct plan_work *work, uint16_t member)
{
    return work->tally[member].count > work->tally[member].quota;
}

static void row_shed(struct plan_work *work, uint32_t partition)
{
    const struct plan_row *row = &work->row[partition];
    const int victim =
        row->length + work->at.pass >= work->replicas ? row_victim(work, row, false) : -1;
    if (victim >= 0 && is_above_quota(work, row->member[victim]))
        plan_row_remove(work, partition, victim);
}

bool plan_rows_shed(struct plan_work *work)
{
    bool is_any_above = false;
    for (uint16_t member = 0; member < work->members; member++)
        is_any_above |= is_above_quota(work, member);
    return !is_any_above || (plan_pass(work, 1, row_shed) && work->at.pass == work->replicas);
}

/* Moves one replica from the longer row to the shorter. Prefers a member of another rack, then one
 * that was in the shorter chain. */
static void rows_hand_on(struct plan_work *work, uint32_t longer, uint32_t shorter)
{
    const struct plan_row *from = &work->row[longer], *to = &work->row[shorter];
    int best = -1, best_worth = -1;
    for (int position = 0; position < from->length; position++) {
        uint16_t member = from->member[position];
        if (plan_row_position(to, member) >= 0)
            continue;
        int worth = 4 * plan_row_admits(work, to, -1, member) +
                    2 * (plan_chain_position(&work->in->chain[shorter], member) >= 0) +
                    (position >= from->settled);
        if (worth > best_worth) {
            best = position;
            best_worth = worth;
        }
    }
    TORC_ASSERT(best >= 0); /* the longer row has members that the shorter one has not */
    uint16_t member = from->member[best];
    plan_row_remove(work, longer, best);
    plan_row_add(work, shorter, member);
}

/* One of the longest rows gives a replica to one of the shortest. */
static void row_level(struct plan_work *work, uint32_t partition)
{
    uint32_t *shorter = &work->lengths.next;
    if (work->row[partition].length < work->lengths.longest)
        return;
    while (*shorter < work->partitions && work->row[*shorter].length > work->lengths.shortest)
        (*shorter)++;
    if (*shorter < work->partitions)
        rows_hand_on(work, partition, *shorter);
}

bool plan_rows_level(struct plan_work *work)
{
    if (work->at.row == 0) {
        int longest = 0, shortest = work->replicas;
        for (uint32_t i = 0; i < work->partitions; i++) {
            longest = work->row[i].length > longest ? work->row[i].length : longest;
            shortest = work->row[i].length < shortest ? work->row[i].length : shortest;
        }
        if (longest - shortest < 2)
            return true;
        work->lengths.longest = longest;
        work->lengths.shortest = shortest;
        work->lengths.next = 0;
    }
    (void)plan_pass(work, 2, row_level);
    return false;
}

uint32_t plan_rows_moved(const struct plan_work *work)
{
    uint32_t moved = 0;
    for (uint32_t i = 0; i < work->partitions; i++)
        moved += work->row[i].length - work->row[i].settled;
    return moved;
}

static void row_read(struct plan_work *work, uint32_t partition)
{
    const struct plan_chain *chain = &work->in->chain[partition];
    TORC_ASSERT(chain->length <= PLAN_LENGTH_MAX);
    work->row[partition] = (struct plan_row){0};
    for (int i = 0; i < chain->length + (chain->joiner != RING_NO_MEMBER); i++) {
        uint16_t member = i < chain->length ? chain->member[i] : chain->joiner;
        TORC_ASSERT(member < work->members);
        if (work->tally[member].usable)
            plan_row_add(work, partition, member);
    }
}

bool plan_rows_read(struct plan_work *work)
{
    return plan_pass(work, 2, row_read);
}
