/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A Raft member's storage: makes batches of stream 0 from what a raft_step wants persisted, and
 * restores a raft from them. Sans-I/O: the owner moves requests to a disk driver and completions
 * back (include/torc/disk.h).
 *
 *   at start   raft_create, raft_store_create, raft_store_recover, raft_start
 *   then       update.persist -> raft_store_persist -> raft_store_requests -> driver ...
 *              driver -> raft_store_complete; raft_store_persisted rises -> RAFT_EVENT_PERSISTED
 *              raft_store_state is DEAD -> RAFT_EVENT_STORAGE_LOST
 *
 * Each persist is one batch, and so on disk completely or not at all. A snapshot's bytes are
 * written before it in pieces, and count when this batch is on disk. Then older segments are
 * removed, oldest first.
 *
 * Context: control. Memory: the arena's.
 */
#ifndef RAFT_STORE_H
#define RAFT_STORE_H

#include "engine/raft/raft.h"
#include "engine/storage/recovery_pass.h"
#include "engine/storage/writer.h"

#define RAFT_STORE_SEGMENT_BYTES 1048576u
#define RAFT_STORE_SEGMENTS_MAX  4096u
#define RAFT_STORE_RETRY_NS      100000000u /* between two attempts on a full disk */

struct raft_store;

struct raft_store_config {
    struct torc_disk_identity identity;
    uint32_t segment_bytes; /* 0: RAFT_STORE_SEGMENT_BYTES; a multiple of 4096, 256 KiB at least */
};

/* An empty store, which begins at batch 1; NULL when the arena only counts. */
struct raft_store *raft_store_create(struct arena *arena, const struct raft_store_config *config);

/* ---- recovery ---- */

struct raft_store_report {
    uint64_t segments, batches, entries; /* read; entries: of these, given to the raft */
    uint64_t snapshot_index;             /* 0: none */
    uint64_t term;
    uint32_t vote;
    bool empty;       /* nothing was ever written, or all of it is gone */
    bool torn;        /* the unsynced end was cut off */
    uint64_t damaged; /* batches */
    struct recovery_fault fault;
};

/*
 * Reads the stream into a raft that was just created. `scratch` holds a snapshot meanwhile. From
 * then on the store writes behind what is there. Returns 0 or, with raft_store_report saying where:
 *   -TORC_ECONFIG  a segment is another cluster's, node's, disk's, stream's or version's
 *   -TORC_EIO      damage: this member may have lost votes or entries, so it must not vote
 *   -TORC_EINVAL   a record that this code did not write
 *   -TORC_ENOMEM   scratch or the raft is too small, or there are over RAFT_STORE_SEGMENTS_MAX
 * segments
 */
int raft_store_recover(struct raft_store *store, struct raft *raft,
    const struct recovery_stream *stream, void *scratch, uint64_t scratch_bytes);

const struct raft_store_report *raft_store_report(const struct raft_store *store);

/* ---- writing ---- */

/*
 * Takes what is to be persisted; entries are copied at once, a snapshot's data later: it stays
 * where it is until its token is persisted, as raft.h says. At most RAFT_STORE_PERSISTS_MAX may be
 * under way (raft keeps to that).
 */
#define RAFT_STORE_PERSISTS_MAX 8u
void raft_store_persist(
    struct raft_store *store, const struct raft *raft, const struct raft_persist *persist);

/*
 * Writes a batch with only term and vote to a new segment. It shows that all before it is synced.
 */
void raft_store_confirm(struct raft_store *store);

/*
 * Call it after recovery if a copy of the log may lack what was read last. It writes the same
 * batch, and removes nothing until that is synced. The member must not take part before
 * raft_store_proven, since other members rely on what it reports.
 */
void raft_store_suspect(struct raft_store *store);
bool raft_store_proven(const struct raft_store *store);

/* As disk_writer_requests and disk_writer_complete. */
uint32_t raft_store_requests(
    struct raft_store *store, struct torc_disk_request *request, uint32_t max);
bool raft_store_complete(struct raft_store *store, const struct torc_disk_completion *done);

/* This token and all before it are durable; 0: none yet. */
uint64_t raft_store_persisted(const struct raft_store *store);

/* FINE, NO_SPACE (waits for space by itself) or DEAD (for good: the member stops sending). */
enum disk_writer_state raft_store_state(const struct raft_store *store);
int raft_store_error(const struct raft_store *store); /* errno of the last failure */

/* Retries on a full disk when it is time. Returns when to call again; UINT64_MAX: no need. */
uint64_t raft_store_tick(struct raft_store *store, uint64_t now_ns);

/* Call it with each tick. Returns true once for each segment after which the disk has no space for
 * another. The owner must then call raft_snapshot_renew. */
bool raft_store_asks_for_snapshot(struct raft_store *store, struct raft *raft);

/* Returns the bytes of all segments. A snapshot frees most of them. */
uint64_t raft_store_bytes(const struct raft_store *store);

/* Returns the writer, for its counters. */
const struct disk_writer *raft_store_writer(const struct raft_store *store);

#endif
