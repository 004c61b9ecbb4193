/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/increments.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "lib/backup/item_table.h"
#include "lib/client/client_host.h"

#define EXPIRY_SLACK_MS 100u /* even right clocks differ, and each leader measures them again */

/* ---- the comparison ---- */

/* Adds a record's bytes to its item, which is *item unless the record is the first one. False: the
 * table had that item already. */
static bool load_record(
    struct item_table *table, const struct item_record *record, struct table_item **item)
{
    const struct item_name name = {record->key, record->head.bucket, record->kind == KV_KIND_PAGE};
    const bool is_first = record->head.from == 0,
               is_twice = is_first && item_table_find(table, name) != NULL;
    if (is_first) {
        *item = item_table_add(table, name, record->head.value_bytes);
        TORC_ASSERT(*item != NULL);
        (*item)->version = record->head.version;
        (*item)->expiry_ms = record->expiry_ms;
    }
    TORC_ASSERT(*item != NULL && (*item)->value_bytes == record->head.value_bytes);
    memcpy((*item)->bytes + (*item)->key_bytes + record->head.from, record->value.data,
        record->value.bytes);
    return !is_twice;
}

/* Reads the items of a partition. False: one is there twice. */
static bool load(
    struct item_table *table, const struct backup_reader *file, const struct backup_moment *moment)
{
    struct backup_cursor cursor = {.reader = file, .job = file->job};
    struct table_item *item = NULL;
    bool fine = true;
    for (uint32_t i = 0; i < file->sections; i++) {
        const struct backup_partition where = file->section[i].where;
        const struct backup_bucket *bucket = backup_bucket_of(file->summary, where.bucket);
        if (where.number != moment->number || bucket == NULL || bucket->group != moment->class)
            continue;
        backup_cursor_seek(&cursor, i);
        for (struct torc_bytes records;
             backup_cursor_next(&cursor, &records) && records.bytes != 0;)
            for (struct item_record record; item_record_next(&records, &record);)
                fine &= load_record(table, &record, &item);
    }
    backup_cursor_close(&cursor);
    return fine;
}

static bool is_same_expiry(const struct increments *increments, uint64_t one_ms, uint64_t other_ms)
{
    if (increments->is_time_steady == NULL || !*increments->is_time_steady)
        return (one_ms == 0) == (other_ms == 0);
    return one_ms <= other_ms + EXPIRY_SLACK_MS && other_ms <= one_ms + EXPIRY_SLACK_MS;
}

static bool is_in(const struct increments *increments, const struct table_item *item,
    const struct item_table *table, uint64_t now_ms)
{
    const struct table_item *same = item_table_find(
        table, (struct item_name){{item->bytes, item->key_bytes}, item->bucket, item->is_page});
    if (same ==
        NULL) /* a full backup leaves out what has expired, even if the store still has it */
        return item->expiry_ms != 0 && item->expiry_ms <= now_ms;
    return same->version == item->version &&
           is_same_expiry(increments, same->expiry_ms, item->expiry_ms) &&
           same->value_bytes == item->value_bytes &&
           memcmp(same->bytes, item->bytes, item->key_bytes + item->value_bytes) == 0;
}

static void compare(struct increments *increments, const struct backup_reader *earlier,
    const struct backup_reader *later, const char *fault)
{
    const struct backup_moments *moments = &earlier->summary->moments;
    const uint64_t now_ms =
        later->summary->end.ended_ms +
        (increments->day_ahead_ms != NULL ? (uint64_t)*increments->day_ahead_ms : 0);
    for (uint32_t i = 0; i < moments->count; i++) {
        const struct backup_moment *then = &moments->item[i];
        const struct backup_moment *now =
            backup_moments_find(&later->summary->moments, then->class, then->number);
        struct item_table old = {0}, new = {0};
        if (now == NULL || now->chain_epoch != then->chain_epoch || now->range != then->range)
            continue;
        if (!load(&old, earlier, then) || !load(&new, later, now))
            snprintf(increments->broken, sizeof increments->broken, "a backup has an item twice");
        for (const struct table_item *item = NULL; (item = item_table_next(&new, item)) != NULL;) {
            char text[STORED_KEY_TEXT_BYTES];
            if (item->version > then->version || earlier->summary->index[item->bucket] == 0)
                continue;
            increments->compared++;
            if (!is_in(increments, item, &old, now_ms))
                snprintf(increments->broken, sizeof increments->broken,
                    "a merged chain of backups %s: %s, version %" PRIu64 ", in partition %u.%u",
                    fault, stored_key_text((struct torc_bytes){item->bytes, item->key_bytes}, text),
                    item->version, then->class, then->number);
        }
        item_table_clear(&old);
        item_table_clear(&new);
    }
}

/* ---- the chain ---- */

static bool open_file(struct increments *increments, struct backup_reader *reader,
    struct backup_job *job, const struct program_backup *backup)
{
    if (backup_open(reader, job, backup->path))
        return true;
    if (job->error != -TORC_ESTOPPED)
        memcpy(increments->broken, job->message, sizeof increments->broken);
    return false;
}

/* Makes a full backup in one round, and opens it. */
static bool back_up_all(struct increments *increments, struct torc_client *client,
    struct backup_job *job, struct backup_reader *reader)
{
    struct program_backup backup;
    job->options.no_pause = true;
    const bool fine =
        program_back_up(client, job, &backup) && open_file(increments, reader, job, &backup);
    if (backup.file >= 0)
        close(backup.file);
    return fine;
}

static void keep_as_parent(struct increments *increments, const struct backup_summary *file,
    const struct program_backup *backup)
{
    if (!file->has_origin || file->gaps != NULL || increments->files == INCREMENTS_MAX)
        return;
    struct program_backup *parent = &increments->file[increments->files++];
    parent->file = dup(backup->file);
    snprintf(parent->path, sizeof parent->path, "/proc/self/fd/%d", parent->file);
    increments->head = file->head;
}

bool increments_back_up(struct increments *increments, struct torc_client *client,
    struct backup_job *job, struct program_backup *backup)
{
    struct backup_reader before = {.file = -1}, merged = before, after = before;
    struct backup_job checking = *job;
    const bool has_before =
        increments->files != 0 && back_up_all(increments, client, &checking, &before);
    const struct ring *ring = client_ring_table(client);
    const bool has_parent =
        increments->files != 0 && (ring == NULL || backup_is_of(&increments->head, ring));
    job->options.since = has_parent ? increments->file[increments->files - 1].path : NULL;
    const bool is_written = program_back_up(client, job, backup);
    job->options.since = NULL;
    if (is_written && open_file(increments, &merged, &checking, backup)) {
        keep_as_parent(increments, merged.summary, backup);
        if (has_parent && has_before)
            compare(increments, &before, &merged, "has an item that was gone");
        if (has_parent && back_up_all(increments, client, &checking, &after))
            compare(increments, &merged, &after, "lacks an item");
    }
    backup_close(&before);
    backup_close(&merged);
    backup_close(&after);
    return is_written;
}

void increments_end(struct increments *increments)
{
    while (increments->files != 0)
        close(increments->file[--increments->files].file);
}
