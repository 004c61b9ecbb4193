/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/machine/numa.h"

#include <linux/mempolicy.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SAMPLES 200u

int host_numa_of_worker(
    const struct host_cores *plan, unsigned worker, const char *root, cpu_set_t *cpus)
{
    cpu_set_t nodes, own, both;
    host_cores_read(root, "/sys/devices/system/node/online", &nodes);
    if (CPU_COUNT(&nodes) < 2)
        return -1;
    host_cores_of_worker(plan, worker, &own);
    for (int numa = 0; numa < CPU_SETSIZE; numa++) {
        char path[64];
        if (!CPU_ISSET(numa, &nodes))
            continue;
        snprintf(path, sizeof path, "/sys/devices/system/node/node%d/cpulist", numa);
        host_cores_read(root, path, cpus);
        CPU_AND(&both, &own, cpus);
        if (CPU_COUNT(&both) > 0)
            return CPU_EQUAL(&both, &own) ? numa : -1;
    }
    return -1;
}

int host_numa_percent_on(const void *base, uint64_t bytes, int numa)
{
    unsigned there = 0;
    for (unsigned i = 0; i < SAMPLES; i++) {
        const uint8_t *page = (const uint8_t *)base + bytes / SAMPLES * i + bytes / SAMPLES / 2;
        int found = -1;
        if (syscall(SYS_get_mempolicy, &found, NULL, 0ul, page,
                (unsigned long)(MPOL_F_NODE | MPOL_F_ADDR)) != 0)
            return -1;
        there += found == numa;
    }
    return (int)(100 * there / SAMPLES);
}
