/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Processors, clock and limits.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/host/check.h"

#define CAP_IPC_LOCK 14u
#define CPUS_BESIDES 2u  /* for control, the disk and the system */
#define FILES_BASE   64u /* libraries, the trace, DPDK's own */
#define FILES_WORKER 8u  /* a socket or queue, and the segments of a log */
#define MIB          (1ull << 20)

static bool polls(const struct check *check)
{
    return check->config->idle == HOST_IDLE_POLL;
}

static bool is_within(const cpu_set_t *part, const cpu_set_t *whole)
{
    cpu_set_t both;
    CPU_AND(&both, part, whole);
    return CPU_EQUAL(&both, part);
}

static void check_cpus(struct check *check)
{
    const unsigned workers = check->self->workers;
    char online[256];
    cpu_set_t set;
    check_text(check, online, sizeof online, "/sys/devices/system/cpu/online");
    (void)cpu_list_parse(&set, online);
    if (check->cpus == 0) {
        check_say(check, "cpus", CHECK_SKIPPED,
            "this host does not report the processors that a process may use");
    } else if (check->config->cores[0] != 0 && !is_within(&check->cores.workers, &set)) {
        check_say(check, "cpus", CHECK_MISSING,
            "cores is %.100s, but this host has the processors %.100s", check->config->cores,
            online);
        check_mend(check, "correct cores, or leave it out");
    } else if (check->cores.pinned && !is_within(&check->cores.others, &check->cores.workers)) {
        char own[100], others[100];
        cpu_list_format(&check->cores.workers, own, sizeof own);
        cpu_list_format(&check->cores.others, others, sizeof others);
        check_say(check, "cpus", CHECK_OK, "workers on %s, other threads on %s", own, others);
    } else if (check->cpus > workers || (!polls(check) && check->cpus == workers)) {
        check_say(check, "cpus", CHECK_OK, "%u for %u workers", check->cpus, workers);
    } else if (check->cpus == workers) {
        check_say(check, "cpus", CHECK_ADVICE,
            "%u for %u polling workers: no processor is left for the control thread and the system",
            check->cpus, workers);
        check_mend(check, "set workers: %u for this member", workers > 1 ? workers - 1 : 1);
    } else {
        check_say(check, "cpus", polls(check) ? CHECK_MISSING : CHECK_ADVICE,
            "a torcd started from here may use %u processors, but it has %u%s workers", check->cpus,
            workers, polls(check) ? " polling" : "");
        if ((unsigned)CPU_COUNT(&set) >= workers)
            check_mend(check, "taskset -c %s torcd --config FILE", online);
        else
            check_mend(check, "set workers: %u for this member%s", check->cpus,
                polls(check) ? ", or idle: adaptive" : "");
    }
}

static void check_idle_cpus(struct check *check)
{
    const unsigned used = check->self->workers + CPUS_BESIDES;
    const unsigned idle = check->cpus > used ? check->cpus - used : 0;
    if (idle == 0 || check->config->cores[0] != 0 || check->self->workers == TORC_WORKERS_MAX) {
        check_say(check, "idle_cpus", CHECK_SKIPPED, "no processor is left for another worker");
        return;
    }
    const unsigned workers = check->self->workers + idle;
    const bool are_most = 2 * idle > check->cpus;
    check_say(check, "idle_cpus", are_most ? CHECK_ADVICE : CHECK_OK,
        "%u of %u processors stay idle", idle, check->cpus);
    if (are_most)
        check_mend(check, "set workers: %u for this member, unless other programs need them",
            workers < TORC_WORKERS_MAX ? workers : TORC_WORKERS_MAX);
}

static void check_isolation(struct check *check)
{
    char wanted[48];
    if (!polls(check) || !check->cores.pinned) {
        check_say(check, "isolated_cpus", CHECK_SKIPPED, "only idle: poll benefits from them");
        return;
    }
    cpu_list_format(&check->cores.workers, wanted, sizeof wanted);
    if (is_within(&check->cores.workers, &check->cores.isolated)) {
        check_say(check, "isolated_cpus", CHECK_OK, "only workers run on processors %s", wanted);
        return;
    }
    check_say(check, "isolated_cpus", CHECK_ADVICE,
        "workers poll on processors %s, which the kernel also uses for other processes", wanted);
    check_mend(check,
        "add isolcpus=%s nohz_full=%s rcu_nocbs=%s to the kernel's command line, and set cores: %s",
        wanted, wanted, wanted, wanted);
}

static void check_clock(struct check *check)
{
    static const char *const fast[] = {
        "tsc", "kvm-clock", "arch_sys_counter", "hyperv_clocksource_tsc_page", "riscv_clocksource"};
    char now[64], others[256] = "";
    const char *folder = "/sys/devices/system/clocksource/clocksource0";
    if (!check_text(check, now, sizeof now, "%s/current_clocksource", folder)) {
        check_say(check, "clock", CHECK_SKIPPED, "this host does not report its clock source");
        return;
    }
    now[strcspn(now, " ")] = 0;
    for (size_t i = 0; i < sizeof fast / sizeof fast[0]; i++)
        if (strcmp(now, fast[i]) == 0) {
            check_say(check, "clock", CHECK_OK, "%s, read without a system call", now);
            return;
        }
    check_text(check, others, sizeof others, "%s/available_clocksource", folder);
    const bool tsc = strstr(others, "tsc") != NULL;
    check_say(check, "clock", tsc ? CHECK_MISSING : CHECK_ADVICE,
        "%s: each reading of the time is a slow system call, and a worker reads it in each loop",
        now);
    if (tsc)
        check_mend(check, "echo tsc > %s/current_clocksource", folder);
}

/* ---- limits ---- */

/* Only what a device reads and writes by itself is locked: a port that VFIO hands to DPDK. */
static void check_locked(struct check *check)
{
    const uint64_t limit = check_limit(check, "Max locked memory");
    const uint32_t least = dpdk_device_memory_mib(&check->device, (unsigned)check->config->queues,
        (unsigned)check->config->dpdk.descriptors, (unsigned)check->config->mtu);
    const uint32_t mib = least > DPDK_PLAIN_MIB ? least : DPDK_PLAIN_MIB;
    if (check->pci[0] == 0 || check->config->dpdk.hugepages != 0) {
        check_say(check, "locked_memory", CHECK_SKIPPED, "the configuration locks no memory");
    } else if (limit >= mib * MIB || check_capable(check, CAP_IPC_LOCK)) {
        check_say(check, "locked_memory", CHECK_OK, "enough for the network card's buffers");
    } else {
        check_say(check, "locked_memory", CHECK_MISSING,
            "%llu KiB may be locked, but the network card's buffers need %u MiB",
            (unsigned long long)(limit / 1024), mib);
        check_mend(check, "ulimit -l unlimited");
    }
}

static void check_files(struct check *check)
{
    const uint64_t limit = check_limit(check, "Max open files");
    const uint64_t wanted = FILES_BASE + (uint64_t)FILES_WORKER * check->self->workers;
    if (limit >= wanted) {
        check_say(check, "open_files", CHECK_OK, "enough for %u workers", check->self->workers);
        return;
    }
    check_say(check, "open_files", CHECK_MISSING, "%llu may be open, but %u workers need %llu",
        (unsigned long long)limit, check->self->workers, (unsigned long long)wanted);
    check_mend(check, "ulimit -n %llu", (unsigned long long)wanted);
}

/* The folder in which a member keeps its logs. */
static void check_data(struct check *check)
{
    const char *folder = check->config->data_dir;
    if (folder[0] == 0) {
        check_say(check, "data_dir", CHECK_SKIPPED, "the configuration has no data_dir");
    } else if (access(folder, R_OK | W_OK | X_OK) == 0) {
        check_say(check, "data_dir", CHECK_OK, "%s is writable", folder);
    } else {
        check_say(check, "data_dir", CHECK_MISSING, "%.150s: %s", folder, strerror(errno));
        check_mend(
            check, "mkdir -p %.100s && chown %u %.100s", folder, (unsigned)geteuid(), folder);
    }
}

void check_host(struct check *check)
{
    check_cpus(check);
    check_idle_cpus(check);
    check_isolation(check);
    check_clock(check);
    check_size(check);
    check_locked(check);
    check_files(check);
    check_data(check);
}
