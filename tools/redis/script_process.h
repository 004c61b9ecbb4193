/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The process that runs scripts (sandbox.h), and the messages (channel.h) that it exchanges:
 *
 *   torc-redis                      the process
 *   RUN     head, text, transcript, keys, arguments
 *                                   CALL or CALL_RESP3   the words of a command
 *   REPLY   its reply; or empty
 *   ...                             END   end, the script's reply
 */
#ifndef REDIS_SCRIPT_PROCESS_H
#define REDIS_SCRIPT_PROCESS_H

#include <signal.h>

#include "tools/redis/words.h"

#define SCRIPT_PROCESS_NAME "torc-redis-lua"
#define SCRIPT_TIME_SIGNAL  SIGALRM /* ends the process when a script has had its time */

enum script_message { SCRIPT_RUN, SCRIPT_CALL, SCRIPT_CALL_RESP3, SCRIPT_REPLY, SCRIPT_END };

/* The words of RUN. */
enum { SCRIPT_HEAD, SCRIPT_TEXT, SCRIPT_TRANSCRIPT, SCRIPT_KEYS };

struct script_head {
    uint64_t limit_ns; /* of processor time */
    uint64_t seed;
    uint32_t keys;
    bool is_resp3, only_compiles;
};

struct script_end {
    uint8_t result;  /* enum sandbox_result */
    uint8_t is_last; /* the process may have lost memory, and exits */
};

/* In a transcript. The reply follows. */
struct script_note {
    uint64_t call; /* script_call_hash */
    uint64_t bytes;
};

uint64_t script_call_hash(const struct words *words);

#define SCRIPT_CALLS_PER_LIMIT 256u
#define SCRIPT_LIMITS_MAX      10u

/* Returns the processor time that a script has after so many calls: each costs two messages. */
static inline uint64_t script_time_ns(uint64_t limit_ns, uint64_t calls)
{
    const uint64_t limits = 1 + calls / SCRIPT_CALLS_PER_LIMIT;
    return limit_ns * (limits < SCRIPT_LIMITS_MAX ? limits : SCRIPT_LIMITS_MAX);
}

/* Runs the scripts that come over the socket, and exits when that is closed. */
_Noreturn void script_process_serve(int socket);

#endif
