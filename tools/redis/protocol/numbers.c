/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/protocol/numbers.h"

#include <ctype.h>
#include <errno.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DOUBLE_TEXT_BYTES 40u

static bool terminate(struct word word, char text[NUMBER_TEXT_BYTES])
{
    if (word.bytes >= NUMBER_TEXT_BYTES)
        return false;
    if (word.bytes != 0)
        memcpy(text, word.at, word.bytes);
    text[word.bytes] = 0;
    return true;
}

bool word_double_bound(struct word word, double *number)
{
    char text[NUMBER_TEXT_BYTES], *end;
    if (!terminate(word, text))
        return false;
    errno = 0;
    *number = strtod(text, &end);
    return end == text + word.bytes && !isnan(*number);
}

bool word_double(struct word word, double *number)
{
    return word.bytes != 0 && !isspace(word.at[0]) && word_double_bound(word, number) &&
           !(errno == ERANGE && (isinf(*number) || *number == 0));
}

bool word_long_double(struct word word, long double *number)
{
    char text[NUMBER_TEXT_BYTES], *end;
    if (word.bytes == 0 || isspace(word.at[0]) || !terminate(word, text))
        return false;
    errno = 0;
    *number = strtold(text, &end);
    return end == text + word.bytes && !isnan(*number) &&
           !(errno == ERANGE && (isinf(*number) || *number == 0));
}

const char *word_timeout(struct word word, uint64_t *ms)
{
    long double seconds;
    if (!word_long_double(word, &seconds))
        return "ERR timeout is not a float or out of range";
    if (seconds * 1000 <= -1)
        return "ERR timeout is negative";
    if (seconds * 1000 > INT64_MAX)
        return "ERR timeout is out of range";
    *ms = seconds > 0 ? (uint64_t)ceill(seconds * 1000) : 0;
    return NULL;
}

size_t long_double_text(long double number, char text[NUMBER_TEXT_BYTES])
{
    size_t bytes = (size_t)snprintf(text, NUMBER_TEXT_BYTES, "%.17Lf", number);
    while (text[bytes - 1] == '0')
        bytes--;
    bytes -= text[bytes - 1] == '.';
    if (bytes == 2 && memcmp(text, "-0", 2) == 0) {
        text[0] = '0';
        bytes = 1;
    }
    return bytes;
}

/* Writes the fewest digits that are read as a finite number, without sign, point and zeros at the
 * end. Returns the power of ten of the first one. */
static int shortest_digits(double number, char digits[DOUBLE_TEXT_BYTES])
{
    char text[DOUBLE_TEXT_BYTES];
    int count = isnormal(number) ? DBL_DIG : 1;
    for (;; count++) {
        snprintf(text, sizeof text, "%#.*e", count - 1, fabs(number));
        if (count == DBL_DECIMAL_DIG || strtod(text, NULL) == fabs(number))
            break;
    }
    const int power = (int)strtol(text + count + 2, NULL, 10);
    text[1] = text[0];
    while (count > 1 && text[count] == '0')
        count--;
    memcpy(digits, text + 1, (size_t)count);
    digits[count] = 0;
    return power;
}

/* Redis writes an exponent for these numbers since version 7.2. */
static size_t double_text(double number, char text[DOUBLE_TEXT_BYTES])
{
    static const char zeros[] = "0000000";
    const char *sign = number < 0 ? "-" : "";
    const size_t room = DOUBLE_TEXT_BYTES;
    char digits[DOUBLE_TEXT_BYTES];
    if (!isfinite(number))
        return (size_t)snprintf(text, room, "%s%s", sign, isnan(number) ? "nan" : "inf");
    if (fabs(number) <= 0x1p62 && number == (double)(int64_t)number)
        return (size_t)snprintf(text, room, "%" PRId64, (int64_t)number);
    const int power = shortest_digits(number, digits), decimals = (int)strlen(digits) - 1 - power;
    int bytes;
    if (decimals < -7 || (decimals >= 7 && abs(power) >= 4))
        bytes = snprintf(text, room, "%s%c%s%.16se%+d", sign, digits[0], digits[1] != 0 ? "." : "",
            digits + 1, power);
    else if (decimals <= 0)
        bytes = snprintf(text, room, "%s%.17s%.*s", sign, digits, -decimals, zeros);
    else if (power < 0)
        bytes = snprintf(text, room, "%s0.%.*s%.17s", sign, -power - 1, zeros, digits);
    else
        bytes = snprintf(text, room, "%s%.*s.%.16s", sign, power + 1, digits, digits + power + 1);
    return (size_t)bytes;
}

void reply_double_text(struct reply *reply, double number)
{
    char text[DOUBLE_TEXT_BYTES];
    reply_string(reply, text, double_text(number, text));
}

void reply_double(struct reply *reply, double number)
{
    char line[DOUBLE_TEXT_BYTES + 2] = ",";
    if (!reply->is_resp3) {
        reply_double_text(reply, number);
        return;
    }
    size_t bytes = 1 + double_text(number, line + 1);
    line[bytes++] = '\r';
    line[bytes++] = '\n';
    reply->is_cut |= !buffer_append(&reply->buffer, line, bytes);
}
