/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/backup_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/ring/range.h"
#include "lib/backup/chunk_queue.h"
#include "lib/backup/merge.h"

#define NO_PASS UINT32_MAX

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
    uint64_t survivors;
    struct backup_moment moment; /* `since` is that of the partition's oldest pass */
    uint32_t before;             /* the pass whose changes it has; NO_PASS: it is the oldest */
    uint32_t group;
    struct backup_partition where;
};

struct backup_spool {
    struct backup_writer *writer;
    int file;
    char path[PATH_MAX];
    uint64_t bytes;
    struct chunk_link *link;
    uint64_t links, link_capacity;
    struct span open[TORC_PARTITIONS_MAX]; /* of each partition that is being read */
    struct pass *pass;
    uint32_t passes, capacity;
    uint32_t kept, kept_end; /* the passes of the last round that was kept */
    uint32_t group;
    uint32_t before[TORC_PARTITIONS_MAX]; /* the kept pass of each partition of the group */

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
    for (uint32_t p = 0; p < class->partitions; p++)
        spool->before[p] = NO_PASS;
    for (uint32_t i = spool->kept; i < spool->kept_end; i++) {
        const struct pass *pass = &spool->pass[i];
        const uint32_t partition = pass->where.number;
        if (pass->group != group || partition >= class->partitions ||
            pass->moment.range != ring_range_of(class, partition))
            continue;
        spool->before[partition] = i;
        since[partition] = (struct frozen_moment){
            pass->moment.chain_epoch, pass->moment.version, pass->moment.range};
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
    struct pass pass = {.chunks = spool->open[partition->number],
        .survivors = partition->survivors,
        .moment = frozen_moment_saved(partition),
        .before = partition->since != 0 ? spool->before[partition->number] : NO_PASS,
        .group = spool->group,
        .where = where};
    if (pass.before != NO_PASS)
        pass.moment.since = spool->pass[pass.before].moment.since;
    return add_pass(spool, partition->job, pass);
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

void backup_spool_end_round(struct backup_spool *spool, bool is_kept)
{
    if (is_kept) {
        spool->kept = spool->kept_end;
        spool->kept_end = spool->passes;
        free_outdated(spool);
    }
    spool->passes = spool->kept_end;
}

/* ---- the merge ---- */

static bool read_chunk(void *context, const struct merge_chunk *chunk, struct torc_bytes *records)
{
    struct backup_spool *spool = context;
    return chunk_read(spool->file, &(uint64_t){chunk->at}, spool->chunk, records) ||
           say_failure(spool, spool->writer->job);
}

static bool merge_partition(const struct backup_spool *spool, struct merge *merge, uint32_t latest)
{
    const struct pass *pass = spool->pass;
    const struct backup_moment moment = pass[latest].moment;
    uint16_t age = 0;
    for (uint32_t k = latest; pass[k].before != NO_PASS; k = pass[k].before)
        merge->survivors += pass[k].survivors;
    for (uint32_t k = latest; k != NO_PASS; k = pass[k].before, age++)
        for (uint64_t i = pass[k].chunks.at; i < pass[k].chunks.end; i = spool->link[i].next)
            if (!merge_add(merge, (struct merge_chunk){.at = spool->link[i].offset,
                                      .bytes = (uint32_t)spool->link[i].bytes,
                                      .age = age}))
                return false;
    return merge_write(
               merge, pass[latest].where, moment.since != 0 ? MERGE_CHANGES : MERGE_ALL_ITEMS) &&
           backup_note_moment(spool->writer, spool->writer->job, pass[latest].where.bucket, moment);
}

bool backup_spool_write(struct backup_spool *spool)
{
    struct merge merge = {.writer = spool->writer, .read = read_chunk, .context = spool};
    bool fine = true;
    for (uint32_t i = spool->kept; i < spool->kept_end && fine; i++)
        fine = merge_partition(spool, &merge, i) &&
               backup_progress(spool->writer->job, i + 1 - spool->kept,
                   spool->kept_end - spool->kept, spool->writer->summary.keys);
    free(merge.chunk);
    return fine;
}
