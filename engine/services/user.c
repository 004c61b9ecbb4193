/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The operations of a user's service as the engine calls them: each notes where the thread is, and
 * passes on.
 */
#include "engine/services/user.h"

/* A store of records is not the user's code. */
static struct torc_service *enter(struct torc_service *service, const char *function)
{
    const struct user_service *user = user_service_of(service);
    if (user->type->write == NULL)
        user_enter(user->type, function, 0);
    return user->inner;
}

static void user_prefetch(
    struct torc_service *service, const struct torc_ahead *ahead, uint32_t count)
{
    struct torc_service *inner = enter(service, "prefetch");
    inner->ops->prefetch(inner, ahead, count);
    user_leave();
}

static void user_apply(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, struct torc_answer *answer)
{
    const struct user_service *user = user_service_of(service);
    user_enter(user->type, "apply", command->operation);
    user->inner->ops->apply(user->inner, vnode, command, answer);
    user_leave();
}

static void user_read(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, uint8_t *out, uint32_t out_bytes,
    struct torc_answer *answer)
{
    const struct user_service *user = user_service_of(service);
    user_enter(user->type, "read", command->operation);
    user->inner->ops->read(user->inner, vnode, command, out, out_bytes, answer);
    user_leave();
}

static int user_freeze(struct torc_service *service, uint32_t vnode, uint64_t sequence)
{
    struct torc_service *inner = enter(service, "freeze");
    const int result = inner->ops->freeze(inner, vnode, sequence);
    user_leave();
    return result;
}

static int user_frozen_since(struct torc_service *service, uint32_t vnode, uint64_t since)
{
    struct torc_service *inner = enter(service, "frozen_since");
    const int result = inner->ops->frozen_since(inner, vnode, since);
    user_leave();
    return result;
}

static int user_frozen_read(struct torc_service *service, uint32_t vnode,
    const struct torc_cursor *from, uint8_t *out, uint32_t out_bytes,
    struct torc_frozen_piece *piece)
{
    struct torc_service *inner = enter(service, "frozen_read");
    const int result = inner->ops->frozen_read(inner, vnode, from, out, out_bytes, piece);
    user_leave();
    return result;
}

static int user_frozen_done(
    struct torc_service *service, uint32_t vnode, const struct torc_cursor *before)
{
    struct torc_service *inner = enter(service, "frozen_done");
    const int result = inner->ops->frozen_done(inner, vnode, before);
    user_leave();
    return result;
}

static bool user_thaw(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct torc_service *inner = enter(service, "thaw");
    const bool result = inner->ops->thaw(inner, vnode, budget);
    user_leave();
    return result;
}

static void user_restore_since(struct torc_service *service, uint32_t vnode, uint64_t since)
{
    struct torc_service *inner = enter(service, "restore_since");
    inner->ops->restore_since(inner, vnode, since);
    user_leave();
}

static int user_restore(struct torc_service *service, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
{
    struct torc_service *inner = enter(service, "restore");
    const int result = inner->ops->restore(inner, vnode, sequence, records, bytes);
    user_leave();
    return result;
}

static int user_restore_former(struct torc_service *service, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
{
    struct torc_service *inner = enter(service, "restore_former");
    const int result = inner->ops->restore_former(inner, vnode, sequence, records, bytes);
    user_leave();
    return result;
}

static int user_restore_end(struct torc_service *service, uint32_t vnode)
{
    struct torc_service *inner = enter(service, "restore_end");
    const int result = inner->ops->restore_end(inner, vnode);
    user_leave();
    return result;
}

static bool user_clear(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct torc_service *inner = enter(service, "clear");
    const bool result = inner->ops->clear(inner, vnode, budget);
    user_leave();
    return result;
}

static bool user_digest(
    struct torc_service *service, uint32_t vnode, struct torc_cursor *at, uint64_t *sum)
{
    struct torc_service *inner = enter(service, "digest");
    const bool result = inner->ops->digest(inner, vnode, at, sum);
    user_leave();
    return result;
}

static void user_usage(struct torc_service *service, uint32_t vnode, struct torc_usage *usage)
{
    struct torc_service *inner = enter(service, "usage");
    inner->ops->usage(inner, vnode, usage);
    user_leave();
}

static bool user_limit(struct torc_service *service, uint32_t vnode, uint64_t blocks)
{
    struct torc_service *inner = enter(service, "limit");
    const bool result = inner->ops->limit(inner, vnode, blocks);
    user_leave();
    return result;
}

static void user_forget(
    struct torc_service *service, uint32_t vnode, const struct torc_forget *forget)
{
    struct torc_service *inner = enter(service, "forget");
    inner->ops->forget(inner, vnode, forget);
    user_leave();
}

static void user_evict(struct torc_service *service, uint32_t vnode, bool evicts, uint64_t sequence)
{
    struct torc_service *inner = enter(service, "evict");
    inner->ops->evict(inner, vnode, evicts, sequence);
    user_leave();
}

static uint64_t user_due(struct torc_service *service, uint32_t vnode)
{
    struct torc_service *inner = enter(service, "due");
    const uint64_t result = inner->ops->due(inner, vnode);
    user_leave();
    return result;
}

static void user_frozen_yields(struct torc_service *service, uint32_t vnode)
{
    struct torc_service *inner = enter(service, "frozen_yields");
    inner->ops->frozen_yields(inner, vnode);
    user_leave();
}

static int user_frozen_digest(
    struct torc_service *service, uint32_t vnode, struct torc_cursor *at, uint64_t *sum)
{
    struct torc_service *inner = enter(service, "frozen_digest");
    const int result = inner->ops->frozen_digest(inner, vnode, at, sum);
    user_leave();
    return result;
}

/* What the service lacks the engine must not find here. */
#define PASS(operation) .operation = inner->ops->operation != NULL ? user_##operation : NULL

void user_init(
    struct user_service *user, const struct torc_service_type *type, struct torc_service *inner)
{
    *user = (struct user_service){.type = type,
        .inner = inner,
        .service.hash = inner->hash,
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
    user->service.ops = &user->ops;
}
