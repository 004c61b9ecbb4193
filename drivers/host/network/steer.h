/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Packets between workers, where the port cannot bring each to its own: fewer queues than workers,
 * or queues that do not know whose a packet is.
 *
 *   port --> queue q --> worker q --in[q][w]--> worker w
 *   port <-- queue h <-- worker h <---out[w]--- worker w     (w has no queue; h = w mod queues)
 *
 * Every mailbox has one thread that puts and one that takes. A port that steers, with a queue for
 * each worker, needs none of this and none is made.
 *
 * With 64 queues, looking into all its mailboxes would cost a worker more than a put does. So each
 * worker has a doorbell, a word with a bit for each queue. The sender sets its bit after it has put
 * packets. The receiver clears the word before it looks, so no packet stays unnoticed.
 */
#ifndef HOST_NETWORK_STEER_H
#define HOST_NETWORK_STEER_H

#include "engine/base/mailbox.h"
#include <torc/driver.h>

struct steer_worker;

struct steer {
    unsigned workers;
    unsigned queues;
    struct mailbox *in;          /* [queues * workers] */
    struct mailbox *out;         /* [workers]; used from number `queues` on */
    struct steer_worker *worker; /* [workers]: what each one keeps for itself */
    const int *wake_fd; /* [workers]: eventfds, set by the caller; NULL: workers never sleep */
};

/*
 * Cuts the mailboxes, of `slots` (a power of 2) packets of `packet_bytes` each, from the arena;
 * with base NULL only counts. 1 <= queues <= workers <= TORC_WORKERS_MAX.
 */
void steer_init(struct steer *steer, struct arena *arena, unsigned workers, unsigned queues,
    uint32_t slots, uint32_t packet_bytes);

/*
 * Worker with a queue, after its receive: passes on what belongs to others and closes the gaps.
 * Returns how many of rx[0..count) are its own. A packet whose mailbox is full is counted and lost.
 */
uint32_t steer_pass(struct steer *steer, unsigned worker, struct torc_rx *rx, uint32_t count);

/*
 * Adds up to `max` packets that other workers received for this one; they stay valid until
 * steer_release. Returns how many. Takes from the mailboxes in turn.
 */
uint32_t steer_take(struct steer *steer, unsigned worker, struct torc_rx *rx, uint32_t max);
void steer_release(struct steer *steer, unsigned worker);

/* Worker without a queue: hands tx[0..count) to the worker that sends for it. */
void steer_give(struct steer *steer, unsigned worker, const struct torc_tx *tx, uint32_t count);

/*
 * Worker with a queue: fills tx[0..max), which have buffers, with what workers without one want
 * sent. Returns how many.
 */
uint32_t steer_collect(struct steer *steer, unsigned worker, struct torc_tx *tx, uint32_t max);

/* True if the worker has nothing to take or to collect. */
bool steer_is_empty(struct steer *steer, unsigned worker);

/*
 * Call before a worker sleeps. From then until steer_awake, a packet for it is signalled on its
 * wake_fd. False if one is there already: the worker must not sleep.
 */
bool steer_may_sleep(struct steer *steer, unsigned worker);
void steer_awake(struct steer *steer, unsigned worker);

/* Adds what was passed on, and lost on the way, to a driver's counters. Any thread. */
void steer_stats(const struct steer *steer, struct torc_net_stats *stats);

#endif
