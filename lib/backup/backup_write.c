/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes a backup file. Only a complete backup replaces a file, and only one that is a backup.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "drivers/os.h"
#include "engine/store/kv/kv.h"
#include "engine/wire/crc.h"
#include "engine/wire/level.h"
#include "lib/backup/backup.h"
#include "lib/client/client_host.h"

#define CRC_FROM   offsetof(struct backup_block, version)
#define LINKS_MAX  40u    /* symbolic links in a row, as in Linux */
#define PART_BYTES 32768u /* of a value, in one record */

/* ---- the file ---- */

bool backup_write_all(int file, const void *bytes, size_t count)
{
    for (size_t done = 0; done < count;) {
        const ssize_t written = write(file, (const uint8_t *)bytes + done, count - done);
        if (written < 0 && errno != EINTR)
            return false;
        done += written > 0 ? (size_t)written : 0;
    }
    return true;
}

int backup_temporary(const char *beside, char path[PATH_MAX])
{
    const char *folder = getenv("TMPDIR");
    if (beside != NULL)
        snprintf(path, PATH_MAX, "%s.XXXXXX", beside);
    else
        snprintf(path, PATH_MAX, "%s/torc-XXXXXX", folder != NULL ? folder : "/var/tmp");
    const int file = mkostemp(path, O_CLOEXEC);
    if (file >= 0)
        unlink(path);
    return file;
}

static bool say_unwritten(const struct backup_writer *writer, struct backup_job *job)
{
    const char *path = writer->part != NULL ? writer->part : "standard output";
    return BACKUP_FAIL(job, TORC_EIO, "%s cannot be written: %s%s", path, strerror(errno),
        errno == ENOSPC ? "; free some space, or write to another disk. No backup was written"
                        : "");
}

/* Returns the file that a path leads to, which need not exist. NULL, with errno: there is none. */
static char *follow_links(const char *path)
{
    char *followed = strdup(path);
    for (unsigned links = 0; followed != NULL && links < LINKS_MAX; links++) {
        char target[PATH_MAX], *next = NULL;
        const ssize_t length = readlink(followed, target, sizeof target);
        if (length <= 0)
            return followed;
        const char *slash = target[0] == '/' ? NULL : strrchr(followed, '/');
        const int folder = slash != NULL ? (int)(slash - followed) + 1 : 0;
        if (asprintf(&next, "%.*s%.*s", folder, followed, (int)length, target) < 0)
            next = NULL;
        free(followed);
        followed = next;
    }
    errno = followed != NULL ? ELOOP : ENOMEM;
    free(followed);
    return NULL;
}

/* True if there is no such file, or if it is empty or begins like a backup. */
static bool may_replace(struct backup_job *job, const char *path)
{
    struct stat status;
    char magic[sizeof BACKUP_MAGIC - 1];
    if (stat(path, &status) != 0)
        return true;
    if (!S_ISREG(status.st_mode))
        return BACKUP_FAIL(job, TORC_EIO,
            "%s exists and is not a regular file; name a file, or - for standard output", path);
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t count = file >= 0 ? read(file, magic, sizeof magic) : -1;
    if (count < 0)
        BACKUP_FAIL(job, TORC_EIO, "%s exists and cannot be read: %s; name another file", path,
            strerror(errno));
    if (file >= 0)
        close(file);
    if (count > 0 && (count != sizeof magic || memcmp(magic, BACKUP_MAGIC, sizeof magic) != 0))
        return BACKUP_FAIL(job, TORC_EIO,
            "%s exists and is not a torc backup, so it is not replaced; name another file, or "
            "remove it",
            path);
    return count >= 0;
}

/* True if this process has the file to itself. Another backup may have renamed it meanwhile. */
static bool lock(int file, const char *path)
{
    struct stat opened, named;
    return flock(file, LOCK_EX | LOCK_NB) == 0 && fstat(file, &opened) == 0 &&
           lstat(path, &named) == 0 && opened.st_ino == named.st_ino;
}

static bool open_file(struct backup_writer *writer, struct backup_job *job, const char *path)
{
    char *part = NULL;
    writer->job = job;
    writer->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    writer->file = STDOUT_FILENO;
    if (strcmp(path, "-") == 0 && isatty(STDOUT_FILENO) != 0)
        return BACKUP_FAIL(job, TORC_EIO,
            "a backup is binary and standard output is a terminal: add > FILE, or pipe it to a "
            "program");
    if (strcmp(path, "-") == 0)
        return true;
    if (!may_replace(job, path))
        return false;
    writer->path = follow_links(path);
    if (writer->path == NULL || asprintf(&part, "%s.part", writer->path) < 0)
        return BACKUP_FAIL(job, TORC_EIO, "%s cannot be written: %s", path, strerror(errno));
    if (!may_replace(job, part)) {
        free(part);
        return false;
    }
    writer->file = open(part, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (writer->file >= 0 && lock(writer->file, part)) {
        writer->part = part;
        return ftruncate(writer->file, 0) == 0 || say_unwritten(writer, writer->job);
    }
    if (writer->file < 0) {
        BACKUP_FAIL(job, TORC_EIO, "%s cannot be written: %s", part, strerror(errno));
    } else {
        BACKUP_FAIL(job, TORC_EIO, "%s: another torc backup is writing this file", part);
        close(writer->file);
    }
    free(part);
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

/* If the file has content, changes the path to the first of PATH.incomplete, PATH.incomplete.2, ...
 * that does not exist. An earlier incomplete backup may have what this one lacks. */
static bool divert(struct backup_writer *writer)
{
    struct stat status;
    if (lstat(writer->path, &status) != 0 || status.st_size == 0)
        return true;
    for (unsigned number = 1;; number++) {
        char *other = NULL;
        if ((number == 1 ? asprintf(&other, "%s.incomplete", writer->path)
                         : asprintf(&other, "%s.incomplete.%u", writer->path, number)) < 0)
            return false;
        if (lstat(other, &status) != 0) {
            free(writer->path);
            writer->path = other;
            writer->diverted = true;
            return true;
        }
        free(other);
    }
}

struct backup_writer *backup_create(struct backup_job *job, const char *path)
{
    struct backup_writer *writer = calloc(1, sizeof *writer);
    if (writer != NULL ? open_file(writer, job, path) : BACKUP_NO_MEMORY(job))
        return writer;
    backup_destroy(writer);
    return NULL;
}

void backup_destroy(struct backup_writer *writer)
{
    if (writer == NULL)
        return;
    if (writer->part != NULL) {
        unlink(writer->part);
        close(writer->file);
    }
    free(writer->part);
    free(writer->path);
    backup_summary_free(&writer->summary);
    free(writer);
}

bool backup_rewind(struct backup_writer *writer)
{
    backup_summary_free(&writer->summary);
    memset(&writer->summary, 0, sizeof writer->summary);
    writer->blocks = writer->bytes = writer->partitions = writer->sections = writer->buffered = 0;
    writer->has_items = false;
    return ftruncate(writer->file, 0) == 0 || say_unwritten(writer, writer->job);
}

/* ---- blocks ---- */

static bool say_foreign(struct backup_job *job)
{
    return BACKUP_FAIL(job, TORC_EIO,
        "a node's records are not those of the key-value store; no backup was written");
}

bool backup_say_foreign(const struct backup_writer *writer)
{
    return say_foreign(writer->job);
}

/* Returns the checksum of a block whose body is in two parts. */
static uint32_t crc_of(const struct backup_block *block, const struct torc_bytes body[2])
{
    uint32_t crc =
        wire_crc_run(WIRE_CRC_START, (const uint8_t *)block + CRC_FROM, sizeof *block - CRC_FROM);
    for (unsigned i = 0; i < 2; i++)
        if (body[i].bytes != 0)
            crc = wire_crc_run(crc, body[i].data, (uint32_t)body[i].bytes);
    return crc;
}

uint32_t backup_crc(const struct backup_block *block, const void *body)
{
    return crc_of(block, (struct torc_bytes[2]){{body, block->bytes}});
}

/* Writes the parts at that offset of a file, or next on standard output. False, with errno. */
static bool write_parts(
    const struct backup_writer *writer, uint64_t at, struct iovec *part, int parts)
{
    while (parts > 0) {
        const ssize_t written = writer->part != NULL ? pwritev(writer->file, part, parts, (off_t)at)
                                                     : writev(writer->file, part, parts);
        if (written < 0 && errno != EINTR)
            return false;
        size_t done = written > 0 ? (size_t)written : 0;
        at += done;
        for (; parts > 0 && done >= part->iov_len; part++, parts--)
            done -= part->iov_len;
        if (parts > 0)
            *part = (struct iovec){(uint8_t *)part->iov_base + done, part->iov_len - done};
    }
    return true;
}

/* Writes the next block, of `stream` unless that is NULL. It holds the lock only to take a place in
 * the file, so threads compute checksums and write at the same time. False, with errno. */
static bool append(struct backup_writer *writer, enum backup_kind kind,
    struct backup_stream *stream, const struct torc_bytes body[2])
{
    struct backup_block block = {.version = stream != NULL ? BACKUP_INTERLEAVED : BACKUP_IN_ORDER,
        .kind = (uint16_t)kind,
        .bytes = (uint32_t)(body[0].bytes + body[1].bytes)};
    TORC_ASSERT(block.bytes <= BACKUP_BODY_MAX && (stream == NULL || writer->part != NULL));
    pthread_mutex_lock(&writer->lock);
    const uint64_t at = writer->bytes;
    writer->bytes += sizeof block + block.bytes;
    block.number = writer->blocks++;
    if (stream != NULL && stream->number == 0)
        stream->number = ++writer->sections;
    pthread_mutex_unlock(&writer->lock);
    block.section = stream != NULL ? stream->number : 0;
    memcpy(block.magic, BACKUP_MAGIC, sizeof block.magic);
    block.crc = crc_of(&block, body);
    struct iovec part[] = {{&block, sizeof block}, {(void *)body[0].data, body[0].bytes},
        {(void *)body[1].data, body[1].bytes}};
    return write_parts(writer, at, part, 3);
}

/* Writes a block without records. */
static bool write_block(
    struct backup_writer *writer, enum backup_kind kind, const void *body, uint32_t bytes)
{
    if (!backup_summary_add(&writer->summary, (uint16_t)kind, body, bytes))
        return backup_say_foreign(writer);
    return append(writer, kind, NULL, (struct torc_bytes[2]){{body, bytes}}) ||
           say_unwritten(writer, writer->job);
}

static bool flush(struct backup_writer *writer)
{
    const size_t head = sizeof(struct backup_partition);
    const enum backup_kind kind = writer->has_items ? BACKUP_ITEMS : BACKUP_RECORDS;
    struct backup_tally tally = {0};
    if (writer->buffered == 0)
        return true;
    const struct torc_bytes body[2] = {
        {writer->body, head}, {writer->body + head, writer->buffered - head}};
    writer->buffered = 0;
    writer->has_items = false;
    if (!backup_tally_add(&tally, (uint16_t)kind, body[1]))
        return backup_say_foreign(writer);
    backup_summary_count(&writer->summary, &tally);
    return append(writer, kind, NULL, body) || say_unwritten(writer, writer->job);
}

bool backup_write_head(struct backup_writer *writer, uint64_t cluster, uint8_t flags)
{
    const struct torc_backup_options *options = &writer->job->options;
    flags |= (options->buckets.count != 0 ? BACKUP_SOME_BUCKETS : 0) |
             (*options->prefix != 0 ? BACKUP_SOME_KEYS : 0);
    const struct backup_head head = {
        .cluster = cluster, .begun_ms = os_clock_ns(CLOCK_REALTIME) / 1000000, .flags = flags};
    return write_block(writer, BACKUP_HEAD, &head, sizeof head);
}

bool backup_has_bucket(const struct torc_backup_options *options, const char *name)
{
    for (uint32_t i = 0; i < options->buckets.count; i++)
        if (strcmp(options->buckets.item[i], name) == 0)
            return true;
    return options->buckets.count == 0;
}

/* enum backup_differs */
static uint8_t differs(const struct torc_bucket_info *first, const struct torc_bucket_info *bucket)
{
    uint8_t bits = 0;
    if (bucket->replicas != first->replicas)
        bits |= BACKUP_REPLICAS;
    if (bucket->hash != first->hash)
        bits |= BACKUP_HASH;
    if (bucket->durability != first->durability)
        bits |= BACKUP_DURABILITY;
    if (strcmp(bucket->service, first->service) != 0)
        bits |= BACKUP_SERVICE;
    if (bucket->feed)
        bits |= BACKUP_FEED;
    return bits;
}

bool backup_write_bucket(struct backup_writer *writer, const struct ring_bucket *bucket,
    const struct ring_class *class, uint16_t level, uint64_t epoch)
{
    const struct ring_class *own = &class[bucket->class];
    struct torc_bucket_info first, info;
    client_bucket_describe(bucket, class, &first);
    client_bucket_describe(bucket, own, &info);
    struct backup_bucket block = {.id = info.id,
        .part = (uint8_t)info.part,
        .delimiter = (uint8_t)info.delimiter,
        .read = (uint8_t)info.read,
        .durability = (uint8_t)info.durability,
        .hash = (uint8_t)info.hash,
        .differs = differs(&first, &info),
        .eviction = info.eviction != TORC_EVICTION_NONE,
        .policy = info.eviction > TORC_EVICTION_EXPIRING_FIRST ? (uint8_t)info.eviction : 0,
        .partitions = info.partitions,
        .replicas = info.replicas,
        .ttl_ms = info.ttl_ms,
        .memory = info.memory};
    memcpy(block.name, info.name, sizeof block.name);
    memcpy(block.service, info.service, sizeof block.service);
    if (info.group != 0) {
        block.group = (uint8_t)info.group;
        block.on_loss = 1 + own->on_loss;
        block.divisions = info.divisions;
    } else if (level >= LEVEL_0_3) {
        block.differs |= own->on_loss == RING_ON_LOSS_EMPTY ? BACKUP_EMPTIES : BACKUP_WAITS;
    }
    block.loss_epoch = (uint64_t)wire_epoch_recoveries(epoch) << 32 | own->loss_epoch;
    const bool is_long = level >= LEVEL_0_3 && (block.group != 0 || block.loss_epoch != 0);
    return write_block(writer, BACKUP_BUCKET, &block, is_long ? sizeof block : BACKUP_BUCKET_SHORT);
}

/* Returns space for a record in the next block, or NULL. */
static uint8_t *reserve(
    struct backup_writer *writer, struct backup_partition partition, size_t bytes)
{
    const bool continues = memcmp(writer->body, &partition, sizeof partition) == 0 &&
                           bytes <= sizeof writer->body - writer->buffered;
    if (!continues && !flush(writer))
        return NULL;
    if (writer->buffered == 0) {
        memcpy(writer->body, &partition, sizeof partition);
        writer->buffered = sizeof partition;
    }
    writer->buffered += (uint32_t)bytes;
    return writer->body + writer->buffered - bytes;
}

static bool is_saved(const struct backup_writer *writer, const struct item_record *record)
{
    return record->is_item && writer->summary.index[record->head.bucket] != 0;
}

bool backup_write_records(
    struct backup_writer *writer, struct backup_partition partition, struct torc_bytes records)
{
    for (struct item_record record; item_record_next(&records, &record);) {
        if (!is_saved(writer, &record))
            continue;
        uint8_t *to = reserve(writer, partition, record.whole.bytes);
        if (to == NULL)
            return false;
        memcpy(to, record.whole.data, record.whole.bytes);
        writer->has_items |= record.kind != KV_KIND_STRING;
    }
    return records.bytes == 0 || backup_say_foreign(writer);
}

bool backup_stream_add(struct backup_writer *writer, struct backup_job *job,
    struct backup_stream *stream, struct backup_partition partition, struct torc_bytes records)
{
    uint8_t *saved = (uint8_t *)records.data;
    size_t bytes = 0;
    enum backup_kind kind = BACKUP_RECORDS;
    for (struct item_record record; item_record_next(&records, &record);) {
        if (!is_saved(writer, &record))
            continue;
        if (saved + bytes != record.whole.data)
            memmove(saved + bytes, record.whole.data, record.whole.bytes);
        bytes += record.whole.bytes;
        kind = record.kind != KV_KIND_STRING ? BACKUP_ITEMS : kind;
    }
    if (records.bytes == 0 && bytes == 0)
        return true;
    const struct torc_bytes body[2] = {{&partition, sizeof partition}, {saved, bytes}};
    if (records.bytes != 0 || !backup_tally_add(&stream->tally, (uint16_t)kind, body[1]))
        return say_foreign(job);
    return append(writer, kind, stream, body) || say_unwritten(writer, job);
}

bool backup_stream_commit(
    struct backup_writer *writer, struct backup_job *job, struct backup_stream *stream)
{
    if (stream->number == 0)
        return true;
    pthread_mutex_lock(&writer->lock);
    backup_summary_count(&writer->summary, &stream->tally);
    pthread_mutex_unlock(&writer->lock);
    return append(writer, BACKUP_COMMIT, stream, (struct torc_bytes[2]){0}) ||
           say_unwritten(writer, job);
}

bool backup_write_key(struct backup_writer *writer, uint32_t partition,
    const struct torc_scanned_record *key, enum kv_kind kind)
{
    const struct backup_partition where = {.bucket = key->bucket, .number = partition};
    struct kv_record record = {.version = key->version,
        .value_bytes = key->value_bytes,
        .key_bytes = (uint16_t)(key->key_bytes | (key->expiry_ms != 0 ? KV_EXPIRES : 0) |
                                (unsigned)kind << KV_KIND_SHIFT),
        .bucket = key->bucket};
    size_t expiry_bytes = key->expiry_ms != 0 ? sizeof key->expiry_ms : 0;
    size_t key_bytes = key->key_bytes;
    do {
        const uint32_t left = key->value_bytes - record.from;
        record.bytes = (uint16_t)(left < PART_BYTES ? left : PART_BYTES);
        uint8_t *to =
            reserve(writer, where, sizeof record + expiry_bytes + key_bytes + record.bytes);
        if (to == NULL)
            return false;
        writer->has_items |= kind != KV_KIND_STRING;
        to = mempcpy(to, &record, sizeof record);
        to = mempcpy(to, &key->expiry_ms, expiry_bytes);
        to = mempcpy(to, key->key, key_bytes);
        memcpy(to, (const uint8_t *)key->value + record.from, record.bytes);
        record.from += record.bytes;
        expiry_bytes = key_bytes = 0; /* only the first record has them */
    } while (record.from < key->value_bytes);
    return true;
}

bool backup_write_gaps(struct backup_writer *writer, const uint16_t *bucket, uint32_t buckets,
    const uint8_t *reason, uint32_t partitions)
{
    static_assert(
        sizeof(struct backup_gap) + sizeof(uint16_t) * (RING_BUCKETS_MAX + TORC_PARTITIONS_MAX) <=
            sizeof writer->body,
        "one block for each reason");
    bool occurs[UINT8_MAX + 1] = {false};
    bool fine = flush(writer);
    for (uint32_t p = 0; p < partitions; p++)
        occurs[reason[p]] = true;
    for (unsigned which = BACKUP_FINE + 1; which <= UINT8_MAX && fine; which++) {
        if (!occurs[which])
            continue;
        struct backup_gap gap = {.reason = (uint8_t)which, .buckets = (uint16_t)buckets};
        uint8_t *to = mempcpy(writer->body + sizeof gap, bucket, buckets * sizeof *bucket);
        for (uint32_t p = 0; p < partitions; p++) {
            if (reason[p] != which)
                continue;
            to = mempcpy(to, &(uint16_t){(uint16_t)p}, sizeof(uint16_t));
            gap.partitions++;
        }
        memcpy(writer->body, &gap, sizeof gap);
        fine = write_block(writer, BACKUP_GAP, writer->body, (uint32_t)(to - writer->body));
    }
    return fine;
}

bool backup_finish(struct backup_writer *writer)
{
    const struct backup_summary *summary = &writer->summary;
    const bool is_offline = (summary->head.flags & BACKUP_OF_DIRECTORIES) != 0;
    if (writer->partitions == 0 && summary->gaps != NULL) {
        backup_say_gaps(writer->job, summary);
        return BACKUP_FAIL(writer->job, is_offline ? TORC_EREFUSED : TORC_ETIMEDOUT,
            "no partition can be read, so no backup was written%s",
            is_offline ? "" : "; --data-dir reads the disks of stopped nodes");
    }
    if (!flush(writer))
        return false;
    const struct backup_end end = {.keys = summary->keys,
        .value_bytes = summary->value_bytes,
        .highest = summary->highest,
        .ended_ms = os_clock_ns(CLOCK_REALTIME) / 1000000,
        .partitions = writer->partitions,
        .is_torn = writer->is_torn};
    if (!write_block(writer, BACKUP_END, &end, sizeof end))
        return false;
    if (writer->part == NULL)
        return true;
    if (fsync(writer->file) != 0 || (summary->gaps != NULL && !divert(writer)) ||
        rename(writer->part, writer->path) != 0 || !sync_folder(writer->path))
        return say_unwritten(writer, writer->job);
    close(writer->file);
    free(writer->part);
    writer->part = NULL;
    return true;
}
