/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The operations of a service with memory of its own, as the engine calls them. Each notes its name
 * for the crash handler, and calls the same operation of the inner service.
 */
#include "engine/services/user.h"

#include "engine/base/assert.h"
#include "engine/ring/ring.h"

/* Notes the call, and returns the inner service. */
static struct torc_service *enter(
    struct torc_service *service, const char *function, uint16_t operation)
{
    user_enter(service->ops->name, function, operation);
    return user_service_of(service)->inner;
}

/* The command as the inner service gets it. */
static struct torc_command revised(
    struct torc_service *service, uint32_t vnode, const struct torc_command *command)
{
    const struct user_service *user = user_service_of(service);
    struct torc_command changed = *command;
    changed.revision = service_acts_as(user->range, user->revision[vnode]);
    return changed;
}

static void user_apply(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, struct torc_answer *answer)
{
    const struct torc_command asked = revised(service, vnode, command);
    struct torc_service *inner = enter(service, "apply", command->operation);
    inner->ops->apply(inner, vnode, &asked, answer);
    user_leave();
}

static void user_read(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, uint8_t *out, uint32_t out_bytes,
    struct torc_answer *answer)
{
    const struct torc_command asked = revised(service, vnode, command);
    struct torc_service *inner = enter(service, "read", command->operation);
    inner->ops->read(inner, vnode, &asked, out, out_bytes, answer);
    user_leave();
}

/* These define user_OPERATION, from its further arguments and their declarations. */
#define ARGUMENTS(...) __VA_ARGS__
#define FORWARD(type, operation, arguments, ...)                                                   \
    static type user_##operation(struct torc_service *service, __VA_ARGS__)                        \
    {                                                                                              \
        struct torc_service *inner = enter(service, #operation, 0);                                \
        const type result = inner->ops->operation(inner, ARGUMENTS arguments);                     \
        user_leave();                                                                              \
        return result;                                                                             \
    }
#define FORWARD_VOID(operation, arguments, ...)                                                    \
    static void user_##operation(struct torc_service *service, __VA_ARGS__)                        \
    {                                                                                              \
        struct torc_service *inner = enter(service, #operation, 0);                                \
        inner->ops->operation(inner, ARGUMENTS arguments);                                         \
        user_leave();                                                                              \
    }

FORWARD_VOID(prefetch, (ahead, count), const struct torc_ahead *ahead, uint32_t count)
FORWARD(int, freeze, (vnode, sequence), uint32_t vnode, uint64_t sequence)
FORWARD(int, frozen_since, (vnode, since), uint32_t vnode, uint64_t since)
FORWARD(int, frozen_read, (vnode, from, out, out_bytes, piece), uint32_t vnode,
    const struct torc_cursor *from, uint8_t *out, uint32_t out_bytes,
    struct torc_frozen_piece *piece)
FORWARD(int, frozen_done, (vnode, before), uint32_t vnode, const struct torc_cursor *before)
FORWARD_VOID(frozen_yields, (vnode), uint32_t vnode)
FORWARD(int, frozen_digest, (vnode, at, sum), uint32_t vnode, struct torc_cursor *at, uint64_t *sum)
FORWARD(bool, thaw, (vnode, budget), uint32_t vnode, uint32_t budget)
FORWARD_VOID(restore_since, (vnode, since), uint32_t vnode, uint64_t since)
FORWARD(int, restore, (vnode, sequence, records, bytes), uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
FORWARD(int, restore_former, (vnode, sequence, records, bytes), uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
FORWARD(int, restore_end, (vnode), uint32_t vnode)
FORWARD(bool, clear, (vnode, budget), uint32_t vnode, uint32_t budget)
FORWARD(bool, digest, (vnode, at, sum), uint32_t vnode, struct torc_cursor *at, uint64_t *sum)
FORWARD_VOID(usage, (vnode, usage), uint32_t vnode, struct torc_usage *usage)
FORWARD(bool, limit, (vnode, blocks), uint32_t vnode, uint64_t blocks)
FORWARD_VOID(forget, (vnode, forget), uint32_t vnode, const struct torc_forget *forget)
FORWARD_VOID(evict, (vnode, evicts, sequence), uint32_t vnode, bool evicts, uint64_t sequence)
FORWARD(uint64_t, due, (vnode), uint32_t vnode)

/* An operation that the inner service lacks must be NULL here, too. */
#define PASS(operation) .operation = inner->ops->operation != NULL ? user_##operation : NULL

struct torc_service *user_create(struct arena *arena, const struct torc_service_type *type,
    const struct torc_service_config *config, const uint16_t *revision)
{
    uint8_t *memory = ARENA_ARRAY(arena, uint8_t, type->bytes(config));
    struct user_service *user = ARENA_ARRAY(arena, struct user_service, 1);
    if (user == NULL)
        return NULL;
    struct torc_service *inner = type->create(memory, config);
    TORC_ASSERT(inner != NULL);
    *inner = (struct torc_service){.ops = type->ops, .hash = ring_hash_in};
    *user = (struct user_service){.inner = inner,
        .range = service_range_of(type),
        .revision = revision,
        .service = {.ops = &user->ops, .hash = ring_hash_in},
        .ops = {
            .name = type->name,
            .accepts = inner->ops->accepts,
            PASS(prefetch),
            PASS(apply),
            PASS(read),
            PASS(freeze),
            PASS(frozen_since),
            PASS(frozen_read),
            PASS(frozen_done),
            PASS(thaw),
            PASS(restore_since),
            PASS(restore),
            PASS(restore_former),
            PASS(restore_end),
            PASS(clear),
            PASS(digest),
            PASS(usage),
            PASS(limit),
            PASS(forget),
            PASS(due),
            PASS(evict),
            PASS(frozen_yields),
            PASS(frozen_digest),
        }};
    return &user->service;
}
