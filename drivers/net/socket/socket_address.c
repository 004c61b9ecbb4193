/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/socket/socket_address.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define MAPPED_AT 12u /* ::ffff:10.0.0.1 has the IPv4 address from this byte on */

bool socket_address_of_v6(struct torc_addr address, struct sockaddr_in6 *out)
{
    struct ipv6 ipv6 = {.byte[MAPPED_AT - 2] = 0xff, .byte[MAPPED_AT - 1] = 0xff};
    const uint32_t v4 = htonl(address.ip);
    memcpy(&ipv6.byte[MAPPED_AT], &v4, sizeof v4);
    if (ip_is_handle(address.ip) && !address_book_find(address, &ipv6))
        return false;
    *out = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(address.port)};
    memcpy(&out->sin6_addr, &ipv6, sizeof ipv6);
    return true;
}

struct torc_addr socket_sender_v6(const struct sockaddr_in6 *from, uint64_t now_ns)
{
    const uint16_t port = ntohs(from->sin6_port);
    struct ipv6 ipv6;
    uint32_t ip;
    memcpy(&ipv6, &from->sin6_addr, sizeof ipv6);
    if (IN6_IS_ADDR_V4MAPPED(&from->sin6_addr)) {
        memcpy(&ip, &ipv6.byte[MAPPED_AT], sizeof ip);
        return (struct torc_addr){.ip = ntohl(ip), .port = port};
    }
    ip = address_book_add_sender(&ipv6, port, now_ns);
    return (struct torc_addr){.ip = ip, .port = ip != 0 ? port : 0};
}

uint32_t socket_ip_of(const struct sockaddr *address)
{
    const union socket_address *either = (const void *)address;
    struct ipv6 ipv6;
    if (address == NULL || address->sa_family != AF_INET6)
        return address != NULL && address->sa_family == AF_INET ? ntohl(either->v4.sin_addr.s_addr)
                                                                : 0;
    memcpy(&ipv6, &either->v6.sin6_addr, sizeof ipv6);
    return ipv6_handle(&ipv6);
}

int socket_try_route(uint32_t from, struct torc_addr to)
{
    const sa_family_t family = socket_family(from);
    const socklen_t bytes = socket_address_bytes(family);
    union socket_address local, remote;
    if (!socket_address_of(family, (struct torc_addr){.ip = from}, &local) ||
        !socket_address_of(family, to, &remote))
        return EAFNOSUPPORT;
    const int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    const bool works =
        bind(fd, &local.any, bytes) == 0 && (to.ip == 0 || connect(fd, &remote.any, bytes) == 0);
    const int cause = works ? 0 : errno;
    close(fd);
    return cause;
}
