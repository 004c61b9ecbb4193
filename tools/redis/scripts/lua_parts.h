/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the files behind lua.h share. All of it may raise a Lua error.
 */
#ifndef SCRIPTS_LUA_PARTS_H
#define SCRIPTS_LUA_PARTS_H

#include <lauxlib.h>
#include <lua.h>
#include <stdlib.h>

#include "tools/redis/protocol/reply.h"

#define LUA_MEMORY_MAX   (64u << 20) /* bytes that a script may use */
#define LUA_NUMBER_BYTES 32u

/* luaL_error, which does not return, and does not say so. */
static inline _Noreturn void lua_fail(lua_State *lua, const char *why)
{
    luaL_error(lua, "%s", why);
    abort();
}

/* lua_code.c: as luaL_loadbuffer, for a text. */
int lua_load_script(lua_State *lua, const char *text, size_t bytes);

/* ---- lua_values.c ---- */

/* Writes a number so that it reads back the same, and returns its length. */
size_t lua_write_number(lua_Number number, char text[LUA_NUMBER_BYTES]);

/* Pushes the whole reply at `at`. Returns what is behind it. */
const char *lua_push_reply(lua_State *lua, const char *at);

/* Writes the value on top of the stack, and removes it. `has_booleans`: the script speaks RESP3. */
void lua_write_value(lua_State *lua, struct reply *reply, bool has_booleans);

/* Returns a field of the table on top of the stack if it is a string. No metamethod runs. */
const char *lua_text_field(lua_State *lua, const char *name);

/* ---- each sets its globals ---- */

void lua_open_libraries(lua_State *lua);
void lua_open_cmsgpack(lua_State *lua);
void lua_open_struct(lua_State *lua);

#endif
