/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Several services on one key-value store: each vnode's writes and reads go to the service that has
 * its keys. All else that the engine asks for concerns the store alone, and reaches it directly.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/kv/kv_store.h"
#include "engine/services/user.h"

struct several {
    struct torc_service_ops ops; /* the store's, but for three; first */
    uint32_t count;              /* of `user` */
    struct user_service *user;   /* [count] in front of the store */
    uint8_t *of;                 /* [vnodes] 0: the store itself serves it; else 1 + its user */
};

/* Marks an instance of several services. The engine asks service_accepts, which names the vnode. */
static uint16_t several_accepts(uint16_t operation, uint64_t argument)
{
    (void)operation;
    (void)argument;
    return TORC_STATUS_NO_SERVICE;
}

/* Returns NULL if the instance has only one service. */
static struct several *several_of(const struct torc_service *service)
{
    return service->ops->accepts == several_accepts ? (struct several *)service->ops : NULL;
}

/* Returns the user's service of a vnode; NULL if the store serves it. */
static struct user_service *user_of(const struct torc_service *store, uint32_t vnode)
{
    const struct several *several = (const struct several *)store->ops;
    const uint8_t of = several->of[vnode];
    return of != 0 ? &several->user[of - 1] : NULL;
}

static void several_apply(struct torc_service *store, uint32_t vnode,
    const struct torc_command *command, struct torc_answer *answer)
{
    struct user_service *user = user_of(store, vnode);
    if (user != NULL && !MUTANT(service_mistaken))
        user->ops.apply(&user->service, vnode, command, answer);
    else
        kv_ops.apply(store, vnode, command, answer);
}

static void several_read(struct torc_service *store, uint32_t vnode,
    const struct torc_command *command, uint8_t *out, uint32_t out_bytes,
    struct torc_answer *answer)
{
    struct user_service *user = user_of(store, vnode);
    if (user != NULL)
        user->ops.read(&user->service, vnode, command, out, out_bytes, answer);
    else
        kv_ops.read(store, vnode, command, out, out_bytes, answer);
}

static uint16_t accepts(const struct torc_service_ops *ops, uint16_t operation, uint64_t argument)
{
    return ops->accepts != NULL ? ops->accepts(operation, argument) : TORC_STATUS_OK;
}

uint16_t service_accepts(
    const struct torc_service *service, uint32_t vnode, uint16_t operation, uint64_t argument)
{
    if (several_of(service) == NULL)
        return accepts(service->ops, operation, argument);
    const struct user_service *user = user_of(service, vnode);
    return accepts(user != NULL ? &user->ops : &kv_ops, operation, argument);
}

bool service_has_records(const struct torc_service *service)
{
    return service->ops == &kv_ops || several_of(service) != NULL || records_are_of(service->ops);
}

bool service_is_store(const struct torc_service *service, uint32_t vnode)
{
    return several_of(service) != NULL ? user_of(service, vnode) == NULL : service->ops == &kv_ops;
}

bool service_accepts_everywhere(const struct torc_service *service, uint16_t operation)
{
    const struct several *several = several_of(service);
    bool all = accepts(several != NULL ? &kv_ops : service->ops, operation, 0) == TORC_STATUS_OK;
    for (uint32_t i = 0; several != NULL && i < several->count; i++)
        all &= accepts(&several->user[i].ops, operation, 0) == TORC_STATUS_OK;
    return all;
}

uint8_t service_number(const struct torc_service *service, const char *name)
{
    const struct several *several = several_of(service);
    if (several == NULL)
        return name[0] == 0 || strcmp(name, service->ops->name) == 0 ? SERVICE_ONLY : SERVICE_NONE;
    if (name[0] == 0 || strcmp(name, kv_type.name) == 0)
        return 0;
    for (uint32_t i = 0; i < several->count; i++)
        if (strcmp(several->user[i].type->name, name) == 0)
            return (uint8_t)(i + 1);
    return SERVICE_NONE;
}

const char *service_name(const struct torc_service *service, uint32_t vnode)
{
    const struct user_service *user = several_of(service) != NULL ? user_of(service, vnode) : NULL;
    return user != NULL ? user->type->name : "";
}

void service_serve(struct torc_service *service, uint32_t vnode, uint8_t number)
{
    struct several *several = several_of(service);
    if (several == NULL)
        return; /* one service has all vnodes */
    TORC_ASSERT(number <= several->count);
    several->of[vnode] = number;
}

struct torc_service *service_create_several(struct arena *arena,
    const struct torc_service_type *const *types, uint32_t count,
    const struct torc_service_config *config)
{
    struct torc_service *store = service_create(arena, &kv_type, config);
    struct several *several = ARENA_ARRAY(arena, struct several, 1);
    struct user_service *user = ARENA_ARRAY(arena, struct user_service, count);
    uint8_t *of = ARENA_ARRAY(arena, uint8_t, config->vnodes);
    uint8_t *records = ARENA_ARRAY(arena, uint8_t, RECORDS_BYTES);
    if (store == NULL)
        return NULL;
    *several = (struct several){.ops = kv_ops, .user = user, .of = of};
    several->ops.apply = several_apply;
    several->ops.read = several_read;
    several->ops.accepts = several_accepts;
    for (uint32_t i = 0; i < count; i++) {
        if (!service_shares(types[i]))
            continue;
        user_init(&user[several->count], types[i], store);
        records_init(&user[several->count++], records);
    }
    store->ops = &several->ops;
    return store;
}
