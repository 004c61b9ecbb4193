/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A process that runs scripts (sandbox.h), and the messages (channel.h) that it exchanges:
 *
 *   torc-redis                      the process
 *   RUN     head, text, keys, arguments
 *                                   CALL or CALL_RESP3   the words of a command
 *   REPLY   its reply
 *   ...                             END   end, the script's reply
 *
 * A RUN in place of a REPLY abandons the script, which sends no END.
 */
#ifndef SCRIPTS_SCRIPT_PROCESS_H
#define SCRIPTS_SCRIPT_PROCESS_H

#include <signal.h>

#include "tools/redis/protocol/words.h"

#define SCRIPT_PROCESS_NAME "torc-redis-lua"
#define SCRIPT_TIME_SIGNAL  SIGALRM /* ends the process when a script has had its time */

enum script_message { SCRIPT_RUN, SCRIPT_CALL, SCRIPT_CALL_RESP3, SCRIPT_REPLY, SCRIPT_END };

/* The words of RUN. */
enum { SCRIPT_HEAD, SCRIPT_TEXT, SCRIPT_KEYS };

struct script_head {
    uint64_t limit_ns; /* of processor time */
    uint64_t seed;
    uint32_t keys;
    bool is_resp3, only_compiles;
};

struct script_end {
    uint8_t has_returned;
    uint8_t is_last; /* the process may have lost memory, and exits */
};

/* Runs the scripts that come over the socket, and exits when that is closed. */
_Noreturn void script_process_serve(int socket);

#endif
