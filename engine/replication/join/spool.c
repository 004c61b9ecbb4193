/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/join/spool.h"

#include <string.h>

#include "engine/base/assert.h"
#include "engine/replication/machine.h"

#define OWN_PAGE_BYTES 4096u
#define OWN_PAGES_MIN  16u
#define TIDY_PAGES     64u

struct spool_page {
    struct spool_page *next;
    uint32_t capacity; /* of `bytes` */
    uint32_t is_borrowed;
    uint8_t bytes[];
};

/* ---- the pool ---- */

void spool_pool_create(
    struct spool_pool *pool, struct arena *arena, uint64_t bytes, struct vnode_set *lender)
{
    uint32_t pages = (uint32_t)(bytes / OWN_PAGE_BYTES);
    pages = pages > OWN_PAGES_MIN ? pages : OWN_PAGES_MIN;
    *pool = (struct spool_pool){.lender = lender,
        .fresh = arena_take_for(arena, (size_t)pages * OWN_PAGE_BYTES, ARENA_FOR_OCCASIONS),
        .pages = pages,
        .pages_free = pages};
}

static void page_give(struct spool_pool *pool, struct spool_page *page)
{
    if (page->is_borrowed) {
        machine_page_return(pool->lender, page);
        return;
    }
    TORC_ASSERT(pool->pages_free < pool->pages);
    page->next = pool->unused;
    pool->unused = page;
    pool->pages_free++;
}

bool spool_pool_tidy(struct spool_pool *pool)
{
    uint32_t count = 0;
    for (; count < TIDY_PAGES && pool->released != NULL; count++) {
        struct spool_page *page = pool->released;
        pool->released = page->next;
        page_give(pool, page);
    }
    return count != 0;
}

static struct spool_page *page_take(struct spool_pool *pool, enum spool_memory memory)
{
    struct spool_page *page = NULL;
    uint32_t bytes = 0;
    (void)spool_pool_tidy(pool);
    if (memory == SPOOL_ANY && pool->lender != NULL)
        page = machine_page_borrow(pool->lender, &bytes);
    if (page != NULL) {
        *page = (struct spool_page){.capacity = bytes - (uint32_t)sizeof *page, .is_borrowed = 1};
        return page;
    }
    if (pool->pages_free <= (memory == SPOOL_ANY ? pool->pages / 4 : 0))
        return NULL;
    pool->pages_free--;
    if (pool->unused != NULL) {
        page = pool->unused;
        pool->unused = page->next;
    } else {
        page = (struct spool_page *)(void *)pool->fresh;
        pool->fresh += OWN_PAGE_BYTES;
    }
    *page = (struct spool_page){.capacity = OWN_PAGE_BYTES - (uint32_t)sizeof *page};
    return page;
}

/* ---- a spool ---- */

bool spool_reserve(
    struct spool_pool *pool, struct spool *spool, uint32_t bytes, enum spool_memory memory)
{
    while (spool->free_bytes < bytes) {
        struct spool_page *page = page_take(pool, memory);
        if (page == NULL)
            return false;
        if (spool->last != NULL)
            spool->last->next = page;
        else
            spool->front = spool->back = (struct spool_cursor){.page = page};
        spool->last = page;
        spool->free_bytes += page->capacity;
        spool->borrowed += page->is_borrowed;
    }
    return true;
}

/* Moves the cursor over up to *bytes within one page. Returns them, and sets *bytes to how many. */
static uint8_t *cursor_pass(struct spool_cursor *cursor, uint32_t *bytes)
{
    TORC_ASSERT(cursor->page != NULL);
    if (cursor->offset == cursor->page->capacity)
        *cursor = (struct spool_cursor){.page = cursor->page->next};
    TORC_ASSERT(cursor->page != NULL);
    const uint32_t left = cursor->page->capacity - cursor->offset;
    *bytes = *bytes < left ? *bytes : left;
    cursor->offset += *bytes;
    return cursor->page->bytes + cursor->offset - *bytes;
}

void spool_write(struct spool *spool, const void *from, uint32_t bytes)
{
    TORC_ASSERT(bytes <= spool->free_bytes);
    spool->free_bytes -= bytes;
    spool->bytes += bytes;
    for (uint32_t done = 0, part; done < bytes; done += part) {
        part = bytes - done;
        uint8_t *to = cursor_pass(&spool->back, &part);
        memcpy(to, (const uint8_t *)from + done, part);
    }
}

void spool_read(struct spool_cursor *cursor, void *out, uint32_t bytes)
{
    for (uint32_t done = 0, part; done < bytes; done += part) {
        part = bytes - done;
        const uint8_t *from = cursor_pass(cursor, &part);
        if (out != NULL)
            memcpy((uint8_t *)out + done, from, part);
    }
}

void spool_drop(struct spool_pool *pool, struct spool *spool, uint32_t bytes)
{
    TORC_ASSERT(bytes <= spool->bytes);
    struct spool_page *page = spool->front.page;
    spool_read(&spool->front, NULL, bytes);
    spool->bytes -= bytes;
    while (page != spool->front.page) {
        TORC_ASSERT(page != NULL);
        struct spool_page *next = page->next;
        spool->borrowed -= page->is_borrowed;
        page_give(pool, page);
        page = next;
    }
    if (spool->bytes == 0)
        spool_clear(pool, spool);
}

void spool_clear(struct spool_pool *pool, struct spool *spool)
{
    if (spool->last != NULL) {
        spool->last->next = pool->released;
        pool->released = spool->front.page;
    }
    *spool = (struct spool){0};
}
