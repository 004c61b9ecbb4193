/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a client knows of the ring: members, partitions and their chains. torc/client.h includes
 * this header, and what it says of threads and errors holds here, too.
 */
#ifndef TORC_RING_H
#define TORC_RING_H

#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_client;

#define TORC_DECIMAL_BYTES     50u /* a point or hash of 160 bits in decimal, with the final 0 */
#define TORC_MEMBER_NAME_BYTES 32u

struct torc_ring_info {
    uint64_t cluster, epoch;
    uint32_t partitions;
    uint16_t replicas, members;
    enum torc_hash hash;
    enum torc_claim claim;
};

/*
 * Describes the ring that the client uses. Waits up to timeout_ns for the first one.
 * -TORC_ETIMEDOUT: no node answered, or none has a ring yet; -TORC_EVERSION: the nodes use another
 * protocol version; -TORC_EPERM: they refuse the client's account.
 */
int torc_client_ring(struct torc_client *client, uint64_t timeout_ns, struct torc_ring_info *info);

struct torc_partition_info {
    char point[TORC_DECIMAL_BYTES];         /* a key belongs to the next point after its hash */
    uint32_t owner;                         /* node id */
    uint32_t length;                        /* of the chain */
    uint32_t chain[TORC_REPLICAS_MAX + 1];  /* node ids, head first */
    uint32_t worker[TORC_REPLICAS_MAX + 1]; /* the core of that node */
    uint64_t epoch;                         /* of the ring that last changed the chain */
};

/*
 * `index` counts from 0. Buckets with other replicas, hash or durability than the first have
 * partitions of their own, whose numbers torc_client_locate tells. -TORC_EAGAIN: no ring yet;
 * -TORC_ENOTFOUND: no such partition.
 */
int torc_client_partition(
    const struct torc_client *client, uint32_t index, struct torc_partition_info *info);

struct torc_member_info {
    uint32_t id;
    uint32_t workers;
    struct torc_addr address; /* of worker 0; worker i has port + i */
    uint64_t incarnation;     /* 0: not known yet */
    bool lost;                /* always false: a member that restarts joins again */
    char name[TORC_MEMBER_NAME_BYTES];
};

/* Member number `index`, from 0. -TORC_EAGAIN: no ring yet; -TORC_ENOTFOUND: no such member. */
int torc_client_member(
    const struct torc_client *client, uint32_t index, struct torc_member_info *info);

/* Computes the hash (may be NULL) and the partition of a key, in the bucket that calls use.
 * -TORC_EAGAIN: no ring yet. */
int torc_client_locate(const struct torc_client *client, const void *key, size_t key_bytes,
    char hash[TORC_DECIMAL_BYTES], uint32_t *partition);

#ifdef __cplusplus
}
#endif
#endif
