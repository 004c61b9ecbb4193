/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The library struct of scripts: pack, unpack and size, for values in the layout of a C struct.
 *
 *   > <  byte order     ![n]  alignment    x  a byte of padding   f d  float, double
 *   b h l i[n]  signed integers            B H L T I[n]  unsigned ones
 *   s  a string that ends with 0           c[n]  n bytes; c0: all, or as many as the number before
 */
#include <string.h>

#include "tools/redis/scripts/lua_parts.h"

#define INTEGER_BYTES_MAX 32u

struct format {
    lua_State *lua;
    const char *at;
    bool is_big_endian;
    size_t alignment;
    /* The field that format_next has read. */
    char letter;
    size_t bytes, padding;
};

static struct format format_open(lua_State *lua)
{
    return (struct format){.lua = lua, .at = luaL_checkstring(lua, 1), .alignment = 1};
}

static size_t read_count(struct format *format, size_t otherwise)
{
    if (*format->at < '0' || *format->at > '9')
        return otherwise;
    size_t count = 0;
    for (; *format->at >= '0' && *format->at <= '9'; format->at++) {
        count = 10 * count + (size_t)(*format->at - '0');
        if (count > INT32_MAX)
            lua_fail(format->lua, "integral size overflow");
    }
    return count;
}

static size_t read_bytes(struct format *format)
{
    static const char letters[] = "sxbBhHfdlLT";
    static const uint8_t sizes[] = {0, 1, 1, 1, 2, 2, 4, 8, 8, 8, 8};
    const char *known = strchr(letters, format->letter);
    if (known != NULL)
        return sizes[known - letters];
    if (format->letter == 'c')
        return read_count(format, 1);
    luaL_argcheck(format->lua, (format->letter | 0x20) == 'i', 1, "invalid format option");
    const size_t bytes = read_count(format, 4);
    luaL_argcheck(
        format->lua, bytes != 0 && bytes <= INTEGER_BYTES_MAX, 1, "an integer has 1 to 32 bytes");
    return bytes;
}

/* Reads the field that follows `offset` bytes. False: there is none. */
static bool format_next(struct format *format, size_t offset)
{
    while ((format->letter = *format->at) != 0) {
        format->at++;
        if (format->letter == '>' || format->letter == '<') {
            format->is_big_endian = format->letter == '>';
        } else if (format->letter == '!') {
            format->alignment = read_count(format, 8);
            if (__builtin_popcountl(format->alignment) != 1)
                lua_fail(format->lua, "the alignment is not a power of 2");
        } else if (format->letter != ' ') {
            format->bytes = read_bytes(format);
            const size_t unit =
                format->bytes < format->alignment ? format->bytes : format->alignment;
            format->padding = unit > 1 && format->letter != 'c' ? (0 - offset) & (unit - 1) : 0;
            return true;
        }
    }
    return false;
}

/* Returns the place of the byte with the weight 256^i. */
static size_t place_of(const struct format *format, size_t i)
{
    return format->is_big_endian ? format->bytes - 1 - i : i;
}

static void write_number(const struct format *format, lua_Number number, char *out)
{
    uint64_t bits = 0;
    if (format->letter == 'f') {
        const float single = (float)number;
        memcpy(&bits, &single, sizeof single);
    } else if (format->letter == 'd') {
        memcpy(&bits, &number, sizeof number);
    } else if (number >= -0x1p63 && number < 0x1p64) {
        bits = number < 0 ? (uint64_t)(int64_t)number : (uint64_t)number;
    }
    for (size_t i = 0; i < format->bytes; i++)
        out[place_of(format, i)] = (char)(i < sizeof bits ? bits >> 8 * i : 0);
}

static lua_Number read_number(const struct format *format, const char *in)
{
    const size_t bytes = format->bytes < 8 ? format->bytes : 8, unused = (64 - 8 * bytes) % 64;
    uint64_t bits = 0;
    for (size_t i = 0; i < bytes; i++)
        bits |= (uint64_t)(uint8_t)in[place_of(format, i)] << 8 * i;
    float single;
    lua_Number number;
    memcpy(&single, &bits, sizeof single);
    memcpy(&number, &bits, sizeof number);
    if (format->letter == 'f' || format->letter == 'd')
        return format->letter == 'f' ? (lua_Number)single : number;
    if (format->letter >= 'a')
        return (lua_Number)((int64_t)(bits << unused) >> unused);
    return (lua_Number)bits;
}

static int pack(lua_State *lua)
{
    static const char zeros[INTEGER_BYTES_MAX];
    struct format format = format_open(lua);
    luaL_Buffer out;
    int argument = 2;
    lua_pushnil(lua); /* ends the arguments, since the buffer uses the stack */
    luaL_buffinit(lua, &out);
    for (size_t offset = 0; format_next(&format, offset); offset += format.padding + format.bytes) {
        char number[INTEGER_BYTES_MAX];
        const char *bytes = zeros;
        if (format.letter == 'c' || format.letter == 's') {
            size_t length;
            bytes = luaL_checklstring(lua, argument++, &length);
            luaL_argcheck(lua, length >= format.bytes, argument - 1, "string too short");
            format.bytes = format.bytes != 0 ? format.bytes : length + (format.letter == 's');
        } else if (format.letter != 'x') {
            write_number(&format, luaL_checknumber(lua, argument++), number);
            bytes = number;
        }
        luaL_addlstring(&out, zeros, format.padding);
        luaL_addlstring(&out, bytes, format.bytes);
    }
    luaL_pushresult(&out);
    return 1;
}

/* Returns the values, and then the position behind them. */
static int unpack(lua_State *lua)
{
    struct format format = format_open(lua);
    size_t length;
    const char *data = luaL_checklstring(lua, 2, &length);
    const lua_Integer position = luaL_optinteger(lua, 3, 1);
    luaL_argcheck(lua, position > 0, 3, "offset must be 1 or greater");
    size_t offset = (size_t)position - 1;
    lua_settop(lua, 2);
    for (; format_next(&format, offset); offset += format.bytes) {
        offset += format.padding;
        luaL_argcheck(lua, offset <= length, 2, "data string too short");
        luaL_checkstack(lua, 2, "too many results");
        if (format.letter == 's') {
            format.bytes = strlen(data + offset) + 1;
        } else if (format.bytes == 0) {
            if (lua_gettop(lua) == 2 || !lua_isnumber(lua, -1))
                lua_fail(lua, "format 'c0' needs a previous size");
            format.bytes = (size_t)lua_tointeger(lua, -1);
            lua_pop(lua, 1);
        }
        luaL_argcheck(lua, format.bytes <= length - offset, 2, "data string too short");
        if (format.letter == 'c' || format.letter == 's')
            lua_pushlstring(lua, data + offset, format.bytes - (format.letter == 's'));
        else if (format.letter != 'x')
            lua_pushnumber(lua, read_number(&format, data + offset));
    }
    lua_pushnumber(lua, (lua_Number)offset + 1);
    return lua_gettop(lua) - 2;
}

static int size(lua_State *lua)
{
    struct format format = format_open(lua);
    size_t offset = 0;
    for (; format_next(&format, offset); offset += format.padding + format.bytes)
        luaL_argcheck(lua, format.bytes != 0, 1, "options 'c0' and 's' have no fixed size");
    lua_pushnumber(lua, (lua_Number)offset);
    return 1;
}

void lua_open_struct(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"pack", pack}, {"unpack", unpack}, {"size", size}, {NULL, NULL}};
    luaL_register(lua, "struct", functions);
    lua_pop(lua, 1);
}
