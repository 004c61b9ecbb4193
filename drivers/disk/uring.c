/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/uring.h"

#include <errno.h>
#include <liburing.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <torc/error.h>
#include <unistd.h>

#include "drivers/disk/posix_calls.h"

#define URING_WRITES         64u /* writes of a stream, from submit to complete */
#define URING_SYNC           64u /* marks the sync behind a write */
#define URING_SQPOLL_IDLE_MS 10u /* after this time without work, the kernel's thread sleeps */

/*
 * A request is a chain of two entries: a write and a linked sync. Each posts a completion, whatever
 * the result of the other one is. The kernel may use the data until both have come.
 */
struct uring_write {
    struct torc_disk_request request;
    uint32_t written;    /* bytes written so far; whole blocks until all are written */
    uint32_t awaited;    /* completions of the chain that have not come yet */
    int32_t write, sync; /* their results */
    bool is_split;       /* the kernel took the write without its linked sync */
};

/* Only used by the stream's owner. */
struct uring_stream {
    struct io_uring ring;
    int fd; /* of the newest segment; -1: none */
    uint64_t segment;
    int dead;             /* a negative errno, with which all requests for the segment fail */
    int broken;           /* the same for the ring, for good */
    uint32_t files_asked; /* starts and removals that the thread has not completed */
    const uint8_t *lent;  /* memory registered with the kernel, so writes need not pin pages */
    uint64_t lent_bytes;
    uint64_t under_way; /* a bit for each of `write` */
    uint32_t done_count;
    const cpu_set_t *cores; /* for the kernel's threads that serve it */
    bool has_owner;
    pthread_t owner; /* the thread that wrote last */
    struct uring_write write[URING_WRITES];
    struct torc_disk_completion done[URING_WRITES];
};

struct uring {
    struct torc_disk disk;
    struct torc_disk *files;
    const struct disk_posix_faults *faults;
    bool in_place, sqpoll;
    cpu_set_t cores; /* for the kernel's threads: those of the thread that opened the disk */
    uint32_t slots;
    struct uring_stream stream[]; /* by slot, as in posix.h */
};

/* ---- the kernel's threads ---- */

/*
 * The kernel carries out syncs in threads that may run on any processor, even an isolated one.
 * There they would wait behind a polling worker, or preempt it. Each thread that submits has its
 * own pool of them, so each must restrict that pool itself. Before Linux 5.14 this has no effect.
 */
static void uring_adopt_thread(struct uring_stream *stream)
{
    if (stream->has_owner && pthread_equal(stream->owner, pthread_self()))
        return;
    stream->has_owner = true;
    stream->owner = pthread_self();
    /* The first attempt to submit creates the pool. With an empty queue, it starts no thread yet.
     */
    if (io_uring_sq_ready(&stream->ring) == 0)
        (void)syscall(SYS_io_uring_enter, stream->ring.ring_fd, 1, 0, 0, NULL, (size_t)0);
    (void)io_uring_register_iowq_aff(&stream->ring, sizeof *stream->cores, stream->cores);
}

/* The thread of `sqpoll` can have one processor, or all. Unless all are allowed, it gets the last.
 */
static void uring_place_poller(const struct uring *uring, struct io_uring_params *setup)
{
    if (CPU_COUNT(&uring->cores) >= sysconf(_SC_NPROCESSORS_ONLN))
        return;
    setup->flags |= IORING_SETUP_SQ_AFF;
    for (uint32_t core = 0; core < CPU_SETSIZE; core++)
        if (CPU_ISSET(core, &uring->cores))
            setup->sq_thread_cpu = core;
}

/* ---- writes ---- */

static uint32_t uring_left(const struct uring_write *write)
{
    return write->request.bytes - write->written;
}

static void uring_done(
    struct uring_stream *stream, const struct torc_disk_request *request, int error)
{
    stream->done[stream->done_count++] = calls_completion(request, error);
}

/* Prepares a write of the next `bytes`. */
static void uring_prepare_write(const struct uring_stream *stream, const struct uring_write *write,
    uint32_t bytes, struct io_uring_sqe *entry)
{
    const uint8_t *data = (const uint8_t *)write->request.data + write->written;
    const uint64_t offset = write->request.offset + write->written;
    const uint64_t lent_offset = (uint64_t)((uintptr_t)data - (uintptr_t)stream->lent);
    if (lent_offset < stream->lent_bytes && bytes <= stream->lent_bytes - lent_offset)
        io_uring_prep_write_fixed(entry, stream->fd, data, bytes, offset, 0);
    else
        io_uring_prep_write(entry, stream->fd, data, bytes, offset);
}

/* Submits the rest of write `slot`. A negative errno: it cannot be submitted. */
static int uring_prepare(struct uring *uring, struct uring_stream *stream, uint32_t slot)
{
    const struct uring_write *write = &stream->write[slot];
    size_t bytes = uring_left(write);
    const int fault = calls_fault(uring->faults, DISK_POSIX_uring_write, &bytes);
    if (fault != 0)
        return fault;
    if (bytes < uring_left(write)) /* a test makes it short */
        bytes = (bytes + TORC_DISK_BLOCK - 1) & ~(size_t)(TORC_DISK_BLOCK - 1);
    struct io_uring_sqe *entry = io_uring_get_sqe(&stream->ring);
    struct io_uring_sqe *sync = io_uring_get_sqe(&stream->ring);
    if (sync == NULL)
        return -EBUSY; /* impossible: the ring has two entries for each write */
    uring_prepare_write(stream, write, (uint32_t)bytes, entry);
    entry->flags |= IOSQE_IO_LINK;
    io_uring_sqe_set_data64(entry, slot);
    io_uring_prep_fsync(sync, stream->fd, IORING_FSYNC_DATASYNC);
    io_uring_sqe_set_data64(sync, slot | URING_SYNC);
    stream->write[slot].awaited = 2;
    stream->write[slot].is_split = false;
    return 0;
}

/* Reports the first error of a segment, from which all others follow. */
static void uring_fail_segment(struct uring *uring, struct uring_stream *stream,
    const struct torc_disk_request *request, enum disk_posix_call call, int error)
{
    if (stream->dead != 0 || error == 0)
        return;
    disk_posix_failed(uring->files, request, call, error);
    stream->dead = error;
}

static void uring_end(struct uring_stream *stream, uint32_t slot)
{
    stream->under_way &= ~(UINT64_C(1) << slot);
    uring_done(stream, &stream->write[slot].request, stream->dead);
}

/* Both completions have come: completes the request, or submits the rest of it. */
static void uring_chain_ended(struct uring *uring, struct uring_stream *stream, uint32_t slot)
{
    struct uring_write *write = &stream->write[slot];
    /* After a short write the kernel cancels the sync. After a complete one, that is an error. */
    const bool is_short = (uint32_t)write->write < uring_left(write);
    if (write->write <= 0)
        uring_fail_segment(uring, stream, &write->request, DISK_POSIX_uring_write,
            write->write < 0 ? write->write : -EIO);
    else if (!is_short || write->sync != -ECANCELED)
        uring_fail_segment(uring, stream, &write->request, DISK_POSIX_fdatasync, write->sync);
    if (stream->dead == 0 && !write->is_split) {
        uint32_t written = (uint32_t)write->write;
        if (written < uring_left(write))
            written &= ~(TORC_DISK_BLOCK - 1); /* the rest begins with a whole block */
        write->written += written;
        if (written == 0)
            uring_fail_segment(uring, stream, &write->request, DISK_POSIX_uring_write, -EIO);
    }
    if (stream->dead == 0 && uring_left(write) > 0) {
        const int error = uring_prepare(uring, stream, slot);
        if (error == 0)
            return;
        uring_fail_segment(uring, stream, &write->request, DISK_POSIX_uring_write, error);
    }
    uring_end(stream, slot);
}

/* Takes a completion. `what` is its entry's user data. */
static void uring_completed(
    struct uring *uring, struct uring_stream *stream, uint64_t what, int32_t result)
{
    const uint32_t slot = (uint32_t)what & (URING_SYNC - 1);
    struct uring_write *write = &stream->write[slot];
    if ((what & URING_SYNC) != 0)
        write->sync = result;
    else
        write->write = result;
    if (--write->awaited == 0)
        uring_chain_ended(uring, stream, slot);
}

static void uring_write(
    struct uring *uring, struct uring_stream *stream, const struct torc_disk_request *request)
{
    const bool open = stream->fd >= 0 && stream->segment == request->segment;
    if (!open || stream->dead != 0) {
        uring_done(stream, request, open ? stream->dead : -EBADF);
        return;
    }
    uring_adopt_thread(stream);
    disk_posix_count_batch(uring->files, request);
    const uint32_t slot = (uint32_t)__builtin_ctzll(~stream->under_way);
    stream->under_way |= UINT64_C(1) << slot;
    stream->write[slot] = (struct uring_write){.request = *request};
    uring_fail_segment(
        uring, stream, request, DISK_POSIX_uring_write, uring_prepare(uring, stream, slot));
    if (stream->dead != 0)
        uring_end(stream, slot);
}

/* Returns the user data of the entry that `left` - 1 prepared ones follow. */
static uint64_t uring_prepared(const struct uring_stream *stream, unsigned left)
{
    const struct io_uring_sq *queue = &stream->ring.sq;
    return queue->sqes[(queue->sqe_tail - left) & (queue->ring_entries - 1)].user_data;
}

/* Gives the ring up: the kernel takes the prepared entries neither now nor later. */
static void uring_break(struct uring *uring, struct uring_stream *stream, int error)
{
    const uint32_t any = (uint32_t)__builtin_ctzll(stream->under_way);
    uring_fail_segment(uring, stream, &stream->write[any].request, DISK_POSIX_uring_enter, error);
    stream->broken = error;
    for (unsigned left = io_uring_sq_ready(&stream->ring); left > 0; left--)
        uring_completed(uring, stream, uring_prepared(stream, left), error);
}

/*
 * With too little memory, the kernel takes fewer entries than there are. A chain ends with a
 * submission (io_uring_enter(2), IOSQE_IO_LINK), so a sync in the next one does not wait for its
 * write and proves nothing. Then the same bytes are written again, with another sync.
 */
static void uring_look_for_split(struct uring_stream *stream)
{
    const unsigned left = io_uring_sq_ready(&stream->ring);
    const uint64_t next = left > 0 ? uring_prepared(stream, left) : 0;
    if ((next & URING_SYNC) != 0)
        stream->write[next & (URING_SYNC - 1)].is_split = true;
}

/* Submits the prepared entries. If the kernel has too little memory, tries again later. */
static void uring_enter(struct uring *uring, struct uring_stream *stream, bool wait)
{
    const unsigned ready = io_uring_sq_ready(&stream->ring);
    size_t entries = ready;
    if (stream->broken != 0 || (ready == 0 && !wait))
        return;
    int result = calls_fault(uring->faults, DISK_POSIX_uring_enter, &entries);
    const unsigned kept = ready - (unsigned)entries; /* held back by a test */
    stream->ring.sq.sqe_tail -= kept;
    if (result == 0)
        result = wait ? io_uring_submit_and_wait(&stream->ring, 1) : io_uring_submit(&stream->ring);
    stream->ring.sq.sqe_tail += kept;
    if (result < 0 && result != -EAGAIN && result != -EBUSY && result != -EINTR)
        uring_break(uring, stream, result);
    else if (!uring->sqpoll)
        uring_look_for_split(stream);
}

static void uring_fetch(struct uring *uring, struct uring_stream *stream)
{
    struct io_uring_cqe *entry;
    while (stream->under_way != 0 && io_uring_peek_cqe(&stream->ring, &entry) == 0) {
        const uint64_t what = io_uring_cqe_get_data64(entry);
        const enum disk_posix_call call =
            (what & URING_SYNC) != 0 ? DISK_POSIX_fdatasync : DISK_POSIX_uring_write;
        const int32_t result = (int32_t)calls_answer(uring->faults, call, entry->res);
        io_uring_cqe_seen(&stream->ring, entry);
        uring_completed(uring, stream, what, result);
    }
    uring_enter(uring, stream, false);
}

/* Waits until no write is in flight. */
static void uring_settle(struct uring *uring, struct uring_stream *stream)
{
    while (stream->under_way != 0) {
        uring_enter(uring, stream, true);
        uring_fetch(uring, stream);
    }
}

/* ---- starts and removals ---- */

/* Passes a request on to the stream's thread. False: it cannot be taken yet. */
static bool uring_pass(
    struct uring *uring, struct uring_stream *stream, const struct torc_disk_request *request)
{
    const bool start = request->what == TORC_DISK_START;
    /* The last segment's descriptor is about to be closed. */
    if ((start && stream->under_way != 0) ||
        uring->files->ops->submit(uring->files, request, 1) == 0)
        return false;
    stream->files_asked++;
    if (start) {
        stream->fd = -1;
        stream->segment = request->segment;
        stream->dead = stream->broken;
    }
    return true;
}

/* ---- the driver's functions ---- */

static uint32_t uring_submit(
    struct torc_disk *disk, const struct torc_disk_request *request, uint32_t count)
{
    struct uring *uring = (struct uring *)disk;
    uint32_t taken = 0;
    for (; taken < count; taken++) {
        const uint32_t queue = disk_posix_queue(&request[taken], uring->slots);
        if (queue == UINT32_MAX)
            break;
        struct uring_stream *stream = &uring->stream[queue];
        if (request[taken].what != TORC_DISK_WRITE) {
            if (!uring_pass(uring, stream, &request[taken]))
                break;
            continue;
        }
        if ((uint32_t)__builtin_popcountll(stream->under_way) + stream->done_count >= URING_WRITES)
            break;
        uring_write(uring, stream, &request[taken]);
        if (taken + 1 == count || request[taken + 1].stream != request[taken].stream ||
            request[taken + 1].what != TORC_DISK_WRITE)
            uring_enter(uring, stream, false);
        if (uring->in_place)
            uring_settle(uring, stream);
    }
    return taken;
}

static uint32_t uring_complete(
    struct torc_disk *disk, uint32_t number, struct torc_disk_completion *completion, uint32_t max)
{
    struct uring *uring = (struct uring *)disk;
    uint32_t count = 0;
    const uint32_t slot = disk_posix_slot(number, uring->slots);
    if (slot == UINT32_MAX)
        return 0;
    struct uring_stream *stream = &uring->stream[slot];
    if (stream->files_asked > 0) {
        count = uring->files->ops->complete(uring->files, number, completion, max);
        stream->files_asked -= count;
    }
    for (uint32_t i = 0; i < count; i++)
        if (completion[i].what == TORC_DISK_START && completion[i].outcome == TORC_DISK_OK)
            stream->fd = disk_posix_descriptor(uring->files, number);
    if (stream->under_way != 0)
        uring_fetch(uring, stream);
    const uint32_t more = stream->done_count < max - count ? stream->done_count : max - count;
    if (more == 0)
        return count;
    memcpy(completion + count, stream->done, more * sizeof *completion);
    stream->done_count -= more;
    memmove(stream->done, stream->done + more, stream->done_count * sizeof *completion);
    return count + more;
}

static int uring_list(
    struct torc_disk *disk, uint32_t stream, struct torc_disk_segment *segment, uint32_t max)
{
    struct torc_disk *files = ((struct uring *)disk)->files;
    return files->ops->list(files, stream, segment, max);
}

static int64_t uring_read(struct torc_disk *disk, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes)
{
    struct torc_disk *files = ((struct uring *)disk)->files;
    __atomic_store_n(
        &files->rereads, __atomic_load_n(&disk->rereads, __ATOMIC_RELAXED), __ATOMIC_RELAXED);
    const int64_t count = files->ops->read(files, stream, segment, data, bytes);
    __atomic_store_n(
        &disk->unreadable, __atomic_load_n(&files->unreadable, __ATOMIC_RELAXED), __ATOMIC_RELAXED);
    return count;
}

/* Registers memory. If the kernel refuses (RLIMIT_MEMLOCK), writes only cost a little more. */
static void uring_lend(struct torc_disk *disk, uint32_t number, const void *memory, uint64_t bytes)
{
    struct uring *uring = (struct uring *)disk;
    const uint32_t slot = disk_posix_slot(number, uring->slots);
    const struct iovec all = {.iov_base = (void *)(uintptr_t)memory, .iov_len = bytes};
    if (slot == UINT32_MAX)
        return;
    struct uring_stream *stream = &uring->stream[slot];
    if (stream->lent != NULL || io_uring_register_buffers(&stream->ring, &all, 1) != 0)
        return;
    stream->lent = memory;
    stream->lent_bytes = bytes;
}

static void uring_close(struct torc_disk *disk)
{
    struct uring *uring = (struct uring *)disk;
    for (uint32_t i = 0; i < uring->slots; i++) {
        uring_settle(uring, &uring->stream[i]);
        io_uring_queue_exit(&uring->stream[i].ring);
    }
    if (uring->files != NULL)
        uring->files->ops->close(uring->files);
    free(uring);
}

static int uring_convert(struct torc_disk *disk, char *why, size_t why_bytes)
{
    struct torc_disk *files = ((struct uring *)disk)->files;
    const int error = files->ops->convert(files, why, why_bytes);
    disk->former = files->former;
    return error;
}

static int uring_lock(struct torc_disk *disk, uint16_t level)
{
    struct torc_disk *files = ((struct uring *)disk)->files;
    return files->ops->lock(files, level);
}

static int uring_mark_stop(struct torc_disk *disk, const struct torc_disk_stop *stop)
{
    struct torc_disk *files = ((struct uring *)disk)->files;
    return files->ops->mark_stop(files, stop);
}

static const struct torc_disk_stop *uring_last_stop(const struct torc_disk *disk)
{
    const struct torc_disk *files = ((const struct uring *)disk)->files;
    return files->ops->last_stop(files);
}

static const struct torc_disk_ops uring_ops = {.name = "uring",
    .submit = uring_submit,
    .complete = uring_complete,
    .list = uring_list,
    .read = uring_read,
    .lend = uring_lend,
    .close = uring_close,
    .convert = uring_convert,
    .lock = uring_lock,
    .mark_stop = uring_mark_stop,
    .last_stop = uring_last_stop};

struct torc_disk *disk_uring_files(struct torc_disk *disk)
{
    return disk->ops == &uring_ops ? ((struct uring *)disk)->files : disk;
}

void disk_uring_leave_thread(struct torc_disk *disk, uint32_t stream)
{
    if (disk->ops != &uring_ops)
        return;
    struct uring *uring = (struct uring *)disk;
    const uint32_t slot = disk_posix_slot(stream, uring->slots);
    if (slot == UINT32_MAX)
        return;
    uring_settle(uring, &uring->stream[slot]);
    uring->stream[slot].has_owner = false; /* a new thread may get the same id */
}

/* ---- opening and closing ---- */

/* Checks the kernel: an older one sets a ring up, but fails its requests. */
static bool uring_suffices(struct io_uring *ring, const struct disk_posix_config *config)
{
    static const int operation[] = {IORING_OP_WRITE, IORING_OP_WRITE_FIXED, IORING_OP_FSYNC};
    const uint64_t wanted =
        IORING_FEAT_NODROP | (config->sqpoll ? (uint64_t)IORING_FEAT_SQPOLL_NONFIXED : 0);
    const int64_t features = calls_answer(config->faults, DISK_POSIX_uring_setup, ring->features);
    struct io_uring_probe *probe = io_uring_get_probe_ring(ring);
    bool suffices = probe != NULL && ((uint64_t)features & wanted) == wanted;
    for (size_t i = 0; i < sizeof operation / sizeof *operation && suffices; i++)
        suffices = io_uring_opcode_supported(probe, operation[i]) != 0;
    io_uring_free_probe(probe);
    return suffices;
}

static int uring_begin(struct uring *uring, const struct disk_posix_config *config)
{
    struct uring_stream *stream = &uring->stream[uring->slots];
    struct io_uring_params setup = {
        .flags = config->sqpoll ? IORING_SETUP_SQPOLL : 0, .sq_thread_idle = URING_SQPOLL_IDLE_MS};
    size_t bytes = 0;
    if (config->sqpoll)
        uring_place_poller(uring, &setup);
    if (config->sqpoll && uring->slots > 0) { /* all rings share one thread of the kernel */
        setup.flags |= IORING_SETUP_ATTACH_WQ;
        setup.wq_fd = (uint32_t)uring->stream[0].ring.ring_fd;
    }
    int error = calls_fault(config->faults, DISK_POSIX_uring_setup, &bytes);
    if (error == 0)
        error = io_uring_queue_init_params(2 * URING_WRITES, &stream->ring, &setup);
    if (error != 0)
        return error;
    stream->fd = -1;
    const uint32_t number = disk_posix_stream(uring->slots++, disk_posix_slots(config));
    /* With `sqpoll`, all streams share one pool of threads. */
    const bool is_apart =
        disk_posix_is_raft(number) && config->raft_cores != NULL && !config->sqpoll;
    stream->cores = is_apart ? config->raft_cores : &uring->cores;
    if (!uring_suffices(&stream->ring, config))
        return -EOPNOTSUPP;
    const int fd = disk_posix_wake_fd(config, number);
    return fd < 0 ? 0 : io_uring_register_eventfd(&stream->ring, fd);
}

int disk_uring_open(
    const struct disk_posix_config *config, struct torc_disk **disk, char *why, size_t why_bytes)
{
    struct disk_posix_config files = *config;
    const uint32_t slots = disk_posix_slots(config);
    struct uring *uring = calloc(1, sizeof *uring + slots * sizeof *uring->stream);
    int error = 0;
    if (uring == NULL)
        return -TORC_ENOMEM;
    uring->disk.ops = &uring_ops;
    uring->faults = config->faults;
    uring->in_place = config->in_place;
    uring->sqpoll = config->sqpoll;
    if (sched_getaffinity(0, sizeof uring->cores, &uring->cores) != 0)
        memset(&uring->cores, 0xff, sizeof uring->cores);
    for (uint32_t i = 0; i < slots && error == 0; i++)
        error = uring_begin(uring, config);
    if (error != 0) {
        (void)snprintf(why, why_bytes, "io_uring cannot be used here: %s",
            error == -EOPNOTSUPP
                ? "this kernel is too old for it: Linux 5.6 is needed, and 5.11 for disk.sqpoll"
                : strerror(-error));
        uring_close(&uring->disk);
        return -TORC_ENODEV;
    }
    files.direct = true;
    error = disk_posix_open(&files, &uring->files, why, why_bytes);
    if (error != 0) {
        uring->files = NULL;
        uring_close(&uring->disk);
        return error;
    }
    uring->disk.identity = uring->files->identity;
    uring->disk.fresh = uring->files->fresh;
    uring->disk.former = uring->files->former;
    *disk = &uring->disk;
    return 0;
}
