/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/socket/path_mtu.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/ioctl.h>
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

static bool is_same_ip(const struct sockaddr *found, const union socket_address *own)
{
    const union socket_address *other = (const union socket_address *)(const void *)found;
    if (found == NULL || found->sa_family != own->any.sa_family)
        return false;
    return found->sa_family == AF_INET6
               ? IN6_ARE_ADDR_EQUAL(&other->v6.sin6_addr, &own->v6.sin6_addr)
               : other->v4.sin_addr.s_addr == own->v4.sin_addr.s_addr;
}

/* The kernel's route to an address of its own leads over the loopback, so that tells nothing. */
uint32_t torc_interface_mtu(struct torc_addr address)
{
    struct ifreq request = {0};
    struct ifaddrs *list;
    union socket_address own;
    if (!socket_address_of(socket_family(address.ip), address, &own) || getifaddrs(&list) != 0)
        return 0;
    for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next)
        if (is_same_ip(i->ifa_addr, &own))
            snprintf(request.ifr_name, sizeof request.ifr_name, "%s", i->ifa_name);
    freeifaddrs(list);
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return 0;
    const bool is_known = ioctl(fd, SIOCGIFMTU, &request) == 0 && request.ifr_mtu > 0;
    close(fd);
    return is_known ? (uint32_t)request.ifr_mtu : 0;
}
