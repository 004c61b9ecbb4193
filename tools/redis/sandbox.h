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

#include "tools/redis/reply.h"
#include "tools/redis/words.h"

#define SANDBOX_LIMIT_NS    10000000u
#define SANDBOX_PATIENCE_NS 1000000000u

/* All 0 but for the two limits: no process runs yet. */
struct sandbox {
    /* Processor time for a script, and as much for the commands that it calls. Each command adds
     * a little: see script_time_ns. */
    uint64_t limit_ns;
    /* A process that is stopped, or gets no processor, never reaches that limit. It is given up
     * after this time by the clock. */
    uint64_t patience_ns;
    pid_t process; /* 0: none */
    int socket;
};

/* Call first in main. Does not return if this process was started to run scripts. */
void sandbox_enter(int argc, char **argv);

enum sandbox_result {
    SANDBOX_RETURNED,
    SANDBOX_FAILED,      /* the reply has the script's error */
    SANDBOX_ENDED,       /* the script has cost the process; the reply says how */
    SANDBOX_UNAVAILABLE, /* the reply has an error that is not the script's fault */
    SANDBOX_STOPPED,     /* by `call` */
    SANDBOX_DIVERGED,    /* it has made another call than the transcript has */
};

struct sandbox_script {
    struct word text;
    const struct words *words; /* from number `first` on: the keys, then the arguments */
    uint32_t first, keys;
    uint64_t seed; /* of math.random */
    bool only_compiles;
    /* The first calls and their replies, from sandbox_note. `call` does not see them again. */
    struct word transcript;
    /* Returns the reply to a command, valid until the next call. An empty one stops the script. */
    struct word (*call)(void *context, const struct words *words, bool is_resp3);
    void *context;
};

/* Runs a script, and writes what it returns, or why it failed, to an empty reply. Adds to
 * *spent_ns for how long it has held up the event loop. */
enum sandbox_result sandbox_run(struct sandbox *sandbox, const struct sandbox_script *script,
    struct reply *reply, uint64_t *spent_ns);

/* Appends a call to a transcript. False: no memory. */
bool sandbox_note(struct buffer *transcript, const struct words *call, struct word reply);

/* Ends the process, if there is one. */
void sandbox_close(struct sandbox *sandbox);

#endif
