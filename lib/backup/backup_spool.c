/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/backup_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/ring/range.h"
#include "engine/store/kv/kv_scan_changes.h"
#include "lib/backup/chunk_queue.h"
#include "lib/backup/item_table.h"

#define NO_PASS      UINT32_MAX
#define NO_SLICE     UINT32_MAX
#define TABLE_FACTOR 4u /* bytes in `later` per byte of records, at most */

/* A chunk in the file. Those of several passes alternate, as they have arrived. */
struct chunk_link {
    uint64_t offset, bytes;
    uint64_t next; /* index of the pass's next chunk, which is higher; UINT64_MAX: there is none */
};

/* Chunks of one pass: from the index `at` on, as long as their indexes are below `end`. */
struct span {
    uint64_t at, end;
};

struct pass {
    struct span chunks;
    struct frozen_moment moment;
    uint32_t before; /* the pass whose changes it has; NO_PASS: it has all items */
    uint32_t group, range;
    struct backup_partition where;
    /* While it is merged: a bit for each home bucket of which it has all items. */
    uint8_t *complete;
    uint32_t homes;
    struct span *slice; /* likewise: where each slice is. The merge of slice 0 finds that out */
};

struct backup_spool {
    struct backup_writer *writer;
    int file;
    char path[PATH_MAX];
    uint64_t bytes, round_at;
    struct chunk_link *link;
    uint64_t links, link_capacity;
    struct span open[TORC_PARTITIONS_MAX]; /* of each partition that is being read */
    struct pass *pass;
    uint32_t passes, capacity;
    uint32_t kept, kept_end; /* the passes of the last round that was kept */
    uint32_t group;
    uint32_t before[TORC_PARTITIONS_MAX]; /* the kept pass of each partition of the group */

    struct item_table later; /* the items of the passes that were merged so far, without values */
    uint32_t slice, slices;
    uint32_t item_slice; /* of the present item */
    bool skips;          /* the parts of the present item */
    uint8_t chunk[SCANNER_CHUNK_BYTES];
};

static bool say_failure(const struct backup_spool *spool, struct backup_job *job)
{
    return BACKUP_FAIL(job, TORC_EIO,
        "the temporary file %s cannot be used: %s. With transactions, a backup needs temporary "
        "space as large as itself%s",
        spool->path, strerror(errno),
        spool->writer->path == NULL ? "; TMPDIR chooses another folder" : "");
}

struct backup_spool *backup_spool_create(struct backup_writer *writer)
{
    struct backup_spool *spool = calloc(1, sizeof *spool);
    if (spool == NULL)
        return (BACKUP_NO_MEMORY(writer->job), NULL);
    spool->writer = writer;
    spool->file = backup_temporary(writer->path, spool->path);
    if (spool->file >= 0)
        return spool;
    say_failure(spool, writer->job);
    free(spool);
    return NULL;
}

void backup_spool_destroy(struct backup_spool *spool)
{
    if (spool == NULL)
        return;
    close(spool->file);
    free(spool->pass);
    free(spool->link);
    free(spool);
}

/* ---- rounds ---- */

void backup_spool_group(struct backup_spool *spool, uint32_t group, const struct ring_class *class,
    struct frozen_moment since[TORC_PARTITIONS_MAX])
{
    spool->group = group;
    memset(since, 0, class->partitions * sizeof *since);
    for (uint32_t i = spool->kept; i < spool->kept_end; i++) {
        const struct pass *pass = &spool->pass[i];
        const uint32_t partition = pass->where.number;
        if (pass->group != group || partition >= class->partitions ||
            pass->range != ring_range_of(class, partition))
            continue;
        spool->before[partition] = i;
        since[partition] = pass->moment;
    }
}

static bool add_pass(struct backup_spool *spool, struct backup_job *job, struct pass pass)
{
    if (spool->passes == spool->capacity) {
        const uint32_t capacity = 2 * spool->capacity + 64;
        struct pass *more = reallocarray(spool->pass, capacity, sizeof *more);
        if (more == NULL)
            return BACKUP_NO_MEMORY(job);
        spool->pass = more;
        spool->capacity = capacity;
    }
    spool->pass[spool->passes++] = pass;
    return true;
}

bool backup_spool_repeat(struct backup_spool *spool, uint32_t group)
{
    for (uint32_t i = spool->kept; i < spool->kept_end; i++)
        if (spool->pass[i].group == group && !add_pass(spool, spool->writer->job, spool->pass[i]))
            return false;
    return true;
}

/* Writes a chunk to the file, and links it to those before it in its pass. */
static bool add_chunk(struct backup_spool *spool, const struct frozen_partition *partition)
{
    struct span *open = &spool->open[partition->number];
    if (spool->links == spool->link_capacity) {
        const uint64_t capacity = 2 * spool->link_capacity + 64;
        struct chunk_link *more = reallocarray(spool->link, capacity, sizeof *more);
        if (more == NULL)
            return BACKUP_NO_MEMORY(partition->job);
        spool->link = more;
        spool->link_capacity = capacity;
    }
    if (partition->begins)
        open->at = spool->links;
    else
        spool->link[open->end - 1].next = spool->links;
    spool->link[spool->links++] = (struct chunk_link){
        .offset = spool->bytes, .bytes = partition->chunk.bytes, .next = UINT64_MAX};
    open->end = spool->links;
    return chunk_append(spool->file, &spool->bytes, partition->chunk) ||
           say_failure(spool, partition->job);
}

bool backup_spool_add(struct backup_spool *spool, struct backup_partition where,
    const struct frozen_partition *partition)
{
    if (!add_chunk(spool, partition))
        return false;
    if (!partition->ends)
        return true;
    return add_pass(spool, partition->job,
        (struct pass){.chunks = spool->open[partition->number],
            .moment = partition->moment,
            .before = partition->since != 0 ? spool->before[partition->number] : NO_PASS,
            .group = spool->group,
            .range = partition->range,
            .where = where});
}

/* Frees the disk space before the first pass that is still needed, if the file system can. Rounds
 * that read everything again would otherwise add up. */
static void free_outdated(struct backup_spool *spool)
{
    uint64_t first = spool->bytes;
    for (uint32_t i = spool->kept; i < spool->kept_end; i++)
        for (uint32_t k = i; k != NO_PASS; k = spool->pass[k].before)
            if (spool->link[spool->pass[k].chunks.at].offset < first)
                first = spool->link[spool->pass[k].chunks.at].offset;
    if (first != 0)
        (void)fallocate(spool->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, (off_t)first);
}

uint64_t backup_spool_end_round(struct backup_spool *spool, bool is_kept)
{
    const uint64_t bytes = spool->bytes - spool->round_at;
    spool->round_at = spool->bytes;
    if (is_kept) {
        spool->kept = spool->kept_end;
        spool->kept_end = spool->passes;
        free_outdated(spool);
    }
    spool->passes = spool->kept_end;
    return bytes;
}

/* ---- the merge: the latest pass first ---- */

/* True if a later pass than this one has the item, or shows that it was removed. */
static bool is_outdated(const struct backup_spool *spool, const struct pass *latest,
    const struct pass *pass, struct item_name name, uint64_t hash)
{
    for (const struct pass *later = latest; later != pass; later = &spool->pass[later->before]) {
        const uint32_t home = kv_home_among(hash, later->homes);
        if (later->complete != NULL && (later->complete[home / 8] >> home % 8 & 1) != 0)
            return true;
    }
    return item_table_find(&spool->later, name) != NULL;
}

static bool note_home(struct pass *pass, const struct kv_record *record)
{
    if (pass->complete == NULL) {
        pass->homes = record->value_bytes;
        pass->complete = calloc(pass->homes / 8 + 1, 1);
    }
    if (pass->complete != NULL && record->from < pass->homes)
        pass->complete[record->from / 8] |= (uint8_t)(1u << record->from % 8);
    return pass->complete != NULL;
}

static bool merge_record(struct backup_spool *spool, const struct pass *latest, struct pass *pass,
    const struct item_record *record)
{
    const struct item_name name = {record->key, record->head.bucket, record->kind == KV_KIND_PAGE};
    struct backup_job *job = spool->writer->job;
    if (!record->is_item)
        return record->kind == KV_KIND_COUNTS || note_home(pass, &record->head) ||
               BACKUP_NO_MEMORY(job);
    if (record->head.from == 0) {
        const uint64_t hash = item_hash(name);
        spool->item_slice = kv_home_among(hash, spool->slices);
        spool->skips =
            spool->item_slice != spool->slice || is_outdated(spool, latest, pass, name, hash);
        if (!spool->skips && pass->before != NO_PASS &&
            item_table_add(&spool->later, name, 0) == NULL)
            return BACKUP_NO_MEMORY(job);
    }
    return spool->skips || backup_write_records(spool->writer, latest->where, record->whole);
}

static bool merge_pass(struct backup_spool *spool, const struct pass *latest, struct pass *pass)
{
    if (spool->slice == 0 && (pass->slice = calloc(spool->slices, sizeof *pass->slice)) == NULL)
        return BACKUP_NO_MEMORY(spool->writer->job);
    const struct span all = spool->slice == 0 ? pass->chunks : pass->slice[spool->slice];
    spool->item_slice = NO_SLICE;
    spool->skips = true;
    for (uint64_t i = all.at; i < all.end; i = spool->link[i].next) {
        uint64_t offset = spool->link[i].offset;
        struct torc_bytes records;
        if (!chunk_read(spool->file, &offset, spool->chunk, &records))
            return say_failure(spool, spool->writer->job);
        for (struct item_record record; item_record_next(&records, &record);) {
            if (!merge_record(spool, latest, pass, &record))
                return false;
            if (spool->slice != 0 || spool->item_slice == NO_SLICE)
                continue;
            struct span *span = &pass->slice[spool->item_slice];
            *span = (struct span){span->end != 0 ? span->at : i, i + 1};
        }
        if (records.bytes != 0)
            return backup_say_foreign(spool->writer);
    }
    return true;
}

static bool merge_partition(struct backup_spool *spool, uint32_t latest)
{
    struct pass *pass = spool->pass;
    uint64_t changed = 0;
    bool fine = true;
    for (uint32_t k = latest; pass[k].before != NO_PASS; k = pass[k].before)
        for (uint64_t i = pass[k].chunks.at; i < pass[k].chunks.end; i = spool->link[i].next)
            changed += spool->link[i].bytes;
    spool->slices =
        1 + (uint32_t)(changed * TABLE_FACTOR / backup_memory_bytes(spool->writer->job));
    for (spool->slice = 0; spool->slice < spool->slices && fine; spool->slice++) {
        for (uint32_t k = latest; k != NO_PASS && fine; k = pass[k].before)
            fine = merge_pass(spool, &pass[latest], &pass[k]);
        item_table_clear(&spool->later);
    }
    for (uint32_t k = latest; k != NO_PASS; k = pass[k].before) {
        free(pass[k].complete);
        free(pass[k].slice);
        pass[k].complete = NULL;
        pass[k].slice = NULL;
    }
    return fine;
}

bool backup_spool_write(struct backup_spool *spool)
{
    bool fine = true;
    for (uint32_t i = spool->kept; i < spool->kept_end && fine; i++)
        fine = merge_partition(spool, i) &&
               backup_progress(spool->writer->job, i + 1 - spool->kept,
                   spool->kept_end - spool->kept, spool->writer->summary.keys);
    return fine;
}
