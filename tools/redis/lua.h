/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lua, as scripts for Redis know it. Each script has a Lua of its own, so it changes nothing for
 * others. It may use the libraries base, string, table and math. Its memory is limited here, and
 * its time by script_process.c.
 */
#ifndef REDIS_LUA_H
#define REDIS_LUA_H

#include "tools/redis/reply.h"
#include "tools/redis/words.h"

struct lua;

struct lua_script {
    struct word text;
    const struct words *words; /* from number `first` on: the keys, then the arguments */
    uint32_t first, keys;
    /* Runs a command for the script, and writes one reply. */
    void (*call)(void *context, const struct words *words, struct reply *reply);
    void *context;
};

/* Returns a Lua for one script; NULL: no memory. */
struct lua *lua_prepare(void);

/* Writes what the script returns, or why it failed, to an empty reply. False: it failed. */
bool lua_run(struct lua *run, const struct lua_script *script, struct reply *reply);

void lua_free(struct lua *run);

#endif
