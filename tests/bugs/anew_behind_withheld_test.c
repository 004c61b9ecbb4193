/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the last net sends anew waited for ever behind lost frames. A successor whose clock had
 * leapt gave up the parts of an entry that it had acknowledged, and from then on withheld all that
 * came behind that entry: it came again and again, and left no room for the one that was missing
 * (seed 7000007300 of the simulator).
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/replication/chain_fixture.h"

static void what_is_sent_anew_goes_before_what_is_withheld_for_it(void **state)
{
    (void)state;
    struct chain_fixture fixture;
    fixture_chains(&fixture, 1, 0, 2, 64);
    struct link *link = &fixture.set.link[LINK_DOWN];
    (void)fixture_create(&fixture, 0, 1000);
    assert_int_equal(fixture_flush(&fixture), 1);
    fixture_ack_all(&fixture, LINK_DOWN); /* and then given up */
    chain_scan(&fixture.set, 0);
    link->credit_now = 2;
    for (unsigned i = 0; i < 8; i++)
        (void)fixture_create(&fixture, 0, 1000);
    assert_int_equal(fixture_flush(&fixture), 2);
    assert_int_equal(fixture.seen[0].sequence, 2);
    fixture.set.now_ns += CHAIN_STUCK_NS;
    chain_scan(&fixture.set, 0);
    fixture_lose_all(&fixture, LINK_DOWN); /* withheld: never acknowledged */
    assert_int_equal(fixture_flush(&fixture), 2);
    assert_int_equal(fixture.seen[0].sequence, 1);
    assert_int_equal(fixture.seen[1].sequence, 2); /* and each once */
    free(fixture.memory);
}

TEST_GROUP(anew_behind_withheld)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_sent_anew_goes_before_what_is_withheld_for_it),
    };
    return GROUP_RUN(tests);
}
