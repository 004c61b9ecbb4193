/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A node kept its status text for 100 ms. So `torc status` right after a command that had been
 * answered could show the cluster as it was before the command.
 */
#include <string.h>

#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static bool shows(struct sim *sim, const char *words)
{
    uint32_t bytes;
    return strstr(control_status_text(sim->node[sim_leader(sim)].control, &bytes), words) != NULL;
}

static void a_command_shows_at_once(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(1, 3, 3, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    assert_false(shows(sim, "state=draining"));
    const uint32_t follower = (sim_leader(sim) + 1) % 3;
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, follower + 1, 1), TORC_STATUS_OK);
    assert_true(shows(sim, "state=draining"));
    sim_end(sim);
}

TEST_GROUP(status_before_command)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_command_shows_at_once)};
    return GROUP_RUN(tests);
}
