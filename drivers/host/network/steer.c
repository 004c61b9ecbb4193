/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/network/steer.h"

#include <string.h>
#include <sys/eventfd.h>

#include "engine/base/assert.h"
#include "engine/base/counters.h"
#include "engine/wire/wire.h"

struct steer_worker {
    uint64_t passed;    /* to others; read by any thread */
    uint64_t too_short; /* for a buffer: packets to send that the port could not take */
    unsigned turn;      /* mailbox to take from first, or to collect from first */
    unsigned collect;
    uint64_t unread;     /* a bit for each queue that has rung, until its mailbox is found empty */
    uint64_t unreleased; /* a bit for each queue whose `taken` is not 0 */
    uint32_t taken[TORC_WORKERS_MAX]; /* since the last release, by queue */
    /* Other workers write these. */
    uint64_t doorbell __attribute__((aligned(64)));
    uint32_t asleep; /* 1 until a worker with a packet wakes it */
} __attribute__((aligned(64)));

void steer_init(struct steer *steer, struct arena *arena, unsigned workers, unsigned queues,
    uint32_t slots, uint32_t packet_bytes)
{
    TORC_ASSERT(queues >= 1 && queues <= workers && workers <= TORC_WORKERS_MAX);
    steer->workers = workers;
    steer->queues = queues;
    steer->in = ARENA_ARRAY(arena, struct mailbox, queues * workers);
    steer->out = ARENA_ARRAY(arena, struct mailbox, workers);
    steer->worker = ARENA_ARRAY(arena, struct steer_worker, workers);
    for (unsigned i = 0; i < queues * workers; i++)
        if (i / workers != i % workers)
            mailbox_init_sized(
                steer->in == NULL ? NULL : &steer->in[i], arena, slots, packet_bytes);
    for (unsigned i = queues; i < workers; i++)
        mailbox_init_sized(steer->out == NULL ? NULL : &steer->out[i], arena, slots, packet_bytes);
    for (unsigned i = 0; i < workers && steer->worker != NULL; i++)
        steer->worker[i].collect = i + queues;
}

static struct mailbox *in_box(const struct steer *steer, unsigned queue, unsigned worker)
{
    return &steer->in[queue * steer->workers + worker];
}

static_assert(TORC_WORKERS_MAX <= 64, "a word has a bit for each worker");

/*
 * Wakes the sleepers among `workers`, a bit for each. Both sides exchange `asleep`, so one of them
 * sees the other: either the flag, or the packet.
 */
static void wake(struct steer *steer, uint64_t workers)
{
    if (steer->wake_fd == NULL)
        return;
    for (; workers != 0; workers &= workers - 1) {
        const int i = __builtin_ctzll(workers);
        if (__atomic_exchange_n(&steer->worker[i].asleep, 0, __ATOMIC_ACQ_REL) != 0)
            (void)eventfd_write(steer->wake_fd[i], 1); /* fails only if it will wake up anyway */
    }
}

bool steer_is_empty(struct steer *steer, unsigned worker)
{
    const struct steer_worker *own = &steer->worker[worker];
    bool is_empty = own->unread == 0 && __atomic_load_n(&own->doorbell, __ATOMIC_RELAXED) == 0;
    for (unsigned i = worker + steer->queues; worker < steer->queues && i < steer->workers;
         i += steer->queues)
        is_empty = is_empty && mailbox_peek(&steer->out[i]) == NULL;
    return is_empty;
}

bool steer_may_sleep(struct steer *steer, unsigned worker)
{
    (void)__atomic_exchange_n(&steer->worker[worker].asleep, 1, __ATOMIC_ACQ_REL);
    const bool is_empty = steer_is_empty(steer, worker);
    if (!is_empty)
        steer_awake(steer, worker);
    return is_empty;
}

void steer_awake(struct steer *steer, unsigned worker)
{
    (void)__atomic_exchange_n(&steer->worker[worker].asleep, 0, __ATOMIC_ACQ_REL);
}

uint32_t steer_pass(struct steer *steer, unsigned worker, struct torc_rx *rx, uint32_t packets)
{
    uint32_t kept = 0;
    uint32_t passed = 0;
    uint64_t receivers = 0;
    for (uint32_t i = 0; i < packets; i++) {
        unsigned to = wire_peek_worker(rx[i].data, rx[i].bytes);
        /* The engine drops and counts a packet for a worker that does not exist. */
        if (to == worker || to >= steer->workers) {
            if (kept != i)
                rx[kept] = rx[i];
            kept++;
            continue;
        }
        passed += mailbox_put_received(in_box(steer, worker, to), &rx[i]);
        receivers |= 1ull << to;
    }
    if (passed > 0) {
        COUNT_ADD(steer->worker[worker].passed, passed);
        for (uint64_t rest = receivers; rest != 0; rest &= rest - 1)
            __atomic_fetch_or(
                &steer->worker[__builtin_ctzll(rest)].doorbell, 1ull << worker, __ATOMIC_RELEASE);
        wake(steer, receivers);
    }
    return kept;
}

uint32_t steer_take(struct steer *steer, unsigned worker, struct torc_rx *rx, uint32_t max)
{
    struct steer_worker *own = &steer->worker[worker];
    uint32_t used = 0;
    if (__atomic_load_n(&own->doorbell, __ATOMIC_RELAXED) != 0)
        own->unread |= __atomic_exchange_n(&own->doorbell, 0, __ATOMIC_ACQUIRE);
    while (own->unread != 0 && used < max) {
        const uint64_t from_turn = own->unread & UINT64_MAX << own->turn;
        const unsigned queue = (unsigned)__builtin_ctzll(from_turn != 0 ? from_turn : own->unread);
        struct mailbox *box = in_box(steer, queue, worker);
        const struct mailbox_packet *packet = NULL;
        while ((packet = mailbox_peek_at(box, own->taken[queue])) != NULL && used < max) {
            rx[used++] = (struct torc_rx){.data = packet->data,
                .bytes = packet->bytes,
                .from = packet->address,
                .ecn = (uint8_t)packet->ecn};
            own->taken[queue]++;
            own->unreleased |= 1ull << queue;
        }
        if (packet == NULL)
            own->unread &= ~(1ull << queue);
        own->turn = (queue + 1) % TORC_WORKERS_MAX;
    }
    return used;
}

void steer_release(struct steer *steer, unsigned worker)
{
    struct steer_worker *own = &steer->worker[worker];
    for (; own->unreleased != 0; own->unreleased &= own->unreleased - 1) {
        const unsigned queue = (unsigned)__builtin_ctzll(own->unreleased);
        mailbox_pop(in_box(steer, queue, worker), own->taken[queue]);
        own->taken[queue] = 0;
    }
}

void steer_give(struct steer *steer, unsigned worker, const struct torc_tx *tx, uint32_t packets)
{
    for (uint32_t i = 0; i < packets; i++)
        mailbox_put(&steer->out[worker], tx[i].data, tx[i].bytes, tx[i].to);
    if (packets > 0)
        wake(steer, 1ull << worker % steer->queues);
}

uint32_t steer_collect(struct steer *steer, unsigned worker, struct torc_tx *tx, uint32_t max)
{
    struct steer_worker *own = &steer->worker[worker];
    uint32_t used = 0;
    for (unsigned i = worker + steer->queues; i < steer->workers; i += steer->queues) {
        struct mailbox *box = &steer->out[own->collect];
        const struct mailbox_packet *packet = NULL;
        while (used < max && (packet = mailbox_peek(box)) != NULL) {
            if (packet->bytes <= tx[used].capacity) {
                memcpy(tx[used].data, packet->data, packet->bytes);
                tx[used].bytes = packet->bytes;
                tx[used++].to = packet->address;
            } else {
                COUNT(own->too_short);
            }
            mailbox_pop(box, 1);
        }
        own->collect += steer->queues;
        if (own->collect >= steer->workers)
            own->collect = worker + steer->queues;
    }
    return used;
}

void steer_stats(const struct steer *steer, struct torc_net_stats *stats)
{
    for (unsigned i = 0; i < steer->queues * steer->workers; i++)
        stats->rx_mailbox_full += COUNT_READ(steer->in[i].full);
    for (unsigned i = 0; i < steer->workers; i++) {
        stats->rx_steered += COUNT_READ(steer->worker[i].passed);
        stats->tx_dropped +=
            COUNT_READ(steer->out[i].full) + COUNT_READ(steer->worker[i].too_short);
    }
}
