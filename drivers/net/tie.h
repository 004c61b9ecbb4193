/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What ties a worker's client, which is part of libtorc, to its worker in libtorc-node.
 *
 * The node owns the tie. It passes it to torc_client_create as `net` in the options, together with
 * CLIENT_TIED in the flags. This is no public interface, so both libraries must be of one release.
 */
#ifndef NET_TIE_H
#define NET_TIE_H

#include <torc/driver.h>

#define CLIENT_TIED (UINT64_C(1) << 61)

struct seal_keys;
struct torc_client;

struct client_tie {
    /* The node sets these. */
    struct torc_net net;          /* only receive, release, buffers and send */
    const char *version;          /* TORC_VERSION; behind `net` in every release */
    const uintptr_t *owner;       /* the pthread_t that has the worker attached */
    const struct seal_keys *keys; /* that the node signs with; NULL: it never signs */
    /* The program closes the client. Returns true once `end` has run. Any thread. */
    bool (*close)(struct client_tie *tie);

    /* The client sets these. */
    const uint64_t *wake_ns; /* changes whenever the program gives the client work */
    /* Receives, runs callbacks, and sends. Returns the time until the next turn. */
    uint64_t (*turn)(struct torc_client *client);
    /* Makes the client refuse new calls. Its next turn ends those in flight. */
    void (*stop)(struct torc_client *client);
    /* Stops the client and runs that turn. The client does not use the tie afterwards. */
    void (*end)(struct torc_client *client);
};

#endif
