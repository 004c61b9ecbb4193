/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that could not follow its cluster, for its release or its configuration, stays out.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

/* As a log may have it that a later release wrote. */
static void check_stops_a_member(const void *command, uint16_t bytes)
{
    struct sim *sim = story_served(1, 1, 1);
    struct sim_node *node = &sim->node[0];
    struct raft_event event = {.kind = RAFT_EVENT_PROPOSE, .data = command, .bytes = bytes};
    char text[1024];
    assert_int_equal(consensus_event(node->control->membership, &event), 0);
    for (unsigned i = 0; i < 100; i++) { /* sim_run wants members that go on */
        sim->now_ns += SIM_TICK;
        (void)control_step(node->control, sim_clock(sim, node));
    }
    control_trouble(node->control, text, sizeof text);
    assert_non_null(strstr(text, "install the release that the other members have"));
    sim_end(sim);
}

static void a_command_of_a_later_release_stops_a_member(void **unused)
{
    (void)unused;
    const struct command_head later = {.type = COMMAND_QUOTA - 1, .bytes = sizeof later};
    uint8_t more[COMMAND_BYTES];
    check_stops_a_member(&later, sizeof later);
    const uint16_t bytes = command_start(more, COMMAND_TUNE, 0);
    ((struct command_tune *)more)->min_members = 1;
    ((struct command_tune *)more)->reserved[3] = 1; /* a field that it got since */
    check_stops_a_member(more, bytes);
}

/* Restarts the only member with that in its configuration. Returns why it may not start. */
static const char *restart_with(struct sim *sim, struct ring_spec spec)
{
    static char fault[256];
    struct sim_node *node = &sim->node[0];
    uint32_t kv_blocks;
    sim_kill(sim, 0);
    node->ring.spec = spec;
    sim_start(sim, 0);
    const char *text = membership_config_fault(node->control->membership, &kv_blocks);
    assert_int_equal(kv_blocks, 1000); /* that of the cluster, not of this configuration */
    (void)snprintf(fault, sizeof fault, "%s", text != NULL ? text : "");
    return fault;
}

/* Its log would give another state than that of the others. */
static void a_member_with_another_configuration_than_its_clusters_is_refused(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(1, 1, 1);
    const struct ring_spec same = sim->node[0].ring.spec;
    struct ring_spec other = same;
    assert_string_equal(restart_with(sim, same), "");
    other.class.sessions++;
    assert_non_null(strstr(restart_with(sim, other), "cluster.sessions is "));
    other = same;
    other.class.session_window *= 2;
    assert_non_null(strstr(restart_with(sim, other), "cluster.session_window is "));
    other = same;
    other.hash = TORC_HASH_XXH3 + TORC_HASH_SHA1 - same.hash;
    assert_non_null(strstr(restart_with(sim, other), "cluster was created with "));
    other = same;
    other.class.durability = RING_DURABILITY_DISK; /* it prepares for a change */
    assert_string_equal(restart_with(sim, other), "");
    other = same;
    other.class.kv_blocks *= 2; /* nodes may differ in that */
    assert_string_equal(restart_with(sim, other), "");
    sim_end(sim);
}

TEST_GROUP(membership_releases)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_of_a_later_release_stops_a_member),
        cmocka_unit_test(a_member_with_another_configuration_than_its_clusters_is_refused),
    };
    return GROUP_RUN(tests);
}
