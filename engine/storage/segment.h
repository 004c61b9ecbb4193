/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Heads of segments, and the seed of CRCs that ties the content of a segment to its place.
 *
 * Context: anyone; pure functions.
 */
#ifndef STORAGE_SEGMENT_H
#define STORAGE_SEGMENT_H

#include "engine/storage/format.h"

/* Where a segment belongs. */
struct disk_place {
    struct torc_disk_identity identity;
    uint32_t stream;
    uint64_t segment;
    uint64_t first_batch;
};

uint32_t disk_seed(const struct disk_place *place);

/* Fills `block`, TORC_DISK_BLOCK bytes, with the head of a segment that may grow to `bytes`. */
void disk_segment_write(void *block, const struct disk_place *place, uint64_t bytes);

/* X(name, what a person reads), in the order in which they are looked for */
#define DISK_HEADS(X)                                                                              \
    X(FINE, "belongs here")                                                                        \
    X(ABSENT, "has no header: it was never written")                                               \
    X(DAMAGED, "has a damaged header")                                                             \
    X(FOREIGN_VERSION, "was written by a release with another format")                             \
    X(FOREIGN_CLUSTER, "belongs to another cluster")                                               \
    X(FOREIGN_NODE, "belongs to another node")                                                     \
    X(FOREIGN_DISK, "belongs to another data directory of this node")                              \
    X(FOREIGN_STREAM, "belongs to another stream (another worker, or the Raft log)")               \
    X(MISPLACED, "has another number in its header than in its file name")

enum disk_head {
#define DISK_HEAD_ENUM(name, text) DISK_HEAD_##name,
    DISK_HEADS(DISK_HEAD_ENUM)
#undef DISK_HEAD_ENUM
};

const char *disk_head_text(enum disk_head head);

/* Checks that `block` is the head for `place`. `bytes` is less than a block if the file is. */
enum disk_head disk_segment_check(
    const void *block, uint64_t bytes, const struct disk_place *place);

#endif
