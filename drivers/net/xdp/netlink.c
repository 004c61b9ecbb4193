/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/xdp/netlink.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

int netlink_open(void)
{
    return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
}

void netlink_begin(struct netlink_message *message, uint16_t type, const void *header, size_t bytes)
{
    message->head = (struct nlmsghdr){
        .nlmsg_len = NLMSG_SPACE(bytes), .nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST};
    memcpy(message->body, header, bytes);
}

void netlink_add(struct netlink_message *message, uint16_t type, uint32_t value)
{
    const struct rtattr attribute = {.rta_len = RTA_LENGTH(sizeof value), .rta_type = type};
    uint8_t *end = message->body + message->head.nlmsg_len - NLMSG_HDRLEN;
    memcpy(end, &attribute, sizeof attribute);
    memcpy(end + sizeof attribute, &value, sizeof value);
    message->head.nlmsg_len += attribute.rta_len;
}

/* The kernel answers within send, so the answer is there when that returns. */
int netlink_ask(int fd, struct netlink_message *message)
{
    if (send(fd, message, message->head.nlmsg_len, 0) < 0)
        return errno;
    const ssize_t bytes = recv(fd, message, sizeof *message, MSG_DONTWAIT);
    if (bytes < 0)
        return errno;
    if (!NLMSG_OK(&message->head, (size_t)bytes))
        return EMSGSIZE;
    int error = 0;
    if (message->head.nlmsg_type == NLMSG_ERROR)
        memcpy(&error, message->body, sizeof error);
    return -error;
}

struct netlink_part netlink_attributes(const struct netlink_message *message, size_t header_bytes)
{
    const size_t begin = NLMSG_SPACE(header_bytes), end = message->head.nlmsg_len;
    return (struct netlink_part){
        message->body + NLMSG_ALIGN(header_bytes), end > begin ? end - begin : 0};
}

struct netlink_part netlink_find(struct netlink_part attributes, uint16_t type)
{
    struct rtattr one;
    for (size_t at = 0; at + sizeof one <= attributes.bytes; at += RTA_ALIGN(one.rta_len)) {
        memcpy(&one, attributes.data + at, sizeof one);
        if (one.rta_len < sizeof one || at + one.rta_len > attributes.bytes)
            break;
        if ((one.rta_type & NLA_TYPE_MASK) == type)
            return (struct netlink_part){
                attributes.data + at + sizeof one, one.rta_len - sizeof one};
    }
    return (struct netlink_part){0};
}

uint32_t netlink_number(struct netlink_part attributes, uint16_t type)
{
    const struct netlink_part found = netlink_find(attributes, type);
    uint32_t value = 0;
    if (found.data != NULL && found.bytes <= sizeof value)
        memcpy(&value, found.data, found.bytes);
    return value;
}
