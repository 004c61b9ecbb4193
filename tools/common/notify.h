/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Tells the service manager how this process is: systemd's protocol of sd_notify(3), datagrams to
 * the socket that the environment names. Without such a socket all calls do nothing.
 */
#ifndef COMMON_NOTIFY_H
#define COMMON_NOTIFY_H

#include <stdint.h>

struct notify {
    int fd;               /* -1: there is no service manager */
    uint64_t watchdog_ns; /* the manager ends a process that is silent for longer; 0: never */
};

/*
 * Reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID, and removes them from the environment, so
 * that no child process takes them for its own. Call it before any thread starts.
 */
void notify_open(struct notify *notify);

/*
 * Sends lines such as "READY=1\nSTATUS=serving". Any thread. Never waits, so a message is lost if
 * the service manager has not read the ones before it.
 */
void notify_send(const struct notify *notify, const char *lines);

/* Sends STATUS, which systemctl status shows. A newline in the text ends it. */
void notify_status(const struct notify *notify, const char *text);

#endif
