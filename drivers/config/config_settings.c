/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes the settings that all nodes of a cluster should share as one line. A node shows that line
 * in its status, and `torc server join` makes the file of a new node from it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "drivers/config/config_internal.h"
#include "drivers/config/units.h"
#include "engine/base/assert.h"
#include "engine/base/text.h"

#define VALUE_BYTES 32u

/* Returns the value as a file would have it. "~" stands for a key that is not set. */
static const char *value_of(
    const struct host_config *config, const struct config_field *field, char text[VALUE_BYTES])
{
    const char *at = (const char *)config + field->out;
    uint64_t value;
    if (field->kind == CONFIG_NAME)
        return at;
    memcpy(&value, at, sizeof value);
    if (value == 0 && field->fallback != NULL && field->fallback[0] == 0)
        return "~";
    for (const struct config_choice *i = field->choice; i != NULL && i->text != NULL; i++)
        if (i->value == value)
            return i->text;
    if (field->kind == CONFIG_SWITCH)
        return value != 0 ? "true" : "false";
    if (field->kind == CONFIG_MAX_LAG && value <= WIRE_MAX_LAG_AUTO)
        return value == WIRE_MAX_LAG_AUTO ? "auto" : "off";
    if (field->kind == CONFIG_MAX_LAG)
        units_duration_text(value * 1000, text, VALUE_BYTES);
    else if (field->kind == CONFIG_DURATION)
        units_duration_text(value, text, VALUE_BYTES);
    else
        snprintf(text, VALUE_BYTES, "%" PRIu64, value);
    return text;
}

void config_derive_settings(struct host_config *config)
{
    const struct config_section *cluster = config_sections;
    char value[VALUE_BYTES];
    struct text text;
    while (strcmp(cluster->path, "cluster") != 0)
        cluster++;
    text_init(&text, config->settings, sizeof config->settings);
    for (const struct config_field *i = cluster->fields; i->key != NULL; i++)
        text_format(&text, "cluster.%s=%s ", i->key, value_of(config, i, value));
    text_add_field(&text, "memory.partitions=", config->more_partitions);
    TORC_ASSERT(text.bytes + 1 < sizeof config->settings);
}
