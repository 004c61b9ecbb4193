/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Visits elements in all shards, in no common order: to build, remove and check indexes.
 */
#include <stdlib.h>

#include "lib/table/call.h"

#define LANES_AT_ONCE 64u
#define PIECE_MAX     128u

static void lane_ask(struct table_call *call, struct table_lane *lane);

static void lane_begin_next(struct table_call *call)
{
    struct table_sweep *sweep = &call->sweep;
    while (sweep->begun < sweep->lanes && sweep->lane[sweep->begun].is_done)
        sweep->begun++;
    if (sweep->begun < sweep->lanes)
        lane_ask(call, &sweep->lane[sweep->begun++]);
}

static void lane_continue(struct table_call *call, struct table_lane *lane)
{
    if (call->is_stale || call->fault.error != 0)
        return;
    if (lane->rest.bytes != 0) {
        call->sweep.visit(call, lane);
    } else if (!lane->is_last) {
        lane->limit = 2 * lane->limit < PIECE_MAX ? 2 * lane->limit : PIECE_MAX;
        lane_ask(call, lane);
    } else {
        lane->is_done = true;
        table_buffer_free(&lane->piece);
        lane_begin_next(call);
    }
}

static bool lane_read(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    struct table_lane *lane = subject;
    if (acted->outcome != TORC_DONE)
        return false;
    if (!call->schema->removed && !table_revision_fits(call, lane->shard, &acted->done[0]))
        return true;
    const struct torc_done *range = &acted->done[1];
    lane->piece.bytes = 0;
    table_buffer_add(&lane->piece, range->elements.data, range->elements.bytes);
    lane->rest = table_buffer_bytes(&lane->piece);
    lane->is_last = !range->more && range->number < lane->limit;
    (void)TABLE_HAS_MEMORY(call, !lane->piece.failed);
    lane_continue(call, lane);
    return true;
}

static void lane_ask(struct table_call *call, struct table_lane *lane)
{
    const struct table_span span = {.from = lane->done, .to = call->sweep.to};
    struct torc_action list[] = {table_action(TORC_DO_ELEMENT, &lane->key, TABLE_REVISION_NAME),
        table_span_action(&lane->key, &span)};
    list[1].flags |= TORC_AFTER_FIRST | TORC_PARTLY | call->sweep.flags;
    list[1].limit = lane->limit;
    lane->batch = 0;
    table_send(call, list, 2, lane_read, lane);
}

void table_sweep(struct table_call *call, uint32_t job, struct table_name prefix, uint32_t flags,
    void (*visit)(struct table_call *call, struct table_lane *lane))
{
    struct table_sweep *sweep = &call->sweep;
    const struct table_schema *schema = call->schema;
    const uint64_t whole_job = (uint64_t)schema->incarnation << 32 | job;
    if (sweep->lane == NULL || sweep->job != whole_job || sweep->loss_epoch != schema->loss_epoch) {
        table_sweep_free(sweep);
        sweep->lane = calloc(schema->shards, sizeof *sweep->lane);
        if (!TABLE_HAS_MEMORY(call, sweep->lane != NULL))
            return;
        for (; sweep->lanes < schema->shards; sweep->lanes++) {
            struct table_lane *lane = &sweep->lane[sweep->lanes];
            lane->shard = sweep->lanes;
            lane->key = table_shard_key(schema, lane->shard);
            lane->done = prefix;
            lane->limit = 16;
        }
    }
    sweep->job = whole_job;
    sweep->loss_epoch = schema->loss_epoch;
    sweep->to = table_name_beyond(table_name_bytes(&prefix));
    sweep->flags = flags;
    sweep->visit = visit;
    sweep->begun = 0;
    for (uint32_t i = 0; i < LANES_AT_ONCE; i++)
        lane_begin_next(call);
}

bool table_lane_take(struct table_lane *lane, struct torc_element *element)
{
    if (!torc_elements_next(&lane->rest, element))
        return false;
    lane->taken = table_name_of(element->name);
    lane->batch++;
    return true;
}

void table_lane_done(struct table_call *call, struct table_lane *lane)
{
    table_progress(call, lane->batch);
    lane->done = lane->taken;
    lane->batch = 0;
    lane_continue(call, lane);
}

void table_lane_repeat(struct table_call *call, struct table_lane *lane)
{
    lane->limit = 1;
    if (table_may_retry(call))
        lane_ask(call, lane);
}

bool table_lane_refused(
    struct table_call *call, struct table_lane *lane, const struct torc_acted *acted)
{
    if (table_refuser(acted) == SIZE_MAX &&
        (acted->status != TORC_STATUS_TOO_LARGE || lane->batch == 1))
        return false;
    table_lane_repeat(call, lane);
    return true;
}

struct torc_action table_expect_token(const struct table_key *key, struct torc_element document)
{
    struct torc_action action = table_action(TORC_DO_EXPECT_ELEMENT, key, document.name);
    action.value = (struct torc_bytes){document.value.data, TABLE_TOKEN_BYTES};
    return action;
}

void table_sweep_free(struct table_sweep *sweep)
{
    for (uint32_t i = 0; i < sweep->lanes; i++)
        table_buffer_free(&sweep->lane[i].piece);
    free(sweep->lane);
    *sweep = (struct table_sweep){0};
}
