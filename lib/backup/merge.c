/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/merge.h"

#include <stdlib.h>

#include "engine/store/kv/kv_scan_changes.h"
#include "lib/backup/home_list.h"
#include "lib/backup/item_table.h"

#define NO_SLICE       UINT32_MAX
#define TABLE_FACTOR   4u  /* bytes in `later` per byte of records, at most */
#define SURVIVOR_BYTES 96u /* of each one in its table, at most */
#define LEAF_HOMES     65536u
#define SIZES_MAX      256u /* of indexes; only a forged file has more, to use up the memory */

/* The home buckets of which a pass has or names all items. Members may have indexes of different
 * sizes, so there is one of these for each size. */
struct complete_homes {
    struct complete_homes *next;
    uint32_t homes;
    /* Each is NULL, or has for LEAF_HOMES buckets 1 + the age of the latest such pass; else 0. */
    uint16_t *leaf[];
};

struct merging {
    struct merge *merge;
    struct backup_partition where;
    enum merge_result result;
    struct complete_homes *complete;
    struct item_table later;     /* the slice's items in the passes so far, without values */
    struct item_table survivors; /* of the slice, by the latest pass that lists their home */
    uint16_t oldest;             /* age */
    uint32_t slice, slices;
    uint32_t item_slice;   /* of the present item */
    bool skips;            /* the parts of the present item */
    struct home_list kept; /* what the result gets of the present list */
};

bool merge_add(struct merge *merge, struct merge_chunk chunk)
{
    struct merge_chunk *all = backup_with_room(merge->chunk, merge->chunks, sizeof chunk);
    if (all == NULL)
        return BACKUP_NO_MEMORY(merge->writer->job);
    TORC_ASSERT(merge->chunks == 0 || all[merge->chunks - 1].age <= chunk.age);
    chunk.first_slice = NO_SLICE;
    chunk.end_slice = 0;
    merge->chunk = all;
    all[merge->chunks++] = chunk;
    return true;
}

/* Notes that the merge of these slices must read the chunk. */
static void note_slices(
    const struct merging *merging, struct merge_chunk *chunk, uint32_t first, uint32_t last)
{
    if (merging->slice == 0 && first < chunk->first_slice)
        chunk->first_slice = first;
    if (merging->slice == 0 && last >= chunk->end_slice)
        chunk->end_slice = last + 1;
}

/* ---- home buckets ---- */

/* Returns the place of a home bucket in its leaf. NULL: there is no memory. */
static uint16_t *latest_pass_of(struct merging *merging, uint32_t homes, uint32_t home)
{
    struct complete_homes *of = merging->complete;
    uint32_t sizes = 0;
    for (; of != NULL && of->homes != homes; of = of->next)
        if (++sizes == SIZES_MAX)
            return NULL;
    if (of == NULL) {
        of = calloc(1, sizeof *of + (homes / LEAF_HOMES + 1) * sizeof *of->leaf);
        if (of == NULL)
            return NULL;
        of->homes = homes;
        of->next = merging->complete;
        merging->complete = of;
    }
    uint16_t **leaf = &of->leaf[home / LEAF_HOMES];
    if (*leaf == NULL)
        *leaf = calloc(LEAF_HOMES, sizeof **leaf);
    return *leaf != NULL ? *leaf + home % LEAF_HOMES : NULL;
}

/* Returns the survivor's key in its table, which points into `entry`. */
static struct item_name survivor_name(const struct home_entry *entry)
{
    return (struct item_name){
        .key = {entry, offsetof(struct home_entry, index) + sizeof entry->index}};
}

/* Returns the slice in which a home bucket begins. */
static uint32_t slice_of_home(const struct merging *merging, uint32_t homes, uint32_t home)
{
    return (uint32_t)((uint64_t)home * merging->slices / homes);
}

/* A survivor's hash is not known, so it belongs to each slice that its home bucket touches. */
static bool note_survivor(
    struct merging *merging, struct merge_chunk *chunk, const struct home_entry *entry)
{
    const uint32_t first = slice_of_home(merging, entry->homes, entry->home);
    const uint32_t last = slice_of_home(merging, entry->homes, entry->home + 1);
    note_slices(merging, chunk, first, last);
    return merging->slice < first || merging->slice > last ||
           item_table_add(&merging->survivors, survivor_name(entry), 0) != NULL;
}

/* Of the passes that list a home bucket, only the latest counts: an item that has survived until
 * then has survived the earlier ones, too. */
static bool merge_homes(
    struct merging *merging, struct merge_chunk *chunk, const struct item_record *record)
{
    struct backup_writer *writer = merging->merge->writer;
    struct home_reader reader = home_list_read(record);
    struct home_list *kept = &merging->kept;
    const struct home_entry *entry = &reader.entry;
    kept->newest = reader.newest;
    do {
        uint16_t *latest = latest_pass_of(merging, entry->homes, entry->home);
        if (latest == NULL)
            return BACKUP_NO_MEMORY(writer->job);
        if (*latest != 0 && *latest != chunk->age + 1)
            continue;
        *latest = chunk->age + 1;
        if (entry->version != 0 && chunk->age != merging->oldest &&
            !note_survivor(merging, chunk, entry))
            return BACKUP_NO_MEMORY(writer->job);
        if (merging->result != MERGE_CHANGES || merging->slice != 0)
            continue;
        if (!home_list_takes(kept, *entry) &&
            !backup_write_records(writer, merging->where, home_list_end(kept)))
            return false;
        home_list_add(kept, *entry);
    } while (home_list_next(&reader));
    if (reader.is_malformed)
        return backup_say_foreign(writer);
    return backup_write_records(writer, merging->where, home_list_end(kept));
}

static bool is_replaced_with_home(
    const struct merging *merging, uint16_t age, uint64_t hash, const struct kv_record *item)
{
    for (const struct complete_homes *of = merging->complete; of != NULL; of = of->next) {
        const uint32_t home = kv_home_among(hash, of->homes);
        const uint16_t *leaf = of->leaf[home / LEAF_HOMES];
        const struct home_entry entry = {of->homes, home, item->version, item->index};
        if (leaf != NULL && leaf[home % LEAF_HOMES] != 0 && leaf[home % LEAF_HOMES] <= age &&
            item_table_find(&merging->survivors, survivor_name(&entry)) == NULL)
            return true;
    }
    return false;
}

static void free_homes(struct merging *merging)
{
    for (struct complete_homes *of; (of = merging->complete) != NULL; free(of)) {
        merging->complete = of->next;
        for (uint32_t i = 0; i <= of->homes / LEAF_HOMES; i++)
            free(of->leaf[i]);
    }
}

/* ---- items ---- */

static bool merge_item(
    struct merging *merging, struct merge_chunk *chunk, const struct item_record *record)
{
    const struct merge *merge = merging->merge;
    if (record->head.from == 0) {
        const struct item_name name = {
            record->key, record->head.bucket, record->kind == KV_KIND_PAGE};
        const uint64_t hash = item_hash(name);
        merging->item_slice = kv_home_among(hash, merging->slices);
        merging->skips = merging->item_slice != merging->slice ||
                         (merge->is_wanted != NULL && !merge->is_wanted(merge->context, record)) ||
                         is_replaced_with_home(merging, chunk->age, hash, &record->head) ||
                         item_table_find(&merging->later, name) != NULL;
        if (!merging->skips && chunk->age != merging->oldest &&
            item_table_add(&merging->later, name, 0) == NULL)
            return BACKUP_NO_MEMORY(merge->writer->job);
    }
    note_slices(merging, chunk, merging->item_slice, merging->item_slice);
    return merging->skips || backup_write_records(merge->writer, merging->where, record->whole);
}

/* The first slice reads all chunks. It notes their home buckets, and which slices they have. */
static bool merge_slice(struct merging *merging)
{
    const struct merge *merge = merging->merge;
    const uint32_t slice = merging->slice;
    merging->skips = true;
    for (struct merge_chunk *chunk = merge->chunk; chunk < merge->chunk + merge->chunks; chunk++) {
        struct torc_bytes records;
        if (slice != 0 && (slice < chunk->first_slice || slice >= chunk->end_slice)) {
            merging->skips = true; /* the next chunk may begin within an item of this one */
            continue;
        }
        bool fine = merge->read(merge->context, chunk, &records);
        for (struct item_record record; fine && item_record_next(&records, &record);) {
            if (record.is_item)
                fine = merge_item(merging, chunk, &record);
            else if (item_record_is_home(&record))
                fine = merge_homes(merging, chunk, &record);
        }
        if (!fine)
            return false;
        if (records.bytes != 0)
            return backup_say_foreign(merge->writer);
    }
    return true;
}

bool merge_write(struct merge *merge, struct backup_partition where, enum merge_result result)
{
    if (merge->chunks == 0)
        return true;
    struct merging merging = {.merge = merge,
        .where = where,
        .result = result,
        .oldest = merge->chunk[merge->chunks - 1].age};
    uint64_t table_bytes = merge->survivors * SURVIVOR_BYTES;
    bool fine = true;
    for (const struct merge_chunk *chunk = merge->chunk; chunk->age != merging.oldest; chunk++)
        table_bytes += (uint64_t)chunk->bytes * TABLE_FACTOR;
    merging.slices = 1 + (uint32_t)(table_bytes / backup_memory_bytes(merge->writer->job));
    for (; fine && merging.slice < merging.slices; merging.slice++) {
        fine = merge_slice(&merging);
        item_table_clear(&merging.later);
        item_table_clear(&merging.survivors);
    }
    free_homes(&merging);
    merge->chunks = 0;
    merge->survivors = 0;
    return fine;
}
