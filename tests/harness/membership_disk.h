/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A disk for Raft, in memory: batches become durable in order, a while after they were taken; a
 * crash loses those that were not.
 */
#ifndef TESTS_HARNESS_MEMBERSHIP_DISK_H
#define TESTS_HARNESS_MEMBERSHIP_DISK_H

#include "engine/control/membership.h"
#include "tests/harness/memory_fixture.h"

#define DISK_ENTRIES 4096u

struct disk_entry {
    uint64_t term;
    uint32_t bytes;
    uint8_t kind;
    uint8_t data[RAFT_ENTRY_BYTES_MAX];
};

/* A batch that is on its way. */
struct disk_batch {
    uint64_t token, at_ns;
    bool state;
    uint64_t term;
    uint32_t vote;
    uint64_t truncate_from, first, count;
    struct disk_entry *entry;
    struct raft_image image;
    uint8_t *snapshot;
};

struct disk {
    struct membership_store store;
    uint64_t id, token;
    uint64_t term;
    uint32_t vote;
    uint64_t last; /* entries 1..last that are kept, by index */
    struct disk_entry *entry[DISK_ENTRIES];
    struct raft_image image;
    uint8_t *snapshot;
    struct disk_batch batch[64];
    uint32_t batches;
    uint64_t *now_ns;
    uint64_t delay_ns;
};

void member_disk_persist(void *context, struct raft *raft, const struct raft_persist *persist);
uint64_t member_disk_persisted(void *context, bool *lost);
int member_disk_restore(void *context, struct raft *raft);

/* What was not synced is gone. */
void member_disk_crash(struct disk *disk);
void member_disk_wipe(struct disk *disk);
/* Copies what is synced. member_disk_set_back puts that back on the same disk, and frees it. */
struct disk *member_disk_copy(const struct disk *disk);
void member_disk_set_back(struct disk *disk, struct disk *copy);

#endif
