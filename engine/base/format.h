/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Texts for operators, from a format as that of printf. The only conversions are %s, %u and %lu,
 * which takes a uint64_t. What does not fit is cut.
 */
#ifndef BASE_FORMAT_H
#define BASE_FORMAT_H

#include <stdarg.h>

#include "engine/base/text.h"

/* Lets the compiler check the arguments. The format is the function's parameter of that number. */
#define FORMAT_AT(number) __attribute__((format(printf, number, number + 1)))

/* Appends to the text. */
FORMAT_AT(2) void text_format(struct text *text, const char *format, ...);

/* Replace the content of the buffer, like snprintf and vsnprintf. */
FORMAT_AT(3) void text_print(char *buffer, size_t bytes, const char *format, ...);
void text_print_list(char *buffer, size_t bytes, const char *format, va_list arguments);

#endif
