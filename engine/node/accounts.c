/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/node/accounts.h"
#include "engine/store/kv/kv_scan_changes.h"

#include <string.h>

#include "engine/wire/fragments.h"
#include "engine/wire/operations.h"

#define RATE_DELAY_US  25000u /* after which a refused client asks again, at the earliest */
#define RATE_FRAGMENTS 64u    /* later fragments of large values that count as one request */

static __attribute__((noinline)) void count(
    struct worker *worker, enum account_refusal why, uint32_t id, struct torc_addr from)
{
    account_refuse(&worker->side->refusals, why, id, from, worker->vnodes.chains.now_ns);
}

/* ---- sessions ---- */

static uint64_t account_named_by(const struct wire_frame *frame)
{
    if (frame->type == WIRE_FRAME_WRITE_FRAGMENT)
        return wire_session_account(&((const struct wire_write_fragment *)frame)->session);
    const struct wire_request *request = wire_request_of(frame);
    return request->operation == WIRE_OP_SESSION_OPEN ? request->session.number
                                                      : wire_session_account(&request->session);
}

const struct account *accounts_sender(
    struct worker *worker, const struct wire_view *view, struct torc_addr from)
{
    const uint32_t id = view->header.sender;
    const struct account *account =
        worker->ring != NULL ? account_find(&worker->ring->accounts, id) : NULL;
    if (account == NULL) {
        count(worker, ACCOUNT_REFUSED_unknown, id, from);
        return NULL;
    }
    const uint8_t *cursor = view->frames;
    for (const struct wire_frame *frame; (frame = wire_next(view, &cursor)) != NULL;)
        if (account_named_by(frame) != id) {
            count(worker, ACCOUNT_REFUSED_session, id, from);
            return NULL;
        }
    return account;
}

/* ---- rights and keys ---- */

static bool has_rights(const struct account *account, const struct wire_frame *frame)
{
    const struct wire_request *request = wire_request_of(frame);
    unsigned needed = frame->type == WIRE_FRAME_READ ? ACCOUNT_READ : ACCOUNT_WRITE;
    /* The results of a write are for its sender, whatever its rights are. */
    if (frame->type == WIRE_FRAME_READ && request->operation == WIRE_OP_ANSWER)
        needed = 0;
    if (request != NULL && wire_operation_is_engines(request->operation) &&
        wire_operations[request->operation].sender != WIRE_SENDER_CLIENT)
        needed = ACCOUNT_ADMIN;
    /* A restored record raises the versions of all keys of its partition. */
    if (request != NULL && (request->flags & WIRE_RESTORES) != 0)
        needed |= ACCOUNT_ADMIN;
    return (account->rights & needed) == needed;
}

/* True if the key of a request is the account's. Nothing has checked a first fragment yet. */
static bool has_key(const struct account *account, const struct wire_frame *frame)
{
    const struct wire_request *request = wire_request_of(frame);
    if (request == NULL)
        return true;
    if (request->operation < WIRE_OP_PUT || request->operation > WIRE_OP_SCAN)
        return true; /* it has no key, or lists_admit.c checks it */
    const uint8_t *key = wire_request_key(request);
    return key + request->key_bytes <= (const uint8_t *)frame + frame->length &&
           account_has_bucket(account, request->bucket) &&
           account_has_key(account, key, request->key_bytes);
}

/*
 * Returns a scan that finds only keys of the account, or NULL. If the scan's prefix covers exactly
 * one prefix of the account, the scan gets that one. So a scan of all keys lists the account's.
 */
static __attribute__((noinline)) const struct wire_frame *scan_within(
    const struct account *account, const struct wire_frame *frame, struct accounts_scan *scan)
{
    const struct wire_request *request = (const struct wire_request *)(frame + 1);
    const uint8_t *key = wire_request_key(request), *text = wire_request_value(request);
    const uint32_t bytes = wire_request_value_bytes(request);
    const bool of_all_buckets = wire_scan_is_frozen(request->key_bytes) &&
                                key[offsetof(struct torc_scan_frozen, all_buckets)] != 0;
    /* frozen_scan.c takes the other buckets out of a scan of items. */
    if (!account_has_bucket(account, request->bucket) ||
        (of_all_buckets && account->buckets != 0 && !kv_scan_is_of_items(key[0])))
        return NULL;
    if (account_has_key(account, text, bytes))
        return frame;
    const struct account_prefix *prefix = account_prefix_under(account, text, bytes);
    if (prefix == NULL || request->flags != 0 || request->key_bytes > sizeof(struct wire_scan_ask))
        return NULL;
    *scan = (struct accounts_scan){.frame = *frame, .request = *request};
    memcpy(scan->payload, key, request->key_bytes);
    memcpy(scan->payload + request->key_bytes, prefix->text, prefix->bytes);
    scan->request.length = (uint32_t)sizeof *request + request->key_bytes + prefix->bytes;
    scan->frame.length = (uint16_t)wire_pad((uint32_t)sizeof *frame + scan->request.length);
    wire_request_sign(&scan->request);
    return &scan->frame;
}

/* ---- rate ---- */

static uint32_t cost_ns(const struct account *account, const struct wire_frame *frame)
{
    const struct wire_request *request = wire_request_of(frame);
    const bool continues =
        request == NULL ||
        ((request->operation == WIRE_OP_GET || request->operation == WIRE_OP_ANSWER) &&
            (uint32_t)request->argument >= TORC_KEY_BYTES_MAX);
    const uint32_t whole_ns = 1000000000u / account->rate;
    return continues ? whole_ns / RATE_FRAGMENTS : whole_ns;
}

/* T26: a stage that has to wait still shows that its client is alive. The frame may be a first
 * fragment, which nothing has checked. */
static __attribute__((noinline)) void keep_lease(struct worker *worker,
    const struct account *account, const struct wire_frame *frame, uint64_t wait_ns)
{
    const struct wire_request *request = wire_request_of(frame);
    struct wire_tx_name name;
    if (request == NULL || request->operation != WIRE_OP_COMMIT)
        return;
    const uint8_t *flags = wire_request_key(request) + request->key_bytes;
    if (flags + 1 + sizeof name > (const uint8_t *)frame + frame->length ||
        (*flags & WIRE_PART_OPEN) == 0)
        return;
    memcpy(&name, flags + 1, sizeof name);
    if (name.account == account->id)
        resolver_met_delay(&worker->vnodes, &name, wait_ns);
}

struct lists_accounts accounts_of_lists(struct worker *worker)
{
    return (struct lists_accounts){.refusals = &worker->side->refusals, .rates = &worker->rates};
}

/* ---- requests ---- */

static __attribute__((noinline)) const struct wire_frame *refuse(struct worker *worker,
    const struct account *account, const struct wire_frame *frame, struct torc_addr from,
    enum account_refusal why, uint32_t delay_us)
{
    const struct wire_request *request = wire_request_of(frame);
    const uint16_t status =
        why == ACCOUNT_REFUSED_rate ? TORC_STATUS_RATE_LIMIT : TORC_STATUS_FORBIDDEN;
    count(worker, why, account->id, from);
    if (request == NULL || request->operation != WIRE_OP_SESSION_CLOSE) /* never answered */
        vnode_refuse_frame(&worker->vnodes, frame, from, status, delay_us);
    return NULL;
}

const struct wire_frame *accounts_admit(struct worker *worker, const struct account *account,
    const struct wire_frame *frame, struct torc_addr from, struct accounts_scan *scan)
{
    const struct wire_frame *admitted = frame;
    if (!has_rights(account, frame))
        return refuse(worker, account, frame, from, ACCOUNT_REFUSED_right, 0);
    if (frame->type == WIRE_FRAME_READ && wire_request_of(frame)->operation == WIRE_OP_SCAN)
        admitted = scan_within(account, frame, scan);
    else if (!has_key(account, frame))
        admitted = NULL;
    if (admitted == NULL)
        return refuse(worker, account, frame, from, ACCOUNT_REFUSED_key, 0);
    if (account->rate == 0)
        return admitted;
    const uint64_t now_ns = worker->vnodes.chains.now_ns;
    const uint64_t wait_ns = rate_wait_ns(&worker->rates, account->id, now_ns);
    if (wait_ns == 0) {
        rate_charge(&worker->rates, account->id, cost_ns(account, frame), now_ns);
        return admitted;
    }
    keep_lease(worker, account, frame, wait_ns);
    return refuse(worker, account, frame, from, ACCOUNT_REFUSED_rate,
        (uint32_t)(wait_ns / 1000) + RATE_DELAY_US);
}

bool accounts_may_ask_control(
    struct worker *worker, const struct wire_view *view, struct torc_addr from)
{
    const struct mailbox *mailbox = &worker->side->to_control;
    const uint64_t used = mailbox_used(mailbox);
    unsigned own = 0;
    for (uint64_t back = 0; back < used; back++) {
        const struct wire_packet *header =
            (const struct wire_packet *)mailbox_put_before(mailbox, back)->data;
        own += (header->type == WIRE_INFO || header->type == WIRE_ADMIN) &&
               header->sender == view->header.sender;
    }
    if (used < SHARED_MAILBOX_SLOTS / 2 && own < SHARED_MAILBOX_SLOTS / 4)
        return true;
    count(worker, ACCOUNT_REFUSED_busy, view->header.sender, from);
    return false;
}
