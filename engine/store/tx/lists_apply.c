/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Applies HOLD, COMMIT, VOID and END. As for a put, the session decides whether the request is new.
 * It keeps results of up to 7 bytes. Each member keeps longer ones in its buffer, and the session
 * has their ticket (C7).
 */
#include <string.h>

#include "engine/base/prng.h"
#include "engine/replication/apply.h"
#include "engine/replication/memory/headroom.h"
#include "engine/store/expiry.h"
#include "engine/store/kv/tx/kv_actions.h"
#include "engine/store/ordered_logs.h"
#include "engine/store/tx/lists.h"

static_assert(WIRE_RESULTS_BYTES_MAX <= WIRE_KEPT_BYTES_MAX, "all results can be kept");

struct vnode_lists *lists_create(struct arena *arena, uint64_t log_bytes, uint32_t vnodes)
{
    struct vnode_lists *lists = ARENA_ARRAY(arena, struct vnode_lists, 1);
    struct vnode_lists made = {.paused_until_ns = ARENA_ARRAY(arena, uint64_t, vnodes)};
    made.resolver.vnode = ARENA_ARRAY(arena, struct resolver_vnode, vnodes);
    write_results_create(&made.of_writes, arena, log_bytes);
    answers_create(&made.of_reads, arena, log_bytes / 8, WIRE_KEPT_BYTES_MAX);
    if (lists != NULL)
        *lists = made;
    return lists;
}

void lists_begin(struct vnode_lists *lists, uint64_t seed, struct lists_accounts accounts)
{
    lists->read_ticket = prng_next(&(struct prng){seed}) << 8 | WIRE_TICKET_READ;
    lists->accounts = accounts;
}

void lists_reply(struct vnode_set *set, uint32_t vnode, const struct vnode_caller *caller,
    const struct torc_answer *answer)
{
    const uint64_t epoch = set->chains.chain[vnode].epoch, word = answer->result;
    const struct answers *answers = NULL;
    const struct answer *kept =
        answer->bytes != 0 && (uint8_t)word == WIRE_TICKET_ENTRY
            ? write_results_find(&set->machine->lists->of_writes, lists_answer_name(caller, word),
                  set->chains.now_ns, &answers)
            : NULL;
    if (kept == NULL || kept->bytes > WIRE_REPLY_RESULTS_MAX) {
        vnode_reply_answer(set, epoch, caller, answer);
        return;
    }
    const uint32_t bytes = (uint32_t)sizeof word + kept->bytes;
    struct wire_builder *builder = outbox_open(
        &set->outbox, caller->address, wire_pad((uint32_t)sizeof(struct wire_reply) + bytes));
    if (builder == NULL)
        return;
    struct wire_reply *reply = vnode_reply_frame(builder, epoch, caller, bytes);
    reply->status = answer->status;
    reply->version = answer->version;
    reply->total = reply->bytes = (uint16_t)bytes;
    memcpy(reply + 1, &word, sizeof word);
    answers_copy(answers, kept, 0, kept->bytes, (uint8_t *)(reply + 1) + sizeof word);
    COUNT(set->counters->client_replies);
}

static struct answer_name name_of(const struct wire_entry *entry)
{
    const struct vnode_caller caller = vnode_caller_of_entry(entry);
    return lists_answer_name(&caller, wire_ticket_of_entry(entry));
}

/* Returns what the session keeps of the results. */
static uint64_t keep(
    struct vnode_set *set, const struct wire_entry *entry, struct torc_bytes results)
{
    uint64_t word = 0;
    if (results.bytes < WIRE_TICKET_ENTRY) {
        memcpy(&word, results.data, results.bytes);
        return word << 8 | results.bytes;
    }
    if (results.bytes > WIRE_REPLY_RESULTS_MAX)
        origins_note(
            &set->machine->lists->origins, name_of(entry), lists_request_key(&entry->request));
    write_results_keep(&set->machine->lists->of_writes, name_of(entry), results,
        entry->request.argument != 0, set->chains.now_ns);
    return wire_ticket_of_entry(entry);
}

static void execute(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry,
    struct kv_outcome *outcome)
{
    const struct wire_request *request = &entry->request;
    struct kv_call call = {
        .command = vnode_command(request, entry->hash,
            vnode_service_number(set, vnode, entry->sequence), set->chains.chain[vnode].time_ms),
        .results_limit = (uint32_t)request->argument};
    vnode_command_time(set, vnode, &call.command);
    if ((request->flags & WIRE_EXPIRES) != 0) {
        uint64_t expiry;
        memcpy(&expiry, request + 1, sizeof expiry);
        expiry_into_command(request, &call.command);
        call.command.flags &= (uint8_t)~TORC_COMMAND_EXPIRES;
        call.margin_ms = (uint32_t)(expiry - WIRE_LIST_EXPIRY);
    }
    *outcome = (struct kv_outcome){.status = TORC_STATUS_NO_SERVICE};
    if (store_serves(set, vnode))
        kv_act(store_kv(set), vnode, &call, outcome);
    if (outcome->has_groups)
        headroom_want(set, vnode);
    if (TORC_UNLIKELY(ordered_logs_is_stream(lists_request_key(request).key)))
        ordered_logs_notice(set, lists_request_key(request), outcome->has_groups);
    if (outcome->due_ms != 0)
        expiry_note(set, vnode_cluster_time(set, vnode, outcome->due_ms));
}

static void count_commit(struct counters *counters, const struct wire_request *request)
{
    struct wire_part part;
    if (!wire_part_open(
            WIRE_OP_COMMIT, lists_request_key(request), lists_request_body(request), &part))
        return;
    if ((part.flags & WIRE_PART_OPEN) != 0 && part.stage != WIRE_STAGE_DECIDE)
        COUNT_ADD(counters->tx_opened, part.stage == WIRE_STAGE_BEGIN);
    else if ((part.flags & WIRE_PART_TRY) != 0)
        COUNT(counters->lists_read);
    else if ((part.flags & WIRE_PART_NAMED) == 0)
        COUNT(counters->lists_applied);
    else if ((part.name.flags & WIRE_TX_BRANCH) != 0)
        COUNT(counters->tx_prepared);
    else
        COUNT(counters->tx_committed);
}

/* For the answer to a VOID, or to a step on a branch. */
static void note_record(struct vnode_set *set, uint32_t vnode, const struct wire_request *request,
    struct torc_bytes results)
{
    struct wire_record record;
    const struct wire_key anchor = lists_request_key(request);
    if (!wire_record_read(results, &record))
        return;
    COUNT_ADD(set->counters->tx_voided,
        request->operation == WIRE_OP_VOID && record.state == WIRE_TX_NEVER);
    if (record.state == WIRE_TX_COMMITTED && wire_tx_is_open(&record.name) &&
        anchor.key.bytes <= TORC_LIST_KEY_BYTES_MAX)
        resolver_met_record(set, vnode, &record.name, anchor);
}

static void note_hold(
    struct vnode_set *set, uint32_t vnode, const struct wire_request *request, struct wire_key key)
{
    struct wire_part part;
    const bool is_open = wire_part_open(request->operation, lists_request_key(request),
                             lists_request_body(request), &part) &&
                         (part.flags & WIRE_PART_OPEN) != 0;
    resolver_met_hold(set, vnode, key, is_open ? &part.name : NULL);
}

/* Only the tail counts, so the sum of all nodes is the cluster's. */
static void count(struct vnode_set *set, uint32_t vnode, const struct wire_request *request,
    const struct kv_outcome *outcome)
{
    const uint8_t operation = request->operation;
    if (outcome->status == TORC_STATUS_HELD)
        note_hold(set, vnode, request, (struct wire_key){outcome->key, outcome->bucket});
    if (outcome->status != TORC_STATUS_OK)
        COUNT_ADD(
            set->counters->lists_refused, operation == WIRE_OP_HOLD || operation == WIRE_OP_COMMIT);
    else if (operation == WIRE_OP_COMMIT)
        count_commit(set->counters, request);
    else if (operation == WIRE_OP_HOLD)
        COUNT(set->counters->tx_holds);
    else if (outcome->body.bytes != 0)
        note_record(set, vnode, request, outcome->body);
}

/* A batch that may use the headroom asks only for its own memory. The leader might be able to lend
 * that much, but not the headroom on top of it. */
static bool is_deferred(struct vnode_set *set, uint32_t vnode, const struct kv_outcome *outcome)
{
    const uint64_t keeps_free = outcome->may_use_headroom ? 0 : headroom_blocks(set, vnode);
    return vnode_limits_defer(set, vnode, outcome->blocks + keeps_free);
}

static void apply_once(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry,
    struct torc_answer *answer)
{
    const struct wire_request *request = &entry->request;
    struct session *session;
    struct kv_outcome outcome;
    if (!vnode_request_is_new(set, vnode, request, &session, answer))
        return;
    execute(set, vnode, entry, &outcome);
    if (outcome.status == TORC_STATUS_FULL && is_deferred(set, vnode, &outcome)) {
        vnode_request_defer(set, session, request, answer);
        return;
    }
    *answer = (struct torc_answer){.status = outcome.status, .version = outcome.version};
    if (outcome.body.bytes != 0) {
        answer->bytes = sizeof answer->result;
        answer->result = keep(set, entry, outcome.body);
    }
    session_applied(set->sessions, vnode, session, request, answer);
    if (chain_is_tail(&set->chains.chain[vnode]))
        count(set, vnode, request, &outcome);
}

static void apply_for_resolver(
    struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    struct kv_outcome outcome;
    execute(set, vnode, entry, &outcome);
    if (!chain_is_tail(&set->chains.chain[vnode]))
        return;
    if (set->chains.chain[vnode].answers)
        resolver_reply(set, entry, &outcome);
    count(set, vnode, &entry->request, &outcome);
}

void lists_apply(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    const struct chain *chain = &set->chains.chain[vnode];
    struct torc_answer answer;
    if (wire_is_no_session(&entry->request.session)) {
        apply_for_resolver(set, vnode, entry);
        return;
    }
    apply_once(set, vnode, entry, &answer);
    if (entry->request.argument != 0)
        write_results_release_unfilled(&set->machine->lists->of_writes, name_of(entry));
    if (answer.status == TORC_STATUS_OK && chain->answers && entry->client_port != 0) {
        const struct vnode_caller caller = vnode_caller_of_entry(entry);
        lists_reply(set, vnode, &caller, &answer);
    } else {
        tail_answer(set, chain, entry, &entry->request.session, &answer);
    }
}
