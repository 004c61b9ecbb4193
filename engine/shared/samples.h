/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker's samples of requests. Control begins a round by raising `wanted`. The fields behind
 * `done` then belong to the worker, until it sets `done` to the same number.
 */
#ifndef SHARED_SAMPLES_H
#define SHARED_SAMPLES_H

#include <torc/driver.h>

#include "engine/wire/top.h"

#define SHARED_SAMPLES 1024u

struct shared_sample {
    struct torc_addr from;
    uint64_t hash;          /* of bucket and key */
    uint32_t written_bytes; /* of the request; 0: it is a read */
    uint16_t account, class, partition, bucket;
    uint16_t key_bytes; /* 0: it has no key */
    uint8_t key[WIRE_TOP_NAME_BYTES];
};

struct shared_samples {
    uint64_t wanted, done;
    uint64_t requests, took_ns; /* of the round */
    uint32_t count;
    struct shared_sample *sample; /* [SHARED_SAMPLES] */
};

#endif
