/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/server/say.h"

#include <stdarg.h>
#include <stdio.h>

#include "drivers/config/printable.h"

#define LINE_BYTES 8192u

void redis_say(const char *format, ...)
{
    char raw[LINE_BYTES], line[LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(raw, sizeof raw, format, arguments);
    va_end(arguments);
    fprintf(stderr, "torc-redis: %s\n", printable_line(raw, line, sizeof line));
}
