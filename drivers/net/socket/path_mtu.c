/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/socket/path_mtu.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "drivers/net/socket/socket_address.h"

/* ip(7): IP_MTU is known of connected sockets only. */
uint32_t torc_path_mtu(struct torc_addr to)
{
    const sa_family_t family = socket_family(to.ip);
    const int longer = (int)(socket_header_bytes(to.ip) - socket_header_bytes(0));
    union socket_address address;
    int mtu = 0;
    socklen_t mtu_bytes = sizeof mtu;
    const int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return 0;
    if (!socket_address_of(family, to, &address) ||
        connect(fd, &address.any, socket_address_bytes(family)) != 0 ||
        getsockopt(fd, family == AF_INET6 ? IPPROTO_IPV6 : IPPROTO_IP,
            family == AF_INET6 ? IPV6_MTU : IP_MTU, &mtu, &mtu_bytes) != 0)
        mtu = 0;
    close(fd);
    return mtu > longer ? (uint32_t)(mtu - longer) : 0;
}
