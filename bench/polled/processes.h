/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The processes of a run, and what they inherit. Any error ends the program with the status 1.
 */
#ifndef POLLED_PROCESSES_H
#define POLLED_PROCESSES_H

#include <stddef.h>
#include <stdint.h>

#define RIG_PATIENCE_S 60u /* for the start, and for each call */

/* Calls `run` in `count` new processes, and returns when all have ended. They also end with their
 * parent, and by an alarm after RIG_PATIENCE_S, which `run` cancels once its cluster is ready. */
void rig_processes(unsigned count, void (*run)(unsigned process, void *context), void *context);

/* Binds the calling thread to a processor. Threads that it has started before stay free. */
void rig_pin(int processor);

/* Returns zeroed memory, for munmap, that is shared with the processes of later runs. A load
 * returns its results in such memory. */
void *rig_shared_memory(size_t bytes);

uint64_t rig_random(void);

/* Returns the descriptor of a new key file, which exists only in memory. */
int rig_key_file(void);

#endif
