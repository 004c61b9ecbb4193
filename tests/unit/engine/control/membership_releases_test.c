/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster is upgraded node by node. As long as there is a member of the older release, the log
 * has no command that this one refuses, or its cluster state would be another one for good.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

/* As the older release does; but for REASON, which it refuses and which changes no chain. */
static bool older_takes(const void *command)
{
    switch (command_type(command)) {
    case COMMAND_UP:
        return ((const struct command_up *)command)->lease == 0;
    case COMMAND_CLAIM:
        return ((const struct command_head *)command)->count == 0;
    default:
        return command_type(command) <= COMMAND_REASON;
    }
}

/* Looks at what a leader of the newer release has proposed. */
static void check_log(const struct sim *sim)
{
    const uint32_t leader = sim_leader(sim);
    if (leader == SIM_NODES || sim->node[leader].older)
        return;
    const struct raft *raft = sim->node[leader].control->membership->consensus.raft;
    for (uint64_t i = raft_first(raft); i <= raft_last(raft); i++) {
        const struct raft_entry entry = raft_entry(raft, i);
        if (entry.kind == RAFT_COMMAND && entry.term == raft_term(raft) && !older_takes(entry.data))
            fail_msg(
                "member %u proposed a command of type %u", leader + 1, command_type(entry.data));
    }
}

static void settle(struct sim *sim)
{
    for (uint32_t i = 0; i < 3; i++)
        (void)SIM_UNTIL(sim, sim_leased(sim, i), 2000 * MS);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
}

/* Restarts the node with the newer release, and a configuration that an older one has not. */
static void upgrade(struct sim *sim, uint32_t index)
{
    struct sim_node *node = &sim->node[index];
    sim_kill(sim, index);
    node->older = false;
    node->ring.spec.class.min_members = 2;
    node->lease_ns = 40 * MS;
    (void)SIM_UNTIL(sim, !sim_holds(sim, index), 1000 * MS);
    sim_start(sim, index);
    settle(sim);
}

static void a_member_of_an_older_release_can_apply_all_that_is_proposed(void **unused)
{
    (void)unused;
    for (uint32_t first = 0; first < 3; first++) {
        const uint32_t second = (first + 1) % 3, last = (first + 2) % 3;
        struct sim *sim = sim_begin(40 + first, 3, 3, 3);
        for (uint32_t i = 0; i < 3; i++)
            sim->node[i].older = true;
        sim_boot(sim);
        settle(sim);
        upgrade(sim, first);
        if (sim_leader(sim) != first)
            assert_int_equal(sim_ask(sim, WIRE_VERB_TRANSFER, first + 1, 0), TORC_STATUS_OK);
        (void)SIM_UNTIL(sim, sim_leader(sim) == first, 1000 * MS);
        settle(sim);
        check_log(sim);
        upgrade(sim, second); /* that is taken up by the newer leader */
        check_log(sim);
        assert_int_equal(sim_newest(sim)->shape.min_members, 1);
        upgrade(sim, last);
        sim_run(sim, 100 * MS);
        assert_int_equal(sim_newest(sim)->shape.min_members, 2);
        for (uint16_t i = 0; i < 3; i++)
            assert_int_equal(sim_newest(sim)->member[i].lease, 40);
        sim_end(sim);
    }
}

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
    other.class.durability = !same.class.durability;
    assert_non_null(strstr(restart_with(sim, other), "cluster.durability is "));
    other = same;
    other.class.kv_blocks *= 2; /* nodes may differ in that */
    assert_string_equal(restart_with(sim, other), "");
    sim_end(sim);
}

TEST_GROUP(membership_releases)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_of_an_older_release_can_apply_all_that_is_proposed),
        cmocka_unit_test(a_command_of_a_later_release_stops_a_member),
        cmocka_unit_test(a_member_with_another_configuration_than_its_clusters_is_refused),
    };
    return GROUP_RUN(tests);
}
