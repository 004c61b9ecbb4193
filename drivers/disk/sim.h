/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A disk that does not exist. Requests complete after a delay and in an order that its seed
 * decides; a power cut keeps, of what was not completed, any of the sectors; errors, a full disk,
 * flipped bits, unreadable blocks and an emptied disk come on demand. The same seed and the same
 * calls give the same disk, on every machine.
 *
 * As with files, each stream of Raft's log keeps space for its next segment (include/torc/disk.h).
 * That space does not count against the capacity.
 *
 * `unpinned` counts the requests whose memory changed before they completed.
 *
 * Context: one thread. It is a struct torc_disk (include/torc/disk.h); its clock is the caller's.
 */
#ifndef DISK_SIM_H
#define DISK_SIM_H

#include <torc/disk.h>

/* Probabilities are of 65536. */
struct disk_sim_faults {
    uint64_t delay_ns;    /* every request */
    uint64_t jitter_ns;   /* and up to so much more: reorders */
    uint64_t straggle_ns; /* added to some: a disk that collects its garbage */
    uint32_t straggle;
    uint32_t failure;    /* a request fails, and its segment with it */
    uint64_t capacity;   /* bytes, reserved ones counted; 0: no limit */
    uint64_t rate;       /* bytes per second that all streams together can write; 0: no limit */
    uint64_t removal_ns; /* added to a DELETE; as with files, other requests do not wait for it */
};

struct disk_sim_counters {
    uint64_t started, written, deleted, bytes, failed, without_space, refused;
    uint64_t torn;     /* writes of which a power cut kept a part */
    uint64_t lost;     /* of which it kept nothing, though they were under way */
    uint64_t unpinned; /* requests whose memory changed before they completed */
    uint64_t misused;  /* requests that no engine should make: where nothing was started, say */
};

enum disk_sim_crash {
    DISK_SIM_PROCESS = 1, /* the process ends; what it wrote is in the system's cache */
    DISK_SIM_POWER = 2,   /* the power goes */
};

/* A disk with the id that `identity` says, empty. */
struct torc_disk *disk_sim_create(
    uint64_t seed, const struct torc_disk_identity *identity, const struct disk_sim_faults *faults);
void disk_sim_destroy(struct torc_disk *disk); /* the same as its close */

void disk_sim_faults(struct torc_disk *disk, const struct disk_sim_faults *faults);
/* It holds so many bytes from now on, reserved ones counted; 0: no limit. */
void disk_sim_hold(struct torc_disk *disk, uint64_t capacity);
/* Nothing completes before until_ns, also of what is under way, and from then on each request takes
 * more_ns longer. A time that has passed, and 0: the disk is well. */
void disk_sim_sick(struct torc_disk *disk, uint64_t until_ns, uint64_t more_ns);
/* Nothing fails any more, nor will what is under way. */
void disk_sim_mend(struct torc_disk *disk, uint64_t delay_ns);

/* The time is now_ns: what is due may be fetched by `complete`. */
void disk_sim_now(struct torc_disk *disk, uint64_t now_ns);
#define DISK_SIM_ANY UINT32_MAX /* as a stream */
/* When the next request completes; UINT64_MAX: none is under way or waits in `stream`. */
uint64_t disk_sim_next_of(const struct torc_disk *disk, uint32_t stream);
static inline uint64_t disk_sim_next_ns(const struct torc_disk *disk)
{
    return disk_sim_next_of(disk, DISK_SIM_ANY);
}

/*
 * Everything under way is gone, and never completes: of each request there is, after a power cut,
 * any of the sectors of its write; nothing says which.
 */
void disk_sim_crash(struct torc_disk *disk, enum disk_sim_crash crash);

/* An empty disk with another id takes its place. */
void disk_sim_wipe(struct torc_disk *disk);

/* A copy of all that has reached the disk, as in a snapshot of the machine. disk_sim_set_back puts
 * it in the place of what the disk has, and frees it. disk_sim_copy_free takes NULL, too. */
struct disk_sim_copy;
struct disk_sim_copy *disk_sim_save(const struct torc_disk *disk);
void disk_sim_set_back(struct torc_disk *disk, struct disk_sim_copy *copy);
void disk_sim_copy_free(struct disk_sim_copy *copy);

/* The stream's next `what` (0: any) but `skip` fails, or has no space. */
void disk_sim_fail(struct torc_disk *disk, uint32_t stream, uint32_t what, uint32_t skip,
    enum torc_disk_outcome outcome);

/* Bits of one byte flip. False where there is no such byte. */
bool disk_sim_flip(
    struct torc_disk *disk, uint32_t stream, uint64_t segment, uint64_t offset, uint8_t bits);

/* The segment loses all from `offset` on, although that was synced. The file ends there, or reads
 * as zeros. Call it while no request is under way. */
enum disk_sim_end { DISK_SIM_CUT, DISK_SIM_ZEROED };
void disk_sim_lose_end(struct torc_disk *disk, uint32_t stream, uint64_t segment, uint64_t offset,
    enum disk_sim_end how);

/* Somebody deletes the segment's file. From level 5 on, the stream's oldest and newest segments are
 * still listed, as with the span marks of a real directory (posix_roster.h). */
void disk_sim_lose_file(struct torc_disk *disk, uint32_t stream, uint64_t segment);

/* The block around `offset` cannot be read until its file is removed, whatever is written to it. */
void disk_sim_unreadable(
    struct torc_disk *disk, uint32_t stream, uint64_t segment, uint64_t offset);

/* The level that the driver's `lock` has recorded. That takes no time, but not before hangs_ns. */
struct disk_sim_lock {
    uint16_t level;
    uint64_t hangs_ns;
};
struct disk_sim_lock *disk_sim_lock(struct torc_disk *disk);

/* Bytes that segments take. */
uint64_t disk_sim_bytes(const struct torc_disk *disk);
uint32_t disk_sim_under_way(const struct torc_disk *disk);

const struct disk_sim_counters *disk_sim_counters(const struct torc_disk *disk);

#endif
