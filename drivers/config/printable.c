/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/printable.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

size_t printable_decode(const void *bytes, size_t count, uint32_t *code)
{
    static const uint32_t lowest[] = {0, 0, 0x80, 0x800, 0x10000}; /* by length */
    const uint8_t *byte = bytes;
    if (count == 0)
        return 0;
    *code = byte[0];
    if (byte[0] < 0x80)
        return 1;
    const size_t length = byte[0] >= 0xf0 ? 4 : byte[0] >= 0xe0 ? 3 : 2;
    if (byte[0] < 0xc0 || byte[0] > 0xf4 || length > count)
        return 0;
    *code &= 0x7fu >> length;
    for (size_t i = 1; i < length; i++) {
        if ((byte[i] & 0xc0) != 0x80)
            return 0;
        *code = *code << 6 | (byte[i] & 0x3fu);
    }
    const bool is_surrogate = *code >= 0xd800 && *code <= 0xdfff;
    return *code < lowest[length] || *code > 0x10ffff || is_surrogate ? 0 : length;
}

static bool is_printable(uint32_t code)
{
    static const uint32_t excluded[][2] = {{0, 0x1f}, {0x7f, 0x9f}, {0x61c, 0x61c},
        {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2066, 0x2069}};
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded && code >= excluded[i][0]; i++)
        if (code <= excluded[i][1])
            return false;
    return true;
}

size_t printable_span(const void *bytes, size_t count)
{
    size_t span = 0, length;
    uint32_t code;
    while ((length = printable_decode((const uint8_t *)bytes + span, count - span, &code)) != 0 &&
           is_printable(code))
        span += length;
    return span;
}

void printable_escape(uint8_t byte, char out[PRINTABLE_ESCAPE_BYTES])
{
    if (byte == '\n' || byte == '\r' || byte == '\t')
        snprintf(out, PRINTABLE_ESCAPE_BYTES, "\\%c",
            byte == '\n'   ? 'n'
            : byte == '\r' ? 'r'
                           : 't');
    else
        snprintf(out, PRINTABLE_ESCAPE_BYTES, "\\x%02x", byte);
}

char *printable_line(const char *text, char *out, size_t out_bytes)
{
    size_t used = 0;
    for (size_t left = strlen(text); left > 0;) {
        char escape[PRINTABLE_ESCAPE_BYTES];
        const char *from = text;
        uint32_t code;
        size_t taken = printable_decode(text, left, &code), length = taken;
        if (taken == 0 || !is_printable(code)) {
            printable_escape((uint8_t)*text, escape);
            from = escape;
            length = strlen(escape);
            taken = 1;
        }
        if (used + length >= out_bytes)
            break;
        memcpy(out + used, from, length);
        used += length;
        text += taken;
        left -= taken;
    }
    out[used] = 0;
    return out;
}
