/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/replay.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "drivers/host/machine/measure.h"
#include "engine/replication/log.h"

/* The engine applies an entry only if it has the most that such an entry can need. */
#define SPARE_BLOCKS 131072u

struct replay {
    struct frozen_scan *scan;
    struct backup_job *job;
    replay_visit *visit;
    void *context;

    /* Of the replica that is arriving. */
    struct wire_replica_head head;
    struct wire_writer sessions, entries; /* allocated */
    struct replayed replayed;
    struct ring *plan;
    void *memory;
    size_t memory_bytes;
    bool is_skipped; /* there is no memory for it */
};

static void drop_replica(struct replay *replay)
{
    if (replay->memory != NULL)
        munmap(replay->memory, replay->memory_bytes);
    free(replay->plan);
    free(replay->sessions.out);
    free(replay->entries.out);
    *replay = (struct replay){.scan = replay->scan,
        .job = replay->job,
        .visit = replay->visit,
        .context = replay->context};
}

static bool say_failure(const struct replay *replay, const char *why)
{
    return BACKUP_FAIL(replay->job, TORC_EIO,
        "the last writes of the read-only partition %u cannot be applied: %s; a stopped node can "
        "be backed up with --data-dir",
        replay->head.partition, why);
}

/* Creates a node for one replica. Only pages that get keys take memory. If the system refuses
 * that, the other partitions are still worth saving. */
static bool create_engine(struct replay *replay)
{
    const struct wire_replica_head *head = &replay->head;
    const struct ring_member self = {.id = 1, .workers = 1};
    const uint32_t blocks = head->blocks > head->quota ? head->blocks : head->quota;
    struct node_config config = {.ring = {.cluster = 1,
                                     .epoch = 1,
                                     .partitions = 1,
                                     .replicas = 1,
                                     .members = 1,
                                     .hash = TORC_HASH_XXH3,
                                     .claim = TORC_CLAIM_SPREAD,
                                     .class = {.sessions = head->windows,
                                         .session_window = head->session_window,
                                         .window = 64, /* each entry is applied at once */

                                         .kv_blocks = blocks + SPARE_BLOCKS},
                                     .member = &self},
        .self = self.id,
        .incarnation = 1,
        .log_bytes = log_bytes_min(),
        .vnodes_max = 1,
        .kv_vnodes = 1,
        .membership = {.disk = 1,
            .sessions = (uint16_t)(head->sessions < UINT16_MAX ? head->sessions : UINT16_MAX)}};
    const char *why = "out of memory";
    node_config_defaults(&config);
    if (host_plan_ring(&config.ring, &replay->plan, &why) != 0)
        replay->plan = NULL;
    config.plan = replay->plan;
    replay->memory_bytes = replay->plan != NULL ? node_memory_bytes(&config, NULL, &why) : 0;
    if (replay->memory_bytes == 0)
        return say_failure(replay, why);
    void *memory = mmap(NULL, replay->memory_bytes, PROT_READ | PROT_WRITE,
        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) {
        BACKUP_WARN(replay->job,
            "the system refuses %zu MiB of virtual memory for a copy of the read-only partition "
            "%u; raise ulimit -v, or use a larger machine",
            replay->memory_bytes >> 20, head->partition);
        replay->is_skipped = true;
        return true;
    }
    replay->memory = memory;
    replay->replayed.engine = node_create(&config, memory, replay->memory_bytes, &why);
    return replay->replayed.engine != NULL || say_failure(replay, why);
}

/* Moves as many bytes from the start of a chunk as the writer still lacks. */
static void fill(struct wire_writer *writer, struct torc_bytes *chunk)
{
    const size_t lacking = writer->capacity - writer->bytes;
    const size_t bytes = chunk->bytes < lacking ? chunk->bytes : lacking;
    if (bytes == 0)
        return;
    wire_bytes_put(writer, chunk->data, bytes);
    *chunk = (struct torc_bytes){(const uint8_t *)chunk->data + bytes, chunk->bytes - bytes};
}

static bool allocate(struct wire_writer *writer, size_t bytes)
{
    *writer = (struct wire_writer){.out = malloc(bytes != 0 ? bytes : 1), .capacity = bytes};
    return writer->out != NULL;
}

static bool begin_replica(struct replay *replay, struct torc_bytes *chunk)
{
    struct wire_replica_head *head = &replay->head;
    struct replayed *replayed = &replay->replayed;
    if (chunk->bytes < sizeof *head)
        return say_failure(replay, "its node's answer is too short");
    fill(&(struct wire_writer){.out = (uint8_t *)head, .capacity = sizeof *head}, chunk);
    if (!allocate(&replay->sessions, head->session_bytes) ||
        !allocate(&replay->entries, head->entry_bytes))
        return BACKUP_NO_MEMORY(replay->job);
    if (!create_engine(replay))
        return false;
    if (replay->is_skipped)
        return true;
    const int code = node_salvage_copy_begin(replayed->engine, head, &replayed->replica);
    return code == 0 || say_failure(replay, torc_strerror(code));
}

static bool end_replica(struct replay *replay)
{
    struct replayed *replayed = &replay->replayed;
    if (replay->entries.bytes != replay->entries.capacity)
        return say_failure(replay, "its node's answer is too short");
    const int code = node_salvage_copy_end(replayed->engine, &replayed->replica,
        (struct torc_bytes){replay->sessions.out, replay->sessions.bytes},
        (struct torc_bytes){replay->entries.out, replay->entries.bytes});
    const bool fine = code == 0 ? replay->visit(replay->context, replayed)
                                : say_failure(replay, torc_strerror(code));
    drop_replica(replay);
    return fine;
}

static bool take_chunk(void *context, const struct frozen_partition *partition)
{
    struct replay *replay = context;
    struct replayed *replayed = &replay->replayed;
    struct torc_bytes chunk = partition->chunk;
    TORC_ASSERT(partition->begins == (replayed->engine == NULL && !replay->is_skipped));
    if (partition->begins && !begin_replica(replay, &chunk))
        return false;
    if (replay->is_skipped) {
        const struct frozen_scan *scan = replay->scan;
        if (partition->ends) {
            scan->unread(scan->context, partition->number, scan->replayed[partition->number]);
            drop_replica(replay);
        }
        return true;
    }
    replayed->partition = partition;
    fill(&replay->sessions, &chunk);
    fill(&replay->entries, &chunk);
    const int code = node_salvage_copy_store(replayed->engine, &replayed->replica, chunk);
    if (code != 0)
        return say_failure(replay, torc_strerror(code));
    return !partition->ends || end_replica(replay);
}

bool replay_run(struct frozen_scan *scan, replay_visit *visit, void *context)
{
    struct replay replay = {.scan = scan, .job = scan->job, .visit = visit, .context = context};
    const struct frozen_replicas replicas = {take_chunk, &replay};
    scan->replicas = &replicas;
    scan->since = NULL;
    scan->streams = false;
    const bool fine = frozen_run(scan) == 0;
    scan->replicas = NULL;
    drop_replica(&replay);
    return fine;
}
