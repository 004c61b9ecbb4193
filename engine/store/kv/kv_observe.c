/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/store/kv/kv_observe.h"

#include "engine/store/kv/kv_change.h"
#include "engine/store/kv/kv_mirror.h"

void kv_report_to(struct kv_store *kv, kv_report report, void *context)
{
    kv->report = report;
    kv->report_context = context;
}

void kv_report_batches_to(struct kv_store *kv, kv_batch_report report, void *context)
{
    kv->batch_report = report;
    kv->batch_context = context;
}

void kv_observe(struct kv_store *kv, uint32_t vnode, bool begins)
{
    TORC_ASSERT(kv->report != NULL && kv->observers[vnode] != (begins ? UINT16_MAX : 0));
    if (begins)
        kv->special += kv->observers[vnode]++ == 0;
    else
        kv->special -= --kv->observers[vnode] == 0;
}

__attribute__((noinline)) void kv_report_item(struct kv_store *kv, uint32_t vnode,
    const struct kv_item *item, uint64_t sequence, enum kv_cause cause)
{
    static const enum torc_update_cause causes[] = {[KV_WRITTEN] = TORC_UPDATE_WRITTEN,
        [KV_DELETED] = TORC_UPDATE_DELETED,
        [KV_EXPIRED] = TORC_UPDATE_EXPIRED,
        [KV_EVICTED] = TORC_UPDATE_EVICTED};
    uint8_t value[TORC_EVENT_VALUE_BYTES_MAX];
    if (kv->observers[vnode] == 0)
        return;
    if (kv->mirror != NULL) {
        TORC_ASSERT(cause <= KV_EVICTED);
        kv_mirror_report(kv, vnode, item, causes[cause]);
        if (kv->observers[vnode] == 1) /* the mirror itself */
            return;
    }
    struct kv_event change = {.version = kv_serial_version(sequence),
        .vnode = vnode,
        .bucket = item->bucket,
        .cause = (uint8_t)cause,
        .key = {kv_item_key(item), kv_item_key_bytes(item)}};
    if (cause == KV_WRITTEN)
        change.type =
            kv_item_kind(item) == KV_KIND_STRING ? TORC_TYPE_STRING : kv_item_facts(kv, item).type;
    if (change.type == TORC_TYPE_STRING && item->value_bytes <= sizeof value) {
        kv_item_read(kv, item, 0, value, item->value_bytes);
        change.has_value = true;
        change.value = (struct torc_bytes){value, item->value_bytes};
    }
    kv->report(kv->report_context, &change);
}

static struct kv_event change_of(
    uint32_t vnode, struct wire_key key, uint64_t sequence, enum kv_cause cause)
{
    return (struct kv_event){.version = kv_serial_version(sequence),
        .vnode = vnode,
        .bucket = key.bucket,
        .cause = (uint8_t)cause,
        .key = key.key};
}

void kv_published(struct kv_store *kv, uint32_t vnode, struct wire_key key, uint64_t sequence,
    struct torc_bytes message)
{
    struct kv_event change = change_of(vnode, key, sequence, KV_PUBLISHED);
    change.has_value = true;
    change.value = message;
    if (kv->report != NULL)
        kv->report(kv->report_context, &change);
}

void kv_released(struct kv_store *kv, uint32_t vnode, struct wire_key key, uint64_t sequence)
{
    const struct kv_event change = change_of(vnode, key, sequence, KV_RELEASED);
    if (kv->observers[vnode] != 0)
        kv->report(kv->report_context, &change);
}
