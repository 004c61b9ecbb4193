/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The wrapper of a user's service. Its operations note which of the user's functions a thread is
 * in, and call the service that does the work.
 *
 *   a service with memory of its own   user_service --> the service
 *   a service of records               user_service --> a key-value store, which others may share
 */
#ifndef SERVICES_USER_H
#define SERVICES_USER_H

#include "engine/services/service.h"

struct user_service {
    struct torc_service service; /* what the engine has; first */
    struct torc_service_ops ops;
    struct torc_service *inner; /* that does the work */
    const struct torc_service_type *type;
    uint8_t *value;  /* of records: the one that a command works on, */
    uint8_t *answer; /* and what a read answers */
};

static inline struct user_service *user_service_of(struct torc_service *service)
{
    return (struct user_service *)service; /* its first member */
}

/* Around each call of a user's code, which might look at it: so the compiler keeps the order. */
static inline void user_enter(
    const struct torc_service_type *type, const char *function, uint16_t operation)
{
    service_under_way = (struct service_call){type->name, function, operation};
}

static inline void user_leave(void)
{
    service_under_way.service = NULL;
}

/* user.c: puts `user` in front of `inner`. */
void user_init(
    struct user_service *user, const struct torc_service_type *type, struct torc_service *inner);

/* records.c: commands go to the type's functions, and records into `inner`, which is a key-value
 * store. `memory` has RECORDS_BYTES. */
#define RECORDS_BYTES (2 * (size_t)TORC_VALUE_BYTES_MAX)
void records_init(struct user_service *user, uint8_t *memory);
bool records_are_of(const struct torc_service_ops *ops);

#endif
