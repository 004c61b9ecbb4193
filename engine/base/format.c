/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/base/format.h"

#include <stdbool.h>

#include "engine/base/assert.h"

static void add_formatted(struct text *text, const char *format, va_list arguments)
{
    for (const char *at = format; *at != 0; at++) {
        if (*at != '%') {
            if (text->bytes + 1 < text->capacity)
                text->at[text->bytes++] = *at;
            continue;
        }
        const bool is_long = at[1] == 'l';
        at += is_long ? 2 : 1;
        TORC_ASSERT(*at == 's' || *at == 'u');
        if (*at == 's')
            text_add(text, va_arg(arguments, const char *));
        else if (is_long)
            text_add_number(text, va_arg(arguments, unsigned long));
        else
            text_add_number(text, (uint32_t)va_arg(arguments, unsigned));
    }
    text->at[text->bytes] = 0;
}

void text_format(struct text *text, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_formatted(text, format, arguments);
    va_end(arguments);
}

void text_print_list(char *buffer, size_t bytes, const char *format, va_list arguments)
{
    struct text text;
    text_init(&text, buffer, bytes);
    add_formatted(&text, format, arguments);
}

void text_print(char *buffer, size_t bytes, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    text_print_list(buffer, bytes, format, arguments);
    va_end(arguments);
}
