/* SPDX-License-Identifier: BSD-3-Clause
 *
 * bench-drive: one load for torc and for servers of the Redis protocol. Keys, values, arrivals, the
 * event loop and the accounting are the same code for both, so only the store and its client
 * differ. It prints one line of JSON for bench/page.
 */
#include "bench/peer/drive.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define EVENTS      64
#define CUE_TAG     UINT32_MAX
#define WAIT_MAX_NS 100000000u
#define CUE_MAX_S   600

static const char usage[] =
    "usage: bench-drive STORE [NAME=VALUE...]\n"
    "  seed=NODES [bucket=NAME] [device=DPDK address=IP/BITS]   torc\n"
    "  port=N [confirm='WAIT 2 0'] [connections=N]              the Redis protocol, on loopback\n"
    "  keys=N key=BYTES prefix=TEXT value=BYTES expiry=UNIX-MS draw=uniform|zipf|turn\n"
    "  reads=PERCENT deletes=PERCENT clients=N window=N together=1 rate=PER-SECOND\n"
    "  warmup=S seconds=S, or calls=N, or cued=1: from a byte on stdin until its end\n"
    "  servers=PID,...   whose processor time is reported";

struct sample {
    uint64_t at_ns, own_ns, servers_ns, idle_ns, ended;
};

static char **arguments;
static const struct drive_store *store;
static struct load_generator generator;
static struct load_result result;
static int poll_fd;
static bool is_polled; /* the store has no descriptor to wait for */
static uint64_t ended, idle_ns;

const char *drive_text(const char *name, const char *otherwise)
{
    const size_t bytes = strlen(name);
    for (char **word = arguments; *word != NULL; word++)
        if (strncmp(*word, name, bytes) == 0 && (*word)[bytes] == '=')
            return *word + bytes + 1;
    return otherwise;
}

double drive_number(const char *name, double otherwise)
{
    const char *text = drive_text(name, NULL);
    char *end;
    if (text == NULL)
        return otherwise;
    const double number = strtod(text, &end);
    if (end == text || *end != 0 || !(number >= 0))
        errx(2, "%s must be a number, 0 or more", name);
    return number;
}

void *drive_memory(size_t bytes)
{
    void *memory = calloc(1, bytes);
    if (memory == NULL)
        errx(1, "out of memory");
    return memory;
}

static uint64_t clock_ns(clockid_t clock)
{
    struct timespec now;
    if (clock_gettime(clock, &now) != 0)
        err(1, "clock");
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

void drive_watch(int fd, uint32_t tag)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = tag};
    if (fd < 0)
        is_polled = true;
    else if (epoll_ctl(poll_fd, EPOLL_CTL_ADD, fd, &event) != 0)
        err(1, "epoll_ctl");
}

void drive_ended(void *call, const struct torc_result *answer)
{
    load_end(&generator, call, answer, clock_ns(CLOCK_MONOTONIC));
    ended++;
}

static struct sample sample(void)
{
    struct sample now = {.at_ns = clock_ns(CLOCK_MONOTONIC),
        .own_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID),
        .idle_ns = idle_ns,
        .ended = ended};
    char *end;
    for (const char *at = drive_text("servers", ""); *at != 0; at = end + (*end == ',')) {
        const pid_t pid = (pid_t)strtol(at, &end, 10);
        clockid_t clock;
        if (pid <= 0 || clock_getcpuclockid(pid, &clock) != 0)
            errx(1, "servers: no process at '%s'", at);
        now.servers_ns += clock_ns(clock);
    }
    return now;
}

static void take_cue(void)
{
    char byte;
    if (read(STDIN_FILENO, &byte, 1) == 1) {
        generator.counted_ns = clock_ns(CLOCK_MONOTONIC);
        return;
    }
    generator.until_ns = clock_ns(CLOCK_MONOTONIC);
    epoll_ctl(poll_fd, EPOLL_CTL_DEL, STDIN_FILENO, NULL);
}

static void turn(uint64_t now_ns)
{
    const bool is_open = generator.plan.pace != LOAD_CLOSED;
    const uint32_t refill = generator.plan.together ? generator.plan.window : 1;
    const uint64_t ended_before = ended;
    uint64_t wait_ns = WAIT_MAX_NS;
    if (is_open)
        load_begin_due(&generator, now_ns);
    for (uint32_t i = 0; i < generator.clients; i++) {
        if (!is_open && generator.window[i].idle_count >= refill)
            load_refill(&generator, i, clock_ns(CLOCK_MONOTONIC));
        const uint64_t wake_ns = store->send(i);
        wait_ns = wake_ns < wait_ns ? wake_ns : wait_ns;
    }
    if (is_polled || (!is_open && generator.begun == ended))
        return;
    if (is_open && generator.due_ns > now_ns) { /* else only an answer makes room */
        now_ns = clock_ns(CLOCK_MONOTONIC);
        if (generator.due_ns < now_ns + wait_ns)
            wait_ns = generator.due_ns > now_ns ? generator.due_ns - now_ns : 0;
    }
    struct epoll_event event[EVENTS];
    const struct timespec timeout = {.tv_nsec = ended != ended_before ? 0 : (long)wait_ns};
    const int count = epoll_pwait2(poll_fd, event, EVENTS, &timeout, NULL);
    if (count < 0)
        err(1, "epoll_pwait2");
    for (int i = 0; i < count; i++) {
        if (event[i].data.u32 == CUE_TAG)
            take_cue();
        else
            store->receive(event[i].data.u32);
    }
}

/* Returns the sample from the end of the warm-up. */
static struct sample run(void)
{
    struct sample first = {0};
    uint64_t now_ns = clock_ns(CLOCK_MONOTONIC);
    load_start(&generator, &result, now_ns);
    for (;;) {
        const uint64_t before_ns = now_ns, progress = generator.begun + ended;
        if (first.at_ns == 0 && now_ns >= generator.counted_ns)
            first = sample();
        if (generator.begun == ended && !load_wants_more(&generator, now_ns))
            break;
        turn(now_ns);
        now_ns = clock_ns(CLOCK_MONOTONIC);
        if (is_polled && generator.begun + ended == progress)
            idle_ns += now_ns - before_ns;
    }
    while (generator.plan.pace != LOAD_CLOSED && generator.due_ns < generator.until_ns)
        load_drop_due(&generator, now_ns);
    return first;
}

static void report(const struct sample *first, const struct sample *last)
{
    static struct histogram latency;
    uint64_t failed = 0;
    for (const struct load_pass *pass = result.pass; pass < result.pass + LOAD_KINDS; pass++) {
        histogram_merge(&latency, &pass->latency);
        failed += pass->refused + pass->unknown;
    }
    const struct load_pass *gets = &result.pass[LOAD_GET];
    if (gets->wrong + gets->not_found != 0)
        errx(1, "%" PRIu64 " values were wrong, %" PRIu64 " missing", gets->wrong, gets->not_found);
    if (first->at_ns == 0 || last->ended == first->ended)
        errx(1, "no call ended after the warm-up");
    const double calls = (double)(last->ended - first->ended);
    const double ns = (double)(last->at_ns - first->at_ns);
    const double busy = 1 - (double)(last->idle_ns - first->idle_ns) / ns;
    printf("{\"seconds\": %f, \"rate\": %f, \"servers\": %f, \"client\": %f, \"p50\": %f, "
           "\"p99\": %f, \"p99.9\": %f, \"written\": %" PRIu64 ", \"deleted\": %" PRIu64
           ", \"failed\": %" PRIu64 ", \"full\": %d}\n",
        ns / 1e9, calls / ns * 1e9, (double)(last->servers_ns - first->servers_ns) / 1e3 / calls,
        (double)(last->own_ns - first->own_ns) * busy / 1e3 / calls,
        (double)histogram_percentile(&latency, 50) / 1e3,
        (double)histogram_percentile(&latency, 99) / 1e3,
        (double)histogram_percentile(&latency, 99.9) / 1e3, result.pass[LOAD_PUT].done,
        result.pass[LOAD_DELETE].done, failed, result.last_failure == TORC_STATUS_FULL);
}

static struct load_plan plan_of(bool is_cued)
{
    const uint32_t reads = (uint32_t)drive_number("reads", 0);
    const uint32_t deletes = (uint32_t)drive_number("deletes", 0);
    const uint32_t value = (uint32_t)drive_number("value", 64);
    const char *draw = drive_text("draw", "uniform");
    const struct load_plan plan = {.keys = (uint64_t)drive_number("keys", 100000),
        .prefix = drive_text("prefix", ""),
        .key_bytes = (uint32_t)drive_number("key", 16),
        .distribution = strcmp(draw, "zipf") == 0   ? LOAD_ZIPFIAN
                        : strcmp(draw, "turn") == 0 ? LOAD_SEQUENTIAL
                                                    : LOAD_UNIFORM,
        .exponent = 0.99,
        .shares = {.gets = reads, .deletes = deletes, .puts = 100 - reads - deletes},
        .sizes = {.min = value, .max = value},
        .window = (uint32_t)drive_number("window", 16),
        .pace = drive_number("rate", 0) > 0 ? LOAD_POISSON : LOAD_CLOSED,
        .rate = drive_number("rate", 0),
        .together = drive_number("together", 0) != 0,
        .calls = (uint64_t)drive_number("calls", 0),
        .duration_ns = (uint64_t)(drive_number("seconds", 1) * 1e9),
        .give_up = 64,
        .warmup_ns = (uint64_t)(drive_number("warmup", is_cued ? CUE_MAX_S : 0) * 1e9)};
    if (plan.keys == 0 || plan.window == 0 || reads + deletes > 100 ||
        plan.key_bytes >= LOAD_KEY_BYTES || strlen(plan.prefix) > LOAD_KEY_BYTES - 24 ||
        (plan.calls != 0 && plan.rate > 0))
        errx(2, "%s", usage);
    return plan;
}

int main(int argc, char **argv)
{
    (void)argc;
    arguments = argv;
    const bool is_cued = drive_number("cued", 0) != 0, is_torc = drive_text("seed", NULL) != NULL;
    const uint32_t clients = (uint32_t)drive_number("clients", 1);
    const struct load_plan plan = plan_of(is_cued);
    if (clients == 0 || is_torc == (drive_text("port", NULL) != NULL))
        errx(2, "%s", usage);
    store = is_torc ? &drive_torc : &drive_resp;
    prctl(PR_SET_TIMERSLACK, 1ul);
    poll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (!load_generator_init(&generator, &plan, clients, store->submit, NULL))
        errx(1, "out of memory");
    store->open(&plan, clients);
    if (is_cued)
        drive_watch(STDIN_FILENO, CUE_TAG);
    const struct sample first = run(), last = sample();
    report(&first, &last);
    return 0;
}
