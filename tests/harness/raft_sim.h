/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A group of rafts in virtual time: a network that loses, repeats and reorders, disks that take
 * their time and keep in a crash only what they completed, and a state machine that is the list of
 * the commands. After every step it is checked that
 *
 *   - a term has one leader (election safety);
 *   - a new leader has all that was committed (leader completeness);
 *   - what is applied at an index is the same everywhere (state machine safety);
 *   - logs that have an entry in common are alike up to it (log matching);
 *   - no round is confirmed that was sent after a leader of a later term was elected (rule 6).
 *
 * A broken one ends the process, or, where raft_sim_broken is set, is written there.
 */
#ifndef TESTS_HARNESS_RAFT_SIM_H
#define TESTS_HARNESS_RAFT_SIM_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/prng.h"
#include "engine/raft/raft.h"

#define RAFT_SIM_NODES   12u /* ids 1 .. 11 */
#define RAFT_SIM_ENTRIES 8192u
#define RAFT_SIM_MS      UINT64_C(1000000)

struct raft_sim_packet {
    struct raft_sim_packet *next;
    uint64_t at_ns;
    uint32_t from, to, bytes;
    uint8_t data[RAFT_MESSAGE_BYTES_MAX];
};

struct raft_sim_stored_entry {
    uint64_t term;
    uint32_t bytes;
    uint8_t kind;
    uint8_t data[RAFT_ENTRY_BYTES_MAX];
};

/* A batch under way to a disk. */
struct raft_sim_batch {
    struct raft_sim_batch *next;
    uint64_t at_ns;
    struct raft_persist persist;
    struct raft_image image;
    uint8_t *snapshot;
    struct raft_sim_stored_entry entries[];
};

struct raft_sim_disk {
    uint64_t term;
    uint32_t vote;
    struct raft_image image;
    uint8_t *snapshot;
    uint64_t first, last; /* entries held: first .. last; none when last < first */
    struct raft_sim_stored_entry **entries; /* [capacity] by index */
    uint64_t capacity;
    struct raft_sim_batch *pending, **pending_end;
    uint64_t busy_until_ns;
    bool stuck; /* completes nothing */
};

struct raft_sim_node {
    struct raft *raft; /* NULL: down */
    struct raft_config config;
    uint8_t *memory;
    struct raft_sim_disk disk;
    uint64_t wake_ns;
    uint64_t paused_until_ns;
    uint64_t applied;      /* index */
    uint64_t applied_hash; /* of all up to there */
    uint64_t checked_term; /* of the newest leadership checked */
    uint64_t confirmed;    /* round that was checked */
    bool forgetful;        /* a learner without a disk: all is durable at once, nothing is kept */
};

struct raft_sim {
    struct prng prng;
    uint64_t now_ns;
    struct raft_sim_node nodes[RAFT_SIM_NODES];
    bool cut[RAFT_SIM_NODES][RAFT_SIM_NODES]; /* [from][to] */
    uint32_t loss_percent, repeat_percent, late_percent;
    uint64_t latency_ns, disk_ns, disk_spread_ns;
    uint32_t snapshot_bytes; /* of the state, padding included */
    bool snapshots;          /* state machines make them when they are wanted */
    struct raft_sim_packet *packets;

    /* what is known by watching */
    uint32_t leader_of[4096]; /* by term */
    uint64_t elected_ns[4096];
    uint64_t newest_term;
    uint64_t committed; /* highest index applied anywhere */
    uint64_t term_at[RAFT_SIM_ENTRIES];
    uint64_t hash_at[RAFT_SIM_ENTRIES]; /* of all up to an index */
    uint64_t steps, delivered, proposed;

    /* the test may look at, or drop, what goes out; false: dropped */
    bool (*filter)(struct raft_sim *sim, uint32_t from, const struct raft_message *message);
    void *filter_argument;
};

/* Voters 1 .. voters of a new group; nothing runs yet. */
struct raft_sim *raft_sim_new(uint64_t seed, uint32_t voters);
void raft_sim_free(struct raft_sim *sim);
/* The config that node `id` will start with, to change before raft_sim_start. */
struct raft_config *raft_sim_config(struct raft_sim *sim, uint32_t id);
void raft_sim_start(struct raft_sim *sim, uint32_t id); /* with what its disk kept */
void raft_sim_start_all(struct raft_sim *sim, uint32_t count);
/* Some of what was under way to the disk may still complete. */
void raft_sim_crash(struct raft_sim *sim, uint32_t id);

void raft_sim_run(struct raft_sim *sim, uint64_t ns);
/* Until all who run agree on one leader who may lead; its id; 0: not within `ns`. */
uint32_t raft_sim_leader(struct raft_sim *sim, uint64_t ns);
/* Any node that believes it leads, the one of the highest term; 0: none. */
uint32_t raft_sim_any_leader(const struct raft_sim *sim);
/* Until node `id` has applied up to `index`; false: not within `ns`. */
bool raft_sim_applied(struct raft_sim *sim, uint32_t id, uint64_t index, uint64_t ns);

int raft_sim_event(struct raft_sim *sim, uint32_t id, struct raft_event event);
int raft_sim_propose(struct raft_sim *sim, uint32_t id, const void *data, uint32_t bytes);
int raft_sim_change(struct raft_sim *sim, uint32_t id, uint32_t member, enum raft_member_role role);
/* Hands a message to a node as if it came from `message->peer`. */
void raft_sim_inject(struct raft_sim *sim, uint32_t to, const struct raft_message *message);

void raft_sim_cut(struct raft_sim *sim, uint32_t one, uint32_t other, bool cut); /* both ways */
void raft_sim_isolate(struct raft_sim *sim, uint32_t id, bool cut);
void raft_sim_heal(struct raft_sim *sim);
/* Logs of all who run are alike as far as both hold them. */
void raft_sim_check_logs(struct raft_sim *sim);

void raft_sim_dump(const struct raft_sim *sim);

extern const char *raft_sim_name; /* said when something is broken */

#endif
