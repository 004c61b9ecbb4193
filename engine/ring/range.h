/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Ranges of hashes, and how partitions divide. The Q roots of a class begin with the ranges 0 to
 * Q - 1. The halves of range r are 2r + Q and 2r + Q + 1, so wider ranges have lower numbers. A
 * partition that is divided, the parent, keeps its number and the lower half. The child gets the
 * next free number and the upper half. With Q = 2, after dividing partition 1 and then its child:
 *
 *   range      |       0       |       1       |
 *                              |   4   |   5   |
 *                                      |12 |13 |
 *   partition  |       0       |   1   | 2 | 3 |
 *
 * A range means the same hashes for ever, so the cursors of scans name ranges.
 *
 * Context: pure functions; any thread that may read the ring.
 */
#ifndef RING_RANGE_H
#define RING_RANGE_H

#include "engine/ring/ring.h"

#define RING_NO_RANGE   UINT32_MAX
#define RING_RANGES_MAX (2 * TORC_PARTITIONS_MAX)

static inline uint32_t ring_range_lower(uint32_t roots, uint32_t range)
{
    return 2 * range + roots;
}

/* True if the range is at least 1/65,536 of all hashes. No other range exists. */
bool ring_range_exists(uint32_t roots, uint32_t range);

/* The range that begins where this one ends, as wide as possible. RING_NO_RANGE: there is none. */
uint32_t ring_range_next(uint32_t roots, uint32_t range);

/* True if `range` is `outer`, or a part of it. RING_NO_RANGE is within none. */
bool ring_range_is_within(uint32_t roots, uint32_t range, uint32_t outer);

/* The present range of a partition. */
static inline uint32_t ring_range_of(const struct ring_class *class, uint32_t partition)
{
    return class->divisions != 0 ? class->branch[partition].range : partition;
}

/* The partition that has the lowest hash of a range, which must exist. */
uint32_t ring_range_partition(const struct ring_class *class, uint32_t range);

/* The range of that partition. It is lower than `range` if the ring is too old to know `range`, and
 * higher if `range` was divided. */
static inline uint32_t ring_range_first(const struct ring_class *class, uint32_t range)
{
    return ring_range_of(class, ring_range_partition(class, range));
}

/* The range with which a scan of `range` begins: itself, or its first part. */
static inline uint32_t ring_range_narrowed(const struct ring_class *class, uint32_t range)
{
    const uint32_t first = ring_range_first(class, range);
    return first > range ? first : range;
}

/* The end of a partition's hashes in decimal. Returns `out`. */
char *ring_partition_point(
    const struct ring_class *class, uint32_t partition, char out[RING_DECIMAL_BYTES]);

/* Completes the branches of a new ring from their parents. False: a partition's parent is no
 * earlier one, or its range is too narrow. */
bool ring_link_branches(struct ring *ring);

/* ---- which half has a key ---- */

/* All that decides it. It needs no ring, so a log on disk has it in this form. */
struct BUCKET_PACKED ring_cut {
    uint32_t roots;
    uint32_t root;
    uint16_t bit; /* of a position: set in the upper half */
    uint8_t hash; /* enum torc_hash */
    uint8_t reserved[3];
    uint16_t buckets;
    struct BUCKET_PACKED ring_cut_bucket {
        uint16_t id;
        uint8_t part, delimiter;
    } bucket[RING_BUCKETS_MAX]; /* those that hash only a part of their keys, by rising id */
};

/* The bytes that are in use. */
static inline uint32_t ring_cut_bytes(const struct ring_cut *cut)
{
    return (uint32_t)(offsetof(struct ring_cut, bucket) + cut->buckets * sizeof *cut->bucket);
}

/* Describes the division of a partition. */
void ring_cut_make(
    struct ring_cut *cut, const struct ring *ring, uint16_t class, uint16_t partition);

/* Reads a cut from any bytes. False: they are none. */
bool ring_cut_read(struct ring_cut *cut, const void *from, uint32_t bytes);

/* True if a key of the partition belongs to the child. `quick` is ring_hash_in of the key. */
bool ring_cut_is_upper(
    const struct ring_cut *cut, uint16_t bucket, uint64_t quick, const void *key, size_t bytes);

/* The child's quota, of a parent's with so many blocks. The parent keeps the rest. */
static inline uint32_t ring_cut_quota(uint32_t blocks, uint16_t share)
{
    const uint32_t part = (uint32_t)((uint64_t)blocks * share / RING_DIVISION_SHARES);
    return part > 0 ? part : 1;
}
static inline uint32_t ring_cut_rest(uint32_t blocks, uint16_t share)
{
    return blocks > ring_cut_quota(blocks, share) ? blocks - ring_cut_quota(blocks, share) : 1;
}

/* ---- tables by place ---- */

/* How many partitions each class had in some ring. */
struct ring_layout {
    uint32_t places;
    uint32_t classes;
    uint32_t partitions[RING_CLASSES_MAX];
};
void ring_layout_set(struct ring_layout *layout, const struct ring *ring);

/* Moves the rows of a table from their places in `old` to those in a later ring. Fills the rows of
 * new partitions with that byte. */
void ring_layout_follow(const struct ring_layout *old, const struct ring *ring, void *table,
    size_t row_bytes, int fill);

#endif
