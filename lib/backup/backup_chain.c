/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/backup_chain.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/backup/merge.h"
#include "lib/backup/parents.h"
#include "lib/backup/selection.h"

struct backup_chain {
    const struct backup_reader *reader; /* by age */
    uint32_t readers;
    struct merge merge;
    struct backup_cursor cursor;
    bool is_chosen[RING_BUCKETS_MAX + 1]; /* by the newest file's `index` of a bucket */
    struct torc_bytes prefix;
};

/* ---- the sections of a partition ---- */

/* Returns the class of a section in the upper half, and its partition in the lower one. */
static uint64_t partition_of(
    const struct backup_summary *file, const struct backup_section *section)
{
    const struct backup_bucket *bucket = backup_bucket_of(file, section->where.bucket);
    return (uint64_t)(bucket != NULL ? bucket->group : UINT16_MAX) << 32 | section->where.number;
}

static int by_partition(const void *one, const void *other, void *file)
{
    const struct backup_section *a = one, *b = other;
    if (partition_of(file, a) != partition_of(file, b))
        return partition_of(file, a) < partition_of(file, b) ? -1 : 1;
    return (a->first > b->first) - (a->first < b->first);
}

/* Returns the index of the first section that is not before this partition. */
static uint32_t first_section(const struct backup_reader *reader, uint64_t partition)
{
    uint32_t low = 0;
    for (uint32_t high = reader->sections; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (partition_of(reader->summary, &reader->section[middle]) < partition)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool add_section(
    struct backup_chain *chain, uint16_t age, const struct backup_section *section)
{
    const struct backup_extent *extent = chain->reader[age].extent;
    chain->merge.survivors += section->tally.survivors;
    for (uint32_t i = section->first; i != BACKUP_NO_EXTENT; i = extent[i].next)
        if (!merge_add(
                &chain->merge, (struct merge_chunk){.at = i, .bytes = extent[i].bytes, .age = age}))
            return false;
    return true;
}

/* Adds the passes of a partition to the merge, back to the one that has all its items. */
static bool add_passes(struct backup_chain *chain, const struct backup_moment *moment)
{
    const uint64_t partition = (uint64_t)moment->class << 32 | moment->number;
    for (uint16_t age = 0;; age++) {
        const struct backup_reader *reader = &chain->reader[age];
        for (uint32_t i = first_section(reader, partition),
                      end = first_section(reader, partition + 1);
             i < end; i++)
            if (!add_section(chain, age, &reader->section[i]))
                return false;
        if (moment->since == 0)
            return true;
        const struct backup_moment *before =
            age + 1u < chain->readers
                ? backup_moments_find(&reader[1].summary->moments, moment->class, moment->number)
                : NULL;
        if (before == NULL || before->version != moment->since || before->range != moment->range)
            return BACKUP_FAIL(chain->cursor.job, TORC_EIO,
                "%s does not continue its parent in partition %u.%u. Use another backup",
                reader->path, moment->class, moment->number);
        moment = before;
    }
}

/* ---- the merge ---- */

static bool read_chunk(void *context, const struct merge_chunk *chunk, struct torc_bytes *records)
{
    struct backup_chain *chain = context;
    chain->cursor.reader = &chain->reader[chunk->age];
    chain->cursor.next = (uint32_t)chunk->at;
    chain->cursor.job->moved_bytes += chunk->bytes;
    return backup_cursor_next(&chain->cursor, records);
}

static bool is_wanted(void *context, const struct item_record *record)
{
    const struct backup_chain *chain = context;
    return chain->is_chosen[chain->reader->summary->index[record->head.bucket]] &&
           key_begins_with(record->key, chain->prefix);
}

static bool copy_description(struct backup_chain *chain)
{
    struct backup_writer *writer = chain->merge.writer;
    const struct backup_summary *file = chain->reader->summary;
    struct backup_head head = file->head;
    head.flags &= (uint8_t)~BACKUP_INCREMENT;
    writer->partitions = file->end.partitions;
    writer->ended_ms = file->end.ended_ms;
    writer->is_torn = file->end.is_torn != 0;
    const struct torc_bytes members = {
        file->members.item, file->members.count * sizeof *file->members.item};
    if (!backup_members_add(&writer->summary.members, members))
        return BACKUP_NO_MEMORY(writer->job);
    bool fine =
        backup_write_block(writer, BACKUP_HEAD, &head, sizeof head) &&
        (!file->has_origin || backup_write_origin(writer,
                                  &(struct backup_origin){.selection = file->origin.selection}));
    chain->cursor.next = chain->reader->description.first;
    for (struct torc_bytes body; fine && chain->cursor.next != BACKUP_NO_EXTENT;)
        fine = backup_cursor_block(&chain->cursor, &body) &&
               backup_write_block(writer, chain->cursor.kind, body.data, (uint32_t)body.bytes);
    return fine;
}

static bool merge_partitions(struct backup_chain *chain)
{
    const struct backup_reader *newest = chain->reader;
    const struct backup_summary *file = newest->summary;
    struct backup_writer *writer = chain->merge.writer;
    uint16_t bucket[UINT8_MAX + 1] = {0}; /* one of each class */
    bool fine = true;
    for (uint32_t i = 0; i < file->buckets; i++)
        bucket[file->bucket[i].group] = file->bucket[i].id;
    for (uint32_t i = 0; fine && i < newest->sections; i++) {
        const struct backup_section *section = &newest->section[i];
        const uint16_t class = (uint16_t)(partition_of(file, section) >> 32);
        if (backup_moments_find(&file->moments, class, section->where.number) == NULL)
            fine = add_section(chain, 0, section) &&
                   merge_write(&chain->merge, section->where, MERGE_ALL_ITEMS);
    }
    for (uint32_t i = 0; fine && i < file->moments.count; i++) {
        struct backup_moment moment = file->moments.item[i];
        const struct backup_partition where = {
            .bucket = bucket[moment.class], .number = moment.number};
        fine = add_passes(chain, &moment) && merge_write(&chain->merge, where, MERGE_ALL_ITEMS);
        moment.since = 0;
        fine = fine && backup_note_moment(writer, writer->job, where.bucket, moment) &&
               backup_progress(writer->job, i + 1, file->moments.count, writer->summary.keys);
    }
    return fine;
}

bool backup_merge_open(struct backup_writer *writer, struct backup_reader *reader, uint32_t readers)
{
    const struct torc_backup_options *options = &writer->job->options;
    struct backup_chain chain = {.reader = reader,
        .readers = readers,
        .merge = {.writer = writer, .read = read_chunk, .is_wanted = is_wanted, .context = &chain},
        .cursor = {.reader = reader, .job = writer->job},
        .prefix = selection_wide_prefix(options)};
    /* A file that stays must be whole, since it has the id of the increment. */
    TORC_ASSERT(writer->scratch != NULL || (options->flags & TORC_RESTORE_SELECTED) == 0);
    for (uint32_t i = 0; i < reader->summary->buckets; i++)
        chain.is_chosen[i + 1] = selection_has_bucket(options, reader->summary->bucket[i].name);
    for (struct backup_reader *each = reader; each < reader + readers; each++)
        if (each->sections != 0)
            qsort_r(
                each->section, each->sections, sizeof *each->section, by_partition, each->summary);
    const bool fine = copy_description(&chain) && merge_partitions(&chain);
    backup_cursor_close(&chain.cursor);
    free(chain.merge.chunk);
    return fine;
}

/* ---- files ---- */

/* Writes nothing until all parents are checked. */
static bool merge_with_parents(struct backup_writer *writer, struct backup_reader *newest,
    const struct backup_parents *parents)
{
    struct backup_job *job = writer->job;
    struct backup_reader *reader = calloc(1 + BACKUP_PARENTS_MAX, sizeof *reader);
    if (reader == NULL)
        return BACKUP_NO_MEMORY(job);
    bool fine = backup_may_merge(writer, newest, parents);
    uint32_t opened = 1;
    for (reader[0] = *newest; fine && opened <= parents->count; opened++) {
        const char *path = parents->path[opened - 1];
        fine = backup_open_alone(&reader[opened], job, path) &&
               (reader[opened].summary->head.id == reader[opened - 1].summary->origin.parent ||
                   BACKUP_FAIL(job, TORC_EIO, "%s was replaced while it was being read", path));
    }
    fine = fine && backup_merge_open(writer, reader, opened);
    while (opened > 1)
        backup_close(&reader[--opened]);
    free(reader);
    return fine;
}

bool backup_merge(struct backup_writer *writer, const char *path)
{
    struct backup_reader newest;
    struct backup_parents parents = {0};
    const bool fine = backup_open_alone(&newest, writer->job, path) &&
                      backup_parents_find(&parents, &newest) &&
                      merge_with_parents(writer, &newest, &parents);
    backup_parents_free(&parents);
    backup_close(&newest);
    return fine;
}

/* Merges an increment into an open file, and gives its summary the totals of the result. */
static bool merge_into(
    struct backup_reader *reader, const struct backup_parents *parents, int file, const char *name)
{
    if (file < 0)
        return BACKUP_FAIL(reader->job, TORC_EIO,
            "%s cannot be opened: %s; TMPDIR chooses the folder for temporary files", name,
            strerror(errno));
    struct backup_writer *writer = backup_create_scratch(reader->job, file, name);
    const bool fine =
        writer != NULL && merge_with_parents(writer, reader, parents) && backup_finish(writer);
    if (fine) {
        reader->summary->keys = writer->summary.keys;
        if (writer->summary.highest > reader->summary->highest)
            reader->summary->highest = writer->summary.highest;
    }
    backup_destroy(writer);
    return fine;
}

/* The cache may still have a good copy of what is damaged on the disk. */
static void drop_from_cache(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return;
    (void)posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    close(file);
}

bool backup_verify(struct backup_reader *reader, struct backup_job *job, const char *path,
    struct backup_check *check)
{
    struct backup_parents *parents = &check->parents;
    drop_from_cache(path);
    if (!backup_open_alone(reader, job, path) || !backup_parents_find_strictly(parents, reader))
        return false;
    for (uint32_t i = 0; i < parents->count; i++) {
        drop_from_cache(parents->path[i]);
        if (check->part.of != 0 && !backup_check_part(job, parents->path[i], check->part))
            return false;
    }
    if (parents->count == 0 || check->part.of != 0)
        return true;
    const int sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
    const bool fine = merge_into(reader, parents, sink, "/dev/null");
    if (sink >= 0)
        close(sink);
    return fine;
}

bool backup_open(struct backup_reader *reader, struct backup_job *job, const char *path)
{
    char name[PATH_MAX];
    if (!backup_open_alone(reader, job, path))
        return false;
    if (!backup_is_increment(&reader->summary->head))
        return true;
    struct backup_parents parents = {0};
    if (!backup_parents_find(&parents, reader)) {
        backup_parents_free(&parents);
        return false;
    }
    /* The disk of the backups is the likeliest to have space, but it may be read-only. */
    int file =
        getenv("TMPDIR") == NULL && strcmp(path, "-") != 0 ? backup_temporary(path, name) : -1;
    if (file < 0)
        file = backup_temporary(NULL, name);
    const bool is_merged = merge_into(reader, &parents, file, name);
    backup_parents_free(&parents);
    if (!is_merged) {
        if (file >= 0)
            close(file);
        return false;
    }
    struct backup_reader increment = *reader;
    const bool fine = backup_open_scratch(reader, job, file, increment.path);
    backup_close(&increment);
    return fine;
}
