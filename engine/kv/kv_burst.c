/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Many writes at a time. Only the key-value store has places: other services execute each command.
 */
#include "engine/kv/kv_in_place.h"
#include "engine/services/service.h"

bool service_keys_ahead(struct torc_service *service, const struct torc_ahead *key, uint32_t count,
    struct service_place **place)
{
    TORC_ASSERT(count <= TORC_AHEAD_MOST);
    if (TORC_UNLIKELY(service->ops != &kv_ops || kv_of(service)->special != 0)) {
        if (service->ops->prefetch != NULL)
            service->ops->prefetch(service, key, count);
        return false;
    }
    const struct kv_store *kv = kv_of(service);
    const struct kv_bucket *home[TORC_AHEAD_MOST];
    for (size_t i = 0; i < count; i++) {
        home[i] = kv_home_plain(kv, key[i].vnode, key[i].hash);
        __builtin_prefetch(home[i], 1);
    }
    for (size_t i = 0; i < count; i++) {
        struct kv_item *item = kv_bucket_guess(kv, home[i], key[i].hash);
        __builtin_prefetch(item, 1);
        __builtin_prefetch((const void *)((uintptr_t)item + 64), 1); /* NULL: none is there */
        place[i] = (struct service_place *)item;
    }
    return true;
}

inline __attribute__((always_inline)) bool service_put_at(
    struct service_place *place, const struct torc_command *command, struct torc_answer *answer)
{
    struct kv_item *item = (struct kv_item *)place;
    if (TORC_UNLIKELY(!kv_is_in_place(item, command)))
        return false;
    kv_put_in_place(item, command, answer);
    return true;
}
