/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/common/notify.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define STATUS_BYTES 600u

/* A socket that is connected to the service manager's; -1: the address is none. */
static int connect_to(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t bytes = strlen(path);
    if ((path[0] != '/' && path[0] != '@') || bytes >= sizeof address.sun_path)
        return -1;
    memcpy(address.sun_path, path, bytes);
    if (path[0] == '@')
        address.sun_path[0] = 0; /* an abstract address */
    const socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + bytes);
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&address, length) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

void notify_open(struct notify *notify)
{
    const char *path = getenv("NOTIFY_SOCKET");
    const char *usec = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
    *notify = (struct notify){.fd = path != NULL ? connect_to(path) : -1};
    if (usec != NULL && (pid == NULL || strtoull(pid, NULL, 10) == (uint64_t)getpid()))
        notify->watchdog_ns = strtoull(usec, NULL, 10) * 1000;
    (void)unsetenv("NOTIFY_SOCKET");
    (void)unsetenv("WATCHDOG_USEC");
    (void)unsetenv("WATCHDOG_PID");
}

void notify_send(const struct notify *notify, const char *lines)
{
    if (notify->fd >= 0)
        (void)send(notify->fd, lines, strlen(lines), MSG_NOSIGNAL);
}

void notify_status(const struct notify *notify, const char *text)
{
    char line[STATUS_BYTES];
    snprintf(line, sizeof line, "STATUS=%.*s", (int)strcspn(text, "\n"), text);
    notify_send(notify, line);
}
