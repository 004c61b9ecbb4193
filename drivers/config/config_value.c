/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/config_value.h"

#include <stdio.h>
#include <string.h>

#include "drivers/config/config.h"
#include "drivers/config/nearest.h"
#include "drivers/config/printable.h"
#include "drivers/config/units.h"
#include "engine/ring/naming.h"

static const struct config_choice switches[] = {
    {"true", 1}, {"false", 0}, {"yes", 1}, {"no", 0}, {"on", 1}, {"off", 0}, {NULL, 0}};

/* Decimal digits, and then nothing but `unit`. */
static bool parse_digits(const char *text, const char *unit, uint64_t *value)
{
    uint64_t number = 0;
    const char *at = text;
    for (; *at >= '0' && *at <= '9'; at++) {
        const uint64_t digit = (uint64_t)(*at - '0');
        if (number > (UINT64_MAX - digit) / 10)
            return false;
        number = number * 10 + digit;
    }
    *value = number;
    return at != text && strcmp(at, unit) == 0;
}

static bool parse_choice(const struct config_choice *choice, const char *text, uint64_t *value)
{
    for (; choice->text != NULL; choice++) {
        if (words_alike(choice->text, text)) {
            *value = choice->value;
            return true;
        }
    }
    return false;
}

static bool parse_number(const struct config_field *field, const char *text, uint64_t *value)
{
    bool valid = false;
    if (field->kind == CONFIG_AUTO && words_alike(text, "auto")) {
        *value = 0;
        return true;
    }
    if (field->kind == CONFIG_DURATION && field->choice != NULL &&
        parse_choice(field->choice, text, value))
        return true;
    if (field->kind == CONFIG_SHARE &&
        (parse_digits(text, "%", value) || parse_digits(text, " %", value)))
        return *value >= 1 && *value <= CONFIG_PERCENT_MAX;
    if (field->kind == CONFIG_SIZE || field->kind == CONFIG_SHARE)
        valid = units_size(text, value);
    else if (field->kind == CONFIG_DURATION)
        valid = units_duration(text, 0, value);
    else
        valid = parse_digits(text, "", value);
    if (field->kind == CONFIG_POWER)
        valid = valid && *value != 0 && (*value & (*value - 1)) == 0;
    return valid && *value >= field->min && *value <= field->max;
}

static bool text_is_clean(const struct config_field *field, const char *text)
{
    for (const char *at = text; field->kind == CONFIG_NAME && *at != 0; at++)
        if (!ring_name_takes(*at))
            return false;
    const size_t length = strlen(text);
    return printable_span(text, length) == length && length >= field->min && length <= field->max;
}

static bool add_path(const struct config_field *field, const char *text, struct host_paths *paths)
{
    if (!text_is_clean(field, text) || strchr(text, '/') == NULL ||
        paths->count == HOST_SERVICES_MAX)
        return false;
    memcpy(paths->path[paths->count++], text, strlen(text) + 1);
    return true;
}

bool config_value_set(
    const struct config_field *field, const char *text, void *out, char why[ENDPOINT_ERROR_BYTES])
{
    uint64_t value = 0;
    struct endpoint endpoint;
    char *target = (char *)out + field->out;
    bool valid = false;
    *why = 0;
    switch (field->kind) {
    case CONFIG_RACK:
    case CONFIG_NAME:
    case CONFIG_TEXT:
        if (!text_is_clean(field, text) ||
            (field->kind == CONFIG_RACK && !ring_rack_read(text, &(uint16_t){0})))
            return false;
        memcpy(target, text, strlen(text) + 1); /* targets have max + 1 bytes */
        return true;
    case CONFIG_PATHS:
        return add_path(field, text, (struct host_paths *)(void *)target);
    case CONFIG_ENDPOINT:
    case CONFIG_LISTEN:
        if (field->kind == CONFIG_LISTEN ? !endpoint_read(text, ENDPOINT_TO_BIND, &endpoint, why)
                                         : !endpoint_parse(text, ENDPOINT_OF_NODE, &endpoint, why))
            return false;
        memcpy(target, &endpoint, sizeof endpoint);
        return true;
    case CONFIG_ADDRESS:
        valid = endpoint_read(text, ENDPOINT_OF_NODE, &endpoint, why) &&
                endpoint.address.port == 0 && !ip_is_handle(endpoint.address.ip);
        value = endpoint.address.ip;
        break;
    case CONFIG_CHOICE:
    case CONFIG_SWITCH:
        valid = parse_choice(field->kind == CONFIG_SWITCH ? switches : field->choice, text, &value);
        break;
    case CONFIG_MAX_LAG:
        valid = units_max_lag(text, &value);
        break;
    default:
        valid = parse_number(field, text, &value);
    }
    if (valid)
        memcpy(target, &value, sizeof value);
    return valid;
}

static void expected_choice(const struct config_choice *choice, char *text, size_t bytes)
{
    size_t used = (size_t)snprintf(text, bytes, "%s", choice->text);
    for (choice++; choice->text != NULL && used < bytes; choice++)
        used += (size_t)snprintf(text + used, bytes - used, "%s%s",
            choice[1].text == NULL ? " or " : ", ", choice->text);
}

void config_value_expected(const struct config_field *field, char *text, size_t bytes)
{
    char min[32];
    char max[32];
    switch (field->kind) {
    case CONFIG_NUMBER:
    case CONFIG_AUTO:
    case CONFIG_POWER:
        snprintf(text, bytes, "a %s from %llu to %llu%s",
            field->kind == CONFIG_POWER ? "power of two" : "whole number",
            (unsigned long long)field->min, (unsigned long long)field->max,
            field->kind == CONFIG_AUTO ? ", or auto" : "");
        return;
    case CONFIG_SHARE:
    case CONFIG_SIZE:
        units_size_text(field->min, min, sizeof min);
        units_size_text(field->max, max, sizeof max);
        snprintf(text, bytes, "a size from %s to %s, in KiB, MiB, GiB or TiB%s", min, max,
            field->kind == CONFIG_SHARE ? ", or a percentage such as 80%" : "");
        return;
    case CONFIG_DURATION:
        units_duration_text(field->min, min, sizeof min);
        units_duration_text(field->max, max, sizeof max);
        snprintf(text, bytes, "a duration from %s to %s, in ms, s, m or h%s", min, max,
            field->choice != NULL ? ", or " : "");
        if (field->choice != NULL)
            expected_choice(field->choice, text + strlen(text), bytes - strlen(text));
        return;
    case CONFIG_MAX_LAG:
        snprintf(text, bytes, UNITS_MAX_LAG_EXPECTED);
        return;
    case CONFIG_CHOICE:
        expected_choice(field->choice, text, bytes);
        return;
    case CONFIG_SWITCH:
        snprintf(text, bytes, "true or false");
        return;
    case CONFIG_ADDRESS:
        snprintf(text, bytes, "the IPv4 address of a host, such as 10.77.0.1");
        return;
    case CONFIG_ENDPOINT:
    case CONFIG_LISTEN:
        snprintf(text, bytes,
            "the address or the name of a host, such as 10.77.0.1 or \"[2001:db8::1]\"");
        return;
    case CONFIG_RACK:
        snprintf(text, bytes, "a whole number from 0 to 65535, or a name such as zone-a");
        return;
    case CONFIG_NAME:
        snprintf(text, bytes, "%llu to %llu letters, digits, dots, hyphens or underscores",
            (unsigned long long)field->min, (unsigned long long)field->max);
        return;
    case CONFIG_PATHS:
        snprintf(text, bytes,
            "a list of up to %u paths of shared objects, such as [/usr/lib/torc/visits.so]",
            HOST_SERVICES_MAX);
        return;
    case CONFIG_TEXT:
        snprintf(text, bytes, "%llu to %llu printable characters, counted in bytes of UTF-8",
            (unsigned long long)field->min, (unsigned long long)field->max);
        return;
    }
}
