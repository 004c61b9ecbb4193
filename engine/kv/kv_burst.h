/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The common path of a put that renews a key's expiry.
 */
#ifndef KV_KV_BURST_H
#define KV_KV_BURST_H

#include "engine/kv/kv.h"

/* As kv_put_at, where both have an expiry. Call it between kv_puts_begin and kv_puts_end. */
bool kv_renew_at(struct kv_store *kv, uint32_t vnode, struct kv_item *item,
    const struct torc_command *command, struct torc_answer *answer);

#endif
