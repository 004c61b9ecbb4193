/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What stands in the way, said to people, and the node's state that follows from it.
 */
#include "engine/membership/internal.h"
#include "engine/membership/usage.h"

#define SILENT_NS    2000000000u /* without an answer: longer than an election takes */
#define SILENT_NAMED 4u

static const char *trouble_text(enum peer_fault trouble)
{
    switch (trouble) {
    case PEER_OTHER_CLUSTER:
        return " belongs to another cluster: compare cluster.name in its configuration";
    case PEER_OTHER_CONFIG:
        return " has another cluster configuration: the cluster section must be the same on every "
               "node, and its service must have the same revision";
    case PEER_OTHER_NAME:
        return " runs under another name than the cluster knows: compare cluster.members of its "
               "configuration with torc member list";
    case PEER_OTHER_ADDRESS:
        return " sends from another address than the cluster knows: write the new address into "
               "cluster.members of every node, or remove the member and add it again";
    case PEER_SMALL_MTU:
        return " has a network port with an MTU below 1500: raise the MTU";
    case PEER_NO_MEMBER:
        return " is not a member: torc member add adds it";
    case PEER_OTHER_VERSION:
        return " speaks another version of the protocol: install the same release on every node, "
               "and the same release of libtorc";
    case PEER_ISOLATED:
        return " is isolated, since it answers heartbeats but data packets do not reach it or the "
               "others: check its firewall (one UDP port a worker), MTU and cabling";
    case PEER_NO_DISK:
        return " has stopped serving, since its disk failed or its data_dir does not fit: its log "
               "names the cause and what to do";
    case PEER_SLOW_DISK:
        return " is isolated, since its disk hangs or is much slower than the disks of the others: "
               "check the disk; the member gets its partitions back once the disk is as fast as "
               "the others";
    case PEER_STUCK_DISK:
        return " has a disk that hangs or is much slower than the others, and writes wait for it, "
               "since too few other members hold its partitions: check the disk, or add members";
    case PEER_RESTARTS:
        return " is isolated for a while, since it went down repeatedly soon after it had received "
               "its partitions: read in its log why it ended; torc status shows for how long";
    default:
        return "";
    }
}

enum disk_health diagnosis_disk(const struct membership *m)
{
    uint64_t worst = DISK_FINE;
    for (uint32_t w = 0; w < m->control->shared->workers; w++) {
        const uint64_t state =
            __atomic_load_n(&m->control->shared->worker[w].disk, __ATOMIC_RELAXED);
        worst = state > worst ? state : worst;
    }
    return (enum disk_health)worst;
}

/* Adds "member 3 (n3)", or "node 9" where its name is not known. */
static void who(struct text *text, const char *what, uint32_t id, const char *name)
{
    text_add(text, what);
    text_add_number(text, id);
    if (name[0] == 0)
        return;
    text_add(text, " (");
    text_add(text, name);
    text_add(text, ")");
}

static void name_member(
    struct membership *m, uint32_t id, const char *name, enum peer_fault trouble)
{
    char buffer[TROUBLE_FACT_BYTES];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    who(&text, "member ", id, name);
    text_add(&text, trouble_text(trouble));
    const bool lasts = trouble < PEER_ISOLATED || trouble == PEER_NO_DISK;
    trouble_name(&m->control->facts, buffer, lasts ? TROUBLE_QUIET_NS : 0);
}

/* ---- ourselves ---- */

static void name_removed(struct membership *m)
{
    char buffer[TROUBLE_FACT_BYTES];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    if (m->consensus.stored) {
        text_add(&text, "removed from the cluster at epoch ");
        text_add_number(&text, m->outside.removed_epoch);
        text_add(&text, ": this node serves no data; stop it, or add it again (torc member add)");
    } else {
        text_add(&text, "this node is not a member: torc member add adds it to the cluster");
    }
    trouble_name(&m->control->facts, buffer, 0);
}

static const char *own_trouble(struct membership *m)
{
    if (m->consensus.fault == FAULT_RELEASE)
        return "the cluster uses commands of a later release than this node's, so it has stopped "
               "serving: install the release that the other members have, and start it again";
    if (m->consensus.misfit[0] != 0)
        return m->consensus.misfit;
    if (m->consensus.phase == PHASE_FAILED)
        return "this node's storage failed, or its data_dir does not fit, so it has stopped "
               "serving: the lines above name the cause; if it is the disk, replace it and start "
               "the node with an empty data_dir";
    if (diagnosis_disk(m) == DISK_FULL)
        return "this node's disk is full: writes to its partitions are refused until there is free "
               "space";
    if (m->consensus.restored != NULL)
        return "waiting for this node's disk: after a crash, one of the two copies of the Raft log "
               "is being restored from the other";
    return NULL;
}

/* It was asked, and asked again, and did not answer. */
static bool is_silent(const struct membership *m, const struct peer *peer)
{
    return peer->id != 0 && peer->trouble == PEER_FINE && peer->nonce_ns != 0 &&
           membership_now(m) - peer->nonce_ns > SILENT_NS;
}

/* Adds "; no answer from member 1 (n1), member 2 (n2)", if there is one. */
static void add_silent(const struct membership *m, struct text *text)
{
    unsigned silent = 0;
    for (uint16_t i = 0; i < m->peers.count; i++) {
        const struct peer *peer = &m->peers.list[i];
        if (!is_silent(m, peer) || silent++ >= SILENT_NAMED)
            continue;
        who(text, silent == 1 ? "; no answer from member " : ", member ", peer->id, peer->name);
    }
    if (silent > SILENT_NAMED) {
        text_add(text, " and ");
        text_add_number(text, silent - SILENT_NAMED);
        text_add(text, " more");
    }
}

/*
 * Nobody decides what the ring is. Before there was one that is no trouble, unless somebody who is
 * needed stays away.
 */
static bool name_leaderless(struct membership *m)
{
    char buffer[TROUBLE_FACT_BYTES];
    struct text text;
    if (m->consensus.raft != NULL && (m->leader.leading || consensus_leader(m) != NULL))
        return false;
    text_init(&text, buffer, sizeof buffer);
    text_add(&text,
        m->consensus.raft == NULL
            ? "waiting for the first voters (the first nodes in cluster.members): start them"
            : "no leader is known: more than half of the voters must be up and reach each other");
    const size_t bytes = text.bytes;
    add_silent(m, &text);
    if (m->consensus.raft != NULL && !m->state.claimed && text.bytes == bytes)
        return false;
    trouble_name(&m->control->facts, buffer, 0);
    return true;
}

static const char *refusal_text(enum peer_fault why)
{
    switch (why) {
    case PEER_OTHER_CLUSTER:
        return " refuses this node: they belong to different clusters: compare cluster.name in "
               "both configurations";
    case PEER_OTHER_CONFIG:
        return " refuses this node: their cluster configurations differ: the cluster section must "
               "be the same on every node, and its service must have the same revision";
    case PEER_OTHER_NAME:
        return " refuses this node: the member with its id has another name: set node to an id "
               "that no other member has, or use that name";
    case PEER_OTHER_ADDRESS:
        return " refuses this node: the member with its id has another address: set node to an id "
               "that no other member has, or remove that member and add it again";
    case PEER_SMALL_MTU:
        return " refuses this node: its network port has an MTU below 1500: raise the MTU";
    default:
        return trouble_text(why);
    }
}

static void name_refusal(struct membership *m, const struct refusal *refusal)
{
    const struct peer *by = peer_find(m, refusal->by);
    char buffer[TROUBLE_FACT_BYTES];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    who(&text, "member ", by->id, by->name);
    text_add(&text, refusal_text(refusal->why));
    trouble_name(&m->control->facts, buffer, TROUBLE_QUIET_NS);
}

/* ---- others ---- */

/* But for what was said already, of ourselves. */
static bool name_peers(struct membership *m, enum peer_fault said)
{
    bool any = false;
    for (uint16_t i = 0; i < m->peers.count; i++) {
        const struct peer *peer = &m->peers.list[i];
        if (peer->id == 0 || peer->trouble == PEER_FINE || peer->trouble == said)
            continue;
        any = true;
        name_member(m, peer->id, peer->name, (enum peer_fault)peer->trouble);
    }
    return any;
}

/* A member whose packets the seal drops. Anybody can send from its address, so this is only a hint.
 */
static void name_unsigned(struct membership *m)
{
    const uint64_t refused = m->control->protect.refused;
    for (uint16_t i = 0; refused != 0 && i < m->peers.count; i++) {
        const struct peer *peer = &m->peers.list[i];
        char buffer[TROUBLE_FACT_BYTES];
        struct text text;
        if (peer->id == 0 || peer->address.ip != refused >> 32 ||
            peer->address.port != (uint16_t)(refused >> 16))
            continue;
        text_init(&text, buffer, sizeof buffer);
        who(&text, "member ", peer->id, peer->name);
        text_add(&text, (uint16_t)refused == SEAL_REFUSED_UNSIGNED
                            ? " does not sign its packets: copy the key file to it"
                            : " has another key: compare torc key show on both nodes");
        trouble_name(&m->control->facts, buffer, TROUBLE_QUIET_NS);
    }
}

static void name_without_accounts(struct membership *m)
{
    for (uint16_t i = 0; m->state.accounts.changes != 0 && i < m->peers.count; i++) {
        const struct peer *peer = &m->peers.list[i];
        char buffer[TROUBLE_FACT_BYTES];
        struct text text;
        if (!accounts_exclude(m, peer))
            continue;
        text_init(&text, buffer, sizeof buffer);
        who(&text, "member ", peer->id, peer->name);
        text_add(&text, " stays down, since its release has no accounts: update it");
        trouble_name(&m->control->facts, buffer, TROUBLE_QUIET_NS);
    }
}

static void name_isolated(struct membership *m)
{
    static const enum peer_fault why[COMMAND_WHYS] = {PEER_ISOLATED, PEER_SLOW_DISK, PEER_RESTARTS};
    for (uint16_t i = 0; i < m->state.slots && m->outside.removed_epoch == 0; i++) {
        const struct state_member *member = &m->state.member[i];
        if (member->state == STATE_UP && (member->flags & STATE_ISOLATED) != 0)
            name_member(m, member->id, member->name,
                member->why < COMMAND_WHYS ? why[member->why] : PEER_ISOLATED);
        else if (m->leader.leading && m->isolation.disk[i].needed)
            name_member(m, member->id, member->name, PEER_STUCK_DISK);
    }
}

static void name_strangers(struct membership *m)
{
    for (uint32_t i = 0; i < NON_MEMBERS_MAX; i++) {
        const struct non_member *stranger = &m->outside.non_member[i];
        char buffer[TROUBLE_FACT_BYTES];
        struct text text;
        if (stranger->heard_ns == 0)
            return; /* the table fills from its beginning */
        if (!non_member_is_present(m, stranger))
            continue;
        text_init(&text, buffer, sizeof buffer);
        who(&text, "node ", stranger->id, stranger->name);
        text_add(&text, " at ");
        text_add_address(&text, stranger->address.ip, stranger->address.port);
        text_add(&text, trouble_text((enum peer_fault)stranger->trouble));
        trouble_name(&m->control->facts, buffer, TROUBLE_QUIET_NS);
    }
}

/* ---- all ---- */

static enum control_state state_of(const struct membership *m, bool own, bool trouble)
{
    if (m->consensus.phase == PHASE_FAILED)
        return CONTROL_REFUSED;
    if (m->control->current == NULL)
        return trouble ? CONTROL_REFUSED : CONTROL_STARTING;
    return own || m->outside.removed_epoch != 0 ? CONTROL_DEGRADED : CONTROL_SERVING;
}

void diagnosis_update(struct membership *m)
{
    char buffer[CONTROL_TROUBLE_BYTES];
    struct text all;
    struct trouble *facts = &m->control->facts;
    const char *ailment = own_trouble(m);
    bool own = ailment != NULL;
    const struct refusal *refusal = refusal_current(m);
    text_init(&all, buffer, sizeof buffer);
    trouble_begin(facts, membership_now(m), &all);
    if (m->outside.removed_epoch != 0 && m->consensus.phase != PHASE_FAILED)
        name_removed(m);
    else if (own)
        trouble_name(facts, ailment, 0);
    else
        own = name_leaderless(m);
    if (refusal != NULL)
        name_refusal(m, refusal);
    bool trouble = name_peers(m, refusal != NULL ? refusal->why : PEER_FINE);
    trouble |= refusal != NULL;
    name_unsigned(m);
    name_without_accounts(m);
    name_isolated(m);
    name_strangers(m);
    digests_name(m);
    if (m->control->link != TORC_LINK_UP)
        trouble_name(facts,
            m->control->link == TORC_LINK_MTU_SMALL
                ? "the port's MTU is too small: raise it to 1500"
                : "the port's link is down: check the cable and the switch",
            0);
    control_store_judge(m->control);
    control_tell(m->control, state_of(m, own || refusal != NULL, trouble), buffer);
}
