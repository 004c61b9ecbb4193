/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How torc server restart asks the torcd of its machine to leave its chains, if that is safe.
 *
 * The command has read in the status that the cluster can spare the node, but a command on another
 * server may have read the same. torc_node_try_leave lets only as many nodes go as the cluster can
 * spare (rule H3). So the command has torcd call it, and restarts the service only afterwards.
 *
 * A connection to torcd's Unix socket is the request. The answer is one message: a text with its
 * final 0, which is the reason for a refusal, or empty once the node has left. The command then
 * keeps the connection open until it ends.
 */
#ifndef COMMON_HANDOVER_H
#define COMMON_HANDOVER_H

#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#define HANDOVER_SOCKET_TYPE (SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC)

/* Returns the address of that process. It is abstract, so that a crash leaves no file behind. */
static inline struct sockaddr_un handover_address(pid_t process)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "torcd-%d", (int)process);
    return address;
}

/* Returns who is at the other end. Anybody can bind or reach an abstract address. */
static inline struct ucred handover_peer(int fd)
{
    struct ucred peer = {.uid = (uid_t)-1};
    (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    return peer;
}

#endif
