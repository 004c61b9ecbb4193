/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Live control in a world of its own: stories.
 */
#include "engine/control/peers/peers.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

static void a_cluster_forms_and_every_member_holds_a_lease(void **unused)
{
    (void)unused;
    for (uint32_t members = 1; members <= 6; members++) {
        uint16_t replicas = (uint16_t)(members < 3 ? members : 3);
        struct sim *sim = story_served(members, members, replicas);
        sim_run(sim, 50 * MS);
        for (uint32_t i = 0; i < members; i++) {
            assert_true(sim_leased(sim, i));
            assert_int_equal(control_state(sim->node[i].control), TORC_NODE_SERVING);
        }
        sim_end(sim);
    }
}

static void a_member_that_dies_is_out_of_the_ring_soon(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 5, 3);
    uint32_t victim = (sim_leader(sim) + 1) % 5;
    sim_kill(sim, victim);
    uint64_t took = SIM_UNTIL(sim, !sim_holds(sim, victim), FAILOVER);
    assert_true(took <= FAILOVER);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
    sim_end(sim);
}

static void a_leader_that_dies_is_out_of_the_ring_soon(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    uint32_t victim = sim_leader(sim);
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, !sim_holds(sim, victim), FAILOVER);
    sim_end(sim);
}

static void a_member_that_returns_joins_and_the_balance_is_restored(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 5, 3);
    uint32_t victim = (sim_leader(sim) + 2) % 5;
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, !sim_holds(sim, victim), FAILOVER);
    sim_start(sim, victim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && sim_holds(sim, victim), 2000 * MS);
    assert_true(sim_leased(sim, victim));
    sim_end(sim);
}

/* Of three, two die: the third cannot decide anything; one comes back with its disk. */
static void without_a_majority_nothing_changes(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    uint32_t stays = sim_leader(sim);
    uint64_t epoch = sim_newest(sim)->epoch;
    sim_kill(sim, (stays + 1) % 3);
    sim_kill(sim, (stays + 2) % 3);
    sim_run(sim, 200 * MS);
    assert_true(sim_newest(sim)->epoch == epoch);
    assert_false(sim_leased(sim, stays));
    sim_start(sim, (stays + 1) % 3);
    (void)SIM_UNTIL(sim, !sim_holds(sim, (stays + 2) % 3), 1000 * MS);
    (void)SIM_UNTIL(sim, sim_leased(sim, stays) && sim_holds(sim, (stays + 1) % 3), 1000 * MS);
    sim_end(sim);
}

static void a_leader_cut_off_grants_nothing(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    uint32_t alone = sim_leader(sim);
    for (uint32_t i = 0; i < 3; i++)
        sim->cut[alone][i] = sim->cut[i][alone] = i != alone;
    (void)SIM_UNTIL(sim, !sim_leased(sim, alone), SIM_LEASE + 5 * MS);
    (void)SIM_UNTIL(sim, !sim_holds(sim, alone), FAILOVER + 50 * MS);
    sim_run(sim, 100 * MS);
    assert_false(sim_leased(sim, alone));
    memset(sim->cut, 0, sizeof sim->cut);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
    sim_end(sim);
}

static void a_leader_that_was_stopped_comes_back_harmless(void **unused)
{
    (void)unused;
    for (uint64_t pause = 1; pause <= 1000; pause *= 10) {
        struct sim *sim = story_served(3, 3, 3);
        uint32_t leader = sim_leader(sim);
        sim->node[leader].paused_to_ns = sim->now_ns + pause * MS;
        sim_run(sim, pause * MS + 50 * MS);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
        sim_end(sim);
    }
}

static void a_voter_whose_disk_was_wiped_comes_back_as_another(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    uint32_t victim = (sim_leader(sim) + 1) % 3;
    uint32_t old_id = state_raft_id(sim->node[victim].disk.id);
    sim_kill(sim, victim);
    sim_wipe(sim, victim);
    (void)SIM_UNTIL(sim, !sim_holds(sim, victim), FAILOVER);
    sim_start(sim, victim);
    uint32_t new_id = state_raft_id(sim->node[victim].disk.id);
    uint32_t leader = sim_leader(sim);
    (void)SIM_UNTIL(sim,
        raft_member_role(sim->node[leader].control->membership->consensus.raft, new_id) ==
            RAFT_VOTER,
        1000 * MS);
    assert_int_equal(
        raft_member_role(sim->node[leader].control->membership->consensus.raft, old_id),
        RAFT_NO_MEMBER);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
    sim_end(sim);
}

static enum raft_member_role role_of(const struct sim *sim, uint32_t index)
{
    uint32_t leader = sim_leader(sim);
    return leader == SIM_NODES
               ? RAFT_NO_MEMBER
               : raft_member_role(sim->node[leader].control->membership->consensus.raft,
                     state_raft_id(sim->node[index].disk.id));
}

static uint32_t voters_of(const struct sim *sim)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < sim->nodes; i++)
        voters += role_of(sim, i) == RAFT_VOTER;
    return voters;
}

/* One of three voters of five members stays away, and then another: that would have been the end.
 */
static void a_voter_that_stays_away_is_replaced(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(11, 5, 5, 3);
    sim->voters = 3;
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && voters_of(sim) == 3, 2000 * MS);
    uint32_t first = (sim_leader(sim) + 1) % 3, second = (sim_leader(sim) + 2) % 3;
    sim_kill(sim, first);
    sim_run(sim, 150 * MS);
    assert_int_equal(role_of(sim, first), RAFT_VOTER); /* it may be back soon */
    (void)SIM_UNTIL(sim, role_of(sim, first) == RAFT_LEARNER && voters_of(sim) == 3, 200 * MS);
    sim_kill(sim, second);
    (void)SIM_UNTIL(sim, !sim_holds(sim, second), 2 * FAILOVER);

    sim_start(sim, first); /* it returns, holds replicas, and has no vote any more */
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && sim_holds(sim, first), 2000 * MS);
    (void)SIM_UNTIL(sim, voters_of(sim) == 3, 500 * MS);
    sim_start(sim, second);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && sim_holds(sim, second), 2000 * MS);
    assert_int_equal(voters_of(sim), 3);
    sim_end(sim);
}

/* Nobody could vote instead; or it comes back just when its vote was taken. */
static void a_voter_keeps_its_vote_where_nobody_else_can_have_it(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    uint32_t away = (sim_leader(sim) + 1) % 3;
    sim_kill(sim, away);
    sim_run(sim, 1000 * MS);
    assert_int_equal(role_of(sim, away), RAFT_VOTER);
    sim_start(sim, away);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
    sim_end(sim);

    sim = sim_begin(12, 4, 4, 3);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && voters_of(sim) == 3, 2000 * MS);
    away = (sim_leader(sim) + 1) % 3;
    sim_kill(sim, away);
    (void)SIM_UNTIL(sim, role_of(sim, away) == RAFT_LEARNER, 400 * MS);
    sim_start(sim, away);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && voters_of(sim) == 3, 1000 * MS);
    sim_end(sim);
}

/* The others vote, too, or the cluster would end with the member that it began with. */
static void a_cluster_of_one_grows_and_can_lose_its_first_member(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(13, 1, 3, 3);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_leader(sim) == 0, 2000 * MS);
    for (uint32_t i = 1; i < 3; i++) {
        sim_start(sim, i);
        assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, i + 1, 0), TORC_STATUS_OK);
    }
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && voters_of(sim) == 3, 2000 * MS);
    sim_kill(sim, 0);
    (void)SIM_UNTIL(sim, sim_leader(sim) < SIM_NODES && sim_leader(sim) != 0, 1000 * MS);
    (void)SIM_UNTIL(sim, !sim_holds(sim, 0), 1000 * MS);
    sim_end(sim);
}

/* As to move it to another host. */
static void the_only_member_can_be_replaced(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(15, 1, 2, 1);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_leader(sim) == 0, 2000 * MS);
    sim_start(sim, 1);
    assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, 2, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 1000 * MS);
    sim_kill(sim, 0);
    sim_run(sim, 50 * MS);
    sim_start(sim, 0);
    (void)SIM_UNTIL(sim, sim_leader(sim) == 0 && sim_balanced(sim, 1), 2000 * MS);
    assert_int_equal(voters_of(sim), 1); /* a restart is no reason */
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_leader(sim) == 1, 2000 * MS);
    sim_kill(sim, 0);
    (void)SIM_UNTIL(sim, sim_member(sim, 0) == NULL, 2000 * MS);
    sim_run(sim, 500 * MS);
    assert_int_equal(sim_leader(sim), 1);
    sim_end(sim);
}

static bool is_up(const struct sim *sim, uint32_t index)
{
    const struct state_member *member = sim_member(sim, index);
    return member != NULL && member->state == STATE_UP;
}

/* Of two that are added one is gone at once: with two voters, the other's end would be that of all.
 */
static void a_cluster_of_one_never_depends_on_two(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(14, 1, 3, 3);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_leader(sim) == 0, 2000 * MS);
    for (uint32_t i = 1; i < 3; i++) {
        sim_start(sim, i);
        assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, i + 1, 0), TORC_STATUS_OK);
        (void)SIM_UNTIL(sim, is_up(sim, i), 1000 * MS);
    }
    sim_kill(sim, 2);
    sim_run(sim, 500 * MS);
    assert_int_equal(voters_of(sim), 1);
    sim_kill(sim, 1);
    sim_run(sim, 500 * MS);
    assert_int_equal(sim_leader(sim), 0);
    sim_start(sim, 1);
    sim_start(sim, 2);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && voters_of(sim) == 3, 2000 * MS);
    sim_end(sim);
}

static void a_sixth_member_is_added_drained_and_removed(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 6, 3);
    sim_start(sim, 5);
    sim_run(sim, 50 * MS);
    assert_null(sim_member(sim, 5)); /* nobody asked for it */
    assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, 6, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && sim_holds(sim, 5), 2000 * MS);
    assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, 6, 0), TORC_STATUS_OK); /* again */
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, 6, 1), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, !sim_holds(sim, 5), 2000 * MS);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, 6, 0), TORC_STATUS_OK);
    assert_null(sim_member(sim, 5));
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, 6, 0), TORC_STATUS_OK);
    sim_run(sim, 50 * MS);
    sim_end(sim);
}

static struct wire_admin add_of(uint32_t id)
{
    struct wire_admin add = {
        .verb = WIRE_VERB_ADD, .id = id, .ip = sim_address(id - 1).ip, .port = 7000, .workers = 1};
    (void)snprintf(add.name, sizeof add.name, "node%u", id);
    return add;
}

static void refused(struct sim *sim, struct wire_admin word, const char *why)
{
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_INVALID);
    assert_non_null(strstr(sim->answer.text, why));
}

/* Names stand in the lines of the status, so one with a newline in it could say anything there. */
static void a_packet_adds_nobody_that_a_configuration_could_not(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    const struct wire_admin good = add_of(6);
    static const char *const names[] = {"n6\nmember.9 name=n9", "n 6", "n=6", "\x01"};
    static const uint32_t addresses[] = {0, 0x00000001, 0xe0000001, 0xffffffff};
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct wire_admin word = good;
        memset(word.name, 0, sizeof word.name);
        memcpy(word.name, names[i], strlen(names[i]));
        refused(sim, word, "1 to 31 letters, digits");
    }
    for (unsigned i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        struct wire_admin word = good;
        word.ip = addresses[i];
        refused(sim, word, "is that of a host");
    }
    struct wire_admin high = good;
    high.port = 65535;
    high.workers = 2;
    refused(sim, high, "past 65535");
    assert_null(sim_member(sim, 5));
    high.workers = 1;
    assert_int_equal(sim_tell(sim, high), TORC_STATUS_OK);
    sim_end(sim);
}

static void one_that_is_added_again_otherwise_is_told_what_stays(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    struct wire_admin word = add_of(2);
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_OK);
    assert_non_null(strstr(sim->answer.text, "member 2 (node2) is a member already"));
    word.workers = 3; /* its own configuration's word */
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_OK);
    assert_non_null(strstr(sim->answer.text, "; its workers are 1, not 3: its own"));
    word.rack = 7;
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_MISMATCH);
    assert_non_null(strstr(sim->answer.text, "; its rack is 0, not 7; its workers are 1, not 3"));
    word = add_of(2);
    word.capacity = 5;
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_MISMATCH);
    assert_non_null(strstr(sim->answer.text, ", not 5: remove it, and add it again"));
    sim_end(sim);
}

static void one_that_is_added_again_while_it_is_removed_stays(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 5, 3);
    const uint32_t member = (sim_leader(sim) + 1) % 5;
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, member + 1, 0), TORC_STATUS_OK);
    const struct state_member *leaving = sim_member(sim, member);
    assert_true(leaving != NULL && (leaving->flags & STATE_LEAVING) != 0);
    assert_int_equal(sim_tell(sim, add_of(member + 1)), TORC_STATUS_OK);
    assert_non_null(strstr(sim->answer.text, "stays a member after all"));
    sim_run(sim, 1000 * MS);
    assert_non_null(sim_member(sim, member));
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3) && sim_holds(sim, member), 2000 * MS);
    sim_end(sim);
}

/* Or the node that runs under the old one would be refused. */
static void without_a_name_a_member_keeps_the_one_it_had(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 6, 3);
    const uint32_t member = (sim_leader(sim) + 1) % 5;
    struct wire_admin word = add_of(member + 1);
    memset(word.name, 0, sizeof word.name);
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_OK); /* it is one already */
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, member + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, member) == NULL, 2000 * MS);
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_OK);
    const struct state_member *added = sim_member(sim, member);
    assert_true(added != NULL && strcmp(added->name, add_of(member + 1).name) == 0);
    word = add_of(6);
    memset(word.name, 0, sizeof word.name);
    assert_int_equal(sim_tell(sim, word), TORC_STATUS_OK);
    added = sim_member(sim, 5);
    assert_true(added != NULL && strcmp(added->name, "n6") == 0);
    sim_end(sim);
}

static void the_leader_can_be_removed(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 5, 3);
    uint32_t leader = sim_leader(sim);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, leader + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, leader) == NULL, 3000 * MS);
    sim_kill(sim, leader);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
    sim_end(sim);
}

static void whoever_does_not_lead_names_who_does(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    uint32_t leader = sim_leader(sim);
    struct wire_admin admin = {.request = 99, .verb = WIRE_VERB_DRAIN, .id = 1, .first = 1};
    sim_admin(sim, (leader + 1) % 3, &admin);
    (void)SIM_UNTIL(sim, sim->answered, 10 * MS);
    assert_int_equal(sim->answer.status, TORC_STATUS_WRONG_NODE);
    assert_int_equal(sim->answer.leader, leader + 1);
    assert_int_equal(sim->answer.leader_ip, sim_address(leader).ip);
    sim_end(sim);
}

static void what_alone_holds_a_chain_is_not_removed(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 1);
    uint32_t victim = (sim_leader(sim) + 1) % 3;
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, sim_is_down(sim, victim), FAILOVER);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, victim + 1, 0), TORC_STATUS_MISMATCH);
    assert_true(sim->answer.lost_count >= 5);
    assert_non_null(strstr(sim->answer.text, "alone holds partitions"));
    assert_int_equal(sim_ask(sim, WIRE_VERB_RESET, 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 1000 * MS);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, victim + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, victim) == NULL, 500 * MS);
    sim_end(sim);
}

static void a_cache_goes_on_without_what_was_lost(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(7, 5, 5, 1);
    sim->on_loss = COMMAND_LOSS_EMPTY;
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 2000 * MS);
    uint32_t victim = (sim_leader(sim) + 1) % 5;
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, !sim_holds(sim, victim), FAILOVER);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 500 * MS);
    sim_start(sim, victim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1) && sim_holds(sim, victim), 2000 * MS);
    sim_end(sim);
}

static void all_restart_and_wait_for_the_operator(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    for (uint32_t i = 0; i < 3; i++)
        sim_kill(sim, i);
    sim_run(sim, 20 * MS);
    for (uint32_t i = 0; i < 3; i++)
        sim_start(sim, i);
    (void)SIM_UNTIL(
        sim, sim_newest(sim)->claimed && sim_newest(sim)->chain[3].length == 0, 1000 * MS);
    sim_run(sim, 100 * MS);
    assert_int_equal(sim_newest(sim)->chain[3].length, 0);
    assert_int_equal(sim_ask(sim, WIRE_VERB_RESET, 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 1000 * MS);
    sim_end(sim);
}

static void without_disks_a_minority_may_restart(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(8, 3, 3, 3);
    sim->memory_only = true;
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
    for (unsigned i = 0; i < 5; i++) {
        uint32_t victim = i % 3;
        sim_kill(sim, victim);
        sim_run(sim, 100 * MS);
        sim_start(sim, victim);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
        sim_run(sim, 100 * MS);
    }
    sim_end(sim);
}

/* What a former life of a member says, however late, is not what the member says (rule 3). */
static void a_former_life_is_not_listened_to(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(9, 3, 3, 3);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
    struct membership *live = sim->node[0].control->membership;
    struct peer *peer = peer_find(live, 2);
    uint8_t buffer[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    struct wire_packet header = {.type = WIRE_CONTROL,
        .sender = 2,
        .sender_incarnation = sim->node[1].incarnation - 1,
        .receiver_incarnation = sim->node[0].incarnation};
    wire_start(&builder, buffer, sizeof buffer, &header);
    struct wire_heartbeat *beat =
        (struct wire_heartbeat *)wire_add(&builder, WIRE_FRAME_HEARTBEAT, sizeof *beat);
    assert_non_null(beat);
    uint32_t bytes = wire_seal(&builder, sim->node[0].control->cluster);
    uint64_t dropped = live->counters.drop_fence;
    for (unsigned life = 0; life < 2; life++) {
        struct wire_view view;
        assert_int_equal(
            wire_open(buffer, bytes, sim->node[0].control->cluster, &view), WIRE_TAKEN);
        peer->heard_ns = 1;
        packet_receive(live, &view);
        assert_int_equal(live->counters.drop_fence, dropped + 1);
        assert_int_equal(peer->heard_ns, life == 0 ? 1 : peer->heard_ns);
        header.sender_incarnation++;
        wire_start(&builder, buffer, sizeof buffer, &header);
        assert_non_null(wire_add(&builder, WIRE_FRAME_HEARTBEAT, sizeof *beat));
        bytes = wire_seal(&builder, sim->node[0].control->cluster);
    }
    assert_true(peer->heard_ns != 1); /* it itself is */
    sim_end(sim);
}

TEST_GROUP(membership)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_forms_and_every_member_holds_a_lease),
        cmocka_unit_test(a_member_that_dies_is_out_of_the_ring_soon),
        cmocka_unit_test(a_leader_that_dies_is_out_of_the_ring_soon),
        cmocka_unit_test(a_member_that_returns_joins_and_the_balance_is_restored),
        cmocka_unit_test(without_a_majority_nothing_changes),
        cmocka_unit_test(a_leader_cut_off_grants_nothing),
        cmocka_unit_test(a_leader_that_was_stopped_comes_back_harmless),
        cmocka_unit_test(a_voter_whose_disk_was_wiped_comes_back_as_another),
        cmocka_unit_test(a_voter_that_stays_away_is_replaced),
        cmocka_unit_test(a_cluster_of_one_grows_and_can_lose_its_first_member),
        cmocka_unit_test(a_cluster_of_one_never_depends_on_two),
        cmocka_unit_test(the_only_member_can_be_replaced),
        cmocka_unit_test(a_voter_keeps_its_vote_where_nobody_else_can_have_it),
        cmocka_unit_test(a_sixth_member_is_added_drained_and_removed),
        cmocka_unit_test(a_packet_adds_nobody_that_a_configuration_could_not),
        cmocka_unit_test(one_that_is_added_again_otherwise_is_told_what_stays),
        cmocka_unit_test(one_that_is_added_again_while_it_is_removed_stays),
        cmocka_unit_test(without_a_name_a_member_keeps_the_one_it_had),
        cmocka_unit_test(the_leader_can_be_removed),
        cmocka_unit_test(whoever_does_not_lead_names_who_does),
        cmocka_unit_test(what_alone_holds_a_chain_is_not_removed),
        cmocka_unit_test(a_cache_goes_on_without_what_was_lost),
        cmocka_unit_test(all_restart_and_wait_for_the_operator),
        cmocka_unit_test(without_disks_a_minority_may_restart),
        cmocka_unit_test(a_former_life_is_not_listened_to),
    };
    return GROUP_RUN(tests);
}
