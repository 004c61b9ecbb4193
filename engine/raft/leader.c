/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader: heartbeat rounds, the commit index, stepping down, transfer of leadership.
 */
#include "engine/raft/internal.h"

static uint64_t heard_of(const struct raft_member *member)
{
    return member->heard_ns;
}

static uint64_t round_of(const struct raft_member *member)
{
    return member->round;
}

static uint64_t match_of(const struct raft_member *member)
{
    return member->match;
}

static uint64_t newest_change(const struct raft *r)
{
    for (uint64_t index = r->log.last; index > r->commit; index--) {
        if (raft_log_slot(&r->log, index)->kind == RAFT_CHANGE)
            return index;
    }
    return 0;
}

/*
 * "the leader commits a no-op entry into the log at the start of its term". If the log is full, it
 * waits until the state machine has made a snapshot (propose.c reserves space for this entry).
 */
static void begin_term(struct raft *r)
{
    const struct raft_entry entry = {.term = r->term, .kind = RAFT_NOOP};
    if (r->term_index == 0 && raft_append_entry(r, &entry)) {
        r->term_index = r->log.last;
        r->attend_all = true;
    }
}

void raft_become_leader(struct raft *r)
{
    r->counters.won++;
    r->role = RAFT_LEADER;
    r->leader = r->config.id;
    r->term_index = 0;
    r->change_index = newest_change(r);
    r->round_first = r->round + 1;
    /* Logs usually agree, so members get entries until they refuse one. A member whose disk hangs
     * cannot answer in a new term, and would get no more than a probe. */
    for (uint32_t i = 0; i < r->member_count; i++) {
        raft_member_reset(r, &r->members[i]);
        r->members[i].state = RAFT_REPLICATE;
    }
    begin_term(r);
    raft_round_start(r);
}

/* Confirms rounds that a majority has answered. A round counts from its sending: an answer only
 * shows that its sender knew no newer term at some time after that. */
static void confirm_rounds(struct raft *r)
{
    const uint64_t confirmed = raft_majority(r, round_of, r->round);
    if (confirmed <= r->confirmed || confirmed < r->round_first ||
        r->round - confirmed >= RAFT_ROUNDS_KEPT)
        return;
    r->confirmed = confirmed;
    r->confirmed_sent_ns = r->round_sent_ns[confirmed % RAFT_ROUNDS_KEPT];
}

/* Begins a heartbeat round. Later messages have its number, and the voters get one at once. */
void raft_round_start(struct raft *r)
{
    r->round++;
    r->round_sent_ns[r->round % RAFT_ROUNDS_KEPT] = r->now_ns;
    for (uint32_t i = 0; i < r->voter_count; i++)
        r->voters[i]->due = true;
    r->heartbeat_at_ns = r->now_ns + r->config.heartbeat_ns / r->hurry;
    r->attend_all = true;
    confirm_rounds(r);
}

struct raft_member *raft_heard(struct raft *r, uint32_t id, uint64_t round)
{
    struct raft_member *member = raft_member_find(r, id);
    if (r->role != RAFT_LEADER || round > r->round || round < r->round_first) {
        r->counters.drop_stale++;
        return NULL;
    }
    /* An answer may be delayed. The round that it answers tells when its sender ran. */
    const bool known = r->round - round < RAFT_ROUNDS_KEPT;
    const uint64_t lived_ns = known ? r->round_sent_ns[round % RAFT_ROUNDS_KEPT] : 0;
    if (lived_ns > member->heard_ns)
        member->heard_ns = lived_ns;
    if (round > member->round)
        member->round = round;
    confirm_rounds(r);
    r->attend = id;
    return member;
}

static void heartbeat(struct raft *r)
{
    /* Each learner gets one of so many heartbeats, and not all learners the same. */
    const uint64_t every = r->config.learner_heartbeat_ns / r->config.heartbeat_ns;
    r->heartbeats++;
    for (uint32_t i = 0; i < r->member_count; i++) {
        if (r->members[i].role == RAFT_LEARNER && (every <= 1 || (i + r->heartbeats) % every == 0))
            r->members[i].due = true;
    }
    raft_round_start(r);
    raft_transfer_go_on(r);
}

void raft_leader_tick(struct raft *r)
{
    /* Thesis, 6.2: "a leader steps down if an election timeout elapses without a successful round
     * of heartbeats to a majority of its cluster". */
    const uint64_t heard_ns = raft_majority(r, heard_of, r->now_ns);
    if (r->now_ns - heard_ns > r->config.election_max_ns) {
        r->counters.no_quorum++;
        raft_become_follower(r, r->term);
        return;
    }
    if (r->transfer_to != 0 && r->now_ns >= r->transfer_until_ns)
        r->transfer_to = 0;
    if (r->now_ns >= r->heartbeat_at_ns)
        heartbeat(r);
}

/* "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and
 * log[N].term == currentTerm: set commitIndex = N" */
static void advance_commit(struct raft *r)
{
    const uint64_t index = raft_majority(r, match_of, r->durable);
    if (index <= r->commit || index > r->log.last)
        return;
    /* "Raft never commits log entries from previous terms by counting replicas." */
    if (raft_log_term(&r->log, index) != r->term)
        return;
    raft_commit_to(r, index);
    r->attend_all = true;
}

/* Returns the other voter that has most of the log. */
static uint32_t best_voter(struct raft *r)
{
    uint32_t best = 0;
    uint64_t best_match = 0;
    for (uint32_t i = 0; i < r->voter_count; i++) {
        const uint32_t id = r->voters[i]->id;
        const uint64_t match = r->voters[i]->match;
        if (id != r->config.id && (best == 0 || match > best_match)) {
            best = id;
            best_match = match;
        }
    }
    return best;
}

/* "the leader steps down (returns to follower state) once it has committed the Cnew log entry" that
 * removes its vote. It names a successor, so that no election timeout has to pass. */
static void leave_when_removed(struct raft *r)
{
    if (raft_is_voter(r, r->config.id) || r->change_index > r->commit || !raft_may_lead(r))
        return;
    const uint32_t successor = best_voter(r);
    if (successor != 0)
        raft_message_new(r, successor, RAFT_TIMEOUT_NOW);
    raft_become_follower(r, r->term);
}

/* Call at the end of each event. */
void raft_leader_flush(struct raft *r)
{
    begin_term(r);
    advance_commit(r);
    raft_send_all(r);
    leave_when_removed(r);
}

uint32_t raft_transfer_target(const struct raft *raft)
{
    return raft->transfer_to;
}

int raft_transfer(struct raft *r, uint32_t target)
{
    if (r->role != RAFT_LEADER)
        return -TORC_EREFUSED;
    if (target == r->config.id) {
        r->transfer_to = 0;
        return 0;
    }
    if (target == 0)
        target = best_voter(r);
    if (!raft_is_voter(r, target))
        return -TORC_ENOTFOUND;
    r->transfer_to = target;
    r->transfer_until_ns = r->now_ns + r->config.election_max_ns;
    raft_transfer_go_on(r);
    return 0;
}

/* Thesis, 3.10: "The prior leader stops accepting new client requests. The prior leader fully
 * updates the target server's log to match its own [...] sends a TimeoutNow request" - again with
 * each heartbeat, since it may be lost. */
void raft_transfer_go_on(struct raft *r)
{
    const struct raft_member *member = raft_member_find(r, r->transfer_to);
    if (member != NULL && member->match == r->log.last)
        raft_message_new(r, member->id, RAFT_TIMEOUT_NOW);
}
