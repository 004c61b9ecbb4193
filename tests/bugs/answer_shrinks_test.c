/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A session keeps less of a write's answer than a service may give: 48 bits of the version and 15
 * of the status. Whoever asked again was told something else than the first time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "engine/services/service.h"
#include "tests/harness/group.h"
#include "tests/harness/tale.h"

#define MS TALE_MS

/* A service that answers with more than there is room for. */
static struct torc_service_ops boastful;
static const struct torc_service_ops *real;

static void apply(struct torc_service *service, uint32_t vnode, const struct torc_command *command,
    struct torc_answer *answer)
{
    real->apply(service, vnode, command, answer);
    answer->version |= UINT64_C(5) << 50;
    answer->status = UINT16_MAX;
}

static void who_asks_again_is_told_the_same(void **unused)
{
    (void)unused;
    struct world *world = tale_chain(1);
    char key[16];
    struct hand hand = tale_hand(world, 0, key);
    struct vnode_set *vnodes = &world_node(world, 1)->worker[0]->vnodes;
    struct torc_service *service = vnodes->service;
    real = service->ops;
    boastful = *real;
    boastful.apply = apply;
    service->ops = &boastful;
    const struct hand_reply first = hand_do(&hand, 0, WIRE_OP_PUT, key, "v", 0);
    hand_send(&hand, 0, 0, WIRE_OP_PUT, hand.number, key, "v", 0);
    const struct hand_reply again = hand_wait(&hand, hand.number, 50 * MS);
    assert_true(first.came && again.came);
    assert_int_equal(again.version, first.version);
    assert_int_equal(again.status, first.status);
    assert_true(first.version >> 48 == 0 && first.status < 0x7fff);
    world_destroy(world);
}

TEST_GROUP(answer_shrinks)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(who_asks_again_is_told_the_same)};
    return GROUP_RUN(tests);
}
