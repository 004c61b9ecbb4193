/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The shape of every frame type: one row of the table and, where lengths depend on fields, one
 * function.
 */
#include "engine/wire/frames.h"

#include <string.h>

#include "engine/base/assert.h"
#include "engine/wire/check.h"

#define IN(type)        ((uint16_t)(1u << (type)))
#define LONGEST         WIRE_FRAMES_BYTES
#define PLUS_HEAD(type) (sizeof(struct wire_frame) + sizeof(struct type))
#define PART_FLAGS      (WIRE_PART_BYTES / WIRE_ALIGN - 1)
#define BEAT_LONGEST    (sizeof(struct wire_beat) + WIRE_SILENT_MOST * sizeof(struct wire_silent))

/* clang-format off */
const struct wire_frame_rule wire_frame_rules[WIRE_FRAME_TYPES] = {
    /*                           min                               max                              packets           of no vnode, flags */
    [0]                       = {0,                                0,                               0,                false, 0},
    [WIRE_FRAME_HELLO]        = {sizeof(struct wire_hello),        sizeof(struct wire_hello),       IN(WIRE_HELLO),   true, 0},
    [WIRE_FRAME_LINK_ACK]     = {sizeof(struct wire_link_ack),     sizeof(struct wire_link_ack),    IN(WIRE_DATA),    true, 0},
    [WIRE_FRAME_FORWARD]      = {PLUS_HEAD(wire_entry),            LONGEST,                         IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_FORWARD_PART] = {sizeof(struct wire_forward_part), LONGEST,                         IN(WIRE_DATA),    false, PART_FLAGS},
    [WIRE_FRAME_COMMITTED]    = {sizeof(struct wire_committed),    LONGEST,                         IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_EPOCH]        = {sizeof(struct wire_frame),        sizeof(struct wire_frame),       IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_WRITE]        = {PLUS_HEAD(wire_request),          LONGEST,                         IN(WIRE_REQUEST), false, 0},
    [WIRE_FRAME_WRITE_PART]   = {sizeof(struct wire_write_part),   LONGEST,                         IN(WIRE_REQUEST), false, PART_FLAGS},
    [WIRE_FRAME_PART_ACK]     = {sizeof(struct wire_part_ack),     sizeof(struct wire_part_ack),    IN(WIRE_REPLY),   false, PART_FLAGS},
    [WIRE_FRAME_READ]         = {PLUS_HEAD(wire_request),          LONGEST,                         IN(WIRE_REQUEST), false, WIRE_READ_LEVELS - 1},
    [WIRE_FRAME_REPLY]        = {sizeof(struct wire_reply),        LONGEST,                         IN(WIRE_REPLY),   false, WIRE_REPLY_STALE},
    [WIRE_FRAME_INFO]         = {sizeof(struct wire_info),         LONGEST,                         IN(WIRE_INFO),    true, 0},
    [WIRE_FRAME_CHUNK]        = {sizeof(struct wire_chunk),        LONGEST,                         IN(WIRE_CHUNK),   true, 0},
    [WIRE_FRAME_REFUSE]       = {sizeof(struct wire_refuse),       sizeof(struct wire_refuse),      IN(WIRE_REFUSE),  true, 0},
    [WIRE_FRAME_SYNC]         = {sizeof(struct wire_sync),         sizeof(struct wire_sync),        IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_SYNCED]       = {sizeof(struct wire_synced),       sizeof(struct wire_synced),      IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_JOIN_ASK]     = {sizeof(struct wire_join_ask),     LONGEST,                         IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_JOIN_AGREED]  = {sizeof(struct wire_join_agreed),  sizeof(struct wire_join_agreed), IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_SNAPSHOT_ASK] = {sizeof(struct wire_snapshot_ask), sizeof(struct wire_snapshot_ask), IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_SNAPSHOT_PIECE] = {sizeof(struct wire_snapshot_piece), LONGEST,                     IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_JOINED]       = {sizeof(struct wire_joined),       sizeof(struct wire_joined),      IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_READ_ASK]     = {sizeof(struct wire_read_ask),     sizeof(struct wire_read_ask),    IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_READ_WORD]    = {sizeof(struct wire_read_word),    sizeof(struct wire_read_word),   IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_READ_DOWN]    = {sizeof(struct wire_read_down) + sizeof(struct wire_request), LONGEST, IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_BEAT]         = {sizeof(struct wire_beat),         BEAT_LONGEST,                    IN(WIRE_CONTROL), true, 0},
    [WIRE_FRAME_GRANT]        = {sizeof(struct wire_grant),        sizeof(struct wire_grant),       IN(WIRE_CONTROL), true, 0},
    [WIRE_FRAME_REPORT]       = {sizeof(struct wire_report) + sizeof(struct wire_fact), LONGEST,    IN(WIRE_CONTROL), true, 0},
    [WIRE_FRAME_RAFT]         = {sizeof(struct wire_raft) + 8,     LONGEST,                         IN(WIRE_CONTROL), true, 0},
    [WIRE_FRAME_PRESENT]      = {sizeof(struct wire_present),      sizeof(struct wire_present),     IN(WIRE_PRESENT), true, 0},
    [WIRE_FRAME_ADMIN]        = {sizeof(struct wire_answer),       LONGEST,                         IN(WIRE_ADMIN),   true, 0},
    [WIRE_FRAME_ANSWER]       = {sizeof(struct wire_answer),       sizeof(struct wire_answer),      IN(WIRE_ANSWER),  true, 0},
    [WIRE_FRAME_STORED]       = {sizeof(struct wire_stored),       sizeof(struct wire_stored),      IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_DISK_FULL]    = {sizeof(struct wire_frame),        sizeof(struct wire_frame),       IN(WIRE_DATA),    false, 0},
    [WIRE_FRAME_PROBE]        = {sizeof(struct wire_frame),        LONGEST,                         IN(WIRE_DATA),    true, 0},
    [WIRE_FRAME_DIGEST]       = {sizeof(struct wire_digest),       sizeof(struct wire_digest),      IN(WIRE_CONTROL), true, 0},
};
/* clang-format on */

static bool is_zero(const uint8_t *bytes, size_t count)
{
    uint8_t any = 0;
    for (size_t i = 0; i < count; i++)
        any |= bytes[i];
    return any == 0;
}

/*
 * Is what pads a frame 0, whose last eight bytes begin with `used` % 8 bytes of use, or are all of
 * use?
 */
static inline enum wire_drop check_padding(const struct wire_frame *frame, uint32_t used)
{
    if (used % WIRE_ALIGN == 0)
        return WIRE_TAKEN;
    uint64_t last;
    memcpy(&last, (const uint8_t *)frame + frame->length - sizeof last, sizeof last);
    return last >> 8 * (used % WIRE_ALIGN) == 0 ? WIRE_TAKEN : WIRE_DROP_bad_padding;
}

/* Is the frame exactly `used` bytes and their padding long, and the padding 0? */
static inline enum wire_drop check_end(const struct wire_frame *frame, uint32_t used)
{
    return frame->length == wire_pad(used) ? check_padding(frame, used)
                                           : WIRE_DROP_bad_frame_length;
}

/*
 * Do the bytes of an answer lie within the whole they are of? An answer without bytes may echo
 * any offset that was asked for. 64 bits, since offset and total are anybody's.
 */
static bool piece_fits(uint64_t offset, uint64_t bytes, uint64_t total)
{
    return bytes == 0 || offset + bytes <= total;
}

/* room is more than 0, so a length that wraps around agrees with none. */
static inline enum wire_drop check_forward(const struct wire_frame *frame)
{
    const struct wire_entry *entry = (const struct wire_entry *)(frame + 1);
    const uint32_t room = frame->length - (uint32_t)sizeof *frame;
    if (wire_pad(wire_entry_bytes(entry)) != room)
        return WIRE_DROP_bad_request;
    const enum wire_drop drop = check_entry(entry, wire_entry_bytes(entry));
    if (TORC_UNLIKELY(drop != WIRE_TAKEN))
        return drop;
    static_assert(
        offsetof(struct wire_entry, partition) == offsetof(struct wire_entry, class) + 2 &&
            offsetof(struct wire_frame, partition) == offsetof(struct wire_frame, class) + 2,
        "class and partition are compared at once");
    if (memcmp(&entry->class, &frame->class, 4) != 0)
        return WIRE_DROP_bad_request;
    return check_padding(frame, wire_entry_bytes(entry));
}

/* WRITE and READ. */
static inline enum wire_drop check_write(const struct wire_frame *frame, bool read)
{
    const struct wire_request *request = (const struct wire_request *)(frame + 1);
    const uint32_t room = frame->length - (uint32_t)sizeof *frame;
    if (wire_pad(request->length) != room)
        return WIRE_DROP_bad_request;
    const enum wire_drop drop = check_request(request, request->length);
    if (TORC_UNLIKELY(drop != WIRE_TAKEN))
        return drop;
    if (WIRE_OP_IS_READ(request->operation) != read)
        return WIRE_DROP_bad_request;
    return check_padding(frame, request->length);
}

/* A part of `total` bytes from `offset`, behind `head` bytes of the frame. */
static enum wire_drop check_part(
    const struct wire_frame *frame, uint32_t head, uint32_t total, uint32_t offset)
{
    const uint32_t part = wire_part_bytes(frame);
    if (part < WIRE_PART_BYTES_MIN)
        return WIRE_DROP_bad_flags;
    if (offset % part != 0 || offset >= total)
        return WIRE_DROP_bad_request;
    const uint32_t rest = total - offset;
    return check_end(frame, head + (rest < part ? rest : part));
}

static enum wire_drop check_forward_part(const struct wire_frame *frame)
{
    const struct wire_forward_part *part = (const struct wire_forward_part *)frame;
    if (part->total < sizeof(struct wire_entry) || part->total > WIRE_ENTRY_BYTES_MAX)
        return WIRE_DROP_bad_request;
    return check_part(frame, sizeof *part, part->total, part->offset);
}

static enum wire_drop check_write_part(const struct wire_frame *frame)
{
    const struct wire_write_part *part = (const struct wire_write_part *)frame;
    if (part->total < sizeof(struct wire_request) || part->total > WIRE_REQUEST_BYTES_MAX)
        return WIRE_DROP_bad_request;
    return check_part(frame, sizeof *part, part->total, part->offset);
}

static enum wire_drop check_part_ack(const struct wire_frame *frame)
{
    return wire_part_bytes(frame) >= WIRE_PART_BYTES_MIN ? WIRE_TAKEN : WIRE_DROP_bad_flags;
}

static inline enum wire_drop check_reply(const struct wire_frame *frame)
{
    const struct wire_reply *reply = (const struct wire_reply *)frame;
    if (!piece_fits(reply->offset, reply->bytes, reply->total) ||
        reply->total > TORC_VALUE_BYTES_MAX)
        return WIRE_DROP_bad_request;
    return check_end(frame, (uint32_t)sizeof *reply + reply->bytes);
}

static enum wire_drop check_chunk(const struct wire_frame *frame)
{
    const struct wire_chunk *chunk = (const struct wire_chunk *)frame;
    if (!piece_fits(chunk->offset, chunk->bytes, chunk->total))
        return WIRE_DROP_bad_request;
    return check_end(frame, (uint32_t)sizeof *chunk + chunk->bytes);
}

/* As long as its sender likes, all zeros behind its fields. */
static enum wire_drop check_info(const struct wire_frame *frame)
{
    const size_t used = sizeof(struct wire_info);
    if (!is_zero((const uint8_t *)frame + used, frame->length - used))
        return WIRE_DROP_bad_padding;
    return WIRE_TAKEN;
}

static enum wire_drop check_hello(const struct wire_frame *frame)
{
    const struct wire_hello *hello = (const struct wire_hello *)frame;
    return memchr(hello->name, 0, sizeof hello->name) != NULL ? WIRE_TAKEN : WIRE_DROP_bad_request;
}

static enum wire_drop check_link_ack(const struct wire_frame *frame)
{
    const struct wire_link_ack *ack = (const struct wire_link_ack *)frame;
    return ack->reserved == 0 ? WIRE_TAKEN : WIRE_DROP_bad_flags;
}

static enum wire_drop check_refuse(const struct wire_frame *frame)
{
    const struct wire_refuse *refuse = (const struct wire_refuse *)frame;
    if (!is_zero(refuse->reserved, sizeof refuse->reserved))
        return WIRE_DROP_bad_flags;
    return refuse->version_min <= refuse->version_max ? WIRE_TAKEN : WIRE_DROP_bad_request;
}

/* Whence a joiner's entries are: in order, without a number or an epoch twice. */
static bool marks_are_sound(const struct wire_mark *mark, uint32_t count, uint64_t last)
{
    for (uint32_t i = 0; i < count; i++) {
        if (mark[i].epoch == 0 || mark[i].first == 0 || mark[i].first > last)
            return false;
        if (i > 0 && (mark[i].epoch <= mark[i - 1].epoch || mark[i].first <= mark[i - 1].first))
            return false;
    }
    return true;
}

static enum wire_drop check_join_ask(const struct wire_frame *frame)
{
    const struct wire_join_ask *ask = (const struct wire_join_ask *)frame;
    if (ask->reserved != 0)
        return WIRE_DROP_bad_flags;
    if (ask->serial == 0 || ask->applied > ask->last || ask->marks > WIRE_MARKS_MAX)
        return WIRE_DROP_bad_request;
    const uint32_t used = (uint32_t)sizeof *ask + ask->marks * (uint32_t)sizeof(struct wire_mark);
    if (frame->length != used)
        return WIRE_DROP_bad_frame_length;
    return marks_are_sound((const struct wire_mark *)(ask + 1), ask->marks, ask->last)
               ? WIRE_TAKEN
               : WIRE_DROP_bad_request;
}

static enum wire_drop check_join_agreed(const struct wire_frame *frame)
{
    const struct wire_join_agreed *agreed = (const struct wire_join_agreed *)frame;
    if (agreed->reserved != 0)
        return WIRE_DROP_bad_flags;
    const bool snapshot =
        agreed->verdict == WIRE_JOIN_SNAPSHOT || agreed->verdict == WIRE_JOIN_DELTA;
    return agreed->serial != 0 && agreed->verdict <= WIRE_JOIN_DELTA &&
                   snapshot == (agreed->snapshot != 0)
               ? WIRE_TAKEN
               : WIRE_DROP_bad_request;
}

static bool part_travels(uint16_t part)
{
    return part == WIRE_SNAPSHOT_SERVICE || wire_snapshot_next(part) != WIRE_SNAPSHOT_END;
}

static enum wire_drop check_snapshot_ask(const struct wire_frame *frame)
{
    const struct wire_snapshot_ask *ask = (const struct wire_snapshot_ask *)frame;
    if (ask->reserved != 0)
        return WIRE_DROP_bad_flags;
    return ask->snapshot != 0 && part_travels(ask->part) && ask->pieces != 0
               ? WIRE_TAKEN
               : WIRE_DROP_bad_request;
}

static enum wire_drop check_snapshot_piece(const struct wire_frame *frame)
{
    const struct wire_snapshot_piece *piece = (const struct wire_snapshot_piece *)frame;
    if (piece->reserved != 0)
        return WIRE_DROP_bad_flags;
    if (piece->snapshot == 0 || !part_travels(piece->part) ||
        (piece->next_part != piece->part && piece->next_part != wire_snapshot_next(piece->part)))
        return WIRE_DROP_bad_request;
    return check_end(frame, (uint32_t)sizeof *piece + piece->bytes);
}

static enum wire_drop check_read_word(const struct wire_frame *frame)
{
    const struct wire_read_word *word = (const struct wire_read_word *)frame;
    return word->reserved == 0 ? WIRE_TAKEN : WIRE_DROP_bad_flags;
}

static enum wire_drop check_read_down(const struct wire_frame *frame)
{
    const struct wire_read_down *down = (const struct wire_read_down *)frame;
    const struct wire_request *request = (const struct wire_request *)(down + 1);
    if ((down->reserved | down->account | down->reserved_too) != 0)
        return WIRE_DROP_bad_flags;
    if (down->client_port == 0 || wire_pad(request->length) != frame->length - sizeof *down)
        return WIRE_DROP_bad_request;
    const enum wire_drop drop = check_request(request, request->length);
    if (drop != WIRE_TAKEN)
        return drop;
    if (!WIRE_OP_IS_READ(request->operation))
        return WIRE_DROP_bad_request;
    return check_end(frame, (uint32_t)sizeof *down + request->length);
}

static enum wire_drop check_present(const struct wire_frame *frame)
{
    const struct wire_present *present = (const struct wire_present *)frame;
    return present->name[0] != 0 && memchr(present->name, 0, sizeof present->name) != NULL
               ? WIRE_TAKEN
               : WIRE_DROP_bad_request;
}

static bool fact_sound(const struct wire_fact *fact)
{
    if (fact->what == WIRE_FACT_KEPT)
        return fact->doubt <= 7 && fact->worker < TORC_WORKERS_MAX;
    if (fact->what == WIRE_FACT_CLEARED)
        return fact->doubt == 0 && fact->worker != 0;
    if (fact->what == WIRE_FACT_STOPPING && (fact->partition != 0 || fact->chain_epoch != 0))
        return false;
    return (fact->what == WIRE_FACT_STOPPING || fact->what == WIRE_FACT_CAUGHT_UP ||
               fact->what == WIRE_FACT_GAVE_UP || fact->what == WIRE_FACT_DIFFERS) &&
           fact->doubt == 0 && fact->worker == 0;
}

static enum wire_drop check_report(const struct wire_frame *frame)
{
    const struct wire_fact *fact = (const struct wire_fact *)(frame + 1);
    const size_t bytes = frame->length - sizeof *frame;
    if (bytes % sizeof *fact != 0)
        return WIRE_DROP_bad_frame_length;
    for (size_t i = 0; i < bytes / sizeof *fact; i++)
        if (!fact_sound(&fact[i]))
            return WIRE_DROP_bad_request;
    return WIRE_TAKEN;
}

static enum wire_drop check_digest(const struct wire_frame *frame)
{
    const struct wire_digest *digest = (const struct wire_digest *)frame;
    if (digest->reserved != 0)
        return WIRE_DROP_bad_flags;
    return digest->comparison != 0 && digest->what != 0 && digest->what < WIRE_DIGEST_WHATS &&
                   digest->worker < TORC_WORKERS_MAX
               ? WIRE_TAKEN
               : WIRE_DROP_bad_request;
}

static enum wire_drop check_probe(const struct wire_frame *frame)
{
    return is_zero((const uint8_t *)(frame + 1), frame->length - sizeof *frame)
               ? WIRE_TAKEN
               : WIRE_DROP_bad_padding;
}

static enum wire_drop check_admin(const struct wire_frame *frame)
{
    const struct wire_admin *admin = (const struct wire_admin *)frame;
    const size_t used = wire_admin_bytes(admin);
    if (frame->length < used)
        return WIRE_DROP_bad_frame_length;
    if (!is_zero((const uint8_t *)frame + used, frame->length - used))
        return WIRE_DROP_bad_padding;
    return memchr(admin->name, 0, sizeof admin->name) != NULL ? WIRE_TAKEN : WIRE_DROP_bad_request;
}

static enum wire_drop check_answer(const struct wire_frame *frame)
{
    const struct wire_answer *answer = (const struct wire_answer *)frame;
    return memchr(answer->text, 0, sizeof answer->text) != NULL ? WIRE_TAKEN
                                                                : WIRE_DROP_bad_request;
}

static inline enum wire_drop check_body(const struct wire_frame *frame, uint32_t type)
{
    switch ((enum wire_frame_type)type) {
    case WIRE_FRAME_FORWARD:
        return check_forward(frame);
    case WIRE_FRAME_WRITE:
        return check_write(frame, false);
    case WIRE_FRAME_READ:
        return check_write(frame, true);
    case WIRE_FRAME_REPLY:
        return check_reply(frame);
    case WIRE_FRAME_LINK_ACK:
        return check_link_ack(frame);
    case WIRE_FRAME_FORWARD_PART:
        return check_forward_part(frame);
    case WIRE_FRAME_WRITE_PART:
        return check_write_part(frame);
    case WIRE_FRAME_PART_ACK:
        return check_part_ack(frame);
    case WIRE_FRAME_HELLO:
        return check_hello(frame);
    case WIRE_FRAME_INFO:
        return check_info(frame);
    case WIRE_FRAME_CHUNK:
        return check_chunk(frame);
    case WIRE_FRAME_REFUSE:
        return check_refuse(frame);
    case WIRE_FRAME_JOIN_ASK:
        return check_join_ask(frame);
    case WIRE_FRAME_JOIN_AGREED:
        return check_join_agreed(frame);
    case WIRE_FRAME_SNAPSHOT_ASK:
        return check_snapshot_ask(frame);
    case WIRE_FRAME_SNAPSHOT_PIECE:
        return check_snapshot_piece(frame);
    case WIRE_FRAME_READ_WORD:
        return check_read_word(frame);
    case WIRE_FRAME_READ_DOWN:
        return check_read_down(frame);
    case WIRE_FRAME_PRESENT:
        return check_present(frame);
    case WIRE_FRAME_REPORT:
        return check_report(frame);
    case WIRE_FRAME_ADMIN:
        return check_admin(frame);
    case WIRE_FRAME_ANSWER:
        return check_answer(frame);
    case WIRE_FRAME_PROBE:
        return check_probe(frame);
    case WIRE_FRAME_DIGEST:
        return check_digest(frame);
    case WIRE_FRAME_BEAT:
    case WIRE_FRAME_GRANT:
    case WIRE_FRAME_RAFT: /* raft_message_decode checks it */
    case WIRE_FRAME_COMMITTED:
    case WIRE_FRAME_EPOCH:
    case WIRE_FRAME_SYNC:
    case WIRE_FRAME_SYNCED:
    case WIRE_FRAME_JOINED:
    case WIRE_FRAME_READ_ASK:
    case WIRE_FRAME_STORED:
    case WIRE_FRAME_DISK_FULL:
    case WIRE_FRAME_KNOCK:
    case WIRE_FRAME_WELCOME:
    case WIRE_FRAME_COOKIE:
    case WIRE_FRAME_WHO:
        break; /* any value of any field is well formed, or the type belongs in no packet */
    }
    return WIRE_TAKEN;
}

/* `type` is the frame's own, or 0 for one that does not exist: where it is a constant, so is the
 * rule. `packet`: a bit for the type of packet. */
static inline enum wire_drop check_frame(
    const struct wire_frame *frame, uint32_t type, uint32_t packet)
{
    const struct wire_frame_rule *rule = &wire_frame_rules[type];
    if ((rule->packets & packet) == 0)
        return WIRE_DROP_bad_frame_type;
    if (frame->length < rule->min || frame->length > rule->max)
        return WIRE_DROP_bad_frame_length;
    if (frame->flags > rule->flags)
        return WIRE_DROP_bad_flags;
    if (rule->of_no_vnode && (frame->class | frame->partition | frame->epoch) != 0)
        return WIRE_DROP_bad_flags;
    return check_body(frame, type);
}

/* What a frame leaves behind: the packet's CRC up to its end, and what is wrong with it. */
struct opened {
    uint32_t crc;
    enum wire_drop drop;
};

/* `type` is the frame's own, or a constant that equals it. */
static inline __attribute__((always_inline)) struct opened open_frame(
    const struct wire_frame *frame, uint32_t type, uint32_t packet, uint32_t crc)
{
    return (struct opened){.crc = wire_crc_frame(crc, frame, type),
        .drop = check_frame(frame, type < WIRE_FRAME_TYPES ? type : 0, packet)};
}

/* Apart, so that what these need does not cost the others registers. */
static __attribute__((noinline)) struct opened open_rare_frame(
    const struct wire_frame *frame, uint32_t packet, uint32_t crc)
{
    return open_frame(frame, frame->type, packet, crc);
}

/* Continues the packet's CRC over a frame, and checks the frame. */
static inline struct opened open_any_frame(
    const struct wire_frame *frame, uint32_t packet, uint32_t crc)
{
    switch (frame->type) {
    case WIRE_FRAME_FORWARD:
        return open_frame(frame, WIRE_FRAME_FORWARD, packet, crc);
    case WIRE_FRAME_WRITE:
        return open_frame(frame, WIRE_FRAME_WRITE, packet, crc);
    case WIRE_FRAME_REPLY:
        return open_frame(frame, WIRE_FRAME_REPLY, packet, crc);
    default:
        return open_rare_frame(frame, packet, crc);
    }
}

enum wire_drop wire_frames_open(const struct wire_view *view, uint32_t *crc, enum wire_drop *fault)
{
    const uint32_t packet = IN(view->header.type % 16u);
    const uint8_t *at = view->frames;
    size_t left = (size_t)(view->end - at);
    uint32_t frames = 0;
    struct opened opened = {.crc = *crc};
    *fault = WIRE_TAKEN;
    while (left >= sizeof(struct wire_frame)) {
        const struct wire_frame *frame = (const struct wire_frame *)at;
        if (TORC_UNLIKELY(!wire_frame_in_bounds(frame, left)))
            return WIRE_DROP_bad_frame_length;
        opened = open_any_frame(frame, packet, opened.crc);
        if (TORC_UNLIKELY(opened.drop != WIRE_TAKEN) && *fault == WIRE_TAKEN)
            *fault = opened.drop;
        at += frame->length;
        left -= frame->length;
        frames++;
    }
    if (TORC_UNLIKELY(left != 0))
        return WIRE_DROP_bad_frame_length;
    *crc = opened.crc;
    return frames == view->header.frames && frames != 0 ? WIRE_TAKEN : WIRE_DROP_bad_frame_count;
}

static __attribute__((noinline)) enum wire_drop check_rare_frame(
    const struct wire_frame *frame, uint32_t packet)
{
    return check_frame(frame, frame->type < WIRE_FRAME_TYPES ? frame->type : 0, packet);
}

static inline enum wire_drop check_any_frame(const struct wire_frame *frame, uint32_t packet)
{
    switch (frame->type) {
    case WIRE_FRAME_FORWARD:
        return check_frame(frame, WIRE_FRAME_FORWARD, packet);
    case WIRE_FRAME_WRITE:
        return check_frame(frame, WIRE_FRAME_WRITE, packet);
    case WIRE_FRAME_REPLY:
        return check_frame(frame, WIRE_FRAME_REPLY, packet);
    default:
        return check_rare_frame(frame, packet);
    }
}

__attribute__((flatten)) enum wire_drop wire_frames_open_signed(const struct wire_view *view)
{
    const uint32_t packet = IN(view->header.type % 16u);
    const uint8_t *at = view->frames;
    size_t left = (size_t)(view->end - at);
    uint32_t frames = 0;
    for (; left >= sizeof(struct wire_frame); frames++) {
        const struct wire_frame *frame = (const struct wire_frame *)at;
        if (TORC_UNLIKELY(!wire_frame_in_bounds(frame, left)))
            return WIRE_DROP_bad_frame_length;
        const enum wire_drop drop = check_any_frame(frame, packet);
        if (TORC_UNLIKELY(drop != WIRE_TAKEN))
            return drop;
        at += frame->length;
        left -= frame->length;
    }
    if (TORC_UNLIKELY(left != 0))
        return WIRE_DROP_bad_frame_length;
    return frames == view->header.frames && frames != 0 ? WIRE_TAKEN : WIRE_DROP_bad_frame_count;
}
