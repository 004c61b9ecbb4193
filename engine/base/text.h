/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Text into a buffer of fixed size; what does not fit is cut. For diagnostics; the engine has no
 * stdio.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

struct text {
    char *at;
    size_t capacity; /* bytes, the final 0 included */
    size_t bytes;    /* written, without the final 0 */
};

/* An empty text in `buffer` of at least 1 byte; always ends in 0. */
void text_init(struct text *text, char *buffer, size_t bytes);
void text_add(struct text *text, const char *string);
void text_add_number(struct text *text, uint64_t number);
/* Adds `name`, and the number right behind it. */
void text_add_field(struct text *text, const char *name, uint64_t number);
/* Like text_add_field, and ends the line. */
void text_add_line(struct text *text, const char *name, uint64_t number);
/* As address_text (address.h). */
void text_add_address(struct text *text, uint32_t ip, uint16_t port);

/* Lets the compiler check the arguments. The format is the function's parameter of that number. */
#define FORMAT_AT(number) __attribute__((format(printf, number, number + 1)))

/* Appends like printf. The only conversions are %s, %u and %lu, which takes a uint64_t. */
FORMAT_AT(2) void text_format(struct text *text, const char *format, ...);

/* Replace the content of the buffer, like snprintf and vsnprintf. */
FORMAT_AT(3) void text_print(char *buffer, size_t bytes, const char *format, ...);
void text_print_list(char *buffer, size_t bytes, const char *format, va_list arguments);

#endif
