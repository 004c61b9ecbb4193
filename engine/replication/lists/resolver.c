/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds old holds and records, and takes each through its steps. A job that gets no answer is
 * dropped: the next refusal or walk begins it again.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/kv/tx/kv_actions.h"
#include "engine/replication/lists/lists.h"
#include "engine/replication/vnode_internal.h"

#define MS_NS UINT64_C(1000000)

#define PAUSE_FIRST_NS   (25 * MS_NS) /* until a request is repeated; it doubles */
#define PAUSE_LAST_NS    (800 * MS_NS)
#define WALK_PIECE_BYTES 8192u
#define WALK_PIECE_NS    (MS_NS / 5)
/* A walk looks at every item, so the pause between two grows with the vnode. */
#define WALK_KEY_NS      50000u
#define WALK_LATEST_NS   (60000 * MS_NS)
/* A ring that lacks the bucket of so old a hold is not merely late. */
#define BUCKET_GONE_MS   60000u

static void wake_at(struct vnode_set *set, uint64_t ns)
{
    set->resolver_ns = ns < set->resolver_ns ? ns : set->resolver_ns;
}

static bool serves(const struct vnode_set *set, uint32_t vnode)
{
    return set->vnode[vnode].use == VNODE_IN_CHAIN && set->vnode[vnode].join == VNODE_JOIN_NONE &&
           !set->vnode[vnode].halved && services_is_store(&set->services, vnode);
}

/* 0: not known. */
static uint64_t day_ms_of(const struct vnode_set *set)
{
    return wire_time_moved(set->time_ms, set->clock.day_offset_ms);
}

/* Counts in either direction, since the time of day may have been set back. Entries have no time
 * until a cluster that has started knows it. */
static uint64_t age_ms(const struct vnode_set *set, uint64_t since_ms)
{
    const uint64_t day_ms = day_ms_of(set);
    if (since_ms == 0 && !MUTANT(timeless_holds_are_old))
        since_ms = set->lists->resolver.first_day_ms;
    if (day_ms == 0 || set->lists->resolver.first_day_ms == 0)
        return 0;
    return day_ms > since_ms ? day_ms - since_ms : since_ms - day_ms;
}

/* ---- jobs ---- */

static const struct resolver_verdict *verdict_of(
    const struct vnode_set *set, const struct wire_tx_name *name)
{
    const struct resolver_verdict *verdict = set->lists->resolver.verdict;
    for (unsigned i = 0; i < RESOLVER_VERDICTS; i++)
        if (set->chains.now_ns < verdict[i].until_ns && wire_tx_same(&verdict[i].name, name))
            return &verdict[i];
    return NULL;
}

static bool is_in_doubt(void *set, const struct wire_tx_name *name)
{
    const struct resolver_verdict *verdict = verdict_of(set, name);
    return (verdict != NULL && verdict->state == WIRE_TX_PREPARED) || MUTANT(scan_needs_no_verdict);
}

static bool is_overdue(void *context, uint32_t vnode, uint64_t expiry_ms, bool for_sure)
{
    const struct vnode_set *set = context;
    const uint64_t due_ms = vnode_cluster_time(set, vnode, expiry_ms);
    return due_ms <= set->clock.overdue_ms && (!for_sure || due_ms <= set->time_ms);
}

void resolver_connect(struct vnode_set *set)
{
    static const struct kv_reader reader = {is_in_doubt, is_overdue};
    set->resolver_ns = UINT64_MAX;
    if (set->services.store != NULL)
        kv_read_with(set->services.store, &reader, set);
}

static struct wire_key copy_key(struct wire_key key, uint8_t bytes[TORC_LIST_KEY_BYTES_MAX])
{
    TORC_ASSERT(key.key.bytes <= TORC_LIST_KEY_BYTES_MAX);
    key.key.data = memcpy(bytes, key.key.data, key.key.bytes);
    return key;
}

/* Returns the key of the job's request. */
static struct wire_key key_asked(const struct resolver_job *job)
{
    return job->verb == WIRE_RESOLVE_VOID || job->verb == WIRE_END_FORGET ? job->anchor : job->key;
}

static void ask(struct vnode_set *set, struct resolver_job *job, uint8_t verb)
{
    job->verb = verb;
    job->pause_ns = PAUSE_FIRST_NS;
    job->due_ns = set->chains.now_ns;
    wake_at(set, job->due_ns);
}

/* True if the key's bucket was removed and cleared, so that it has no commit record. */
static bool bucket_is_gone(const struct vnode_set *set, struct wire_key key, uint64_t age)
{
    const struct ring *ring = set->ring;
    return ring_bucket_find(ring->bucket, ring->buckets, key.bucket) == NULL &&
           age > BUCKET_GONE_MS && vnode_lease_in_force(set);
}

/* True if the key's bucket was removed, so that its holds are never written. */
static bool bucket_goes(const struct vnode_set *set, struct wire_key key, uint64_t age)
{
    const struct ring *ring = set->ring;
    const struct ring_bucket *bucket = ring_bucket_find(ring->bucket, ring->buckets, key.bucket);
    return bucket != NULL ? bucket->state == RING_BUCKET_GOES : bucket_is_gone(set, key, age);
}

/* T9: asks for the record's next key, and only after the last one for its removal. */
static void follow_record(struct vnode_set *set, struct resolver_job *job)
{
    const struct torc_command at = resolver_command(set, job->vnode, job->anchor);
    struct wire_record record;
    struct wire_key key;
    job->is_active = serves(set, job->vnode) &&
                     kv_record_of(set->services.store, job->vnode, &at, &job->name, &record) &&
                     job->offset <= record.held.bytes;
    if (!job->is_active)
        return;
    struct torc_bytes rest = {
        (const uint8_t *)record.held.data + job->offset, record.held.bytes - job->offset};
    while (!MUTANT(record_forgotten_first) && wire_key_next(&rest, &key)) {
        if (bucket_goes(set, key, job->age_ms))
            continue;
        job->offset = (uint32_t)(record.held.bytes - rest.bytes);
        job->key = copy_key(key, job->key_bytes);
        ask(set, job, WIRE_END_WRITE);
        return;
    }
    ask(set, job, WIRE_END_FORGET);
}

/* T7, T13. */
static void follow_verdict(struct vnode_set *set, struct resolver_job *job, uint8_t state)
{
    if (state == WIRE_TX_PREPARED && !MUTANT(prepared_resolved))
        job->is_active = false;
    else
        ask(set, job,
            state == WIRE_TX_COMMITTED && !MUTANT(committed_dropped) ? WIRE_END_WRITE
                                                                     : WIRE_END_DROP);
}

/* Begins a job for a hold or a committed record, if that is old. */
static void begin(
    struct vnode_set *set, struct resolver_job *job, uint32_t vnode, const struct wire_doubt *doubt)
{
    const struct resolver_verdict *verdict = verdict_of(set, &doubt->name);
    job->age_ms = age_ms(set, doubt->since_ms);
    if (job->age_ms < set->lists->resolver.old_ms && !MUTANT(young_holds_resolved))
        return;
    job->is_active = true;
    job->of_record = doubt->state == WIRE_TX_COMMITTED;
    job->vnode = vnode;
    job->offset = 0;
    job->name = doubt->name;
    job->anchor = copy_key(doubt->anchor, job->anchor_bytes);
    job->key = copy_key(doubt->key, job->key_bytes);
    if (job->of_record)
        follow_record(set, job);
    else if (verdict != NULL)
        follow_verdict(set, job, verdict->state);
    else if (bucket_is_gone(set, job->anchor, job->age_ms) || MUTANT(dropped_without_void))
        ask(set, job, WIRE_END_DROP);
    else
        ask(set, job, WIRE_RESOLVE_VOID);
}

void resolver_met_hold(struct vnode_set *set, uint32_t vnode, struct wire_key key)
{
    struct resolver *resolver = &set->lists->resolver;
    struct resolver_job *idle = NULL;
    COUNT(set->counters->refused_held);
    if (set->ring == NULL || key.key.bytes == 0 || !serves(set, vnode) || MUTANT(holds_met_stay))
        return;
    for (struct resolver_job *job = resolver->job; job < resolver->job + RESOLVER_JOBS; job++) {
        if (job->is_active && wire_key_equals(job->key, key))
            return;
        if (!job->is_active && job != resolver->job)
            idle = job;
    }
    const struct torc_command at = resolver_command(set, vnode, key);
    struct wire_doubt doubt;
    if (idle != NULL && kv_hold_of(set->services.store, vnode, &at, &doubt))
        begin(set, idle, vnode, &doubt);
}

static void take_answer(
    struct vnode_set *set, struct resolver_job *job, const struct wire_resolve *answer)
{
    struct resolver *resolver = &set->lists->resolver;
    if (job->verb == WIRE_RESOLVE_VOID) {
        resolver->verdict[resolver->verdicts++ % RESOLVER_VERDICTS] = (struct resolver_verdict){
            job->name, answer->state, set->chains.now_ns + resolver->old_ms * MS_NS};
        follow_verdict(set, job, answer->state);
    } else if (job->of_record && job->verb == WIRE_END_WRITE) {
        follow_record(set, job);
    } else {
        job->is_active = false;
        if (job != resolver->job) /* the client may have left more holds here */
            resolver->vnode[job->vnode].walk_ns = set->chains.now_ns;
    }
}

/* An answer that leads to a step is true for ever, so it counts for each job that asks the same. */
static void take_frame(struct vnode_set *set, const struct wire_resolve *frame)
{
    struct resolver *resolver = &set->lists->resolver;
    if (frame->asker != 0) {
        resolver_append(set, frame);
        return;
    }
    for (struct resolver_job *job = resolver->job; job < resolver->job + RESOLVER_JOBS; job++)
        if (job->is_active && job->verb == frame->verb && wire_tx_same(&job->name, &frame->name) &&
            wire_key_equals(key_asked(job), wire_resolve_key(frame)))
            take_answer(set, job, frame);
}

static void send_if_due(struct vnode_set *set, struct resolver_job *job)
{
    const struct ring *ring = set->ring;
    TORC_ASSERT(ring != NULL); /* no job begins without one */
    if (set->chains.now_ns >= job->due_ns) {
        const struct wire_key key = key_asked(job);
        job->is_active = job->pause_ns <= PAUSE_LAST_NS &&
                         ring_bucket_find(ring->bucket, ring->buckets, key.bucket) != NULL;
        if (!job->is_active)
            return;
        resolver_request(set, job->verb, &job->name, key);
        job->due_ns = set->chains.now_ns + job->pause_ns;
        job->pause_ns *= 2;
    }
    wake_at(set, job->due_ns);
}

/* ---- walks ---- */

static void read_piece(struct vnode_set *set, struct resolver_walk *walk)
{
    const struct wire_doubts_ask ask = {.from = walk->next, .states = ~WIRE_TX_HEURISTICS};
    struct kv_call call = {
        .command = resolver_command(set, walk->vnode, (struct wire_key){{&ask, sizeof ask}, 0}),
        .out_bytes = WALK_PIECE_BYTES};
    struct kv_outcome outcome;
    struct wire_doubts_head head;
    call.command.operation = WIRE_OP_DOUBTS;
    kv_ask(set->services.store, walk->vnode, &call, &outcome);
    TORC_ASSERT(outcome.status == TORC_STATUS_OK && outcome.body.bytes <= sizeof walk->piece);
    memcpy(walk->piece, outcome.body.data, outcome.body.bytes);
    memcpy(&head, walk->piece, sizeof head);
    walk->doubts = (struct torc_bytes){walk->piece + sizeof head, outcome.body.bytes - sizeof head};
    walk->next = head.next;
    walk->is_last = head.next == 0;
}

/* Gives the job the next old doubt, or reads one more piece. */
static void walk_on(struct vnode_set *set, struct resolver_walk *walk, struct resolver_job *job)
{
    struct wire_doubt doubt;
    walk->is_active = serves(set, walk->vnode);
    while (walk->is_active && !job->is_active && wire_doubt_next(&walk->doubts, &doubt)) {
        if (doubt.state != WIRE_TX_PREPARED)
            begin(set, job, walk->vnode, &doubt);
        else if (doubt.since_ms - 1 < walk->prepared_ms - 1) /* 0, unknown, is the latest */
            walk->prepared_ms = doubt.since_ms;
    }
    if (!walk->is_active || job->is_active)
        return;
    walk->is_active = !walk->is_last;
    if (walk->is_active)
        read_piece(set, walk);
    else
        set->lists->resolver.vnode[walk->vnode].prepared_ms = walk->prepared_ms;
}

/* The age is never too high: what a walk has found counts only until a marked branch ends. */
static void count_branches(struct vnode_set *set, uint32_t vnode, struct kv_doubts doubts)
{
    struct resolver_branches *branches = &set->lists->resolver.counting;
    struct resolver_vnode *state = &set->lists->resolver.vnode[vnode];
    if (doubts.marked != state->marked || state->marked == 0)
        state->prepared_ms = 0;
    if (doubts.marked == 0 || state->marked == 0) {
        kv_branches_mark(set->services.store, vnode,
            vnode_service_number(set, vnode, set->chains.chain[vnode].applied));
        state->marked_ns = set->chains.now_ns;
        doubts.marked = doubts.prepared;
    }
    state->marked = doubts.marked;
    const uint64_t age = state->prepared_ms != 0 ? age_ms(set, state->prepared_ms)
                                                 : (set->chains.now_ns - state->marked_ns) / MS_NS;
    branches->count += doubts.prepared;
    branches->oldest_ms = age > branches->oldest_ms ? age : branches->oldest_ms;
}

/* Heads walk while they have holds or records. */
static void plan_walk(struct vnode_set *set, uint32_t vnode)
{
    struct resolver *resolver = &set->lists->resolver;
    struct resolver_vnode *state = &resolver->vnode[vnode];
    const struct kv_doubts doubts =
        serves(set, vnode) ? kv_doubts_of(set->services.store, vnode) : (struct kv_doubts){0};
    if ((doubts.holds | doubts.records) == 0) {
        *state = (struct resolver_vnode){0};
        return;
    }
    const bool is_head = chain_is_head(&set->chains.chain[vnode]);
    if (!is_head || doubts.prepared == 0)
        state->marked = 0;
    else
        count_branches(set, vnode, doubts);
    if (is_head && state->walk_ns == 0) {
        const uint64_t pause_ns =
            resolver->old_ms * (MS_NS + MS_NS / 10) + doubts.items * WALK_KEY_NS;
        state->walk_ns =
            set->chains.now_ns + (pause_ns < WALK_LATEST_NS ? pause_ns : WALK_LATEST_NS);
    }
}

void resolver_scan(struct vnode_set *set, uint32_t count)
{
    struct resolver *resolver = &set->lists->resolver;
    struct resolver_walk *walk = &resolver->walk;
    if (resolver->first_day_ms == 0)
        resolver->first_day_ms = day_ms_of(set);
    if (set->ring == NULL || set->ring->level < LEVEL_ACTIONS || MUTANT(holds_unmet_stay))
        return;
    for (uint32_t i = 0; i < count && i < set->chains.vnodes && !walk->is_active; i++) {
        const uint32_t vnode = resolver->scanned = (resolver->scanned + 1) % set->chains.vnodes;
        uint64_t *walk_ns = &resolver->vnode[vnode].walk_ns;
        if (vnode == 0) {
            resolver->branches = resolver->counting;
            resolver->counting = (struct resolver_branches){0};
        }
        plan_walk(set, vnode);
        if (*walk_ns == 0 || set->chains.now_ns < *walk_ns)
            continue;
        *walk_ns = 0;
        *walk = (struct resolver_walk){.is_active = true, .vnode = vnode};
        wake_at(set, set->chains.now_ns);
    }
}

void resolver_step(struct vnode_set *set)
{
    struct resolver *resolver = &set->lists->resolver;
    for (const struct mailbox_packet *packet;
         (packet = mailbox_peek(resolver->from_control)) != NULL;
         mailbox_pop(resolver->from_control, 1))
        if (set->ring != NULL)
            take_frame(set, (const struct wire_resolve *)packet->data);
    if (resolver->walk.is_active && !resolver->job[0].is_active)
        walk_on(set, &resolver->walk, &resolver->job[0]);
    set->resolver_ns = UINT64_MAX;
    for (struct resolver_job *job = resolver->job; job < resolver->job + RESOLVER_JOBS; job++)
        if (job->is_active)
            send_if_due(set, job);
    if (resolver->walk.is_active && !resolver->job[0].is_active)
        wake_at(set, set->chains.now_ns + WALK_PIECE_NS);
}
