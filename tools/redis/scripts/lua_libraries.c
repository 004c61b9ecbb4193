/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The libraries that a script finds, without what reaches files, and with guards in front of the
 * functions that trust their arguments too much.
 */
#include <lualib.h>
/* These two need the one above. */
#include <lua-bitop.h>
#include <lua-cjson.h>

#include "tools/redis/scripts/lua_parts.h"

/* Calls the function that a guard stands in front of. */
static int call_guarded(lua_State *lua)
{
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
    return lua_gettop(lua);
}

/* In Lua's own check the length of the range overflows, and it writes behind its stack. */
static int unpack(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int64_t first = luaL_optint(lua, 2, 1);
    const int64_t last = luaL_optint(lua, 3, (int)lua_objlen(lua, 1));
    if (last - first >= LUAI_MAXCSTACK)
        lua_fail(lua, "too many results to unpack");
    return call_guarded(lua);
}

/* Lua would cut the count to 32 bits. */
static int repeat(lua_State *lua)
{
    size_t bytes;
    (void)luaL_checklstring(lua, 1, &bytes);
    const lua_Number times = luaL_checknumber(lua, 2);
    if (times > LUA_MEMORY_MAX || times * (double)bytes > LUA_MEMORY_MAX)
        return luaL_error(lua, "the string would be too long");
    return call_guarded(lua);
}

/* Lua trusts compiled code. */
static int load_string(lua_State *lua)
{
    if (luaL_checkstring(lua, 1)[0] != LUA_SIGNATURE[0])
        return call_guarded(lua);
    lua_pushnil(lua);
    lua_pushliteral(lua, "a script is text, not compiled code");
    return 2;
}

/* The library negates the number of digits, which overflows for the lowest one. */
static int to_hex(lua_State *lua)
{
    const lua_Number digits = luaL_optnumber(lua, 2, 8);
    lua_settop(lua, 1);
    lua_pushnumber(lua, digits < -8 ? -8 : digits <= 8 ? digits : 8);
    return call_guarded(lua);
}

/* As in Redis, the error of a command is caught as its text. */
static int protected_call(lua_State *lua)
{
    luaL_checkany(lua, 1);
    const bool is_good = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0;
    const char *error = !is_good && lua_istable(lua, -1) ? lua_text_field(lua, "err") : NULL;
    if (error != NULL) {
        lua_pushstring(lua, error);
        lua_remove(lua, -2);
    }
    lua_pushboolean(lua, is_good);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

/* Puts `function` in the place of a library's own; NULL removes that. */
static void replace(lua_State *lua, const char *library, const char *name, lua_CFunction function)
{
    lua_getglobal(lua, library);
    if (function != NULL) {
        lua_getfield(lua, -1, name);
        lua_pushcclosure(lua, function, 1);
    } else {
        lua_pushnil(lua);
    }
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
}

void lua_open_libraries(lua_State *lua)
{
    static const char *const gone[] = {"collectgarbage", "coroutine", "dofile", "getfenv", "load",
        "loadfile", "newproxy", "print", "setfenv"};
    static const lua_CFunction libraries[] = {
        luaopen_base, luaopen_string, luaopen_table, luaopen_math, luaopen_bit};
    for (unsigned i = 0; i < sizeof libraries / sizeof *libraries; i++) {
        lua_pushcfunction(lua, libraries[i]);
        lua_call(lua, 0, 0);
    }
    lua_pushcfunction(lua, luaopen_cjson);
    lua_call(lua, 0, 1);
    lua_setglobal(lua, "cjson");
    lua_open_cmsgpack(lua);
    lua_open_struct(lua);
    for (unsigned i = 0; i < sizeof gone / sizeof *gone; i++)
        replace(lua, "_G", gone[i], NULL);
    replace(lua, "_G", "loadstring", load_string);
    replace(lua, "_G", "pcall", protected_call);
    replace(lua, "_G", "unpack", unpack);
    replace(lua, "bit", "tohex", to_hex);
    replace(lua, "string", "dump", NULL);
    replace(lua, "string", "rep", repeat);
}
