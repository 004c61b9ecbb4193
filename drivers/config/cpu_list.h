/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Sets of processors as the kernel writes them: "0-3,6". Any thread.
 */
#ifndef CONFIG_CPU_LIST_H
#define CONFIG_CPU_LIST_H

#include <sched.h>
#include <stdbool.h>
#include <stddef.h>

/* False, with an empty set, if `text` is no such list. "" is the empty set. */
bool cpu_list_parse(cpu_set_t *set, const char *text);
/* A list that does not fit `bytes` is cut. */
void cpu_list_format(const cpu_set_t *set, char *text, size_t bytes);

#endif
