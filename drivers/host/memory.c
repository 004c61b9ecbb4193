/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/memory.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#include <torc/error.h>

#ifndef MADV_POPULATE_WRITE /* glibc before 2.35 */
#define MADV_POPULATE_WRITE 23
#endif

#define PAGE_BYTES 4096u
#define SUM_BYTES  400u

void host_bytes_text(uint64_t bytes, char *text, size_t text_bytes)
{
    static const char *const unit[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    double value = (double)bytes;
    size_t i = 0;
    for (; value >= 1024 && i + 1 < sizeof unit / sizeof unit[0]; i++)
        value /= 1024;
    snprintf(text, text_bytes, i == 0 ? "%.0f %s" : "%.1f %s", value, unit[i]);
}

void host_memory_sum(
    uint64_t bytes, const struct node_memory_term *terms, char *text, size_t text_bytes)
{
    char size[32];
    size_t used = 0;
    for (const struct node_memory_term *i = terms; i->name != NULL && used < text_bytes; i++) {
        host_bytes_text(i->bytes, size, sizeof size);
        used += (size_t)snprintf(
            text + used, text_bytes - used, "%s%s %s", i == terms ? "" : " + ", i->name, size);
    }
    host_bytes_text(bytes, size, sizeof size);
    if (used < text_bytes)
        snprintf(text + used, text_bytes - used, " = %s", size);
}

/* Returns memory whose pages are all present, or NULL. */
static void *map_populated(uint64_t bytes)
{
    uint8_t *base = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (base == MAP_FAILED)
        return NULL;
    madvise(base, bytes, MADV_HUGEPAGE); /* without huge pages, small ones are used */
    if (madvise(base, bytes, MADV_POPULATE_WRITE) == 0)
        return base;
    if (errno != EINVAL) {
        munmap(base, bytes);
        return NULL;
    }
    for (uint64_t at = 0; at < bytes; at += PAGE_BYTES) /* a kernel before 5.14 */
        *(volatile uint8_t *)(base + at) = 0;
    return base;
}

int host_memory_take(struct host_memory *memory, uint64_t bytes,
    const struct node_memory_term *terms, char *error, size_t error_bytes)
{
    char sum[SUM_BYTES], have[32];
    const uint64_t available = host_memory_available("");
    memory->bytes = (bytes + PAGE_BYTES - 1) & ~(uint64_t)(PAGE_BYTES - 1);
    const bool fits = memory->bytes >= bytes && memory->bytes <= available;
    memory->base = fits ? map_populated(memory->bytes) : NULL;
    if (memory->base != NULL)
        return 0;
    host_memory_sum(bytes, terms, sum, sizeof sum);
    host_bytes_text(available, have, sizeof have);
    snprintf(error, error_bytes,
        "memory: too little: %s available, needed: %s; lower memory.kv or memory.log", have, sum);
    return -TORC_ENOMEM;
}

void host_memory_free(struct host_memory *memory)
{
    if (memory->base != NULL)
        munmap(memory->base, memory->bytes);
    memory->base = NULL;
}
