/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/document.h"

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

bool table_is_shallow(const json_t *json, unsigned levels)
{
    if (!table_is_container(json))
        return true;
    if (levels == 0)
        return false;
    for (size_t i = 0; i < json_array_size(json); i++)
        if (!table_is_shallow(json_array_get(json, i), levels - 1))
            return false;
    json_t *object = (json_t *)json;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at))
        if (!table_is_shallow(json_object_iter_value(at), levels - 1))
            return false;
    return true;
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
    char shown[TABLE_SHOWN_BYTES];
    if (id != NULL && !table_id_is_valid(id))
        return table_fault_set(fault,
            json_string_length(id) > TORC_TABLE_ID_BYTES_MAX ? -TORC_ETOOBIG : -TORC_EINVAL,
            "_id must be an integer, or a text of at most %u bytes%s; it is %s",
            TORC_TABLE_ID_BYTES_MAX, json_is_string(id) ? " without \\u0000 and \\u0001" : "",
            table_json_shown(id, shown));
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
    return table_is_shallow(json, TORC_TABLE_DEPTH_MAX) ||
           table_fault_set(fault, -TORC_ETOOBIG, "the document is nested more than %u levels deep",
               TORC_TABLE_DEPTH_MAX);
}

json_t *table_document_read(const char *text, struct table_fault *fault)
{
    json_t *json = table_object_read(text, TABLE_TEXT_BYTES_MAX, "document", fault);
    if (json == NULL && strnlen(text, TABLE_TEXT_BYTES_MAX + 1) > TABLE_TEXT_BYTES_MAX)
        table_fault_set(fault, -TORC_ETOOBIG,
            "the document has more than %u bytes, or more than %u with its white space and escapes",
            TORC_TABLE_DOCUMENT_BYTES_MAX, TABLE_TEXT_BYTES_MAX);
    if (json == NULL || document_check(json, fault))
        return json;
    json_decref(json);
    return NULL;
}

bool table_is_operator(const char *name)
{
    static const char *const data[] = {"$id", "$ref", "$db", "$schema", "$defs"};
    for (size_t i = 0; *name == '$' && i < sizeof data / sizeof *data; i++)
        if (strncmp(name, data[i], strlen(data[i])) == 0 && strcspn(name, ".") == strlen(data[i]))
            return false;
    return *name == '$';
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

static void real_put(struct table_buffer *buffer, const json_t *json)
{
    char text[64];
    const size_t bytes = json_dumpb(json, text, sizeof text,
        JSON_ENCODE_ANY | JSON_REAL_PRECISION(digits_needed(json_real_value(json))));
    buffer->failed |= bytes == 0 || bytes > sizeof text;
    table_buffer_add(buffer, text, bytes);
}

static void integer_put(struct table_buffer *buffer, int64_t number)
{
    char text[20];
    size_t at = sizeof text;
    uint64_t size = number < 0 ? -(uint64_t)number : (uint64_t)number;
    do
        text[--at] = (char)('0' + size % 10);
    while ((size /= 10) != 0);
    if (number < 0)
        text[--at] = '-';
    table_buffer_add(buffer, text + at, sizeof text - at);
}

static void string_put(struct table_buffer *buffer, const char *text, size_t bytes)
{
    static const char escaped[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    size_t from = 0;
    table_buffer_add(buffer, "\"", 1);
    for (size_t i = 0; i < bytes; i++) {
        if ((uint8_t)text[i] >= ' ' && text[i] != '"' && text[i] != '\\')
            continue;
        table_buffer_add(buffer, text + from, i - from);
        from = i + 1;
        const char *found = memchr(escaped, text[i], sizeof escaped - 1);
        if (found != NULL) {
            table_buffer_add(buffer, (char[]){'\\', letters[found - escaped]}, 2);
        } else {
            table_buffer_add_text(buffer, "\\u00");
            table_buffer_add_hex(buffer, &text[i], 1);
        }
    }
    table_buffer_add(buffer, text + from, bytes - from);
    table_buffer_add(buffer, "\"", 1);
}

/* Appends the fields, but not `left_out`, and the closing brace. */
static void fields_put(struct table_buffer *buffer, const json_t *json, const char *left_out)
{
    json_t *object = (json_t *)json;
    bool follows = left_out != NULL;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        if (left_out != NULL && strcmp(key, left_out) == 0)
            continue;
        table_buffer_add(buffer, ",", follows);
        follows = true;
        string_put(buffer, key, strlen(key));
        table_buffer_add(buffer, ":", 1);
        table_json_put(buffer, json_object_iter_value(at));
    }
    table_buffer_add(buffer, "}", 1);
}

/* Jansson's own output has one precision for a whole text, and with 17 digits 0.1 is
 * 0.10000000000000001. It also takes several times as long. */
void table_json_put(struct table_buffer *buffer, const json_t *json)
{
    if (json == NULL) {
        buffer->failed = true;
    } else if (json_is_string(json)) {
        string_put(buffer, json_string_value(json), json_string_length(json));
    } else if (json_is_integer(json)) {
        integer_put(buffer, json_integer_value(json));
    } else if (json_is_real(json)) {
        real_put(buffer, json);
    } else if (json_is_object(json)) {
        table_buffer_add(buffer, "{", 1);
        fields_put(buffer, json, NULL);
    } else if (json_is_array(json)) {
        table_buffer_add(buffer, "[", 1);
        for (size_t i = 0; i < json_array_size(json); i++) {
            table_buffer_add(buffer, ",", i > 0);
            table_json_put(buffer, json_array_get(json, i));
        }
        table_buffer_add(buffer, "]", 1);
    } else {
        table_buffer_add_text(buffer, json_is_null(json)   ? "null"
                                      : json_is_true(json) ? "true"
                                                           : "false");
    }
}

void table_document_put(struct table_buffer *buffer, const json_t *document)
{
    table_buffer_add_text(buffer, "{\"_id\":");
    table_json_put(buffer, json_object_get(document, "_id"));
    fields_put(buffer, document, "_id");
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
