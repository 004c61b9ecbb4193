/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/sim.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <torc/error.h>

#include "drivers/disk/sim_memory.h"
#include "engine/base/prng.h"

#define SIM_SECTOR     512u
#define SIM_MARK_LEVEL 5u /* from which streams have span marks */

struct sim_file {
    uint32_t stream;
    uint32_t dead; /* enum torc_disk_outcome: what everything asked of it comes to */
    uint64_t segment, first_batch;
    uint64_t bytes;
    uint64_t end; /* all behind is 0: never written */
    uint8_t *data;
    bool is_missing; /* somebody has deleted it, and the span mark still names it */
};

/* Under way, or completed and not yet fetched. */
struct sim_request {
    struct torc_disk_request asked;
    uint8_t *copy; /* of the data as it was asked for */
    uint64_t at_ns;
    enum torc_disk_outcome outcome;
    bool done;
    bool lacks_spare; /* a START of Raft's log that has left no space for the next one */
};

/* Written by a process that crashed, and not synced by the next. */
struct sim_range {
    uint32_t stream;
    uint64_t segment, offset, bytes;
};

struct sim_unreadable {
    uint32_t stream;
    uint64_t segment, offset; /* of the block */
};

struct sim {
    struct torc_disk disk;
    struct disk_sim_faults faults;
    struct disk_sim_counters counters;
    struct prng prng;
    uint64_t now_ns, hangs_ns, more_ns; /* the last two: as disk_sim_sick was told */
    uint64_t busy_ns;                   /* until then, earlier requests use all of its rate */
    struct disk_sim_lock lock;
    struct torc_disk_stop stop;
    uint8_t spares; /* bits: the streams of Raft's log that have space for their next segment */
    struct sim_file *file;
    struct sim_request *request; /* in the order of submit */
    struct sim_range *range;
    struct sim_unreadable *unreadable;
    uint32_t files, file_capacity, requests, request_capacity, ranges, range_capacity;
    uint32_t unreadables, unreadable_capacity;
    struct {
        uint32_t stream, what, skip;
        enum torc_disk_outcome outcome; /* OK: nothing planned */
    } plan;
};

static uint64_t sim_random(struct sim *sim, uint64_t below)
{
    return below == 0 ? 0 : (uint64_t)((unsigned __int128)prng_next(&sim->prng) * below >> 64);
}

static bool sim_chance(struct sim *sim, uint32_t of_65536)
{
    return of_65536 > 0 && sim_random(sim, 65536) < of_65536;
}

/* Returns the array, with space for one more element of `size` bytes. */
static void *sim_grow(void *array, uint32_t count, uint32_t *capacity, size_t size)
{
    if (count < *capacity)
        return array;
    *capacity = *capacity == 0 ? 16 : *capacity * 2;
    void *grown = realloc(array, *capacity * size);
    if (grown == NULL)
        abort();
    return grown;
}

static struct sim_file *sim_find(struct sim *sim, uint32_t stream, uint64_t segment)
{
    for (uint32_t i = 0; i < sim->files; i++) {
        if (sim->file[i].stream == stream && sim->file[i].segment == segment)
            return &sim->file[i];
    }
    return NULL;
}

static void sim_put(struct sim_file *file, uint64_t offset, const void *data, uint64_t bytes)
{
    memcpy(file->data + offset, data, bytes);
    const uint64_t end = (offset + bytes + TORC_DISK_BLOCK - 1) / TORC_DISK_BLOCK * TORC_DISK_BLOCK;
    if (end > file->end)
        file->end = end < file->bytes ? end : file->bytes;
}

uint64_t disk_sim_bytes(const struct torc_disk *disk)
{
    const struct sim *sim = (const struct sim *)disk;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < sim->files; i++)
        bytes += sim->file[i].is_missing ? 0 : sim->file[i].bytes;
    return bytes;
}

uint32_t disk_sim_under_way(const struct torc_disk *disk)
{
    const struct sim *sim = (const struct sim *)disk;
    uint32_t count = 0;
    for (uint32_t i = 0; i < sim->requests; i++)
        count += !sim->request[i].done;
    return count;
}

const struct disk_sim_counters *disk_sim_counters(const struct torc_disk *disk)
{
    return &((const struct sim *)disk)->counters;
}

static void sim_remove_file(struct sim *sim, struct sim_file *file)
{
    const struct sim_file gone = *file;
    *file = sim->file[--sim->files];
    sim_unmap(gone.data, gone.bytes);
    for (uint32_t i = sim->unreadables; i-- > 0;) /* a later file of this name has other blocks */
        if (sim->unreadable[i].stream == gone.stream && sim->unreadable[i].segment == gone.segment)
            sim->unreadable[i] = sim->unreadable[--sim->unreadables];
}

static struct sim_file *sim_make_file(struct sim *sim, const struct torc_disk_request *asked)
{
    sim->file = sim_grow(sim->file, sim->files, &sim->file_capacity, sizeof *sim->file);
    struct sim_file *file = &sim->file[sim->files++];
    *file = (struct sim_file){.stream = asked->stream,
        .segment = asked->segment,
        .first_batch = asked->batch,
        .bytes = asked->reserve,
        .data = sim_map(asked->reserve)};
    return file;
}

/* ---- requests ---- */

/* False for what no engine should request: a write outside a segment, over earlier data, or to a
 * segment that was not started. */
static bool sim_sensible(struct sim *sim, const struct torc_disk_request *asked)
{
    const struct sim_file *file = sim_find(sim, asked->stream, asked->segment);
    if ((asked->data == NULL) != (asked->what == TORC_DISK_DELETE))
        return false;
    switch (asked->what) {
    case TORC_DISK_START:
        return file == NULL && asked->bytes == TORC_DISK_BLOCK && asked->reserve >= asked->bytes &&
               asked->segment > 0 && asked->batch > 0;
    case TORC_DISK_WRITE:
        if (file == NULL || asked->bytes == 0 || (asked->offset | asked->bytes) % TORC_DISK_BLOCK)
            return false;
        if (asked->offset < TORC_DISK_BLOCK || asked->offset > file->bytes ||
            asked->bytes > file->bytes - asked->offset)
            return false;
        return asked->offset >= file->end || sim_blank(file->data + asked->offset, asked->bytes) ||
               file->dead != TORC_DISK_OK;
    case TORC_DISK_DELETE: /* of Raft's log one of the two copies may lack it */
        return file != NULL || asked->stream == TORC_DISK_STREAM_RAFT ||
               asked->stream == TORC_DISK_STREAM_COPY;
    default:
        return false;
    }
}

static bool sim_planned(struct sim *sim, const struct torc_disk_request *asked)
{
    if (sim->plan.outcome == TORC_DISK_OK || sim->plan.stream != asked->stream ||
        (sim->plan.what != 0 && sim->plan.what != asked->what))
        return false;
    return sim->plan.skip == 0 || sim->plan.skip-- == 0;
}

/* Returns the stream's bit in `spares`, or 0 for a worker's stream. */
static uint8_t sim_spare_bit(uint32_t stream)
{
    return stream == TORC_DISK_STREAM_RAFT ? 1 : stream == TORC_DISK_STREAM_COPY ? 2 : 0;
}

static bool sim_has_space(const struct sim *sim, uint64_t bytes)
{
    return sim->faults.capacity == 0 || disk_sim_bytes(&sim->disk) + bytes <= sim->faults.capacity;
}

static enum torc_disk_outcome sim_outcome(struct sim *sim, const struct torc_disk_request *asked)
{
    if (!sim_sensible(sim, asked)) {
        sim->counters.misused++;
        /* As with files, the removal of a segment that is not there succeeds. */
        return asked->what == TORC_DISK_DELETE ? TORC_DISK_OK : TORC_DISK_FAILED;
    }
    if (sim_planned(sim, asked)) {
        const enum torc_disk_outcome outcome = sim->plan.outcome;
        sim->plan.outcome = TORC_DISK_OK;
        return outcome;
    }
    if (asked->what == TORC_DISK_START && (sim->spares & sim_spare_bit(asked->stream)) == 0 &&
        !sim_has_space(sim, asked->reserve))
        return TORC_DISK_NO_SPACE;
    return sim_chance(sim, sim->faults.failure) ? TORC_DISK_FAILED : TORC_DISK_OK;
}

/* Returns when the disk has taken the bytes, behind those of earlier requests. */
static uint64_t sim_transfer(struct sim *sim, uint64_t bytes)
{
    if (sim->faults.rate == 0)
        return sim->now_ns;
    if (sim->busy_ns < sim->now_ns)
        sim->busy_ns = sim->now_ns;
    sim->busy_ns += bytes * 1000000000 / sim->faults.rate;
    return sim->busy_ns;
}

static uint32_t sim_submit(
    struct torc_disk *disk, const struct torc_disk_request *request, uint32_t count)
{
    struct sim *sim = (struct sim *)disk;
    for (uint32_t i = 0; i < count; i++) {
        sim->request =
            sim_grow(sim->request, sim->requests, &sim->request_capacity, sizeof *sim->request);
        struct sim_request *under_way = &sim->request[sim->requests++];
        *under_way = (struct sim_request){.asked = request[i],
            .outcome = sim_outcome(sim, &request[i]),
            .at_ns = sim->faults.delay_ns + sim_random(sim, sim->faults.jitter_ns)};
        under_way->at_ns += sim_transfer(sim, request[i].bytes);
        if (sim_chance(sim, sim->faults.straggle))
            under_way->at_ns += sim->faults.straggle_ns;
        if (request[i].what == TORC_DISK_DELETE)
            under_way->at_ns += sim->faults.removal_ns;
        under_way->at_ns += sim->more_ns;
        if (under_way->at_ns < sim->hangs_ns)
            under_way->at_ns = sim->hangs_ns;
        if (request[i].data != NULL) {
            under_way->copy = malloc(request[i].bytes);
            if (under_way->copy == NULL)
                abort();
            memcpy(under_way->copy, request[i].data, request[i].bytes);
        }
    }
    return count;
}

/* Writes some of the sectors: after a power cut any, after a process's end those up to some. */
static void sim_write(struct sim *sim, struct sim_file *file, const struct sim_request *request,
    enum disk_sim_crash crash)
{
    const uint64_t offset = request->asked.what == TORC_DISK_START ? 0 : request->asked.offset;
    const uint32_t bytes = request->asked.bytes;
    const uint64_t how = sim_random(sim, 4);
    const uint32_t part = (uint32_t)sim_random(sim, bytes / SIM_SECTOR + 1) * SIM_SECTOR;
    for (uint32_t at = 0; at < bytes; at += SIM_SECTOR) {
        bool keep = at < part; /* a beginning */
        if (crash == DISK_SIM_POWER && how > 0)
            keep = how == 1 ? at >= part : sim_random(sim, 2) == 0;
        if (keep)
            sim_put(file, offset + at, request->copy + at, SIM_SECTOR);
    }
}

static void sim_refuse(struct sim *sim, struct sim_request *request)
{
    const struct torc_disk_request *asked = &request->asked;
    struct sim_file *file = sim_find(sim, asked->stream, asked->segment);
    if (request->outcome == TORC_DISK_NO_SPACE)
        sim->counters.without_space++;
    else
        sim->counters.failed++;
    if (file == NULL || asked->what == TORC_DISK_DELETE)
        return;
    if (asked->what == TORC_DISK_WRITE && file->dead == TORC_DISK_OK &&
        asked->offset + asked->bytes <= file->bytes)
        sim_write(sim, file, request, DISK_SIM_POWER);
    file->dead = request->outcome;
}

static void sim_carry_out(struct sim *sim, struct sim_request *request)
{
    const struct torc_disk_request *asked = &request->asked;
    const uint8_t spare = sim_spare_bit(asked->stream);
    struct sim_file *file = sim_find(sim, asked->stream, asked->segment);
    if (asked->what == TORC_DISK_START) {
        file = sim_make_file(sim, asked);
        sim->counters.started++;
        request->lacks_spare = spare != 0 && !sim_has_space(sim, asked->reserve);
        sim->spares = request->lacks_spare ? sim->spares & ~spare : sim->spares | spare;
    } else if (file == NULL) {
        sim->counters.misused += asked->what != TORC_DISK_DELETE;
        return;
    } else if (asked->what == TORC_DISK_DELETE) {
        sim->spares |= file->is_missing ? 0 : spare;
        sim_remove_file(sim, file);
        sim->counters.deleted++;
        return;
    } else {
        sim->counters.written++;
    }
    if (request->copy != NULL)
        sim_put(file, asked->offset, request->copy, asked->bytes);
    sim->counters.bytes += asked->bytes;
}

static void sim_finish(struct sim *sim, struct sim_request *request)
{
    const struct torc_disk_request *asked = &request->asked;
    const struct sim_file *file = sim_find(sim, asked->stream, asked->segment);
    if (request->copy != NULL && memcmp(request->copy, asked->data, asked->bytes) != 0)
        sim->counters.unpinned++;
    if (file != NULL && file->dead != TORC_DISK_OK && asked->what != TORC_DISK_DELETE) {
        request->outcome = (enum torc_disk_outcome)file->dead;
        sim->counters.refused++;
    }
    if (request->outcome == TORC_DISK_OK)
        sim_carry_out(sim, request);
    else
        sim_refuse(sim, request);
    request->done = true;
}

void disk_sim_sick(struct torc_disk *disk, uint64_t until_ns, uint64_t more_ns)
{
    struct sim *sim = (struct sim *)disk;
    for (uint32_t i = 0; i < sim->requests; i++) {
        struct sim_request *one = &sim->request[i];
        if (!one->done && (one->at_ns < until_ns || one->at_ns == sim->hangs_ns))
            one->at_ns = until_ns;
    }
    sim->hangs_ns = until_ns;
    sim->more_ns = more_ns;
}

void disk_sim_now(struct torc_disk *disk, uint64_t now_ns)
{
    struct sim *sim = (struct sim *)disk;
    sim->now_ns = now_ns;
    for (;;) {
        struct sim_request *next = NULL;
        for (uint32_t i = 0; i < sim->requests; i++) {
            struct sim_request *one = &sim->request[i];
            if (!one->done && one->at_ns <= now_ns && (next == NULL || one->at_ns < next->at_ns))
                next = one;
        }
        if (next == NULL)
            return;
        sim_finish(sim, next);
    }
}

uint64_t disk_sim_next_of(const struct torc_disk *disk, uint32_t stream)
{
    const struct sim *sim = (const struct sim *)disk;
    uint64_t next_ns = UINT64_MAX;
    for (uint32_t i = 0; i < sim->requests; i++) {
        const struct sim_request *one = &sim->request[i];
        const bool counts = !one->done || one->asked.stream == stream || stream == DISK_SIM_ANY;
        if (counts && one->at_ns < next_ns)
            next_ns = one->at_ns;
    }
    return next_ns;
}

static uint32_t sim_complete(
    struct torc_disk *disk, uint32_t stream, struct torc_disk_completion *completion, uint32_t max)
{
    struct sim *sim = (struct sim *)disk;
    uint32_t count = 0;
    for (uint32_t i = 0; i < sim->requests && count < max;) {
        const struct sim_request *one = &sim->request[i];
        if (!one->done || one->asked.stream != stream) {
            i++;
            continue;
        }
        completion[count++] = (struct torc_disk_completion){.what = one->asked.what,
            .stream = stream,
            .segment = one->asked.segment,
            .batch = one->asked.batch,
            .outcome = one->outcome,
            .error = one->outcome == TORC_DISK_FAILED                         ? EIO
                     : one->outcome == TORC_DISK_NO_SPACE || one->lacks_spare ? ENOSPC
                                                                              : 0};
        free(sim->request[i].copy);
        sim->requests--;
        memmove(&sim->request[i], &sim->request[i + 1], (sim->requests - i) * sizeof *sim->request);
    }
    return count;
}

/* ---- crashes ---- */

static void sim_crash_request(
    struct sim *sim, struct sim_request *request, enum disk_sim_crash crash)
{
    const struct torc_disk_request *asked = &request->asked;
    struct sim_file *file = sim_find(sim, asked->stream, asked->segment);
    if (sim_random(sim, 4) == 0 || request->outcome != TORC_DISK_OK ||
        (file != NULL && file->dead != TORC_DISK_OK)) {
        sim->counters.lost++;
        return;
    }
    if (asked->what == TORC_DISK_START)
        file = sim_make_file(sim, asked);
    if (file == NULL || asked->what == TORC_DISK_DELETE) {
        if (file != NULL)
            sim_remove_file(sim, file);
        return;
    }
    if (sim_random(sim, 4) == 0)
        sim_put(file, asked->offset, request->copy, asked->bytes);
    else
        sim_write(sim, file, request, crash);
    sim->counters.torn++;
    if (crash == DISK_SIM_PROCESS) {
        sim->range = sim_grow(sim->range, sim->ranges, &sim->range_capacity, sizeof *sim->range);
        sim->range[sim->ranges++] = (struct sim_range){.stream = asked->stream,
            .segment = asked->segment,
            .offset = asked->what == TORC_DISK_START ? 0 : asked->offset,
            .bytes = asked->bytes};
    }
}

/* Loses random sectors of what a crashed process wrote and no later one synced. */
static void sim_lose_ranges(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->ranges; i++) {
        const struct sim_range *range = &sim->range[i];
        const struct sim_file *file = sim_find(sim, range->stream, range->segment);
        for (uint64_t at = 0; file != NULL && at < range->bytes; at += SIM_SECTOR) {
            if (sim_random(sim, 2) == 0)
                memset(file->data + range->offset + at, 0, SIM_SECTOR);
        }
    }
    sim->ranges = 0;
}

static int sim_lock(struct torc_disk *disk, uint16_t level)
{
    struct sim *sim = (struct sim *)disk;
    if (sim->lock.level < level && sim->now_ns >= sim->lock.hangs_ns)
        sim->lock.level = level;
    return sim->lock.level >= level;
}

static int sim_mark_stop(struct torc_disk *disk, const struct torc_disk_stop *stop)
{
    ((struct sim *)disk)->stop = *stop;
    return 0;
}

static const struct torc_disk_stop *sim_last_stop(const struct torc_disk *disk)
{
    return &((const struct sim *)disk)->stop;
}

struct disk_sim_lock *disk_sim_lock(struct torc_disk *disk)
{
    return &((struct sim *)disk)->lock;
}

void disk_sim_crash(struct torc_disk *disk, enum disk_sim_crash crash)
{
    struct sim *sim = (struct sim *)disk;
    for (uint32_t i = 0; i < sim->requests; i++) {
        if (!sim->request[i].done)
            sim_crash_request(sim, &sim->request[i], crash);
        free(sim->request[i].copy);
    }
    sim->requests = 0;
    sim->busy_ns = 0;
    if (crash == DISK_SIM_POWER)
        sim_lose_ranges(sim);
    for (uint32_t i = 0; i < sim->files; i++)
        sim->file[i].dead = TORC_DISK_OK;
    sim->plan.outcome = TORC_DISK_OK;
    disk->fresh = false;
}

void disk_sim_wipe(struct torc_disk *disk)
{
    struct sim *sim = (struct sim *)disk;
    disk_sim_crash(disk, DISK_SIM_POWER);
    for (uint32_t i = 0; i < sim->files; i++)
        sim_unmap(sim->file[i].data, sim->file[i].bytes);
    sim->files = sim->unreadables = sim->lock.level = sim->spares = 0;
    sim->stop = (struct torc_disk_stop){0};
    for (unsigned i = 0; i < sizeof disk->identity.disk; i++)
        disk->identity.disk[i] = (uint8_t)prng_next(&sim->prng);
    disk->fresh = true;
}

struct disk_sim_copy {
    struct torc_disk disk;
    struct disk_sim_lock lock;
    struct torc_disk_stop stop;
    uint32_t files;
    struct sim_file file[];
};

struct disk_sim_copy *disk_sim_save(const struct torc_disk *disk)
{
    const struct sim *sim = (const struct sim *)disk;
    struct disk_sim_copy *copy = malloc(sizeof *copy + sim->files * sizeof *copy->file);
    if (copy == NULL)
        abort();
    *copy = (struct disk_sim_copy){*disk, sim->lock, sim->stop, sim->files};
    for (uint32_t i = 0; i < sim->files; i++) {
        copy->file[i] = sim->file[i];
        copy->file[i].dead = TORC_DISK_OK;
        copy->file[i].data = sim_map(sim->file[i].bytes);
        memcpy(copy->file[i].data, sim->file[i].data, sim->file[i].end);
    }
    return copy;
}

void disk_sim_set_back(struct torc_disk *disk, struct disk_sim_copy *copy)
{
    struct sim *sim = (struct sim *)disk;
    disk_sim_wipe(disk);
    for (uint32_t i = 0; i < copy->files; i++) {
        sim->file = sim_grow(sim->file, sim->files, &sim->file_capacity, sizeof *sim->file);
        sim->file[sim->files++] = copy->file[i];
    }
    sim->lock = copy->lock;
    sim->stop = copy->stop;
    disk->identity = copy->disk.identity;
    disk->fresh = false;
    free(copy);
}

void disk_sim_copy_free(struct disk_sim_copy *copy)
{
    for (uint32_t i = 0; copy != NULL && i < copy->files; i++)
        sim_unmap(copy->file[i].data, copy->file[i].bytes);
    free(copy);
}

void disk_sim_fail(struct torc_disk *disk, uint32_t stream, uint32_t what, uint32_t skip,
    enum torc_disk_outcome outcome)
{
    struct sim *sim = (struct sim *)disk;
    sim->plan.stream = stream;
    sim->plan.what = what;
    sim->plan.skip = skip;
    sim->plan.outcome = outcome;
}

bool disk_sim_flip(
    struct torc_disk *disk, uint32_t stream, uint64_t segment, uint64_t offset, uint8_t bits)
{
    struct sim_file *file = sim_find((struct sim *)disk, stream, segment);
    if (file == NULL || offset >= file->bytes)
        return false;
    const uint8_t flipped = file->data[offset] ^ bits;
    sim_put(file, offset, &flipped, 1);
    return true;
}

void disk_sim_lose_end(struct torc_disk *disk, uint32_t stream, uint64_t segment, uint64_t offset,
    enum disk_sim_end how)
{
    struct sim_file *file = sim_find((struct sim *)disk, stream, segment);
    if (file == NULL || offset > file->end)
        abort();
    memset(file->data + offset, 0, file->end - offset);
    if (how == DISK_SIM_CUT)
        file->end = offset;
}

void disk_sim_lose_file(struct torc_disk *disk, uint32_t stream, uint64_t segment)
{
    struct sim *sim = (struct sim *)disk;
    struct sim_file *file = sim_find(sim, stream, segment);
    if (file == NULL)
        abort();
    bool has_older = false, has_newer = false;
    for (uint32_t i = 0; i < sim->files; i++) {
        has_older |= sim->file[i].stream == stream && sim->file[i].segment < segment;
        has_newer |= sim->file[i].stream == stream && sim->file[i].segment > segment;
    }
    if (sim->lock.level < SIM_MARK_LEVEL || (has_older && has_newer))
        sim_remove_file(sim, file);
    else
        file->is_missing = true;
}

void disk_sim_unreadable(struct torc_disk *disk, uint32_t stream, uint64_t segment, uint64_t offset)
{
    struct sim *sim = (struct sim *)disk;
    sim->unreadable = sim_grow(
        sim->unreadable, sim->unreadables, &sim->unreadable_capacity, sizeof *sim->unreadable);
    sim->unreadable[sim->unreadables++] = (struct sim_unreadable){
        .stream = stream, .segment = segment, .offset = offset - offset % TORC_DISK_BLOCK};
}

/* ---- reading ---- */

static int sim_list(
    struct torc_disk *disk, uint32_t stream, struct torc_disk_segment *segment, uint32_t max)
{
    const struct sim *sim = (const struct sim *)disk;
    uint64_t above = 0;
    int count = 0;
    for (;;) {
        const struct sim_file *next = NULL;
        for (uint32_t i = 0; i < sim->files; i++) {
            const struct sim_file *file = &sim->file[i];
            if (file->stream == stream && file->segment > above &&
                (next == NULL || file->segment < next->segment))
                next = file;
        }
        if (next == NULL)
            return count;
        above = next->segment;
        if ((uint32_t)count < max)
            segment[count] = (struct torc_disk_segment){.segment = next->segment,
                .first_batch = next->first_batch,
                .bytes = next->is_missing ? 2 * (uint64_t)TORC_DISK_BLOCK : next->bytes};
        count++;
    }
}

/* Fills unreadable blocks with their pattern. Returns how many bytes of `data` are set. */
static uint64_t sim_mark_unreadable(
    struct sim *sim, const struct sim_file *file, uint8_t *data, uint64_t bytes, uint64_t end)
{
    for (uint32_t i = 0; i < sim->unreadables; i++) {
        const struct sim_unreadable *one = &sim->unreadable[i];
        if (one->stream != file->stream || one->segment != file->segment ||
            one->offset + TORC_DISK_BLOCK > (bytes < file->bytes ? bytes : file->bytes))
            continue;
        if (one->offset + TORC_DISK_BLOCK > end) {
            memset(data + end, 0, one->offset + TORC_DISK_BLOCK - end);
            end = one->offset + TORC_DISK_BLOCK;
        }
        memset(data + one->offset, TORC_DISK_UNREADABLE, TORC_DISK_BLOCK);
        sim->disk.unreadable++;
    }
    return end;
}

static int64_t sim_read(struct torc_disk *disk, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes)
{
    struct sim *sim = (struct sim *)disk;
    const struct sim_file *file = sim_find(sim, stream, segment->segment);
    if (file == NULL || file->is_missing)
        return -TORC_ENOTFOUND;
    for (uint32_t i = 0; i < sim->ranges;) {
        if (sim->range[i].stream == stream && sim->range[i].segment == segment->segment)
            sim->range[i] = sim->range[--sim->ranges];
        else
            i++;
    }
    /* there may be megabytes of zeros behind a few batches */
    const uint64_t end = bytes < file->end ? bytes : file->end;
    memcpy(data, file->data, end);
    return (int64_t)sim_mark_unreadable(sim, file, data, bytes, end);
}

/* ---- life ---- */

void disk_sim_hold(struct torc_disk *disk, uint64_t capacity)
{
    ((struct sim *)disk)->faults.capacity = capacity;
}

void disk_sim_mend(struct torc_disk *disk, uint64_t delay_ns)
{
    struct sim *sim = (struct sim *)disk;
    sim->faults = (struct disk_sim_faults){.delay_ns = delay_ns};
    for (uint32_t i = 0; i < sim->requests; i++)
        if (!sim->request[i].done)
            sim->request[i].outcome = TORC_DISK_OK;
}

void disk_sim_destroy(struct torc_disk *disk)
{
    struct sim *sim = (struct sim *)disk;
    for (uint32_t i = 0; i < sim->requests; i++)
        free(sim->request[i].copy);
    for (uint32_t i = 0; i < sim->files; i++)
        sim_unmap(sim->file[i].data, sim->file[i].bytes);
    free(sim->request);
    free(sim->file);
    free(sim->range);
    free(sim->unreadable);
    free(sim);
}

void disk_sim_faults(struct torc_disk *disk, const struct disk_sim_faults *faults)
{
    ((struct sim *)disk)->faults = *faults;
}

struct torc_disk *disk_sim_create(
    uint64_t seed, const struct torc_disk_identity *identity, const struct disk_sim_faults *faults)
{
    static const struct torc_disk_ops ops = {.name = "sim",
        .submit = sim_submit,
        .complete = sim_complete,
        .list = sim_list,
        .read = sim_read,
        .close = disk_sim_destroy,
        .lock = sim_lock,
        .mark_stop = sim_mark_stop,
        .last_stop = sim_last_stop};
    struct sim *sim = calloc(1, sizeof *sim);
    if (sim == NULL)
        abort();
    sim->disk = (struct torc_disk){.ops = &ops, .identity = *identity, .fresh = true};
    sim->prng.state = seed;
    sim->faults = *faults;
    return &sim->disk;
}
