/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/base/text.h"

#include <stdbool.h>
#include <string.h>

#include "engine/base/address.h"
#include "engine/base/assert.h"

void text_init(struct text *text, char *buffer, size_t bytes)
{
    TORC_ASSERT(bytes > 0);
    *text = (struct text){.at = buffer, .capacity = bytes};
    buffer[0] = 0;
}

static void text_add_char(struct text *text, char c)
{
    if (text->bytes + 1 >= text->capacity)
        return;
    text->at[text->bytes++] = c;
    text->at[text->bytes] = 0;
}

void text_add(struct text *text, const char *string)
{
    const size_t free_bytes = text->capacity - 1 - text->bytes, length = strlen(string);
    const size_t bytes = length < free_bytes ? length : free_bytes;
    memcpy(text->at + text->bytes, string, bytes);
    text->bytes += bytes;
    text->at[text->bytes] = 0;
}

void text_add_number(struct text *text, uint64_t number)
{
    char digits[20];
    size_t count = 0;
    do {
        digits[count++] = (char)('0' + number % 10);
        number /= 10;
    } while (number != 0);
    while (count > 0)
        text_add_char(text, digits[--count]);
}

void text_add_field(struct text *text, const char *name, uint64_t number)
{
    text_add(text, name);
    text_add_number(text, number);
}

void text_add_line(struct text *text, const char *name, uint64_t number)
{
    text_add_field(text, name, number);
    text_add(text, "\n");
}

void text_add_address(struct text *text, uint32_t ip, uint16_t port)
{
    text_add(text, address_text((struct torc_addr){.ip = ip, .port = port}).text);
}

static void add_formatted(struct text *text, const char *format, va_list arguments)
{
    for (const char *at = format; *at != 0; at++) {
        if (*at != '%') {
            text_add_char(text, *at);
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
