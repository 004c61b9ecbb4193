/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/table/document.h"

#include <stdlib.h>
#include <string.h>

/* ---- in ---- */

json_t *table_object_read(
    const char *text, size_t bytes_max, const char *what, struct table_fault *fault)
{
    const size_t bytes = strnlen(text, bytes_max + 1);
    if (bytes > bytes_max) {
        table_fault_set(fault, -TORC_ETOOBIG, "the %s has more than %zu bytes", what, bytes_max);
        return NULL;
    }
    json_error_t error;
    json_t *json = json_loadb(text, bytes, TABLE_JSON_FLAGS, &error);
    if (json_is_object(json))
        return json;
    if (json != NULL)
        table_fault_set(
            fault, -TORC_EINVAL, "the %s must be a JSON object, such as {\"name\": \"Ada\"}", what);
    else if (json_error_code(&error) == json_error_numeric_overflow)
        table_fault_set(fault, -TORC_EINVAL,
            "the %s has a number that does not fit 64 bits; write it as a string: %s", what,
            error.text);
    else if (json_error_code(&error) == json_error_stack_overflow)
        table_fault_set(fault, -TORC_ETOOBIG, "the %s is nested more than %u levels deep", what,
            TORC_TABLE_DEPTH_MAX);
    else
        table_fault_set(fault, -TORC_EINVAL, "the %s is not valid JSON at byte %d: %s", what,
            error.position, error.text);
    json_decref(json);
    return NULL;
}

/* True if `holds` is true for the value and for all values within it. */
static bool holds_for_all(
    const json_t *json, bool (*holds)(const json_t *, unsigned), unsigned depth)
{
    if (!holds(json, depth))
        return false;
    for (size_t i = 0; i < json_array_size(json); i++)
        if (!holds_for_all(json_array_get(json, i), holds, depth + 1))
            return false;
    json_t *object = (json_t *)json;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at))
        if (!holds_for_all(json_object_iter_value(at), holds, depth + 1))
            return false;
    return true;
}

static bool is_shallow(const json_t *json, unsigned depth)
{
    return depth < TORC_TABLE_DEPTH_MAX || !(json_is_array(json) || json_is_object(json));
}

bool table_id_is_valid(const json_t *id)
{
    if (!json_is_string(id))
        return json_is_integer(id);
    /* Bytes 0 and 1 would grow in the encoding. */
    const size_t bytes = json_string_length(id);
    return bytes <= TORC_TABLE_ID_BYTES_MAX && strcspn(json_string_value(id), "\1") == bytes;
}

static bool document_check(const json_t *json, struct table_fault *fault)
{
    const json_t *id = json_object_get(json, "_id"), *unset = json_object_get(json, "_unset");
    if (id != NULL && !table_id_is_valid(id))
        return table_fault_set(fault,
            json_string_length(id) > TORC_TABLE_ID_BYTES_MAX ? -TORC_ETOOBIG : -TORC_EINVAL,
            "_id must be an integer, or a text of at most %u bytes", TORC_TABLE_ID_BYTES_MAX);
    bool is_sound = unset == NULL || json_is_array(unset);
    for (size_t i = 0; i < json_array_size(unset); i++) {
        const json_t *item = json_array_get(unset, i);
        const char *name = json_string_value(item);
        is_sound &=
            name != NULL && strlen(name) == json_string_length(item) && strcmp(name, "_id") != 0;
    }
    if (!is_sound)
        return table_fault_set(
            fault, -TORC_EINVAL, "_unset must be an array with names of fields other than _id");
    return holds_for_all(json, is_shallow, 0) ||
           table_fault_set(fault, -TORC_ETOOBIG, "the document is nested more than %u levels deep",
               TORC_TABLE_DEPTH_MAX);
}

json_t *table_document_read(const char *text, struct table_fault *fault)
{
    json_t *json = table_object_read(text, TABLE_TEXT_BYTES_MAX, "document", fault);
    if (json == NULL && strnlen(text, TABLE_TEXT_BYTES_MAX + 1) > TABLE_TEXT_BYTES_MAX)
        table_fault_set(fault, -TORC_ETOOBIG, "the document has more than %u bytes",
            TORC_TABLE_DOCUMENT_BYTES_MAX);
    if (json == NULL || document_check(json, fault))
        return json;
    json_decref(json);
    return NULL;
}

json_t *table_document_load(struct torc_bytes value)
{
    if (value.bytes <= TABLE_TOKEN_BYTES)
        return NULL;
    const struct torc_bytes text = table_document_text(value);
    json_t *json = json_loadb(text.data, text.bytes, JSON_ALLOW_NUL, NULL);
    if (table_id_is_valid(json_object_get(json, "_id")))
        return json;
    json_decref(json);
    return NULL;
}

/* ---- out ---- */

#define DIGITS_SHORT 15u /* every decimal number with so many survives as a double */

static unsigned digits_needed(double number)
{
    unsigned digits = DIGITS_SHORT;
    for (char text[40]; digits < 17; digits++) {
        snprintf(text, sizeof text, "%.*g", (int)digits, number);
        if (strtod(text, NULL) == number)
            break;
    }
    return digits;
}

static bool is_short(const json_t *json, unsigned depth)
{
    (void)depth;
    return !json_is_real(json) || digits_needed(json_real_value(json)) == DIGITS_SHORT;
}

static int dumped(const char *text, size_t bytes, void *buffer)
{
    table_buffer_add(buffer, text, bytes);
    return 0;
}

static void dump(struct table_buffer *buffer, const json_t *json, unsigned digits)
{
    if (json_dump_callback(json, dumped, buffer,
            JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(digits)) != 0)
        buffer->failed = true;
}

/* Jansson has one precision for a whole text, and with 17 digits 0.1 is 0.10000000000000001. */
static void dump_each(struct table_buffer *buffer, const json_t *json)
{
    if (json_is_array(json)) {
        table_buffer_add_text(buffer, "[");
        for (size_t i = 0; i < json_array_size(json); i++) {
            table_buffer_add_text(buffer, i > 0 ? "," : "");
            dump_each(buffer, json_array_get(json, i));
        }
        table_buffer_add_text(buffer, "]");
    } else if (json_is_object(json)) {
        json_t *object = (json_t *)json;
        void *first = json_object_iter(object);
        table_buffer_add_text(buffer, "{");
        for (void *at = first; at != NULL; at = json_object_iter_next(object, at)) {
            json_t *key = json_string_nocheck(json_object_iter_key(at));
            table_buffer_add_text(buffer, at != first ? "," : "");
            dump(buffer, key, 0);
            json_decref(key);
            table_buffer_add_text(buffer, ":");
            dump_each(buffer, json_object_iter_value(at));
        }
        table_buffer_add_text(buffer, "}");
    } else {
        dump(buffer, json, json_is_real(json) ? digits_needed(json_real_value(json)) : 0);
    }
}

void table_json_put(struct table_buffer *buffer, const json_t *json)
{
    if (json == NULL)
        buffer->failed = true;
    else if (holds_for_all(json, is_short, 0))
        dump(buffer, json, DIGITS_SHORT);
    else
        dump_each(buffer, json);
}

const char *table_json_shown(const json_t *json, char text[TABLE_SHOWN_BYTES])
{
    struct table_buffer buffer = {0};
    table_json_put(&buffer, json != NULL ? json : json_null());
    const char *whole = table_buffer_text(&buffer);
    size_t bytes = strnlen(whole, TABLE_SHOWN_BYTES - 4);
    while ((whole[bytes] & 0xc0) == 0x80)
        bytes--;
    snprintf(text, TABLE_SHOWN_BYTES, "%.*s%s", (int)bytes, whole, whole[bytes] != 0 ? "..." : "");
    table_buffer_free(&buffer);
    return text;
}

/* ---- updates ---- */

json_t *table_document_merge(json_t *id, json_t *old, json_t *update)
{
    json_t *merged = json_object();
    if (json_object_set_nocheck(merged, "_id", id) != 0 ||
        (old != NULL && json_object_update(merged, old) != 0) ||
        json_object_update(merged, update) != 0) {
        json_decref(merged);
        return NULL;
    }
    const json_t *unset = json_object_get(update, "_unset");
    for (size_t i = 0; i < json_array_size(unset); i++)
        json_object_del(merged, json_string_value(json_array_get(unset, i)));
    json_object_del(merged, "_unset");
    return merged;
}
