/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How the store reports changes of keys, and messages. All members report those of an entry in the
 * same order. Restores, divisions and removed buckets report nothing.
 *
 * Context: the worker that owns the vnodes.
 */
#ifndef KV_KV_OBSERVE_H
#define KV_KV_OBSERVE_H

#include <torc/watch.h>

#include "engine/store/kv/kv.h"

enum kv_cause {
    KV_WRITTEN = TORC_EVENT_PUT,
    KV_DELETED = TORC_EVENT_DELETE,
    KV_EXPIRED = TORC_EVENT_EXPIRY,
    KV_EVICTED = TORC_EVENT_EVICTION,
    KV_PUBLISHED = TORC_EVENT_MESSAGE,
    KV_RELEASED, /* the last hold on the key has gone */
};

struct kv_event {
    uint64_t version; /* of the entry */
    uint32_t vnode;
    uint16_t bucket;
    uint8_t cause; /* enum kv_cause */
    uint8_t type;  /* of what was written: enum torc_type */
    bool has_value;
    struct torc_bytes key, value;
};

/* `change` is valid only during the call, which must not change the store. */
typedef void (*kv_report)(void *context, const struct kv_event *change);

void kv_report_to(struct kv_store *kv, kv_report report, void *context);

/* Adds or removes an observer of a vnode. Without one, only its messages are reported. With one,
 * its puts leave the common path. Needs kv_report_to. */
void kv_observe(struct kv_store *kv, uint32_t vnode, bool begins);

/* Is told of each key that a batch or transaction writes or deletes, in any vnode. Only these
 * can add to a collection. Unlike an observer, it costs plain puts nothing. */
typedef void (*kv_batch_report)(void *context, uint16_t bucket, struct torc_bytes key);

/* With NULL, these reports end. */
void kv_report_batches_to(struct kv_store *kv, kv_batch_report report, void *context);

#endif
