/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Service types, as include/torc/service.h describes them: what is wrong with one, and a worker's
 * instance of one. All services but the key-value store are of users, whose code may crash; so
 * whoever handles the crash can ask which of them the thread was in.
 *
 * Context: service_wrong, any thread; service_create, whoever sets up the worker.
 */
#ifndef SERVICES_SERVICE_H
#define SERVICES_SERVICE_H

#include <assert.h>

#include <torc/service.h>

#include "engine/base/arena.h"

/* What is wrong with a type, and what to do, for whoever wrote it; NULL: nothing. */
const char *service_wrong(const struct torc_service_type *type);

/* By which nodes tell each other what services they have: the name's hash, and the revision. */
uint64_t service_mark(const struct torc_service_type *type);

/* Are two marks of services with one name, whatever their revisions? */
static inline bool service_mark_is_alike(uint64_t mark, uint64_t other)
{
    return ((mark ^ other) & ((UINT64_C(1) << 48) - 1)) == 0;
}

/* Can it serve some vnodes of a worker while other services serve others? Services of records can,
 * since they share the memory of a key-value store. */
static inline bool service_shares(const struct torc_service_type *type)
{
    return type->write != NULL;
}

/*
 * A worker's instance of a service, cut from the arena; NULL when the arena only counts. The type
 * is sound, and stays as long as the instance.
 */
struct torc_service *service_create(struct arena *arena, const struct torc_service_type *type,
    const struct torc_service_config *config);

/*
 * several.c: the same for all of `types` that can share, and the key-value store. Each vnode is
 * served by it until service_serve says otherwise.
 */
struct torc_service *service_create_several(struct arena *arena,
    const struct torc_service_type *const *types, uint32_t count,
    const struct torc_service_config *config);

/*
 * The number of a service by its name, "" for the key-value store. NONE: there is none of that
 * name. ONLY: the instance has one service alone, which every vnode has.
 */
#define SERVICE_NONE 0xffu
#define SERVICE_ONLY 0xfeu
uint8_t service_number(const struct torc_service *service, const char *name);

/* The name of the service that has the vnode; "": it is the key-value store, or the only one. */
const char *service_name(const struct torc_service *service, uint32_t vnode);

/* From now on the vnode is served by that one; any number but NONE. */
void service_serve(struct torc_service *service, uint32_t vnode, uint8_t number);

/* Does the service of the vnode accept such a write? Returns a status, as torc_service_ops.accepts
 * does. */
uint16_t service_accepts(
    const struct torc_service *service, uint32_t vnode, uint16_t operation, uint64_t argument);

/* Are its records kept by a key-value store, so that any client may restore one? */
bool service_has_records(const struct torc_service *service);

/* Does the key-value store serve the vnode? Other services give operations their own meaning. */
bool service_is_store(const struct torc_service *service, uint32_t vnode);

/* Does every service of the instance accept the operation with argument 0? */
bool service_accepts_everywhere(const struct torc_service *service, uint16_t operation);

/* Where a service keeps the value of a key. */
struct service_place;

/*
 * Starts loading up to TORC_AHEAD_MOST keys. Returns true if it has also written a place for each
 * key to `place`. Places are valid until the next call of the service other than service_put_at.
 */
bool service_keys_ahead(struct torc_service *service, const struct torc_ahead *key, uint32_t count,
    struct service_place **place);

/*
 * Executes a committed command as `apply` would, if it only writes a value to its key's place.
 * False: nothing happened; call `apply`.
 */
bool service_put_at(
    struct service_place *place, const struct torc_command *command, struct torc_answer *answer);

/* The call of a user's service that a thread is in. */
struct service_call {
    const char *service; /* NULL: none */
    const char *function;
    uint16_t operation;
};

/* Of this thread. A handler of signals may read it. */
extern _Thread_local struct service_call service_under_way
    __attribute__((tls_model("initial-exec")));

#endif
