/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/posix_upkeep.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "drivers/os.h"

/* The spare gets an eighth of the disk's time. With more, some syncs take several times as long. */
#define UPKEEP_SHARE      8u
/* Zeros save each sync a wait for the file system's journal, but double the bytes that the disk
 * writes. They are worth that only while batches are shorter than this on average. */
#define UPKEEP_LONG_BYTES 32768u
#define UPKEEP_AVERAGED   32u /* batches */

#define UPKEEP_FREE_BYTES (1 << 20) /* freed at once */
#define UPKEEP_FREE_SHARE 4u /* freeing gets a quarter of the disk's time, if that suffices */

/* True if the stream must go on when the disk is full, as Raft's log must (rule J12). */
static bool upkeep_keeps_reserve(const struct upkeep *upkeep)
{
    const bool is_rafts = upkeep->config.stream == TORC_DISK_STREAM_RAFT ||
                          upkeep->config.stream == TORC_DISK_STREAM_COPY;
    return is_rafts && upkeep->config.spare_bytes != 0;
}

/* Allocates the spare at once, unless there is one. Call it with the spare's mutex. */
static void upkeep_allocate(struct upkeep *upkeep)
{
    if (upkeep->spare.fd >= 0)
        return;
    upkeep->spare.bytes = upkeep->segment_bytes;
    (void)segment_spare_step(upkeep->config.folder, upkeep->config.stream, &upkeep->spare);
}

/* ---- the work; each function is called with the mutex, and releases it meanwhile ---- */

/* Takes one step towards a complete spare, and returns when the next one may follow. The file is
 * allocated even if it gets no zeros, since it is also the stream's reserve on a full disk. */
static uint64_t upkeep_prepare(struct upkeep *upkeep)
{
    const bool wants_zeros =
        __atomic_load_n(&upkeep->batch_bytes, __ATOMIC_RELAXED) < UPKEEP_LONG_BYTES;
    upkeep->spare_is_due = false;
    (void)pthread_mutex_unlock(&upkeep->mutex);

    (void)pthread_mutex_lock(&upkeep->spare_mutex);
    const uint64_t begun_ns = os_clock_ns(CLOCK_MONOTONIC);
    const bool has_more =
        (upkeep->spare.fd < 0 || wants_zeros) &&
        segment_spare_step(upkeep->config.folder, upkeep->config.stream, &upkeep->spare);
    const uint64_t worked_ns = os_clock_ns(CLOCK_MONOTONIC) - begun_ns;
    (void)pthread_mutex_unlock(&upkeep->spare_mutex);

    (void)pthread_mutex_lock(&upkeep->mutex);
    upkeep->spare_is_due |= has_more;
    return begun_ns + UPKEEP_SHARE * worked_ns;
}

/*
 * Frees most blocks of a removed segment, in steps. A file system that discards a whole segment at
 * once stops the disk for all threads. There are no pauses while the stream writes more than half
 * as fast as this frees, since its log would otherwise keep growing.
 */
static void upkeep_free(struct upkeep *upkeep, int fd)
{
    const uint64_t written_before = __atomic_load_n(&upkeep->written, __ATOMIC_RELAXED);
    const off_t bytes = lseek(fd, 0, SEEK_END);
    for (off_t freed = UPKEEP_FREE_BYTES; freed < bytes && !upkeep->stop;
         freed += UPKEEP_FREE_BYTES) {
        if (upkeep->spare_is_due)
            (void)upkeep_prepare(upkeep);
        (void)pthread_mutex_unlock(&upkeep->mutex);
        const uint64_t begun_ns = os_clock_ns(CLOCK_MONOTONIC);
        const bool is_freed = ftruncate(fd, bytes - freed) == 0;
        const uint64_t worked_ns = os_clock_ns(CLOCK_MONOTONIC) - begun_ns;
        (void)pthread_mutex_lock(&upkeep->mutex);
        if (!is_freed)
            return;
        const uint64_t written =
            __atomic_load_n(&upkeep->written, __ATOMIC_RELAXED) - written_before;
        const struct timespec until = os_timespec(begun_ns + UPKEEP_FREE_SHARE * worked_ns);
        if (2 * written < (uint64_t)freed && !upkeep->stop)
            (void)pthread_cond_timedwait(&upkeep->work, &upkeep->mutex, &until);
    }
}

/* As segment_delete, but the stream's mark lets go of the segment first (rule J8). */
static int upkeep_delete(
    const struct upkeep *upkeep, const struct torc_disk_request *request, int *orphan)
{
    *orphan = -1;
    const int error = roster_remove(upkeep->config.roster, request->stream, request->segment);
    if (error != 0)
        return error;
    return segment_delete(upkeep->config.folder, request->stream, request->segment, orphan);
}

/* As upkeep_delete. If Raft's log has no spare, the segment's file becomes that. Blocks that were
 * freed instead would go to whoever has filled the disk. */
static int upkeep_delete_or_reuse(
    struct upkeep *upkeep, const struct torc_disk_request *request, int *orphan)
{
    if (!upkeep_lacks_reserve(upkeep))
        return upkeep_delete(upkeep, request, orphan);
    (void)pthread_mutex_lock(&upkeep->spare_mutex);
    const bool reuses = upkeep->spare.fd < 0;
    if (reuses)
        segment_link_as_spare(upkeep->config.folder, request->stream, request->segment);
    const int error = upkeep_delete(upkeep, request, orphan);
    if (reuses)
        segment_spare_adopt(upkeep->config.folder, request->stream, &upkeep->spare);
    upkeep_allocate(upkeep);
    (void)pthread_mutex_unlock(&upkeep->spare_mutex);
    return error;
}

static void upkeep_remove_first(struct upkeep *upkeep)
{
    const struct torc_disk_request request = upkeep->removal[0];
    int orphan;
    upkeep->removals--;
    memmove(upkeep->removal, upkeep->removal + 1, upkeep->removals * sizeof request);
    (void)pthread_mutex_unlock(&upkeep->mutex);
    const int error = upkeep_delete_or_reuse(upkeep, &request, &orphan);
    if (orphan >= 0) {
        (void)pthread_mutex_lock(&upkeep->mutex);
        upkeep_free(upkeep, orphan);
        (void)pthread_mutex_unlock(&upkeep->mutex);
        (void)close(orphan);
    }
    upkeep->config.removed(upkeep->config.context, &request, error);
    (void)pthread_mutex_lock(&upkeep->mutex);
}

static void *upkeep_thread(void *context)
{
    struct upkeep *upkeep = context;
    (void)pthread_mutex_lock(&upkeep->mutex);
    while (upkeep->removals > 0 || !upkeep->stop) {
        if (upkeep->removals > 0) {
            upkeep_remove_first(upkeep);
        } else if (upkeep->spare_is_due) {
            const struct timespec until = os_timespec(upkeep_prepare(upkeep));
            if (upkeep->removals == 0 && !upkeep->stop)
                (void)pthread_cond_timedwait(&upkeep->work, &upkeep->mutex, &until);
        } else {
            (void)pthread_cond_wait(&upkeep->work, &upkeep->mutex);
        }
    }
    (void)pthread_mutex_unlock(&upkeep->mutex);
    return NULL;
}

void upkeep_catch_up(struct upkeep *upkeep)
{
    (void)pthread_mutex_lock(&upkeep->mutex);
    while (upkeep->removals > 0)
        upkeep_remove_first(upkeep);
    while (upkeep->spare_is_due)
        (void)upkeep_prepare(upkeep);
    (void)pthread_mutex_unlock(&upkeep->mutex);
}

/* ---- for the stream's writer ---- */

/* Sets one of the flags that the thread waits for. */
static void upkeep_raise(struct upkeep *upkeep, bool *flag)
{
    (void)pthread_mutex_lock(&upkeep->mutex);
    *flag = true;
    (void)pthread_cond_signal(&upkeep->work);
    (void)pthread_mutex_unlock(&upkeep->mutex);
}

void upkeep_remove(struct upkeep *upkeep, const struct torc_disk_request *request)
{
    (void)pthread_mutex_lock(&upkeep->mutex);
    upkeep->removal[upkeep->removals++] = *request;
    (void)pthread_cond_signal(&upkeep->work);
    (void)pthread_mutex_unlock(&upkeep->mutex);
}

int upkeep_start_segment(struct upkeep *upkeep, const struct torc_disk_request *request)
{
    (void)pthread_mutex_lock(&upkeep->spare_mutex);
    const int fd = segment_start(upkeep->config.folder, request, &upkeep->spare);
    if (fd >= 0 && upkeep->config.spare_bytes != 0)
        upkeep->spare.bytes = upkeep->segment_bytes = request->reserve;
    if (fd >= 0 && upkeep_keeps_reserve(upkeep))
        upkeep_allocate(upkeep);
    (void)pthread_mutex_unlock(&upkeep->spare_mutex);
    upkeep_raise(upkeep, &upkeep->spare_is_due);
    const int error = fd >= 0 ? roster_add(upkeep->config.roster, request) : 0;
    if (error == 0)
        return fd;
    int orphan;
    (void)close(fd);
    (void)upkeep_delete(upkeep, request, &orphan); /* if the file stays, it holds no batch */
    if (orphan >= 0)
        (void)close(orphan);
    return error;
}

bool upkeep_lacks_reserve(struct upkeep *upkeep)
{
    if (!upkeep_keeps_reserve(upkeep))
        return false;
    (void)pthread_mutex_lock(&upkeep->spare_mutex);
    const bool lacks = upkeep->spare.fd < 0;
    (void)pthread_mutex_unlock(&upkeep->spare_mutex);
    return lacks;
}

void upkeep_count_batch(struct upkeep *upkeep, uint32_t bytes)
{
    const uint32_t before = __atomic_load_n(&upkeep->batch_bytes, __ATOMIC_RELAXED);
    const uint32_t after = before - before / UPKEEP_AVERAGED + bytes / UPKEEP_AVERAGED;
    __atomic_store_n(&upkeep->batch_bytes, after, __ATOMIC_RELAXED);
    (void)__atomic_fetch_add(&upkeep->written, bytes, __ATOMIC_RELAXED);
    if (before >= UPKEEP_LONG_BYTES && after < UPKEEP_LONG_BYTES)
        upkeep_raise(upkeep, &upkeep->spare_is_due);
}

/* ---- beginning and end ---- */

void upkeep_begin(struct upkeep *upkeep, const struct upkeep_config *config)
{
    *upkeep = (struct upkeep){.config = *config, .spare_is_due = true, .spare.fd = -1};
    (void)pthread_mutex_init(&upkeep->mutex, NULL);
    (void)pthread_mutex_init(&upkeep->spare_mutex, NULL);
    os_condition_init(&upkeep->work);
    if (upkeep_keeps_reserve(upkeep))
        segment_spare_adopt(config->folder, config->stream, &upkeep->spare);
    else if (config->spare_bytes != 0)
        segment_spare_reuse(config->folder, config->stream, config->spare_bytes, &upkeep->spare);
}

int upkeep_start_thread(struct upkeep *upkeep)
{
    char name[16];
    (void)snprintf(name, sizeof name, "upkeep-%" PRIu16, (uint16_t)upkeep->config.stream);
    const int error = os_thread_start(&upkeep->thread, NULL, name, upkeep_thread, upkeep);
    upkeep->threaded = error == 0;
    return error;
}

void upkeep_end(struct upkeep *upkeep)
{
    if (upkeep->threaded) {
        upkeep_raise(upkeep, &upkeep->stop);
        (void)pthread_join(upkeep->thread, NULL);
    }
    /* The spare stays for the next start, when the disk may be full. Also, freeing a worker's spare
     * can stall a disk for 10 ms, and with it the other nodes that use this disk. */
    if (upkeep->spare.fd >= 0)
        (void)close(upkeep->spare.fd);
    (void)pthread_cond_destroy(&upkeep->work);
    (void)pthread_mutex_destroy(&upkeep->spare_mutex);
    (void)pthread_mutex_destroy(&upkeep->mutex);
}
