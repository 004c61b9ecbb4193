/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The cluster of bench-control. Every node's control runs in this process, by a clock that the
 * program turns; packets take less than a tick and none is lost. Workers are played: what joins has
 * caught up at once. Only the voters build rings, since a thousand large ones would not fit one
 * machine.
 */
#ifndef BENCH_CONTROL_CONTROL_H
#define BENCH_CONTROL_CONTROL_H

#include "engine/control/control.h"
#include "engine/control/internal.h"

#define MS          UINT64_C(1000000)
#define FRAME_BYTES 42u /* Ethernet, IPv4 and UDP in front of what is counted as payload */
#define CONFIGURED  5u  /* members that every node's configuration names */
#define REPORTS     1024u
#define NAMED       0x7052cu
#define CONFIG_HASH 7u
#define FIRST_IP    0x0a000001u
#define MAILBOX     2048u /* packets, of a voter; others have a sixteenth */
#define RUNS_A_TICK 256u

struct traffic {
    uint64_t packets, bytes;
};

struct cluster;

struct node {
    const struct cluster *cluster;
    struct control *control;
    struct shared shared;
    struct shared_worker *side;
    struct membership_store store;
    struct ring_member member[CONFIGURED + 1];
    uint64_t incarnation;
    uint64_t token; /* the newest that its disk was given, and has: disks are as fast as memory */
    uint64_t epoch; /* that its worker knows */
    uint64_t wake_ns;
    bool alive;
    struct traffic sent, received;
    uint64_t cpu_ns, longest_ns; /* of a voter's steps */
};

struct cluster {
    uint32_t nodes, partitions;
    bool has_outage;
    uint64_t heartbeat_ns, now_ns;
    struct node *node;
    uint8_t *image; /* Raft's snapshot */
    struct raft_image about;
    uint64_t full;           /* packets that found a mailbox full */
    uint64_t changing_epoch; /* in that epoch, so many chains have a joiner or a leaver: */
    uint32_t changing_count;
    uint32_t *changing; /* [partitions] */
};

_Noreturn void die(const char *what);
/* Zeroed, and never freed. */
void *memory_of(size_t bytes);
/* Processor time of this thread. */
uint64_t cpu_ns(void);

/* Of the node with that index, in the first state. */
uint64_t incarnation_of(uint32_t index);
/* Makes the snapshot that all nodes begin with, of a cluster that is whole. */
void image_make(struct cluster *cluster);
void node_start(struct cluster *cluster, uint32_t index, uint64_t incarnation);
/* A tenth of a heartbeat passes. */
void tick(struct cluster *cluster);

#endif
