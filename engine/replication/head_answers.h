/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Answers of the head. A NAT or firewall may pass only the packets of the node that a client has
 * asked, and so drop the tail's answer. Such a client sets WIRE_HEAD_ANSWERS in its packets. The
 * head then answers, too, when it applies the entry. That is the answer which a retry would get.
 *
 * The entry is as always, so the path of other puts tests nothing. The head notes its
 * number, and takes the chain off the common path until it has applied the entry.
 *
 * Context: the worker.
 */
#ifndef REPLICATION_HEAD_ANSWERS_H
#define REPLICATION_HEAD_ANSWERS_H

#include "engine/replication/vnode.h"

/* Call after the frames of a packet with WIRE_HEAD_ANSWERS were handled. */
void head_answers_ask(struct vnode_set *set, const struct wire_view *view, struct torc_addr from);

/* Call for a chain with CHAIN_AWAITED, after the entries from `first` on were applied. */
void head_answers_send(struct vnode_set *set, uint32_t vnode, uint64_t first);

#endif
