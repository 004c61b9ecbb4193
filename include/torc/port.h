/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Kernel bypass for clients. A port is a program's access to a network card. Clients that name it
 * in torc_client_options send and receive through it instead of a UDP socket. Nodes need not use
 * the same driver as their clients.
 *
 *   struct torc_port_options where = {.driver = "xdp", .device = "eth1"};
 *   struct torc_client_options options = {0};
 *   if (torc_port_open(&where, &options.port, error, sizeof error) != 0 ||
 *       torc_client_create("10.0.0.1", &options, &client, error, sizeof error) != 0)
 *       ...
 *   torc_client_close(client);
 *   torc_port_close(options.port);
 *
 * Threads: any thread may create and close clients of a port, and each client may run in another
 * thread. A port of xdp or dpdk has a thread of its own, which blocks all signals.
 *
 * Processes: a port belongs to the process that opened it. After fork, the child's clients use
 * sockets, and its torc_port_close does nothing. A child must not return from the callback in which
 * it was forked.
 */
#ifndef TORC_PORT_H
#define TORC_PORT_H

#include <torc/error.h>
#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_port;

#define TORC_PORT_CLIENTS_MAX 64u

/* A field that is 0 or NULL has its default. The port keeps no pointer to the texts. */
struct torc_port_options {
    /*
     * "socket"  the default: each client opens a UDP socket, as without a port. The other fields
     *           must be 0, but for `clients`, which is no limit here
     * "xdp"     AF_XDP on an interface that the kernel keeps. An interface has one such port, or
     *           one node. Needs the capabilities cap_bpf, cap_net_admin and cap_net_raw
     * "dpdk"    a card of the program's own. libtorc loads libtorc-dpdk.so.0 for it, and starts
     *           DPDK unless the program has done so. DPDK then runs until the process ends
     */
    const char *driver;
    /* xdp: an interface, such as "eth1"; not needed with `address`. dpdk: a device, such as
     * "0000:03:00.0" or "net_af_packet0,iface=eth1". */
    const char *device;
    /* The port's IPv4 address. xdp: one of an interface; default: the first one of `device`. dpdk:
     * one that nothing else has, with the bits of its subnet: "10.0.0.9/24". */
    const char *address;
    const char *gateway; /* dpdk: router to other subnets; default: none */
    /* Most clients at a time; default 1, and with dpdk no more. */
    uint32_t clients;
    uint16_t vlan;        /* dpdk: 802.1Q tag; default: untagged */
    bool hugepages;       /* dpdk: use them. The first port of a process decides */
    uint64_t reserved[4]; /* 0 */
};

/*
 * Opens a port; `options` may be NULL. This can take seconds, while a card restarts. On an error,
 * `error` (may be NULL) gets one line with the cause and the remedy. -TORC_EINVAL: an option is
 * wrong; -TORC_ENODEV: there is no such card, or it cannot do this, or libtorc-dpdk is not
 * installed; -TORC_EPERM; -TORC_EINUSE: another port or process has the card; -TORC_ENOMEM;
 * -TORC_EIO. Any thread.
 */
int torc_port_open(const struct torc_port_options *options, struct torc_port **port, char *error,
    size_t error_bytes);

/* Gives the card back, and frees the port. Close its clients first. NULL is allowed. */
void torc_port_close(struct torc_port *port);

/* Returns one line for a log: the driver, the card, and how it is used. Valid until the port is
 * closed. Any thread. */
const char *torc_port_text(const struct torc_port *port);

#ifdef __cplusplus
}
#endif
#endif
