/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/item_table.h"

#include <stdlib.h>
#include <string.h>

#include "engine/ring/ring.h"

#define SLOTS_FIRST 64u

uint64_t item_hash(struct item_name name)
{
    return ring_hash_in(name.bucket, name.key.data, name.key.bytes);
}

/* Returns the link to the item, or the last link of its slot. The table must have slots. */
static struct table_item **link_of(const struct item_table *table, struct item_name name)
{
    struct table_item **link = &table->slot[item_hash(name) % table->slots];
    for (const struct table_item *item; (item = *link) != NULL; link = &(*link)->next)
        if (item->bucket == name.bucket && item->is_page == name.is_page &&
            item->key_bytes == name.key.bytes &&
            memcmp(item->bytes, name.key.data, name.key.bytes) == 0)
            break;
    return link;
}

struct table_item *item_table_find(const struct item_table *table, struct item_name name)
{
    return table->slots != 0 ? *link_of(table, name) : NULL;
}

void item_table_remove(struct item_table *table, struct item_name name)
{
    struct table_item **link = table->slots != 0 ? link_of(table, name) : NULL;
    struct table_item *item = link != NULL ? *link : NULL;
    if (item == NULL)
        return;
    *link = item->next;
    table->items--;
    free(item);
}

static void insert(struct item_table *table, struct table_item *item)
{
    struct table_item **first = &table->slot[item->hash % table->slots];
    item->next = *first;
    *first = item;
    table->items++;
}

static bool grow(struct item_table *table)
{
    struct item_table larger = {.slots = table->slots != 0 ? 2 * table->slots : SLOTS_FIRST};
    larger.slot = calloc(larger.slots, sizeof(struct table_item *));
    if (larger.slot == NULL)
        return false;
    for (size_t i = 0; i < table->slots; i++) {
        for (struct table_item *item = table->slot[i], *next; item != NULL; item = next) {
            next = item->next;
            insert(&larger, item);
        }
    }
    free(table->slot);
    *table = larger;
    return true;
}

struct table_item *item_table_add(
    struct item_table *table, struct item_name name, uint32_t value_bytes)
{
    item_table_remove(table, name);
    if (table->items == table->slots && !grow(table))
        return NULL;
    struct table_item *item = malloc(sizeof *item + name.key.bytes + value_bytes);
    if (item == NULL)
        return NULL;
    *item = (struct table_item){.hash = item_hash(name),
        .value_bytes = value_bytes,
        .key_bytes = (uint16_t)name.key.bytes,
        .bucket = name.bucket,
        .is_page = name.is_page};
    memcpy(item->bytes, name.key.data, name.key.bytes);
    insert(table, item);
    return item;
}

const struct table_item *item_table_next(
    const struct item_table *table, const struct table_item *item)
{
    if (item != NULL && item->next != NULL)
        return item->next;
    for (size_t i = item != NULL ? item->hash % table->slots + 1 : 0; i < table->slots; i++)
        if (table->slot[i] != NULL)
            return table->slot[i];
    return NULL;
}

void item_table_clear(struct item_table *table)
{
    for (size_t i = 0; i < table->slots; i++) {
        for (struct table_item *item = table->slot[i], *next; item != NULL; item = next) {
            next = item->next;
            free(item);
        }
    }
    free(table->slot);
    *table = (struct item_table){0};
}

/* ---- pages ---- */

static struct item_name name_of(struct table_pages *of, uint64_t number)
{
    const bool is_page = number != KV_ROOT;
    memcpy(of->key + of->key_bytes, &number, sizeof number);
    return (struct item_name){
        {of->key, of->key_bytes + (is_page ? sizeof number : 0)}, of->bucket, is_page};
}

static uint32_t page_read(struct kv_pages *pages, uint64_t number, uint8_t *out, uint32_t capacity)
{
    struct table_pages *of = (struct table_pages *)pages;
    const struct table_item *item = item_table_find(of->table, name_of(of, number));
    if (item == NULL)
        return KV_NO_PAGE;
    memcpy(out, table_item_value(item).data,
        item->value_bytes < capacity ? item->value_bytes : capacity);
    return item->value_bytes;
}

static uint64_t page_fresh(struct kv_pages *pages)
{
    return ++((struct table_pages *)pages)->numbers;
}

static bool page_write(struct kv_pages *pages, uint64_t number, const uint8_t *data, uint32_t bytes)
{
    struct table_pages *of = (struct table_pages *)pages;
    struct table_item *item = item_table_add(of->table, name_of(of, number), bytes);
    if (item != NULL)
        memcpy(item->bytes + item->key_bytes, data, bytes);
    return item != NULL;
}

static bool page_drop(struct kv_pages *pages, uint64_t number)
{
    struct table_pages *of = (struct table_pages *)pages;
    item_table_remove(of->table, name_of(of, number));
    return true;
}

void table_pages_open(
    struct table_pages *pages, struct item_table *table, uint16_t bucket, struct torc_bytes key)
{
    pages->pages = (struct kv_pages){.read = page_read,
        .fresh = page_fresh,
        .write = page_write,
        .write_long = page_write,
        .drop = page_drop};
    pages->table = table;
    pages->numbers = 0;
    pages->bucket = bucket;
    pages->key_bytes = (uint16_t)key.bytes;
    memcpy(pages->key, key.data, key.bytes);
}
