/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef SOCKET_PATH_MTU_H
#define SOCKET_PATH_MTU_H

#include <torc/types.h>

/*
 * The MTU of the path to an address, as far as the kernel knows: that of the interface, or less if
 * a router on the way has said so (ICMP). 0: there is no route. Opens a socket, and sends nothing.
 * Any thread.
 */
uint32_t torc_path_mtu(struct torc_addr to);
/* The MTU of the interface that has this address; 0: none has it. Blocks. */
uint32_t torc_interface_mtu(struct torc_addr address);

#endif
