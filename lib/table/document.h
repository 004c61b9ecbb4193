/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Documents: from JSON text, back to it, and merged with an update.
 */
#ifndef TABLE_DOCUMENT_H
#define TABLE_DOCUMENT_H

#include "lib/table/name.h"

#define TABLE_TOKEN_BYTES    8u /* with which the value of a document's element begins */
#define TABLE_JSON_FLAGS     (JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL | JSON_DECODE_ANY)
/* Of the text of a document, with its white space and escapes. */
#define TABLE_TEXT_BYTES_MAX (8 * TORC_TABLE_DOCUMENT_BYTES_MAX)

/* Parses an object. `what` names it in the fault. NULL: see the fault. */
json_t *table_object_read(
    const char *text, size_t bytes_max, const char *what, struct table_fault *fault);

/* The same for a document or an update, whose _id, _unset and depth it checks. */
json_t *table_document_read(const char *text, struct table_fault *fault);

/* True if arrays and objects are nested at most `levels` deep. */
bool table_is_shallow(const json_t *json, unsigned levels);

static inline bool table_is_container(const json_t *json)
{
    return json_is_array(json) || json_is_object(json);
}

/* "": it is no object, or an empty one. */
static inline const char *table_first_key(json_t *json)
{
    void *first = json_is_object(json) ? json_object_iter(json) : NULL;
    return first != NULL ? json_object_iter_key(first) : "";
}

/* True for a name with $, except those that references and JSON Schema use for data. */
bool table_is_operator(const char *name);

/* Parses the value of a document's element. NULL: it is damaged, or memory is short. */
json_t *table_document_load(struct torc_bytes value);

/* Returns the text within the value of a document's element, which must have a token. */
static inline struct torc_bytes table_document_text(struct torc_bytes value)
{
    return (struct torc_bytes){
        (const uint8_t *)value.data + TABLE_TOKEN_BYTES, value.bytes - TABLE_TOKEN_BYTES};
}

/* Appends JSON without white space. Each real gets no more digits than it needs. */
void table_json_put(struct table_buffer *buffer, const json_t *json);
/* The same, with the field _id first. */
void table_document_put(struct table_buffer *buffer, const json_t *document);

/* Writes a value for a message, shortened if it is long. Returns `text`. */
#define TABLE_SHOWN_BYTES 100u
const char *table_json_shown(const json_t *json, char text[TABLE_SHOWN_BYTES]);

/* True for an integer, and for a string that is short enough. */
bool table_id_is_valid(const json_t *id);

/* Returns a new document: `id` first, the fields of `old` (may be NULL), and over them those of
 * `update` without the ones in its "_unset". NULL: no memory. */
json_t *table_document_merge(json_t *id, json_t *old, json_t *update);

#endif
