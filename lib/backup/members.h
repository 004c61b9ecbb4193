/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The members that each chain had before a backup read its partition.
 *
 * If data directories are set back to older copies, the cluster uses the same epochs and versions
 * again for other writes, and nothing on its disks tells of that. But a node must restart to read
 * such a copy, and each start has a random incarnation. So the incarnations show whether a
 * partition can have left the history that an earlier backup has saved.
 */
#ifndef BACKUP_MEMBERS_H
#define BACKUP_MEMBERS_H

#include <assert.h>

#include <torc/actions.h>

#include "engine/ring/ring.h"
#include "engine/wire/messages.h"

/* One full member of one chain, as a file has it. */
struct WIRE_PACKED backup_member {
    uint16_t class, number; /* of the partition */
    uint64_t incarnation;
};
static_assert(sizeof(struct backup_member) == 12, "member");

/* Begin with all bytes 0, and call backup_members_free at the end. */
struct backup_members {
    struct backup_member *item;
    uint32_t count;
};

/* Adds the members of all chains of a class. False: there is no memory. */
bool backup_members_note(
    struct backup_members *members, const struct ring *ring, const struct ring_class *class);
/* Adds rows of a file. False: they are malformed, or there is no memory. */
bool backup_members_add(struct backup_members *members, struct torc_bytes rows);
void backup_members_sort(struct backup_members *members);
void backup_members_free(struct backup_members *members);

/* True if the partition cannot have been set back between the time of `then`, which must be
 * sorted, and that of the ring. */
bool backup_members_have_stayed(
    const struct backup_members *then, const struct ring *ring, uint16_t class, uint32_t number);

#endif
