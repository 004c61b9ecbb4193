/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A trial plays one state of a cluster, such as a join, and lets one node fail meanwhile.
 *
 * The state is first played without a fault, which shows when its ring changes. Each trial then
 * begins at the same moment, in a fork of this process, and its fault comes shortly before or after
 * one of those changes. Puts and gets have a client each, and share their keys.
 */
#ifndef BENCH_PAUSES_TRIAL_H
#define BENCH_PAUSES_TRIAL_H

#include "tests/harness/load.h"

#define MS UINT64_C(1000000)

enum fault {
    NO_FAULT,
    FAULT_CRASH,
    FAULT_CUT,     /* of the link to the next node */
    FAULT_HUNG,    /* the disk */
    FAULT_CONTROL, /* only the control thread hangs */
    /* The others are tried only at rest. */
    FAULT_FREEZE, /* for 300 ms */
    FAULT_DEAF,   /* it receives nothing from other nodes */
    FAULT_LATE,   /* its round trips take 100 ms more */
    FAULT_SLOW,   /* each sync takes 50 ms more */
    FAULTS
};

enum trait {
    AT_REST = 1 << 0,      /* the fault lasts until the member would be isolated */
    GROWS = 1 << 1,        /* a further node runs, and is no member yet */
    NEEDS_SPARE = 1 << 2,  /* there are more nodes with data than replicas */
    HITS_SUBJECT = 1 << 3, /* the subject is away, so any other victim would be a second fault */
    HITS_OTHERS = 1 << 4,  /* the victim is never the subject */
    IS_SECOND_FAULT = 1 << 5,
    HAS_HICCUP = 1 << 6,
    SPLITS = 1 << 7,
    UPGRADES = 1 << 8,    /* the nodes begin as the last release */
    HAS_RACKS = 1 << 9,   /* three nodes stand in two racks */
    HAS_BUCKET = 1 << 10, /* the keys are in a bucket with partitions of its own */
};

struct trial;

struct cluster_state {
    const char *name;
    unsigned traits;
    void (*prepare)(struct trial *trial); /* before the calls begin; may be NULL */
    void (*play)(struct trial *trial);
};

extern const struct cluster_state cluster_states[]; /* until one without a name */

struct pause {
    uint64_t put_ns, get_ns; /* the slowest */
    uint64_t failed;         /* calls */
};

struct caller {
    struct load *load;
    const struct load_record *record;
    size_t count, first_measured, first_open; /* of the records */
    bool is_paused;
};

struct trial {
    /* The caller of trial_prepare sets these. */
    const struct cluster_state *state;
    struct world_config config;
    uint64_t trip_ns;
    bool is_traced;

    struct world *world;
    struct load *admin;
    struct caller caller[2]; /* of puts, and of gets */
    unsigned subject;        /* the node that restarts, joins, drains and so on */
    struct notes *notes;     /* in memory that the forks share */

    /* In a fork. */
    bool is_measured;
    enum fault fault;
    unsigned number;
    unsigned victim; /* 0 until the fault */
    uint64_t strike_ns, end_ns, seen_epoch;
};

/* Starts the cluster and its clients, and runs them until the state begins. */
void trial_prepare(struct trial *trial);
/* Call it with NO_FAULT first. The number chooses the victim and the moment. */
struct pause trial_run(struct trial *trial, enum fault fault, unsigned number);
void trial_destroy(struct trial *trial);

/* For the states. A trial ends inside these three functions, once its fault has lasted long enough.
 */
void trial_wait(struct trial *trial, uint64_t ns);
bool trial_within(struct trial *trial, bool (*holds)(struct trial *), uint64_t ns);
void trial_await(struct trial *trial, bool (*holds)(struct trial *));

/* Adds a moment around which faults come, or makes it the only one. */
void trial_aim_also(struct trial *trial, uint64_t ns);
void trial_aim_only(struct trial *trial, uint64_t ns);

#endif
