/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads a backup file. Opening it checks all blocks in their order, and notes where the blocks of
 * each section are. Cursors then read sections by that index.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/assert.h"
#include "lib/backup/backup.h"

/* ---- blocks ---- */

/* Copies a pipe to an unlinked file, because a restore reads it twice. */
static bool copy_input(struct backup_reader *reader, int input)
{
    char path[PATH_MAX];
    ssize_t count = -1;
    reader->file = backup_temporary(NULL, path);
    while (reader->file >= 0 && (count = read(input, reader->body, BACKUP_BODY_MAX)) > 0 &&
           backup_write_all(reader->file, reader->body, (size_t)count))
        reader->bytes += (uint64_t)count;
    return count == 0 || BACKUP_FAIL(reader->job, TORC_EIO,
                             "%s cannot be copied to %s: %s; TMPDIR chooses another folder",
                             reader->path, dirname(path), strerror(errno));
}

static bool open_file(struct backup_reader *reader)
{
    struct stat status;
    const int file = reader->file = open(reader->path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (file < 0 || fstat(file, &status) != 0)
        return BACKUP_FAIL(
            reader->job, TORC_EIO, "%s cannot be read: %s", reader->path, strerror(errno));
    if (S_ISFIFO(status.st_mode)) {
        const bool is_copied = copy_input(reader, file);
        close(file);
        return is_copied;
    }
    reader->bytes = (uint64_t)status.st_size;
    return S_ISREG(status.st_mode) ||
           BACKUP_FAIL(reader->job, TORC_EIO,
               "%s cannot be read: it is not a regular file or a pipe%s", reader->path,
               S_ISDIR(status.st_mode)
                   ? "; torc backup FILE --data-dir DIR makes a backup of a data directory"
                   : "");
}

static bool read_at(const struct backup_reader *reader, void *out, size_t count, uint64_t at)
{
    for (size_t done = 0; done < count;) {
        const ssize_t got =
            pread(reader->file, (uint8_t *)out + done, count - done, (off_t)(at + done));
        if (got == 0 || (got < 0 && errno != EINTR))
            return false;
        done += got > 0 ? (size_t)got : 0;
    }
    return true;
}

/* Reads the next block. Returns what is wrong with it, or NULL. */
static const char *wrong_block(struct backup_reader *reader)
{
    struct backup_block *block = &reader->block;
    if (reader->bytes - reader->at < sizeof *block)
        return reader->at == 0 ? "it is not a torc backup" : "it is truncated";
    if (!read_at(reader, block, sizeof *block, reader->at))
        return strerror(errno);
    if (memcmp(block->magic, BACKUP_MAGIC, sizeof block->magic) != 0)
        return reader->at == 0 ? "it is not a torc backup" : "it is damaged";
    if (block->version != BACKUP_IN_ORDER && block->version != BACKUP_INTERLEAVED)
        return "a newer release of torc wrote it; use that release";
    if (block->bytes > BACKUP_BODY_MAX || block->number != reader->blocks)
        return "it is damaged";
    if (reader->bytes - reader->at - sizeof *block < block->bytes)
        return "it is truncated";
    if (!read_at(reader, reader->body, block->bytes, reader->at + sizeof *block))
        return strerror(errno);
    return backup_crc(block, reader->body) == block->crc ? NULL : "it is damaged";
}

/* Returns what the file is instead of a backup, if its first bytes show that; else NULL. */
static const char *other_format(const struct backup_reader *reader)
{
    static const struct {
        const char *name, *text;
    } formats[] = {{"REDIS", "a Redis RDB file, which torc cannot read"},
        {"\x1f\x8b", "compressed with gzip: give the output of zcat to torc, with - as FILE"},
        {"\x28\xb5\x2f\xfd",
            "compressed with zstd: give the output of zstdcat to torc, with - as FILE"},
        {"\xfd\x37zXZ", "compressed with xz: give the output of xzcat to torc, with - as FILE"},
        {"BZh", "compressed with bzip2: give the output of bzcat to torc, with - as FILE"}};
    char first[8] = "";
    if (reader->at != 0 || !read_at(reader, first, sizeof first, 0))
        return NULL;
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (memcmp(first, formats[i].name, strlen(formats[i].name)) == 0)
            return formats[i].text;
    return NULL;
}

/* Reads and checks the next block. False, and not `ended`: the file is wrong. */
static bool backup_read(struct backup_reader *reader)
{
    if (reader->ended)
        return false;
    const char *wrong = wrong_block(reader);
    const char *other = wrong != NULL ? other_format(reader) : NULL;
    if (other != NULL)
        return BACKUP_FAIL(
            reader->job, TORC_EIO, "%s: it is not a torc backup but %s", reader->path, other);
    if (wrong != NULL) {
        return BACKUP_FAIL(reader->job, TORC_EIO,
            "%s: %s (at byte %" PRIu64 "). Restore another backup, or copy this one again",
            reader->path, wrong, reader->at);
    }
    reader->at += sizeof reader->block + reader->block.bytes;
    reader->blocks++;
    reader->ended = reader->block.kind == BACKUP_END;
    return true;
}

/* ---- the index ---- */

/* Makes room for all that one block can add to the index. */
static bool grow_index(struct backup_reader *reader)
{
    struct backup_section *section =
        backup_with_room(reader->section, reader->sections, sizeof *section);
    struct backup_extent *extent =
        backup_with_room(reader->extent, reader->extents, sizeof *extent);
    uint32_t *numbered = backup_with_room(reader->numbered, reader->numbers, sizeof *numbered);
    reader->section = section != NULL ? section : reader->section;
    reader->extent = extent != NULL ? extent : reader->extent;
    reader->numbered = numbered != NULL ? numbered : reader->numbered;
    return (section != NULL && extent != NULL && numbered != NULL) || BACKUP_NO_MEMORY(reader->job);
}

/* Returns the section that the last block names, if that has begun and awaits its COMMIT. */
static struct backup_section *open_section(const struct backup_reader *reader)
{
    const uint32_t number = reader->block.section;
    if (number == 0 || number > reader->numbers)
        return NULL;
    struct backup_section *section = &reader->section[reader->numbered[number - 1]];
    return section->is_committed ? NULL : section;
}

/* Returns the section that a block of records continues or begins. NULL: its number is wrong. */
static struct backup_section *section_of(
    struct backup_reader *reader, struct backup_partition where)
{
    const uint32_t number = reader->block.section;
    struct backup_section *next = &reader->section[reader->sections];
    if (number != 0 && number != reader->numbers + 1)
        return open_section(reader);
    if (number == 0 && reader->sections != 0 && next[-1].is_committed &&
        memcmp(&next[-1].where, &where, sizeof where) == 0)
        return next - 1;
    if (number != 0)
        reader->numbered[reader->numbers++] = reader->sections;
    reader->sections++;
    *next = (struct backup_section){
        .where = where, .first = BACKUP_NO_EXTENT, .is_committed = number == 0};
    return next;
}

static void add_extent(struct backup_reader *reader, struct backup_section *section)
{
    const struct backup_block *block = &reader->block;
    if (section->first == BACKUP_NO_EXTENT)
        section->first = reader->extents;
    else
        reader->extent[section->last].next = reader->extents;
    section->last = reader->extents;
    reader->extent[reader->extents++] =
        (struct backup_extent){.at = reader->at - block->bytes - sizeof *block,
            .bytes = block->bytes,
            .crc = block->crc,
            .next = BACKUP_NO_EXTENT};
}

static bool add_members(struct backup_summary *summary, struct torc_bytes records)
{
    for (struct item_record record; item_record_next(&records, &record);)
        if (!backup_members_add(&summary->members, record.value))
            return false;
    return true;
}

static bool add_records(struct backup_reader *reader, uint64_t *keys)
{
    const struct backup_block *block = &reader->block;
    struct backup_partition where;
    if (block->bytes < sizeof where)
        return false;
    memcpy(&where, reader->body, sizeof where);
    struct backup_section *section = section_of(reader, where);
    if (section == NULL)
        return false;
    add_extent(reader, section);
    const uint64_t keys_before = section->tally.keys;
    const struct torc_bytes records = {reader->body + sizeof where, block->bytes - sizeof where};
    if (!backup_tally_add(&section->tally, block->kind, records))
        return false;
    if (where.number == BACKUP_MEMBERS_PARTITION && block->section != 0)
        return add_members(reader->summary, records);
    *keys += section->tally.keys - keys_before;
    return true;
}

/* Notes the block that was read last, and adds its keys to *keys. False: it is malformed, or of an
 * unknown kind. */
static bool add_block(struct backup_reader *reader, uint64_t *keys)
{
    const struct backup_block *block = &reader->block;
    if ((block->kind == BACKUP_HEAD) != (reader->blocks == 1) ||
        (block->version == BACKUP_IN_ORDER && block->section != 0))
        return false;
    if (block->kind == BACKUP_RECORDS || block->kind == BACKUP_ITEMS)
        return add_records(reader, keys);
    if (block->kind == BACKUP_CHANGES || block->kind == BACKUP_SURVIVORS)
        return backup_is_increment(&reader->summary->head) && add_records(reader, keys);
    if (block->kind == BACKUP_BUCKET || block->kind == BACKUP_ACCOUNTS || block->kind == BACKUP_GAP)
        add_extent(reader, &reader->description);
    if (block->kind != BACKUP_COMMIT)
        return backup_summary_add(reader->summary, block->kind, reader->body, block->bytes);
    struct backup_section *section = open_section(reader);
    if (section != NULL)
        section->is_committed = true;
    return section != NULL && block->bytes == 0;
}

/* Counts the committed sections, and forgets those that the backup has given up. */
static void keep_committed(struct backup_reader *reader)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < reader->sections; i++) {
        if (!reader->section[i].is_committed)
            continue;
        backup_summary_count(reader->summary, &reader->section[i].tally);
        reader->section[kept++] = reader->section[i];
    }
    reader->sections = kept;
}

/* ---- the file ---- */

static bool check(struct backup_reader *reader, struct backup_summary *summary)
{
    const struct backup_end *end = &summary->end;
    uint64_t keys = 0;
    bool is_known = true;
    while (is_known && backup_read(reader)) {
        if (!grow_index(reader))
            return false;
        is_known = add_block(reader, &keys);
        reader->job->moved_bytes += reader->block.bytes;
        if (!backup_progress(reader->job, reader->at, reader->bytes, keys))
            return false;
    }
    if (!is_known)
        return BACKUP_FAIL(reader->job, TORC_EIO,
            "%s: block %" PRIu64 ", which ends at byte %" PRIu64
            ", has a format that this release does not know: use the release that wrote the file",
            reader->path, reader->blocks - 1, reader->at);
    if (!reader->ended)
        return false;
    keep_committed(reader);
    backup_members_sort(&summary->members);
    free(reader->body);
    reader->body = NULL;
    if (summary->keys != end->keys || summary->value_bytes != end->value_bytes ||
        summary->highest != end->highest)
        return BACKUP_FAIL(reader->job, TORC_EIO,
            "%s: its contents do not match the totals at its end. Restore another backup",
            reader->path);
    if (reader->at != reader->bytes)
        return BACKUP_FAIL(reader->job, TORC_EIO,
            "%s: the backup ends at byte %" PRIu64 ", but %" PRIu64
            " more follow. Copy the file again, or cut them off with head -c %" PRIu64,
            reader->path, reader->at, reader->bytes - reader->at, reader->at);
    return true;
}

static bool begin(struct backup_reader *reader, struct backup_job *job, int file, const char *name)
{
    *reader = (struct backup_reader){.job = job,
        .path = name,
        .file = file,
        .body = malloc(BACKUP_BODY_MAX),
        .summary = calloc(1, sizeof *reader->summary),
        .description.first = BACKUP_NO_EXTENT};
    return (reader->body != NULL && reader->summary != NULL) || BACKUP_NO_MEMORY(job);
}

bool backup_open_alone(struct backup_reader *reader, struct backup_job *job, const char *path)
{
    const bool is_input = strcmp(path, "-") == 0;
    return begin(reader, job, -1, is_input ? "standard input" : path) &&
           (is_input ? copy_input(reader, STDIN_FILENO) : open_file(reader)) &&
           check(reader, reader->summary);
}

bool backup_open_scratch(
    struct backup_reader *reader, struct backup_job *job, int file, const char *name)
{
    if (!begin(reader, job, file, name))
        return false;
    reader->bytes = (uint64_t)lseek(file, 0, SEEK_END);
    return check(reader, reader->summary);
}

void backup_close(struct backup_reader *reader)
{
    if (reader->file >= 0)
        close(reader->file);
    if (reader->summary != NULL)
        backup_summary_free(reader->summary);
    free(reader->summary);
    free(reader->body);
    free(reader->section);
    free(reader->extent);
    free(reader->numbered);
}

/* ---- a part of the file ---- */

/* Moves to the first thing from that byte on that looks like a block. False: there is none near. */
static bool seek_block(struct backup_reader *reader, uint64_t from)
{
    const uint64_t left = reader->bytes - from;
    const size_t bytes = left < BACKUP_BODY_MAX ? left : BACKUP_BODY_MAX;
    if (!read_at(reader, reader->body, bytes, from))
        return false;
    const uint8_t *magic = memmem(reader->body, bytes, BACKUP_MAGIC, sizeof reader->block.magic);
    if (magic == NULL)
        return false;
    reader->at = from + (uint64_t)(magic - reader->body);
    if (!read_at(reader, &reader->block, sizeof reader->block, reader->at))
        return false;
    reader->blocks = reader->block.number;
    return true;
}

/* It also reads the first block of the next part, whose search would miss a damaged magic. */
static bool is_part_intact(struct backup_reader *reader, struct backup_part part)
{
    const uint64_t length = reader->bytes / part.of, from = length * (part.number - 1);
    const uint64_t end = part.number == part.of ? reader->bytes : from + length;
    if (from != 0 && !seek_block(reader, from))
        return false;
    for (bool is_last = false; !is_last && reader->at != reader->bytes; reader->blocks++) {
        if (wrong_block(reader) != NULL)
            return false;
        is_last = reader->at >= end;
        reader->at += sizeof reader->block + reader->block.bytes;
    }
    return true;
}

bool backup_check_part(struct backup_job *job, const char *path, struct backup_part part)
{
    struct backup_reader reader;
    TORC_ASSERT(part.number >= 1 && part.number <= part.of);
    bool fine = begin(&reader, job, -1, path) && open_file(&reader);
    /* The search may have found a value that looks like a block. So only the whole file can show
     * that it is damaged. */
    if (fine && !is_part_intact(&reader, part)) {
        reader.at = reader.blocks = 0;
        fine = check(&reader, reader.summary);
    }
    backup_close(&reader);
    return fine;
}

/* ---- a look at both ends ---- */

static bool peek_block(const struct backup_reader *reader, uint64_t at, enum backup_kind kind,
    void *body, size_t capacity)
{
    struct backup_block block;
    if (read_at(reader, &block, sizeof block, at) && block.kind == kind &&
        block.bytes <= capacity && read_at(reader, body, block.bytes, at + sizeof block) &&
        backup_crc(&block, body) == block.crc)
        return true;
    memset(body, 0, capacity);
    return false;
}

bool backup_peek(const char *path, struct backup_outline *outline)
{
    const size_t block = sizeof(struct backup_block);
    struct stat status;
    memset(outline, 0, sizeof *outline);
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return false;
    const struct backup_reader reader = {.file = open(path, O_RDONLY | O_CLOEXEC)};
    if (reader.file < 0)
        return false;
    const bool has_head = peek_block(&reader, 0, BACKUP_HEAD, &outline->head, sizeof outline->head);
    (void)peek_block(&reader, block + sizeof outline->head, BACKUP_ORIGIN, &outline->origin,
        sizeof outline->origin);
    (void)peek_block(&reader, (uint64_t)status.st_size - block - sizeof outline->end, BACKUP_END,
        &outline->end, sizeof outline->end);
    outline->origin.parent_path[PATH_MAX - 1] = 0;
    close(reader.file);
    return has_head;
}

/* ---- cursors ---- */

void backup_cursor_seek(struct backup_cursor *cursor, uint32_t section)
{
    TORC_ASSERT(section < cursor->reader->sections);
    cursor->next = cursor->reader->section[section].first;
}

bool backup_cursor_block(struct backup_cursor *cursor, struct torc_bytes *body)
{
    const struct backup_reader *reader = cursor->reader;
    struct backup_block block;
    *body = (struct torc_bytes){0};
    if (cursor->next == BACKUP_NO_EXTENT)
        return true;
    if (cursor->body == NULL && (cursor->body = malloc(BACKUP_BODY_MAX)) == NULL)
        return BACKUP_NO_MEMORY(cursor->job);
    const struct backup_extent *extent = &reader->extent[cursor->next];
    errno = 0;
    if (!read_at(reader, &block, sizeof block, extent->at) || block.bytes != extent->bytes ||
        !read_at(reader, cursor->body, block.bytes, extent->at + sizeof block) ||
        backup_crc(&block, cursor->body) != extent->crc)
        return BACKUP_FAIL(cursor->job, TORC_EIO, "%s: %s (at byte %" PRIu64 ")", reader->path,
            errno != 0 ? strerror(errno) : "it has changed since it was checked", extent->at);
    cursor->next = extent->next;
    cursor->kind = block.kind;
    *body = (struct torc_bytes){cursor->body, block.bytes};
    return true;
}

bool backup_cursor_next(struct backup_cursor *cursor, struct torc_bytes *records)
{
    const size_t head = sizeof(struct backup_partition);
    if (!backup_cursor_block(cursor, records))
        return false;
    if (records->bytes != 0)
        *records = (struct torc_bytes){cursor->body + head, records->bytes - head};
    return true;
}

void backup_cursor_close(struct backup_cursor *cursor)
{
    free(cursor->body);
    cursor->body = NULL;
}

bool backup_each_key(struct backup_reader *reader, stored_take *take, void *context)
{
    struct backup_cursor cursor = {.reader = reader, .job = reader->job};
    struct items *items = items_create(reader->job, take, context);
    bool fine = items != NULL;
    for (uint32_t section = 0; fine && section < reader->sections; section++) {
        struct torc_bytes records;
        backup_cursor_seek(&cursor, section);
        do
            fine = backup_cursor_next(&cursor, &records) && items_add(items, records);
        while (fine && records.bytes != 0);
        fine = fine && items_end(items);
    }
    items_destroy(items);
    backup_cursor_close(&cursor);
    return fine;
}
