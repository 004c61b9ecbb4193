/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The memory and the cryptography of a seal (engine/seal/seal.h).
 */
#ifndef KEYS_SEAL_H
#define KEYS_SEAL_H

#include "engine/seal/seal.h"

/* Records of 32 bytes. An account may have half of them, each for up to 8.6 s after its client's
 * last packet. That is enough for 5,000 new clients per second. */
#define HOST_SEAL_SENDERS 131072u
#define HOST_SEAL_CACHED  8192u /* senders whose keys are kept */

struct host_seal {
    struct torc_crypt crypt;
    struct seal *seal; /* NULL: there is none */
    void *memory;
    size_t bytes;
};

/* Creates the seal of one worker or client. Unused pages take no memory. False: no memory. */
bool host_seal_make(struct host_seal *made, struct seal_keys *keys, uint64_t life, uint16_t core);
/* `made` may be all 0. */
void host_seal_free(struct host_seal *made);

#endif
