/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The write that asks for a session stayed with its partition, even after a split had moved its key
 * to the child. If the parent had no room for the session, the write failed, although the child
 * would have taken it. Seed 9800760005 showed it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/caller.h"
#include "tests/harness/divide.h"
#include "tests/harness/group.h"
#include "tests/harness/hand.h"

static void a_write_without_a_session_follows_its_key(void **state)
{
    (void)state;
    struct world *world = divide_world((struct world_config){.class.sessions = 2});
    struct caller *caller = caller_create(world, 1, 0);
    struct hand hand = hand_new(world, 2);
    for (uint64_t nonce = 1; hand_open(&hand, 0, nonce); nonce++)
        assert_true(nonce < 10000);
    char key[16];
    divide_key(true, 0, key);
    caller->timeout_ns = 500 * TALE_MS; /* the head ends no session so soon */
    caller_begin(
        caller, (struct client_call){
                    .operation = WIRE_OP_PUT, .key = key, .key_bytes = caller_text(key).bytes});
    world_run(world, 20 * TALE_MS);
    assert_false(caller->has_ended);
    divide_to(world, 2);
    assert_int_equal(caller_await(caller), TORC_STATUS_OK);
    assert_int_equal(divide_keys(world, 1), 1);
    caller_destroy(caller);
    world_destroy(world);
}

TEST_GROUP(write_awaits_parents_session)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_without_a_session_follows_its_key),
    };
    return GROUP_RUN(tests);
}
