/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keeps a bucket that has tables (TB9) or ordered logs from removing keys by itself.
 */
#ifndef CLIENT_BUCKET_GUARD_H
#define CLIENT_BUCKET_GUARD_H

#include <torc/client.h>

/* True, with the reason in *result, if the change turns on expiry or eviction, and the bucket has a
 * table or a log, or cannot be scanned. `timeout_ns` is for each request. The client must have a
 * ring. */
bool bucket_change_harms(struct torc_client *client, const struct torc_bucket_info *wanted,
    uint32_t fields, uint64_t timeout_ns, struct torc_changed *result);

#endif
