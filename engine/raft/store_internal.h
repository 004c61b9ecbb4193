/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a raft_store is made of. Internal to store.c and store_recover.c.
 */
#ifndef RAFT_STORE_INTERNAL_H
#define RAFT_STORE_INTERNAL_H

#include "engine/raft/store.h"
#include "engine/raft/store_format.h"

#define STORE_BUFFERS       8u
#define STORE_BATCH_BYTES   131072u
/* A persist's entries as they lie in a batch; raft.h bounds what is in one persist. */
#define STORE_JOB_BYTES     114688u
#define STORE_TRUNCATES_MAX 4096u

/* A persist on its way into a batch. */
struct store_job {
    uint64_t token;
    uint64_t batch; /* it is in this one; 0: not yet in any */
    uint64_t term;
    uint32_t vote;
    bool state, snapshot;
    uint64_t truncate_from;
    uint64_t last_index; /* highest of its entries; 0: none */
    struct raft_image image;
    const uint8_t *image_data; /* raft's */
    uint64_t image_offset;     /* bytes before it are in batches, */
    uint64_t image_batch;      /* from this one on; 0: none is */
    uint32_t record_bytes;     /* of all its records but the pieces */
    uint32_t used;             /* bytes at records */
    uint8_t *records;          /* length and body, each padded to 8 */
};

struct store_segment {
    struct torc_disk_segment listed;
    uint64_t last_index; /* highest index of an entry in it */
};

/* A batch, until it is synced. */
struct store_batch {
    uint64_t first; /* as its state says */
    uint64_t last_index;
};

/* A truncation that recovery has found. */
struct store_truncate {
    uint64_t place; /* recovery_place */
    uint64_t from;
};

struct raft_store {
    struct raft_store_config config;
    struct disk_writer *writer;
    struct store_job jobs[RAFT_STORE_PERSISTS_MAX];
    uint32_t job_first, job_count;           /* a ring, in order */
    uint32_t job_put;                        /* of these, put into batches */
    struct store_batch batch[STORE_BUFFERS]; /* by number */
    uint64_t term;                           /* as the last batch says */
    uint32_t vote;
    uint64_t persisted;
    uint64_t retry_ns; /* 0: not waiting */
    /* segments, oldest first; the last one may be written to */
    struct store_segment *segment;
    uint32_t segments;
    uint64_t first;        /* raft_store_state.first of the next batch */
    uint64_t first_synced; /* the same of the last synced batch */
    uint64_t proven;       /* once this batch is synced, all copies of the log are equal */
    bool confirm_due;      /* a batch with a state is due, even without a persist */
    bool lacks_space;      /* for the next segment, and no snapshot was asked for yet */
    struct store_truncate *truncate; /* [STORE_TRUNCATES_MAX] for recovery */
    struct raft_store_report report;
};

#endif
