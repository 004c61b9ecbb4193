/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Publication and retirement of rings, and the sentence about what stands in the way.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_control_fixture.h"

static void a_node_alone_serves_soon(void **state)
{
    (void)state;
    struct control_fixture *fixture = fixture_control(1, 1);
    fixture_serve(fixture);
    assert_true(fixture->now_ns < 1000 * MS + 100 * MS);
    assert_non_null(ring_read(&fixture->shared.ring));
    fixture_control_end(fixture);
}

static void the_next_ring_waits_until_every_worker_adopted_the_last(void **state)
{
    (void)state;
    struct control_fixture *fixture = fixture_control(4, 2);
    fixture_serve(fixture);
    fixture_lose(fixture, 2);
    (void)fixture_step(fixture);
    const struct ring *second = ring_read(&fixture->shared.ring);
    assert_true(second->revision == 2);
    assert_int_equal(fixture->control->counters.rings_retired, 0);

    fixture_lose(fixture, 3);
    fixture->side[0].adopted = 2;                          /* worker 1 may still read the first */
    assert_true(fixture_step(fixture) == fixture->now_ns); /* looks again at once */
    assert_ptr_equal(ring_read(&fixture->shared.ring), second);
    assert_int_equal(fixture->control->counters.rings_retired, 0);

    fixture->side[1].adopted = 2;
    (void)fixture_step(fixture);
    assert_int_equal(fixture->control->counters.rings_retired, 1);
    (void)fixture_step(fixture);
    const struct ring *third = ring_read(&fixture->shared.ring);
    assert_true(third->revision == 3);
    assert_int_equal(third->member[1].state, RING_MEMBER_DOWN);
    assert_int_equal(third->member[2].state, RING_MEMBER_DOWN);
    assert_true(fixture->control->counters.rings_published == 3);
    fixture_control_end(fixture);
}

/* No time passes here, so nothing but the workers' reports can have freed the memory. */
static void a_ring_is_built_at_once_where_nobody_reads(void **state)
{
    (void)state;
    struct control_fixture *fixture = fixture_control(8, 1);
    fixture_serve(fixture);
    for (uint32_t id = 2; id <= 8; id++) {
        const struct ring *read = ring_read(&fixture->shared.ring);
        fixture_lose(fixture, id);
        (void)fixture_step(fixture);
        assert_int_equal(ring_read(&fixture->shared.ring)->member[id - 1].state, RING_MEMBER_DOWN);
        assert_int_equal(read->member[id - 1].state, RING_MEMBER_OK);
        fixture_adopt(fixture);
        (void)fixture_step(fixture);
    }
    fixture_control_end(fixture);
}

static void what_stands_in_the_way_is_cut_to_the_room_there_is(void **state)
{
    (void)state;
    struct control_fixture *fixture = fixture_control(3, 1);
    char small[10];
    (void)fixture_step(fixture);
    control_trouble(fixture->control, small, sizeof small);
    assert_string_equal(small, "waiting f");
    fixture_control_end(fixture);
}

static void a_port_in_trouble_is_told(void **state)
{
    (void)state;
    struct control_fixture *fixture = fixture_control(1, 1);
    fixture_serve(fixture);
    fixture->control->link = TORC_LINK_DOWN;
    (void)fixture_step(fixture);
    assert_non_null(strstr(fixture_trouble(fixture), "the network link is down"));
    assert_int_equal(control_state(fixture->control), TORC_NODE_DEGRADED);
    fixture->control->link = TORC_LINK_MTU_SMALL;
    (void)fixture_step(fixture);
    assert_non_null(strstr(fixture_trouble(fixture), "the network interface's MTU is too small"));
    fixture->control->link = TORC_LINK_UP;
    (void)fixture_step(fixture);
    assert_string_equal(fixture_trouble(fixture), "");
    fixture_control_end(fixture);

    fixture = fixture_control(3, 1);
    fixture->control->link = TORC_LINK_DOWN;
    (void)fixture_step(fixture);
    assert_non_null(strstr(fixture_trouble(fixture), "waiting for the first voters"));
    assert_non_null(strstr(fixture_trouble(fixture), "; the network link is down"));
    fixture_control_end(fixture);
}

static void a_clock_that_steps_back_stops_nothing(void **state)
{
    (void)state;
    struct control_fixture *fixture = fixture_control(3, 1);
    (void)fixture_step(fixture);
    (void)fixture_drop_sent(fixture);
    fixture->now_ns -= 900 * MS;
    (void)fixture_step(fixture);
    fixture->now_ns += PRESENT_INTERVAL;
    uint64_t wake = fixture_step(fixture);
    assert_true(fixture_drop_sent(fixture) > 0);
    assert_true(wake > fixture->now_ns && wake <= fixture->now_ns + PRESENT_INTERVAL);
    fixture_control_end(fixture);
}

TEST_GROUP(membership_control)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_alone_serves_soon),
        cmocka_unit_test(the_next_ring_waits_until_every_worker_adopted_the_last),
        cmocka_unit_test(a_ring_is_built_at_once_where_nobody_reads),
        cmocka_unit_test(what_stands_in_the_way_is_cut_to_the_room_there_is),
        cmocka_unit_test(a_port_in_trouble_is_told),
        cmocka_unit_test(a_clock_that_steps_back_stops_nothing),
    };
    return GROUP_RUN(tests);
}
