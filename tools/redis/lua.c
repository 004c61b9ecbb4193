/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/lua.h"

#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "tools/redis/commands.h"
#include "tools/redis/connection.h"

#define HOOK_INSTRUCTIONS 100 /* between two looks at the clock */
#define DEPTH_MAX         32  /* of tables in a script's answer */
#define PATTERN_STEPS_MAX 1e8 /* that a pattern may take at worst */

struct run {
    struct command *command;
    struct word text;
    struct copy *copy;
    uint64_t (*processor_ns)(void); /* processor time, in ns */
    size_t memory;                  /* bytes in use */
    uint64_t end_ns;
    struct buffer words; /* of a command that the script calls */
    struct reply reply;  /* to it */
};

static struct run *run_of(lua_State *lua)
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
    struct run *run = context;
    if (after > before && run->memory + (after - before) > LUA_MEMORY_MAX)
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

/* After its time the script is stopped at each instruction, so that no pcall lets it go on. */
static void look_at_clock(lua_State *lua, lua_Debug *debug)
{
    (void)debug;
    const struct run *run = run_of(lua);
    if (run->processor_ns() < run->end_ns)
        return;
    lua_sethook(lua, look_at_clock, LUA_MASKCOUNT, 1);
    luaL_error(lua, "the script took longer than %d ms", (int)(LUA_TIME_NS / 1000000));
}

/* find, match, gmatch, gsub: refuses patterns that could take very long. */
static int match(lua_State *lua)
{
    size_t bytes, pattern_bytes;
    unsigned repeats = 0;
    (void)luaL_checklstring(lua, 1, &bytes);
    const char *pattern = luaL_checklstring(lua, 2, &pattern_bytes);
    for (size_t i = 0; i < pattern_bytes; i++)
        repeats += strchr("*+-", pattern[i]) != NULL && pattern[i] != 0;
    if (repeats > 1 && pow((double)bytes, repeats) > PATTERN_STEPS_MAX)
        return luaL_error(
            lua, "this pattern repeats too much for a string of %d bytes", (int)bytes);
    const int arguments = lua_gettop(lua);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, arguments, LUA_MULTRET);
    return lua_gettop(lua);
}

static int repeat(lua_State *lua)
{
    size_t bytes;
    (void)luaL_checklstring(lua, 1, &bytes);
    const lua_Number times = luaL_checknumber(lua, 2);
    if (times > LUA_MEMORY_MAX || times * (double)bytes > LUA_MEMORY_MAX)
        return luaL_error(lua, "the string would be too long");
    lua_settop(lua, 2);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
    return 1;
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

/* Collects the arguments of the call. The bytes of all words lie behind their places. */
static struct words collect(lua_State *lua, struct run *run)
{
    const int count = lua_gettop(lua);
    struct words words = {.count = (uint32_t)count};
    size_t bytes = (size_t)count * sizeof(struct request_word);
    run->words.used = 0;
    for (int i = 1; i <= count; i++) {
        size_t more;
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

static void run_command(struct run *run, const struct words *words)
{
    struct reply *reply = &run->reply;
    const struct command_kind *kind = command_find(word_at(words, 0));
    if (kind == NULL) {
        reply_error(reply, "ERR Unknown Redis command called from script");
    } else if (!command_fits(kind, words, reply)) {
        return;
    } else if (kind->change != NULL && kind->run == NULL && kind->change != change_watch) {
        if (run->copy != NULL)
            copy_run(run->copy, kind, words, reply);
        else
            reply_error(reply, "ERR torc runs scripts on one key: name it as KEYS[1]");
    } else if (kind->answer == answer_time || kind->answer == answer_ping ||
               kind->answer == answer_echo) {
        connection_answer_part(run->command->connection, kind, words, reply);
    } else {
        reply_error(reply, "ERR This Redis command is not allowed from script");
    }
}

/* Pushes the answer to the command that the arguments are. True: it is an error. */
static bool call_command(lua_State *lua)
{
    struct run *run = run_of(lua);
    if (lua_gettop(lua) == 0)
        fail(lua, "Please specify at least one argument for this redis lib call");
    const struct words words = collect(lua, run);
    reply_rewind(&run->reply, 0);
    run_command(run, &words);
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
    static const struct {
        const char *name;
        lua_CFunction guard;
    } guarded[] = {
        {"find", match}, {"match", match}, {"gmatch", match}, {"gsub", match}, {"rep", repeat}};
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
    lua_getglobal(lua, "string");
    for (unsigned i = 0; i < sizeof guarded / sizeof *guarded; i++) {
        lua_getfield(lua, -1, guarded[i].name);
        lua_pushcclosure(lua, guarded[i].guard, 1);
        lua_setfield(lua, -2, guarded[i].name);
    }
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

/* A table with the field err or ok, or a list that ends at the first nil. */
static void write_table(lua_State *lua, struct reply *reply, unsigned depth)
{
    int count = 0;
    lua_getfield(lua, -1, "err");
    lua_getfield(lua, -2, "ok");
    const char *error = lua_tostring(lua, -2), *status = lua_tostring(lua, -1);
    lua_pop(lua, 2); /* the table still has them */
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
        reply_number(reply, (int64_t)lua_tonumber(lua, -1));
    } else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)) {
        reply_number(reply, 1);
    } else if (type == LUA_TTABLE && depth < DEPTH_MAX) {
        write_table(lua, reply, depth);
    } else {
        reply_null(reply);
    }
    lua_pop(lua, 1);
}

/* ---- a run ---- */

/* In protected mode: an error ends it anywhere. The argument is where the answer goes. */
static int run_protected(lua_State *lua)
{
    const struct run *run = run_of(lua);
    const struct words *words = &run->command->words;
    struct reply *reply = lua_touserdata(lua, 1); /* of lua_cpcall */
    const uint32_t keys = run->copy != NULL, first = LUA_KEY_WORD + keys;
    open_libraries(lua);
    open_redis(lua);
    set_words(lua, "KEYS", words, LUA_KEY_WORD, keys);
    set_words(lua, "ARGV", words, first, words->count - first);
    lua_settop(lua, 0);
    if (luaL_loadbuffer(lua, (const char *)run->text.at, run->text.bytes, "@user_script") != 0)
        return lua_error(lua);
    lua_sethook(lua, look_at_clock, LUA_MASKCOUNT, HOOK_INSTRUCTIONS);
    lua_call(lua, 0, 1);
    lua_sethook(lua, NULL, 0, 0);
    write_value(lua, reply, 0);
    return 0;
}

/* Why the script ended, of the value on top of the stack. */
static void write_failure(lua_State *lua, struct reply *reply)
{
    const char *text = lua_tostring(lua, -1);
    if (lua_istable(lua, -1)) { /* of redis.call: the command's own error */
        lua_pushstring(lua, "err");
        lua_rawget(lua, -2);
        text = lua_tostring(lua, -1);
        reply_error(reply, "%s", text != NULL ? text : "ERR the script failed");
    } else {
        reply_error(reply, "ERR %s", text != NULL ? text : "the script failed");
    }
}

bool lua_run(struct command *command, struct word text, struct copy *copy, struct reply *reply)
{
    uint64_t (*processor_ns)(void) = command->connection->door->settings->processor_ns;
    struct buffer_budget *budget = reply->buffer.budget;
    const size_t before = reply->buffer.used;
    struct run run = {.command = command,
        .text = text,
        .copy = copy,
        .processor_ns = processor_ns,
        .end_ns = processor_ns() + LUA_TIME_NS,
        .words.budget = budget,
        .reply.buffer.budget = budget};
    if (text.bytes != 0 && text.at[0] == LUA_SIGNATURE[0]) {
        reply_error(reply, "ERR a script is text, not compiled code");
        return false;
    }
    lua_State *lua = lua_newstate(allocate, &run);
    const bool is_good = lua != NULL && lua_cpcall(lua, run_protected, reply) == 0;
    if (!is_good) {
        reply_rewind(reply, before);
        if (lua != NULL)
            write_failure(lua, reply);
        else
            reply_error(reply, "OOM torc-redis has no memory left for a script");
    }
    if (lua != NULL)
        lua_close(lua);
    buffer_free(&run.words);
    buffer_free(&run.reply.buffer);
    return is_good;
}
