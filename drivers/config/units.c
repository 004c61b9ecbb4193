/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/units.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/wire/control.h"

#define NO_BREAK_SPACE "\xc2\xa0" /* in UTF-8; text that was pasted often has it there */

struct unit {
    const char *name;
    uint64_t factor;
    bool is_written; /* by units_*_text; the others are only read */
};

/* Largest first. */
static const struct unit sizes[] = {
    {"TiB", 1ull << 40, true},
    {"TB", 1000000000000ull, false},
    {"GiB", 1ull << 30, true},
    {"GB", 1000000000ull, false},
    {"MiB", 1ull << 20, true},
    {"MB", 1000000ull, false},
    {"KiB", 1ull << 10, true},
    {"KB", 1000ull, false},
    {"B", 1, false},
    {"", 1, true},
    {NULL, 0, false},
};
static const struct unit durations[] = {
    {"d", 86400000000000ull, false},
    {"h", 3600000000000ull, true},
    {"m", 60000000000ull, true},
    {"min", 60000000000ull, false},
    {"s", 1000000000ull, true},
    {"ms", 1000000ull, true},
    {"us", 1000ull, true},
    {"ns", 1, true},
    {NULL, 0, false},
};

/* 0: there is no such unit. */
static uint64_t factor_of(const struct unit *unit, const char *name)
{
    for (; unit->name != NULL; unit++)
        if (strcasecmp(unit->name, name) == 0)
            return unit->factor;
    return 0;
}

/* A decimal number as digits / scale. */
struct decimal {
    uint64_t digits, scale;
};

static bool take_digit(struct decimal *number, char digit)
{
    const uint64_t value = (uint64_t)(digit - '0');
    if (number->digits > (UINT64_MAX - value) / 10)
        return false;
    number->digits = number->digits * 10 + value;
    return true;
}

/* The unit behind the number, or NULL: there is no number, or one too long. */
static const char *take_number(const char *text, struct decimal *number)
{
    const char *at = text;
    *number = (struct decimal){.scale = 1};
    for (; *at >= '0' && *at <= '9'; at++)
        if (!take_digit(number, *at))
            return NULL;
    if (at == text)
        return NULL;
    if (*at == '.') {
        if (at[1] < '0' || at[1] > '9')
            return NULL;
        for (at++; *at >= '0' && *at <= '9'; at++) {
            if (number->scale > UINT64_MAX / 10 || !take_digit(number, *at))
                return NULL;
            number->scale *= 10;
        }
    }
    while (*at == ' ' || strncmp(at, NO_BREAK_SPACE, strlen(NO_BREAK_SPACE)) == 0)
        at += *at == ' ' ? 1 : strlen(NO_BREAK_SPACE);
    return at;
}

/* Sets *value in multiples of `step` of the smallest unit, rounded up. */
static bool take(
    const char *text, const struct unit *units, uint64_t bare, uint64_t step, uint64_t *value)
{
    struct decimal number;
    const char *name = take_number(text, &number);
    if (name == NULL)
        return false;
    const uint64_t factor = *name == 0 && bare != 0 ? bare : factor_of(units, name);
    const unsigned __int128 exact =
        ((unsigned __int128)number.digits * factor / number.scale + step - 1) / step;
    if (factor == 0 || exact > UINT64_MAX)
        return false;
    *value = (uint64_t)exact;
    return true;
}

bool units_size(const char *text, uint64_t *bytes)
{
    return take(text, sizes, 1, 1, bytes);
}

bool units_duration(const char *text, uint64_t bare_ns, uint64_t *ns)
{
    return take(text, durations, bare_ns, 1, ns);
}

bool units_duration_us(const char *text, uint64_t bare_ns, uint64_t *us)
{
    return take(text, durations, bare_ns, 1000, us);
}

bool units_max_lag(const char *text, uint64_t *setting)
{
    /* A program that rewrites a file as YAML 1.1 turns off into false. */
    const bool is_off = strcasecmp(text, "off") == 0 || strcasecmp(text, "false") == 0;
    if (is_off || strcasecmp(text, "auto") == 0) {
        *setting = is_off ? WIRE_MAX_LAG_OFF : WIRE_MAX_LAG_AUTO;
        return true;
    }
    return units_duration_us(text, 0, setting) && *setting >= WIRE_MAX_LAG_US_MIN &&
           *setting <= WIRE_MAX_LAG_US_MAX;
}

static void write_text(uint64_t value, const struct unit *unit, char *text, size_t text_bytes)
{
    while (unit->factor != 1 || !unit->is_written) {
        if (unit->is_written && value != 0 && value % unit->factor == 0)
            break;
        unit++;
    }
    snprintf(text, text_bytes, "%llu%s", (unsigned long long)(value / unit->factor), unit->name);
}

void units_size_text(uint64_t bytes, char *text, size_t text_bytes)
{
    write_text(bytes, sizes, text, text_bytes);
}

void units_duration_text(uint64_t ns, char *text, size_t text_bytes)
{
    write_text(ns, durations, text, text_bytes);
}
