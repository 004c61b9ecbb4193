/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whether a node could start with the Raft log that lies there: it is read as the node does it.
 */
#include <stdio.h>
#include <stdlib.h>

#include "drivers/host/storage.h"
#include "tools/cli/log.h"

#define RAFT_STATE_MAX                                                                             \
    (64u << 20) /* the largest state of a cluster: only what is used is touched */

static int restore_into(struct host_storage *storage)
{
    const struct raft_config config = {.id = 1, .snapshot_bytes = RAFT_STATE_MAX};
    struct arena arena;
    arena_init(&arena, NULL, 0);
    (void)raft_create(&arena, &config);
    const size_t bytes = arena.used + ARENA_ALIGN;
    uint8_t *memory = calloc(1, bytes);
    if (memory == NULL)
        return -1;
    const size_t skip = -(uintptr_t)memory % ARENA_ALIGN;
    arena_init(&arena, memory + skip, bytes - skip);
    const int result = host_storage_restore(storage, raft_create(&arena, &config));
    free(memory);
    return result;
}

bool log_raft_whole(struct torc_disk *disk, char *why, size_t why_bytes)
{
    struct host_storage *storage = host_storage_create(disk);
    const int result = storage == NULL ? -1 : restore_into(storage);
    snprintf(why, why_bytes, "%s", storage == NULL ? "no memory" : host_storage_why(storage));
    if (storage != NULL)
        host_storage_destroy(storage);
    return result >= 0;
}
