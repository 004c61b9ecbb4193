/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The two kinds of users' services, as the engine calls them. Both note which of the user's
 * functions a thread is in.
 */
#ifndef SERVICES_USER_H
#define SERVICES_USER_H

#include "engine/base/arena.h"
#include "engine/services/service.h"

/* Around each call of a user's code, which might look at it: so the compiler keeps the order. */
static inline void user_enter(const char *service, const char *function, uint16_t operation)
{
    service_under_way = (struct service_call){service, function, operation};
}

static inline void user_leave(void)
{
    service_under_way.service = NULL;
}

/* ---- user.c: a service with memory of its own ---- */

struct user_service {
    struct torc_service service; /* what the engine has; first */
    struct torc_service_ops ops;
    struct torc_service *inner; /* the user's object */
    struct service_range range;
    const uint16_t *revision; /* that of struct services */
};

static inline struct user_service *user_service_of(struct torc_service *service)
{
    return (struct user_service *)service;
}

/* Returns an instance from the arena, or NULL if that only counts. */
struct torc_service *user_create(struct arena *arena, const struct torc_service_type *type,
    const struct torc_service_config *config, const uint16_t *revision);

/* ---- records.c: a service of records, which has only apply, accepts and read ---- */

struct record_service {
    struct torc_service service; /* first */
    struct torc_service_ops ops;
    const struct torc_service_type *type;
    struct torc_service *store;
    const uint16_t *revision; /* that of struct services */
    uint8_t *value;           /* of the record that a command works on */
    uint8_t *answer;          /* of a read */
};

/* `buffers` has RECORDS_BYTES, and all services of a worker may share it. */
#define RECORDS_BYTES (2 * (size_t)TORC_VALUE_BYTES_MAX)
struct torc_service *records_init(struct record_service *records,
    const struct torc_service_type *type, struct torc_service *store, uint8_t *buffers,
    const uint16_t *revision);

#endif
