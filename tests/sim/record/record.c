/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/record/record.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "tests/sim/run_internal.h"

static void partition_free(struct record_partition *partition)
{
    for (uint64_t i = 0; i < partition->capacity; i++)
        for (struct record_entry *entry = partition->entry[i], *next; entry != NULL; entry = next) {
            next = entry->rival;
            free(entry->put);
            free(entry->evicted);
            free(entry);
        }
    free(partition->entry);
}

void record_free(struct record *record)
{
    for (unsigned i = 0; i < RING_CLASSES_MAX; i++) {
        for (uint32_t p = 0; record->partition[i] != NULL && p < record->places; p++)
            partition_free(&record->partition[i][p]);
        free(record->partition[i]);
    }
}

struct record_partition *record_partition(struct run *run, uint32_t name)
{
    struct record *record = &run->record;
    if (record->partition[name >> 16] == NULL) {
        record->places = plan_places(&run->plan.world);
        record->partition[name >> 16] = calloc(record->places, sizeof(struct record_partition));
    }
    TORC_ASSERT((uint16_t)name < record->places);
    return &record->partition[name >> 16][(uint16_t)name];
}

void record_fail(struct run *run, const char *invariant, const struct record_entry *entry,
    const char *format, ...)
{
    char why[sizeof run->result.why], name[STORY_NAME_BYTES];
    const int used =
        snprintf(why, sizeof why, "at %llu us, partition %s: entry %llu of chain epoch %llu ",
            (unsigned long long)(entry->applied_ns - RUN_BEGIN_NS) / 1000,
            story_partition((uint16_t)(entry->name >> 16), (uint16_t)entry->name, name),
            (unsigned long long)entry->sequence, (unsigned long long)entry->epoch);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why + used, sizeof why - (size_t)used, format, arguments);
    va_end(arguments);
    run_fail_at(run, entry->applied_ns, invariant, why);
}

static struct record_entry *find_own(
    const struct record_partition *partition, uint64_t epoch, uint64_t sequence)
{
    struct record_entry *entry = sequence < partition->capacity ? partition->entry[sequence] : NULL;
    while (entry != NULL && entry->epoch != epoch)
        entry = entry->rival;
    return entry;
}

const struct record_entry *record_find(
    struct run *run, uint32_t name, uint64_t epoch, uint64_t sequence)
{
    for (;;) {
        const struct record_entry *entry = find_own(record_partition(run, name), epoch, sequence);
        if (entry != NULL || fate_parent(run->fate, &name) <= epoch)
            return entry;
    }
}

/* A replica remembers only its last chain epochs. If it has forgotten that of the entry before this
 * one, the newest that can precede it counts. */
static const struct record_entry *find_before(
    struct run *run, const struct record_entry *entry, uint64_t epoch)
{
    if (entry->sequence == 1)
        return NULL;
    if (epoch != 0)
        return record_find(run, entry->name, epoch, entry->sequence - 1);
    const struct record_entry *before = NULL;
    for (uint32_t name = entry->name;;) {
        const struct record_partition *partition = record_partition(run, name);
        if (entry->sequence - 1 < partition->capacity)
            before = partition->entry[entry->sequence - 1];
        while (before != NULL && before->epoch > entry->epoch)
            before = before->rival;
        if (before != NULL || fate_parent(run->fate, &name) == 0)
            return before;
    }
}

static struct record_entry *insert(
    struct record_partition *partition, const struct record_entry *entry)
{
    if (entry->sequence >= partition->capacity) {
        const uint64_t capacity = 2 * entry->sequence + 64;
        partition->entry = realloc(partition->entry, capacity * sizeof(struct record_entry *));
        while (partition->capacity < capacity)
            partition->entry[partition->capacity++] = NULL;
    }
    struct record_entry *kept = malloc(sizeof *kept);
    *kept = *entry;
    kept->rival = partition->entry[entry->sequence];
    partition->entry[entry->sequence] = kept;
    return kept;
}

static bool have_same_outcome(const struct record_entry *one, const struct record_entry *other)
{
    if (one->effect != other->effect || one->status != other->status ||
        one->evictions != other->evictions)
        return false;
    if (one->has_answer && other->has_answer && one->version != other->version)
        return false;
    return one->evictions == 0 ||
           memcmp(one->evicted, other->evicted, one->evictions * sizeof *one->evicted) == 0;
}

bool record_may_be_undone(const struct run *run, const struct record_entry *entry)
{
    return run->disaster.recoveries != 0 && wire_epoch_recoveries(entry->epoch) == 0 &&
           entry->applied_ns >= run->disaster.alone_ns;
}

void record_add(
    struct run *run, unsigned id, const struct record_entry *entry, uint64_t epoch_before)
{
    static const char *const effects[] = {"executed", "deferred", "skipped"};
    struct record_partition *partition = record_partition(run, entry->name);
    const struct record_entry *before = find_before(run, entry, epoch_before);
    struct record_entry *known = find_own(partition, entry->epoch, entry->sequence);
    if (before == NULL && entry->sequence != 1)
        record_fail(run, "replication", entry,
            "follows one that nobody has applied, on node %u (rule 11)", id);
    if (known == NULL) {
        known = insert(partition, entry);
        known->before = before;
        known->nodes = 1u << id;
        return;
    }
    const uint32_t survivors = run->disaster.survivors;
    const bool is_first_survivor = (survivors >> id & 1) != 0 && (known->nodes & survivors) == 0;
    if (is_first_survivor && record_may_be_undone(run, known))
        known->returned_ns = entry->applied_ns;
    known->nodes |= 1u << id;
    if (known->digest != entry->digest || known->before != before)
        record_fail(run, "replication", entry,
            "has other bytes, or follows another entry, on node %u than in the record (rules 1, 9)",
            id);
    if (!have_same_outcome(known, entry))
        record_fail(run, "state", entry,
            "was %s by node %u (%s, version %llu, %u evictions), but at first it was %s (%s, "
            "version %llu, %u evictions)",
            effects[entry->effect], id, torc_status_name(entry->status),
            (unsigned long long)entry->version, entry->evictions, effects[known->effect],
            torc_status_name(known->status), (unsigned long long)known->version, known->evictions);
    free(entry->put);
    free(entry->evicted);
}
