/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/daemon/restart_request.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include <torc/error.h>
#include <torc/node.h>

#include "drivers/host/host.h"
#include "tools/common/handover.h"

#define BACKLOG   16
#define SIGNAL_NS UINT64_C(30000000000) /* for the signal, once the node has left */

void restart_request_listen(struct restart_request *request, struct torc_node *node)
{
    const struct sockaddr_un address = handover_address(getpid());
    const int fd = socket(AF_UNIX, HANDOVER_SOCKET_TYPE, 0);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
        listen(fd, BACKLOG) == 0) {
        request->listener = fd;
        return;
    }
    host_trace(&node->trace, "torc server restart cannot reach this process: %s", strerror(errno));
    if (fd >= 0)
        (void)close(fd);
}

/* Returns a connection of somebody who could also send a signal, or -1. */
static int accept_operator(int listener)
{
    for (unsigned i = 0; listener >= 0 && i < BACKLOG; i++) {
        const int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0)
            break;
        const uid_t user = handover_peer(fd).uid;
        if (user == 0 || user == geteuid())
            return fd;
        (void)close(fd);
    }
    return -1;
}

/* The command sends nothing, so any event means that it has closed the connection. */
static bool has_hung_up(int connection)
{
    return poll(&(struct pollfd){.fd = connection, .events = POLLIN}, 1, 0) > 0;
}

static void hang_up(struct restart_request *request)
{
    (void)close(request->connection);
    request->connection = -1;
    request->phase = RESTART_NOT_ASKED;
}

static void leave(struct restart_request *request, struct torc_node *node, uint32_t drain_ms)
{
    char why[TORC_NODE_ERROR_BYTES] = "";
    const int result = torc_node_try_leave(node, drain_ms, why);
    if (result == -TORC_EAGAIN)
        return;
    (void)send(request->connection, why, strlen(why) + 1, MSG_NOSIGNAL);
    if (result == -TORC_EREFUSED) {
        hang_up(request);
        return;
    }
    request->phase = RESTART_LEFT;
    request->left_ns = host_now_ns();
}

void restart_request_step(
    struct restart_request *request, struct torc_node *node, uint32_t drain_ms)
{
    if (request->phase == RESTART_NOT_ASKED) {
        request->connection = accept_operator(request->listener);
        if (request->connection < 0)
            return;
        request->phase = RESTART_LEAVING;
        if (has_hung_up(request->connection))
            hang_up(request);
    }
    if (request->phase == RESTART_LEAVING)
        leave(request, node, drain_ms);
    else if (request->phase == RESTART_LEFT &&
             (has_hung_up(request->connection) || host_now_ns() - request->left_ns > SIGNAL_NS))
        request->phase = RESTART_ABANDONED;
}
