/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The pages of a node's memory: on which NUMA node they are, how large they are, and how many may
 * be locked.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/host/check/check.h"
#include "drivers/host/machine/memory.h"
#include "drivers/host/machine/numa.h"
#include "drivers/net/dpdk/dpdk_card.h"

#define THP_PATH   "/sys/kernel/mm/transparent_hugepage/enabled"
#define SIZE_BYTES 32u

static uint64_t numa_bytes(const struct check *check, int numa, const char *field)
{
    char path[CHECK_PATH], key[64], text[64];
    snprintf(path, sizeof path, "/sys/devices/system/node/node%d/meminfo", numa);
    snprintf(key, sizeof key, "Node %d %s:", numa, field);
    return check_keyed(check, path, key, text, sizeof text) ? strtoull(text, NULL, 10) * 1024 : 0;
}

/* Reports a NUMA node that lacks the memory for its workers. The kernel takes the pages of another
 * node rather than give up this one's page cache, so only free memory counts. */
static bool numa_is_short(struct check *check, int numa, unsigned workers)
{
    const uint64_t wanted = check->node_bytes / check->self->workers * workers;
    const uint64_t unused = numa_bytes(check, numa, "MemFree");
    char want[SIZE_BYTES], have[SIZE_BYTES];
    if (wanted <= unused)
        return false;
    host_bytes_text(wanted, want, sizeof want);
    host_bytes_text(unused, have, sizeof have);
    check_say(check, "numa_memory", CHECK_ADVICE,
        "%u workers on NUMA node %d take %s, but it has %s free: the rest is remote, and slower",
        workers, numa, want, have);
    const uint64_t cached =
        numa_bytes(check, numa, "Active(file)") + numa_bytes(check, numa, "Inactive(file)");
    check_mend(check, "%s",
        wanted <= unused + cached ? "sync && sysctl vm.drop_caches=1"
                                  : "lower memory.total, or run one node and one card on each NUMA "
                                    "node, all with the same rack");
    return true;
}

/* Returns false if the workers keep to no NUMA node. */
static bool check_numa_memory(struct check *check)
{
    uint8_t workers_on[CPU_SETSIZE] = {0};
    for (unsigned i = 0; i < check->self->workers; i++) {
        cpu_set_t cpus;
        const int numa = host_numa_of_worker(&check->cores, i, check->root, &cpus);
        if (numa < 0 || check->node_bytes == 0) {
            check_say(check, "numa_memory", CHECK_SKIPPED,
                "only workers that keep to one of several NUMA nodes need it");
            return numa >= 0;
        }
        workers_on[numa]++;
    }
    for (int numa = 0; numa < CPU_SETSIZE; numa++)
        if (workers_on[numa] > 0 && numa_is_short(check, numa, workers_on[numa]))
            return true;
    check_say(check, "numa_memory", CHECK_OK, "each worker's memory fits its NUMA node");
    return true;
}

static void check_balancing(struct check *check)
{
    if (check_number(check, 0, "/proc/sys/kernel/numa_balancing") % 2 == 0) {
        check_say(check, "numa_balancing", CHECK_OK, "the kernel leaves pages where they are");
        return;
    }
    check_say(check, "numa_balancing", CHECK_ADVICE,
        "the kernel interrupts workers with page faults to find their NUMA node, although they "
        "never leave it");
    check_mend(check, "sysctl -w kernel.numa_balancing=0");
}

static void check_thp(struct check *check)
{
    char modes[64];
    if (!check_text(check, modes, sizeof modes, THP_PATH)) {
        check_say(check, "thp", CHECK_SKIPPED, "this kernel has no transparent hugepages");
    } else if (strstr(modes, "[never]") == NULL) {
        check_say(check, "thp", CHECK_OK, "the store can use transparent hugepages");
    } else {
        check_say(check, "thp", CHECK_ADVICE,
            "transparent hugepages are off, so most lookups in a large store miss the TLB");
        check_mend(check, "echo madvise > " THP_PATH);
    }
}

void check_pages(struct check *check)
{
    if (check_numa_memory(check))
        check_balancing(check);
    else
        check_say(check, "numa_balancing", CHECK_SKIPPED,
            "it matters only to workers that keep to one of several NUMA nodes");
    check_thp(check);
}

/* The kernel locks what a card or an AF_XDP socket may read and write. A UIO driver does not count
 * it. */
static uint64_t locked_bytes(const struct check *check)
{
    const struct host_config *config = check->config;
    char driver[64];
    if (config->driver->id == NET_DRIVER_XDP)
        return check_xdp_locked_bytes(check);
    if (check->pci[0] == 0)
        return strcmp(check->device.driver, "net_af_xdp") == 0 ? net_driver_bytes(config) : 0;
    if (config->dpdk.hugepages == 0)
        return (uint64_t)net_driver_dpdk_plain_mib(config, check->root) << 20;
    check_link(check, driver, sizeof driver, "/sys/bus/pci/devices/%s/driver", check->pci);
    const bool is_counted =
        strstr(driver, "uio") == NULL && !dpdk_card_has_mock_iommu(check->root, check->pci);
    if (!is_counted)
        return 0;
    /* DPDK prefers the largest pages, and each is locked as a whole. */
    const bool has_giant_pages =
        check_number(check, 0, "/sys/kernel/mm/hugepages/hugepages-1048576kB/free_hugepages") > 0;
    const uint64_t page = UINT64_C(1) << (has_giant_pages ? 30 : 21);
    return (net_driver_bytes(config) + page - 1) / page * page;
}

void check_locked(struct check *check)
{
    const uint64_t limit = dpdk_memory_lockable(check->root), wanted = locked_bytes(check);
    if (wanted == 0) {
        check_say(check, "locked_memory", CHECK_SKIPPED, "the configuration locks no memory");
    } else if (limit >= wanted) {
        check_say(check, "locked_memory", CHECK_OK, "enough for the network card's buffers");
    } else {
        check_say(check, "locked_memory", CHECK_MISSING,
            "%llu KiB may be locked, but the network card's buffers need %llu MiB",
            (unsigned long long)(limit >> 10), (unsigned long long)((wanted - 1) >> 20) + 1);
        check_mend(check, "ulimit -l unlimited");
        if (check->dpdk)
            check_explains_port(check);
    }
}
