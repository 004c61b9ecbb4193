/* SPDX-License-Identifier: BSD-3-Clause
 *
 * INFO: pieces of what control keeps. No answer is longer than its question, so that nobody can
 * make a node send more than he sent himself.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/membership/control_internal.h"
#include "engine/membership/internal.h"
#include "engine/membership/transfers.h"

#define PLAN_PATIENCE_NS 500000000u

struct info_source {
    const uint8_t *bytes;
    uint32_t total;
    uint64_t generation;
};

static struct info_source info_stats(struct control *control, uint32_t offset)
{
    if (offset == 0 && (control->stats_generation == 0 ||
                           control->now_ns - control->stats_ns >= CONTROL_STATS_FRESH_NS)) {
        control_stats_write(control);
        control->stats_ns = control->now_ns;
        control->stats_generation++;
    }
    return (struct info_source){
        (const uint8_t *)control->stats, control->stats_bytes, control->stats_generation};
}

/* A text that `write` makes anew when it is asked for, unless it is fresh. */
static struct info_source info_text(struct membership *m, struct status_text *text,
    void (*write)(struct membership *m), uint32_t offset)
{
    uint64_t now_ns = m->control->now_ns;
    if (offset == 0 &&
        (text->generation == 0 || now_ns - text->made_ns >= CONTROL_STATS_FRESH_NS)) {
        write(m);
        text->made_ns = now_ns;
        text->generation++;
    }
    return (struct info_source){(const uint8_t *)text->status, text->bytes, text->generation};
}

static struct info_source info_live(struct membership *m, uint32_t offset)
{
    return info_text(m, &m->text, status_write, offset);
}

void info_status_outdated(struct membership *m)
{
    if (!MUTANT(status_before_command))
        m->text.made_ns = m->control->now_ns - CONTROL_STATS_FRESH_NS;
}

/* What a command changed shows at once. */
static struct info_source info_transfers(struct membership *m, uint32_t offset)
{
    if (offset == 0 && m->transfers.made_for != m->state.changes) {
        m->transfers.made_for = m->state.changes;
        m->transfers.made_ns = m->control->now_ns - CONTROL_STATS_FRESH_NS;
    }
    return info_text(m, &m->transfers, transfers_text_write, offset);
}

const char *control_stats_text(struct control *control, uint32_t *bytes)
{
    *bytes = info_stats(control, 0).total;
    return control->stats;
}

const char *control_status_text(struct control *control, uint32_t *bytes)
{
    *bytes = info_live(control->membership, 0).total;
    return control->membership->text.status;
}

/*
 * The plan, once all members have said how much they hold now: until then the question comes again.
 * One that does not answer is waited for no longer than PLAN_PATIENCE_NS.
 */
static struct info_source info_plan(struct membership *m, uint32_t offset)
{
    const uint64_t now_ns = m->control->now_ns;
    struct staged_plan *plan = &m->staged;
    const bool is_old = plan->generation == 0 || plan->made_for != m->state.changes ||
                        now_ns - plan->made_ns >= CONTROL_STATS_FRESH_NS;
    if (offset == 0 && is_old) {
        if (plan->asked_ns == 0 || now_ns - plan->asked_ns > 2 * PLAN_PATIENCE_NS)
            plan->asked_ns = now_ns;
        if (m->leader.leading && now_ns - plan->asked_ns < PLAN_PATIENCE_NS &&
            !capacity_all_said_since(m, plan->asked_ns))
            return (struct info_source){.bytes = (const uint8_t *)plan->text};
        staged_write(m);
        plan->asked_ns = 0;
        plan->made_ns = now_ns;
        plan->made_for = m->state.changes;
        plan->generation++;
    }
    return (struct info_source){(const uint8_t *)plan->text, plan->bytes, plan->generation};
}

uint64_t control_renewed(const struct control *control)
{
    const struct shared *shared = control->shared;
    uint64_t least = shared->renew;
    for (uint32_t w = 0; w < shared->workers; w++) {
        const uint64_t renewed = __atomic_load_n(&shared->worker[w].renewed, __ATOMIC_RELAXED);
        least = renewed < least ? renewed : least;
    }
    return least;
}

/* Whoever asks while one is under way, be it as the answer was lost, gets the number of that. */
static struct info_source info_snapshot(struct control *control, uint32_t offset)
{
    struct shared *shared = control->shared;
    struct text text;
    if (shared->kept == NULL)
        return (struct info_source){0};
    if (offset == 0 && control_renewed(control) == shared->renew)
        __atomic_store_n(&shared->renew, shared->renew + 1, __ATOMIC_RELAXED);
    text_init(&text, control->renewal, sizeof control->renewal);
    text_add_number(&text, shared->renew);
    return (struct info_source){
        (const uint8_t *)control->renewal, (uint32_t)text.bytes, shared->renew};
}

static struct info_source info_accounts(const struct control *control, uint32_t account)
{
    if (control->current == NULL)
        return (struct info_source){.bytes = (const uint8_t *)""};
    const struct account_table table = accounts_seen_by(control, account);
    return (struct info_source){(const uint8_t *)table.row,
        table.slots * (uint32_t)sizeof *table.row, table.changes + UINT64_C(1)};
}

/* What a question is about; nothing for a kind that does not exist. */
static struct info_source info_source(
    struct control *control, const struct wire_info *info, uint32_t account)
{
    if (info->kind == WIRE_INFO_ACCOUNTS)
        return info_accounts(control, account);
    if (info->kind == WIRE_INFO_STATS)
        return info_stats(control, info->offset);
    if (info->kind == WIRE_INFO_STATUS)
        return info_live(control->membership, info->offset);
    if (info->kind == WIRE_INFO_PLAN)
        return info_plan(control->membership, info->offset);
    if (info->kind == WIRE_INFO_TRANSFERS)
        return info_transfers(control->membership, info->offset);
    if (info->kind == WIRE_INFO_SNAPSHOT)
        return info_snapshot(control, info->offset);
    if (info->kind == WIRE_INFO_RING) {
        const struct control_image *image = ring_image_of(control, info->generation);
        return (struct info_source){image->bytes, image->count, image->generation};
    }
    return (struct info_source){0};
}

static uint16_t info_status(const struct info_source *source, const struct wire_info *info)
{
    if (source->bytes == NULL)
        return TORC_STATUS_INVALID;
    if (source->generation == 0)
        return TORC_STATUS_NOT_READY;
    if (info->generation != 0 && info->generation != source->generation)
        return TORC_STATUS_WRONG_EPOCH;
    return info->offset <= source->total ? TORC_STATUS_OK : TORC_STATUS_INVALID;
}

/* Who gets no ring hears why: what this node says stands in the way, into `text`. */
static struct info_source info_reason(
    const struct control *control, char text[CONTROL_TROUBLE_BYTES])
{
    control_trouble(control, text, CONTROL_TROUBLE_BYTES);
    return (struct info_source){(const uint8_t *)text, (uint32_t)strlen(text), 0};
}

void control_info(struct control *control, const struct wire_view *view, struct torc_addr from)
{
    const struct wire_info *info = (const struct wire_info *)view->frames;
    uint8_t buffer[WIRE_PACKET_BYTES];
    char reason[CONTROL_TROUBLE_BYTES];
    struct wire_builder builder;
    struct wire_packet header = control_header(control, WIRE_CHUNK);
    control->counters.info_received++;
    if (view->header.length < WIRE_PACKET_MIN + sizeof(struct wire_chunk))
        return; /* no room for any answer */
    const uint32_t account = view->header.sender;
    const bool may_ask = info->kind == WIRE_INFO_RING || info->kind == WIRE_INFO_ACCOUNTS ||
                         accounts_is_admin(control->membership, account, from);
    struct info_source source =
        may_ask ? info_source(control, info, account) : (struct info_source){0};
    header.receiver_incarnation = account;
    header.number = view->header.number;
    header.receiver_worker = view->header.sender_worker;
    wire_start(&builder, buffer, sizeof buffer, &header);
    uint16_t status = may_ask ? info_status(&source, info) : TORC_STATUS_FORBIDDEN;
    if (status == TORC_STATUS_NOT_READY && control->membership->outside.removed_epoch != 0)
        status = TORC_STATUS_NO_MEMBER; /* no waiting brings it a ring */
    const bool excused = status == TORC_STATUS_NOT_READY && info->offset == 0;
    if (excused)
        source = info_reason(control, reason);
    uint32_t room = (uint32_t)(view->header.length - WIRE_PACKET_MIN - sizeof(struct wire_chunk)) &
                    ~(WIRE_ALIGN - 1);
    if (MUTANT(chunk_longer))
        room = WIRE_CHUNK_BYTES_MAX;
    uint32_t left = status == TORC_STATUS_OK || excused ? source.total - info->offset : 0;
    uint32_t bytes = left < room ? left : room;
    if (bytes > WIRE_CHUNK_BYTES_MAX)
        bytes = WIRE_CHUNK_BYTES_MAX;
    struct wire_chunk *chunk =
        (struct wire_chunk *)wire_add(&builder, WIRE_FRAME_CHUNK, (uint32_t)sizeof *chunk + bytes);
    chunk->kind = info->kind;
    chunk->offset = info->offset;
    chunk->generation = source.generation;
    chunk->total = source.total;
    chunk->status = status;
    chunk->bytes = (uint16_t)bytes;
    if (bytes > 0)
        memcpy(chunk + 1, source.bytes + info->offset, bytes);
    control_send(control, buffer, wire_seal(&builder, control->cluster), from);
    control->counters.info_answered++;
}
