/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The part of fuzz-wire for torcd --probe: any datagram, and any text as its commands. The port is
 * a mock, and no thread is started.
 */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/disk/open.h"
#include "tests/fuzz/wire_fuzz.h"
#include "tools/daemon/probe/probe.h"
#include "tools/daemon/probe/traffic.h"

#define HOUR_NS UINT64_C(3600000000000)

static uint64_t clock_ns;
static struct probe probe;
static struct torc_rx datagram;
static size_t answered_bytes;

/* ---- the host ---- */

/* Each call takes longer than the longest job, so that none waits. */
uint64_t host_now_ns(void)
{
    return clock_ns += 2 * HOUR_NS;
}

int host_trace_start(struct host_trace *trace)
{
    (void)trace;
    return 0;
}

void host_trace_end(struct host_trace *trace)
{
    (void)trace;
}

int host_disk_open(const struct torc_node *node, struct disk_posix_config *config,
    struct torc_disk **opened, char *why, size_t why_bytes)
{
    (void)node, (void)config, (void)opened;
    (void)snprintf(why, why_bytes, "this host has no disk");
    return -1;
}

void disk_leave_thread(struct torc_disk *disk, uint32_t stream)
{
    (void)disk, (void)stream;
}

int host_watcher_start(struct host_watcher *watcher)
{
    (void)watcher;
    return 0;
}

void host_watcher_end(struct host_watcher *watcher)
{
    (void)watcher;
}

/* ---- the port ---- */

static uint32_t receive_once(
    struct torc_net *net, unsigned queue, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    (void)net, (void)queue, (void)max, (void)now_ns;
    probe.stop = true;
    *rx = datagram;
    return 1;
}

static void release(struct torc_net *net, unsigned queue)
{
    (void)net, (void)queue;
}

static uint32_t give_buffer(struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t max)
{
    static uint8_t buffer[WIRE_PACKET_BYTES];
    (void)net, (void)queue, (void)max;
    *tx = (struct torc_tx){.data = buffer, .capacity = sizeof buffer};
    return 1;
}

static void count_answer(
    struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t count, uint64_t now_ns)
{
    (void)net, (void)queue, (void)count, (void)now_ns;
    answered_bytes += tx->bytes;
}

static enum torc_link_state link_up(struct torc_net *net)
{
    (void)net;
    return TORC_LINK_UP;
}

static void no_stats(struct torc_net *net, struct torc_net_stats *stats)
{
    (void)net, (void)stats;
}

static void close_port(struct torc_net *net)
{
    (void)net;
}

static int open_port(struct torc_node *opening, char *error, size_t error_bytes)
{
    static const struct torc_net_ops ops = {.receive = receive_once,
        .release = release,
        .buffers = give_buffer,
        .send = count_answer,
        .link = link_up,
        .stats = no_stats,
        .close = close_port};
    static struct torc_net net = {.ops = &ops, .queues = 1, .packet_bytes = WIRE_PACKET_BYTES};
    snprintf(error, error_bytes, "%s", "");
    opening->port.net = &net;
    return 0;
}

/* ---- the inputs ---- */

static const struct host_provider provider = {.open = open_port};
static const struct net_driver driver = {.id = NET_DRIVER_SOCKET};
static struct ring_member members[] = {{.id = 1, .address.ip = 1}, {.id = 2, .address.ip = 2}};
static struct torc_node node = {
    .config = {.members = 2, .member = members, .driver = &driver}, .provider = &provider};

/* The answers to a datagram must not be longer than it is. */
void fuzz_probe(const uint8_t *bytes, size_t count)
{
    (void)open_port(&node, NULL, 0);
    probe.node = &node;
    probe.thread->probe = &probe;
    probe.stop = false;
    datagram = (struct torc_rx){.data = bytes, .bytes = (uint32_t)count, .from = members->address};
    answered_bytes = 0;
    (void)probe_thread_main(probe.thread);
    TORC_ASSERT(answered_bytes <= count);
}

/* Each answer must be a line of JSON. */
void fuzz_probe_commands(uint8_t *text, size_t count)
{
    FILE *const real_input = stdin, *const real_output = stdout;
    char *answers, *rest;
    size_t answers_bytes;
    clock_ns = 0;
    stdin = fmemopen(text, count, "r");
    stdout = open_memstream(&answers, &answers_bytes);
    TORC_ASSERT(stdin != NULL && stdout != NULL);
    const int result = probe_run(&node, NULL, 0);
    fclose(stdin);
    fclose(stdout);
    stdin = real_input;
    stdout = real_output;
    TORC_ASSERT(result == 0);
    for (char *line = strtok_r(answers, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        json_t *answer = json_loads(line, 0, NULL);
        TORC_ASSERT(json_object_size(answer) != 0);
        json_decref(answer);
    }
    free(answers);
}
