/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lua, as scripts for Redis know it. Each script has a Lua of its own, so it changes nothing for
 * others. It may use the libraries base, string, table, math, bit, cjson, cmsgpack and struct. Its
 * memory is limited here, and its time by script_process.c.
 */
#ifndef SCRIPTS_LUA_H
#define SCRIPTS_LUA_H

#include "tools/redis/protocol/reply.h"
#include "tools/redis/protocol/words.h"

struct lua;

struct lua_script {
    struct word text;
    const struct words *words; /* from number `first` on: the keys, then the arguments */
    uint32_t first, keys;
    bool only_compiles;
    /* Returns the reply to a command. An empty one ends the script, which cannot catch that. */
    struct word (*call)(void *context, const struct words *words, bool is_resp3);
    void *context;
};

/* Returns a Lua for one script, of which a process has one at a time; NULL: no memory. */
struct lua *lua_prepare(void);

/* Writes what the script returns, or why it failed, to an empty reply. False: it failed, or `call`
 * has ended it. */
bool lua_run(struct lua *run, const struct lua_script *script, struct reply *reply);

/* True if the script has used much memory, which the process might keep. At the limit, a library
 * may also have lost some. */
bool lua_was_full(const struct lua *run);

void lua_free(struct lua *run);

#endif
