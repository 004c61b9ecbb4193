/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Every entry passes machine_apply_burst. The burst is applied as a whole, as in a real node, and
 * further taps note meanwhile what comes of each entry. A put on the fast path meets none of them,
 * and always succeeds. No tap changes anything in the node.
 */
#include "tests/sim/record/taps.h"

#include <stdlib.h>
#include <string.h>

#include "engine/node/internal.h"
#include "engine/replication/apply.h"
#include "engine/replication/machine.h"
#include "engine/replication/session/session_table.h"
#include "engine/store/kv/kv_change.h"
#include "engine/store/tx/lists.h"
#include "tests/sim/checks/refusals.h"
#include "tests/sim/record/once.h"
#include "tests/sim/run_internal.h"
#include "tools/load/value.h"

/* Declares tap_NAME, which gets the engine's calls of NAME, and real_NAME, which is the original.
 */
#define TAP(name)                                                                                  \
    __typeof__(name) tap_##name __asm__("__wrap_" #name);                                          \
    __typeof__(name) real_##name __asm__("__real_" #name)

TAP(machine_apply_burst);
TAP(session_apply);
TAP(session_applied);
TAP(vnode_request_defer);
TAP(kv_remove_key);
TAP(raft_step);
TAP(vnode_read);
TAP(vnode_refuse_frame);

static struct {
    struct run *run;
    const struct vnode_burst *burst; /* that is being applied and recorded, or NULL */
    struct record_entry entry[VNODE_BURST_ENTRIES];
} taps;

void taps_connect(struct run *run)
{
    taps.run = run;
}

static const struct worker *worker_of(const struct vnode_set *set)
{
    return (const void *)((const char *)set - offsetof(struct worker, vnodes));
}

/* ---- entries ---- */

static void describe_batch(struct record_entry *out, const struct wire_request *request)
{
    struct lists_keys batch = lists_keys_of(request);
    while (wire_action_next(&batch.rest, &batch.action)) {
        const struct torc_bytes value = batch.action.value;
        if (batch.action.verb != TORC_DO_PUT)
            continue;
        out->put = realloc(out->put, (out->puts + 1) * sizeof *out->put);
        out->put[out->puts++] =
            (struct record_put){.key = lists_key_hash(wire_key_of(&batch.action)),
                .value = load_value_number(value.data, (uint32_t)value.bytes)};
    }
}

static void describe(struct record_entry *out, const struct vnode_set *set, uint32_t i)
{
    const struct chain *chain = set->burst.of[i];
    const struct wire_entry *entry = set->burst.entry[i];
    const struct wire_request *request = &entry->request;
    *out = (struct record_entry){.name = (uint32_t)chain->class << 16 | chain->partition,
        .operation = request->operation,
        .flags = request->flags,
        .epoch = entry->epoch,
        .sequence = entry->sequence,
        .digest = ring_hash_in(0, entry, offsetof(struct wire_entry, request) + request->length),
        .request = once_name(entry),
        .key = entry->hash,
        .value = load_value_number(wire_request_value(request), wire_request_value_bytes(request)),
        .argument = request->argument,
        .time_ms = wire_entry_time(entry),
        .is_new = true,
        .applied_ns = world_now_ns(taps.run->world),
        .is_crowded = session_count(set->sessions, chain->vnode) > set->sessions->windows};
    if ((request->flags & WIRE_EXPIRES) != 0)
        memcpy(&out->expiry, request + 1, sizeof out->expiry);
    if (request->operation == WIRE_OP_COMMIT)
        describe_batch(out, request);
}

void tap_machine_apply_burst(struct vnode_set *set)
{
    const bool is_copy_of_backup = set->ring == NULL && set->disk == NULL;
    if (taps.run == NULL || taps.run->options->no_checks || is_copy_of_backup) {
        real_machine_apply_burst(set);
        return;
    }
    const struct worker *worker = worker_of(set);
    TORC_ASSERT(taps.burst == NULL);
    for (uint32_t i = 0; i < set->burst.entries; i++)
        describe(&taps.entry[i], set, i);
    taps.burst = &set->burst;
    real_machine_apply_burst(set);
    taps.burst = NULL;
    for (uint32_t i = 0; i < set->burst.entries; i++) {
        const struct epoch_history *epochs = &set->chains.cold[set->burst.of[i]->vnode].history;
        if (record_find(taps.run, taps.entry[i].name, taps.entry[i].epoch,
                taps.entry[i].sequence) == NULL &&
            !disaster_ignores(&taps.run->disaster, worker->self_id))
            promise_note_commit(fate_promise(taps.run->fate), worker->self_id, set,
                set->burst.of[i]->vnode, set->burst.entry[i]);
        record_add(taps.run, worker->self_id, &taps.entry[i],
            history_epoch(epochs, taps.entry[i].sequence - 1));
    }
}

/* ---- what comes of them ---- */

static struct record_entry *entry_of(const struct wire_request *request)
{
    for (uint32_t i = 0;; i++) {
        TORC_ASSERT(i < taps.burst->entries);
        if (&taps.burst->entry[i]->request == request)
            return &taps.entry[i];
    }
}

enum session_verdict tap_session_apply(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct session **session, struct torc_answer *answer)
{
    const enum session_verdict verdict = real_session_apply(table, vnode, request, session, answer);
    if (taps.burst != NULL && verdict != SESSION_NEW) {
        struct record_entry *entry = entry_of(request);
        entry->is_new = false;
        entry->effect = RECORD_SKIPPED;
    }
    return verdict;
}

void tap_vnode_request_defer(struct vnode_set *set, struct session *session,
    const struct wire_request *request, struct torc_answer *answer)
{
    real_vnode_request_defer(set, session, request, answer);
    if (taps.burst != NULL)
        entry_of(request)->effect = RECORD_DEFERRED;
}

void tap_session_applied(struct session_table *table, uint32_t vnode, struct session *session,
    const struct wire_request *request, struct torc_answer *answer)
{
    real_session_applied(table, vnode, session, request, answer);
    if (taps.burst == NULL)
        return;
    struct record_entry *entry = entry_of(request);
    entry->has_answer = true;
    entry->status = answer->status;
    entry->version = answer->version;
}

static void note_eviction(uint32_t vnode, uint64_t version, uint64_t key)
{
    for (uint32_t i = 0;; i++) {
        TORC_ASSERT(i < taps.burst->entries);
        const struct chain *chain = taps.burst->of[i];
        struct record_entry *entry = &taps.entry[i];
        if (chain->vnode != vnode || entry->sequence + chain->ahead != version)
            continue;
        entry->evicted = realloc(entry->evicted, (entry->evictions + 1) * sizeof key);
        entry->evicted[entry->evictions++] = key;
        return;
    }
}

void tap_kv_remove_key(struct kv_store *kv, uint32_t vnode, struct kv_bucket *home,
    struct kv_slot slot, uint64_t sequence, enum kv_cause cause)
{
    if (taps.burst != NULL && cause == KV_EVICTED)
        note_eviction(vnode, kv_serial_version(sequence), kv_item_hash(kv, kv_slot_item(kv, slot)));
    real_kv_remove_key(kv, vnode, home, slot, sequence, cause);
}

/* ---- reads ---- */

void tap_vnode_read(
    struct vnode_set *set, const struct wire_frame *frame, struct vnode_client client)
{
    const uint64_t answered = set->counters->reads_clean;
    const struct wire_frame asked = *frame; /* a kept read gives up its place */
    const unsigned id = worker_of(set)->self_id;
    real_vnode_read(set, frame, client);
    if (taps.run != NULL && set->counters->reads_clean != answered &&
        !disaster_ignores(&taps.run->disaster, id))
        rules_check_read(taps.run->rules, id, set, &asked);
}

void tap_vnode_refuse_frame(struct vnode_set *set, const struct wire_frame *frame,
    struct torc_addr client, uint16_t status, uint32_t delay_us)
{
    real_vnode_refuse_frame(set, frame, client, status, delay_us);
    if (taps.run == NULL || frame->type != WIRE_FRAME_READ || status != TORC_STATUS_TOO_FEW)
        return;
    HAPPENED(read_in_doubt, 1);
    if (refusal_has_reason(set, frame))
        return;
    char why[160];
    snprintf(why, sizeof why,
        "node %u refuses a read (operation %u) in partition %u.%u that no entry in doubt can "
        "change",
        worker_of(set)->self_id, ((const struct wire_request *)(frame + 1))->operation,
        frame->class, frame->partition);
    run_fail(taps.run, "progress", why);
}

/* ---- Raft's commands ---- */

/* A node may apply commands and replace them by a snapshot within one step. */
static void before_snapshot(struct run *run, const struct raft *raft)
{
    for (unsigned id = 1; id <= run->plan.world.nodes; id++) {
        const struct node *node = world_node(run->world, id);
        if (node != NULL && node->control->membership->consensus.raft == raft &&
            !disaster_ignores(&run->disaster, id))
            fate_follow_log(run->fate, id);
    }
}

int tap_raft_step(struct raft *raft, const struct raft_event *event, struct raft_update *update)
{
    if (taps.run != NULL && event->kind == RAFT_EVENT_SNAPSHOT_MADE)
        before_snapshot(taps.run, raft);
    return real_raft_step(raft, event, update);
}
