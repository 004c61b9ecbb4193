/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Compiling a long script takes most of its time, so the process keeps the code of some. No script
 * can reach it.
 */
#include <string.h>
#include <xxhash.h>

#include "tools/redis/scripts/lua_parts.h"

#define SLOTS          128u
#define TEXT_BYTES_MIN 256u
#define BYTES_MAX      (8u << 20)

static struct buffer_budget budget = {.max = BYTES_MAX};

static struct slot {
    size_t text_bytes;
    struct buffer bytes; /* the text, then its code */
} slots[SLOTS];

static int write_code(lua_State *lua, const void *code, size_t bytes, void *slot)
{
    (void)lua;
    return !buffer_append(&((struct slot *)slot)->bytes, code, bytes);
}

int lua_load_script(lua_State *lua, const char *text, size_t bytes)
{
    static const char name[] = "@user_script";
    struct slot *slot = &slots[XXH3_64bits(text, bytes) % SLOTS];
    const char *kept = (const char *)slot->bytes.bytes;
    if (kept != NULL && slot->text_bytes == bytes && memcmp(kept, text, bytes) == 0)
        return luaL_loadbuffer(lua, kept + bytes, slot->bytes.used - bytes, name);
    const int status = luaL_loadbuffer(lua, text, bytes, name);
    if (status != 0 || bytes < TEXT_BYTES_MIN)
        return status;
    slot->bytes.budget = &budget;
    slot->text_bytes = bytes;
    buffer_free(&slot->bytes);
    if (!buffer_append(&slot->bytes, text, bytes) || lua_dump(lua, write_code, slot) != 0)
        buffer_free(&slot->bytes);
    return 0;
}
