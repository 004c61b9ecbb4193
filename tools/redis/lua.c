/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/lua.h"

#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LUA_MEMORY_MAX (8u << 20) /* bytes that a script may use */
#define DEPTH_MAX      32         /* of tables in a script's answer */
#define NUMBER_BYTES   32u

struct lua {
    lua_State *state;
    size_t memory, memory_max; /* bytes */
    const struct lua_script *script;
    struct reply *answer; /* of the script */
    struct buffer words;  /* of a command that the script calls */
    struct reply reply;   /* to it */
};

static struct lua *run_of(lua_State *lua)
{
    void *run;
    lua_getallocf(lua, &run);
    return run;
}

/* luaL_error, which does not return, and does not say so. */
static _Noreturn void fail(lua_State *lua, const char *why)
{
    luaL_error(lua, "%s", why);
    abort();
}

/* ---- limits ---- */

static void *allocate(void *context, void *memory, size_t before, size_t after)
{
    struct lua *run = context;
    if (after > before && run->memory + (after - before) > run->memory_max)
        return NULL;
    if (after == 0) {
        free(memory);
        run->memory -= before;
        return NULL;
    }
    void *moved = realloc(memory, after);
    if (moved != NULL)
        run->memory += after - before;
    return moved;
}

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
        fail(lua, "too many results to unpack");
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

/* ---- answers of commands, as a script sees them ---- */

/* Pushes the reply at `at`, which is whole. Returns what is behind it. */
static const char *push_reply(lua_State *lua, const char *at)
{
    const char type = at[0], *end = strchr(at, '\r');
    const long number = strtol(at + 1, NULL, 10);
    const char *next = end + 2;
    luaL_checkstack(lua, 4, "the answer is too deep");
    if (type == ':') {
        lua_pushnumber(lua, (lua_Number)strtoll(at + 1, NULL, 10));
    } else if (type == '+' || type == '-') {
        lua_createtable(lua, 0, 1);
        lua_pushlstring(lua, at + 1, (size_t)(end - at - 1));
        lua_setfield(lua, -2, type == '+' ? "ok" : "err");
    } else if (number < 0) {
        lua_pushboolean(lua, 0);
    } else if (type == '$') {
        lua_pushlstring(lua, next, (size_t)number);
        next += number + 2;
    } else {
        lua_createtable(lua, (int)number, 0);
        for (int i = 1; i <= number; i++) {
            next = push_reply(lua, next);
            lua_rawseti(lua, -2, i);
        }
    }
    return next;
}

/* ---- redis.call ---- */

/* Writes a number so that it reads back the same. Lua itself writes only 14 digits. */
static size_t write_number(lua_Number number, char text[NUMBER_BYTES])
{
    if (number >= -0x1p63 && number < 0x1p63 && number == (lua_Number)(int64_t)number)
        return (size_t)snprintf(text, NUMBER_BYTES, "%lld", (long long)number);
    for (int digits = 15;; digits++) {
        const int bytes = snprintf(text, NUMBER_BYTES, "%.*g", digits, number);
        if (digits == 17 || strtod(text, NULL) == number)
            return (size_t)bytes;
    }
}

/* Collects the arguments of the call. The bytes of all words lie behind their places. */
static struct words collect(lua_State *lua, struct lua *run)
{
    const int count = lua_gettop(lua);
    struct words words = {.count = (uint32_t)count};
    size_t bytes = (size_t)count * sizeof(struct request_word);
    run->words.used = 0;
    for (int i = 1; i <= count; i++) {
        size_t more;
        if (lua_type(lua, i) == LUA_TNUMBER) {
            char number[NUMBER_BYTES];
            lua_pushlstring(lua, number, write_number(lua_tonumber(lua, i), number));
            lua_replace(lua, i);
        }
        if (lua_tolstring(lua, i, &more) == NULL)
            fail(lua, "Lua redis lib command arguments must be strings or integers");
        bytes += more;
    }
    uint8_t *base = buffer_add(&run->words, bytes);
    if (base == NULL)
        fail(lua, "torc-redis has no memory left for this command");
    struct request_word *word = (struct request_word *)base;
    size_t at = (size_t)count * sizeof *word;
    for (int i = 0; i < count; i++) {
        size_t more;
        const char *text = lua_tolstring(lua, i + 1, &more);
        word[i] = (struct request_word){(uint32_t)at, (uint32_t)more};
        memcpy(base + at, text, more);
        at += more;
    }
    words.base = base;
    if (count > (int)WORDS_FEW)
        words.many = word;
    else
        memcpy(words.few, word, (size_t)count * sizeof *word);
    return words;
}

/* Pushes the answer to the command that the arguments are. True: it is an error. */
static bool call_command(lua_State *lua)
{
    struct lua *run = run_of(lua);
    if (lua_gettop(lua) == 0)
        fail(lua, "Please specify at least one argument for this redis lib call");
    const struct words words = collect(lua, run);
    reply_rewind(&run->reply, 0);
    run->script->call(run->script->context, &words, &run->reply);
    if (run->reply.is_cut || !buffer_append(&run->reply.buffer, "", 1))
        fail(lua, "torc-redis has no memory left for this answer");
    const bool is_error = run->reply.buffer.bytes[0] == '-';
    push_reply(lua, (const char *)run->reply.buffer.bytes);
    return is_error;
}

static int redis_pcall(lua_State *lua)
{
    (void)call_command(lua);
    return 1;
}

static int redis_call(lua_State *lua)
{
    return call_command(lua) ? lua_error(lua) : 1;
}

/* redis.status_reply, redis.error_reply: a table whose field is the upvalue. */
static int make_reply(lua_State *lua)
{
    luaL_checkstring(lua, 1);
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, lua_tostring(lua, lua_upvalueindex(1)));
    return 1;
}

static int do_nothing(lua_State *lua)
{
    (void)lua;
    return 0;
}

/* ---- what a script finds ---- */

static void open_libraries(lua_State *lua)
{
    static const char *const gone[] = {"collectgarbage", "coroutine", "dofile", "getfenv", "load",
        "loadfile", "loadstring", "newproxy", "print", "setfenv"};
    static const lua_CFunction libraries[] = {
        luaopen_base, luaopen_string, luaopen_table, luaopen_math};
    for (unsigned i = 0; i < sizeof libraries / sizeof *libraries; i++) {
        lua_pushcfunction(lua, libraries[i]);
        lua_call(lua, 0, 0);
    }
    for (unsigned i = 0; i < sizeof gone / sizeof *gone; i++) {
        lua_pushnil(lua);
        lua_setglobal(lua, gone[i]);
    }
    lua_getglobal(lua, "unpack");
    lua_pushcclosure(lua, unpack, 1);
    lua_setglobal(lua, "unpack");
    lua_getglobal(lua, "string");
    lua_getfield(lua, -1, "rep");
    lua_pushcclosure(lua, repeat, 1);
    lua_setfield(lua, -2, "rep");
    lua_pushnil(lua);
    lua_setfield(lua, -2, "dump");
    lua_pop(lua, 1);
}

static void open_redis(lua_State *lua)
{
    static const char *const levels[] = {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"};
    static const luaL_Reg functions[] = {
        {"call", redis_call}, {"pcall", redis_pcall}, {"log", do_nothing}, {NULL, NULL}};
    lua_createtable(lua, 0, 9);
    luaL_register(lua, NULL, functions);
    lua_pushstring(lua, "ok");
    lua_pushcclosure(lua, make_reply, 1);
    lua_setfield(lua, -2, "status_reply");
    lua_pushstring(lua, "err");
    lua_pushcclosure(lua, make_reply, 1);
    lua_setfield(lua, -2, "error_reply");
    for (int i = 0; i < 4; i++) {
        lua_pushinteger(lua, i);
        lua_setfield(lua, -2, levels[i]);
    }
    lua_setglobal(lua, "redis");
}

static void set_words(
    lua_State *lua, const char *name, const struct words *words, uint32_t first, uint32_t count)
{
    lua_createtable(lua, (int)count, 0);
    for (uint32_t i = 0; i < count; i++) {
        const struct word word = word_at(words, first + i);
        lua_pushlstring(lua, (const char *)word.at, word.bytes);
        lua_rawseti(lua, -2, (int)i + 1);
    }
    lua_setglobal(lua, name);
}

/* ---- what a script returns ---- */

static void write_value(lua_State *lua, struct reply *reply, unsigned depth);

/* Returns a field of the table on top of the stack if it is a string. No metamethod runs. */
static const char *text_field(lua_State *lua, const char *name)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    const char *text = lua_type(lua, -1) == LUA_TSTRING ? lua_tostring(lua, -1) : NULL;
    lua_pop(lua, 1); /* the table still has it */
    return text;
}

/* A table with the field err or ok, or a list that ends at the first nil. */
static void write_table(lua_State *lua, struct reply *reply, unsigned depth)
{
    int count = 0;
    const char *error = text_field(lua, "err"), *status = text_field(lua, "ok");
    if (error != NULL) {
        reply_error(reply, "%s", error);
        return;
    }
    if (status != NULL) {
        reply_simple(reply, status);
        return;
    }
    for (bool is_end = false; !is_end; count += !is_end) {
        lua_rawgeti(lua, -1, count + 1);
        is_end = lua_isnil(lua, -1);
        lua_pop(lua, 1);
    }
    reply_array(reply, (size_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        write_value(lua, reply, depth + 1);
    }
}

/* Writes the value on top of the stack, and removes it. */
static void write_value(lua_State *lua, struct reply *reply, unsigned depth)
{
    size_t bytes;
    const int type = lua_type(lua, -1);
    luaL_checkstack(lua, 4, "the answer is too deep");
    if (type == LUA_TSTRING) {
        const char *text = lua_tolstring(lua, -1, &bytes);
        reply_string(reply, text, bytes);
    } else if (type == LUA_TNUMBER) {
        const lua_Number number = lua_tonumber(lua, -1); /* beyond 64 bits: as Redis on x86 */
        reply_number(reply, number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN);
    } else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)) {
        reply_number(reply, 1);
    } else if (type == LUA_TTABLE && depth < DEPTH_MAX) {
        write_table(lua, reply, depth);
    } else {
        reply_null(reply);
    }
    if (reply->is_cut)
        fail(lua, "the script's answer is too long");
    lua_pop(lua, 1);
}

/* ---- a run ---- */

/* This and the next run in protected mode: an error ends them anywhere. */
static int prepare(lua_State *lua)
{
    open_libraries(lua);
    open_redis(lua);
    return 0;
}

static int run_script(lua_State *lua)
{
    const struct lua *run = run_of(lua);
    const struct lua_script *script = run->script;
    const uint32_t first = script->first + script->keys;
    if (script->text.bytes != 0 && script->text.at[0] == LUA_SIGNATURE[0])
        fail(lua, "a script is text, not compiled code");
    set_words(lua, "KEYS", script->words, script->first, script->keys);
    set_words(lua, "ARGV", script->words, first, script->words->count - first);
    lua_settop(lua, 0);
    if (luaL_loadbuffer(lua, (const char *)script->text.at, script->text.bytes, "@user_script") !=
        0)
        return lua_error(lua);
    lua_call(lua, 0, 1);
    write_value(lua, run->answer, 0);
    return 0;
}

/* Why the script ended, of the value on top of the stack. */
static void write_failure(lua_State *lua, struct lua *run)
{
    struct reply *reply = run->answer;
    run->memory_max = SIZE_MAX; /* an error for lack of memory would now end the process */
    reply_rewind(reply, 0);
    if (lua_istable(lua, -1)) { /* of redis.call: the command's own error */
        const char *text = text_field(lua, "err");
        reply_error(reply, "%s", text != NULL ? text : "ERR the script failed");
    } else {
        const char *text = lua_tostring(lua, -1);
        reply_error(reply, "ERR %s", text != NULL ? text : "the script failed");
    }
}

struct lua *lua_prepare(void)
{
    struct lua *run = calloc(1, sizeof *run);
    if (run == NULL)
        return NULL;
    run->memory_max = LUA_MEMORY_MAX;
    run->state = lua_newstate(allocate, run);
    if (run->state != NULL && lua_cpcall(run->state, prepare, NULL) == 0)
        return run;
    lua_free(run);
    return NULL;
}

bool lua_run(struct lua *run, const struct lua_script *script, struct reply *reply)
{
    run->script = script;
    run->answer = reply;
    run->words.budget = run->reply.buffer.budget = reply->buffer.budget;
    const bool is_good = lua_cpcall(run->state, run_script, NULL) == 0;
    buffer_free(&run->words);
    buffer_free(&run->reply.buffer);
    if (!is_good)
        write_failure(run->state, run);
    return is_good;
}

void lua_free(struct lua *run)
{
    if (run->state != NULL)
        lua_close(run->state);
    free(run);
}
