/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a node does when it sees something that Raft rules out (rule 15e).
 *
 * Raft assumes that no disk goes back. An old copy that has led by itself breaks that. It was cut
 * off when it started, or it runs a release without rule 15d. There are then two logs with the same
 * terms, and two signs of it:
 *
 *   - Two nodes lead. The node that sees this cannot tell which is right, so it reports a critical
 *     condition, and stays with the leader that it has.
 *   - A node's own state is not that of the cluster. It stops, since its vote would count for
 *     entries that it does not have.
 */
#include "engine/control/peers/peers.h"

/* A deposed leader may say that it leads until its election timeout has passed. */
#define RIVAL_NS       2000000000u
#define RIVAL_TIMEOUTS 4u

static void note_rival(struct membership *m, const struct peer *peer)
{
    m->peers.rival = (struct rival){.id = peer->id, .seen_ns = membership_now(m)};
}

uint32_t divergence_rival(const struct membership *m)
{
    return membership_now(m) - m->peers.rival.seen_ns < REFUSED_SHOWN_NS ? m->peers.rival.id : 0;
}

/* An old copy sends Raft's messages only to the members that it knows, but it answers all. */
void divergence_note_answer(struct membership *m, struct peer *peer)
{
    const bool is_rival = m->leader.leading && peer->proven_ns > m->leader.since_ns &&
                          peer->history.leads && history_kinship(m, &peer->history) == KINSHIP_SAME;
    const uint64_t timeouts_ns = RIVAL_TIMEOUTS * m->consensus.config.election_max_ns;
    note_since(m, &peer->rival_ns, is_rival);
    if (is_rival && peer->proven_ns > peer->rival_ns + later_of(RIVAL_NS, timeouts_ns))
        note_rival(m, peer);
}

static void stop(struct membership *m)
{
    text_print(m->consensus.misfit, sizeof m->consensus.misfit,
        "this node has stopped serving and voting, since its Raft log differs from the cluster's: "
        "its data_dir was once set back to an old copy. Move the files aside and start it again; "
        "see \"An old copy\" in troubleshooting.md");
    consensus_fence(m, FAULT_OUTDATED);
}

/* True if a voter other than that peer has said that it follows the peer. */
static bool is_followed(struct membership *m, const struct peer *leader)
{
    for (uint16_t i = 0; i < m->peers.count; i++) {
        const struct peer *peer = &m->peers.list[i];
        if (peer != leader && peer->leader == leader->id &&
            raft_member_role(m->consensus.raft, state_raft_id(peer->disk)) == RAFT_VOTER)
            return true;
    }
    return false;
}

/* Peers name their leader by its id, and the last answer of a silent one stays. */
void divergence_note_restart(struct membership *m, const struct peer *peer)
{
    for (uint16_t i = 0; i < m->peers.count; i++)
        if (m->peers.list[i].leader == peer->id)
            m->peers.list[i].leader = 0;
}

void divergence_note_anomaly(struct membership *m, uint32_t raft_id, enum raft_anomaly anomaly)
{
    const struct peer *peer = peer_find_by_raft(m, raft_id);
    if (peer == NULL)
        return; /* the sender is not proven, so its message shows nothing */
    if (anomaly == RAFT_ANOMALY_OWN_LOG)
        lone_voter_stop(m, peer->id);
    else if (anomaly == RAFT_ANOMALY_CONFLICT && is_followed(m, peer))
        stop(m);
    else
        note_rival(m, peer);
}

/* The epoch of the state for which the leader has decided that command; 0 if it names none. */
static uint64_t epoch_named(const void *command)
{
    switch (command_type(command)) {
    case COMMAND_STEPS:
        return ((const struct command_steps *)command)->epoch;
    case COMMAND_LOGS:
        return ((const struct command_logs *)command)->epoch;
    case COMMAND_BATCH:
        return ((const struct command_batch *)command)->epoch;
    default:
        return 0;
    }
}

/* Both logs may have the same terms, so that Raft sees no conflict. But the leader had applied less
 * of the log when it decided the command, so it cannot have had a later epoch. */
bool divergence_stops_at(struct membership *m, const void *command)
{
    if (!m->state.formed)
        return false; /* the cluster is too large for this node's configuration */
    if (epoch_named(command) <= m->state.epoch)
        return false;
    stop(m);
    return true;
}
