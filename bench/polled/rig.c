/* SPDX-License-Identifier: BSD-3-Clause */
#include "bench/polled/rig.h"

#include <err.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include <torc/node.h>

#include "bench/polled/memif.h"
#include "drivers/net/dpdk/dpdk.h"
#include "drivers/net/socket/socket.h"
#include "drivers/os.h"

#define SLEEP_MAX_NS  10000000u /* so that a process notices the end of the run */
#define UNTIMED_TURNS 64u /* idle ones, in which reading the clock would delay the next packet */
#define STALLED_NS    500000u
#define NAP_NS        50000u

/* What the processes of a run share. */
struct meeting {
    pthread_barrier_t barrier;
    atomic_uint ready_nodes;
    atomic_bool is_over;
};

/* The parent fills in the first part, and each process completes its own copy. */
struct rig {
    const struct layout *layout;
    enum rig_network network;
    rig_load load;
    void *load_context;
    struct meeting *meeting;
    uint64_t run;  /* a random number */
    char keys[32]; /* path of the key file */
    struct torc_addr address[ENDS];
    struct torc_net *net[ENDS];

    unsigned process;
    struct memif memif;
    struct torc_client *client;   /* NULL if another process has it */
    struct torc_node *node[ENDS]; /* by id; likewise */
    uint64_t idle_turns;          /* in a row */
    uint64_t idle_since_ns;       /* when they reached UNTIMED_TURNS */
};

/* ---- the loop ---- */

static void sleep_until_packet(const struct rig *rig, uint64_t pause_ns)
{
    struct pollfd fd[2 * ENDS];
    nfds_t count = 0;
    for (unsigned id = 1; id <= NODES; id++)
        if (rig->node[id] != NULL)
            fd[count++] = (struct pollfd){rig->net[id]->wake_fd[0], POLLIN, 0};
    const nfds_t eventfds = count;
    for (unsigned end = 0; end < ENDS; end++)
        if (rig->layout->process_of[end] == rig->process)
            fd[count++] = (struct pollfd){torc_socket_descriptor(rig->net[end], 0), POLLIN, 0};
    const uint64_t client_ns = rig->client != NULL ? torc_client_wake_ns(rig->client) : pause_ns;
    const struct timespec pause = os_timespec(MIN(pause_ns, client_ns));
    (void)ppoll(fd, count, &pause, NULL);
    for (nfds_t i = 0; i < eventfds; i++)
        if (fd[i].revents != 0)
            (void)eventfd_read(fd[i].fd, &(eventfd_t){0});
}

/* Under load, a polling process is idle this long only if another one has lost its processor. That
 * one may be waiting for ours. */
static void nap_if_stalled(struct rig *rig)
{
    if (++rig->idle_turns < UNTIMED_TURNS)
        return;
    const uint64_t now_ns = os_clock_ns(CLOCK_MONOTONIC);
    if (rig->idle_turns == UNTIMED_TURNS)
        rig->idle_since_ns = now_ns;
    else if (now_ns - rig->idle_since_ns > STALLED_NS)
        os_sleep(NAP_NS);
}

void rig_turn(struct rig *rig)
{
    const bool has_memif = rig->network == RIG_DPDK_POLLED;
    int64_t pause_ns = SLEEP_MAX_NS;
    if (has_memif)
        memif_receive(&rig->memif);
    for (unsigned end = 0; end < ENDS; end++) {
        if (rig->layout->process_of[end] != rig->process)
            continue;
        if (end != END_CLIENT) {
            const int64_t node_ns = torc_node_poll(rig->node[end], 0);
            pause_ns = MIN(pause_ns, node_ns);
        } else if (rig->client != NULL && torc_client_poll(rig->client, 0) > 0) {
            pause_ns = 0;
        }
        if (has_memif)
            memif_send(&rig->memif);
    }
    if (pause_ns <= 0)
        rig->idle_turns = 0;
    else if (rig->network == RIG_SOCKETS_SLEEPING)
        sleep_until_packet(rig, (uint64_t)pause_ns);
    else
        nap_if_stalled(rig);
}

/* ---- one process ---- */

static void drop_line(void *context, const char *line)
{
    (void)context, (void)line;
}

/* The long lease keeps the chains whole on a busy machine. */
static void start_node(struct rig *rig, unsigned id)
{
    char config[640], address[NODES][TORC_ADDRESS_TEXT_BYTES], error[TORC_NODE_ERROR_BYTES];
    snprintf(config, sizeof config,
        "node: %u\n"
        "idle: %s\n"
        "memory: {kv: 16MiB, sessions: 1MiB}\n"
        "cluster: {name: rig, partitions: %u, min_members: 3,\n"
        "  heartbeat: 40ms, lease: 10s, data_away: 60s, form_wait: 60s,\n"
        "  members: [{id: 1, name: n1, address: '%s'}, {id: 2, name: n2, address: '%s'},\n"
        "    {id: 3, name: n3, address: '%s'}]}\n",
        id, rig->network == RIG_SOCKETS_SLEEPING ? "adaptive" : "poll", RIG_PARTITIONS,
        torc_address_text(rig->address[1], address[0]),
        torc_address_text(rig->address[2], address[1]),
        torc_address_text(rig->address[3], address[2]));
    struct torc_net *net = rig->net[id];
    const struct torc_node_options options = {.config_text = config,
        .keys = rig->keys,
        .trace = drop_line,
        .net = net,
        .receive_packets = rig->network == RIG_DPDK_POLLED ? torc_dpdk_receive_packets(net)
                                                           : torc_socket_receive_packets(net)};
    if (torc_node_create(&options, &rig->node[id], error) != 0 ||
        torc_node_start(rig->node[id], error) != 0)
        errx(1, "node %u: %s", id, error);
    if (torc_node_attach(rig->node[id], 0) != 0)
        errx(1, "node %u: its worker cannot be attached", id);
}

/* The client starts last, so that its first ring has the complete chains. */
static void start_client(struct rig *rig)
{
    const struct torc_client_options options = {.keys = rig->keys, .net = rig->net[END_CLIENT]};
    char seed[TORC_ADDRESS_TEXT_BYTES], error[256];
    struct torc_ring_info ring;
    while (rig->meeting->ready_nodes < NODES)
        rig_turn(rig);
    torc_address_text(rig->address[1], seed);
    if (torc_client_create(seed, &options, &rig->client, error, sizeof error) != 0)
        errx(1, "the client: %s", error);
    while (torc_client_ring(rig->client, 0, &ring) != 0)
        rig_turn(rig);
}

static void start_ends(struct rig *rig)
{
    const struct layout *layout = rig->layout;
    if (rig->network == RIG_DPDK_POLLED) {
        memif_open(&rig->memif, layout, rig->process, rig->run, &rig->meeting->barrier);
        memcpy(rig->net, rig->memif.net, sizeof rig->net);
    }
    for (unsigned id = 1; id <= NODES; id++)
        if (layout->process_of[id] == rig->process)
            start_node(rig, id);

    /* Only now, so that the nodes' control threads may run anywhere. */
    rig_pin(layout->processor_of[rig->process]);

    for (unsigned id = 1; id <= NODES; id++) {
        if (rig->node[id] == NULL)
            continue;
        while (!torc_node_is_ready(rig->node[id], NULL, 0))
            rig_turn(rig);
        rig->meeting->ready_nodes++;
    }
    if (layout->process_of[END_CLIENT] == rig->process)
        start_client(rig);
}

/* Asks this process's nodes whether they demand signatures. They are not polled any more. */
static void check_signing(const struct rig *rig)
{
    static char stats[1 << 16];
    for (unsigned id = 1; id <= NODES; id++)
        if (rig->node[id] != NULL)
            (void)torc_node_detach(rig->node[id], 0);
    for (unsigned id = 1; id <= NODES; id++) {
        if (rig->node[id] == NULL)
            continue;
        int result = -TORC_ETIMEDOUT; /* after a second */
        for (unsigned tries = 0; result == -TORC_ETIMEDOUT && tries < RIG_PATIENCE_S; tries++)
            result = torc_node_stats(rig->node[id], stats, sizeof stats);
        if (result < 0)
            errx(1, "node %u gives no counters: %s", id, torc_strerror(result));
        if (strstr(stats, "protect.mode sign\n") == NULL)
            errx(1, "node %u did not demand signed packets", id);
    }
}

static void run_process(unsigned process, void *context)
{
    struct rig *rig = context;
    rig->process = process;
    start_ends(rig);
    (void)alarm(0);
    if (rig->client != NULL) {
        rig->load(rig, rig->client, rig->load_context);
        rig->meeting->is_over = true;
    }
    while (!rig->meeting->is_over)
        rig_turn(rig);
    check_signing(rig);
    /* When a process ends, memif unmaps the link in its peers, which must not poll it then. */
    (void)pthread_barrier_wait(&rig->meeting->barrier);
}

/* ---- the parent ---- */

static struct meeting *create_meeting(unsigned processes)
{
    struct meeting *meeting = rig_shared_memory(sizeof *meeting);
    pthread_barrierattr_t attributes;
    (void)pthread_barrierattr_init(&attributes);
    (void)pthread_barrierattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    (void)pthread_barrier_init(&meeting->barrier, &attributes, processes);
    (void)pthread_barrierattr_destroy(&attributes);
    return meeting;
}

/* The parent opens the sockets, since each process must know the ports of all. They batch and
 * gather packets as those of torcd do. */
static void open_socket(struct rig *rig, unsigned end)
{
    const struct torc_socket_config config = {
        .address = {.ip = INADDR_LOOPBACK}, .ports = 1, .gathers = true};
    char error[256];
    if (torc_socket_open(&config, &rig->net[end], error, sizeof error) != 0)
        errx(1, "%s", error);
    rig->address[end] = config.address;
    rig->address[end].port = torc_socket_port(rig->net[end], 0);
}

void rig_run(const struct layout *layout, enum rig_network network, rig_load load, void *context)
{
    struct rig rig = {.layout = layout,
        .network = network,
        .load = load,
        .load_context = context,
        .meeting = create_meeting(layout->processes),
        .run = rig_random()};
    const int key_fd = rig_key_file();
    snprintf(rig.keys, sizeof rig.keys, "/proc/self/fd/%d", key_fd);
    for (unsigned end = 0; end < ENDS; end++) {
        if (network == RIG_DPDK_POLLED)
            rig.address[end] = memif_address(end);
        else
            open_socket(&rig, end);
    }

    rig_processes(layout->processes, run_process, &rig);

    for (unsigned end = 0; end < ENDS; end++)
        if (rig.net[end] != NULL)
            rig.net[end]->ops->close(rig.net[end]);
    (void)close(key_fd);
    (void)munmap(rig.meeting, sizeof *rig.meeting);
}
