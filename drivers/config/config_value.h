/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The scalars of a configuration: what is accepted, and the sentence that says what is expected.
 *
 * Context: the thread that starts a node; addresses may be looked up.
 */
#ifndef CONFIG_CONFIG_VALUE_H
#define CONFIG_CONFIG_VALUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "drivers/config/endpoint.h"

#define CONFIG_PERCENT_MAX 100u

enum config_kind {
    CONFIG_NUMBER,   /* decimal digits -> uint64_t */
    CONFIG_AUTO,     /* likewise, or auto -> 0 */
    CONFIG_POWER,    /* a power of two -> uint64_t */
    CONFIG_SIZE,     /* 64MiB -> uint64_t, bytes */
    CONFIG_SHARE,    /* likewise, or 80% -> 1 to CONFIG_PERCENT_MAX, which is below `min` */
    CONFIG_DURATION, /* 10s, or one of `choice` -> uint64_t, nanoseconds */
    CONFIG_MAX_LAG,  /* auto, off or 10ms -> uint64_t, as units_max_lag */
    CONFIG_CHOICE,   /* one of a list -> uint64_t */
    CONFIG_SWITCH,   /* true or false -> uint64_t, 1 or 0 */
    CONFIG_ADDRESS,  /* an IPv4 address -> uint64_t, host byte order */
    CONFIG_ENDPOINT, /* an address or name, with or without a port -> struct endpoint */
    CONFIG_LISTEN,   /* likewise, or any address; a name is looked up */
    CONFIG_RACK,     /* a number or a name -> char[] */
    CONFIG_NAME,     /* letters, digits and . _ - -> char[] */
    CONFIG_TEXT,     /* anything printable -> char[] */
    CONFIG_PATHS,    /* a list of them, with a / in each -> struct host_paths */
};

struct config_choice {
    const char *text; /* NULL ends a list */
    uint64_t value;
};

struct config_field {
    const char *key;
    size_t out; /* offset of what it becomes: a uint64_t, a struct endpoint or a char[] */
    enum config_kind kind;
    uint64_t min, max; /* of the value; of a text, its length */
    const struct config_choice *choice;
    const char *fallback; /* the text that stands for a missing one; "": leaves 0; NULL: required */
};

/*
 * Sets *(out + field->out) from `text`; where the field is a list, adds to it. False, with nothing
 * set, if it is not what is expected: `why` then has the cause, or is "" where
 * config_value_expected says enough.
 */
bool config_value_set(
    const struct config_field *field, const char *text, void *out, char why[ENDPOINT_ERROR_BYTES]);

/* "a whole number from 1 to 65536": what would be right. */
void config_value_expected(const struct config_field *field, char *text, size_t bytes);

#endif
