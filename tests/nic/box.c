/* SPDX-License-Identifier: BSD-3-Clause
 *
 * box CONFIG [no-calls]: one of the two boxes of lab_boxes. Each of its threads polls a worker, and
 * writes and reads keys with that worker's client. It prints "done" once all its calls have
 * succeeded and it has the other box's keys too, and then runs until it is killed.
 *
 * With `no-calls`, a system call in a thread's loop kills the process.
 */
#include <err.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <torc/client.h>
#include <torc/node.h>

#define BOXES      2u
#define WORKERS    2u
#define KEYS       200u /* of each client */
#define TIMEOUT_NS UINT64_C(60000000000)

static struct key {
    struct torc_client *client;
    uint32_t number;
    atomic_bool is_stored;
} keys[BOXES * WORKERS * KEYS];

static struct torc_node *node;
static bool forbids_calls;
static atomic_uint stored, verified;
static uint8_t values[16 * BOXES * WORKERS * KEYS];

/* Each key has another length, up to several packets. */
static uint32_t value_bytes(const struct key *key)
{
    return 16 * (key->number + 1);
}

static void updated(void *unused, const struct torc_update *update)
{
    uint32_t number;
    (void)unused;
    memcpy(&number, update->key, sizeof number);
    stored += !atomic_exchange(&keys[number].is_stored, true);
}

static void was_read(void *context, const struct torc_result *result)
{
    const struct key *key = context;
    if (result->status != TORC_STATUS_OK || result->value_bytes != value_bytes(key) ||
        memcmp(result->value, values, value_bytes(key)) != 0)
        errx(1, "key %u reads wrong: %s", key->number, torc_status_name(result->status));
    verified++;
}

static void was_written(void *context, const struct torc_result *result)
{
    struct key *key = context;
    if (result->outcome != TORC_DONE ||
        torc_client_get(key->client, &key->number, sizeof key->number, TIMEOUT_NS, was_read, key))
        errx(1, "key %u was not written: %s", key->number, torc_status_name(result->status));
}

/* The loop naps, since the machine is shared. Some virtual machines need a call for the clock. */
static void forbid_calls(void)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clock_nanosleep, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clock_gettime, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = {.len = sizeof code / sizeof code[0], .filter = code};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0)
        err(1, "seccomp");
}

static void turn(unsigned worker)
{
    if (torc_node_poll(node, worker) == 0)
        return;
    if (forbids_calls)
        usleep(1000);
    else
        torc_node_wait(node, worker, -1, UINT64_MAX);
}

static void *run(void *argument)
{
    const unsigned worker = (unsigned)(uintptr_t)argument;
    char error[TORC_NODE_ERROR_BYTES] = "";
    struct torc_client *client;
    if (torc_node_attach(node, worker) ||
        torc_node_worker_client(node, worker, NULL, &client, error))
        errx(1, "worker %u: %s", worker, error);
    while (!torc_node_is_ready(node, NULL, 0))
        turn(worker);
    if (forbids_calls && !IS_SANITIZED)
        forbid_calls();
    const uint32_t first = ((torc_node_id(node) - 1) * WORKERS + worker) * KEYS;
    for (struct key *key = keys + first; key < keys + first + KEYS; key++) {
        key->client = client;
        key->number = (uint32_t)(key - keys);
        if (torc_client_put(client, &key->number, sizeof key->number, values, value_bytes(key),
                TIMEOUT_NS, was_written, key) != 0)
            errx(1, "a put was not submitted");
    }
    for (;;)
        turn(worker);
    return NULL;
}

int main(int argc, char **argv)
{
    char error[TORC_NODE_ERROR_BYTES] = "usage: box CONFIG [no-calls]";
    const struct torc_node_options options = {
        .config_path = argv[1], .flags = TORC_NODE_POLLED, .updated = updated};
    forbids_calls = argc > 2;
    for (size_t i = 0; i < sizeof values; i++)
        values[i] = (uint8_t)(i % 251);
    if (argc < 2 || torc_node_create(&options, &node, error) || torc_node_start(node, error))
        errx(1, "%s", error);
    alarm(100);
    dprintf(1, "started\n");
    pthread_t thread[WORKERS];
    for (uintptr_t i = 0; i < WORKERS; i++)
        if (pthread_create(&thread[i], NULL, run, (void *)i) != 0)
            errx(1, "no thread");
    while (verified < WORKERS * KEYS || stored < BOXES * WORKERS * KEYS)
        usleep(10000);
    if (forbids_calls) /* so that the timers of a second run, too */
        usleep(1200000);
    dprintf(1, "done\n");
    return pause();
}
