/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The part of fuzz-config for the files of /proc, /sys and control groups. Each form feed in the
 * input begins a file: a line with the end of its path, and then its text. The text of a symbolic
 * link is its target.
 */
#include "tests/fuzz/kernel_texts.h"

#include <stdio.h>
#include <string.h>

#include "drivers/host/check/check.h"
#include "drivers/host/machine/cores.h"
#include "drivers/host/machine/memory.h"
#include "drivers/net/dpdk/dpdk_card.h"
#include "drivers/net/dpdk/dpdk_kernel.h"
#include "drivers/net/dpdk/dpdk_memory.h"
#include "engine/base/assert.h"

#define ROOT "/nonexistent"

FILE *open_file(const char *path, const char *mode) __asm__("__wrap_fopen64");
FILE *open_real_file(const char *path, const char *mode) __asm__("__real_fopen64");
ssize_t read_link(const char *path, char *target, size_t bytes) __asm__("__wrap_readlink");
ssize_t read_real_link(const char *path, char *target, size_t bytes) __asm__("__real_readlink");

static char *files; /* NULL: no input is being tried */

FILE *open_file(const char *path, const char *mode)
{
    const size_t path_bytes = strlen(path);
    if (files == NULL || strncmp(path, ROOT, strlen(ROOT)) != 0)
        return open_real_file(path, mode);
    for (char *name = files; (name = strchr(name, '\f')) != NULL;) {
        const size_t bytes = strcspn(++name, "\n");
        if (name[bytes] != 0 && bytes <= path_bytes &&
            memcmp(path + path_bytes - bytes, name, bytes) == 0)
            return fmemopen(name + bytes + 1, strcspn(name + bytes + 1, "\f"), "r");
    }
    return NULL;
}

ssize_t read_link(const char *path, char *target, size_t bytes)
{
    if (files == NULL || strncmp(path, ROOT, strlen(ROOT)) != 0)
        return read_real_link(path, target, bytes);
    FILE *file = open_file(path, "r");
    if (file == NULL)
        return -1;
    const size_t length = fread(target, 1, bytes, file);
    fclose(file);
    return (ssize_t)length;
}

/* An interface is in use if it has the default route, and only if some route names it. */
static void try_routes(const char *text)
{
    static const struct dpdk_device device = {.driver = "net_af_xdp", .iface = "eth0"};
    char use[DPDK_KERNEL_USE_BYTES];
    const bool is_used = dpdk_kernel_uses(ROOT, &device, use);
    const bool has_default_route = dpdk_kernel_loses_default_route(ROOT, &device);
    TORC_ASSERT(is_used == (use[0] != 0));
    TORC_ASSERT(is_used ? strstr(text, device.iface) != NULL : !has_default_route);
}

/* The page size and the limit on mappings matter only for a card behind an IOMMU. */
static void try_mappings(void)
{
    static const struct dpdk_device device = {.cards = 1, .card = {"0000:03:00.0"}};
    const bool splits_pages = dpdk_memory_splits_pages(ROOT, &device);
    const bool is_limited = dpdk_memory_mappable_mib(ROOT, &device) != UINT32_MAX;
    TORC_ASSERT(dpdk_memory_is_mapped(ROOT, &device) || (!splits_pages && !is_limited));
}

void try_kernel_texts(char *text)
{
    static const struct check check = {.root = ROOT};
    char value[16];
    cpu_set_t set;
    if (strchr(text, '\f') == NULL)
        return;
    files = text;
    (void)host_memory_available(ROOT);
    (void)host_memory_limit(ROOT);
    (void)host_cores_limit(ROOT);
    host_cores_read(ROOT, "/sys/devices/system/node/online", &set);
    (void)dpdk_memory_lockable(ROOT);
    (void)dpdk_card_has_mock_iommu(ROOT, "0000:03:00.0");
    const struct dpdk_card *card = dpdk_card_find(ROOT, "0000:03:00.0");
    TORC_ASSERT(card != NULL);
    (void)check_keyed(&check, "/proc/self/status", "CapEff:", value, sizeof value);
    TORC_ASSERT(strchr(value, '\n') == NULL);
    try_routes(text);
    try_mappings();
    files = NULL;
}
