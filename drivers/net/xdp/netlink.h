/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One question to the kernel's routing tables, and its answer (rtnetlink(7)). A question can wait
 * for seconds while somebody else changes an interface, so no worker may ask one.
 */
#ifndef XDP_NETLINK_H
#define XDP_NETLINK_H

#include <linux/rtnetlink.h>
#include <stddef.h>
#include <stdint.h>

struct netlink_message {
    struct nlmsghdr head;
    uint8_t body[16384]; /* begins with the header of the message's type */
};

/* Attributes in a row, or the content of one. `data` is NULL for a missing attribute. */
struct netlink_part {
    const uint8_t *data;
    size_t bytes;
};

/* Returns a socket for netlink_ask, or -1 with errno. */
int netlink_open(void);

void netlink_begin(
    struct netlink_message *message, uint16_t type, const void *header, size_t bytes);
void netlink_add(struct netlink_message *message, uint16_t type, uint32_t value);

/* Sends the message, and replaces it by the answer. Returns 0 or an errno. */
int netlink_ask(int fd, struct netlink_message *message);

/* The attributes of an answer whose header has `header_bytes`. */
struct netlink_part netlink_attributes(const struct netlink_message *message, size_t header_bytes);
struct netlink_part netlink_find(struct netlink_part attributes, uint16_t type);
/* The value of an attribute of up to 4 bytes; 0 if it is missing. */
uint32_t netlink_number(struct netlink_part attributes, uint16_t type);

#endif
