/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Local reads that return a value where it is stored.
 */
#ifndef KV_KV_LOOKUP_H
#define KV_KV_LOOKUP_H

#include <torc/node.h>

#include "engine/kv/kv.h"

struct kv_lookup {
    struct torc_lookup *asked; /* with a key that is not empty */
    uint64_t hash;
    uint64_t time_ms; /* of the read, as in a command */
    uint32_t vnode;
};

/* Answers up to TORC_AHEAD_MOST keys as local gets. Values are valid until the store changes. */
void kv_lookup(
    const struct kv_store *kv, uint16_t bucket, const struct kv_lookup *key, uint32_t count);

#endif
