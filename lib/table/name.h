/* SPDX-License-Identifier: BSD-3-Clause
 *
 * JSON values as bytes that sort as the values do: null, false, true, numbers, strings, and last
 * arrays and objects, which are all equal. No encoded value is a prefix of another, so inverting
 * the bytes reverses the order. The encoding is part of the stored format.
 */
#ifndef TABLE_NAME_H
#define TABLE_NAME_H

#include <jansson.h>
#include <stdarg.h>
#include <string.h>

#include <torc/actions.h>
#include <torc/table.h>

/* Grows. Begin with all bytes 0. After a failed allocation it takes nothing more. */
struct table_buffer {
    uint8_t *data;
    size_t bytes, capacity;
    bool failed;
    bool is_borrowed; /* `data` is not allocated */
};

/* Returns an empty buffer that allocates nothing until it outgrows `room`. */
static inline struct table_buffer table_buffer_in(void *room, size_t bytes)
{
    return (struct table_buffer){.data = room, .capacity = bytes, .is_borrowed = true};
}

/* Makes room for so many further bytes. False: the buffer has failed. */
bool table_buffer_grow(struct table_buffer *buffer, size_t bytes);

static inline void table_buffer_add(struct table_buffer *buffer, const void *data, size_t bytes)
{
    if (buffer->failed || bytes == 0 ||
        (bytes > buffer->capacity - buffer->bytes && !table_buffer_grow(buffer, bytes)))
        return;
    memcpy(buffer->data + buffer->bytes, data, bytes);
    buffer->bytes += bytes;
}

static inline void table_buffer_add_text(struct table_buffer *buffer, const char *text)
{
    table_buffer_add(buffer, text, strlen(text));
}

void table_buffer_add_hex(struct table_buffer *buffer, const void *data, size_t bytes);
/* Returns the content with a final 0, which `bytes` does not count; "" if it has failed. */
const char *table_buffer_text(struct table_buffer *buffer);
void table_buffer_free(struct table_buffer *buffer);

static inline struct torc_bytes table_buffer_bytes(const struct table_buffer *buffer)
{
    return (struct torc_bytes){buffer->data, buffer->bytes};
}

/* As memcmp; a prefix is less. */
int table_compare(struct torc_bytes one, struct torc_bytes other);

/* The first byte of an encoded value. */
enum table_tag {
    TABLE_TAG_NULL = 0x10,
    TABLE_TAG_FALSE = 0x11,
    TABLE_TAG_TRUE = 0x12,
    TABLE_TAG_LOW = 0x20,  /* below -2^63 */
    TABLE_TAG_ZERO = 0x28, /* minus or plus the bytes of the number's floor */
    TABLE_TAG_HIGH = 0x31, /* from 2^63 on */
    TABLE_TAG_STRING = 0x40,
    TABLE_TAG_CONTAINER = 0x50,
};

/* Appends a value. NULL counts as null. */
void table_value_put(struct table_buffer *buffer, const json_t *value, bool descending);
/* Appends an encoded value, inverted if `inverts`. */
void table_encoded_put(struct table_buffer *buffer, struct torc_bytes value, bool inverts);
/* Returns the length of the value with which `bytes` begins; 0: it is cut off, or malformed. */
size_t table_value_bytes(struct torc_bytes bytes, bool descending);

/* Takes that value from the front of `rest`. */
struct torc_bytes table_value_take(struct torc_bytes *rest, bool descending);

/* The name of an element. */
struct table_name {
    uint8_t bytes;
    uint8_t data[TORC_NAME_BYTES_MAX];
};

struct table_name table_name_of(struct torc_bytes bytes);
/* Returns the least name that is above all names with this prefix. */
struct table_name table_name_beyond(struct torc_bytes prefix);

static inline struct torc_bytes table_name_bytes(const struct table_name *name)
{
    return (struct torc_bytes){name->data, name->bytes};
}

/* A field, possibly nested: its names from the outside in, each followed by a 0. */
struct table_field {
    char path[TORC_TABLE_FIELD_BYTES_MAX + 1];
    uint8_t bytes;
    bool descending;
    bool has_items; /* in an index: each item of an array gets an element */
};

/* Of an index or an order, which may end with an additional _id. */
struct table_fields {
    uint32_t count;
    struct table_field field[TORC_TABLE_FIELDS_MAX + 1];
};

extern const struct table_field table_field_id;

/* An error for the caller: -TORC_E..., and one line. */
struct table_fault {
    int error;
    char message[512];
};

/* Sets the fault and returns false. Control characters become question marks. */
__attribute__((format(printf, 3, 0))) bool table_fault_format(
    struct table_fault *fault, int error, const char *format, va_list arguments);
__attribute__((format(printf, 3, 4))) bool table_fault_set(
    struct table_fault *fault, int error, const char *format, ...);

/* Sets the fault for lack of memory unless `has`, which it returns. */
#define TABLE_ALLOCATED(fault, has)                                                                \
    ((has) || (table_fault_set(fault, -TORC_ENOMEM, "out of memory"), false))

/* Reads a field up to one of the characters `stops`. Returns the rest, or NULL. */
const char *table_field_take(
    const char *text, const char *stops, struct table_field *field, struct table_fault *fault);
/* Read "a.b"; and "+a-b" or "a,-b". */
bool table_field_read(const char *text, struct table_field *field, struct table_fault *fault);
bool table_fields_read(const char *text, struct table_fields *fields, struct table_fault *fault);
/* The same for an index, in which one field may be written as "tags[]" or "authors[].name". */
bool table_index_fields_read(
    const char *text, struct table_fields *fields, struct table_fault *fault);
/* Refuses a user's fields with a blank between them, which would become part of a name. */
bool table_blanks_check(const char *text, struct table_fault *fault);
/* Appends "+a-b". */
void table_fields_put(struct table_buffer *buffer, const struct table_fields *fields);

/* Writes "a.b" for a message. Returns `text`. */
#define TABLE_FIELD_TEXT_BYTES (2 * TORC_TABLE_FIELD_BYTES_MAX + 1)
const char *table_field_shown(const struct table_field *field, char text[TABLE_FIELD_TEXT_BYTES]);

static inline bool table_field_is_nested(const struct table_field *field)
{
    return strlen(field->path) + 1 < field->bytes;
}

/* Returns the field with `has_items`, or NULL. */
static inline const struct table_field *table_items_field(const struct table_fields *fields)
{
    for (uint32_t i = 0; i < fields->count; i++)
        if (fields->field[i].has_items)
            return &fields->field[i];
    return NULL;
}

/* Only the path counts. */
bool table_field_is(const struct table_field *one, const struct table_field *other);
bool table_fields_equal(const struct table_fields *one, const struct table_fields *other);

/* The value for sorts and plain indexes. NULL: there is none, or an array is on the way. */
const json_t *table_field_get(const struct table_field *field, const json_t *document);
/* Appends the document's values of these fields. */
void table_values_put(
    struct table_buffer *buffer, const struct table_fields *fields, const json_t *document);

#endif
