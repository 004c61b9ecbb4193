/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lua 5.1 and its libraries are C, and scripts come from clients. A script that takes over its
 * process must still reach no file, socket or other process.
 */
#ifndef SCRIPTS_CONFINE_H
#define SCRIPTS_CONFINE_H

#include <stdbool.h>

/* Closes all descriptors but the first three. From then on the process can only use these, its
 * memory and its timer; other system calls fail with EPERM. False, with errno: the kernel takes no
 * such filter. */
bool confine_process(void);

#endif
