/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The threads of a probe. Each answers the packets on its queue at all times, and runs a job when
 * the main thread gives it one.
 */
#ifndef DAEMON_PROBE_TRAFFIC_H
#define DAEMON_PROBE_TRAFFIC_H

#include <stdatomic.h>

#include "drivers/host/host.h"
#include "engine/base/histogram.h"

#define PROBE_BYTES_MIN 64u
#define PROBE_BYTES_MAX 9000u
#define PROBE_NAP_NS    UINT64_C(1000000) /* the longest sleep of a thread that has a job */

struct probe_thread {
    _Alignas(64) struct probe *probe;
    unsigned number;
    pthread_t thread;
    atomic_bool has_job;
    uint64_t pause_ns, sent; /* the results of its last job */
    /* Any thread writes these, because a card may deliver a packet to any queue. */
    _Atomic uint64_t answered_ns;           /* when its latest answered packet was sent */
    _Atomic uint64_t received, misdirected; /* packets of floods for this worker */
    struct torc_tx tx[TORC_TX_BURST];
};

struct probe_job {
    void (*run)(struct probe_thread *thread);
    const struct ring_member *peer;
    uint32_t bytes, count;
    uint64_t until_ns;
};

struct probe {
    struct probe_thread thread[TORC_WORKERS_MAX];
    struct torc_node *node;
    struct probe_job job; /* changes only while no thread has a job */
    sem_t done;           /* posted by each thread at the end of its job */
    atomic_bool stop;
    atomic_bool is_unanswered; /* the job's peer did not even answer short packets */
    _Atomic uint64_t damaged;  /* packets that arrived with other bytes than were sent */
    pthread_mutex_t lock;      /* for round_trips */
    struct histogram round_trips;
    uint8_t pattern[PROBE_BYTES_MAX]; /* the content of all packets */
};

/* The argument is a struct probe_thread. Returns once `stop` is set. */
void *probe_thread_main(void *argument);

/* The jobs; probe.h describes them. */
void probe_idle(struct probe_thread *thread);
void probe_echo(struct probe_thread *thread);
void probe_flood(struct probe_thread *thread);

#endif
