/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Evens out the second members of chains of three. When a head is lost, the second member of each
 * of its chains becomes the head. If this is always the same member, it gets twice as many heads as
 * the others. So of the chains that a member shares with a head, it should be second in one half
 * and last in the other.
 *
 * Each row is an edge from its second member to its last. At each member the edges are paired:
 * first those of the same head, then the rest. Paired edges form paths and cycles. All edges of one
 * are turned in the same direction, so that each pair has an incoming and an outgoing edge (Euler).
 * Then a member is second and last equally often, within one, for each head and in total. Of the
 * two directions, the one that changes fewer rows is taken, so rows that are even stay as they are.
 */
#include <string.h>

#include "engine/placement/plan_inside.h"

#define SECONDS_NONE  UINT32_MAX
#define SECONDS_ROW   3u  /* members of a row that this is about */
#define SECONDS_SLACK 12u /* eighths of a row */

/* The end of an edge at the second member is 2 * partition; the end at the last member is one
 * more. */
struct seconds {
    struct plan_work *work;
    uint32_t *end;  /* [2 * partitions] the paired end; for a waiting end, the next that waits */
    uint32_t *near; /* [members] the first waiting end of the present head's rows */
    uint32_t *far;  /* [members] the first waiting end that earlier heads left over */
};

static uint8_t row_second(const struct plan_row *row)
{
    return (uint8_t)(0 + 1 + 2 - row->role[PLAN_HEAD] - row->role[PLAN_TAIL]);
}

static uint16_t seconds_member(const struct seconds *seconds, uint32_t end)
{
    const struct plan_row *row = &seconds->work->row[end / 2];
    return row->member[end % 2 != 0 ? row->role[PLAN_TAIL] : row_second(row)];
}

static void seconds_pair(struct seconds *seconds, uint32_t one, uint32_t other)
{
    seconds->end[one] = other;
    seconds->end[other] = one;
}

/* Pairs the end with a waiting end of the other kind, or lets it wait. */
static void seconds_offer(struct seconds *seconds, uint32_t *waiting, uint32_t end)
{
    const uint32_t first = *waiting;
    if (first != SECONDS_NONE && first % 2 != end % 2) {
        *waiting = seconds->end[first];
        seconds_pair(seconds, first, end);
        return;
    }
    seconds->end[end] = first;
    *waiting = end;
}

/* Pairs the waiting ends, which are of one kind, with each other. Returns the one left over, if
 * any. */
static uint32_t seconds_close(struct seconds *seconds, uint32_t *waiting)
{
    uint32_t end = *waiting;
    while (end != SECONDS_NONE && seconds->end[end] != SECONDS_NONE) {
        const uint32_t other = seconds->end[end], next = seconds->end[other];
        seconds_pair(seconds, end, other);
        end = next;
    }
    *waiting = SECONDS_NONE;
    return end;
}

static void seconds_pair_all(struct seconds *seconds)
{
    struct plan_work *work = seconds->work;
    plan_roles_index(work, PLAN_HEAD, SECONDS_ROW);
    memset(seconds->near, 0xff, sizeof *seconds->near * work->members);
    memset(seconds->far, 0xff, sizeof *seconds->far * work->members);
    for (uint16_t head = 0; head < work->members; head++) {
        const uint32_t from = 2 * work->first[head], to = 2 * work->first[head + 1u];
        for (uint32_t i = from; i < to; i++) {
            const uint32_t end = 2 * work->holding[i / 2] + i % 2;
            seconds_offer(seconds, &seconds->near[seconds_member(seconds, end)], end);
        }
        for (uint32_t i = from; i < to; i++) {
            const uint16_t member = seconds_member(seconds, 2 * work->holding[i / 2] + i % 2);
            const uint32_t left = seconds_close(seconds, &seconds->near[member]);
            if (left != SECONDS_NONE)
                seconds_offer(seconds, &seconds->far[member], left);
        }
    }
    for (uint16_t member = 0; member < work->members; member++)
        (void)seconds_close(seconds, &seconds->far[member]);
}

/* ---- turning ---- */

enum {
    SECONDS_UNSEEN,
    SECONDS_KEEPS,
    SECONDS_TURNS
}; /* a row, if the first one of its path keeps */

/* Rows of one path: holding[0..rows), and what becomes of each in owner[]. */
struct seconds_path {
    struct seconds *seconds;
    uint32_t rows;
    uint32_t turns;     /* of these */
    uint32_t faults[2]; /* members at its ends that would be last too often or too rarely: as the
                           path is, and turned */
};

static void path_add(struct seconds_path *path, uint32_t partition, uint16_t mark)
{
    path->seconds->work->owner[partition] = mark;
    path->seconds->work->holding[path->rows++] = partition;
    path->turns += mark == SECONDS_TURNS;
}

/* Counts the faults of a member at which the path ends, with an odd number of edges. */
static void path_end(struct seconds_path *path, uint16_t member, bool last)
{
    const struct plan_tally *tally = &path->seconds->work->tally[member];
    const uint32_t half = (tally->count - tally->in_role[PLAN_HEAD]) / 2;
    path->faults[!last] += half + 1 > tally->high[PLAN_TAIL];
    path->faults[last] += half < tally->low[PLAN_TAIL];
}

/* Adds the rows behind that end of the first one. */
static void path_follow(struct seconds_path *path, uint32_t end)
{
    const struct seconds *seconds = path->seconds;
    uint32_t at = end;
    while (seconds->end[at] != SECONDS_NONE) {
        const uint32_t next = seconds->end[at];
        if (seconds->work->owner[next / 2] != SECONDS_UNSEEN)
            return; /* it is a cycle */
        path_add(path, next / 2, next % 2 != end % 2 ? SECONDS_KEEPS : SECONDS_TURNS);
        at = next ^ 1u;
    }
    path_end(path, seconds_member(seconds, at), end % 2 != 0);
}

static void row_set_tail(struct plan_work *work, struct plan_row *row, uint8_t last)
{
    work->tally[plan_row_holder(row, PLAN_TAIL)].in_role[PLAN_TAIL]--;
    work->tally[row->member[last]].in_role[PLAN_TAIL]++;
    row->role[PLAN_TAIL] = last;
}

/* Swaps second and last in the rows of one direction: that with fewer faults, or with fewer
 * rows. */
static void path_turn(const struct seconds_path *path)
{
    struct plan_work *work = path->seconds->work;
    const bool fewer = 2 * path->turns <= path->rows;
    const bool stays =
        path->faults[0] == path->faults[1] ? fewer : path->faults[0] < path->faults[1];
    for (uint32_t i = 0; i < path->rows; i++)
        if (work->owner[work->holding[i]] == (stays ? SECONDS_TURNS : SECONDS_KEEPS))
            row_set_tail(
                work, &work->row[work->holding[i]], row_second(&work->row[work->holding[i]]));
}

/* True if a member is second in far more than half of the rows that it shares with a head. A small
 * excess is not worth rotations. */
static bool seconds_uneven(struct plan_work *work)
{
    uint32_t *second = work->level, *both = work->via;
    bool uneven = false;
    plan_roles_index(work, PLAN_HEAD, SECONDS_ROW);
    memset(second, 0, sizeof *second * work->members);
    memset(both, 0, sizeof *both * work->members);
    for (uint16_t head = 0; head < work->members && !uneven; head++) {
        for (uint32_t i = work->first[head]; i < work->first[head + 1u]; i++) {
            const struct plan_row *row = &work->row[work->holding[i]];
            second[row->member[row_second(row)]]++;
            both[row->member[row_second(row)]]++;
            both[plan_row_holder(row, PLAN_TAIL)]++;
        }
        for (uint32_t i = work->first[head]; i < work->first[head + 1u]; i++) {
            const struct plan_row *row = &work->row[work->holding[i]];
            for (int position = 0; position < row->length; position++) {
                const uint16_t member = row->member[position];
                uneven |= 8 * second[member] > 5 * both[member] + SECONDS_SLACK;
                second[member] = both[member] = 0;
            }
        }
    }
    return uneven;
}

static void seconds_turn(struct seconds *seconds)
{
    struct plan_work *work = seconds->work;
    memset(work->owner, 0, sizeof *work->owner * work->partitions); /* SECONDS_UNSEEN */
    for (uint32_t i = 0; i < work->partitions; i++) {
        struct seconds_path path = {.seconds = seconds};
        if (work->row[i].length != SECONDS_ROW || work->owner[i] != SECONDS_UNSEEN)
            continue;
        path_add(&path, i, SECONDS_KEEPS);
        path_follow(&path, 2 * i + 1);
        path_follow(&path, 2 * i);
        path_turn(&path);
    }
}

/* Racks or capacities may not allow both even seconds and even tails. The changes are then undone,
 * or chains would rotate with each plan. */
static void seconds_undo(struct plan_work *work, uint32_t partition)
{
    if (work->row[partition].length == SECONDS_ROW)
        row_set_tail(work, &work->row[partition], work->last[partition]);
}

enum { STAGE_CHECK, STAGE_PAIR, STAGE_TURN, STAGE_TAILS, STAGE_CHECK_AGAIN, STAGE_UNDO };

bool plan_seconds(struct plan_work *work)
{
    struct seconds seconds = {
        .work = work, .end = work->end, .near = work->level, .far = work->via};
    switch (work->at.stage) {
    case STAGE_CHECK:
    case STAGE_CHECK_AGAIN:
        work->budget -= work->partitions;
        if (work->replicas != SECONDS_ROW || !seconds_uneven(work))
            return true;
        break;
    case STAGE_PAIR:
        work->budget -= work->partitions;
        for (uint32_t i = 0; i < work->partitions; i++)
            work->last[i] = work->row[i].role[PLAN_TAIL];
        seconds_pair_all(&seconds);
        break;
    case STAGE_TURN:
        work->budget -= work->partitions;
        seconds_turn(&seconds);
        break;
    case STAGE_TAILS: /* the two ends of a path may be uneven */
        if (!plan_roles_balance(work, PLAN_TAIL))
            return false;
        break;
    default:
        return plan_pass(work, 1, seconds_undo);
    }
    work->at.stage++;
    return false;
}
