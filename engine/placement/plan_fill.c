/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Chooses members that join and leave, where one exchange in one row suffices. Among exchanges with
 * equally few moves it prefers those that keep heads and tails even without rotations: the
 * successor of a leaving head becomes the head, and a joining member becomes the tail.
 */
#include "engine/placement/plan_inside.h"

#define FILL_LOOK 16u /* candidates compared for one position */

/* How choosy an exchange is. */
enum { FILL_HEADS_AND_TAILS, FILL_HEADS, FILL_ANY, FILL_PASSES };

void plan_needy(struct plan_work *work)
{
    work->needy_count = 0;
    work->cursor = 0;
    for (uint16_t member = 0; member < work->members; member++) {
        if (work->tally[member].count < work->tally[member].quota)
            work->needy[work->needy_count++] = member;
    }
}

/* Returns the index in `needy` of a member for position `out` (-1: a free one), or needy_count. */
static uint16_t fill_pick(struct plan_work *work, uint32_t partition, int out, uint32_t tails_below)
{
    const struct plan_row *row = &work->row[partition];
    uint16_t best = work->needy_count;
    uint64_t best_score = 0;
    uint32_t seen = 0;
    uint16_t at = work->cursor;
    for (uint16_t i = 0; i < work->needy_count && seen < FILL_LOOK; i++) {
        work->budget--;
        uint16_t index = at;
        uint16_t member = work->needy[index];
        at = at + 1u < work->needy_count ? at + 1u : 0;
        const struct plan_tally *tally = &work->tally[member];
        if (tally->natural[PLAN_TAIL] >= tails_below || !plan_row_admits(work, row, out, member))
            continue;
        /* Prefer a member that was in the chain, then one that lacks more, then fewer tails. */
        uint64_t was = plan_chain_position(&work->in->chain[partition], member) >= 0;
        uint64_t need = tally->quota - tally->count;
        uint64_t score = was << 63 | need << 32 | (UINT32_MAX - tally->natural[PLAN_TAIL]);
        if (best == work->needy_count || score > best_score) {
            best = index;
            best_score = score;
        }
        seen++;
    }
    return best;
}

/* Lets the member at `index` of needy join the row. */
static void fill_take(struct plan_work *work, uint32_t partition, uint16_t index)
{
    uint16_t member = work->needy[index];
    plan_row_add(work, partition, member);
    work->cursor = index + 1u;
    if (work->tally[member].count >= work->tally[member].quota) {
        work->needy[index] = work->needy[--work->needy_count];
        work->cursor = index;
    }
    if (work->cursor >= work->needy_count)
        work->cursor = 0;
}

/* The shortest rows are filled in the first pass, in case capacity runs out. */
static void fill_row_free(struct plan_work *work, uint32_t partition)
{
    if (work->row[partition].length > work->at.pass)
        return;
    uint16_t index = fill_pick(work, partition, -1, UINT32_MAX);
    if (index < work->needy_count)
        fill_take(work, partition, index);
}

bool plan_fill_free(struct plan_work *work)
{
    return work->needy_count == 0 ||
           (plan_pass(work, 1, fill_row_free) && work->at.pass == work->replicas);
}

/* True if the roles that this pass cares for stay even when the member at `position` leaves. */
static bool fill_suits(
    const struct plan_work *work, const struct plan_row *row, int position, int pass)
{
    uint16_t tail = row->member[row->length - 1];
    if (pass == FILL_ANY)
        return true;
    if (pass == FILL_HEADS_AND_TAILS && work->tally[tail].natural[PLAN_TAIL] <= work->even[0])
        return false;
    uint32_t heads = work->tally[row->member[position]].natural[PLAN_HEAD];
    if (position > 0)
        return heads <= work->even[1];
    return heads > work->even[0] &&
           (row->length == 1 || work->tally[row->member[1]].natural[PLAN_HEAD] < work->even[1]);
}

static void fill_row_exchange(struct plan_work *work, uint32_t partition)
{
    const int pass = (int)work->at.pass;
    struct plan_row *row = &work->row[partition];
    uint32_t tails_below = pass == FILL_HEADS_AND_TAILS ? work->even[1] : UINT32_MAX;
    for (int position = row->length - 1; position >= 0 && work->needy_count > 0; position--) {
        const struct plan_tally *tally = &work->tally[row->member[position]];
        if (tally->count <= tally->quota || !fill_suits(work, row, position, pass))
            continue;
        uint16_t index = fill_pick(work, partition, position, tails_below);
        if (index == work->needy_count)
            continue;
        plan_row_remove(work, partition, position);
        fill_take(work, partition, index);
    }
}

bool plan_fill_exchange(struct plan_work *work)
{
    return work->needy_count == 0 ||
           (plan_pass(work, 1, fill_row_exchange) && work->at.pass == FILL_PASSES);
}
