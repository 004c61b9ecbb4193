/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/home_list.h"

#include <string.h>

#include "engine/base/assert.h"

/* Each entry begins with a varint, whose lowest bits say what the others mean. */
enum tag {
    TAG_HOME = 0,     /* the distance from the last home bucket */
    TAG_SURVIVOR = 1, /* the distance of its version from the list's */
    TAG_INDEXED = 2,  /* the same, and a varint with its index follows */
};
#define TAG_BITS     2u
#define DISTANCE_MAX (UINT64_MAX >> TAG_BITS)

/* ---- reading ---- */

struct home_reader home_list_read(const struct item_record *record)
{
    const uint8_t *value = record->value.data;
    TORC_ASSERT(item_record_is_home(record));
    return (struct home_reader){
        .entry = {.homes = record->head.value_bytes, .home = record->head.from},
        .newest = record->head.version,
        .at = value,
        .end = value + record->value.bytes};
}

static uint64_t take_varint(struct home_reader *reader)
{
    uint64_t number = 0;
    for (unsigned shift = 0; shift < 64 && reader->at != reader->end; shift += 7) {
        const uint8_t byte = *reader->at++;
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80 && (shift < 63 || byte <= 1))
            return number;
    }
    reader->is_malformed = true;
    return 0;
}

bool home_list_next(struct home_reader *reader)
{
    struct home_entry *entry = &reader->entry;
    if (reader->at == reader->end)
        return false;
    const uint64_t word = take_varint(reader);
    const uint64_t tag = word % (1u << TAG_BITS), distance = word >> TAG_BITS;
    const uint64_t index = tag == TAG_INDEXED ? take_varint(reader) : 0;
    if (tag == TAG_HOME) {
        reader->is_malformed |= distance >= entry->homes - entry->home;
        entry->home += (uint32_t)distance;
        entry->version = 0;
    } else {
        reader->is_malformed |=
            tag > TAG_INDEXED || distance >= reader->newest || index > UINT16_MAX;
        entry->version = reader->newest - distance;
    }
    entry->index = (uint16_t)index;
    return !reader->is_malformed;
}

/* ---- writing ---- */

static void put_varint(struct home_list *list, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        list->record[list->bytes++] = (uint8_t)(number | 0x80);
    list->record[list->bytes++] = (uint8_t)number;
}

bool home_list_takes(const struct home_list *list, struct home_entry entry)
{
    return list->bytes == 0 || (entry.homes == list->homes && entry.home >= list->last &&
                                   list->bytes + HOME_ENTRY_BYTES_MAX <= sizeof list->record);
}

void home_list_add(struct home_list *list, struct home_entry entry)
{
    TORC_ASSERT(home_list_takes(list, entry) && entry.home < entry.homes);
    if (list->bytes == 0) {
        list->bytes = sizeof(struct kv_record);
        list->homes = entry.homes;
        list->first = entry.home;
    } else if (entry.home != list->last) {
        put_varint(list, (uint64_t)(entry.home - list->last) << TAG_BITS | TAG_HOME);
    }
    list->last = entry.home;
    if (entry.version == 0)
        return;
    const uint64_t distance = list->newest - entry.version;
    TORC_ASSERT(entry.version <= list->newest && distance <= DISTANCE_MAX);
    put_varint(list, distance << TAG_BITS | (entry.index != 0 ? TAG_INDEXED : TAG_SURVIVOR));
    if (entry.index != 0)
        put_varint(list, entry.index);
}

struct torc_bytes home_list_end(struct home_list *list)
{
    const struct torc_bytes record = {list->record, list->bytes};
    if (list->bytes == 0)
        return record;
    const struct kv_record head = {.version = list->newest,
        .value_bytes = list->homes,
        .from = list->first,
        .bytes = (uint16_t)(list->bytes - sizeof(struct kv_record))};
    memcpy(list->record, &head, sizeof head);
    list->bytes = 0;
    return record;
}

/* ---- from a node's records to lists ---- */

static uint8_t *copy(uint8_t *to, struct torc_bytes bytes)
{
    return bytes.bytes != 0 ? mempcpy(to, bytes.data, bytes.bytes) : to;
}

/* A node sends an unchanged item only behind the record of its home bucket. */
static bool is_survivor(const struct home_packer *packer, const struct item_record *record)
{
    const uint64_t version = record->head.version;
    return record->is_item && packer->homes != 0 && version != 0 && version <= packer->since &&
           packer->since <= DISTANCE_MAX;
}

size_t home_list_pack(struct home_packer *packer, struct torc_bytes records, uint8_t *out)
{
    const size_t capacity = records.bytes + HOME_ENTRY_BYTES_MAX;
    struct home_list list = {.newest = packer->since};
    uint8_t *to = out;
    for (struct item_record record; item_record_next(&records, &record);) {
        struct home_entry entry = {.homes = packer->homes, .home = packer->home};
        if (item_record_is_home(&record)) {
            entry.homes = packer->homes = record.head.value_bytes;
            entry.home = packer->home = record.head.from;
        } else if (!is_survivor(packer, &record)) {
            to = copy(to, record.whole);
            continue;
        } else if (record.head.from == 0 && packer->has_bucket[record.head.bucket] != 0) {
            entry.version = record.head.version;
            entry.index = record.head.index;
            packer->survivors++;
        } else {
            continue;
        }
        if (!home_list_takes(&list, entry))
            to = copy(to, home_list_end(&list));
        home_list_add(&list, entry);
    }
    to = copy(to, home_list_end(&list));
    to = copy(to, records); /* a malformed rest, which the writer reports */
    TORC_ASSERT((size_t)(to - out) <= capacity);
    return (size_t)(to - out);
}
