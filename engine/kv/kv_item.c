/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Items: chains of blocks. Depth is a block's distance from the end: 1 for the last one, n for the
 * first of n. Where jumps lead is Myers' applicative random-access stack (1983): write the depth as
 * a sum of terms 2^k - 1, the largest that fits first; the jump goes past the smallest term. From
 * the first block any other is then O(log n) jumps and steps away, with one more word a block.
 *
 * The blocks behind an item's first one mostly follow each other in memory, and are prefetched on
 * that guess. The pool hands out a freed chain in its former order, and fresh blocks in ascending
 * order. That fails for items that grow block by block, as pages do. So the pool keeps short runs
 * of neighbours apart, by their length, until it has no other blocks.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/kv/kv_in_place.h"

#define KV_AHEAD_BLOCKS 10u /* of an item that are prefetched at a time */
#define KV_TERMS_MAX    32u /* of a depth */

uint32_t kv_blocks(uint32_t key_bytes, uint32_t value_bytes)
{
    return kv_blocks_of(key_bytes + value_bytes);
}

/* ---- the pool ---- */

/* Returns the first of so many neighbours; 0: there is no such run. */
static uint32_t kv_run_take(struct kv_store *kv, uint32_t blocks)
{
    struct kv_pool *pool = &kv->blocks;
    if (blocks < 2 || blocks > KV_RUN_MAX || MUTANT(blocks_scattered))
        return 0;
    const uint32_t first = kv->runs[blocks];
    if (first != 0) {
        kv->runs[blocks] = kv_block_at(kv, first + blocks - 1)->next;
        return first;
    }
    if (pool->count - pool->fresh < blocks)
        return 0;
    pool->fresh += blocks;
    return pool->fresh - blocks + 1;
}

/* Turns the shortest run into single blocks, and returns one of them. */
static __attribute__((noinline)) uint32_t kv_run_break(struct kv_store *kv)
{
    uint32_t blocks = 2;
    while (blocks < KV_RUN_MAX && kv->runs[blocks] == 0)
        blocks++;
    const uint32_t first = kv->runs[blocks];
    TORC_ASSERT(first != 0); /* the quotas' sum is the pool */
    struct kv_block *last = kv_block_at(kv, first + blocks - 1);
    kv->runs[blocks] = last->next;
    last->next = 0;
    kv->blocks.unused = first + 1;
    return first;
}

static uint32_t kv_block_take(struct kv_store *kv)
{
    struct kv_pool *pool = &kv->blocks;
    uint32_t number = pool->unused;
    if (number == 0)
        return TORC_LIKELY(pool->fresh < pool->count) ? ++pool->fresh : kv_run_break(kv);
    pool->unused = kv_block_at(kv, number)->next;
    __builtin_prefetch(kv_block_at(kv, pool->unused), 1); /* for the next one */
    return number;
}

uint32_t kv_chain_shorten(struct kv_store *kv, uint32_t first)
{
    struct kv_block *block = kv_block_at(kv, first);
    const uint32_t next = block->next;
    block->next = kv->blocks.unused;
    kv->blocks.unused = first;
    return next;
}

/* ---- chains ---- */

/* Depth of the block that a jump from depth `depth`, at least 1, leads to. 0: past the end. */
static uint32_t kv_jump_depth(uint32_t depth)
{
    uint32_t rest = depth;
    uint32_t term;
    do {
        term = (UINT32_C(1) << (31 - __builtin_clz(rest + 1))) - 1;
        rest -= term;
    } while (rest != 0);
    return depth - term;
}

/* Puts depth - 1 new blocks behind the first one of an item. */
static __attribute__((noinline)) void kv_chain_make(
    struct kv_store *kv, struct kv_item *item, uint32_t depth)
{
    uint32_t number = (uint32_t)((struct kv_block *)item - kv->block);
    const uint32_t run = kv_run_take(kv, depth - 1);
    for (uint32_t i = 1; i < depth; i++) { /* for now, `next` leads backwards */
        const uint32_t taken = run != 0 ? run + i - 1 : kv_block_take(kv);
        kv_block_at(kv, taken)->next = number;
        number = taken;
    }
    /* The terms of the depth so far, the smallest last, each with the block behind it. Two equal
     * terms and one more block are the next larger term. */
    struct {
        uint32_t blocks, behind;
    } term[KV_TERMS_MAX];
    uint32_t terms = 0, next = 0;
    for (uint32_t i = 0; i < depth; i++) {
        if (terms >= 2 && term[terms - 1].blocks == term[terms - 2].blocks) {
            terms--;
            term[terms - 1].blocks += term[terms].blocks + 1;
        } else {
            term[terms].blocks = 1;
            term[terms++].behind = next;
        }
        struct kv_block *block = kv_block_at(kv, number);
        const uint32_t before = block->next;
        block->next = next;
        block->jump = term[terms - 1].behind;
        next = number;
        number = before;
    }
}

/* Gives back the blocks behind an item's first one, in O(log n). */
static void kv_chain_free(struct kv_store *kv, const struct kv_item *item)
{
    const uint32_t first = item->next;
    if (first == 0)
        return;
    const uint32_t blocks = kv_item_blocks(item) - 1;
    struct kv_block *last = kv_block_at(kv, first);
    uint32_t run = 1;
    for (; blocks <= KV_RUN_MAX && last->next == first + run; run++)
        last++;
    uint32_t *list = run == blocks && run >= 2 ? &kv->runs[run] : &kv->blocks.unused;
    while (last->next != 0)
        last = kv_block_at(kv, last->jump != 0 ? last->jump : last->next);
    last->next = *list;
    *list = first;
}

/* Starts loading the block that lies so many blocks further on in memory. It need not exist. */
static inline void kv_block_ahead(const struct kv_block *block, size_t blocks)
{
    const uintptr_t at = (uintptr_t)block + blocks * KV_BLOCK_BYTES;
    __builtin_prefetch((const void *)at, 1);
    __builtin_prefetch((const void *)(at + 64), 1);
}

/* Starts loading the first blocks for so many bytes, from block `number` on. */
static inline void kv_chain_ahead(const struct kv_store *kv, uint32_t number, uint32_t bytes)
{
    const struct kv_block *block = kv_block_at(kv, number);
    for (size_t i = 0; i < KV_AHEAD_BLOCKS && i * KV_BLOCK_PAYLOAD < bytes; i++)
        kv_block_ahead(block, i);
}

void kv_item_ahead(const struct kv_store *kv, const struct kv_item *item)
{
    kv_chain_ahead(
        kv, item->next, kv_item_key_bytes(item) + item->value_bytes - kv_item_payload(item));
    __asm__ volatile(""); /* gcc drops the call of a function that only prefetches */
}

/* ---- bytes ---- */

/* A position among the bytes of an item, key and value as one. */
struct kv_cursor {
    uint8_t *at;
    uint32_t left; /* in this block */
    uint32_t next;
};

static struct kv_cursor kv_cursor_first(struct kv_item *item, uint32_t from)
{
    return (struct kv_cursor){
        .at = item->bytes + from, .left = kv_item_payload(item) - from, .next = item->next};
}

/* The cursor of byte `from`, which the item has. */
static inline struct kv_cursor kv_item_seek(
    const struct kv_store *kv, struct kv_item *item, uint32_t from)
{
    const uint32_t first = kv_item_payload(item);
    if (TORC_LIKELY(from < first))
        return kv_cursor_first(item, from);
    uint32_t depth = kv_item_blocks(item);
    uint32_t wanted = depth - 1 - (from - first) / KV_BLOCK_PAYLOAD;
    uint32_t within = (from - first) % KV_BLOCK_PAYLOAD;
    struct kv_block *block = (struct kv_block *)item;
    while (depth != wanted) {
        uint32_t to = kv_jump_depth(depth);
        bool jump = to >= wanted;
        block = kv_block_at(kv, jump ? block->jump : block->next);
        depth = jump ? to : depth - 1;
    }
    return (struct kv_cursor){
        .at = block->bytes + within, .left = KV_BLOCK_PAYLOAD - within, .next = block->next};
}

enum kv_direction { KV_INTO_ITEM, KV_OUT_OF_ITEM };

static inline __attribute__((always_inline)) void kv_move_piece(
    uint8_t *inside, uint8_t *outside, uint32_t bytes, enum kv_direction direction)
{
    if (direction == KV_INTO_ITEM)
        wire_copy_short(inside, outside, bytes);
    else
        wire_copy_short(outside, inside, bytes);
}

/* Copies bytes of key and value as one, from byte `first` on. The item is that long. */
static inline __attribute__((always_inline)) void kv_item_move(const struct kv_store *kv,
    struct kv_item *item, uint32_t first, uint8_t *outside, uint32_t bytes,
    enum kv_direction direction)
{
    if (bytes == 0) /* from behind its end: there is no such block */
        return;
    const struct kv_cursor cursor = kv_item_seek(kv, item, first);
    if (bytes <= cursor.left) {
        kv_move_piece(cursor.at, outside, bytes, direction);
        return;
    }
    bytes -= cursor.left;
    if (direction == KV_OUT_OF_ITEM) /* before a write, kv_blocks_ahead has done so */
        kv_chain_ahead(kv, cursor.next, bytes);
    kv_move_piece(cursor.at, outside, cursor.left, direction);
    outside += cursor.left;
    struct kv_block *const blocks = kv->block;
    struct kv_block *block = &blocks[cursor.next];
    for (; bytes > KV_BLOCK_PAYLOAD; bytes -= KV_BLOCK_PAYLOAD, outside += KV_BLOCK_PAYLOAD) {
        struct kv_block *next = &blocks[block->next];
        if (bytes > KV_AHEAD_BLOCKS * KV_BLOCK_PAYLOAD)
            kv_block_ahead(block, KV_AHEAD_BLOCKS);
        kv_move_piece(block->bytes, outside, KV_BLOCK_PAYLOAD, direction);
        block = next;
    }
    kv_move_piece(block->bytes, outside, bytes, direction);
}

/* ---- items ---- */

__attribute__((noinline)) void kv_item_fill(const struct kv_store *kv, struct kv_item *item,
    uint32_t first, const uint8_t *from, uint32_t bytes)
{
    kv_item_move(kv, item, first, (uint8_t *)(uintptr_t)from, bytes, KV_INTO_ITEM);
}

void kv_item_copy(const struct kv_store *kv, const struct kv_item *item, uint32_t first,
    uint8_t *out, uint32_t bytes)
{
    kv_item_move(kv, (struct kv_item *)item, first, out, bytes, KV_OUT_OF_ITEM);
}

void kv_item_read(const struct kv_store *kv, const struct kv_item *item, uint32_t from,
    uint8_t *out, uint32_t bytes)
{
    kv_item_copy(kv, item, kv_item_key_bytes(item) + from, out, bytes);
}

const uint8_t *kv_item_key(
    const struct kv_store *kv, const struct kv_item *item, uint8_t buffer[TORC_KEY_BYTES_MAX])
{
    if (kv_item_key_bytes(item) <= kv_item_payload(item))
        return item->bytes;
    kv_item_copy(kv, item, 0, buffer, kv_item_key_bytes(item));
    return buffer;
}

__attribute__((noinline)) bool kv_item_is_long(
    const struct kv_store *kv, const struct kv_item *item, const uint8_t *key)
{
    uint8_t own[TORC_KEY_BYTES_MAX];
    kv_item_copy(kv, item, 0, own, kv_item_key_bytes(item));
    return memcmp(own, key, kv_item_key_bytes(item)) == 0;
}

/* Gives a first block the lengths, the expiry, the further blocks and the key of a command. */
static inline void kv_item_shape(
    struct kv_store *kv, struct kv_item *item, const struct torc_command *command)
{
    item->serial = command->sequence;
    item->value_bytes = command->value_bytes;
    item->key_bytes = kv_command_key_bytes(command);
    item->bucket = command->bucket;
    item->next = item->jump = 0;
    if (kv_command_expires(command))
        memcpy(item->bytes + KV_SHORT_KEY, &command->expiry_ms, sizeof command->expiry_ms);
    if (kv_command_bytes(command) > KV_ITEM_PAYLOAD)
        kv_chain_make(kv, item, kv_command_blocks(command));
    if (TORC_LIKELY(command->key_bytes <= KV_SHORT_KEY))
        wire_copy_short(item->bytes, command->key, command->key_bytes);
    else
        kv_item_fill(kv, item, 0, command->key, command->key_bytes);
}

uint32_t kv_item_begin(struct kv_store *kv, const struct torc_command *command)
{
    const uint32_t number = kv_block_take(kv);
    kv_item_shape(kv, kv_item_at(kv, number), command);
    return number;
}

uint32_t kv_item_create(struct kv_store *kv, const struct torc_command *command)
{
    const uint32_t number = kv_item_begin(kv, command);
    kv_item_overwrite(kv, kv_item_at(kv, number), command);
    return number;
}

void kv_item_set(struct kv_store *kv, struct kv_item *item, const struct torc_command *command)
{
    if (!kv_item_fits(item, command)) {
        kv_chain_free(kv, item);
        kv_item_shape(kv, item, command);
    }
    kv_item_overwrite(kv, item, command);
}

void kv_item_destroy(struct kv_store *kv, uint32_t number)
{
    kv_chain_free(kv, kv_item_at(kv, number));
    (void)kv_chain_shorten(kv, number);
}

bool kv_number_of(const struct kv_store *kv, const struct kv_item *item, int64_t *number)
{
    uint8_t text[KV_NUMBER_BYTES];
    if (item->value_bytes == 0 || item->value_bytes > KV_NUMBER_BYTES)
        return false;
    kv_item_read(kv, item, 0, text, item->value_bytes);
    return kv_number_read(text, item->value_bytes, number);
}
