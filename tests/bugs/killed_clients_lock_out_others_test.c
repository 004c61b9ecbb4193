/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients that were killed kept all sessions of a partition for session_idle_ms, a minute by
 * default, and for so long no new client could write to it (SESSIONS_FULL).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tests/harness/hand.h"

#define MS     1000000ull
#define KILLED 8u

static struct world *full_world(struct hand *killed, char *key)
{
    struct world *world = world_create(
        &(struct world_config){.nodes = 3, .partitions = 3, .class = {.sessions = KILLED}});
    assert_true(world_serving(world, 100 * MS));
    hand_key(world, 0, 0, key);
    for (unsigned i = 0; i < KILLED; i++) {
        killed[i] = hand_new(world, i);
        assert_true(hand_open(&killed[i], 0, 1 + i));
        assert_int_equal(hand_do(&killed[i], 0, WIRE_OP_PUT, key, "v", 0).status, TORC_STATUS_OK);
        world_run(world, 10 * MS);
    }
    return world;
}

static uint16_t ask_for_a_session(struct hand *hand, uint64_t nonce)
{
    hand_send(hand, 0, 0, WIRE_OP_SESSION_OPEN, 0, NULL, NULL, nonce);
    return hand_wait(hand, 0, MS).status;
}

static void new_clients_get_the_sessions_of_killed_ones(void **state)
{
    (void)state;
    char key[16];
    struct hand killed[KILLED], late = {0};
    struct world *world = full_world(killed, key);
    world_run(world, 2000 * MS);
    for (unsigned i = 0; i < KILLED; i++) {
        late = hand_new(world, KILLED + i);
        assert_int_equal(ask_for_a_session(&late, 100 + i), TORC_STATUS_OK);
    }
    assert_int_equal(WORLD_COUNTER(world, 1, sessions_ended), KILLED);
    assert_int_equal(ask_for_a_session(&killed[0], 200), TORC_STATUS_SESSIONS_FULL);
    world_destroy(world);
}

static void the_idlest_session_goes_and_none_that_is_in_use(void **state)
{
    (void)state;
    char key[16];
    struct hand client[KILLED];
    struct world *world = full_world(client, key);
    struct hand late = hand_new(world, KILLED);
    assert_int_equal(ask_for_a_session(&late, 100), TORC_STATUS_SESSIONS_FULL);
    world_run(world, 1000 * MS);
    for (unsigned i = 0; i < KILLED; i++)
        if (i != 3 && i != 5)
            assert_int_equal(
                hand_do(&client[i], 0, WIRE_OP_PUT, key, "v", 0).status, TORC_STATUS_OK);
    assert_int_equal(ask_for_a_session(&late, 100), TORC_STATUS_SESSIONS_FULL);
    world_run(world, 1000 * MS);
    assert_int_equal(ask_for_a_session(&late, 100), TORC_STATUS_OK);
    for (unsigned i = 0; i < KILLED; i++)
        assert_int_equal(hand_do(&client[i], 0, WIRE_OP_PUT, key, "v", 0).status,
            i == 3 ? TORC_STATUS_UNKNOWN_SESSION : TORC_STATUS_OK);
    world_destroy(world);
}

TEST_GROUP(killed_clients_lock_out_others)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_clients_get_the_sessions_of_killed_ones),
        cmocka_unit_test(the_idlest_session_goes_and_none_that_is_in_use),
    };
    return GROUP_RUN(tests);
}
