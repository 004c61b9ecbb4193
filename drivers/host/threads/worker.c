/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/threads/worker.h"

#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>

#include "drivers/disk/open.h"
#include "drivers/host/diagnostics/crash.h"
#include "drivers/os.h"
#include "engine/base/assert.h"
#include "engine/node/protect.h"

/* Packets from other workers' queues that one loop takes before those of its own queue. */
#define STEERED_BURST (TORC_RX_BURST / 2)

/* Both clocks need no system call and cost the same (since Linux 5.3). */
uint64_t host_now_ns(void)
{
    return os_clock_ns(CLOCK_BOOTTIME);
}

/* Wakes control if there is something for it. */
static void call_control(struct host_worker *worker)
{
    const uint64_t mail = node_control_mail(worker->engine, worker->number);
    if (__builtin_expect(mail == worker->mail, 1))
        return;
    worker->mail = mail;
    if (worker->control_fd >= 0)
        (void)eventfd_write(worker->control_fd, 1); /* fails only if it will wake up anyway */
}

static void step(struct host_worker *worker, uint32_t rx_count, uint32_t tx_count)
{
    struct torc_burst *burst = &worker->burst;
    burst->rx = worker->rx;
    burst->tx = worker->tx;
    burst->rx_count = rx_count;
    burst->tx_count = tx_count;
    burst->tx_used = 0;
    burst->now_ns = host_now_ns();
    __atomic_store_n(&worker->stepped_ns, burst->now_ns, __ATOMIC_RELAXED);
    /* What a sleep took beyond its end was a pause: the worker's core had something else to do. */
    burst->slept_ns =
        (burst->now_ns < worker->until_ns ? burst->now_ns : worker->until_ns) - worker->asleep_ns;
    worker->asleep_ns = worker->until_ns = 0;
    struct seal *seal = __atomic_load_n(&worker->seal, __ATOMIC_ACQUIRE);
    if (seal != NULL) {
        node_seal_accounts(worker->engine, seal);
        seal_receive(seal, burst);
    }
    const bool disk = worker->disk.disk != NULL;
    if (disk)
        (void)host_disk_fetch(&worker->disk, worker->engine);
    node_worker_step(worker->engine, worker->number, burst);
    if (seal != NULL) {
        /* The ring from before the step may be free once the step has adopted another. */
        node_seal_accounts(worker->engine, seal);
        seal_send(seal, burst);
    }
    if (disk)
        host_disk_ask(&worker->disk, worker->engine);
    call_control(worker);
}

/* One loop if the port steers packets to their workers. True if there was work. */
static inline __attribute__((always_inline)) bool loop_direct(struct host_worker *worker)
{
    struct torc_net *net = worker->net;
    const struct torc_net_ops *ops = net->ops;
    uint32_t tx_count = ops->buffers(net, worker->number, worker->tx, TORC_TX_BURST);
    uint32_t rx_count =
        ops->receive(net, worker->number, worker->rx, TORC_RX_BURST, worker->burst.now_ns);
    step(worker, rx_count, tx_count);
    if (worker->burst.tx_used > 0)
        ops->send(net, worker->number, worker->tx, worker->burst.tx_used, worker->burst.now_ns);
    ops->release(net, worker->number);
    return rx_count > 0 || worker->burst.tx_used > 0;
}

/* One loop of a worker whose queue also serves others. */
static bool loop_shared(struct host_worker *worker)
{
    struct torc_net *net = worker->net;
    const struct torc_net_ops *ops = net->ops;
    struct steer *steer = worker->steer;
    uint32_t tx_count = ops->buffers(net, worker->number, worker->tx, TORC_TX_BURST);
    uint32_t steered = steer_take(steer, worker->number, worker->rx, STEERED_BURST);
    struct torc_rx *own = worker->rx + steered;
    uint32_t received =
        ops->receive(net, worker->number, own, TORC_RX_BURST - steered, worker->burst.now_ns);
    uint32_t kept = steer_pass(steer, worker->number, own, received);
    step(worker, steered + kept, tx_count);
    uint32_t used = worker->burst.tx_used;
    used += steer_collect(steer, worker->number, worker->tx + used, tx_count - used);
    if (used > 0)
        ops->send(net, worker->number, worker->tx, used, worker->burst.now_ns);
    ops->release(net, worker->number);
    steer_release(steer, worker->number);
    return steered > 0 || received > 0 || used > 0;
}

/* One loop of a worker without a queue, with buffers of its own. */
static bool loop_guest(struct host_worker *worker)
{
    struct steer *steer = worker->steer;
    uint32_t rx_count = steer_take(steer, worker->number, worker->rx, TORC_RX_BURST);
    step(worker, rx_count, TORC_TX_BURST);
    steer_give(steer, worker->number, worker->tx, worker->burst.tx_used);
    steer_release(steer, worker->number);
    return rx_count > 0 || worker->burst.tx_used > 0;
}

/* Empties the eventfd. If only control writes to it, that system call is saved while packets come:
 * an unread eventfd merely ends the next sleep at once. */
static void read_wakes(const struct host_worker *worker)
{
    eventfd_t count;
    if (worker->disk.disk != NULL || worker->steer != NULL || worker->junction != NULL ||
        worker->burst.rx_count == 0)
        (void)eventfd_read(worker->disk.wake_fd, &count);
}

void host_worker_sleep(struct host_worker *worker, int wake_fd, uint64_t pause_ns)
{
    const struct timespec pause = os_timespec(pause_ns);
    if (worker->steer != NULL && !steer_may_sleep(worker->steer, worker->number))
        return;
    if (worker->queue)
        worker->net->ops->wait(worker->net, worker->number, pause_ns);
    else
        ppoll(&(struct pollfd){.fd = wake_fd, .events = POLLIN}, 1, &pause, NULL);
    if (worker->steer != NULL)
        steer_awake(worker->steer, worker->number);
    if (wake_fd >= 0)
        read_wakes(worker);
}

/* Sleeps for as long as the engine needs no step. If a packet ends the sleep, it sleeps at once,
 * since the kernel looks for packets first. Otherwise it first runs some loops without work. */
static void idle(struct host_worker *worker, bool busy)
{
    const bool woken = worker->provider->wakes || !worker->queue;
    worker->idle_loops = busy ? 0 : worker->idle_loops + 1;
    if (worker->poll || (!woken && worker->idle_loops <= HOST_IDLE_SPINS))
        return;
    const uint64_t now_ns = host_now_ns(), wake_ns = worker->burst.wake_ns;
    if (wake_ns <= now_ns)
        return;
    worker->asleep_ns = now_ns;
    worker->until_ns = wake_ns;
    host_worker_sleep(worker, worker->disk.wake_fd, wake_ns - now_ns);
}

static inline __attribute__((always_inline)) bool loop(struct host_worker *worker)
{
    return worker->steer == NULL ? loop_direct(worker)
           : worker->queue       ? loop_shared(worker)
                                 : loop_guest(worker);
}

void host_worker_step(struct host_worker *worker, uint32_t rx_count, uint32_t tx_count)
{
    step(worker, rx_count, tx_count);
}

void host_worker_turn(struct host_worker *worker)
{
    const bool busy = loop(worker);
    idle(worker, busy);
}

void host_worker_leave_thread(struct host_worker *worker)
{
    if (worker->disk.disk != NULL)
        disk_leave_thread(worker->disk.disk, TORC_DISK_STREAM_WORKER + worker->number);
}

static void *worker_main(void *argument)
{
    struct host_worker *worker = argument;
    if (worker->provider->thread_start != NULL)
        worker->provider->thread_start();
    void *crash_stack = host_crash_enter();
    worker->burst.now_ns = host_now_ns();
    while (!__atomic_load_n(&worker->stop, __ATOMIC_RELAXED))
        host_worker_turn(worker);
    host_worker_leave_thread(worker);
    host_crash_leave(crash_stack);
    if (worker->provider->thread_stop != NULL)
        worker->provider->thread_stop();
    return NULL;
}

int host_worker_start(struct host_worker *worker)
{
    pthread_attr_t attributes;
    char name[16];
    int result = pthread_attr_init(&attributes);
    if (result != 0)
        return result;
    pthread_attr_setaffinity_np(&attributes, sizeof worker->cores, &worker->cores);
    snprintf(name, sizeof name, "worker-%u", worker->number);
    result = os_thread_start(&worker->thread, &attributes, name, worker_main, worker);
    pthread_attr_destroy(&attributes);
    return result;
}
