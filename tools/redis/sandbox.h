/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Scripts run in a process of their own. Lua cannot interrupt a C function, an error handler or its
 * compiler, and some of its functions overflow the stack. The kernel can end a process anywhere, so
 * a script that takes too long or crashes costs only that process. The next script starts another.
 *
 * The process is this program, executed again, so it has none of the memory of clients or keys.
 *
 * Context: the thread of the event loop, which waits while a script runs.
 */
#ifndef REDIS_SANDBOX_H
#define REDIS_SANDBOX_H

#include <sys/types.h>

#include "tools/redis/change.h"

#define SANDBOX_LIMIT_NS    10000000u
#define SANDBOX_PATIENCE_NS 1000000000u

/* All 0 but for the two limits: no process runs yet. */
struct sandbox {
    uint64_t limit_ns; /* processor time for a script and the commands that it calls */
    /* A process that is stopped, or gets no processor, never reaches that limit. It is given up
     * after this time by the clock. */
    uint64_t patience_ns;
    pid_t process; /* 0: none */
    int socket;
};

/* Call first in main. Does not return if this process was started to run scripts. */
void sandbox_enter(int argc, char **argv);

/*
 * Runs a script. Its keys, 0 or 1, are the words of `change` from change->key on, and its arguments
 * follow them. Writes what it returns, or why it failed. Only a script that has a key and does not
 * fail changes the record. Returns for how many nanoseconds it has held up the event loop.
 */
uint64_t sandbox_run(
    struct sandbox *sandbox, struct word text, uint32_t keys, struct change *change);

/* Ends the process, if there is one. */
void sandbox_close(struct sandbox *sandbox);

#endif
