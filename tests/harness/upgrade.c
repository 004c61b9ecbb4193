/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/upgrade.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "engine/wire/level.h"
#include "tests/harness/durable.h"

#define OPERATOR 5u /* the client that tale_operate sends as */

void upgrade_node(struct world *world, unsigned id, uint16_t level)
{
    world_kill(world, id);
    world_release(world, id, level);
    world_start(world, id);
    durable_whole(world);
}

void upgrade_nodes(struct world *world)
{
    for (unsigned id = 1; id <= WORLD_NODES_MAX; id++)
        if (world_node(world, id) != NULL && world_level_max(world, id) < LEVEL_MAX)
            upgrade_node(world, id, LEVEL_MAX);
}

/* True if a leader has answered. */
static bool take_answer(struct world *world, void *answer)
{
    struct world_mail mail[WORLD_NODES_MAX];
    const unsigned count = world_mail(world, OPERATOR, mail, WORLD_NODES_MAX);
    for (unsigned i = 0; i < count; i++) {
        const struct wire_answer *one = (const void *)(mail[i].data + WIRE_PACKET_MIN);
        if (one->frame.type == WIRE_FRAME_ANSWER && one->status != TORC_STATUS_WRONG_NODE &&
            one->status != TORC_STATUS_NOT_READY) {
            memcpy(answer, one, sizeof *one);
            return true;
        }
    }
    return false;
}

struct wire_answer operator_ask(struct world *world, const struct wire_admin *request)
{
    struct wire_answer answer = {0};
    while (take_answer(world, &answer)) /* to an earlier request */
        continue;
    for (unsigned tries = 0; tries < 50; tries++) {
        tale_operate(world, request);
        if (world_run_until(world, take_answer, &answer, 20 * TALE_MS))
            return answer;
    }
    fail_msg("no leader answers");
    return answer;
}

struct wire_answer upgrade_ask(struct world *world)
{
    return operator_ask(world, &(struct wire_admin){.verb = WIRE_VERB_UPGRADE});
}

enum torc_status upgrade_finish(struct world *world)
{
    const enum torc_status status = (enum torc_status)upgrade_ask(world).status;
    if (status == TORC_STATUS_OK)
        durable_whole(world);
    return status;
}
