/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Replies become values of Lua, and values become replies, by the rules of Redis.
 */
#include <stdio.h>
#include <string.h>

#include "tools/redis/scripts/lua_parts.h"

#define DEPTH_MAX 128u /* of tables in a script's answer */

/* Lua itself writes only 14 digits. */
size_t lua_write_number(lua_Number number, char text[LUA_NUMBER_BYTES])
{
    if (number >= -0x1p63 && number < 0x1p63 && number == (lua_Number)(int64_t)number)
        return (size_t)snprintf(text, LUA_NUMBER_BYTES, "%lld", (long long)number);
    for (int digits = 15;; digits++) {
        const int bytes = snprintf(text, LUA_NUMBER_BYTES, "%.*g", digits, number);
        if (digits == 17 || strtod(text, NULL) == number)
            return (size_t)bytes;
    }
}

/* ---- answers of commands, as a script sees them ---- */

/* Replaces the value on top of the stack by a table that has it as a field. */
static void wrap(lua_State *lua, const char *name)
{
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
}

/* Pushes an array, a map or a set, whose elements begin at `at`. */
static const char *push_elements(lua_State *lua, char type, int count, const char *at)
{
    lua_createtable(lua, type == '*' ? count : 0, type == '*' ? 0 : count);
    for (int i = 1; i <= count; i++) {
        if (type == '*')
            lua_pushinteger(lua, i);
        else
            at = lua_push_reply(lua, at);
        if (type == '~')
            lua_pushboolean(lua, 1);
        else
            at = lua_push_reply(lua, at);
        lua_rawset(lua, -3);
    }
    if (type != '*')
        wrap(lua, type == '~' ? "set" : "map");
    return at;
}

const char *lua_push_reply(lua_State *lua, const char *at)
{
    const char type = at[0], *end = rawmemchr(at, '\r'), *next = end + 2;
    luaL_checkstack(lua, 4, "the answer is too deep");
    if (type == '+' || type == '-') {
        lua_pushlstring(lua, at + 1, (size_t)(end - at - 1));
        wrap(lua, type == '+' ? "ok" : "err");
        return next;
    }
    char line[2 * LUA_NUMBER_BYTES];
    snprintf(line, sizeof line, "%.*s", (int)(end - at - 1), at + 1);
    const long long number = strtoll(line, NULL, 10);
    if (type == ':') {
        lua_pushnumber(lua, (lua_Number)number);
    } else if (type == ',') {
        lua_pushnumber(lua, strtod(line, NULL));
        wrap(lua, "double");
    } else if (type == '_') {
        lua_pushnil(lua);
    } else if (type == '#' || number < 0) {
        lua_pushboolean(lua, at[1] == 't');
    } else if (type == '$') {
        lua_pushlstring(lua, next, (size_t)number);
        next += number + 2;
    } else if (type == '=') {
        lua_pushlstring(lua, next + 4, (size_t)number - 4);
        wrap(lua, "string");
        lua_pushlstring(lua, next, 3);
        lua_setfield(lua, -2, "format");
        wrap(lua, "verbatim_string");
        next += number + 2;
    } else {
        next = push_elements(lua, type, (int)number, next);
    }
    return next;
}

/* ---- what a script returns ---- */

struct writing {
    lua_State *lua;
    struct reply *reply;
    bool has_booleans;
    unsigned depth;
};

static void write_value(struct writing *writing);

/* Pushes a field of the table on top of the stack, if it has this type. */
static bool push_field(lua_State *lua, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type)
        return true;
    lua_pop(lua, 1);
    return false;
}

const char *lua_text_field(lua_State *lua, const char *name)
{
    if (!push_field(lua, name, LUA_TSTRING))
        return NULL;
    const char *text = lua_tostring(lua, -1);
    lua_pop(lua, 1); /* the table still has it */
    return text;
}

/* Writes a line of a type that only RESP3 has; with RESP2, a string. */
static void write_line(struct reply *reply, char type, const char *text)
{
    const size_t at = reply->buffer.used;
    if (reply->is_resp3)
        reply_simple(reply, text);
    else
        reply_text(reply, text);
    if (reply->is_resp3 && !reply->is_cut)
        reply->buffer.bytes[at] = (uint8_t)type;
}

/* Writes the table on top of the stack as a map, or its keys as a set. */
static void write_pairs(struct writing *writing, bool is_map)
{
    lua_State *lua = writing->lua;
    struct reply *reply = writing->reply;
    const size_t at = reply->buffer.used;
    size_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1))
        count++;
    (is_map ? reply_map : reply_array)(reply, count);
    if (!is_map && reply->is_resp3 && !reply->is_cut)
        reply->buffer.bytes[at] = '~';
    for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
        lua_pushvalue(lua, -2);
        write_value(writing);
        if (is_map)
            write_value(writing);
        else
            lua_pop(lua, 1);
    }
}

/* Writes a table whose field names a type of RESP3. False: it has none. */
static bool write_typed(struct writing *writing)
{
    lua_State *lua = writing->lua;
    char number[LUA_NUMBER_BYTES];
    if (push_field(lua, "double", LUA_TNUMBER)) {
        (void)lua_write_number(lua_tonumber(lua, -1), number);
        write_line(writing->reply, ',', number);
    } else if (push_field(lua, "big_number", LUA_TSTRING)) {
        write_line(writing->reply, '(', lua_tostring(lua, -1));
    } else if (push_field(lua, "verbatim_string", LUA_TTABLE)) {
        const char *text = lua_text_field(lua, "string");
        reply_verbatim(writing->reply, text, text != NULL ? strlen(text) : 0);
    } else if (push_field(lua, "map", LUA_TTABLE)) {
        write_pairs(writing, true);
    } else if (push_field(lua, "set", LUA_TTABLE)) {
        write_pairs(writing, false);
    } else {
        return false;
    }
    lua_pop(lua, 1);
    return true;
}

/* A table with a field that names its type, or a list that ends at the first nil. */
static void write_table(struct writing *writing)
{
    lua_State *lua = writing->lua;
    int count = 0;
    const char *error = lua_text_field(lua, "err"), *status = lua_text_field(lua, "ok");
    if (error != NULL)
        reply_error(writing->reply, "%s", error);
    else if (status != NULL)
        reply_simple(writing->reply, status);
    if (error != NULL || status != NULL || write_typed(writing))
        return;
    for (bool is_end = false; !is_end; count += !is_end) {
        lua_rawgeti(lua, -1, count + 1);
        is_end = lua_isnil(lua, -1);
        lua_pop(lua, 1);
    }
    reply_array(writing->reply, (size_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        write_value(writing);
    }
}

static void write_value(struct writing *writing)
{
    lua_State *lua = writing->lua;
    struct reply *reply = writing->reply;
    const int type = lua_type(lua, -1);
    size_t bytes;
    luaL_checkstack(lua, 8, "the answer is too deep");
    if (type == LUA_TSTRING) {
        const char *text = lua_tolstring(lua, -1, &bytes);
        reply_string(reply, text, bytes);
    } else if (type == LUA_TNUMBER) {
        const lua_Number number = lua_tonumber(lua, -1); /* beyond 64 bits: as Redis on x86 */
        reply_number(reply, number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN);
    } else if (type == LUA_TBOOLEAN && writing->has_booleans && reply->is_resp3) {
        write_line(reply, '#', lua_toboolean(lua, -1) ? "t" : "f");
    } else if (type == LUA_TBOOLEAN && (writing->has_booleans || lua_toboolean(lua, -1))) {
        reply_number(reply, lua_toboolean(lua, -1));
    } else if (type == LUA_TTABLE && writing->depth < DEPTH_MAX) {
        writing->depth++;
        write_table(writing);
        writing->depth--;
    } else if (type == LUA_TTABLE) {
        reply_error(reply, "ERR reached lua stack limit");
    } else {
        reply_null(reply);
    }
    if (reply->is_cut)
        lua_fail(lua, "the script's answer is too long");
    lua_pop(lua, 1);
}

void lua_write_value(lua_State *lua, struct reply *reply, bool has_booleans)
{
    write_value(&(struct writing){.lua = lua, .reply = reply, .has_booleans = has_booleans});
}
