/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Requests from clients that make entries: what the head does with them.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/create.h"
#include "engine/replication/vnode_internal.h"
#include "engine/services/service.h"

bool vnode_has_bucket_any(
    const struct ring *ring, const struct ring_class *class, const struct wire_request *request)
{
    const struct ring_bucket *bucket =
        ring_bucket_find(ring->bucket, ring->buckets, request->bucket);
    return bucket != NULL && bucket->class == class->number &&
           (bucket->state == RING_BUCKET_SERVES || MUTANT(removed_bucket_serves));
}

bool vnode_places_key_any(const struct ring *ring, const struct ring_class *class,
    const struct wire_request *request, uint64_t hash, uint16_t partition, uint16_t *position)
{
    const struct ring_bucket *bucket =
        ring_bucket_find(ring->bucket, ring->buckets, request->bucket);
    if (bucket == NULL)
        return false; /* it was removed meanwhile */
    const struct ring_hash place = ring_hash_part(
        (enum torc_hash) class->hash, bucket, hash, wire_request_key(request), request->key_bytes);
    *position = ring_position(class->partitions, ring_hash_top(&place), partition);
    return ring_partition(class, &place) == partition;
}

static void vnode_busy(
    struct vnode_set *set, const struct vnode_caller *caller, const struct wire_request *request)
{
    uint64_t nonce = request->operation == WIRE_OP_SESSION_OPEN ? request->argument : 0;
    if (!MUTANT(busy_silent))
        vnode_reply(set, caller, TORC_STATUS_BUSY, nonce, VNODE_BUSY_DELAY_US);
}

/* Creates the entry of a request that was never seen, if there is room. `hash` and `position` as in
 * chain_create. */
static void vnode_create(struct vnode_set *set, uint32_t vnode, const struct wire_request *request,
    uint64_t hash, uint16_t position, const struct vnode_caller *caller)
{
    uint32_t bytes = (uint32_t)(sizeof(struct wire_entry) - sizeof *request) + request->length;
    const bool draining = set->draining;
    uint64_t *why =
        draining ? &set->counters->busy_draining : chain_refuses(&set->chains, vnode, bytes);
    if (draining || why != NULL) {
        COUNT(*why);
        vnode_busy(set, caller, request);
        return;
    }
    if (TORC_UNLIKELY(set->no_space) && set->vnode[vnode].durable && !MUTANT(full_disk_ignored)) {
        uint64_t nonce = request->operation == WIRE_OP_SESSION_OPEN ? request->argument : 0;
        COUNT(set->counters->refused_no_space);
        vnode_reply(set, caller, TORC_STATUS_NO_SPACE, nonce, 100 * VNODE_BUSY_DELAY_US);
        return;
    }
    if (MUTANT(reply_before_commit) && request->operation >= WIRE_OP_PUT)
        vnode_reply(set, caller, TORC_STATUS_OK, log_last(set->chains.log, vnode) + 1, 0);
    if (request->operation >= WIRE_OP_PUT)
        session_in_flight(set->sessions, vnode, request);
    chain_create(
        &set->chains, vnode, request, caller->address, hash, vnode_stamp(set, vnode, position));
    vnode_advance(set, vnode);
}

/* Is an entry that opens the same session under way? Openings are rare, and so is this walk. */
static bool vnode_open_in_flight(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *open)
{
    const struct log_stream *log = set->chains.log;
    for (uint64_t i = set->vnode[vnode].applied + 1; i <= log_last(log, vnode); i++) {
        const struct wire_request *request = &log_entry(log, vnode, i)->request;
        if (request->operation == WIRE_OP_SESSION_OPEN && request->argument == open->argument &&
            memcmp(&request->session, &open->session, sizeof open->session) == 0)
            return true;
    }
    return false;
}

/* How many sessions there are once all that is in the log is applied. */
static uint32_t vnode_sessions_to_come(const struct vnode_set *set, uint32_t vnode)
{
    const struct log_stream *log = set->chains.log;
    uint32_t count = session_count(set->sessions, vnode);
    if (MUTANT(sessions_to_come_uncounted))
        return count;
    for (uint64_t i = set->vnode[vnode].applied + 1; i <= log_last(log, vnode); i++) {
        const uint16_t operation = log_entry(log, vnode, i)->request.operation;
        count += operation == WIRE_OP_SESSION_OPEN;
        count -= operation == WIRE_OP_SESSION_CLOSE && count > 0;
    }
    return count;
}

/* Does this head take new entries at all, whatever room there is? */
static bool vnode_takes_entries(const struct vnode_set *set, uint32_t vnode)
{
    return !set->draining &&
           (!set->no_space || !set->vnode[vnode].durable || MUTANT(full_disk_ends_sessions));
}

bool vnode_may_append(struct vnode_set *set, uint32_t vnode)
{
    return vnode_takes_entries(set, vnode) &&
           chain_refuses(&set->chains, vnode, (uint32_t)sizeof(struct wire_entry)) == NULL;
}

void vnode_append_own(struct vnode_set *set, uint32_t vnode, struct wire_request *request)
{
    wire_request_sign(request);
    chain_create(
        &set->chains, vnode, request, (struct torc_addr){0}, 0, vnode_stamp(set, vnode, 0));
    vnode_advance(set, vnode);
}

bool vnode_close_idle(struct vnode_set *set, uint32_t vnode, uint64_t idle_ns)
{
    struct wire_request request = {.length = sizeof request, .operation = WIRE_OP_SESSION_CLOSE};
    uint64_t now_ns = set->chains.now_ns;
    /* room first: a session that is found is marked, and not found again */
    if (now_ns <= idle_ns || !vnode_may_append(set, vnode) ||
        !session_idle(set->sessions, vnode, now_ns - idle_ns, &request.session))
        return false;
    vnode_append_own(set, vnode, &request);
    return true;
}

/* A client that leaves frees its session for others. If this is lost, idleness ends it. */
static void vnode_leave(
    struct vnode_set *set, uint32_t vnode, const struct wire_request *request, uint64_t life)
{
    if (set->vnode[vnode].refuses != 0 || !vnode_may_append(set, vnode) ||
        !session_leave(set->sessions, vnode, &request->session, life))
        return;
    chain_create(
        &set->chains, vnode, request, (struct torc_addr){0}, 0, vnode_stamp(set, vnode, 0));
    vnode_advance(set, vnode);
}

/*
 * An account may have half of a partition's sessions. True if it may open one more, perhaps after
 * an entry that ends an idle one of its own.
 */
static bool vnode_account_may_open(struct vnode_set *set, uint32_t vnode, uint16_t account)
{
    const struct log_stream *log = set->chains.log;
    const uint64_t now_ns = set->chains.now_ns,
                   kept_ns = ring_session_kept_ns(&set->ring->class[0]);
    struct wire_request close = {.length = sizeof close, .operation = WIRE_OP_SESSION_CLOSE};
    uint32_t count = session_count_of(set->sessions, vnode, account);
    for (uint64_t i = set->vnode[vnode].applied + 1; i <= log_last(log, vnode); i++) {
        const struct wire_request *request = &log_entry(log, vnode, i)->request;
        count += request->operation == WIRE_OP_SESSION_OPEN && request->session.number == account;
        count -= request->operation == WIRE_OP_SESSION_CLOSE && count > 0 &&
                 wire_session_account(&request->session) == account;
    }
    if (2 * count < set->ring->class[0].sessions || MUTANT(account_takes_all_sessions))
        return true;
    if (now_ns <= kept_ns || !vnode_may_append(set, vnode) ||
        !session_idle_of(set->sessions, vnode, account, now_ns - kept_ns, &close.session))
        return false;
    vnode_append_own(set, vnode, &close);
    COUNT(set->counters->sessions_ended);
    return true;
}

static void vnode_sessions_full(
    struct vnode_set *set, const struct vnode_caller *caller, uint64_t nonce)
{
    COUNT(set->counters->refused_sessions_full);
    vnode_reply(set, caller, TORC_STATUS_SESSIONS_FULL, nonce, 100 * VNODE_BUSY_DELAY_US);
}

/*
 * Opens a session. Where none is free the entry that ends the idlest one goes before the entry that
 * opens this one, so that the new client need not ask again.
 */
static void vnode_open(struct vnode_set *set, uint32_t vnode, const struct wire_request *request,
    struct vnode_caller caller)
{
    struct wire_session session;
    if (session_by_opener(set->sessions, vnode, session_opener(request), &session)) {
        COUNT(set->counters->answered_again);
        caller.session = session;
        vnode_reply(set, &caller, TORC_STATUS_OK, request->argument, 0);
        return;
    }
    if (vnode_open_in_flight(set, vnode, request)) {
        COUNT(set->counters->retry_in_flight);
        return;
    }
    const uint16_t account = session_opener(request).account;
    if (account != 0 && vnode_takes_entries(set, vnode) &&
        !vnode_account_may_open(set, vnode, account)) {
        vnode_sessions_full(set, &caller, request->argument);
        return;
    }
    if (vnode_takes_entries(set, vnode) &&
        vnode_sessions_to_come(set, vnode) >= set->ring->class[0].sessions) {
        const uint64_t kept_ns =
            MUTANT(session_ended_in_use) ? 0 : ring_session_kept_ns(&set->ring->class[0]);
        if (!vnode_close_idle(set, vnode, kept_ns)) {
            vnode_sessions_full(set, &caller, request->argument);
            return;
        }
        COUNT(set->counters->sessions_ended);
    }
    vnode_create(set, vnode, request, 0, 0, &caller);
}

/*
 * Is the session's own entry in the log, not yet known here as committed? The client heard of it
 * from the tail, before this member did.
 */
static bool vnode_session_to_come(
    const struct vnode_set *set, uint32_t vnode, const struct wire_session *session)
{
    const struct log_stream *log = set->chains.log;
    const uint64_t sequence = session->number & SESSION_NUMBER_MAX;
    if (sequence <= set->vnode[vnode].applied || sequence > log_last(log, vnode))
        return false;
    const struct wire_entry *entry = log_entry(log, vnode, sequence);
    return entry->request.operation == WIRE_OP_SESSION_OPEN &&
           session_epoch(entry) == session->epoch && session_number(entry) == session->number;
}

/* What a session's verdict on a request that is no news means to its client. */
static void vnode_known_request(struct vnode_set *set, uint32_t vnode, enum session_verdict verdict,
    const struct vnode_caller *caller, const struct torc_answer *answer)
{
    switch (verdict) {
    case SESSION_IN_FLIGHT: /* the tail will answer, or, once it is applied here, this member */
        COUNT(set->counters->retry_in_flight);
        break;
    case SESSION_ANSWERED:
        COUNT(set->counters->answered_again);
        vnode_reply_answer(set, vnode_reply_epoch(set, caller), caller, answer);
        break;
    case SESSION_STALE:
        COUNT(set->counters->drop_stale_request);
        break;
    case SESSION_AHEAD:
        vnode_reply(set, caller, TORC_STATUS_BUSY, 0, VNODE_BUSY_DELAY_US);
        break;
    default:
        if (vnode_session_to_come(set, vnode, &caller->session))
            vnode_reply(set, caller, TORC_STATUS_BUSY, 0, VNODE_BUSY_DELAY_US);
        else
            vnode_reply(set, caller, TORC_STATUS_UNKNOWN_SESSION, 0, 0);
    }
}

/* Does the head take no new writes now? Then it says why. */
static bool vnode_refused(
    struct vnode_set *set, uint32_t vnode, const struct vnode_caller *caller, uint64_t nonce)
{
    uint8_t refuses = set->vnode[vnode].refuses;
    if (TORC_LIKELY(refuses == 0))
        return false;
    if ((refuses & VNODE_TOO_FEW) != 0) {
        COUNT(set->counters->refused_too_few);
        vnode_reply(set, caller, TORC_STATUS_TOO_FEW, nonce, 100 * VNODE_BUSY_DELAY_US);
    } else if ((refuses & VNODE_DISK_FULL) != 0) {
        COUNT(set->counters->refused_no_space);
        vnode_reply(set, caller, TORC_STATUS_NO_SPACE, nonce, 100 * VNODE_BUSY_DELAY_US);
    } else if ((refuses & VNODE_UNSAID) != 0) {
        vnode_reply(set, caller, TORC_STATUS_BUSY, nonce, VNODE_BUSY_DELAY_US);
    } else if (!set->chains.lease) {
        COUNT(set->counters->refused_no_lease);
        vnode_reply(set, caller, TORC_STATUS_NO_LEASE, nonce, VNODE_BUSY_DELAY_US);
    } else {
        return false;
    }
    return true;
}

/* Does the service take such a write? */
static inline uint16_t vnode_accepts(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request)
{
    return MUTANT(unknown_is_logged)
               ? TORC_STATUS_OK
               : service_accepts(set->service, vnode, request->operation, request->argument);
}

/* The same, without asking the service about what it always takes. */
static inline bool vnode_accepts_known(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request)
{
    const uint64_t accepted = set->accepted[request->operation / 64] >> request->operation % 64;
    return TORC_LIKELY((accepted & 1) != 0 && request->argument == 0) ||
           vnode_accepts(set, vnode, request) == TORC_STATUS_OK;
}

/*
 * What this release cannot carry out is refused before it is in a log: a later release would carry
 * it out when it reads that log, and so have another state than the others. Returns OK if it can.
 */
static uint16_t vnode_unknown(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request)
{
    const struct torc_service *service = set->service;
    if (!vnode_has_bucket(set->ring, vnode_class(set, vnode), request))
        return TORC_STATUS_NO_BUCKET;
    if (request->bucket != 0 && request->operation < WIRE_OP_PUT)
        return TORC_STATUS_INVALID;
    if (request->operation == WIRE_OP_NOOP || request->operation == WIRE_OP_TIME ||
        request->operation == WIRE_OP_LIMITS || request->operation == WIRE_OP_CLEAR)
        return TORC_STATUS_INVALID; /* those are for heads alone */
    if ((request->flags & WIRE_RESTORES) != 0)
        return vnode_restores_refusal(set, request);
    if (request->flags != 0) {
        if (request->flags > (WIRE_EXPIRES | WIRE_KEEPS_EXPIRY) ||
            request->operation < WIRE_OP_PUT || service->ops->due == NULL)
            return TORC_STATUS_INVALID;
        if (set->time_ms == 0)
            return TORC_STATUS_NOT_READY; /* nobody could say when the key ends */
    }
    if (request->operation < WIRE_OP_PUT)
        return request->operation <= WIRE_OP_SESSION_CLOSE ? TORC_STATUS_OK
                                                           : TORC_STATUS_NO_SERVICE;
    return vnode_accepts(set, vnode, request);
}

void vnode_request(struct vnode_set *set, uint32_t vnode, const struct wire_request *request,
    const struct vnode_caller *caller)
{
    const uint16_t unknown = vnode_unknown(set, vnode, request);
    if (unknown != TORC_STATUS_OK) {
        vnode_reply(set, caller, unknown, 0, 0);
        return;
    }
    if (request->operation == WIRE_OP_SESSION_OPEN) {
        if (request->session.epoch != caller->life) {
            vnode_reply(set, caller, TORC_STATUS_INVALID, request->argument, 0);
            return;
        }
        if (vnode_refused(set, vnode, caller, request->argument))
            return;
        vnode_open(set, vnode, request, *caller);
        return;
    }
    if (request->operation == WIRE_OP_SESSION_CLOSE) {
        vnode_leave(set, vnode, request, caller->life);
        return;
    }
    if (WIRE_OP_IS_READ(request->operation)) {
        vnode_reply(set, caller, TORC_STATUS_INVALID, 0, 0);
        return;
    }
    struct torc_answer answer;
    enum session_verdict verdict =
        session_request(set->sessions, vnode, request, caller->life, set->chains.now_ns, &answer);
    if (verdict != SESSION_NEW) {
        vnode_known_request(set, vnode, verdict, caller, &answer);
        return;
    }
    if (vnode_refused(set, vnode, caller, 0))
        return;
    uint16_t position;
    uint64_t hash = vnode_hash(request);
    if (vnode_places_key(
            set->ring, vnode_class(set, vnode), request, hash, caller->partition, &position))
        vnode_create(set, vnode, request, hash, position, caller);
    else
        vnode_reply(set, caller, TORC_STATUS_WRONG_PARTITION, 0, 0);
}

/* Does this node play the head for the frame's vnode, in the frame's epoch? Answers if not. */
static uint32_t vnode_as_head(struct vnode_set *set, const struct wire_frame *frame,
    const struct vnode_caller *caller, uint64_t nonce)
{
    uint32_t vnode = vnode_find(set, frame->class, frame->partition);
    if (vnode == VNODE_NONE || (set->vnode[vnode].refuses & VNODE_OUTSIDE) != 0 ||
        (!chain_is_head(&set->chains.chain[vnode]) && !MUTANT(two_writers))) {
        COUNT(set->counters->drop_not_a_vnode);
        const bool waits = vnode_waits(set, frame);
        vnode_reply(set, caller, waits ? TORC_STATUS_WAITING : TORC_STATUS_WRONG_NODE, nonce,
            waits ? 100 * VNODE_BUSY_DELAY_US : 0);
        return VNODE_NONE;
    }
    uint64_t epoch = set->chains.chain[vnode].epoch;
    if (frame->epoch != epoch) {
        if (frame->epoch < epoch)
            COUNT(set->counters->drop_old_epoch);
        else
            COUNT(set->counters->drop_new_epoch);
        vnode_reply(set, caller, TORC_STATUS_WRONG_EPOCH, nonce, 0);
        return VNODE_NONE;
    }
    return vnode;
}

/*
 * A write that nothing speaks against, as most: one test after the other, and the entry is made.
 * False, and nothing happened: what it is, and what its client is told, is for vnode_request.
 */
static inline bool vnode_write_at_once(
    struct vnode_set *set, const struct wire_frame *frame, struct vnode_client client)
{
    const struct wire_request *request = (const struct wire_request *)(frame + 1);
    const uint32_t vnode = vnode_of_frame(set, frame);
    if (vnode == VNODE_NONE || !wire_request_is_usual(request) || set->draining || set->no_space)
        return false;
    const struct chain *chain = &set->chains.chain[vnode];
    if (!chain_is_head(chain) || frame->epoch != chain->epoch || set->vnode[vnode].refuses != 0 ||
        !vnode_accepts_known(set, vnode, request))
        return false;
    const uint64_t hash = ring_hash_quick(wire_usual_key(request), request->key_bytes);
    const uint32_t bytes =
        (uint32_t)(sizeof(struct wire_entry) - sizeof *request) + request->length;
    uint16_t position;
    if (!vnode_places_key(set->ring, &set->ring->class[frame->class], request, hash,
            frame -> partition, &position) ||
        chain_refuses(&set->chains, vnode, bytes) != NULL || MUTANT(reply_before_commit) ||
        !session_take(set->sessions, vnode, request, client.life, set->chains.now_ns))
        return false;
    chain_create(
        &set->chains, vnode, request, client.address, hash, vnode_stamp(set, vnode, position));
    vnode_advance_soon(set, vnode);
    return true;
}

void vnode_write(struct vnode_set *set, const struct wire_frame *frame, struct vnode_client client)
{
    COUNT(set->counters->client_requests);
    if (TORC_LIKELY(vnode_write_at_once(set, frame, client)))
        return;
    vnode_apply_all(set);
    const struct wire_request *request = (const struct wire_request *)(frame + 1);
    struct vnode_caller caller = vnode_caller_of(frame, request, client.address);
    caller.life = client.life;
    uint64_t nonce = request->operation == WIRE_OP_SESSION_OPEN ? request->argument : 0;
    uint32_t vnode = vnode_as_head(set, frame, &caller, nonce);
    if (vnode != VNODE_NONE)
        vnode_request(set, vnode, request, &caller);
}

/* ---- large requests, in parts ---- */

/* `part_bytes`: how long the client's parts are. */
static void vnode_ack_parts(struct vnode_set *set, const struct vnode_caller *caller,
    uint32_t part_bytes, uint32_t parts, uint64_t bitmap, uint32_t delay_us)
{
    struct wire_builder *builder =
        outbox_open(&set->outbox, caller->address, sizeof(struct wire_part_ack));
    if (builder == NULL)
        return;
    struct wire_part_ack *ack =
        (struct wire_part_ack *)wire_add(builder, WIRE_FRAME_PART_ACK, sizeof *ack);
    ack->frame.class = caller->class;
    ack->frame.partition = caller->partition;
    ack->frame.epoch = vnode_reply_epoch(set, caller);
    ack->frame.flags = wire_part_flags(part_bytes);
    ack->session = caller->session;
    ack->number = caller->number;
    ack->parts = parts;
    ack->delay_us = delay_us;
    ack->bitmap = bitmap;
}

static struct assembly *vnode_assembly(
    struct vnode_set *set, uint32_t vnode, const struct wire_write_part *part)
{
    struct assembly_name name = {.vnode = vnode,
        .major = {part->session.epoch, part->session.number},
        .minor = part->number};
    const uint32_t part_bytes = wire_part_bytes(&part->frame);
    struct assembly *assembly = assembly_find(&set->requests, &name);
    if (assembly == NULL &&
        assembly_may_start(&set->requests, wire_session_account(&part->session)))
        assembly = assembly_start(&set->requests, &name, part->total, set->chains.now_ns);
    /* Another length than before: the client has found out what its path takes, and begins again.
     */
    if (assembly != NULL && assembly->part_bytes != part_bytes)
        assembly_cut(assembly, part_bytes);
    return assembly;
}

/*
 * Should a part of this request be taken at all? Asks the session, by the little that a part says
 * of its request: with awaited_behind 0 it claims nothing about others, but that could make the
 * session forget answers that are still awaited, so it is asked with the widest claim there is.
 */
static enum session_verdict vnode_part_verdict(struct vnode_set *set, uint32_t vnode,
    const struct wire_write_part *part, uint64_t life, struct torc_answer *answer)
{
    uint64_t widest = set->ring->class[0].session_window - 1u;
    struct wire_request probe = {.session = part->session,
        .number = part->number,
        .awaited_behind = (uint16_t)(part->number - 1 < widest ? part->number - 1 : widest)};
    return session_request(set->sessions, vnode, &probe, life, set->chains.now_ns, answer);
}

static void vnode_whole_request(struct vnode_set *set, uint32_t vnode, struct assembly *assembly,
    const struct vnode_caller *caller)
{
    const struct wire_request *request = (const struct wire_request *)assembly->bytes;
    if (wire_request_check(request, assembly->total) != WIRE_TAKEN ||
        request->number != caller->number ||
        memcmp(&request->session, &caller->session, sizeof request->session) != 0) {
        COUNT(set->counters->drop_bad_part);
        vnode_ack_parts(set, caller, assembly->part_bytes, 0, 0, VNODE_BUSY_DELAY_US);
        assembly_end(&set->requests, assembly);
        return;
    }
    vnode_request(set, vnode, request, caller);
    assembly_end(&set->requests, assembly);
}

static void vnode_take_part(struct vnode_set *set, uint32_t vnode,
    const struct wire_write_part *part, const struct vnode_caller *caller)
{
    const uint32_t part_bytes = wire_part_bytes(&part->frame);
    struct assembly *assembly = vnode_assembly(set, vnode, part);
    if (assembly == NULL) {
        COUNT(set->counters->busy_parts);
        vnode_ack_parts(set, caller, part_bytes, 0, 0, 10 * VNODE_BUSY_DELAY_US);
        return;
    }
    if (!assembly_add(
            assembly, part->total, part->offset, (const uint8_t *)(part + 1), set->chains.now_ns)) {
        COUNT(set->counters->drop_bad_part);
        return;
    }
    vnode_ack_parts(set, caller, part_bytes, assembly->gapless, assembly_bitmap(assembly), 0);
    if (assembly_whole(assembly))
        vnode_whole_request(set, vnode, assembly, caller);
}

void vnode_write_part(
    struct vnode_set *set, const struct wire_write_part *part, struct vnode_client client)
{
    struct vnode_caller caller = {.address = client.address,
        .life = client.life,
        .class = part->frame.class,
        .partition = part->frame.partition,
        .session = part->session,
        .number = part->number};
    COUNT(set->counters->client_requests);
    uint32_t vnode = vnode_as_head(set, &part->frame, &caller, 0);
    if (vnode == VNODE_NONE)
        return;
    struct torc_answer answer;
    enum session_verdict verdict = vnode_part_verdict(set, vnode, part, client.life, &answer);
    if (verdict == SESSION_NEW) {
        vnode_take_part(set, vnode, part, &caller);
        return;
    }
    const uint32_t part_bytes = wire_part_bytes(&part->frame);
    if (verdict == SESSION_IN_FLIGHT) /* all parts came: the client need not send them again */
        vnode_ack_parts(
            set, &caller, part_bytes, (part->total + part_bytes - 1) / part_bytes, 0, 0);
    vnode_known_request(set, vnode, verdict, &caller, &answer);
}
