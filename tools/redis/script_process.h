/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The process that runs scripts (sandbox.h). It gets a script with the record of its key, runs the
 * script and its commands on a copy, and sends back the reply and the record.
 */
#ifndef REDIS_SCRIPT_PROCESS_H
#define REDIS_SCRIPT_PROCESS_H

#include <signal.h>

#include "tools/redis/change.h"

#define SCRIPT_PROCESS_NAME "torc-redis-lua"
#define SCRIPT_TIME_SIGNAL  SIGALRM /* ends the process when a script has had its time */

/* The words of a request (channel.h). The arguments follow the keys. */
enum { SCRIPT_HEAD, SCRIPT_VALUE, SCRIPT_TEXT, SCRIPT_KEYS };
/* An answer has a head and the value, if that was written, and then: */
enum { SCRIPT_REPLY = SCRIPT_VALUE + 1, SCRIPT_ANSWER_WORDS };

/* Of a request and of its answer. */
struct script_head {
    uint64_t limit_ns; /* of processor time */
    uint64_t now_ms;
    struct record record; /* its value is a word of its own */
    uint32_t keys;        /* 0 or 1 */
    bool is_resp3;
    bool is_good; /* in the answer. False: the script is to change nothing */
};

/* Runs the scripts that come over the socket, and exits when that is closed. */
_Noreturn void script_process_serve(int socket);

#endif
