/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Between the engine's addresses (engine/base/address.h) and the kernel's. A socket has the family
 * of its own address. One of IPv6 also reaches IPv4 addresses, if it is bound to ::. Any thread.
 */
#ifndef SOCKET_SOCKET_ADDRESS_H
#define SOCKET_SOCKET_ADDRESS_H

#include <netinet/in.h>

#include "engine/base/address_book.h"

union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static inline sa_family_t socket_family(uint32_t ip)
{
    return ip_is_handle(ip) ? AF_INET6 : AF_INET;
}

static inline socklen_t socket_address_bytes(sa_family_t family)
{
    return family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

/* Bytes of the IP and UDP headers of a packet from or to that address. */
static inline uint32_t socket_header_bytes(uint32_t ip)
{
    return ip_is_handle(ip) ? 48 : 28;
}

/* socket_address_of and socket_sender for sockets of IPv6. */
bool socket_address_of_v6(struct torc_addr address, struct sockaddr_in6 *out);
struct torc_addr socket_sender_v6(const struct sockaddr_in6 *from, uint64_t now_ns);

/* Writes an address for a socket of that family. False if the socket cannot reach it, or if it is a
 * handle that this process does not know. */
static inline bool socket_address_of(
    sa_family_t family, struct torc_addr address, union socket_address *out)
{
    if (family == AF_INET6)
        return socket_address_of_v6(address, &out->v6);
    out->v4 = (struct sockaddr_in){.sin_family = AF_INET,
        .sin_port = htons(address.port),
        .sin_addr.s_addr = htonl(address.ip)};
    return !ip_is_handle(address.ip);
}

/* The sender of a packet. Port 0: it cannot be answered, so the engine drops the packet. */
static inline struct torc_addr socket_sender(const union socket_address *from, uint64_t now_ns)
{
    if (from->any.sa_family == AF_INET6)
        return socket_sender_v6(&from->v6, now_ns);
    return (struct torc_addr){
        .ip = ntohl(from->v4.sin_addr.s_addr), .port = ntohs(from->v4.sin_port)};
}

/* Returns the ip of an interface's address, or 0 for another family. */
uint32_t socket_ip_of(const struct sockaddr *address);

/*
 * Asks the kernel whether a socket that is bound to `from` could send to `to`, and sends nothing.
 * With ip 0 in `to`, it asks only whether this machine has the address `from`. Returns 0 or an
 * errno.
 */
int socket_try_route(uint32_t from, struct torc_addr to);

#endif
