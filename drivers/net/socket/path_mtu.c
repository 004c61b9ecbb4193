/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/socket/path_mtu.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

/* ip(7): IP_MTU is known of connected sockets only. */
uint32_t torc_path_mtu(struct torc_addr to)
{
    const struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(to.ip), .sin_port = htons(to.port)};
    int mtu = 0;
    socklen_t mtu_bytes = sizeof mtu;
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return 0;
    if (connect(fd, (const struct sockaddr *)&in, sizeof in) != 0 ||
        getsockopt(fd, IPPROTO_IP, IP_MTU, &mtu, &mtu_bytes) != 0)
        mtu = 0;
    close(fd);
    return mtu > 0 ? (uint32_t)mtu : 0;
}
