/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What an account may ask of a worker. The seal has proved that a packet is from the account that
 * its header names. These functions check each request against the account's row in the ring, and
 * count what they refuse.
 *
 * Context: the worker.
 */
#ifndef NODE_ACCOUNTS_H
#define NODE_ACCOUNTS_H

#include "engine/node/worker.h"
#include "engine/store/tx/lists.h"
#include "engine/wire/scan_trains.h"

/* A scan whose prefix was made longer. */
struct accounts_scan {
    struct wire_frame frame;
    struct wire_request request;
    uint8_t payload[sizeof(struct wire_scan_ask) + ACCOUNT_PREFIX_BYTES];
} __attribute__((packed));

/*
 * Returns the account of a REQUEST packet. Returns NULL if the account does not exist or a frame
 * names another one. Such a packet must get no answer, since a frame's account signs its answer.
 */
const struct account *accounts_sender(
    struct worker *worker, const struct wire_view *view, struct torc_addr from);

/* Returns the frame to carry out: `frame`, or that of *scan. Returns NULL after a refusal. */
const struct wire_frame *accounts_admit(struct worker *worker, const struct account *account,
    const struct wire_frame *frame, struct torc_addr from, struct accounts_scan *scan);

/* A list of actions may come in fragments, so its vnode checks it. Returns what that needs. */
struct lists_accounts accounts_of_lists(struct worker *worker);

/* True if an account's packet for control may go there. Half of the mailbox is kept for members,
 * and one account gets half of the rest. */
bool accounts_may_ask_control(
    struct worker *worker, const struct wire_view *view, struct torc_addr from);

#endif
