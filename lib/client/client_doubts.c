/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/client/client_doubts.h"

#include <stdlib.h>
#include <string.h>

#include "engine/client/lists.h"
#include "engine/ring/range.h"
#include "lib/client/client_host.h"

/* ---- the walk ---- */

struct piece {
    struct torc_client *client;
    const struct client_doubts_call *call;
    bool has_ended;
    enum torc_status status;
    uint32_t next;
};

static enum torc_status visit_all(struct piece *piece, struct torc_bytes answer)
{
    const struct client_core *core = piece->client->core;
    struct wire_doubts_head head;
    struct wire_doubt doubt;
    if (answer.bytes < sizeof head)
        return TORC_STATUS_INVALID;
    memcpy(&head, answer.data, sizeof head);
    piece->next = head.next;
    struct torc_bytes rest = {
        (const uint8_t *)answer.data + sizeof head, answer.bytes - sizeof head};
    while (wire_doubt_next(&rest, &doubt)) {
        doubt.anchor.bucket = client_core_bucket_number(core, doubt.anchor.bucket);
        doubt.key.bucket = client_core_bucket_number(core, doubt.key.bucket);
        if (!piece->call->visit(piece->call->context, &doubt))
            return TORC_STATUS_BUSY;
    }
    return rest.bytes == 0 ? TORC_STATUS_OK : TORC_STATUS_INVALID;
}

static void answered(void *context, const struct client_result *result)
{
    struct piece *piece = context;
    piece->has_ended = true;
    piece->client->ended++;
    piece->status = result->outcome == TORC_DONE
                        ? visit_all(piece, (struct torc_bytes){result->value, result->value_bytes})
                        : result->status;
}

/* Asks for the piece at `piece->next`, and waits. */
static enum torc_status ask(struct piece *piece, uint32_t range, uint64_t deadline_ns)
{
    const struct wire_doubts_ask question = {.from = piece->next, .states = piece->call->states};
    struct client_call call = {.operation = WIRE_OP_DOUBTS,
        .bucket = piece->call->bucket,
        .key = &question,
        .key_bytes = sizeof question,
        .argument = piece->call->as_applied ? WIRE_AS_APPLIED : 0,
        .deadline_ns = deadline_ns,
        .done = answered,
        .context = piece};
    piece->has_ended = false;
    if (client_core_submit_range(piece->client->core, &call, range) != 0)
        return TORC_STATUS_BUSY;
    piece->client->wake_ns = 0;
    client_poll_until(piece->client, &piece->has_ended, UINT64_MAX);
    return piece->status;
}

enum torc_status client_each_doubt(
    struct torc_client *client, const struct client_doubts_call *call)
{
    struct piece piece = {.client = client, .call = call};
    struct torc_ring_info ring;
    if (torc_client_ring(client, call->timeout_ns, &ring) != 0)
        return TORC_STATUS_TIMED_OUT;
    uint64_t deadline_ns = client_deadline(call->timeout_ns);
    for (uint32_t range = 0; range != RING_NO_RANGE;) {
        const struct ring_class *class = client_bucket_class(client, call->bucket);
        if (class == NULL)
            return TORC_STATUS_NO_BUCKET;
        const uint32_t roots = ring_roots(class), narrowed = ring_range_narrowed(class, range);
        if (narrowed != range) /* each of its parts is walked from the start */
            piece.next = 0;
        range = narrowed;
        const enum torc_status status = ask(&piece, range, deadline_ns);
        if (status == TORC_STATUS_WRONG_PARTITION && client_now_ns() < deadline_ns)
            continue;
        if (status != TORC_STATUS_OK)
            return status;
        deadline_ns = client_deadline(call->timeout_ns);
        if (piece.next == 0)
            range = ring_range_next(roots, range);
    }
    return TORC_STATUS_OK;
}

/* ---- one branch ---- */

uint32_t client_range_of(const struct torc_client *client, struct wire_key key)
{
    const struct ring *ring = client_ring_table(client);
    const uint32_t place = client_core_place(client->core, key.bucket, key.key);
    return place != RING_NO_PLACE
               ? ring_range_of(ring_class_of(ring, place), ring_name_of(ring, place).partition)
               : RING_NO_RANGE;
}

static bool take_state(void *context, const struct wire_doubt *doubt)
{
    struct client_branch *branch = context;
    if ((doubt->name.flags & WIRE_TX_BRANCH) != 0 && doubt->name.account == branch->account &&
        wire_key_equals(doubt->anchor, branch->anchor))
        branch->state = doubt->state;
    return true;
}

enum torc_status client_branch_state(
    struct torc_client *client, struct wire_key anchor, uint64_t timeout_ns, uint8_t *state)
{
    struct client_branch branch = {.anchor = anchor, .account = client->config.account};
    const struct client_doubts_call call = {.bucket = anchor.bucket,
        .states = ~WIRE_TX_HOLDS,
        .timeout_ns = timeout_ns,
        .visit = take_state,
        .context = &branch};
    const uint64_t deadline_ns = client_deadline(timeout_ns);
    const size_t bytes = anchor.key.bytes + WIRE_TX_ID_BYTES + 1;
    uint8_t record[TORC_KEY_BYTES_MAX] = {0};
    struct torc_ring_info ring;
    if (bytes > sizeof record)
        return TORC_STATUS_INVALID;
    if (torc_client_ring(client, timeout_ns, &ring) != 0)
        return TORC_STATUS_TIMED_OUT;
    memcpy(record, anchor.key.data, anchor.key.bytes);
    record[bytes - 1] = 1;
    anchor.bucket = client_core_bucket_id(client->core, anchor.bucket);
    enum torc_status status;
    do {
        struct piece piece = {.client = client,
            .call = &call,
            .next = wire_doubt_position(ring_hash_in(anchor.bucket, record, bytes))};
        const uint32_t range = client_range_of(client, anchor);
        status = range != RING_NO_RANGE ? ask(&piece, range, deadline_ns) : TORC_STATUS_NO_BUCKET;
    } while (status == TORC_STATUS_WRONG_PARTITION && client_now_ns() < deadline_ns);
    *state = branch.state;
    return status;
}

/* ---- prepared branches ---- */

static bool add_branch(void *context, const struct wire_doubt *doubt)
{
    struct client_branches *branches = context;
    if (branches->count == branches->capacity) {
        const size_t capacity = 2 * branches->capacity + 16;
        struct client_branch *more = reallocarray(branches->branch, capacity, sizeof *more);
        if (more == NULL)
            return false;
        branches->branch = more;
        branches->capacity = capacity;
    }
    const struct torc_bytes key = doubt->anchor.key;
    void *copy = malloc(key.bytes);
    if (copy == NULL)
        return false;
    branches->branch[branches->count++] = (struct client_branch){
        .anchor = {{memcpy(copy, key.data, key.bytes), key.bytes}, doubt->anchor.bucket},
        .since_ms = doubt->since_ms,
        .keys = doubt->keys,
        .account = doubt->name.account,
        .state = doubt->state};
    return true;
}

static int by_anchor(const void *one, const void *other)
{
    const struct wire_key a = ((const struct client_branch *)one)->anchor;
    const struct wire_key b = ((const struct client_branch *)other)->anchor;
    if (a.bucket != b.bucket)
        return a.bucket - b.bucket;
    if (a.key.bytes != b.key.bytes)
        return a.key.bytes < b.key.bytes ? -1 : 1;
    return memcmp(a.key.data, b.key.data, a.key.bytes);
}

static int by_age(const void *one, const void *other)
{
    const struct client_branch *a = one, *b = other;
    if (a->since_ms == b->since_ms)
        return by_anchor(a, b);
    return a->since_ms < b->since_ms ? -1 : 1;
}

enum torc_status client_branches_find(struct torc_client *client, uint16_t bucket,
    uint64_t timeout_ns, struct client_branches *branches)
{
    const enum torc_status status =
        client_each_doubt(client, &(struct client_doubts_call){.bucket = bucket,
                                      .states = 1u << WIRE_TX_PREPARED | WIRE_TX_HEURISTICS,
                                      .timeout_ns = timeout_ns,
                                      .visit = add_branch,
                                      .context = branches});
    struct client_branch *branch = branches->branch;
    if (branches->count == 0)
        return status;
    qsort(branch, branches->count, sizeof *branch, by_anchor);
    size_t unique = 1;
    for (size_t i = 1; i < branches->count; i++) {
        if (by_anchor(&branch[unique - 1], &branch[i]) == 0)
            free((void *)branch[i].anchor.key.data);
        else
            branch[unique++] = branch[i];
    }
    branches->count = unique;
    qsort(branch, unique, sizeof *branch, by_age);
    return status;
}

void client_branches_free(struct client_branches *branches)
{
    for (size_t i = 0; i < branches->count; i++)
        free((void *)branches->branch[i].anchor.key.data);
    free(branches->branch);
    *branches = (struct client_branches){0};
}
