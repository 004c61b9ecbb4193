/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The ring as bytes: head | members | classes | buckets | partitions, those of the first class
 * first. Little-endian, packed; at any alignment. Version 3.
 *
 * A later release may make records longer, and use what is reserved: readers go by the lengths in
 * the head, and ignore what they do not know, values included. What they must know to find a key is
 * in `needs`.
 */
#ifndef RING_IMAGE_H
#define RING_IMAGE_H

#include <assert.h>
#include <stdint.h>

#define RING_IMAGE_MAGIC   0x474e4952u /* "RING" */
#define RING_IMAGE_VERSION 3u

#define RING_PACKED __attribute__((packed))

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the image is little-endian");

#define RING_IMAGE_LAG_NS UINT64_C(100000)

struct RING_PACKED ring_image_head {
    uint32_t magic;
    uint32_t crc; /* CRC32C, from 0xffffffff, not inverted at the end, of all that follows it */
    uint16_t version;
    uint16_t members;        /* 1..TORC_NODES_MAX; as many member records follow */
    uint32_t bytes;          /* of the whole image */
    uint64_t cluster;        /* not 0 */
    uint64_t epoch;          /* not 0 */
    uint16_t classes;        /* 1..64; as many class records follow the members */
    uint16_t buckets;        /* 1..RING_BUCKETS_MAX; as many struct ring_bucket behind them */
    uint8_t claim;           /* enum torc_claim */
    uint8_t needs;           /* 0; a reader cannot use a ring with an unknown bit */
    uint16_t session_window; /* a power of 2 */
    uint16_t sessions;       /* not 0 */
    uint16_t window;         /* a power of 2 */
    uint32_t session_idle_ms;
    /* Bytes of a record: at least those of the structs here. */
    uint16_t member_bytes;
    uint16_t class_bytes;
    uint16_t bucket_bytes;
    uint16_t partition_bytes; /* without its replicas */
    uint16_t level;           /* the cluster's */
    uint16_t max_lag;         /* in RING_IMAGE_LAG_NS, rounded up, at most 65,535; 0: off */
    uint32_t generation;      /* as in struct ring */
};
static_assert(sizeof(struct ring_image_head) == 64, "image head");

#define RING_IMAGE_DIVIDED 1u /* in `needs` of a class */

struct RING_PACKED ring_image_class {
    uint16_t number;      /* 0 for the first, and so on */
    uint16_t replicas;    /* N; so many replicas and two has each of its partition records */
    uint32_t partitions;  /* Q; as many partition records */
    uint8_t hash;         /* enum torc_hash */
    uint8_t on_loss;      /* enum ring_on_loss */
    uint8_t durability;   /* enum ring_durability */
    uint8_t cell_bits;    /* 0; kept: a partition has 1 << cell_bits cells */
    uint16_t min_members; /* to TORC_REPLICAS_MAX */
    uint16_t needs;       /* a reader cannot use the buckets of a class with an unknown bit */
    uint64_t kv_blocks;
    uint32_t divisions;  /* with RING_IMAGE_DIVIDED: its last so many partitions are children */
    uint32_t loss_epoch; /* as in struct ring_class */
    char service[32];    /* name of the service that has its keys, with a terminating 0 */
};
static_assert(sizeof(struct ring_image_class) == 64, "image class");

struct RING_PACKED ring_image_member {
    uint32_t id;      /* not 0; distinct. All but `state` is 0 where no member is */
    uint16_t workers; /* 1..TORC_WORKERS_MAX */
    uint16_t state;   /* enum ring_member_state */
    uint32_t ip;
    uint16_t port; /* of worker 0 */
    uint16_t rack; /* 0: none is named */
    uint64_t incarnation;
    char name[32]; /* with a terminating 0 */
};
static_assert(sizeof(struct ring_image_member) == 56, "image member");
/* If any member has an IPv6 address, each record ends with a struct ipv6. */

struct RING_PACKED ring_image_replica {
    uint16_t member; /* index of its record; distinct in a chain; 0 past the chain's end */
    uint16_t worker; /* below the member's workers; 0 past the chain's end */
};

struct RING_PACKED ring_image_partition {
    uint64_t chain_epoch; /* 1 to the epoch */
    uint16_t owner;       /* index of a member; 0 for a chain without members */
    uint8_t length;       /* full members, 0 (waiting) to N + 1 */
    uint8_t joined;       /* 1: a joiner stands behind them */
    uint8_t leaver;       /* 1 + position of the leaver; 0: none */
    uint8_t flags;        /* enum ring_chain_flag */
    uint16_t parent;      /* of a child: the partition that it was divided from; else 0 */
    struct ring_image_replica chain[]; /* [N + 2], head first */
};
static_assert(sizeof(struct ring_image_partition) == 16, "image partition");

#endif
