/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads and checks a backup file.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/backup/backup.h"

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
    if (block->version != BACKUP_VERSION)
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

static bool check(struct backup_reader *reader, struct backup_summary *summary)
{
    const struct backup_block *block = &reader->block;
    const struct backup_end *end = &summary->end;
    bool is_known = true;
    while (is_known && backup_read(reader)) {
        is_known = (block->kind == BACKUP_HEAD) == (reader->blocks == 1) &&
                   backup_summary_add(summary, block->kind, reader->body, block->bytes);
        if (!backup_progress(reader->job, reader->at, reader->bytes, summary->keys))
            return false;
    }
    if (!is_known)
        return BACKUP_FAIL(reader->job, TORC_EIO,
            "%s: block %" PRIu64 ", which ends at byte %" PRIu64
            ", has a format that this release does not know: use the release that wrote the file",
            reader->path, reader->blocks - 1, reader->at);
    if (!reader->ended)
        return false;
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
    reader->at = reader->blocks = 0;
    reader->ended = false;
    return true;
}

bool backup_open(struct backup_reader *reader, struct backup_job *job, const char *path)
{
    const bool is_input = strcmp(path, "-") == 0;
    *reader = (struct backup_reader){.job = job,
        .path = is_input ? "standard input" : path,
        .file = -1,
        .body = malloc(BACKUP_BODY_MAX),
        .summary = calloc(1, sizeof *reader->summary)};
    if (reader->body == NULL || reader->summary == NULL)
        return BACKUP_NO_MEMORY(job);
    return (is_input ? copy_input(reader, STDIN_FILENO) : open_file(reader)) &&
           check(reader, reader->summary);
}

void backup_close(struct backup_reader *reader)
{
    if (reader->file >= 0)
        close(reader->file);
    if (reader->summary != NULL)
        backup_summary_free(reader->summary);
    free(reader->summary);
    free(reader->body);
}

bool backup_each_key(struct backup_reader *reader, stored_take *take, void *context)
{
    const uint32_t head = sizeof(struct backup_partition);
    struct backup_partition partition = {0};
    struct items *items = items_create(reader->job, take, context);
    bool fine = items != NULL;
    while (fine && backup_read(reader)) {
        const struct backup_block *block = &reader->block;
        if ((block->kind != BACKUP_RECORDS && block->kind != BACKUP_ITEMS) || block->bytes < head)
            continue;
        if (memcmp(&partition, reader->body, head) != 0)
            fine = items_end(items);
        memcpy(&partition, reader->body, head);
        fine =
            fine && items_add(items, (struct torc_bytes){reader->body + head, block->bytes - head});
    }
    fine = fine && reader->ended && items_end(items);
    items_destroy(items);
    reader->at = reader->blocks = 0;
    reader->ended = false;
    return fine;
}
