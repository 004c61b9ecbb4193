/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The cursor of a watch as text: "w", then numbers. They are the cluster's generation, the roots,
 * the count of parts, then range, epoch, version and skip of each part, and a checksum of all these
 * and of what is watched. A character has five bits of a number, the lowest first, and says whether
 * more follow.
 */
#include <string.h>

#include "engine/client/watch/watch.h"
#include "engine/ring/range.h"

#define CHECK_MASK ((UINT64_C(1) << 30) - 1)

/* The first 32 end a number. */
static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_.";

struct writer {
    char *text;
    size_t capacity, bytes;
    uint64_t check;
};

struct reader {
    const char *at;
    bool is_sound;
    uint64_t check;
};

static uint64_t checked(uint64_t check, uint64_t number)
{
    const uint64_t both[2] = {check, number};
    return ring_hash_quick(both, sizeof both);
}

static uint64_t first_check(const struct client_watch *watch)
{
    return checked(ring_hash_in(watch->bucket, watch->key, watch->key_bytes),
        watch->flags & (TORC_WATCH_PREFIX | TORC_WATCH_MESSAGES));
}

static void put_character(struct writer *writer, char character)
{
    if (writer->bytes + 1 < writer->capacity)
        writer->text[writer->bytes] = character;
    writer->bytes++;
}

static void put_number(struct writer *writer, uint64_t number)
{
    writer->check = checked(writer->check, number);
    for (; number >= 32; number /= 32)
        put_character(writer, digits[32 + number % 32]);
    put_character(writer, digits[number]);
}

static uint64_t take_number(struct reader *reader, uint64_t max)
{
    uint64_t number = 0;
    for (uint32_t shift = 0; reader->is_sound; shift += 5) {
        const char *digit = memchr(digits, *reader->at, sizeof digits - 1);
        reader->is_sound = digit != NULL && shift < 64;
        if (!reader->is_sound)
            break;
        reader->at++;
        number |= (uint64_t)((digit - digits) % 32) << shift;
        if (digit - digits < 32)
            break;
    }
    reader->is_sound &= number <= max;
    reader->check = checked(reader->check, number);
    return reader->is_sound ? number : 0;
}

size_t client_watch_cursor(const struct client_watch *watch, char *text, size_t bytes)
{
    struct writer writer = {.text = text, .capacity = bytes, .check = first_check(watch)};
    if (watch->parts != 0 && watch->starting == 0) {
        put_character(&writer, 'w');
        put_number(&writer, watch->generation);
        put_number(&writer, watch->roots);
        put_number(&writer, watch->parts);
        for (uint32_t i = 0; i < watch->parts; i++) {
            put_number(&writer, watch->part[i].range);
            put_number(&writer, watch->part[i].epoch);
            put_number(&writer, watch->part[i].version);
            put_number(&writer, watch->part[i].skip);
        }
        put_number(&writer, writer.check & CHECK_MASK);
    }
    if (bytes != 0)
        text[writer.bytes < bytes ? writer.bytes : bytes - 1] = 0;
    return writer.bytes;
}

bool client_watch_cursor_read(struct client_watch *watch, const char *text)
{
    struct reader reader = {.at = text + 1, .is_sound = *text == 'w', .check = first_check(watch)};
    watch->generation = (uint32_t)take_number(&reader, UINT32_MAX);
    watch->roots = (uint32_t)take_number(&reader, TORC_PARTITIONS_MAX);
    watch->parts = (uint32_t)take_number(&reader, watch->parts_max);
    for (uint32_t i = 0; i < watch->parts && reader.is_sound; i++) {
        struct watch_part *part = &watch->part[i];
        part->range = (uint32_t)take_number(&reader, RING_RANGES_MAX - 1);
        part->epoch = take_number(&reader, UINT64_MAX);
        part->version = take_number(&reader, WIRE_POSITION_VERSION);
        part->skip = (uint16_t)take_number(&reader, UINT16_MAX);
        part->has_gap = part->epoch == 0;
    }
    const uint64_t check = reader.check & CHECK_MASK;
    return take_number(&reader, CHECK_MASK) == check && reader.is_sound && *reader.at == 0 &&
           watch->parts != 0;
}
