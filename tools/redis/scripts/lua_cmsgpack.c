/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The library cmsgpack of scripts: values of Lua in MessagePack, and back. It chooses the same
 * encodings as that of Redis, since programs compare and hash what it packs.
 */
#include <float.h>
#include <math.h>
#include <string.h>

#include "tools/redis/scripts/lua_parts.h"

#define PACK_DEPTH_MAX   16u /* a deeper table becomes nil, as in Redis */
#define UNPACK_DEPTH_MAX 200u

/* The first byte of an object. Types with a length or a width follow each other by size. */
enum {
    FIXMAP = 0x80,
    FIXARRAY = 0x90,
    FIXSTR = 0xa0,
    NIL = 0xc0,
    BOOLEAN = 0xc2,
    BIN8 = 0xc4,
    FLOAT32 = 0xca,
    FLOAT64 = 0xcb,
    UINT8 = 0xcc,
    INT8 = 0xd0,
    STR8 = 0xd9,
    ARRAY16 = 0xdc,
    MAP16 = 0xde,
    NEGATIVE = 0xe0,
};

/* ---- packing ---- */

/* The bytes are in a userdata at a fixed place of the stack, so they count as the script's. */
struct packer {
    lua_State *lua;
    int place;
    uint8_t *bytes;
    size_t used, capacity;
};

static void put(struct packer *packer, const void *bytes, size_t count)
{
    if (count > packer->capacity - packer->used) {
        packer->capacity = (packer->used + count) * 3 / 2;
        uint8_t *larger = lua_newuserdata(packer->lua, packer->capacity);
        packer->bytes = memcpy(larger, packer->bytes, packer->used);
        lua_replace(packer->lua, packer->place);
    }
    memcpy(packer->bytes + packer->used, bytes, count);
    packer->used += count;
}

/* Puts a first byte, and the lowest `width` bytes of a number. */
static void put_head(struct packer *packer, uint64_t first, uint64_t number, unsigned width)
{
    uint8_t head[9] = {(uint8_t)first};
    for (unsigned i = 0; i < width; i++)
        head[width - i] = (uint8_t)(number >> 8 * i);
    put(packer, head, 1 + width);
}

/* Returns n for the 2^n bytes that the number needs. */
static unsigned order_of(uint64_t number)
{
    return (unsigned)((number > UINT8_MAX) + (number > UINT16_MAX) + (number > UINT32_MAX));
}

static void pack_number(struct packer *packer, lua_Number number)
{
    const bool is_whole =
        number >= -0x1p63 && number < 0x1p63 && number == (lua_Number)(int64_t)number;
    const float single = fabs(number) <= FLT_MAX || isinf(number) ? (float)number : 0;
    uint64_t bits = is_whole ? (uint64_t)(int64_t)number : 0;
    if (is_whole && number >= -32 && number < 128) {
        put_head(packer, bits, 0, 0);
    } else if (is_whole) {
        const unsigned order = order_of(number < 0 ? ~bits << 1 : bits);
        put_head(packer, (number < 0 ? INT8 : UINT8) + order, bits, 1u << order);
    } else if ((lua_Number)single == number) {
        uint32_t half;
        memcpy(&half, &single, sizeof half);
        put_head(packer, FLOAT32, half, sizeof half);
    } else {
        memcpy(&bits, &number, sizeof bits);
        put_head(packer, FLOAT64, bits, sizeof bits);
    }
}

static void pack(struct packer *packer, unsigned depth);

/* A table is an array if its keys are 1 to n. */
static void pack_table(struct packer *packer, unsigned depth)
{
    lua_State *lua = packer->lua;
    uint32_t count = 0;
    lua_Number highest = 0;
    bool is_array = true;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), count++) {
        const lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        is_array &= key >= 1 && key == floor(key);
        highest = fmax(highest, key);
    }
    is_array &= highest == count;
    const unsigned is_long = count > UINT16_MAX;
    if (count < 16)
        put_head(packer, (is_array ? FIXARRAY : FIXMAP) + count, 0, 0);
    else
        put_head(packer, (is_array ? ARRAY16 : MAP16) + is_long, count, 2u << is_long);
    if (is_array) {
        for (int i = 1; i <= (int)count; i++) {
            lua_rawgeti(lua, -1, i);
            pack(packer, depth);
        }
        return;
    }
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; pack(packer, depth)) {
        lua_pushvalue(lua, -2);
        pack(packer, depth);
    }
}

/* Packs the value on top of the stack, and removes it. */
static void pack(struct packer *packer, unsigned depth)
{
    lua_State *lua = packer->lua;
    const int type = lua_type(lua, -1);
    luaL_checkstack(lua, 5, "the value is too deep");
    if (type == LUA_TSTRING) {
        size_t bytes;
        const char *text = lua_tolstring(lua, -1, &bytes);
        if (bytes < 32)
            put_head(packer, FIXSTR + bytes, 0, 0);
        else
            put_head(packer, STR8 + order_of(bytes), bytes, 1u << order_of(bytes));
        put(packer, text, bytes);
    } else if (type == LUA_TNUMBER) {
        pack_number(packer, lua_tonumber(lua, -1));
    } else if (type == LUA_TTABLE && depth < PACK_DEPTH_MAX) {
        pack_table(packer, depth + 1);
    } else {
        put_head(
            packer, type == LUA_TBOOLEAN ? BOOLEAN + (lua_toboolean(lua, -1) != 0) : NIL, 0, 0);
    }
    lua_pop(lua, 1);
}

static int pack_all(lua_State *lua)
{
    uint8_t first[256];
    struct packer packer = {lua, lua_gettop(lua) + 1, first, 0, sizeof first};
    luaL_argcheck(lua, packer.place > 1, 1, "MessagePack pack needs input.");
    lua_pushnil(lua);
    for (int i = 1; i < packer.place; i++) {
        lua_pushvalue(lua, i);
        pack(&packer, 0);
    }
    lua_pushlstring(lua, (const char *)packer.bytes, packer.used);
    return 1;
}

/* ---- unpacking ---- */

struct unpacker {
    lua_State *lua;
    const char *at;
    size_t left;
};

static const char *take(struct unpacker *unpacker, uint64_t bytes)
{
    if (bytes > unpacker->left)
        lua_fail(unpacker->lua, "Missing bytes in input.");
    unpacker->at += bytes;
    unpacker->left -= bytes;
    return unpacker->at - bytes;
}

static uint64_t take_number(struct unpacker *unpacker, unsigned width)
{
    const char *at = take(unpacker, width);
    uint64_t number = 0;
    for (unsigned i = 0; i < width; i++)
        number = number << 8 | (uint8_t)at[i];
    return number;
}

static void unpack(struct unpacker *unpacker, unsigned depth);

static void unpack_table(struct unpacker *unpacker, uint64_t count, bool is_map, unsigned depth)
{
    lua_newtable(unpacker->lua);
    for (uint64_t i = 1; i <= count; i++) {
        if (is_map)
            unpack(unpacker, depth + 1);
        else
            lua_pushnumber(unpacker->lua, (lua_Number)i);
        unpack(unpacker, depth + 1);
        lua_rawset(unpacker->lua, -3);
    }
}

static lua_Number unpack_number(struct unpacker *unpacker, unsigned first)
{
    if (first == FLOAT32) {
        const uint32_t bits = (uint32_t)take_number(unpacker, sizeof bits);
        float single;
        memcpy(&single, &bits, sizeof single);
        return (lua_Number)single;
    }
    const unsigned width = 1u << first % 4, unused = (64 - 8 * width) % 64;
    const uint64_t bits = take_number(unpacker, width);
    lua_Number number = (lua_Number)bits;
    if (first == FLOAT64)
        memcpy(&number, &bits, sizeof number);
    return first >= INT8 ? (lua_Number)((int64_t)(bits << unused) >> unused) : number;
}

/* Pushes the next object. */
static void unpack(struct unpacker *unpacker, unsigned depth)
{
    lua_State *lua = unpacker->lua;
    const unsigned first = (unsigned)take_number(unpacker, 1);
    const unsigned order = first - (first >= STR8 ? STR8 : BIN8); /* of a string's length */
    if (depth > UNPACK_DEPTH_MAX || !lua_checkstack(lua, 4))
        lua_fail(lua, "The input is too deep, or has too many values.");
    if (first < FIXMAP || first >= NEGATIVE) {
        lua_pushnumber(lua, (int8_t)first);
    } else if (first < FIXSTR) {
        unpack_table(unpacker, first % 16, first < FIXARRAY, depth);
    } else if (first < NIL || order < 3) {
        const uint64_t bytes = first < NIL ? first - FIXSTR : take_number(unpacker, 1u << order);
        lua_pushlstring(lua, take(unpacker, bytes), bytes);
    } else if (first == NIL) {
        lua_pushnil(lua);
    } else if (first == BOOLEAN || first == BOOLEAN + 1) {
        lua_pushboolean(lua, first != BOOLEAN);
    } else if (first >= FLOAT32 && first < INT8 + 4) {
        lua_pushnumber(lua, unpack_number(unpacker, first));
    } else if (first >= ARRAY16) {
        unpack_table(unpacker, take_number(unpacker, 2u << first % 2), first >= MAP16, depth);
    } else {
        lua_fail(lua, "Bad data format in input.");
    }
}

/* Pushes the offset of the rest, -1 if there is none, and up to `limit` objects. */
static int unpack_some(lua_State *lua, lua_Integer limit, lua_Integer offset)
{
    size_t bytes;
    const char *text = luaL_checklstring(lua, 1, &bytes);
    if (limit < 0 || offset < 0 || (size_t)offset > bytes)
        lua_fail(lua, "The offset or the limit is outside of the input.");
    struct unpacker unpacker = {lua, text + offset, bytes - (size_t)offset};
    lua_settop(lua, 1);
    for (lua_Integer i = 0; i < limit && unpacker.left != 0; i++)
        unpack(&unpacker, 0);
    lua_pushinteger(lua, unpacker.left != 0 ? unpacker.at - text : -1);
    lua_insert(lua, 2);
    return lua_gettop(lua) - 1;
}

static int unpack_all(lua_State *lua)
{
    return unpack_some(lua, INT32_MAX, 0) - 1;
}

static int unpack_one(lua_State *lua)
{
    return unpack_some(lua, 1, luaL_optinteger(lua, 2, 0));
}

static int unpack_limit(lua_State *lua)
{
    return unpack_some(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

void lua_open_cmsgpack(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"pack", pack_all}, {"unpack", unpack_all},
        {"unpack_one", unpack_one}, {"unpack_limit", unpack_limit}, {NULL, NULL}};
    luaL_register(lua, "cmsgpack", functions);
    lua_pop(lua, 1);
}
