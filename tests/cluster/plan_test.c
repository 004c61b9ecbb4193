/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Two nodes join and one leaves by a plan, while clients write and another node dies between plan
 * and commit: the plan that was shown is refused, the next one is carried out, and no call fails.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/control/admin/admin.h"
#include "engine/control/control.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"
#include "tests/harness/world_inside.h"

#define MS      1000000ull
#define MEMBERS 4u
#define KEYS    500u

static bool is_whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

static uint16_t tell(struct load *load, uint32_t verb, uint32_t id, uint32_t first)
{
    const struct torc_addr address = id != 0 ? world_address(id, 0) : (struct torc_addr){0};
    struct wire_admin word = {.verb = verb,
        .id = id,
        .first = first,
        .ip = address.ip,
        .port = address.port,
        .workers = 1};
    if (id != 0)
        (void)snprintf(word.name, sizeof word.name, "n%u", id);
    return (uint16_t)load_admin(load, &word);
}

/* The number of the plan that the leader has now. */
static uint32_t look(struct world *world)
{
    const unsigned leader = world_leader(world);
    assert_int_not_equal(leader, 0);
    struct membership *live = world_node(world, leader)->control->membership;
    staged_update(live);
    assert_null(live->staged.fault);
    return live->staged.number;
}

static bool are_up(struct world *world, void *context)
{
    const struct state *state = world_newest(world);
    (void)context;
    for (uint32_t id = MEMBERS + 1; id <= MEMBERS + 2; id++) {
        const uint16_t slot = state_slot(state, id);
        if (slot == STATE_NO_SLOT || state->member[slot].state != STATE_UP)
            return false;
    }
    return true;
}

/* Neither the one that was to leave, nor chains with fewer than three full members that are up. */
static bool is_done(struct world *world, void *context)
{
    const struct state *state = world_newest(world);
    const uint32_t gone = *(const uint32_t *)context;
    if (state_slot(state, gone) != STATE_NO_SLOT)
        return false;
    for (uint32_t p = 0; p < state->places; p++)
        if (state->chain[p].joined != 0 || state_full_up(state, p) < 3)
            return false;
    return true;
}

static void members_change_by_a_plan(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct world *world = world_create(&(struct world_config){.seed = seed,
            .nodes = MEMBERS + 2,
            .members = MEMBERS,
            .replicas = 3,
            .partitions = 16,
            .claim = TORC_CLAIM_SPREAD,
            .jitter_ns = 5000,
            .loss = 5});
        assert_true(world_run_until(world, is_whole, NULL, 5000 * MS));
        struct load *load = load_create(world,
            &(struct load_config){
                .keys = KEYS, .value_bytes = 100, .every_ns = MS / 5, .deadline_ns = 5000 * MS});
        assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), KEYS);
        /* Nodes 1 to 3 vote, and without two of them nobody could. */
        const uint32_t goes = world_leader(world) % 3 + 1, dies = MEMBERS;
        assert_int_equal(tell(load, WIRE_VERB_PLAN_ADD, 5, 0), TORC_STATUS_OK);
        assert_int_equal(tell(load, WIRE_VERB_PLAN_ADD, 6, 0), TORC_STATUS_OK);
        assert_int_equal(tell(load, WIRE_VERB_PLAN_REMOVE, goes, 0), TORC_STATUS_OK);
        assert_true(world_run_until(world, are_up, NULL, 2000 * MS));
        const uint32_t seen = look(world);
        load_resume(load);
        world_run(world, 50 * MS);
        world_kill(world, dies);
        world_run(world, 100 * MS);
        assert_int_equal(tell(load, WIRE_VERB_PLAN_COMMIT, 0, seen), TORC_STATUS_MISMATCH);
        const struct state *state = world_newest(world);
        assert_int_equal(state_replicas_of(state, state_slot(state, 5)), 0);
        assert_int_equal(tell(load, WIRE_VERB_PLAN_COMMIT, 0, look(world)), TORC_STATUS_OK);
        assert_true(world_run_until(world, is_done, (void *)&goes, 10000 * MS));
        world_start(world, dies);
        assert_true(world_run_until(world, is_whole, NULL, 10000 * MS));
        load_pause(load);
        world_run(world, 100 * MS);
        size_t count;
        const struct load_record *call = load_records(load, &count);
        for (size_t i = 0; i < count; i++)
            assert_true(call[i].done);
        assert_int_equal(load_all(load, LOAD_GET, NULL, NULL), KEYS);
        load_destroy(load);
        world_destroy(world);
    }
}

TEST_GROUP(plan)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(members_change_by_a_plan)};
    return GROUP_RUN(tests);
}
