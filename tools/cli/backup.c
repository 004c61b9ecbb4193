/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <torc/scan.h>

#include "engine/kv/kv.h"
#include "engine/wire/crc.h"
#include "engine/wire/wire.h"

#define CRC_FROM   offsetof(struct backup_block, version)
#define COPY_BYTES 65536u
#define BAR_CELLS  30u
#define BAR_NS     UINT64_C(100000000)

/* ---- writing ---- */

static bool write_all(int file, const void *bytes, size_t count)
{
    for (size_t done = 0; done < count;) {
        const ssize_t written = write(file, (const uint8_t *)bytes + done, count - done);
        if (written < 0 && errno != EINTR)
            return false;
        done += written > 0 ? (size_t)written : 0;
    }
    return true;
}

static void say_unwritten(const struct backup_writer *writer)
{
    const char *path = writer->part != NULL ? writer->part : "standard output";
    cli_say(writer->cli, "%s cannot be written: %s%s", path, strerror(errno),
        errno == ENOSPC ? "; free some space, or write to another disk. No backup was written"
                        : "");
}

bool backup_create(struct backup_writer *writer, const struct cli *cli, const char *path)
{
    *writer = (struct backup_writer){.cli = cli, .path = path, .file = STDOUT_FILENO};
    if (strcmp(path, "-") == 0) {
        if (isatty(STDOUT_FILENO) == 0)
            return true;
        cli_say(cli, "a backup is binary and standard output is a terminal: add > FILE, or pipe it "
                     "to a program");
        return false;
    }
    struct stat status;
    if (stat(path, &status) == 0 && !S_ISREG(status.st_mode)) {
        cli_say(cli, "%s exists and is not a regular file; name a file, or - for standard output",
            path);
        return false;
    }
    writer->part = malloc(strlen(path) + sizeof ".part");
    if (writer->part == NULL) {
        cli_say(cli, "out of memory");
        return false;
    }
    sprintf(writer->part, "%s.part", path);
    writer->file = open(writer->part, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (writer->file >= 0 && flock(writer->file, LOCK_EX | LOCK_NB) != 0) {
        cli_say(cli, "%s: another torc backup is writing this file", writer->part);
        close(writer->file);
    } else if (writer->file >= 0 && ftruncate(writer->file, 0) == 0) {
        return true;
    } else {
        say_unwritten(writer);
    }
    free(writer->part);
    writer->part = NULL;
    return false;
}

bool backup_write(struct backup_writer *writer, enum backup_kind kind, const void *head,
    uint32_t head_bytes, const void *rest, uint32_t rest_bytes)
{
    struct backup_block block = {.version = BACKUP_VERSION,
        .kind = (uint16_t)kind,
        .bytes = head_bytes + rest_bytes,
        .number = writer->blocks++};
    memcpy(block.magic, BACKUP_MAGIC, sizeof block.magic);
    uint32_t crc =
        wire_crc_run(WIRE_CRC_START, (const uint8_t *)&block + CRC_FROM, sizeof block - CRC_FROM);
    crc = wire_crc_run(crc, head, head_bytes);
    block.crc = rest_bytes != 0 ? wire_crc_run(crc, rest, rest_bytes) : crc;
    writer->bytes += sizeof block + block.bytes;
    if (write_all(writer->file, &block, sizeof block) &&
        write_all(writer->file, head, head_bytes) && write_all(writer->file, rest, rest_bytes))
        return true;
    say_unwritten(writer);
    return false;
}

/* Syncs the folder of a file, which makes the file's new name durable. */
static bool sync_folder(const char *path)
{
    char *copy = strdup(path);
    if (copy == NULL)
        return false;
    const int folder = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool synced = folder >= 0 && fsync(folder) == 0;
    if (folder >= 0)
        close(folder);
    free(copy);
    return synced;
}

bool backup_finish(struct backup_writer *writer)
{
    if (writer->part == NULL)
        return true;
    if (fsync(writer->file) != 0 || rename(writer->part, writer->path) != 0 ||
        !sync_folder(writer->path)) {
        say_unwritten(writer);
        return false;
    }
    close(writer->file);
    free(writer->part);
    writer->part = NULL;
    return true;
}

void backup_abandon(struct backup_writer *writer)
{
    if (writer->part == NULL)
        return;
    unlink(writer->part);
    close(writer->file);
    free(writer->part);
    writer->part = NULL;
}

/* ---- reading ---- */

/* Copies the standard input to an unlinked file, because a restore reads it twice. Returns the
 * descriptor, or -1 after a line on stderr. */
static int copy_input(const struct cli *cli)
{
    const char *chosen = getenv("TMPDIR");
    const char *folder = chosen != NULL ? chosen : "/var/tmp";
    uint8_t bytes[COPY_BYTES];
    char path[PATH_MAX];
    ssize_t count = 0;
    snprintf(path, sizeof path, "%s/torc-XXXXXX", folder);
    const int file = mkostemp(path, O_CLOEXEC);
    if (file >= 0)
        unlink(path);
    while (file >= 0 && (count = read(STDIN_FILENO, bytes, sizeof bytes)) > 0)
        if (!write_all(file, bytes, (size_t)count))
            break;
    if (file >= 0 && count == 0)
        return file;
    cli_say(cli, "standard input cannot be copied to %s: %s; TMPDIR chooses another folder", folder,
        strerror(errno));
    if (file >= 0)
        close(file);
    return -1;
}

bool backup_open(struct backup_reader *reader, const struct cli *cli, const char *path)
{
    struct stat status;
    const bool is_input = strcmp(path, "-") == 0;
    *reader = (struct backup_reader){.cli = cli, .path = is_input ? "standard input" : path};
    reader->body = malloc(BACKUP_BODY_MAX);
    reader->file = is_input ? copy_input(cli) : open(path, O_RDONLY | O_CLOEXEC);
    if (reader->file < 0 && !is_input)
        cli_say(cli, "%s cannot be read: %s", path, strerror(errno));
    if (reader->file >= 0 && reader->body != NULL && fstat(reader->file, &status) == 0 &&
        (is_input || S_ISREG(status.st_mode))) {
        reader->bytes = (uint64_t)status.st_size;
        return true;
    }
    if (reader->file >= 0)
        cli_say(cli, "%s cannot be read: it is not a regular file; - reads standard input", path);
    backup_close(reader);
    return false;
}

void backup_close(struct backup_reader *reader)
{
    if (reader->file >= 0)
        close(reader->file);
    free(reader->body);
    reader->body = NULL;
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
    uint32_t crc =
        wire_crc_run(WIRE_CRC_START, (const uint8_t *)block + CRC_FROM, sizeof *block - CRC_FROM);
    if (block->bytes != 0)
        crc = wire_crc_run(crc, reader->body, block->bytes);
    return crc == block->crc ? NULL : "it is damaged";
}

bool backup_read(struct backup_reader *reader)
{
    if (reader->ended)
        return false;
    const char *wrong = wrong_block(reader);
    if (wrong != NULL && reader->at == 0 && memcmp(&reader->block, "REDIS", 5) == 0) {
        cli_say(reader->cli,
            "%s: it is not a torc backup but a Redis RDB file, which torc cannot read",
            reader->path);
        return false;
    }
    if (wrong != NULL) {
        cli_say(reader->cli,
            "%s: %s (at byte %" PRIu64 "). Restore another backup, or copy this one again",
            reader->path, wrong, reader->at);
        return false;
    }
    reader->at += sizeof reader->block + reader->block.bytes;
    reader->blocks++;
    reader->ended = reader->block.kind == BACKUP_END;
    return true;
}

/* True if the block is valid for its kind. Adds its records to *found. */
static bool check_block(
    const struct backup_reader *reader, struct backup_summary *summary, struct backup_end *found)
{
    const struct backup_block *block = &reader->block;
    switch (block->kind) {
    case BACKUP_HEAD:
        memcpy(&summary->head, reader->body, sizeof summary->head);
        return reader->blocks == 1 && block->bytes == sizeof summary->head;
    case BACKUP_BUCKET:
        summary->buckets++;
        return block->bytes == sizeof(struct backup_bucket);
    case BACKUP_END:
        memcpy(&summary->end, reader->body, sizeof summary->end);
        return block->bytes == sizeof summary->end;
    case BACKUP_RECORDS: {
        const uint32_t head = sizeof(struct backup_partition);
        if (block->bytes < head)
            return false;
        const struct torc_scanned piece = {
            .result = {.value = reader->body + head, .value_bytes = block->bytes - head}};
        struct torc_scanned_record record = {0};
        uint32_t used = 0;
        while (torc_scanned_record_next(&piece, &record)) {
            found->keys += record.key_bytes != 0;
            found->value_bytes += record.value_bytes;
            if (record.version > found->highest)
                found->highest = record.version;
            used = (uint32_t)((const uint8_t *)record.value + record.value_bytes - reader->body);
        }
        return used == block->bytes;
    }
    default:
        return false;
    }
}

bool backup_check(struct backup_reader *reader, struct backup_summary *summary)
{
    struct backup_bar bar = backup_bar_begin(reader->cli);
    struct backup_end found = {0};
    *summary = (struct backup_summary){0};
    while (backup_read(reader)) {
        if (!check_block(reader, summary, &found)) {
            reader->ended = false;
            cli_say(reader->cli,
                "%s: block %" PRIu64 ", which ends at byte %" PRIu64
                ", has a format that this release does not know: use the release that wrote the "
                "file",
                reader->path, reader->blocks - 1, reader->at);
            break;
        }
        backup_bar_draw(&bar, reader->at, reader->bytes, found.keys);
    }
    const struct backup_end *end = &summary->end;
    if (reader->ended &&
        (reader->at != reader->bytes || summary->head.begun_ms == 0 || found.keys != end->keys ||
            found.value_bytes != end->value_bytes || found.highest != end->highest)) {
        cli_say(reader->cli,
            "%s: its contents do not match the totals at its end (%" PRIu64 " keys, not %" PRIu64
            "; %" PRIu64 " extra bytes). Restore another backup",
            reader->path, found.keys, end->keys, reader->bytes - reader->at);
        reader->ended = false;
    }
    backup_bar_draw(&bar, 1, 1, 0);
    const bool whole = reader->ended;
    reader->at = reader->blocks = 0;
    reader->ended = false;
    return whole;
}

/* ---- people ---- */

struct backup_bar backup_bar_begin(const struct cli *cli)
{
    const bool shown = !cli->json && isatty(STDERR_FILENO) != 0;
    return (struct backup_bar){.begun_ns = cli_now_ns(), .shown = shown};
}

void backup_bar_draw(struct backup_bar *bar, uint64_t done, uint64_t all, uint64_t keys)
{
    const uint64_t now_ns = cli_now_ns();
    if (!bar->shown || (done != all && now_ns - bar->drawn_ns < BAR_NS))
        return;
    bar->drawn_ns = now_ns;
    if (done >= all) {
        fputs("\r\033[K", stderr);
        return;
    }
    const double share = (double)done / (double)all;
    const double seconds = (double)(now_ns - bar->begun_ns) / 1e9;
    char cells[BAR_CELLS + 1] = "";
    memset(cells, '.', BAR_CELLS);
    memset(cells, '#', (size_t)(share * BAR_CELLS));
    fprintf(stderr, "\r[%s] %3.0f %%  %" PRIu64 " keys", cells, 100 * share, keys);
    if (done != 0 && seconds > 1)
        fprintf(stderr, "  %.0f s left", seconds / share - seconds);
    fputs("\033[K", stderr);
    fflush(stderr);
}

void backup_time_text(uint64_t ms, char text[32])
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm parts;
    if (gmtime_r(&seconds, &parts) == NULL ||
        strftime(text, 32, "%Y-%m-%d %H:%M:%S UTC", &parts) == 0)
        text[0] = 0;
}
