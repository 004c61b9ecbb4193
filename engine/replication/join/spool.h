/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A spool is a queue of bytes that takes memory only as it grows. A tail keeps in one the entries
 * that its joiner lacks, and a joiner the snapshot that is to replace its copy.
 *
 * All spools of a worker take their pages from one pool. It has a few pages of its own. It also
 * borrows memory that the store does not use, as a page cache does: if the store needs that back,
 * a spool loses its content (vnode_spools_reclaim). So no quota has to make room for a spool.
 *
 * Context: the worker that owns the pool.
 */
#ifndef JOIN_SPOOL_H
#define JOIN_SPOOL_H

#include <stdbool.h>

#include "engine/base/arena.h"

struct spool_page;
struct vnode_set;

struct spool_pool {
    struct vnode_set *lender;    /* whose state machine lends pages; NULL: none does */
    uint8_t *fresh;              /* the first own page that was never taken */
    struct spool_page *unused;   /* own pages that were given back */
    struct spool_page *released; /* pages of cleared spools, which spool_pool_tidy gives back */
    uint32_t pages, pages_free;  /* own ones */
};

struct spool_cursor {
    struct spool_page *page;
    uint32_t offset;
};

/* All zeros is an empty spool. */
struct spool {
    struct spool_cursor front, back; /* at the first byte, and behind the last one */
    struct spool_page *last;
    uint64_t bytes;
    uint32_t free_bytes; /* of its pages, behind `back` */
    uint32_t borrowed;   /* pages */
};

enum spool_memory {
    SPOOL_OWN, /* only the pool's own pages, which are never taken back */
    SPOOL_ANY, /* borrowed pages first. It leaves a quarter of the own ones to SPOOL_OWN */
};

/* `bytes`: of the pool's own pages. */
void spool_pool_create(
    struct spool_pool *pool, struct arena *arena, uint64_t bytes, struct vnode_set *lender);
/* Gives back a bounded number of the pages of cleared spools. False: there were none. */
bool spool_pool_tidy(struct spool_pool *pool);

/* Makes room for so many more bytes. False: the pool lacks the pages. */
bool spool_reserve(
    struct spool_pool *pool, struct spool *spool, uint32_t bytes, enum spool_memory memory);
/* Appends bytes for which there is room. */
void spool_write(struct spool *spool, const void *from, uint32_t bytes);
/* Copies bytes that the spool has, and moves the cursor on. With `out` NULL, it skips them. */
void spool_read(struct spool_cursor *cursor, void *out, uint32_t bytes);
/* Removes the first bytes. Cursors at or behind the new front stay valid, unless none is left. */
void spool_drop(struct spool_pool *pool, struct spool *spool, uint32_t bytes);
/* Empties the spool, in constant time. */
void spool_clear(struct spool_pool *pool, struct spool *spool);

#endif
