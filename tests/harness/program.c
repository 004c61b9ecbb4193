/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/program.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/prng.h"
#include "engine/client/core.h"
#include "lib/backup/backup_source.h"
#include "lib/backup/restore.h"
#include "lib/client/client_host.h"

#define SECOND_NS UINT64_C(1000000000)
#define TURN_NS   1000u /* that each turn of the client takes */
#define PACKETS   1024u /* in each direction */

struct queue {
    uint32_t first, end;
    struct packet {
        struct torc_addr other;
        uint32_t bytes;
        uint8_t ecn;
        uint8_t data[WIRE_PACKET_BYTES] __attribute__((aligned(8)));
    } packet[PACKETS];
};

static struct program_config program; /* `world` is NULL without one */
static struct queue in, out;
static struct prng prng;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's --wrap */
int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
ssize_t __wrap_getrandom(void *into, size_t bytes, unsigned flags);
int __wrap_getentropy(void *into, size_t bytes);

__attribute__((used)) int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    if (program.world == NULL)
        return __real_clock_gettime(clock, now);
    const uint64_t ns = clock == CLOCK_REALTIME ? world_day_ms(program.world) * 1000000
                                                : world_now_ns(program.world);
    *now = (struct timespec){(time_t)(ns / SECOND_NS), (long)(ns % SECOND_NS)};
    return 0;
}

__attribute__((used)) int __wrap_getentropy(void *into, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        ((uint8_t *)into)[i] = (uint8_t)prng_next(&prng);
    return 0;
}

__attribute__((used)) ssize_t __wrap_getrandom(void *into, size_t bytes, unsigned flags)
{
    (void)flags, (void)__wrap_getentropy(into, bytes);
    return (ssize_t)bytes;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- the network ---- */

static void step(void *context, struct torc_burst *burst)
{
    (void)context;
    for (const struct torc_rx *rx = burst->rx; rx < burst->rx + burst->rx_count; rx++) {
        const uint32_t bytes = rx->bytes & ~WIRE_SIGNED;
        if (in.end - in.first == PACKETS || bytes > WIRE_PACKET_BYTES)
            continue;
        struct packet *packet = &in.packet[in.end++ % PACKETS];
        packet->other = rx->from;
        packet->bytes = rx->bytes;
        packet->ecn = rx->ecn;
        memcpy(packet->data, rx->data, bytes);
    }
    for (burst->tx_used = 0; out.first != out.end && burst->tx_used < burst->tx_count;) {
        const struct packet *packet = &out.packet[out.first++ % PACKETS];
        struct torc_tx *tx = &burst->tx[burst->tx_used++];
        memcpy(tx->data, packet->data, packet->bytes);
        tx->bytes = packet->bytes;
        tx->to = packet->other;
    }
    burst->wake_ns = out.first != out.end ? burst->now_ns : UINT64_MAX;
}

static uint32_t net_receive(
    struct torc_net *net, unsigned queue, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    uint32_t count = 0;
    (void)net, (void)queue, (void)now_ns;
    while (count < max && in.first != in.end) {
        const struct packet *packet = &in.packet[in.first++ % PACKETS];
        rx[count++] = (struct torc_rx){packet->data, packet->bytes, packet->other, packet->ecn};
    }
    return count;
}

static uint32_t net_buffers(struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t max)
{
    uint32_t count = 0;
    (void)net, (void)queue;
    for (; count < max && out.end + count - out.first < PACKETS; count++)
        tx[count] = (struct torc_tx){
            .data = out.packet[(out.end + count) % PACKETS].data, .capacity = WIRE_PACKET_BYTES};
    return count;
}

static void net_send(
    struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t count, uint64_t now_ns)
{
    (void)net, (void)queue, (void)now_ns;
    for (uint32_t i = 0; i < count; i++) {
        struct packet *packet = &out.packet[out.end++ % PACKETS];
        TORC_ASSERT(tx[i].data == packet->data);
        packet->other = tx[i].to;
        packet->bytes = tx[i].bytes;
    }
    if (count != 0)
        world_client(program.world, program.number, step, NULL);
}

static void net_release(struct torc_net *net, unsigned queue)
{
    (void)net, (void)queue;
    world_run(program.world, program.turn_ns != 0 ? program.turn_ns : TURN_NS);
}

static bool has_packet(struct world *world, void *context)
{
    (void)world, (void)context;
    return in.first != in.end;
}

static void net_wait(struct torc_net *net, unsigned queue, uint64_t timeout_ns)
{
    const uint64_t due_ns = program.turn != NULL ? program.turn(program.context) : UINT64_MAX;
    const uint64_t now_ns = world_now_ns(program.world);
    (void)net, (void)queue;
    if (due_ns > now_ns)
        (void)world_run_until(program.world, has_packet, NULL,
            due_ns - now_ns < timeout_ns ? due_ns - now_ns : timeout_ns);
}

static void net_close(struct torc_net *net)
{
    while (out.first != out.end)
        net_release(net, 0);
    program.world = NULL;
}

/* ---- the program ---- */

/* libtorc would catch a failed assertion, even that of a node, and go on. */
static void print_assertion(const char *what, const char *file, int line)
{
    fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, what);
}

struct torc_client *program_open(const struct program_config *config)
{
    static const struct torc_net_ops ops = {.receive = net_receive,
        .buffers = net_buffers,
        .send = net_send,
        .release = net_release,
        .wait = net_wait,
        .close = net_close};
    static struct torc_net net = {.ops = &ops, .packet_bytes = WIRE_PACKET_BYTES};
    const struct torc_client_options options = {
        .requests = config->requests != 0 ? config->requests : 64,
        .partitions_max = 512,
        .keys = ""};
    struct torc_client *client;
    char seeds[WORLD_NODES_MAX * 16 + 1], *end = seeds;
    for (unsigned id = 1; id <= config->cluster->nodes && id <= 3; id++) {
        const uint32_t ip = world_address(id, 0).ip;
        end += sprintf(end, ",%u.%u.%u.%u", ip >> 24, ip >> 16 & 255, ip >> 8 & 255, ip & 255);
    }
    program = *config;
    prng.state = config->cluster->seed ^ world_now_ns(config->world) << 16;
    in.first = in.end;
    const int code =
        client_create(seeds + 1, &options, &(struct client_extras){.net = &net}, &client, NULL, 0);
    base_assert_handler_set(print_assertion);
    TORC_ASSERT(code == 0);
    /* The cluster signs for its clients. */
    struct client_config signing = client->config;
    signing.is_signed = config->cluster->protect != 0 || config->cluster->key_files;
    if (signing.is_signed)
        client_core_restart(client->core, &signing);
    return client;
}

static bool has_ring(struct torc_client *client, struct backup_job *job)
{
    return torc_client_ring(client, job->options.timeout_ns, &(struct torc_ring_info){0}) == 0 ||
           BACKUP_FAIL(job, TORC_ETIMEDOUT, "no ring");
}

bool program_back_up(
    struct torc_client *client, struct backup_job *job, struct program_backup *backup)
{
    char path[PATH_MAX];
    close(backup_temporary(access("/dev/shm", W_OK) == 0 ? "/dev/shm/torc" : NULL, path));
    struct backup_writer *writer = backup_create(job, path);
    const bool fine = writer != NULL && has_ring(client, job) && backup_cluster(writer, client) &&
                      backup_finish(writer);
    backup_destroy(writer);
    backup->file = open(path, O_RDONLY | O_CLOEXEC);
    snprintf(backup->path, sizeof backup->path, "/proc/self/fd/%d", backup->file);
    unlink(path);
    return fine;
}

bool program_restore_and_report(struct torc_client *client, struct backup_job *job,
    const struct program_backup *backup, struct restore_report *report)
{
    struct backup_reader reader;
    const bool fine = backup_open(&reader, job, backup->path) && has_ring(client, job) &&
                      restore_file(&reader, client, report);
    backup_close(&reader);
    return fine;
}

bool program_restore(
    struct torc_client *client, struct backup_job *job, const struct program_backup *backup)
{
    return program_restore_and_report(client, job, backup, &(struct restore_report){0});
}
