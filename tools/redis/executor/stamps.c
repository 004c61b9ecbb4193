/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/stamps.h"

#include <stdlib.h>

#include "engine/base/assert.h"

#define LISTS_MIN       64u
#define RECORDING_SHARE 16u /* of the proxy's memory */

struct stamp_entry {
    struct stamp_entry *next;          /* in its list */
    TAILQ_ENTRY(stamp_entry) recorded; /* while it has no note */
    uint64_t hash;
    struct stamp stamp;
    uint64_t last_close; /* of the connections that have noted it */
    uint32_t notes;
};

struct stamp_note {
    struct stamp_note *next;
    struct stamp_entry *entry;
};

void stamps_init(struct stamps *stamps, struct buffer_budget *budget, size_t memory_max)
{
    *stamps = (struct stamps){.budget = budget, .recorded_bytes_max = memory_max / RECORDING_SHARE};
    TAILQ_INIT(&stamps->recorded);
}

static void raise_to(uint64_t *close, uint64_t at_least)
{
    *close = at_least > *close ? at_least : *close;
}

/* ---- the table ---- */

static struct stamp_entry **list_of(const struct stamps *stamps, uint64_t hash)
{
    return &stamps->list[hash & (stamps->lists - 1)];
}

static struct stamp_entry *find(const struct stamps *stamps, uint64_t hash)
{
    struct stamp_entry *entry = stamps->list != NULL ? *list_of(stamps, hash) : NULL;
    while (entry != NULL && entry->hash != hash)
        entry = entry->next;
    return entry;
}

static void insert(struct stamps *stamps, struct stamp_entry *entry)
{
    struct stamp_entry **list = list_of(stamps, entry->hash);
    entry->next = *list;
    *list = entry;
}

/* Doubles the number of lists. Without memory for that, they only become longer. */
static void grow(struct stamps *stamps)
{
    struct stamp_entry **old = stamps->list;
    const size_t old_lists = stamps->lists, lists = old != NULL ? 2 * old_lists : LISTS_MIN;
    struct stamp_entry **list = calloc(lists, sizeof(struct stamp_entry *));
    if (list == NULL)
        return;
    stamps->list = list;
    stamps->lists = lists;
    for (size_t i = 0; i < old_lists && old != NULL; i++) {
        for (struct stamp_entry *entry = old[i], *next; entry != NULL; entry = next) {
            next = entry->next;
            insert(stamps, entry);
        }
    }
    free(old);
}

static void enter_recording(struct stamps *stamps, struct stamp_entry *entry)
{
    TAILQ_INSERT_TAIL(&stamps->recorded, entry, recorded);
    stamps->recorded_bytes += sizeof *entry;
}

static void leave_recording(struct stamps *stamps, struct stamp_entry *entry)
{
    TAILQ_REMOVE(&stamps->recorded, entry, recorded);
    stamps->recorded_bytes -= sizeof *entry;
}

/* Returns a new entry without a note. NULL: no memory. */
static struct stamp_entry *create(struct stamps *stamps, uint64_t hash)
{
    if (stamps->entries >= stamps->lists)
        grow(stamps);
    struct stamp_entry *entry = stamps->list != NULL ? malloc(sizeof *entry) : NULL;
    if (entry == NULL)
        return NULL;
    *entry = (struct stamp_entry){.hash = hash, .stamp = {stamps->forgotten, stamps->forgotten}};
    insert(stamps, entry);
    enter_recording(stamps, entry);
    stamps->entries++;
    stamps->budget->used += sizeof *entry;
    return entry;
}

static void forget(struct stamps *stamps, struct stamp_entry *entry)
{
    struct stamp_entry **link = list_of(stamps, entry->hash);
    TORC_ASSERT(entry->notes == 0);
    while (*link != entry)
        link = &(*link)->next;
    *link = entry->next;
    leave_recording(stamps, entry);
    raise_to(&stamps->forgotten, entry->stamp.read);
    raise_to(&stamps->forgotten, entry->stamp.written);
    stamps->entries--;
    stamps->budget->used -= sizeof *entry;
    free(entry);
}

/* Forgets the entries without a note that are too many, or that nobody needs. */
static void trim(struct stamps *stamps)
{
    const size_t bytes_max = stamps->recorders != 0 ? stamps->recorded_bytes_max : 0;
    for (struct stamp_entry *entry = TAILQ_FIRST(&stamps->recorded), *next;
         stamps->recorded_bytes > bytes_max; entry = next) {
        next = TAILQ_NEXT(entry, recorded);
        forget(stamps, entry);
    }
    if (stamps->entries != 0)
        return;
    free(stamps->list);
    stamps->list = NULL;
    stamps->lists = 0;
}

/* ---- closed connections ---- */

void stamps_record(struct stamps *stamps, struct stamp_notes *notes)
{
    stamps->recorders += !notes->is_recorder;
    notes->is_recorder = true;
}

/* Half of the budget is left to the clients that are still there. */
void stamps_note(struct stamps *stamps, struct stamp_notes *notes, uint64_t hash, uint64_t close)
{
    struct stamp_entry *entry = find(stamps, hash);
    struct stamp_note *note = NULL;
    TORC_ASSERT(stamps->forgotten < close);
    if (entry != NULL && entry->last_close == close)
        return;
    notes->memory.budget = stamps->budget;
    if (stamps->budget->used < stamps->budget->max / 2)
        note = scratch_take(&notes->memory, sizeof *note);
    if (note == NULL || (entry == NULL && (entry = create(stamps, hash)) == NULL)) {
        stamps_record(stamps, notes);
        return;
    }
    if (entry->notes++ == 0)
        leave_recording(stamps, entry);
    entry->last_close = close;
    *note = (struct stamp_note){.next = notes->first, .entry = entry};
    notes->first = note;
}

void stamps_release(struct stamps *stamps, struct stamp_notes *notes)
{
    for (const struct stamp_note *i = notes->first; i != NULL; i = i->next)
        if (--i->entry->notes == 0)
            enter_recording(stamps, i->entry);
    stamps->recorders -= notes->is_recorder;
    scratch_free(&notes->memory);
    *notes = (struct stamp_notes){0};
    trim(stamps);
}

/* ---- commands ---- */

void stamps_set(struct stamps *stamps, uint64_t hash, bool writes, uint64_t follows)
{
    struct stamp_entry *entry = find(stamps, hash);
    if (entry == NULL && (stamps->recorders == 0 || (entry = create(stamps, hash)) == NULL)) {
        raise_to(&stamps->forgotten, follows);
        return;
    }
    raise_to(writes ? &entry->stamp.written : &entry->stamp.read, follows);
    if (entry->notes != 0)
        return;
    leave_recording(stamps, entry);
    enter_recording(stamps, entry);
    trim(stamps);
}

struct stamp stamps_get(const struct stamps *stamps, uint64_t hash)
{
    const struct stamp_entry *entry = find(stamps, hash);
    return entry != NULL ? entry->stamp : (struct stamp){stamps->forgotten, stamps->forgotten};
}
