/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Appends. While one batch is in flight, the next one fills (L2).
 *
 *   LOOKING     reads the log's last batch, which becomes the anchor
 *   APPENDING   sends the first unwritten batch
 *   SEARCHING   reads on from the anchor, since the cluster has forgotten that batch's outcome (L3)
 *
 * A batch that is complete does not wait for the answer to the one before it. It leaves as a
 * *follower*, which expects the id that its predecessor gets if no other writer comes between
 * (L17). Answers are taken in order, so the phases above concern only the first unwritten batch. If
 * that one is not in the log, none of its followers can be, and they are sent again.
 *
 * The pipeline is counted in bytes, and follows the path (rule A1), as far as the head has memory.
 *
 * An atomic append is one batch of the queue, which becomes several in the log (atomic.c). Its id
 * is that of the last one. It travels alone.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "engine/client/core.h"
#include "lib/log/log.h"

#define BATCH_BYTES     65536u /* unless it has only one entry */
#define QUEUE_BYTES     (4u << 20)
#define CAUTION_BATCHES 8u /* go one by one after a sign that followers would be sent in vain */
#define MEMORY_NS       10000000u   /* before another attempt, if this process had no memory */
#define UNLOCKED_NS     2000000000u /* between two locking appends, at most */
#define ANY             UINT64_MAX

/* In flight: on any path, and at most. A head with the default memory keeps a little over 2 MiB of
 * one chain's entries until they are committed, and refuses more. */
#define SHARE_BYTES      (15u * BATCH_BYTES)
#define FLIGHT_BYTES_MAX (30u * BATCH_BYTES)
#define ACTIONS_BYTES    1024u /* that a request has beside its batch, unless its key is long */

static_assert(BATCH_BYTES <= 1u << OLOG_INDEX_BITS, "each entry of a batch has a position");

struct buffer {
    void *data;
    size_t bytes, capacity;
};

/* What must hold for a batch to be appended. */
struct conditions {
    uint64_t term;    /* in which the entries were submitted; 0: they need no role */
    uint64_t foreign; /* IF_CURRENT: the reader's count at that time; otherwise ANY */
    uint64_t after;   /* the position of the log's last entry, or TORC_LOG_ANYWHERE */
};

struct olog_queued {
    struct olog_queued *next;
    struct buffer value, calls;
    struct conditions conditions;
    uint32_t atomic;          /* the entries of its only call; 0: each entry has a call */
    bool has_looked;          /* for the log's end, since `after` was beyond it */
    uint64_t yields_since_ns; /* to the handle's other requests, before this attempt; 0: not yet */
    uint64_t nonce;           /* of the last attempt; 0: the batch still takes entries */
    uint64_t number, stamp;   /* 0: it is not known to be in the log */
    bool may_exist;           /* the last attempt was not refused */
    enum torc_status failure; /* OK: none */
};

/* ---- the queue ---- */

static bool reserve(struct buffer *buffer, size_t more)
{
    if (buffer->bytes + more <= buffer->capacity)
        return true;
    void *grown = realloc(buffer->data, 2 * buffer->bytes + more);
    if (grown == NULL)
        return false;
    buffer->data = grown;
    buffer->capacity = 2 * buffer->bytes + more;
    return true;
}

void olog_writer_free(struct olog_writer *writer)
{
    for (struct olog_queued *batch; (batch = writer->spare) != NULL; free(batch)) {
        writer->spare = batch->next;
        free(batch->value.data);
        free(batch->calls.data);
    }
}

/* Keeps the memory of a batch that has ended. A busy writer keeps several, since growing a buffer
 * copies its entries. But only one of them may be far longer than its batch needed. */
static void keep_spare(struct olog_writer *writer, struct olog_queued *batch)
{
    const bool is_busy = writer->first != NULL;
    const bool is_oversized = batch->value.capacity > 4 * batch->value.bytes;
    if (batch->value.capacity > QUEUE_BYTES || (is_busy && writer->spare != NULL && is_oversized)) {
        free(batch->value.data);
        free(batch->calls.data);
        batch->value = batch->calls = (struct buffer){0};
    }
    if (!is_busy)
        olog_writer_free(writer);
    batch->next = writer->spare;
    writer->spare = batch;
}

/* Removes the first spare batch from its list. */
static void take_spare(struct olog_writer *writer)
{
    struct olog_queued *batch = writer->spare;
    writer->spare = batch->next;
    batch->next = NULL;
}

/* Empties the first spare batch, and returns it. NULL: there is no memory. */
static struct olog_queued *prepare_spare(struct olog_writer *writer, struct conditions conditions)
{
    if (writer->spare == NULL)
        writer->spare = calloc(1, sizeof *writer->spare);
    struct olog_queued *batch = writer->spare;
    if (batch == NULL)
        return NULL;
    *batch = (struct olog_queued){.next = batch->next,
        .value = {batch->value.data, sizeof(struct olog_header), batch->value.capacity},
        .calls = {batch->calls.data, 0, batch->calls.capacity},
        .conditions = conditions};
    return batch;
}

/* Returns 0 if the handle takes an append now. */
static int admit(const struct torc_log *log)
{
    if (log->status != TORC_STATUS_OK)
        return -TORC_ESTOPPED;
    if (olog_primary_forbids(log))
        return -TORC_EREFUSED;
    return log->writer.bytes >= QUEUE_BYTES ? -TORC_EAGAIN : 0;
}

/*
 * Adds a call with its entries, which take `room` bytes at most, to the last or the spare batch.
 *
 * Rule L2 (Batching). While a batch is in flight, the writer fills the next one. That divides the
 * cost of an append without a timer. Planted bugs: olog_fills_sent_batch.
 */
static int enqueue(struct torc_log *log, struct olog_queued *batch,
    const struct torc_bytes *entries, size_t count, size_t room, struct olog_call call)
{
    struct olog_writer *writer = &log->writer;
    if (batch == NULL || !reserve(&batch->value, room) || !reserve(&batch->calls, sizeof call))
        return -TORC_ENOMEM;
    if (batch == writer->spare) {
        *(writer->last != NULL ? &writer->last->next : &writer->first) = batch;
        writer->last = batch;
        writer->unwritten = writer->unwritten != NULL ? writer->unwritten : batch;
        take_spare(writer);
        writer->bytes += batch->value.bytes;
    }
    uint8_t *const start = (uint8_t *)batch->value.data + batch->value.bytes, *end = start;
    for (size_t i = 0; i < count; i++)
        end = olog_entry_write(end, entries[i]);
    struct olog_call *calls = batch->calls.data;
    calls[batch->calls.bytes / sizeof call] = olog_call_begin(log, call.callback, call.context);
    batch->value.bytes += (size_t)(end - start);
    batch->calls.bytes += sizeof call;
    writer->bytes += (size_t)(end - start) + sizeof call;
    return 0;
}

int torc_log_append(struct torc_log *log, struct torc_bytes data, uint32_t flags,
    torc_callback callback, void *context)
{
    if (log == NULL || (data.data == NULL && data.bytes != 0) ||
        (flags != 0 && (flags != TORC_LOG_IF_CURRENT || log->options.apply == NULL)))
        return -TORC_EINVAL;
    const int error = data.bytes > TORC_LOG_ENTRY_BYTES_MAX ? -TORC_ETOOBIG : admit(log);
    if (error != 0)
        return error;
    const struct conditions conditions = {.term = log->primary.told,
        .foreign = flags != 0 ? log->reader.foreign : ANY,
        .after = TORC_LOG_ANYWHERE};
    const size_t room = OLOG_LENGTH_BYTES_MAX + data.bytes;
    struct olog_queued *batch = log->writer.last;
    if (batch == NULL || batch->nonce != 0 || batch->atomic != 0 ||
        memcmp(&batch->conditions, &conditions, sizeof conditions) != 0 ||
        batch->value.bytes + room > BATCH_BYTES)
        batch = prepare_spare(&log->writer, conditions);
    return enqueue(log, batch, &data, 1, room, (struct olog_call){callback, context});
}

int torc_log_append_atomic(struct torc_log *log, const struct torc_bytes *entries, size_t count,
    uint64_t after, torc_callback callback, void *context)
{
    if (log == NULL || entries == NULL || count == 0 ||
        (after != TORC_LOG_ANYWHERE && log->options.apply == NULL))
        return -TORC_EINVAL;
    if (count > TORC_LOG_ATOMIC_ENTRIES_MAX)
        return -TORC_ETOOBIG;
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        if (entries[i].data == NULL && entries[i].bytes != 0)
            return -TORC_EINVAL;
        bytes += entries[i].bytes;
        if (entries[i].bytes > TORC_LOG_ENTRY_BYTES_MAX || bytes > TORC_LOG_ATOMIC_BYTES_MAX)
            return -TORC_ETOOBIG;
    }
    const int error = admit(log);
    if (error != 0)
        return error;
    struct olog_queued *batch = prepare_spare(&log->writer,
        (struct conditions){.term = log->primary.told, .foreign = ANY, .after = after});
    if (batch != NULL && count > 1) /* one entry needs no parts, so every release can read it */
        batch->atomic = (uint32_t)count;
    return enqueue(log, batch, entries, count, bytes + count * OLOG_LENGTH_BYTES_MAX,
        (struct olog_call){callback, context});
}

static struct olog_split split_of(const struct torc_log *log, const struct olog_queued *batch)
{
    const struct olog_header *header = batch->value.data;
    return (struct olog_split){
        .part = {.nonce = header->nonce, .time_ms = header->time_ms, .later = batch->atomic},
        .left = {header + 1, batch->value.bytes - sizeof *header},
        .part_bytes = log->writer.part_bytes};
}

/* Returns the position of the entry with which the batch's first call ends. */
static uint64_t first_position(const struct torc_log *log, const struct olog_queued *batch)
{
    uint32_t index = 0;
    if (batch->atomic != 0)
        for (struct olog_split split = split_of(log, batch); olog_split_next(&split);)
            index = split.part.count - 1;
    return batch->number << OLOG_INDEX_BITS | index;
}

/* Moves what follows the first `kept` bytes to the end of another buffer, which has room for it. */
static void move_rest(struct buffer *from, size_t kept, struct buffer *to)
{
    TORC_ASSERT(to->data != NULL && to->bytes + from->bytes - kept <= to->capacity);
    memcpy((uint8_t *)to->data + to->bytes, (uint8_t *)from->data + kept, from->bytes - kept);
    to->bytes += from->bytes - kept;
    from->bytes = kept;
}

/* Moves the second half of a refused batch into a new one behind it, so that an entry that is too
 * long fails none before it. False: the batch has only one entry, or there is no memory. */
static bool halve(struct olog_writer *writer, struct olog_queued *batch)
{
    TORC_ASSERT(!batch->may_exist && writer->followers == 0);
    const size_t kept = batch->calls.bytes / sizeof(struct olog_call) / 2;
    struct olog_queued *rest = kept != 0 ? prepare_spare(writer, batch->conditions) : NULL;
    if (rest == NULL || !reserve(&rest->value, batch->value.bytes) ||
        !reserve(&rest->calls, batch->calls.bytes))
        return false;
    const struct olog_header *header = batch->value.data;
    struct torc_bytes entries = {header + 1, batch->value.bytes - sizeof *header}, entry;
    for (size_t i = 0; i < kept; i++)
        (void)olog_entry_next(&entries, &entry);
    move_rest(&batch->value, batch->value.bytes - entries.bytes, &rest->value);
    move_rest(&batch->calls, kept * sizeof(struct olog_call), &rest->calls);
    take_spare(writer);
    rest->next = batch->next;
    batch->next = rest;
    writer->last = writer->last == batch ? rest : writer->last;
    writer->bytes += sizeof *header;
    return true;
}

/* Ends the calls of a batch that has left the queue. `failure` counts unless it is in the log. */
static void report(struct torc_log *log, struct olog_queued *batch, enum torc_status failure)
{
    const struct olog_call *call = batch->calls.data;
    struct torc_result result = {.outcome = TORC_DONE};
    if (batch->number != 0) {
        result.version = first_position(log, batch);
    } else {
        result.outcome = batch->may_exist ? TORC_OUTCOME_UNKNOWN : TORC_REFUSED;
        result.status = failure;
    }
    log->writer.bytes -= batch->value.bytes + batch->calls.bytes;
    for (size_t i = 0; i < batch->calls.bytes / sizeof *call; i++) {
        olog_call_end(log, call[i], &result);
        result.version += batch->number != 0;
    }
    keep_spare(&log->writer, batch);
}

void olog_writer_report(struct torc_log *log)
{
    struct olog_writer *writer = &log->writer;
    struct olog_queued *batch;
    while ((batch = writer->first) != NULL && batch != writer->unwritten &&
           (log->options.apply == NULL || batch->number <= log->reader.whole)) {
        writer->first = batch->next;
        writer->last = batch->next != NULL ? writer->last : NULL;
        report(log, batch, TORC_STATUS_OK);
    }
    if (batch == NULL || (batch->failure == TORC_STATUS_OK && log->status == TORC_STATUS_OK))
        return;
    /* L3. Appends that these callbacks make begin a new queue. */
    const enum torc_status failure = log->status != TORC_STATUS_OK ? log->status : batch->failure;
    writer->first = writer->last = writer->unwritten = NULL;
    for (struct olog_queued *next; batch != NULL; batch = next) {
        next = batch->next;
        report(log, batch, failure);
    }
}

static bool has_entries_of(const struct olog_queued *own, const struct olog_batch *batch)
{
    const uint8_t *entries = (const uint8_t *)own->value.data + sizeof(struct olog_header);
    if (own->atomic != 0 || batch->is_part)
        return batch->is_part && own->atomic == batch->earlier + batch->count;
    return own->value.bytes - sizeof(struct olog_header) == batch->entries.bytes &&
           (entries == batch->entries.data ||
               memcmp(entries, batch->entries.data, batch->entries.bytes) == 0);
}

const struct olog_call *olog_writer_recognize(struct torc_log *log, const struct olog_batch *batch)
{
    for (struct olog_queued *own = log->writer.first;
         own != NULL && own->nonce != 0 && own->number <= batch->number; own = own->next) {
        if (own->nonce == batch->nonce && (own->number == 0 || own->stamp == batch->stamp) &&
            has_entries_of(own, batch)) {
            own->number = batch->number;
            own->stamp = batch->stamp;
            return own->calls.data;
        }
        if (own->nonce == batch->nonce || own->number == batch->number)
            olog_end(log, TORC_STATUS_MISMATCH);
    }
    return NULL;
}

/* ---- requests ---- */

/* Returns the request of the batch that is so many places behind the first unwritten one. */
static struct olog_request *request_at(struct olog_writer *writer, uint32_t places)
{
    return &writer->pipeline[(writer->request - writer->pipeline + places) % OLOG_PIPELINE];
}

/* Call once the first unwritten batch is given up or is to be sent again. Its followers have their
 * answers by then. */
static void drop_followers(struct olog_writer *writer)
{
    struct olog_queued *batch = writer->unwritten;
    for (uint32_t i = 1; i <= writer->followers; i++, batch = batch->next) {
        const enum olog_answer answer = olog_take(request_at(writer, i));
        TORC_ASSERT(answer != OLOG_NONE);
        batch->next->may_exist =
            batch->may_exist && (answer == OLOG_DONE || answer == OLOG_UNKNOWN);
    }
    writer->followers = 0;
}

void olog_writer_note_full(struct torc_log *log)
{
    log->writer.is_full = log->autosave.is_forced = true;
}

static void fail(struct torc_log *log, enum torc_status status)
{
    TORC_ASSERT(log->writer.followers == 0);
    log->writer.unwritten->failure = status;
    log->writer.is_full = log->autosave.is_forced = status == TORC_STATUS_FULL;
    log->reader.pace = OLOG_BEHIND;
    log->has_news = true;
}

static bool is_fenced(const struct olog_queued *batch)
{
    return batch->conditions.foreign != ANY || batch->conditions.after != TORC_LOG_ANYWHERE;
}

/*
 * Rule L8 (Fence). TORC_LOG_IF_CURRENT expects the log to end with the last applied batch. The
 * handle refuses the entry itself if it has applied another writer's since the call. Planted bugs:
 * olog_unfenced.
 */
static bool is_outdated(const struct torc_log *log, const struct olog_queued *batch)
{
    return batch->conditions.foreign != ANY && batch->conditions.foreign != log->reader.foreign;
}

static void send_batch(struct torc_log *log, struct olog_queued *batch,
    struct olog_request *request, struct olog_anchor anchor)
{
    const struct olog_writer *writer = &log->writer;
    request->guesses = batch != writer->unwritten;
    batch->nonce = olog_draw_nonce(log);
    batch->may_exist = true;
    batch->yields_since_ns = 0;
    *(struct olog_header *)batch->value.data = (struct olog_header){
        .format = OLOG_FORMAT, .nonce = batch->nonce, .time_ms = olog_clock_ms(log)};
    const struct olog_id end = olog_id(anchor.number, anchor.stamp);
    struct torc_action action[5];
    struct olog_note note, fence;
    size_t count = 0;
    if (batch->conditions.term != 0) /* L22 */
        action[++count] = olog_expect_term(log, batch->conditions.term, &fence);
    if (is_fenced(batch) || anchor.number == 0)
        action[++count] = olog_expect_end(log, &end);
    if (!writer->has_written && log->options.load != NULL) { /* L11 */
        note = olog_checkpoints_note(log);
        action[++count] = olog_on_note(log, TORC_DO_SET, &note);
        action[count].flags |= TORC_IF_ABSENT;
    }
    if (batch->atomic != 0) {
        batch->may_exist = olog_send_parts(request, anchor, action, count, split_of(log, batch));
        if (!batch->may_exist)
            (void)olog_is_due(log, request->due_ns = olog_now_ns(log) + MEMORY_NS);
        return;
    }
    action[++count] = olog_on_stream(log, TORC_DO_APPEND, TORC_CHAINED | TORC_MUST);
    action[count].name = (struct torc_bytes){&batch->nonce, sizeof batch->nonce};
    action[count].value = (struct torc_bytes){batch->value.data, batch->value.bytes};
    olog_ask(request, anchor, action, count);
}

/*
 * Call once the reader has all batches that the writer knows.
 *
 * Rule L28 (Position). An append that expects a position waits until its reader has applied all
 * that the writer knows. It is sent only if the reader is at that position, and then expects the
 * log to end there, as in L8. Planted bugs: olog_any_position.
 */
static void miss_position(struct torc_log *log, struct olog_queued *batch)
{
    if (batch->conditions.after < log->reader.at.position || batch->has_looked) {
        fail(log, TORC_STATUS_CHANGED);
        return;
    }
    /* The program may have learnt the position from another replica. */
    batch->has_looked = true;
    log->writer.phase = OLOG_LOOKING;
    olog_ask_last(log->writer.request);
}

static void send_first(struct torc_log *log, struct olog_queued *batch)
{
    struct olog_writer *writer = &log->writer;
    const struct olog_reader *reader = &log->reader;
    const struct olog_anchor applied = olog_reader_anchor(reader);
    TORC_ASSERT(writer->followers == 0);
    if (batch->conditions.term != 0 && batch->conditions.term != log->primary.claimed) {
        fail(log, TORC_LOG_NOT_PRIMARY);
        return;
    }
    if (is_outdated(log, batch)) {
        fail(log, TORC_STATUS_CHANGED);
        return;
    }
    /* The reader must first confirm `after` or its checkpoint; for L8, all that the writer knows.
     */
    if (reader->whole < applied.number ||
        (is_fenced(batch) && reader->whole < writer->anchor.number))
        return;
    const uint64_t after = batch->conditions.after;
    if (after != TORC_LOG_ANYWHERE && after != reader->at.position) {
        miss_position(log, batch);
        return;
    }
    if (applied.number > writer->anchor.number || is_fenced(batch))
        writer->anchor = applied;
    /* L5. The writer's first look does not show whether the log still has what was applied. */
    const bool is_unchecked = applied.number != 0 && !writer->has_written && !writer->has_met_trim;
    send_batch(log, batch, writer->request, is_unchecked ? applied : writer->anchor);
}

/* The last batch waits, since it may still get entries. A fenced one may follow only if the reader
 * has applied all that precedes the batches in flight (L8). */
static bool may_follow(const struct torc_log *log, const struct olog_queued *batch)
{
    const struct olog_reader *reader = &log->reader;
    const struct olog_anchor base = log->writer.request->anchor;
    if (batch == NULL || batch->next == NULL || batch->number != 0 || batch->atomic != 0 ||
        batch->conditions.after != TORC_LOG_ANYWHERE)
        return false;
    return !is_fenced(batch) || (!is_outdated(log, batch) && reader->whole == base.number &&
                                    olog_reader_anchor(reader).stamp == base.stamp);
}

/* A request that fits a packet leaves at once, while the fragments of a longer one take turns. */
static bool would_overtake(
    const struct torc_log *log, const struct olog_queued *batch, const struct olog_queued *before)
{
    const uint32_t packet_bytes = log->host.acts->core->payload_max;
    return batch->value.bytes < packet_bytes && before->value.bytes + ACTIONS_BYTES > packet_bytes;
}

/* True if so many bytes may be in flight together. */
static bool may_fly(struct torc_log *log, size_t bytes)
{
    struct flight *flight = &log->writer.flight;
    if (bytes <= SHARE_BYTES)
        return true;
    flight_watch(flight, (uint32_t)bytes);
    return bytes <= FLIGHT_BYTES_MAX &&
           bytes <= flight_limit(flight, SHARE_BYTES, olog_now_ns(log));
}

/*
 * Rule L17 (Pipeline). A batch that is complete, at 64 KiB, does not wait for the answer to the one
 * before it. As many bytes are in flight as the path needs, and one follower whatever its length.
 * The writer computes the id that the earlier batch gets if nobody else appends, and the "follower"
 * expects that element. So a follower is refused if it overtakes, or if its predecessor failed or
 * came behind another writer's batch. The writer then sends it again with a new nonce. To waste
 * little, it goes back to one batch at a time, until eight in a row have met no other writer,
 * failure or long delay. Planted bugs: olog_follower_overtakes.
 */
static void send_followers(struct torc_log *log)
{
    struct olog_writer *writer = &log->writer;
    struct olog_queued *before = writer->unwritten;
    size_t bytes = before->value.bytes;
    for (uint32_t i = 1; i < OLOG_PIPELINE && before->next != NULL; i++, before = before->next) {
        bytes += before->next->value.bytes;
        if (i <= writer->followers)
            continue;
        if (!may_follow(log, before->next) || would_overtake(log, before->next, before) ||
            (!may_fly(log, bytes) && i > 1))
            return;
        const struct olog_anchor base = request_at(writer, i - 1)->anchor;
        const struct olog_anchor guess = {
            base.number + 1, olog_next_stamp(olog_id(base.number, base.stamp), before->nonce)};
        struct olog_request *request = request_at(writer, i);
        request->failed_ns = 0;
        writer->followers++;
        olog_clock_send(log);
        send_batch(log, before->next, request, guess);
    }
}

/* Sends the request that the phase calls for. */
static void send_next(struct torc_log *log, struct olog_queued *batch)
{
    struct olog_writer *writer = &log->writer;
    writer->request->guesses = false;
    olog_clock_send(log);
    if (writer->phase == OLOG_LOOKING)
        olog_ask_last(writer->request);
    else if (writer->phase == OLOG_SEARCHING)
        olog_ask_batches(writer->request, writer->anchor, writer->anchor.number + 1);
    else if (batch->number != 0) /* the reader saw it, but the log has lost it */
        olog_end(log, TORC_STATUS_MISMATCH);
    else if (log->clock.was_asked)
        send_first(log, batch);
}

/* True if the batch exceeds a batch of actions, so that it locks the log while it travels (L26). */
static bool locks(const struct olog_queued *batch)
{
    return batch->atomic != 0 && batch->value.bytes > TORC_LOG_ENTRY_BYTES_MAX;
}

/* One locking append after the other would keep out all readers, reports and heartbeats. So each
 * leaves the log unlocked for as long as the one before has locked it. An atomic append also waits
 * for the heartbeat in flight, but not for the next one, which may follow at once. */
static bool yields(struct torc_log *log, struct olog_queued *batch)
{
    if (batch->atomic == 0)
        return false;
    if (locks(batch) && !olog_is_due(log, log->writer.lock_ns))
        return true;
    if (batch->yields_since_ns == 0)
        batch->yields_since_ns = olog_now_ns(log);
    return olog_primary_is_beating(log) && log->primary.request.sent_ns <= batch->yields_since_ns;
}

void olog_writer_send(struct torc_log *log)
{
    struct olog_writer *writer = &log->writer;
    struct olog_queued *batch = writer->unwritten;
    if (batch == NULL || batch->failure != TORC_STATUS_OK)
        return;
    if (olog_is_ready(writer->request) && !yields(log, batch))
        send_next(log, batch);
    if (writer->phase == OLOG_APPENDING && writer->request->is_sent && writer->has_written &&
        writer->caution == 0 && batch->atomic == 0)
        send_followers(log);
}

/* ---- answers ---- */

static void note_written(struct torc_log *log, uint64_t number, uint64_t stamp)
{
    struct olog_writer *writer = &log->writer;
    struct olog_queued *own = writer->unwritten;
    const struct olog_header *header = own->value.data;
    const struct olog_batch batch = {.number = number,
        .stamp = stamp,
        .nonce = own->nonce,
        .time_ms = header->time_ms,
        .entries = {header + 1, own->value.bytes - sizeof *header},
        .count = (uint32_t)(own->calls.bytes / sizeof(struct olog_call))};
    if (number == 0 || (own->number != 0 && own->stamp != stamp))
        olog_end(log, TORC_STATUS_MISMATCH);
    own->number = number;
    own->stamp = stamp;
    writer->has_written = true;
    writer->is_full = false;
    writer->unwritten = own->next;
    writer->phase = OLOG_APPENDING;
    writer->anchor = (struct olog_anchor){number, stamp};
    if (log->options.apply != NULL && own->atomic != 0)
        olog_offer_parts(log, split_of(log, own), writer->request->anchor, number);
    else if (log->options.apply != NULL)
        olog_reader_offer(log, &batch, writer->request->anchor);
    if (writer->followers > 0) {
        writer->followers--;
        writer->request = request_at(writer, 1);
    }
}

/* Call for a batch that was written. The time of a short one says nothing about that of others. */
static void measure_flight(struct olog_writer *writer, uint64_t took_ns, uint64_t now_ns)
{
    const uint32_t bytes = (uint32_t)writer->unwritten->value.bytes;
    const uint64_t path_ns =
        flight_path_measure(&writer->path, bytes >= BATCH_BYTES / 4 ? took_ns : 0, now_ns);
    flight_arrived(&writer->flight, bytes, path_ns, now_ns);
    flight_took(&writer->flight, bytes, path_ns, took_ns);
}

/* Followers are refused if another writer comes between, or if they overtake a longer batch or a
 * lost packet. On a slow link, they would bring each other close to their deadlines. */
static void adjust_caution(struct torc_log *log, enum olog_answer answer)
{
    struct olog_writer *writer = &log->writer;
    const struct olog_request *request = writer->request;
    const uint64_t took_ns = olog_now_ns(log) - request->sent_ns;
    const bool is_smooth = answer == OLOG_DONE &&
                           olog_id_number(request->done.value) == request->anchor.number + 1 &&
                           took_ns < log->attempt_ns / (SHARE_BYTES / BATCH_BYTES + 1);
    writer->caution = is_smooth ? writer->caution - (writer->caution > 0) : CAUTION_BATCHES;
    if (is_smooth && flight_is_watched(&writer->flight))
        measure_flight(writer, took_ns, olog_now_ns(log));
}

static bool has_follower_with(struct olog_writer *writer, enum olog_answer answer)
{
    for (uint32_t i = 1; i <= writer->followers; i++)
        if (request_at(writer, i)->answer == answer)
            return true;
    return false;
}

static void looked(struct torc_log *log)
{
    struct olog_writer *writer = &log->writer;
    struct olog_batch last = {0};
    if (!olog_take_batch(writer->request, &last) && !olog_is_unwritten(writer->request))
        olog_end(log, TORC_STATUS_DAMAGED); /* a trim leaves a batch */
    if (last.number < writer->anchor.number)
        olog_end(log, TORC_STATUS_MISMATCH);
    writer->anchor = (struct olog_anchor){last.number, last.stamp};
    writer->phase = OLOG_APPENDING;
}

static void refused(struct torc_log *log, enum torc_status status)
{
    struct olog_queued *batch = log->writer.unwritten;
    if (status == TORC_LOG_NOT_PRIMARY)
        olog_primary_refused(log, batch->conditions.term);
    if (status != TORC_STATUS_VALUE_TOO_LONG || !halve(&log->writer, batch))
        fail(log, status);
}

static void appended(struct torc_log *log, enum olog_answer answer)
{
    struct olog_writer *writer = &log->writer;
    const enum torc_status status = writer->request->status;
    writer->unwritten->may_exist = answer == OLOG_DONE || answer == OLOG_UNKNOWN;
    writer->has_met_trim |= answer == OLOG_TRIMMED;
    adjust_caution(log, answer);
    if (locks(writer->unwritten)) {
        const uint64_t locked_ns = olog_now_ns(log) - writer->request->sent_ns;
        writer->lock_ns = olog_now_ns(log) + (locked_ns < UNLOCKED_NS ? locked_ns : UNLOCKED_NS);
    }
    if (!writer->unwritten->may_exist)
        drop_followers(writer);
    if (answer == OLOG_DONE)
        note_written(log, olog_id_number(writer->request->done.value),
            olog_id_stamp(writer->request->done.value));
    else if (has_follower_with(writer, OLOG_DONE)) /* which proves that the guess was right */
        note_written(
            log, request_at(writer, 1)->anchor.number, request_at(writer, 1)->anchor.stamp);
    else if (answer == OLOG_UNKNOWN)
        writer->phase = OLOG_SEARCHING;
    else if (answer == OLOG_TRIMMED ||
             status == TORC_STATUS_MISMATCH) /* another writer was first */
        writer->phase = OLOG_LOOKING;
    else if (answer == OLOG_REFUSED)
        refused(log, status);
}

static void searched(struct torc_log *log, enum olog_answer answer)
{
    struct olog_writer *writer = &log->writer;
    struct olog_queued *own = writer->unwritten;
    bool has_gap = answer == OLOG_TRIMMED;
    for (struct olog_batch batch;
         answer == OLOG_DONE && olog_take_batch(writer->request, &batch);) {
        if (batch.nonce == own->nonce && batch.later == 0) {
            note_written(log, batch.number, batch.stamp);
            return;
        }
        has_gap |= batch.number != writer->anchor.number + 1;
        writer->anchor = (struct olog_anchor){batch.number, batch.stamp};
    }
    if (has_gap && own->number != 0) {
        note_written(log, own->number, own->stamp);
    } else if (has_gap) {
        writer->phase = OLOG_LOOKING;
        drop_followers(writer);
        fail(log, TORC_STATUS_TOO_OLD);
    } else if (!writer->request->done.more && log->status == TORC_STATUS_OK) {
        writer->phase = OLOG_APPENDING;
        own->may_exist = false;
        drop_followers(writer);
    }
}

static void take_answer(struct torc_log *log)
{
    struct olog_writer *writer = &log->writer;
    const enum olog_answer answer = olog_take(writer->request);
    TORC_ASSERT(writer->unwritten != NULL);
    if (answer == OLOG_DIVERGED || (answer == OLOG_REFUSED && writer->phase != OLOG_APPENDING))
        olog_end(log, writer->request->status);
    if (writer->phase == OLOG_APPENDING)
        appended(log, answer);
    else if (writer->phase == OLOG_LOOKING && answer == OLOG_DONE)
        looked(log);
    else if (answer == OLOG_DONE || answer == OLOG_TRIMMED)
        searched(log, answer);
}

/*
 * A failure waits until no follower can take effect any more.
 *
 * Rule L3 (Prefix). A writer takes the answers in order, and settles an unknown append before it
 * goes on. If the cluster has forgotten it, the writer searches the log for the batch's nonce. A
 * failed batch refuses all entries behind it. Planted bugs: olog_repeats_forgotten.
 */
void olog_writer_receive(struct torc_log *log)
{
    struct olog_writer *writer = &log->writer;
    while (writer->request->answer == OLOG_DONE ||
           (writer->request->answer != OLOG_NONE && !has_follower_with(writer, OLOG_NONE)))
        take_answer(log);
}
