/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A probe must tell a lost packet from a late one, or a busy host would look like a bad cable. So
 * it follows its packets with a short marker, which it repeats until the peer answers. The marker
 * takes the same path, so whatever has not arrived by then is lost.
 */
#include "tools/daemon/probe/traffic.h"

#include <string.h>

#include "drivers/net/train.h"
#include "drivers/os.h"

#define REST_NS        (20 * PROBE_NAP_NS) /* the longest sleep of a thread without a job */
#define ANSWER_NS      (5 * PROBE_NAP_NS)
#define MARKER_TRIES   60u /* each waits ANSWER_NS longer than the last: 9 s in all */
#define SILENT_MAX     50u /* echoes in a row without an answer, after which the job ends */
#define PACKETS_A_SEND 32u

enum kind { ECHO = 1, ECHO_ANSWER, MARKER, MARKER_ANSWER, FLOOD };

/* Magic and length are where a node's packets have them, so that drivers can cut trains. */
struct header {
    uint32_t magic;
    uint32_t zero; /* no version of the protocol, so a node drops the packet */
    uint16_t kind;
    uint16_t bytes;
    uint16_t sender, receiver; /* numbers of workers; an answer keeps them */
    uint64_t sent_ns;
};
static_assert(offsetof(struct header, bytes) == TRAIN_LENGTH_AT, "see drivers/net/train.h");

/* Sends up to `count` equal packets, and returns how many. */
static uint32_t send_packets(
    struct probe_thread *thread, const struct header *header, struct torc_addr to, uint32_t count)
{
    struct torc_net *net = thread->probe->node->port.net;
    const uint32_t buffers = net->ops->buffers(net, thread->number, thread->tx, TORC_TX_BURST);
    TORC_ASSERT(header->bytes <= net->packet_bytes);
    count = count < buffers ? count : buffers;
    for (uint32_t i = 0; i < count; i++) {
        struct torc_tx *tx = &thread->tx[i];
        memcpy(tx->data, header, sizeof *header);
        memcpy(tx->data + sizeof *header, thread->probe->pattern, header->bytes - sizeof *header);
        tx->bytes = header->bytes;
        tx->to = to;
    }
    if (count > 0)
        net->ops->send(net, thread->number, thread->tx, count, host_now_ns());
    return count;
}

/* ---- receiving ---- */

static bool is_member(const struct host_config *config, struct torc_addr from)
{
    for (uint32_t i = 0; i < config->members; i++)
        if (config->member[i].address.ip == from.ip)
            return true;
    return false;
}

static void take_packet(struct probe_thread *thread, struct header header, struct torc_addr from)
{
    struct probe *probe = thread->probe;
    if (header.kind == FLOOD) {
        probe->thread[header.receiver].received++;
        if (header.receiver != thread->number)
            probe->thread[header.receiver].misdirected++;
    } else if (header.kind == ECHO || header.kind == MARKER) {
        header.kind = header.kind == ECHO ? ECHO_ANSWER : MARKER_ANSWER;
        (void)send_packets(thread, &header, from, 1);
    } else {
        const uint64_t round_trip_ns = host_now_ns() - header.sent_ns;
        if (header.kind == ECHO_ANSWER) {
            pthread_mutex_lock(&probe->lock);
            histogram_record(&probe->round_trips, round_trip_ns);
            pthread_mutex_unlock(&probe->lock);
        }
        probe->thread[header.sender].answered_ns = header.sent_ns;
    }
}

/* The kernel may have joined several packets into one datagram. */
static void take_datagram(struct probe_thread *thread, const struct torc_rx *rx)
{
    struct probe *probe = thread->probe;
    struct header header;
    if (!is_member(&probe->node->config, rx->from))
        return;
    for (uint32_t at = 0; rx->bytes - at >= sizeof header; at += header.bytes) {
        memcpy(&header, rx->data + at, sizeof header);
        if (header.magic != TRAIN_MAGIC || header.zero != 0 ||
            header.bytes > probe->node->port.net->packet_bytes)
            return;
        const bool is_whole = header.bytes >= PROBE_BYTES_MIN && header.bytes <= rx->bytes - at &&
                              header.sender < TORC_WORKERS_MAX &&
                              header.receiver < TORC_WORKERS_MAX;
        const uint8_t *content = rx->data + at + sizeof header;
        if (!is_whole || memcmp(content, probe->pattern, header.bytes - sizeof header) != 0) {
            probe->damaged++;
            return;
        }
        take_packet(thread, header, rx->from);
    }
}

/* Takes what has arrived. If nothing has, it sleeps for up to sleep_ns, unless the node polls. */
static void turn(struct probe_thread *thread, uint64_t sleep_ns)
{
    const struct torc_node *node = thread->probe->node;
    struct torc_net *net = node->port.net;
    struct torc_rx rx[TORC_RX_BURST];
    const bool has_queue = thread->number < net->queues;
    const bool may_sleep = sleep_ns > 0 && node->config.idle != HOST_IDLE_POLL;
    const uint32_t count =
        has_queue ? net->ops->receive(net, thread->number, rx, TORC_RX_BURST, host_now_ns()) : 0;
    for (uint32_t i = 0; i < count; i++)
        take_datagram(thread, &rx[i]);
    if (count > 0)
        net->ops->release(net, thread->number);
    else if (may_sleep && has_queue)
        net->ops->wait(net, thread->number, sleep_ns);
    else if (may_sleep)
        os_sleep(sleep_ns);
}

/* ---- jobs ---- */

static uint32_t send_to_peer(
    struct probe_thread *thread, enum kind kind, unsigned worker, uint32_t count)
{
    const struct probe_job *job = &thread->probe->job;
    const struct torc_addr to = {
        job->peer->address.ip, (uint16_t)(job->peer->address.port + worker)};
    const struct header header = {.magic = TRAIN_MAGIC,
        .kind = (uint16_t)kind,
        .bytes = (uint16_t)(kind == MARKER ? PROBE_BYTES_MIN : job->bytes),
        .sender = (uint16_t)thread->number,
        .receiver = (uint16_t)worker,
        .sent_ns = host_now_ns()};
    return send_packets(thread, &header, to, count);
}

/* True if a packet that was sent from since_ns on is answered within timeout_ns. */
static bool await_answer(struct probe_thread *thread, uint64_t since_ns, uint64_t timeout_ns)
{
    const uint64_t until_ns = host_now_ns() + timeout_ns;
    while (thread->answered_ns < since_ns && host_now_ns() < until_ns)
        turn(thread, PROBE_NAP_NS);
    return thread->answered_ns >= since_ns;
}

/* Waits until all packets for a worker of the peer have arrived or are lost. */
static void drain(struct probe_thread *thread, unsigned worker)
{
    const uint64_t since_ns = host_now_ns();
    for (unsigned i = 1; i <= MARKER_TRIES && !thread->probe->is_unanswered; i++) {
        (void)send_to_peer(thread, MARKER, worker, 1);
        if (await_answer(thread, since_ns, i * ANSWER_NS))
            return;
    }
    thread->probe->is_unanswered = true;
}

void probe_idle(struct probe_thread *thread)
{
    const struct probe *probe = thread->probe;
    const uint64_t sleep_ns = probe->node->config.idle == HOST_IDLE_POLL ? 0 : PROBE_NAP_NS;
    for (uint64_t last_ns = host_now_ns(); last_ns < probe->job.until_ns;) {
        turn(thread, sleep_ns);
        const uint64_t now_ns = host_now_ns();
        if (now_ns - last_ns > sleep_ns + thread->pause_ns)
            thread->pause_ns = now_ns - last_ns - sleep_ns;
        last_ns = now_ns;
    }
}

void probe_echo(struct probe_thread *thread)
{
    struct probe *probe = thread->probe;
    unsigned silent = 0;
    if (thread->number != 0)
        return;
    drain(thread, 0); /* the first packets wait for ARP */
    while (thread->sent < probe->job.count && silent < SILENT_MAX && !probe->is_unanswered) {
        const uint64_t since_ns = host_now_ns();
        thread->sent += send_to_peer(thread, ECHO, 0, 1);
        const bool is_answered = await_answer(thread, since_ns, ANSWER_NS);
        silent = is_answered ? 0 : silent + 1;
        if (!is_answered)
            drain(thread, 0);
    }
}

static void send_burst(struct probe_thread *thread, unsigned worker)
{
    for (uint32_t left = thread->probe->job.count; left > 0;) {
        const uint32_t count = left < PACKETS_A_SEND ? left : PACKETS_A_SEND;
        thread->sent += send_to_peer(thread, FLOOD, worker, count);
        left -= count;
        turn(thread, 0);
    }
    drain(thread, worker);
}

/* The threads that have a queue share out the peer's workers. */
void probe_flood(struct probe_thread *thread)
{
    struct probe *probe = thread->probe;
    const unsigned queues = probe->node->port.net->queues, workers = probe->job.peer->workers;
    if (thread->number >= queues || thread->number >= workers)
        return;
    drain(thread, thread->number); /* the first packets wait for ARP */
    do {
        for (unsigned i = thread->number; i < workers && !probe->is_unanswered; i += queues)
            send_burst(thread, i);
    } while (host_now_ns() < probe->job.until_ns && !probe->is_unanswered);
}

void *probe_thread_main(void *argument)
{
    struct probe_thread *thread = argument;
    struct probe *probe = thread->probe;
    const struct host_provider *provider = probe->node->provider;
    if (provider->thread_start != NULL)
        provider->thread_start();
    while (!probe->stop) {
        turn(thread, REST_NS);
        if (!thread->has_job)
            continue;
        thread->pause_ns = thread->sent = 0;
        probe->job.run(thread);
        thread->has_job = false;
        sem_post(&probe->done);
    }
    if (provider->thread_stop != NULL)
        provider->thread_stop();
    return NULL;
}
