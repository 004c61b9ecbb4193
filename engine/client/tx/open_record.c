/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commit record of an open attempt. One stage is in flight at a time:
 *
 *   BEGIN -> RENEW ... -> RENEW with keys ... -> DECIDE with the last keys -> ENDs -> CLOSE
 */
#include "engine/client/core.h"
#include "engine/client/tx/act_plan.h"
#include "engine/client/tx/open.h"

#define RETRY_NS (10 * OPEN_MS)

static bool is_branch(const struct txn_open *open)
{
    return (open->name.flags & WIRE_TX_BRANCH) != 0;
}

static struct wire_key bound_key(const struct txn_key *key)
{
    return (struct wire_key){key->key.key, key->hold.id};
}

void open_record_end(struct txn_open *open, enum wire_end_verb verb)
{
    const struct torc_transaction *tx = open->tx;
    struct act_ending *ending =
        act_ending_new(open->job.acts, 1 + (tx != NULL ? (uint32_t)tx->keys : 0),
            open->anchor.key.bytes + (tx != NULL ? tx->key_bytes : 0));
    struct wire_end_step step = {.verb = WIRE_END_ABORT, .name = open->name, .key = open->anchor};
    if (verb == WIRE_END_WRITE)
        act_ending_forgets(ending, &open->name, open->anchor, WIRE_END_CLOSE);
    else if (open->phase != OPEN_DECIDED)
        act_ending_add(ending, &step);
    step.verb = (uint8_t)verb;
    for (uint32_t at = open->last_key; tx != NULL && at != 0; at = tx->key[at - 1].hold.next) {
        const struct txn_key *key = &tx->key[at - 1];
        step.key = bound_key(key);
        act_ending_add(ending, &step);
        if (verb == WIRE_END_WRITE && key->hold.writes &&
            act_is_weaker(
                open_rank_of(open, open->anchor.bucket), open_rank_of(open, key->hold.id)))
            act_ending_await(ending, &open->wait, key->hold.held_at);
    }
    act_ending_start(ending);
}

/* ---- answers ---- */

static void stage_done(struct txn_open *open, uint32_t stage, const struct client_result *result)
{
    uint64_t *age = &open->tx->attempts->opaque[TXN_AGE];
    if (stage == WIRE_STAGE_BEGIN) {
        if (open->name.voids == WIRE_VOIDS_OPEN)
            open->name.voids |= *age =
                wire_refusal_read((struct torc_bytes){result->value, result->value_bytes});
        open->phase = OPEN_HOLDING;
    } else if (stage == WIRE_STAGE_RENEW) {
        open->unlisted = open->listing;
    } else {
        open->phase = OPEN_DECIDED;
        if (!is_branch(open))
            open_record_end(open, open->has_keys ? WIRE_END_WRITE : WIRE_END_DROP);
    }
}

static void stage_failed(struct txn_open *open, uint32_t stage, const struct client_result *result)
{
    const enum torc_status status = result->status;
    const bool is_passing = status == TORC_STATUS_WRONG_PARTITION || status == TORC_STATUS_HELD;
    if (open->phase == OPEN_DECIDING)
        open->phase = OPEN_HOLDING;
    if (result->outcome == TORC_REFUSED && is_passing && !open_is_last_attempt(open)) {
        open->retry_ns = open->job.acts->now_ns + RETRY_NS;
        if (stage == WIRE_STAGE_RENEW)
            open->renew_ns = 0;
    } else if (status != TORC_STATUS_OUT_OF_RANGE) {
        open_failed(open, result);
    } else if (open_holds_wait(open)) { /* another transaction has used up its time */
        open->tx->contested = open->held_key;
        open_give_up(open, OPEN_REPEATS, TORC_STATUS_HELD);
    } else {
        open_exceed(open, TORC_TX_LIMIT_TIME);
    }
}

static void stage_answered(void *context, const struct client_result *result)
{
    struct open_request *request = context;
    struct txn_open *open = request->open;
    const uint32_t stage = open->stage;
    open_request_answered(request);
    if (open->phase == OPEN_DECIDING && result->outcome == TORC_OUTCOME_UNKNOWN) {
        open_report_unknown(open, result->status); /* the request stays, since it may be settled */
        return;
    }
    open_request_free(request);
    open->stage = 0;
    if (open_is_running(open) && result->outcome == TORC_DONE)
        stage_done(open, stage, result);
    else if (open_is_running(open))
        stage_failed(open, stage, result);
    else if (stage == WIRE_STAGE_BEGIN && result->outcome == TORC_DONE)
        open_record_end(open, WIRE_END_DROP);
}

/* ---- stages ---- */

/* Writes the keys of one piece. Returns 1 + the first key that is left; 0: none is. A branch's
 * record has all keys, since its client will not be there to end the others. */
static uint32_t write_piece(const struct txn_open *open, struct wire_writer *writer)
{
    uint32_t at = open->unlisted;
    for (; at != 0; at = open->tx->key[at - 1].hold.next) {
        const struct txn_key *key = &open->tx->key[at - 1];
        if (!key->hold.writes && !is_branch(open))
            continue;
        if (writer->bytes + 4 + key->key.key.bytes > WIRE_PIECE_BYTES_MAX)
            break;
        wire_key_put(writer, bound_key(key));
    }
    return at;
}

/* The stage has the next piece, if that has so many bytes and not 0. */
static void send_stage(struct txn_open *open, enum wire_stage stage, size_t piece_bytes)
{
    const struct wire_part part = {.flags = WIRE_PART_NAMED | WIRE_PART_OPEN,
        .name = open->name,
        .stage = stage,
        .held = {NULL, piece_bytes}};
    struct wire_writer size = {0};
    wire_part_put(&size, WIRE_OP_COMMIT, &part);
    struct open_request *request = open_request_new(open, WIRE_OP_COMMIT, open->anchor, size.bytes);
    if (request == NULL)
        return;
    wire_part_put(&request->body, WIRE_OP_COMMIT, &part);
    struct wire_writer piece = {
        .out = request->body.out + size.bytes - piece_bytes, .capacity = piece_bytes};
    open->listing = piece_bytes != 0 ? write_piece(open, &piece) : open->unlisted;
    open->has_keys |= piece_bytes != 0;
    const bool decides = stage == WIRE_STAGE_DECIDE && open->has_keys;
    if (!open_request_submit(
            request, (struct client_call){.deadline_ns = decides ? open->tx->commit.deadline_ns : 0,
                         .done = stage_answered}))
        return;
    open->stage = stage;
    open->phase = decides ? OPEN_DECIDING : open->phase;
    if (stage != WIRE_STAGE_DECIDE)
        open->renew_ns = open->job.acts->now_ns + WIRE_RENEW_MS * OPEN_MS;
}

static void begin(struct txn_open *open)
{
    struct client_acts *acts = open->job.acts;
    const struct torc_transaction *tx = open->tx;
    if (!open_anchor_choose(open)) {
        client_core_look(acts->core);
        open_give_up(open, OPEN_REFUSES, TORC_STATUS_NO_BUCKET);
        return;
    }
    open->name = (struct wire_tx_name){.life = acts->core->life,
        .number = ++acts->number,
        .account = acts->core->config.account,
        .flags = tx->branch.key.bytes != 0 ? WIRE_TX_BRANCH : 0,
        .voids = WIRE_VOIDS_OPEN | tx->attempts->opaque[TXN_AGE]};
    send_stage(open, WIRE_STAGE_BEGIN, 0);
}

/* The results are complete before the decision, so a committed attempt cannot lose them. */
static void commit(struct txn_open *open)
{
    struct wire_writer piece = {0};
    if (open->results == NULL) {
        open->results = txn_gather(open->tx, open->tx->queue, open->tx->queued);
        open->unlisted = open->last_key;
    }
    const bool is_last = write_piece(open, &piece) == 0;
    if (open->results == NULL)
        open_give_up(open, OPEN_REFUSES, TORC_STATUS_BUSY);
    else
        send_stage(open, is_last ? WIRE_STAGE_DECIDE : WIRE_STAGE_RENEW, piece.bytes);
}

void open_record_step(struct txn_open *open)
{
    const uint64_t now_ns = open->job.acts->now_ns;
    const bool commits = open->tx->commit.open == open && open->left == 0;
    const bool has_just_renewed = open->has_renewed;
    if (open->stage != 0)
        return;
    if (open->tx->commit.open == open && open->phase == OPEN_HOLDING)
        open_anchor_judge(open);
    if (!open_is_running(open))
        return;
    open->has_renewed = false;
    if (now_ns < open->retry_ns) {
        open_wake(open, open->retry_ns);
    } else if (open->phase == OPEN_NEW) {
        begin(open);
    } else if (commits && (now_ns < open->renew_ns || has_just_renewed)) {
        commit(open);
    } else if (now_ns >= open->renew_ns) { /* also between DECIDEs that a backup refuses */
        send_stage(open, WIRE_STAGE_RENEW, 0);
        open->has_renewed = true;
    } else {
        open_wake(open, open->renew_ns);
    }
}
