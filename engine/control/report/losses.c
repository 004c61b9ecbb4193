/* SPDX-License-Identifier: BSD-3-Clause
 *
 * N7: what operators read when partitions have given up acknowledged writes. The count and the time
 * are in the cluster state, so they outlast the restarts that usually surround a loss.
 */
#include "engine/control/report/report.h"

#define NOTICE_S   86400u
#define RANGES_MAX 8u /* in one line */

static uint64_t age_s(const struct membership *m)
{
    const uint64_t now_s = m->clocks.own.likely_ns / 1000000000, then_s = m->state.losses.time_s;
    return then_s != 0 && then_s < now_s ? now_s - then_s : 0;
}

bool losses_are_recent(const struct membership *m)
{
    return m->state.losses.count != 0 && age_s(m) < NOTICE_S;
}

void losses_tell(const struct membership *m, struct text *text)
{
    text_add_line(text, "cluster.losses ", m->state.losses.count);
    if (m->state.losses.count != 0)
        text_add_line(text, "cluster.last_loss_age_s ", age_s(m));
}

static bool is_among(const struct state_chain *chain, enum state_loss_kind kind, uint32_t after)
{
    return chain->loss.number > after && chain->loss.kind == kind;
}

bool losses_describe(
    const struct state *state, enum state_loss_kind kind, uint32_t after, struct text *text)
{
    static const char *const outcomes[STATE_LOSS_KINDS] = {
        [STATE_LOSS_EMPTY] = "have lost all their data, and start empty",
        [STATE_LOSS_STALE_COPY] = "go back to a stale copy, and have lost all later writes",
        [STATE_LOSS_UNPROVEN_LOG] = "were reset to a log that may have lost its last writes",
        [STATE_LOSS_LOG_AHEAD] = "were reset, which discards the last copy of their lost writes",
        [STATE_LOSS_FORCED] = "were recovered by force, and lack whatever only lost nodes had"};
    uint32_t count = 0, ranges = 0;
    text_format(text, "warning: partitions %s:", outcomes[kind]);
    for (uint32_t p = 0; p < state->places; p++) {
        if (!is_among(&state->chain[p], kind, after))
            continue;
        const struct ring_class *class = state_class_of(state, p);
        const uint32_t first = p;
        while (
            p + 1 < class->first + class->partitions && is_among(&state->chain[p + 1], kind, after))
            p++;
        count += p - first + 1;
        if (++ranges > RANGES_MAX)
            continue;
        text_add(text, ranges > 1 ? ", " : " ");
        if (class->number != 0)
            text_format(text, "%u.", class->number);
        text_format(text, "%u", first - class->first);
        if (p != first)
            text_format(text, "-%u", p - class->first);
    }
    text_format(text, "%s (%u in all)", ranges > RANGES_MAX ? ", ..." : "", count);
    return count > 0;
}
