/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/store/kv/tx/kv_actions.h"

#include "engine/store/kv/tx/kv_open.h"
#include "engine/wire/kept.h"

/* Of holds and pages, after which an END takes no further step. One HOLD makes fewer. */
#define KV_END_BLOCKS 65536u
#define KV_LIST_RUNS  3u /* C4: of a list that evicts its own collections */

/* One call. */
struct kv_acting {
    struct kv_store *kv;
    uint32_t vnode;
    const struct kv_call *call;
    struct kv_outcome *outcome;
    struct wire_key key; /* of the request */
    struct torc_bytes body;
    struct wire_writer results;
    uint64_t refusal; /* for wire_refusal_put */
};

/* ---- lists ---- */

/* Writes the draft, and the commit record if the part has one. */
static uint16_t kv_commit(
    struct kv_acting *acting, struct kv_draft *draft, const struct wire_part *part)
{
    const struct torc_command *command = &acting->call->command;
    const uint32_t record_charge = kv_commit_record_charge(acting->kv, acting->vnode, part);
    int64_t growth = record_charge;
    if (record_charge != 0 && kv_commit_record_exists(acting->kv, acting->vnode, part))
        return TORC_STATUS_MISMATCH;
    for (struct kv_draft_key *key = draft->key + 1; key <= draft->key + draft->keys; key++) {
        draft->current = key;
        if (key->changed && key->hold != NULL)
            return TORC_STATUS_HELD;
        growth += kv_draft_growth(draft, key);
    }
    if (!kv_draft_reserve(draft, growth, command)) {
        acting->outcome->blocks = kv_in_blocks((uint64_t)growth);
        return TORC_STATUS_FULL;
    }
    kv_draft_write(draft);
    if (record_charge != 0)
        kv_commit_record_write(acting->kv, acting->vnode, part, command);
    acting->outcome->due_ms = draft->due_ms;
    return TORC_STATUS_OK;
}

static bool kv_keys_are_sound(struct torc_bytes keys)
{
    struct wire_key key;
    while (wire_key_next(&keys, &key))
        ;
    return keys.bytes == 0;
}

/* Runs a list, and leaves the draft as it is then. */
static uint16_t kv_part_run(struct kv_acting *acting, const struct wire_part *part, bool is_last)
{
    const struct torc_command *command = &acting->call->command;
    const bool is_lookup = command->operation == WIRE_OP_LOOKUP;
    /* New pages of a LOOKUP get the numbers of the next entry, which no page has yet. */
    struct kv_draft *draft =
        kv_draft_begin(acting->kv, acting->vnode, command->sequence + is_lookup, command->time_ms);
    draft->only_reads = is_lookup || (part->flags & WIRE_PART_TRY) != 0;
    draft->may_evict_own = !is_last;
    acting->results.bytes = 0;
    uint32_t refused = 0;
    const bool is_open = (part->flags & WIRE_PART_OPEN) != 0;
    uint16_t status = is_open ? kv_open_load(draft, acting->key, part, &refused) : TORC_STATUS_OK;
    if (status == TORC_STATUS_OK)
        status = kv_list_run(draft, acting->call, part, &acting->results, &refused);
    acting->outcome->has_groups = draft->has_groups;
    const uint32_t limit = acting->call->results_limit;
    if (status == TORC_STATUS_OK && limit != 0 && acting->results.bytes > limit) {
        acting->refusal = (uint64_t)acting->results.bytes << WIRE_REFUSAL_LENGTH_SHIFT;
        return TORC_STATUS_TOO_LARGE;
    }
    if (status == TORC_STATUS_OK && !draft->only_reads)
        status = is_open ? kv_open_take(draft, command, part, acting->outcome)
                 : command->operation == WIRE_OP_HOLD
                     ? kv_holds_take(draft, command, part, acting->outcome)
                     : kv_commit(acting, draft, part);
    if (status == TORC_STATUS_HELD) {
        acting->outcome->key = draft->current->name.key;
        acting->outcome->bucket = draft->current->name.bucket;
        refused = draft->current->first_action;
        if (is_open && !is_lookup && kv_places_take(draft, command, part))
            refused |= WIRE_REFUSAL_OLDER;
    }
    acting->refusal = refused;
    return status;
}

/*
 * COMMIT, HOLD and LOOKUP.
 *
 * Rule T5 (Abort epoch). HOLD and COMMIT carry the abort epoch of the anchor key's partition as the
 * client last saw it, at first 0. A COMMIT with another epoch is refused as VOIDED. The answer has
 * the right one, and the client begins again. Planted bugs: commit_ignores_voids.
 */
static uint16_t kv_part(struct kv_acting *acting)
{
    const struct kv_store *kv = acting->kv;
    const struct torc_command *command = &acting->call->command;
    const uint8_t operation = command->operation;
    struct wire_part part;
    if (!wire_part_open(operation, acting->key, acting->body, &part) ||
        !kv_keys_are_sound(part.held))
        return TORC_STATUS_INVALID;
    if ((part.flags & WIRE_PART_OPEN) != 0 && operation == WIRE_OP_COMMIT)
        return kv_record_stage(
            kv_draft_begin(acting->kv, acting->vnode, command->sequence, command->time_ms), command,
            &part, &acting->results, acting->outcome);
    if (operation == WIRE_OP_COMMIT && (part.flags & WIRE_PART_NAMED) != 0 &&
        part.name.voids != kv->hidden[acting->vnode].counts.voids) {
        acting->refusal = kv->hidden[acting->vnode].counts.voids; /* T5 */
        return TORC_STATUS_VOIDED;
    }
    for (uint32_t run = 1;; run++) {
        const uint16_t status = kv_part_run(acting, &part, run == KV_LIST_RUNS);
        if (!kv->draft->is_void)
            return status;
    }
}

/* ---- the ends of transactions ---- */

static uint16_t kv_end_step(
    struct kv_acting *acting, const struct wire_end_step *step, struct kv_ending *ending)
{
    const struct torc_command *command = &acting->call->command;
    kv_settle(acting->kv);
    if (step->verb == WIRE_END_WRITE || step->verb == WIRE_END_DROP)
        return kv_hold_end(acting->kv, acting->vnode, step, command->sequence, ending);
    if (wire_end_is_of_branch(step->verb))
        return kv_branch_decide(
            acting->kv, acting->vnode, step, command, &acting->results, &acting->refusal);
    kv_commit_record_forget(acting->kv, acting->vnode, step, command, ending);
    return TORC_STATUS_OK;
}

/* Prefetches the keys of the steps behind this one. */
static void kv_steps_ahead(const struct kv_acting *acting, struct wire_end_step step)
{
    struct wire_key name[KV_DRAFT_AHEAD];
    struct torc_bytes steps = acting->body;
    uint32_t count = 0;
    while (count < KV_DRAFT_AHEAD && wire_end_next(&steps, &step))
        name[count++] = step.key;
    kv_draft_ahead(acting->kv, acting->vnode, name, count);
}

/* The steps before one that is refused stay in effect. Each of them may be repeated. */
static uint16_t kv_end(struct kv_acting *acting)
{
    struct wire_end_step step = wire_end_first(acting->key);
    struct kv_ending ending = {0};
    uint16_t status =
        wire_end_count(acting->key, acting->body) != 0 ? TORC_STATUS_OK : TORC_STATUS_INVALID;
    uint32_t steps = 0;
    for (; status == TORC_STATUS_OK && wire_end_next(&acting->body, &step); steps++) {
        if (steps % KV_DRAFT_AHEAD == 0 && acting->body.bytes != 0)
            kv_steps_ahead(acting, step);
        if (ending.blocks > KV_END_BLOCKS ||
            !kv_has_serials(acting->kv, acting->vnode, acting->call->command.sequence))
            status = TORC_STATUS_TOO_LARGE;
        else if (step.key.key.bytes > TORC_LIST_KEY_BYTES_MAX)
            status = TORC_STATUS_INVALID;
        else
            status = kv_end_step(acting, &step, &ending);
    }
    if (status == TORC_STATUS_TOO_LARGE && wire_tx_is_open(&step.name))
        acting->refusal = steps - 1;
    acting->outcome->due_ms = ending.due_ms;
    return status;
}

static uint16_t kv_void_entry(struct kv_acting *acting)
{
    struct wire_tx_name name;
    if (!wire_void_read(acting->body, &name) || acting->key.key.bytes > TORC_LIST_KEY_BYTES_MAX)
        return TORC_STATUS_INVALID;
    kv_void(acting->kv, acting->vnode, &acting->call->command, &name, &acting->results);
    return TORC_STATUS_OK;
}

/* ---- reads of a whole vnode ---- */

static uint16_t kv_verdict(struct kv_acting *acting)
{
    const struct kv_hidden *hidden = &acting->kv->hidden[acting->vnode];
    const struct wire_verdict verdict = {.voids = hidden->counts.voids,
        .decided = hidden->counts.decided,
        .committed = hidden->committed,
        .prepared = hidden->prepared,
        .holds = hidden->holds,
        .in_doubt = acting->call->in_doubt};
    wire_bytes_put(&acting->results, &verdict, sizeof verdict);
    return TORC_STATUS_OK;
}

static uint16_t kv_doubts(struct kv_acting *acting)
{
    struct wire_doubts_ask ask;
    if (acting->key.key.bytes != sizeof ask ||
        acting->call->out_bytes < sizeof(struct wire_doubts_head))
        return TORC_STATUS_INVALID;
    memcpy(&ask, acting->key.key.data, sizeof ask);
    kv_doubts_answer(acting->kv, acting->vnode, acting->call, ask, &acting->results);
    return TORC_STATUS_OK;
}

/* ---- calls ---- */

static uint16_t kv_dispatch(struct kv_acting *acting)
{
    if (acting->key.key.bytes - 1 >= TORC_KEY_BYTES_MAX ||
        acting->body.bytes > TORC_VALUE_BYTES_MAX)
        return TORC_STATUS_INVALID;
    switch (acting->call->command.operation) {
    case WIRE_OP_COMMIT:
    case WIRE_OP_HOLD:
    case WIRE_OP_LOOKUP:
        return kv_part(acting);
    case WIRE_OP_END:
        return kv_end(acting);
    case WIRE_OP_VOID:
        return kv_void_entry(acting);
    case WIRE_OP_VERDICT:
        return kv_verdict(acting);
    case WIRE_OP_DOUBTS:
        return kv_doubts(acting);
    default:
        return TORC_STATUS_NO_SERVICE;
    }
}

static void kv_serve(
    struct kv_store *kv, uint32_t vnode, const struct kv_call *call, struct kv_outcome *outcome)
{
    const struct torc_command *command = &call->command;
    struct kv_acting acting = {.kv = kv,
        .vnode = vnode,
        .call = call,
        .outcome = outcome,
        .key = {{command->key, command->key_bytes}, command->bucket},
        .body = {command->value, command->value_bytes},
        .results = {.out = kv->draft->results, .capacity = sizeof kv->draft->results}};
    *outcome = (struct kv_outcome){0};
    outcome->status = kv_dispatch(&acting);
    if (outcome->status == TORC_STATUS_OK) {
        outcome->version = command->sequence;
    } else {
        outcome->may_use_headroom = outcome->status == TORC_STATUS_FULL && kv->draft->drains;
        acting.results.bytes = 0;
        wire_refusal_put(&acting.results, acting.refusal);
    }
    TORC_ASSERT(wire_writer_fits(&acting.results));
    outcome->body = (struct torc_bytes){acting.results.out, acting.results.bytes};
}

void kv_act(
    struct kv_store *kv, uint32_t vnode, const struct kv_call *call, struct kv_outcome *outcome)
{
    TORC_ASSERT(!WIRE_OP_IS_READ(call->command.operation));
    kv_settle(kv);
    if (TORC_UNLIKELY(kv_may_be_due(kv, vnode, call->command.time_ms)))
        kv_end_some(kv, vnode, &call->command);
    kv_serve(kv, vnode, call, outcome);
}

void kv_ask(
    struct kv_store *kv, uint32_t vnode, const struct kv_call *call, struct kv_outcome *outcome)
{
    TORC_ASSERT(WIRE_OP_IS_READ(call->command.operation));
    kv_serve(kv, vnode, call, outcome);
}
