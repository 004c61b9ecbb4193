/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a script knows of the elements of hashes, sets and sorted sets, by their names, and of the
 * ends of lists. As with a record, an element is read once, and the verbs on it then run here. A
 * transaction of torc/tx.h sends all earlier writes of a key with each read, so a loop over one key
 * would be quadratic there.
 */
#ifndef EXECUTOR_ELEMENT_H
#define EXECUTOR_ELEMENT_H

#include <torc/actions.h>

#include "tools/redis/protocol/scratch.h"

struct element {
    struct element *next_in_slot, *next_wanted;
    uint64_t hash;
    uint64_t collection; /* a number that stands for it */
    struct torc_bytes name, value;
    uint32_t removed; /* removals.c's */
    uint8_t type;     /* enum torc_type: of the collection */
    bool is_wanted, is_known, exists;
};

/* All 0: empty. */
struct elements {
    struct element **slot;
    size_t slots, count;
};

/* True for ELEMENT, SET, UNSET and INCREASE by name; and if it reads, pushes or pops one element at
 * an end of a list. */
bool element_takes(const struct torc_action *action);

/* Of such an action: true if it is about the first element of a list. */
bool element_is_front(const struct torc_action *action);

/* Returns the position of its element in a list that begins at `front`. An element keeps its
 * position, which is the rank that it had before the transaction. */
int64_t element_position(const struct torc_action *action, int64_t front, int64_t length);

/* Returns the element of such an action, which at first is not known. NULL: no memory. */
struct element *element_of(struct elements *elements, uint64_t collection, int64_t position,
    const struct torc_action *action, struct scratch *memory);

/* Completes an ELEMENT that reads it from a list that begins at `front`, or by its name. */
void element_ask(const struct element *element, int64_t front, struct torc_action *action);

/* Runs such an action as a node does, but tells no rank or length. New values go to `memory`.
 * False: there is none. */
bool element_run(struct element *element, const struct torc_action *action, struct torc_done *done,
    struct scratch *memory);

#endif
