/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The NUMA nodes of processors and pages. The kernel puts a page on the node of the thread that
 * first touches it, but silently takes another node if that one is full. Any thread. `root` is put
 * before /sys: "" except in tests.
 */
#ifndef HOST_MACHINE_NUMA_H
#define HOST_MACHINE_NUMA_H

#include "drivers/host/machine/cores.h"

/* Returns the NUMA node on which a worker runs, and sets *cpus to that node's processors. Returns
 * -1 if the worker may run on several, or the machine has only one. */
int host_numa_of_worker(
    const struct host_cores *plan, unsigned worker, const char *root, cpu_set_t *cpus);

/* Returns how many percent of the touched memory at `base` are on that node, by a sample of its
 * pages; -1 if the kernel does not tell. */
int host_numa_percent_on(const void *base, uint64_t bytes, int numa);

#endif
