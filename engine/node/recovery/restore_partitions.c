/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Which partitions a node finds on its disk, by class and number. The first ones of class 0 are
 * known from the configuration. Others become known as their records are read, in any order.
 */
#include <string.h>

#include "engine/node/recovery/restore_streams.h"

#define INDEX_SPREAD 0x9e3779b1u /* 2^32 / golden ratio */

static struct restore *create_table(struct arena *arena, uint32_t partitions, uint32_t places)
{
    uint32_t capacity = 2;
    while (capacity < 2 * places)
        capacity *= 2;
    struct restore *restore = ARENA_ARRAY(arena, struct restore, 1);
    struct restore_vnode *vnode = ARENA_ARRAY(arena, struct restore_vnode, places);
    uint32_t *name = ARENA_ARRAY(arena, uint32_t, places);
    uint32_t *found = ARENA_ARRAY(arena, uint32_t, capacity);
    if (restore == NULL)
        return NULL;
    *restore = (struct restore){.vnode = vnode,
        .name = name,
        .found = found,
        .found_last = capacity - 1,
        .partitions = partitions,
        .places = places,
        .life = 1};
    return restore;
}

struct restore *restore_create(
    struct arena *arena, uint32_t partitions, uint32_t places, uint32_t workers)
{
    struct restore *restore = create_table(arena, partitions, places);
    uint32_t *order = ARENA_ARRAY(arena, uint32_t, places);
    uint32_t *sorted = ARENA_ARRAY(arena, uint32_t, places);
    for (uint32_t i = 0; i < workers; i++) {
        struct restore *table = create_table(arena, partitions, places);
        struct restore_notes *notes = ARENA_ARRAY(arena, struct restore_notes, places);
        if (restore == NULL || table == NULL)
            continue;
        table->notes = notes;
        restore->table[i] = table;
    }
    if (restore == NULL)
        return NULL;
    restore->order = order;
    restore->sorted = sorted;
    restore_clear(restore);
    return restore;
}

static void clear_vnode(struct restore *table, uint32_t index)
{
    table->vnode[index] = (struct restore_vnode){.worker = RESTORE_NOWHERE};
    if (table->notes != NULL)
        table->notes[index] = (struct restore_notes){0};
}

void restore_clear(struct restore *table)
{
    table->report = (struct node_restore_report){0};
    table->others = 0;
    memset(table->found, 0, (table->found_last + (size_t)1) * sizeof *table->found);
    for (uint32_t i = 0; i < table->partitions; i++)
        clear_vnode(table, i);
}

/* Returns the name's slot in the hash table, or the free slot where it belongs. */
static uint32_t *find(const struct restore *restore, uint32_t name)
{
    uint32_t at = (name * INDEX_SPREAD >> 8) & restore->found_last;
    while (restore->found[at] != 0 && restore->name[restore->found[at] - 1] != name)
        at = (at + 1) & restore->found_last;
    return &restore->found[at];
}

uint32_t restore_index(const struct restore *restore, uint16_t class, uint16_t partition)
{
    if (class == 0 && partition < restore->partitions)
        return partition;
    const uint32_t found = *find(restore, (uint32_t) class << 16 | partition);
    return found != 0 ? restore->partitions + found - 1 : RESTORE_NONE;
}

bool restore_index_add(struct restore *restore, uint16_t class, uint16_t partition)
{
    const uint32_t name = (uint32_t) class << 16 | partition;
    if (restore->partitions + restore->others == restore->places)
        return false;
    clear_vnode(restore, restore->partitions + restore->others);
    restore->name[restore->others] = name;
    *find(restore, name) = ++restore->others;
    return true;
}

void restore_index_sort(struct restore *restore)
{
    uint32_t *order = restore->order;
    const uint32_t *name = restore->name;
    for (uint32_t i = 0; i < restore->others; i++)
        order[i] = i;
    for (uint32_t gap = restore->others / 2; gap > 0; gap = gap == 2 ? 1 : gap * 5 / 11) {
        for (uint32_t i = gap; i < restore->others; i++) {
            const uint32_t moved = order[i];
            uint32_t to = i;
            for (; to >= gap && name[order[to - gap]] > name[moved]; to -= gap)
                order[to] = order[to - gap];
            order[to] = moved;
        }
    }
    for (uint32_t i = 0; i < restore->others; i++)
        restore->sorted[i] = name[order[i]];
}
