/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/members.h"

#include <stdlib.h>

#include "lib/backup/job.h"

/* ---- the list ---- */

static bool add(struct backup_members *members, struct backup_member member)
{
    struct backup_member *item = backup_with_room(members->item, members->count, sizeof *item);
    if (item == NULL)
        return false;
    members->item = item;
    item[members->count++] = member;
    return true;
}

bool backup_members_note(
    struct backup_members *members, const struct ring *ring, const struct ring_class *class)
{
    for (uint32_t number = 0; number < class->partitions; number++) {
        const uint32_t place = ring_place(ring, class->number, number);
        for (uint32_t i = 0; i < ring->chain_length[place]; i++) {
            const struct backup_member member = {.class = class->number,
                .number = (uint16_t)number,
                .incarnation = ring->member[ring_chain(ring, place)[i].member].incarnation};
            if (member.incarnation != 0 && !add(members, member))
                return false;
        }
    }
    return true;
}

bool backup_members_add(struct backup_members *members, struct torc_bytes rows)
{
    const struct backup_member *row = rows.data;
    for (size_t i = 0; i < rows.bytes / sizeof *row; i++)
        if (row[i].incarnation == 0 || !add(members, row[i]))
            return false;
    return rows.bytes % sizeof *row == 0;
}

static int by_partition(const void *one, const void *other)
{
    const struct backup_member *a = one, *b = other;
    return a->class != b->class ? a->class - b->class : a->number - b->number;
}

void backup_members_sort(struct backup_members *members)
{
    if (members->count != 0)
        qsort(members->item, members->count, sizeof *members->item, by_partition);
}

void backup_members_free(struct backup_members *members)
{
    free(members->item);
    *members = (struct backup_members){0};
}

/* ---- the rule ---- */

static bool serves_in_chain(const struct ring *ring, uint32_t place, uint64_t incarnation)
{
    for (uint32_t i = 0; i < ring->chain_length[place]; i++) {
        const struct ring_member *member = &ring->member[ring_chain(ring, place)[i].member];
        if (member->incarnation == incarnation)
            return ring_member_serves(member->state);
    }
    return false;
}

static bool is_in_ring(const struct ring *ring, uint64_t incarnation)
{
    for (uint32_t i = 0; i < ring->members; i++)
        if (ring->member[i].incarnation == incarnation)
            return true;
    return false;
}

/*
 * One of the former members must still serve in the chain. That alone is not enough: while it was
 * cut off, the chain may have resumed from old logs, and then given it their state. That takes two
 * logs (rule 10a), so one member may have restarted. None may if a single log can be enough: in a
 * pair, or where min_members lets the chain shrink to one member.
 */
bool backup_members_have_stayed(
    const struct backup_members *then, const struct ring *ring, uint16_t class, uint32_t number)
{
    const struct backup_member wanted = {.class = class, .number = (uint16_t)number};
    const uint32_t place = ring_place(ring, class, number);
    if (then->count == 0 || place == RING_NO_PLACE)
        return false;
    const struct backup_member *member =
        bsearch(&wanted, then->item, then->count, sizeof wanted, by_partition);
    if (member == NULL)
        return false;
    while (member != then->item && by_partition(member - 1, &wanted) == 0)
        member--;
    uint32_t all = 0, serving = 0, restarted = 0;
    for (; member != then->item + then->count && by_partition(member, &wanted) == 0; member++) {
        all++;
        if (serves_in_chain(ring, place, member->incarnation))
            serving++;
        else if (!is_in_ring(ring, member->incarnation))
            restarted++;
    }
    const bool needs_two_logs = all > 2 && ring_class_of(ring, place)->min_members >= 2;
    return serving != 0 && restarted <= (needs_two_logs ? 1u : 0u);
}
