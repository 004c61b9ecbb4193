/* SPDX-License-Identifier: BSD-3-Clause
 *
 * peer-redis-wait: redis-benchmark with WAIT. That tool repeats one command, and WAIT counts only
 * for the connection that wrote: so each connection here sends `pipeline` SETs and a WAIT at once,
 * and the next ones when all of that is answered.
 *
 * usage: peer-redis-wait PORT CONNECTIONS PIPELINE REPLICAS VALUE-BYTES KEYS SECONDS [READS]
 *
 * With READS, so many of 100 commands are GETs, and keys have the Zipf distribution of YCSB. They
 * must exist: with SECONDS 0, each key is written once.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/histogram.h"
#include "engine/base/prng.h"
#include "tools/load/keys.h"

#define WAIT_EVENTS  64
#define WAIT_REQUEST 512u /* bytes of one SET besides its value */
#define WAIT_SKEW    0.99

struct wait_connection {
    int fd;
    char *expected; /* the answers to its commands */
    size_t expected_bytes;
    size_t answered; /* bytes of the answers so far */
    uint64_t begun_ns;
};

static struct wait_load {
    unsigned long port, connections, pipeline, replicas, value_bytes, keys, reads;
    double seconds;
    struct prng prng;
    struct load_keys draw;
    char *value, *request, *got;
    uint64_t commands;
    struct histogram latency;
} load;

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static _Noreturn void fail(const char *what)
{
    fprintf(stderr, "peer-redis-wait: %s: %s\n", what, strerror(errno));
    exit(1);
}

static void ask(struct wait_connection *connection)
{
    char replicas[24];
    size_t used = 0;
    char *expected = connection->expected;
    bool writes = false;
    for (unsigned long i = 0; i < load.pipeline; i++) {
        const unsigned long key = (unsigned long)load_keys_next(&load.draw, &load.prng);
        if (prng_below(&load.prng, 100) < load.reads) {
            used += (size_t)sprintf(
                load.request + used, "*2\r\n$3\r\nGET\r\n$16\r\nkey:%012lu\r\n", key);
            expected += sprintf(expected, "$%lu\r\n%s\r\n", load.value_bytes, load.value);
            continue;
        }
        used += (size_t)sprintf(load.request + used,
            "*3\r\n$3\r\nSET\r\n$16\r\nkey:%012lu\r\n$%lu\r\n%s\r\n", key, load.value_bytes,
            load.value);
        expected = stpcpy(expected, "+OK\r\n");
        writes = true;
    }
    if (writes) {
        const int digits = sprintf(replicas, "%lu", load.replicas);
        used += (size_t)sprintf(
            load.request + used, "*3\r\n$4\r\nWAIT\r\n$%d\r\n%s\r\n$1\r\n0\r\n", digits, replicas);
        expected += sprintf(expected, ":%s\r\n", replicas);
    }
    load.commands += load.pipeline;
    connection->expected_bytes = (size_t)(expected - connection->expected);
    connection->answered = 0;
    connection->begun_ns = now_ns();
    for (size_t sent = 0; sent < used;) {
        const ssize_t count = write(connection->fd, load.request + sent, used - sent);
        if (count < 0)
            fail("write");
        sent += (size_t)count;
    }
}

/* True once all of it is there, and right. */
static bool answered(struct wait_connection *connection)
{
    const size_t left = connection->expected_bytes - connection->answered;
    const ssize_t count = read(connection->fd, load.got, left);
    if (count <= 0)
        fail("the server closed a connection");
    if (memcmp(load.got, connection->expected + connection->answered, (size_t)count) != 0) {
        fprintf(stderr, "peer-redis-wait: not the answer of %lu replicas: %.*s\n", load.replicas,
            (int)count, load.got);
        exit(1);
    }
    connection->answered += (size_t)count;
    return connection->answered == connection->expected_bytes;
}

/* Bytes of a connection's commands, or of their answers, at most. */
static size_t batch_bytes(void)
{
    return (load.pipeline + 1) * (load.value_bytes + WAIT_REQUEST);
}

static void open_one(struct wait_connection *connection, int poll_fd)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
        .sin_port = htons((uint16_t)load.port)};
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
    const int on = 1;
    connection->expected = malloc(batch_bytes());
    if (connection->expected == NULL)
        fail("memory");
    connection->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection->fd < 0 || connect(connection->fd, (const struct sockaddr *)&to, sizeof to) != 0)
        fail("connect");
    setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (epoll_ctl(poll_fd, EPOLL_CTL_ADD, connection->fd, &event) != 0)
        fail("epoll_ctl");
}

static void prepare(void)
{
    load.value = malloc(load.value_bytes + 1);
    load.request = malloc(batch_bytes());
    load.got = malloc(batch_bytes());
    if (load.value == NULL || load.request == NULL || load.got == NULL)
        fail("memory");
    memset(load.value, 'x', load.value_bytes);
    load.value[load.value_bytes] = 0;
}

static double run(struct wait_connection *connection)
{
    struct epoll_event event[WAIT_EVENTS];
    const int poll_fd = epoll_create1(EPOLL_CLOEXEC);
    for (unsigned long i = 0; i < load.connections; i++) {
        open_one(&connection[i], poll_fd);
        ask(&connection[i]);
    }
    const uint64_t begun = now_ns(), until = begun + (uint64_t)(load.seconds * 1e9);
    for (unsigned long under_way = load.connections; under_way > 0;) {
        const int count = epoll_wait(poll_fd, event, WAIT_EVENTS, 10000);
        if (count <= 0)
            fail("no answer for 10 s");
        for (int i = 0; i < count; i++) {
            struct wait_connection *one = event[i].data.ptr;
            if (!answered(one))
                continue;
            const uint64_t now = now_ns();
            histogram_record(&load.latency, now - one->begun_ns);
            if (load.seconds == 0 ? load.commands < load.keys : now < until)
                ask(one);
            else
                under_way--;
        }
    }
    return (double)(now_ns() - begun) / 1e9;
}

int main(int count, char **values)
{
    if (count != 8 && count != 9) {
        fputs("usage: peer-redis-wait PORT CONNECTIONS PIPELINE REPLICAS VALUE-BYTES KEYS SECONDS "
              "[READS]\n",
            stderr);
        return 2;
    }
    unsigned long *const number[] = {&load.port, &load.connections, &load.pipeline, &load.replicas,
        &load.value_bytes, &load.keys};
    for (int i = 0; i < 6; i++)
        *number[i] = strtoul(values[i + 1], NULL, 10);
    load.seconds = strtod(values[7], NULL);
    if (load.connections == 0 || load.pipeline == 0 || load.keys == 0 || load.value_bytes > 65536) {
        fputs("peer-redis-wait: connections, pipeline and keys must be 1 or more\n", stderr);
        return 2;
    }
    load.reads = count == 9 ? strtoul(values[8], NULL, 10) : 0;
    const enum load_distribution timed = count == 9 ? LOAD_ZIPFIAN : LOAD_UNIFORM;
    load_keys_init(
        &load.draw, load.seconds == 0 ? LOAD_SEQUENTIAL : timed, load.keys, WAIT_SKEW, 0);
    struct wait_connection *connection = calloc(load.connections, sizeof *connection);
    if (connection == NULL)
        fail("memory");
    prepare();
    const double seconds = run(connection);
    printf("{\"sets\": %llu, \"seconds\": %.3f, \"p50_us\": %.1f, \"p99_us\": %.1f}\n",
        (unsigned long long)load.commands, seconds,
        (double)histogram_percentile(&load.latency, 50) / 1e3,
        (double)histogram_percentile(&load.latency, 99) / 1e3);
    return 0;
}
