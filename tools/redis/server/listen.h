/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The TCP sockets on which clients arrive.
 */
#ifndef SERVER_LISTEN_H
#define SERVER_LISTEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LISTEN_MAX         16u
#define LISTEN_ERROR_BYTES 256u

enum listen_protocol { LISTEN_PLAIN, LISTEN_TLS };

struct listener {
    int descriptor;
    enum listen_protocol protocol;
};

/* All 0: none. */
struct listeners {
    uint32_t count;
    struct listener listener[LISTEN_MAX];
};

/*
 * Adds a listener on each of `addresses`, "127.0.0.1,::1" for example, or "*" for all of the host.
 * An address with a - before it may be missing on this host. False: `error` has a line of text, and
 * all listeners are closed.
 */
bool listen_open(const char *addresses, uint16_t port, enum listen_protocol protocol,
    struct listeners *listeners, char *error);

void listen_close(struct listeners *listeners);

/* Writes HOST:PORT of a connected socket: its own address, or that of the client. */
void listen_address(int descriptor, bool is_own, char *text, size_t bytes);

/* Returns a number for the client's host: its IPv4 address, or the first half of an IPv6 one. */
uint64_t listen_origin(int descriptor);

/* True: only programs on this host reach these addresses. */
bool listen_is_local(const char *addresses);

#endif
