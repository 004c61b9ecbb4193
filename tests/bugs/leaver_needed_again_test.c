/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The head of a chain had given it up in order to leave, when min_members rose to the chain's
 * length. The head could no longer leave, and did not take the chain back either. So it made no
 * entries of its own any more, such as those that expire keys.
 */
#include "engine/cluster/state.h"
#include "tests/harness/divide.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"
#include "tests/harness/world_inside.h"

#define MS TALE_MS

static void ask(struct world *world, struct wire_admin word)
{
    assert_int_equal(operator_ask(world, &word).status, TORC_STATUS_OK);
}

static bool has_leaver(struct world *world, void *unused)
{
    (void)unused;
    return world_newest(world)->chain[0].leaver != 0;
}

static void a_leaver_serves_again_if_min_members_rises(void **unused)
{
    (void)unused;
    struct world_config config = world_shipped();
    config.protect = 0; /* a hand does not sign */
    config.partitions = 1;
    struct world *world = world_create(&config);
    assert_true(world_serving(world, 10000 * MS));
    world_run(world, 1000 * MS);
    const unsigned head = divide_member(world, 0, 0);
    struct hand hand = hand_new(world, 0);
    assert_true(hand_open(&hand, 0, 1));
    if (world_leader(world) == head) {
        ask(world, (struct wire_admin){.verb = WIRE_VERB_TRANSFER, .id = head % 3 + 1});
        world_run(world, 1000 * MS);
    }

    world_stall(world, head, 8 * MS); /* so that it reports late that it has given up */
    ask(world, (struct wire_admin){.verb = WIRE_VERB_DRAIN, .id = head, .first = 1});
    assert_true(world_run_until(world, has_leaver, NULL, 1000 * MS));
    ask(world, (struct wire_admin){.verb = WIRE_VERB_MIN_MEMBERS, .first = 3});
    world_run(world, 1000 * MS);
    assert_false(has_leaver(world, NULL));
    assert_int_equal(world_newest(world)->chain[0].length, 3);

    char key[16];
    hand_key(world, 0, 1, key);
    hand.flags = WIRE_EXPIRES;
    hand.expiry = WIRE_EXPIRY_IN | 100;
    assert_int_equal(hand_do(&hand, 0, WIRE_OP_PUT, key, "x", 0).status, TORC_STATUS_OK);
    hand.flags = 0;
    world_run(world, 1000 * MS);
    assert_int_equal(
        hand_persist(&hand, 0, WIRE_OP_GET, key, NULL, 0).status, TORC_STATUS_NOT_FOUND);
    world_destroy(world);
}

TEST_GROUP(leaver_needed_again)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leaver_serves_again_if_min_members_rises),
    };
    return GROUP_RUN(tests);
}
