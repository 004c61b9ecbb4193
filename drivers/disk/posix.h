/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Streams as files of a directory, with plain system calls. Each stream has a thread that writes
 * and syncs, so the caller never waits for the disk. Writes that have queued up share one
 * fdatasync. A second thread removes old segments and prepares the next one (posix_upkeep.h). All
 * threads run on the processors of the thread that opens the directory.
 *
 *   DIR/identity                     which cluster and node the directory belongs to
 *   DIR/lock                         locked while it is in use; has the process's id
 *   DIR/STREAM-SEGMENT-BATCH.seg     a segment; BATCH is its first one
 */
#ifndef DISK_POSIX_H
#define DISK_POSIX_H

#include <sched.h>
#include <torc/disk.h>

/* Every system call that a test can make fail. X(name) */
#define DISK_POSIX_CALLS(X)                                                                        \
    X(mkdir)                                                                                       \
    X(open)                                                                                        \
    X(open_direct)                                                                                 \
    X(flock)                                                                                       \
    X(pread)                                                                                       \
    X(pwrite)                                                                                      \
    X(fsync)                                                                                       \
    X(fdatasync)                                                                                   \
    X(fallocate)                                                                                   \
    X(ftruncate)                                                                                   \
    X(rename)                                                                                      \
    X(link)                                                                                        \
    X(unlink)                                                                                      \
    X(opendir)                                                                                     \
    X(getrandom)                                                                                   \
    X(uring_setup)                                                                                 \
    X(uring_write)                                                                                 \
    X(uring_enter)

enum disk_posix_call {
#define DISK_POSIX_CALL(name) DISK_POSIX_##name,
    DISK_POSIX_CALLS(DISK_POSIX_CALL)
#undef DISK_POSIX_CALL
};

/* How a test changes system calls. Called in the thread that makes the system call. */
struct disk_posix_faults {
    /*
     * Before each call. Returns 0, or the errno with which the call fails without being made.
     * *bytes of a read or write may be lowered, to make it short. For uring_enter it is the number
     * of entries that the kernel takes.
     */
    int (*before)(void *context, enum disk_posix_call call, size_t *bytes);
    /*
     * After a write, fsync or fdatasync, and after uring_setup, which returns the kernel's features
     * (IORING_FEAT_...). `result` is the kernel's result, or that of the completion of io_uring:
     * bytes, 0 or a negative errno. The driver uses the returned value instead. NULL: `result`.
     */
    int64_t (*after)(void *context, enum disk_posix_call call, int64_t result);
    /* For a pread: true if a part of this range is unreadable forever. NULL: no range is. */
    bool (*unreadable)(void *context, uint64_t offset, size_t bytes);
    void *context;
};

struct disk_posix_config {
    const char *path; /* of the data directory; it is created if missing, but not its parents */
    uint64_t cluster;
    const char *cluster_name; /* for messages; NULL: they have the number */
    uint32_t node;
    uint32_t origin;    /* unless it is 0, the random id of a new directory begins with it */
    uint16_t level_max; /* of this release; a directory of a higher level is refused */
    uint32_t streams;   /* 0 .. streams - 1 are used, and TORC_DISK_STREAM_COPY */
    /*
     * Only for reading, also the directory of another node: nothing is created or written, and
     * `streams` is 0. For tools, also on a copy or a read-only file system.
     */
    bool inspect;
    bool in_place; /* without threads: submit does everything itself; for tests and tools */
    bool direct;   /* segments are written past the page cache if the file system can */
    bool sqpoll;   /* io_uring: a thread of the kernel polls for requests */
    /*
     * Size of the first segment that is prepared for each stream; later ones are as large as the
     * last. 0: no segments are prepared.
     */
    uint64_t spare_bytes;
    /* [streams] eventfds, written after completions; NULL, or -1 in it: none. That of Raft's log
     * also serves its copy. */
    const int *wake_fd;
    /*
     * Called for each request and list that failed, with "FILE: CALL: ERROR". Any thread calls it,
     * also a stream's own, so it must not wait. May be NULL.
     */
    void (*failed)(void *context, const char *what);
    void *failed_context;
    /* Where Raft's log is synced, so that it need not wait behind the workers' logs. It must stay
     * valid. NULL: like those, on the processors of the thread that opens the disk. */
    const cpu_set_t *raft_cores;
    const struct disk_posix_faults *faults; /* NULL: none */
};

static inline bool disk_posix_is_raft(uint32_t stream)
{
    return stream == TORC_DISK_STREAM_RAFT || stream == TORC_DISK_STREAM_COPY;
}

/* The number of threads and queues, and the one of a stream; UINT32_MAX: none. */
static inline uint32_t disk_posix_slots(const struct disk_posix_config *config)
{
    return config->streams == 0 ? 0 : config->streams + 1;
}

static inline uint32_t disk_posix_slot(uint32_t stream, uint32_t slots)
{
    if (stream == TORC_DISK_STREAM_COPY)
        return slots - 1;
    return stream + 1 < slots ? stream : UINT32_MAX;
}

static inline uint32_t disk_posix_stream(uint32_t slot, uint32_t slots)
{
    return slot + 1 == slots ? TORC_DISK_STREAM_COPY : slot;
}

static inline int disk_posix_wake_fd(const struct disk_posix_config *config, uint32_t stream)
{
    if (config->wake_fd == NULL)
        return -1;
    return config->wake_fd[stream == TORC_DISK_STREAM_COPY ? TORC_DISK_STREAM_RAFT : stream];
}

/* Returns the slot that executes a request; UINT32_MAX: none. */
static inline uint32_t disk_posix_queue(const struct torc_disk_request *request, uint32_t slots)
{
    const uint32_t slot = disk_posix_slot(request->stream, slots);
    const bool former = request->what == TORC_DISK_DELETE && slots > TORC_DISK_STREAM_WORKER + 1;
    return slot == UINT32_MAX && former ? TORC_DISK_STREAM_WORKER : slot;
}

/*
 * Opens the data directory, creates it if it is missing, and locks it. Sets *disk, or `why` to a
 * reason that names the remedy. A directory that is refused is not changed.
 *   0               `why` may hold a remark, else it is ""
 *   -TORC_ECONFIG   it belongs to another cluster or node, is of another format version or a
 *                   higher level, or is no data directory
 *   -TORC_EINUSE    another process has it; `why` names that one
 *   -TORC_EPERM     not permitted
 *   -TORC_EIO       the operating system refused; also for an identity that is damaged
 */
int disk_posix_open(
    const struct disk_posix_config *config, struct torc_disk **disk, char *why, size_t why_bytes);

/* The files that somebody has deleted while the directory was open. */
struct disk_missing {
    uint32_t files;
    char first[48]; /* the name of one */
    bool is_usable; /* the directory has its identity, so segments can be written again */
    /* The newest missing segment of each stream; 0: none. Raft's two copies count as one stream. */
    uint64_t newest[TORC_DISK_STREAMS_MAX];
};

/* Looks for every file, and writes those again that hold no data. It may wait for the disk. Any one
 * thread. */
void disk_posix_check_files(struct torc_disk *disk, struct disk_missing *missing);

/* Returns the text of this thread's last failure, as `failed` gets it; "": there was none. */
const char *disk_posix_error(void);

/* Reports a failed write or sync, for a driver that writes to these segments itself. */
void disk_posix_failed(const struct torc_disk *disk, const struct torc_disk_request *request,
    enum disk_posix_call call, int error);

/* Such a driver calls this for each write. It never waits for the disk. */
void disk_posix_count_batch(struct torc_disk *disk, const struct torc_disk_request *request);

/* True if the stream's span mark was missing when the directory was opened. The last segment that
 * is listed of a worker's stream is then only presumed (rule J10). */
bool disk_posix_lacked_mark(struct torc_disk *disk, uint32_t stream);

/* Returns the descriptor of a stream's newest segment after its START has completed; -1: none. */
int disk_posix_descriptor(const struct torc_disk *disk, uint32_t stream);

#endif
