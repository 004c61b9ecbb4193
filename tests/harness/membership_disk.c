/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/membership_disk.h"

static void disk_apply(struct disk *disk, struct disk_batch *batch)
{
    if (batch->truncate_from != 0)
        for (; disk->last >= batch->truncate_from; disk->last--) {
            free(disk->entry[disk->last]);
            disk->entry[disk->last] = NULL;
        }
    if (batch->state) {
        disk->term = batch->term;
        disk->vote = batch->vote;
    }
    if (batch->snapshot != NULL) {
        free(disk->snapshot);
        disk->snapshot = batch->snapshot;
        disk->image = batch->image;
        if (disk->last < disk->image.index)
            disk->last = disk->image.index;
    }
    for (uint64_t i = 0; i < batch->count; i++) {
        uint64_t index = batch->first + i;
        assert_true(index < DISK_ENTRIES);
        free(disk->entry[index]);
        disk->entry[index] = malloc(sizeof(struct disk_entry));
        assert_non_null(disk->entry[index]);
        *disk->entry[index] = batch->entry[i];
        disk->last = index;
    }
    free(batch->entry);
    disk->token = batch->token;
}

void member_disk_persist(void *context, struct raft *raft, const struct raft_persist *persist)
{
    struct disk *disk = context;
    assert_true(disk->batches < 64);
    struct disk_batch *batch = &disk->batch[disk->batches++];
    *batch = (struct disk_batch){.token = persist->token,
        .at_ns = *disk->now_ns + disk->delay_ns,
        .state = persist->state,
        .term = persist->term,
        .vote = persist->vote,
        .truncate_from = persist->truncate_from,
        .first = persist->first,
        .count = persist->count};
    batch->entry = calloc(persist->count + 1, sizeof *batch->entry);
    assert_non_null(batch->entry);
    for (uint64_t i = 0; i < persist->count; i++) {
        struct raft_entry entry = raft_entry(raft, persist->first + i);
        batch->entry[i].term = entry.term;
        batch->entry[i].kind = entry.kind;
        batch->entry[i].bytes = entry.bytes;
        memcpy(batch->entry[i].data, entry.data, entry.bytes);
    }
    if (persist->snapshot != NULL) {
        batch->image = *persist->snapshot;
        batch->snapshot = malloc(batch->image.bytes);
        assert_non_null(batch->snapshot);
        memcpy(batch->snapshot, persist->snapshot_data, batch->image.bytes);
    }
}

uint64_t member_disk_persisted(void *context, bool *lost)
{
    struct disk *disk = context;
    uint32_t done = 0;
    *lost = false;
    while (done < disk->batches && disk->batch[done].at_ns <= *disk->now_ns)
        disk_apply(disk, &disk->batch[done++]);
    disk->batches -= done;
    memmove(disk->batch, disk->batch + done, sizeof *disk->batch * disk->batches);
    return disk->token;
}

int member_disk_restore(void *context, struct raft *raft)
{
    struct disk *disk = context;
    if (disk->term == 0)
        return 0;
    if (disk->snapshot != NULL)
        assert_int_equal(raft_restore_snapshot(raft, &disk->image, disk->snapshot), 0);
    assert_int_equal(raft_restore_state(raft, disk->term, disk->vote), 0);
    for (uint64_t i = disk->image.index + 1; i <= disk->last; i++) {
        struct raft_entry entry = {.index = i,
            .term = disk->entry[i]->term,
            .kind = disk->entry[i]->kind,
            .bytes = disk->entry[i]->bytes,
            .data = disk->entry[i]->data};
        assert_int_equal(raft_restore_entry(raft, &entry), 0);
    }
    return 1;
}

void member_disk_crash(struct disk *disk)
{
    for (uint32_t i = 0; i < disk->batches; i++) {
        free(disk->batch[i].entry);
        free(disk->batch[i].snapshot);
    }
    disk->batches = 0;
    disk->token = 0;
}

void member_disk_wipe(struct disk *disk)
{
    member_disk_crash(disk);
    for (uint32_t i = 0; i < DISK_ENTRIES; i++) {
        free(disk->entry[i]);
        disk->entry[i] = NULL;
    }
    free(disk->snapshot);
    disk->snapshot = NULL;
    disk->image = (struct raft_image){0};
    disk->term = disk->last = 0;
    disk->vote = 0;
}

static void *duplicate(const void *data, size_t bytes)
{
    if (data == NULL)
        return NULL;
    void *copy = malloc(bytes);
    assert_non_null(copy);
    return memcpy(copy, data, bytes);
}

struct disk *member_disk_copy(const struct disk *disk)
{
    struct disk *copy = duplicate(disk, sizeof *disk);
    for (uint32_t i = 0; i < DISK_ENTRIES; i++)
        copy->entry[i] = duplicate(disk->entry[i], sizeof *disk->entry[i]);
    copy->snapshot = duplicate(disk->snapshot, disk->image.bytes);
    copy->batches = 0;
    copy->token = 0;
    return copy;
}

void member_disk_set_back(struct disk *disk, struct disk *copy)
{
    member_disk_wipe(disk);
    *disk = *copy;
    free(copy);
}
