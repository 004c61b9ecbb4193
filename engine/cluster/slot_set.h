/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A set of members, with one bit for each slot of the cluster state.
 */
#ifndef CLUSTER_SLOT_SET_H
#define CLUSTER_SLOT_SET_H

#include <stdbool.h>

#include <torc/types.h>

struct slot_set {
    uint8_t bits[TORC_NODES_MAX / 8];
};

static inline bool slot_set_has(const struct slot_set *set, uint16_t slot)
{
    return (set->bits[slot / 8] >> slot % 8 & 1) != 0;
}

static inline void slot_set_add(struct slot_set *set, uint16_t slot)
{
    set->bits[slot / 8] |= (uint8_t)(1u << slot % 8);
}

static inline void slot_set_flip(struct slot_set *set, uint16_t slot)
{
    set->bits[slot / 8] ^= (uint8_t)(1u << slot % 8);
}

static inline bool slot_set_is_empty(const struct slot_set *set)
{
    uint8_t any = 0;
    for (unsigned i = 0; i < sizeof set->bits; i++)
        any |= set->bits[i];
    return any == 0;
}

#endif
