/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Control: one thread, off the hot path. It publishes the ring and answers questions (INFO). Who is
 * a member, and what the ring is, is membership.h's.
 *
 * Context: control's thread, unless a function says otherwise.
 */
#ifndef CONTROL_CONTROL_H
#define CONTROL_CONTROL_H

#include <torc/driver.h>
#include <torc/node.h>

#include "engine/base/arena.h"
#include "engine/base/monotonic.h"
#include "engine/control/admin/audit.h"
#include "engine/control/membership.h"
#include "engine/control/report/health.h"
#include "engine/control/report/ring_deltas.h"
#include "engine/seal/seal.h"
#include "engine/shared/shared.h"

#define CONTROL_RINGS           2u /* the current one, and the one before or after it */
#define CONTROL_TROUBLE_BYTES   1024u
#define CONTROL_STATS_FRESH_NS  100000000u /* stats younger than this are not made anew */
#define CONTROL_STATS_COMMON    16384u
#define CONTROL_STATS_CLASS     200u /* of each class of partitions */
#define CONTROL_STATS_STEP      8u   /* buckets of a histogram that its text puts together */
/* Maximum bytes of the text of one histogram. */
#define CONTROL_STATS_DURATION  (HISTOGRAM_BUCKETS / CONTROL_STATS_STEP * 36u)
#define CONTROL_ONE(name, text) +1u
#define CONTROL_DURATIONS       (0u DURATIONS(CONTROL_ONE))
#define CONTROL_PACKETS_A_STEP  32u

/* What the host found on its disk, and what became of Raft's log. X(name) */
#define CONTROL_DISK(X)                                                                            \
    X(scrubbed_segments)                                                                           \
    X(damaged_segments)                                                                            \
    X(unreadable_blocks)                                                                           \
    X(raft_damaged)                                                                                \
    X(raft_failures)

struct control_disk {
    bool is_present;    /* the node has a disk */
    const char *driver; /* of the disk: its name; not copied */
#define CONTROL_DISK_FIELD(name) uint64_t name;
    CONTROL_DISK(CONTROL_DISK_FIELD)
#undef CONTROL_DISK_FIELD
};

/* What the host's seals do (engine/seal/seal.h), all workers together. */
struct control_protect {
    bool is_present;  /* the node has seals */
    const char *mode; /* not copied */
    uint64_t key;     /* number of the newest */
    uint64_t refused; /* as seal.refused, if that happened in the last seconds; else 0 */
    struct seal_counters counters;
    struct account_refusals refusals; /* of seals, workers and control together */
};

/* A service of this node beside the key-value store. */
struct control_service {
    const char *name; /* NULL: none, or the mark is the oldest revision of an earlier row */
    uint64_t mark;    /* as a PRESENT tells it */
    bool shares;      /* it can serve some buckets beside other services */
};

/* What control is told at the start; the fields of struct node_config that it needs. */
struct control_config {
    const struct ring *plan;
    struct ring_spec spec; /* its members are copied */
    uint32_t
        places; /* partitions of all classes that there is memory for; 0: only for the plan's */
    uint32_t self;
    uint64_t incarnation;
    uint64_t config_hash;
    uint32_t fixed_hash;
    uint32_t packet_bytes;
    uint64_t present_interval_ns;
    const struct membership_config *membership; /* copied */
    const char *first_service;                  /* name of the one that has the keys of class 0 */
    bool logs;                                  /* this node has logs of vnodes on its disk */
    bool first_is_alone;                        /* no other can have buckets beside it */
    bool first_keeps_all;                       /* it cannot evict keys */
    struct control_service service[WIRE_SERVICES];
};

/* A node has memory for so many partitions beside those that its configuration names. */
#define CONTROL_MORE_PLACES 4096u

/* Partitions of all classes that there is memory for. */
static inline uint32_t control_places(const struct control_config *config)
{
    return config->places > config->spec.partitions ? config->places : config->spec.partitions;
}

/* A ring as clients fetch it (ring_image.c). */
#define CONTROL_IMAGES 4u
struct control_image {
    uint8_t *bytes; /* [image_capacity] */
    uint32_t count;
    uint64_t generation; /* revision of the ring; 0: none */
    uint64_t kept_ns;    /* a client may be fetching its fragments until then */
};

struct control_counters {
    uint64_t info_received, info_answered, rings_published, rings_retired, mailbox_full;
    uint64_t drop_malformed;
    uint64_t refused[PEER_FAULTS]; /* by enum peer_fault */
};

struct control {
    struct control_config config;
    struct membership *membership;
    struct shared *shared;
    uint16_t self;
    uint64_t cluster;
    struct ring_member *member; /* as in the configuration */
    void *ring_memory[CONTROL_RINGS];
    struct ring *current; /* published */
    struct ring *old;     /* unpublished, not yet adopted away by every worker */
    uint64_t revision;
    struct control_image image[CONTROL_IMAGES];
    uint8_t image_newest; /* of these */
    uint32_t image_capacity;
    struct ring_deltas deltas;
    char *stats; /* text, as of stats_ns */
    uint32_t stats_bytes;
    uint32_t stats_capacity;
    uint64_t stats_ns;
    uint64_t stats_generation;
    struct wire_top *top; /* rows of the last round of sampling */
    uint32_t top_rows;
    char renewal[24]; /* text: the number of the last request for snapshots */
    struct torc_net_stats net;
    enum torc_link_state link;
    bool awaits_port;                                /* see node_await_port */
    uint64_t card_errors, card_dropped, card_pauses; /* see node_card_stats */
    uint32_t bond_ports, bond_ports_working;         /* see node_bond_stats */
    uint64_t bond_failovers;                         /* likewise */
    uint64_t rx_kernel, tx_kernel;                   /* see node_kernel_stats */
    const char *bypass_fault;                        /* see node_bypass_fault */
    uint64_t store_refused;                          /* writes refused as FULL so far, */
    uint64_t store_refused_ns;                       /* and when the last of them was seen */
    struct usage_totals totals, cluster_totals; /* this node's, and as leader the sum of all, */
    uint64_t totals_ns;                         /* until this time */
    struct control_disk disk;
    uint64_t host_conditions; /* see node_host_conditions */
    struct audit audit;
    struct control_protect protect;
    uint64_t clients_refused_until_ns; /* that condition lasts until then */
    struct account_refusals refusals;
    struct control_counters counters;
    struct monotonic clock;
    uint64_t now_ns;
    uint64_t wall_ns;    /* this node's time of day minus the host's clock; 0: not known */
    int64_t slewed_ns;   /* what NTP has added to the host's clock */
    struct health facts; /* what stands in the way */
    uint64_t state;      /* enum torc_node_state; read by any thread */
    bool serves_if_used; /* likewise: a first call makes the state SERVING (readiness.c) */
    uint64_t trouble[CONTROL_TROUBLE_BYTES / 8]; /* text; read by any thread, word by word */
    uint64_t unready[CONTROL_TROUBLE_BYTES / 8]; /* likewise: why the node is not ready, or "" */
    uint64_t stop_attempt; /* shared with the thread that stops the node (leader/try_leave.c) */
    bool has_last_replica; /* see node_has_last_replica */
    bool owes_handover;    /* see node_owes_handover */
};

/* Cut from the arena; NULL when it only counts. */
struct control *control_create(
    struct arena *arena, const struct control_config *config, struct shared *shared);

/* One loop. Returns when it wants the next at the latest. */
uint64_t control_step(struct control *control, uint64_t now_ns);

/* Any thread. The state is one of STARTING, SERVING, DEGRADED and REFUSED. */
enum torc_node_state control_state(const struct control *control);
void control_trouble(const struct control *control, char *text, size_t bytes);
/* Any thread. See node_is_ready and node_try_leave. */
bool control_is_ready(const struct control *control, char *why, size_t bytes);
int control_try_leave(struct control *control, const char **why);

/* True if this incarnation may write a stop mark (rule 10b). Call it after the last step. */
bool control_may_mark_stop(const struct control *control);

/* Call after a step. Returns a fault that was not reported yet, or NULL. */
const char *control_news(struct control *control);
/* Call after a step. Returns the next change of a member, the leader or a condition, or NULL. */
const char *control_event(struct control *control);

/*
 * What `torc stats` and `torc status` read of this node: one `name value` a line, made anew if it
 * is older than CONTROL_STATS_FRESH_NS. Valid until the next step. Call in control's thread.
 */
const char *control_stats_text(struct control *control, uint32_t *bytes);
const char *control_status_text(struct control *control, uint32_t *bytes);

#endif
