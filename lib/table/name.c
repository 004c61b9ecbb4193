/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/name.h"

#include <stdlib.h>
#include <string.h>

/* ---- buffers ---- */

bool table_buffer_grow(struct table_buffer *buffer, size_t bytes)
{
    const size_t capacity = 2 * buffer->capacity + bytes + 128;
    uint8_t *grown = realloc(buffer->is_borrowed ? NULL : buffer->data, capacity);
    buffer->failed |= grown == NULL;
    if (grown == NULL)
        return false;
    if (buffer->is_borrowed)
        memcpy(grown, buffer->data, buffer->bytes);
    buffer->data = grown;
    buffer->capacity = capacity;
    buffer->is_borrowed = false;
    return true;
}

static inline void byte_add(struct table_buffer *buffer, unsigned value)
{
    const uint8_t byte = (uint8_t)value;
    table_buffer_add(buffer, &byte, 1);
}

void table_buffer_add_hex(struct table_buffer *buffer, const void *data, size_t bytes)
{
    static const char digits[] = "0123456789abcdef";
    const uint8_t *byte = data;
    for (size_t i = 0; i < bytes; i++)
        table_buffer_add(buffer, (char[]){digits[byte[i] >> 4], digits[byte[i] & 15]}, 2);
}

const char *table_buffer_text(struct table_buffer *buffer)
{
    byte_add(buffer, 0);
    if (buffer->failed)
        return "";
    buffer->bytes--;
    return (const char *)buffer->data;
}

void table_buffer_free(struct table_buffer *buffer)
{
    if (buffer->data != NULL && !buffer->is_borrowed)
        free(buffer->data);
    *buffer = (struct table_buffer){0};
}

int table_compare(struct torc_bytes one, struct torc_bytes other)
{
    const size_t common = one.bytes < other.bytes ? one.bytes : other.bytes;
    const int order = common != 0 ? memcmp(one.data, other.data, common) : 0;
    return order != 0 ? order : (one.bytes > other.bytes) - (one.bytes < other.bytes);
}

bool table_fault_format(struct table_fault *fault, int error, const char *format, va_list arguments)
{
    fault->error = error;
    vsnprintf(fault->message, sizeof fault->message, format, arguments);
    for (char *at = fault->message; *at != 0; at++)
        if ((uint8_t)*at < ' ' || *at == 0x7f)
            *at = '?';
    return false;
}

bool table_fault_set(struct table_fault *fault, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    table_fault_format(fault, error, format, arguments);
    va_end(arguments);
    return false;
}

/* ---- values ---- */

static void big_endian_put(struct table_buffer *buffer, uint64_t number, unsigned bytes)
{
    uint8_t out[8];
    for (unsigned i = 0; i < bytes; i++)
        out[i] = (uint8_t)(number >> 8 * (bytes - 1 - i));
    table_buffer_add(buffer, out, bytes);
}

static void floor_put(struct table_buffer *buffer, int64_t number)
{
    const uint64_t size = number < 0 ? ~(uint64_t)number : (uint64_t)number;
    const unsigned bytes = (71 - (unsigned)__builtin_clzll(size | 1)) / 8;
    byte_add(buffer, number < 0 ? TABLE_TAG_ZERO + 1 - bytes : TABLE_TAG_ZERO + bytes);
    big_endian_put(buffer, (uint64_t)number, bytes);
}

/* A number is its floor, and then 0, or 1 and the whole double. So 1.0 equals 1, and no integer is
 * rounded. */
static void real_put(struct table_buffer *buffer, double number)
{
    if (number < -0x1p63 || number >= 0x1p63) {
        byte_add(buffer, number < 0 ? TABLE_TAG_LOW : TABLE_TAG_HIGH);
    } else {
        const int64_t whole = (int64_t)number;
        floor_put(buffer, whole - (number < (double)whole));
        byte_add(buffer, number != (double)whole);
        if (number == (double)whole)
            return;
    }
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    big_endian_put(buffer, number < 0 ? ~bits : bits | UINT64_C(1) << 63, 8);
}

/* A string ends with 0. Its bytes 0 and 1 become 1 1 and 1 2. */
static void string_put(struct table_buffer *buffer, const uint8_t *text, size_t bytes)
{
    size_t from = 0;
    byte_add(buffer, TABLE_TAG_STRING);
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] > 1)
            continue;
        table_buffer_add(buffer, text + from, i - from);
        table_buffer_add(buffer, (uint8_t[]){1, (uint8_t)(text[i] + 1)}, 2);
        from = i + 1;
    }
    table_buffer_add(buffer, text + from, bytes - from);
    byte_add(buffer, 0);
}

static void invert_from(struct table_buffer *buffer, size_t from)
{
    for (size_t i = from; i < buffer->bytes; i++)
        buffer->data[i] ^= 0xff;
}

void table_value_put(struct table_buffer *buffer, const json_t *value, bool descending)
{
    const size_t from = buffer->bytes;
    switch (value != NULL ? json_typeof(value) : JSON_NULL) {
    case JSON_NULL:
        byte_add(buffer, TABLE_TAG_NULL);
        break;
    case JSON_FALSE:
        byte_add(buffer, TABLE_TAG_FALSE);
        break;
    case JSON_TRUE:
        byte_add(buffer, TABLE_TAG_TRUE);
        break;
    case JSON_INTEGER:
        floor_put(buffer, json_integer_value(value));
        byte_add(buffer, 0);
        break;
    case JSON_REAL:
        real_put(buffer, json_real_value(value));
        break;
    case JSON_STRING:
        string_put(buffer, (const uint8_t *)json_string_value(value), json_string_length(value));
        break;
    default:
        byte_add(buffer, TABLE_TAG_CONTAINER);
    }
    if (descending)
        invert_from(buffer, from);
}

void table_encoded_put(struct table_buffer *buffer, struct torc_bytes value, bool inverts)
{
    const size_t from = buffer->bytes;
    table_buffer_add(buffer, value.data, value.bytes);
    if (inverts)
        invert_from(buffer, from);
}

size_t table_value_bytes(struct torc_bytes bytes, bool descending)
{
    if (bytes.bytes == 0)
        return 0;
    const uint8_t *data = bytes.data, zero = descending ? 0xff : 0;
    const unsigned tag = data[0] ^ zero;
    size_t length = 0;
    if (tag == TABLE_TAG_STRING) {
        const uint8_t *end = memchr(data, zero, bytes.bytes);
        length = end != NULL ? (size_t)(end - data) + 1 : 0;
    } else if (tag == TABLE_TAG_LOW || tag == TABLE_TAG_HIGH) {
        length = 9;
    } else if (tag > TABLE_TAG_LOW && tag < TABLE_TAG_HIGH) {
        length = 2 + (tag > TABLE_TAG_ZERO ? tag - TABLE_TAG_ZERO : TABLE_TAG_ZERO + 1 - tag);
        if (length <= bytes.bytes && data[length - 1] != zero)
            length += 8;
    } else if ((tag >= TABLE_TAG_NULL && tag <= TABLE_TAG_TRUE) || tag == TABLE_TAG_CONTAINER) {
        length = 1;
    }
    return length <= bytes.bytes ? length : 0;
}

struct torc_bytes table_value_take(struct torc_bytes *rest, bool descending)
{
    const struct torc_bytes value = {rest->data, table_value_bytes(*rest, descending)};
    *rest =
        (struct torc_bytes){(const uint8_t *)rest->data + value.bytes, rest->bytes - value.bytes};
    return value;
}

struct table_name table_name_of(struct torc_bytes bytes)
{
    struct table_name name = {0};
    name.bytes = (uint8_t)(bytes.bytes < sizeof name.data ? bytes.bytes : sizeof name.data);
    if (name.bytes != 0)
        memcpy(name.data, bytes.data, name.bytes);
    return name;
}

struct table_name table_name_beyond(struct torc_bytes prefix)
{
    struct table_name name = table_name_of(prefix);
    while (name.bytes > 0 && ++name.data[name.bytes - 1] == 0)
        name.bytes--;
    return name;
}

/* ---- fields ---- */

const struct table_field table_field_id = {.path = "_id", .bytes = 4};

static const char *field_take(const char *text, const char *stops, bool is_of_index,
    struct table_field *field, struct table_fault *fault)
{
    const char *at = text;
    *field = (struct table_field){0};
    for (; *at != 0 && strchr(stops, *at) == NULL; at++) {
        if (is_of_index && at[0] == '[' && at[1] == ']' &&
            (at[2] == '.' || strchr(stops, at[2]) != NULL)) {
            field->has_items = true;
            at++;
            continue;
        }
        if (field->bytes == TORC_TABLE_FIELD_BYTES_MAX) {
            table_fault_set(fault, -TORC_ETOOBIG, "the name of a field has more than %u bytes",
                TORC_TABLE_FIELD_BYTES_MAX);
            return NULL;
        }
        const bool is_escaped = *at == '\\' && at[1] != 0;
        at += is_escaped;
        if (is_escaped || *at != '.')
            field->path[field->bytes] = *at;
        field->bytes++;
    }
    field->bytes++;
    return at;
}

const char *table_field_take(
    const char *text, const char *stops, struct table_field *field, struct table_fault *fault)
{
    return field_take(text, stops, false, field, fault);
}

bool table_field_read(const char *text, struct table_field *field, struct table_fault *fault)
{
    return field_take(text, "", false, field, fault) != NULL;
}

static bool fields_read(
    const char *text, bool is_of_index, struct table_fields *fields, struct table_fault *fault)
{
    /* Signs separate fields only if the text begins with one, so "first-name" is one field. */
    const char *stops = *text == '+' || *text == '-' ? ",+-" : ",";
    json_t *valid = json_string(text);
    json_decref(valid);
    if (valid == NULL)
        return table_fault_set(fault, -TORC_EINVAL, "the names of the fields are not UTF-8");
    fields->count = 0;
    const char *at = text;
    do {
        if (fields->count == TORC_TABLE_FIELDS_MAX)
            return table_fault_set(fault, -TORC_ETOOBIG, "an index or a sort has at most %u fields",
                TORC_TABLE_FIELDS_MAX);
        struct table_field *field = &fields->field[fields->count];
        if (fields->count > 0 && *at == ',')
            at += 1 + strspn(at + 1, " ");
        const bool descending = *at == '-';
        at = field_take(at + (*at == '+' || *at == '-'), stops, is_of_index, field, fault);
        if (at == NULL)
            return false;
        field->descending = descending;
        if (field->has_items && table_items_field(fields) != NULL)
            return table_fault_set(fault, -TORC_EINVAL, "an index has at most one field with []");
        bool is_wrong = field->bytes == 1 || *text == '{' || *text == '['; /* or JSON */
        for (uint32_t i = 0; i < fields->count; i++)
            is_wrong |= table_field_is(field, &fields->field[i]);
        if (is_wrong)
            return table_fault_set(fault, -TORC_EINVAL,
                "expected different fields with their directions, such as +state-name");
        fields->count++;
    } while (*at != 0);
    return true;
}

bool table_fields_read(const char *text, struct table_fields *fields, struct table_fault *fault)
{
    return fields_read(text, false, fields, fault);
}

bool table_index_fields_read(
    const char *text, struct table_fields *fields, struct table_fault *fault)
{
    return fields_read(text, true, fields, fault);
}

static bool is_sign(char byte)
{
    return byte == '+' || byte == '-';
}

/* True for the sign in "state -name", but not in "price - net". */
static bool seems_separator(const char *text, const char *at)
{
    return *at == ',' || (is_sign(*at) && (is_sign(*text) || strchr(" +-", at[1]) == NULL));
}

bool table_blanks_check(const char *text, struct table_fault *fault)
{
    for (const char *at = text; *at != 0; at++) {
        if (*at == '\\' && at[1] != 0)
            at++;
        else if (*at == ',')
            at += strspn(at + 1, " ");
        else if (*at == ' ' && seems_separator(text, at + 1))
            return table_fault_set(fault, -TORC_EINVAL,
                "write fields without blanks between them, such as +state-name; a backslash makes "
                "a blank part of a name");
    }
    return true;
}

void table_fields_put(struct table_buffer *buffer, const struct table_fields *fields)
{
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct table_field *field = &fields->field[i];
        byte_add(buffer, field->descending ? '-' : '+');
        for (unsigned at = 0; at + 1 < field->bytes; at++) {
            const char byte = field->path[at];
            if ((byte != 0 && strchr("\\.,+-", byte) != NULL) ||
                (byte == '[' && field->path[at + 1] == ']') ||
                (byte == ' ' && at + 2 == field->bytes))
                byte_add(buffer, '\\');
            byte_add(buffer, byte != 0 ? (uint8_t)byte : '.');
        }
        table_buffer_add_text(buffer, field->has_items ? "[]" : "");
    }
}

const char *table_field_shown(const struct table_field *field, char text[TABLE_FIELD_TEXT_BYTES])
{
    char *out = text;
    for (const char *at = field->path; at + 1 < field->path + field->bytes; at++) {
        if (*at == '.' || *at == '\\')
            *out++ = '\\';
        *out++ = (char)(*at != 0 ? *at : '.');
    }
    *out = 0;
    return text;
}

bool table_field_is(const struct table_field *one, const struct table_field *other)
{
    return one->bytes == other->bytes && memcmp(one->path, other->path, one->bytes) == 0;
}

bool table_fields_equal(const struct table_fields *one, const struct table_fields *other)
{
    bool equal = one->count == other->count;
    for (uint32_t i = 0; equal && i < one->count; i++)
        equal = table_field_is(&one->field[i], &other->field[i]) &&
                one->field[i].descending == other->field[i].descending &&
                one->field[i].has_items == other->field[i].has_items;
    return equal;
}

const json_t *table_field_get(const struct table_field *field, const json_t *document)
{
    for (size_t at = 0; at < field->bytes && document != NULL; at += strlen(field->path + at) + 1)
        document = json_object_get(document, field->path + at);
    return document;
}

void table_values_put(
    struct table_buffer *buffer, const struct table_fields *fields, const json_t *document)
{
    for (const struct table_field *field = fields->field; field < fields->field + fields->count;
         field++)
        table_value_put(buffer, table_field_get(field, document), field->descending);
}
