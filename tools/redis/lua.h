/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Runs a Lua script on a copy of a record. Each run has a Lua of its own, so a script changes
 * nothing for others. A script may use the libraries base, string, table and math.
 */
#ifndef REDIS_LUA_H
#define REDIS_LUA_H

#include "tools/redis/copy.h"

#define LUA_MEMORY_MAX (8u << 20) /* bytes that a script may use */
#define LUA_TIME_NS    10000000u  /* processor time that it may take */

#define LUA_KEY_WORD 3u /* of EVAL and EVALSHA: the key, if there is one; then the arguments */

/* Runs `text` for an EVAL or EVALSHA. `copy` has the record of its key; NULL: it names none. Writes
 * what the script returns, or why it failed. False: it failed, and is to change nothing. */
bool lua_run(struct command *command, struct word text, struct copy *copy, struct reply *reply);

#endif
