/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The description of a table, and the keys and names that follow from it.
 */
#ifndef TABLE_SCHEMA_H
#define TABLE_SCHEMA_H

#include "lib/table/name.h"

#define TABLE_FORMAT         1u
#define TABLE_FORMAT_ITEMS   2u /* TB17: while the table has an index on items */
#define TABLE_COPIES         8u /* of the description */
#define TABLE_GUARDS         1024u
#define TABLE_REVISION_BYTES 8u
#define TABLE_INDEX_HEAD     3u  /* of an index element's name: 'i' and the index's number */
#define TABLE_VALUES_BYTES   80u /* of the fields' values in that name */
#define TABLE_NUMBER_MAX     65535u

/* Queries use only a ready index. Writes maintain a retiring one as if it were ready. */
enum table_index_state { TABLE_BUILDING, TABLE_READY, TABLE_RETIRING, TABLE_REMOVING };

struct table_index {
    struct table_fields fields;
    uint16_t number; /* 0: the documents themselves, by _id */
    bool unique;
    bool lacks_claims; /* TB11: a value without a claim may be taken */
    enum table_index_state state;
};

/* Never changes while it has more than one user. */
struct table_schema {
    uint32_t users;
    uint64_t version;     /* of the description's key; 0: it is missing */
    uint32_t incarnation; /* random: tells a table from an earlier one of the same name */
    uint64_t revision;
    uint64_t loss_epoch; /* TB11: of the bucket, when all shards last had the revision */
    bool removed;
    uint32_t numbers; /* of indexes, that were used */
    uint32_t indexes, shards;
    struct table_index index[TORC_TABLE_INDEXES_MAX];
    char name[TORC_TABLE_NAME_BYTES_MAX + 1];
    uint32_t suffix[]; /* of each shard's key */
};

extern const struct table_index table_primary;

bool table_name_is_valid(const char *name);
#define TABLE_NAME_RULE                                                                            \
    "a table's name has 1 to 64 bytes of UTF-8 without control characters. Slashes may divide it " \
    "into parts, of which only the first can be c, g, s or u"

/* Each returns a schema with one user, or NULL. */
struct table_schema *table_schema_new(
    const char *name, uint32_t shards, uint32_t incarnation, const struct torc_bucket_info *bucket);
struct table_schema *table_schema_read(
    const char *name, struct torc_bytes text, struct table_fault *fault);
/* The copy has the next revision. */
struct table_schema *table_schema_next(const struct table_schema *schema);
/* NULL is allowed. */
void table_schema_release(struct table_schema *schema);
/* Makes *slot a user of `schema`, and releases the former one. Both may be NULL. */
void table_schema_set(struct table_schema **slot, struct table_schema *schema);

/* Appends the description as it is stored. */
void table_schema_put(struct table_buffer *buffer, const struct table_schema *schema);
/* Returns the description as users see it. NULL: no memory. */
json_t *table_schema_describe(const struct table_schema *schema);

/* Returns the number of indexes on items. */
uint32_t table_schema_item_indexes(const struct table_schema *schema);
/* NULL: there is none. */
const struct table_index *table_schema_index(const struct table_schema *schema, uint16_t number);
/* Writes the value of a shard's element "r". */
void table_schema_revision(const struct table_schema *schema, uint8_t out[TABLE_REVISION_BYTES]);
/* Reads that value. 0: it is missing or malformed. */
uint64_t table_revision_read(struct torc_bytes value);

/* ---- keys ---- */

struct table_key {
    uint8_t bytes;
    char data[TORC_TABLE_NAME_BYTES_MAX + 96]; /* with a final 0 */
};

static inline struct torc_bytes table_key_bytes(const struct table_key *key)
{
    return (struct torc_bytes){key->data, key->bytes};
}

static inline bool table_keys_equal(const struct table_key *one, const struct table_key *other)
{
    return table_compare(table_key_bytes(one), table_key_bytes(other)) == 0;
}

/* Returns "NAME/" and `rest`; with a number after it. */
struct table_key table_key(const char *name, const char *rest);
struct table_key table_key_numbered(const char *name, const char *rest, uint32_t number);
struct table_key table_copy_key(const char *name, uint32_t copy);
/* Returns the length of the table's name if the key may be a description or a copy; else 0. */
size_t table_key_describes(struct torc_bytes key);
struct table_key table_shard_key(const struct table_schema *schema, uint32_t shard);
/* Returns the key that claims these encoded values in a unique index. */
struct table_key table_claim_key(
    const struct table_schema *schema, const struct table_index *index, struct torc_bytes values);

/* ---- names ---- */

/* Returns what the names of an index's elements begin with. */
struct table_name table_index_prefix(const struct table_index *index);
/* Returns the name of a document's element; `id` is encoded, and may be any value. */
struct table_name table_document_name(struct torc_bytes id);
uint32_t table_shard_of(const struct table_schema *schema, const struct table_name *document);

/* What a document has in one index. */
struct table_entry {
    struct table_name name;
    struct table_key claim; /* empty unless the index is unique, and the document is not exempt */
};

/* Not for an index on items. If memory is short, `scratch` has failed. */
struct table_entry table_entry_of(const struct table_schema *schema,
    const struct table_index *index, const json_t *document, struct table_buffer *scratch);
/* TB16: writes the rising names of a document's elements in any index, and returns their number. */
uint32_t table_names_of(const struct table_index *index, const json_t *document,
    struct table_buffer *scratch, struct table_name name[TORC_TABLE_ITEMS_MAX]);

#endif
