/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Copies of items in memory, found by bucket and key. A page and a key may have the same bytes, and
 * are two items.
 */
#ifndef BACKUP_ITEM_TABLE_H
#define BACKUP_ITEM_TABLE_H

#include "engine/store/kv/tree/kv_elements.h"

struct item_name {
    struct torc_bytes key; /* of a page: with its number */
    uint16_t bucket;
    bool is_page;
};

struct table_item {
    struct table_item *next;
    uint64_t hash, version, expiry_ms;
    uint32_t value_bytes;
    uint16_t key_bytes, bucket;
    bool is_page;
    uint8_t bytes[]; /* the key, then the value */
};

/* Begin with all bytes 0. */
struct item_table {
    struct table_item **slot;
    size_t slots, items;
};

/* Returns the hash that the store uses for the item. */
uint64_t item_hash(struct item_name name);

struct table_item *item_table_find(const struct item_table *table, struct item_name name);
/* Adds an item in place of one with that name. The caller fills in its value. NULL: no memory. */
struct table_item *item_table_add(
    struct item_table *table, struct item_name name, uint32_t value_bytes);
void item_table_remove(struct item_table *table, struct item_name name);
/* Returns the item behind that one, in no particular order; the first one for NULL. */
const struct table_item *item_table_next(
    const struct item_table *table, const struct table_item *item);
void item_table_clear(struct item_table *table);

static inline struct torc_bytes table_item_value(const struct table_item *item)
{
    return (struct torc_bytes){item->bytes + item->key_bytes, item->value_bytes};
}

/* One collection in a table. Use `pages` with kv_elements.h. */
struct table_pages {
    struct kv_pages pages;
    struct item_table *table;
    uint64_t numbers; /* that were given to new pages */
    uint16_t bucket, key_bytes;
    uint8_t key[TORC_KEY_BYTES_MAX + sizeof(uint64_t)];
};
void table_pages_open(
    struct table_pages *pages, struct item_table *table, uint16_t bucket, struct torc_bytes key);

#endif
