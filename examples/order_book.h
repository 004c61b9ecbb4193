/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A limit order book with priority by price and time. It has no pointers, and all zeros is the
 * empty book. Each write goes through BOOK_WRITE, which the including file may define.
 */
#ifndef EXAMPLES_ORDER_BOOK_H
#define EXAMPLES_ORDER_BOOK_H

#include <stdbool.h>
#include <stdint.h>

#ifndef BOOK_WRITE
#define BOOK_WRITE(book, field) (&(book)->field)
#endif

enum { BOOK_PRICES = 1024, BOOK_ACCOUNTS = 65536, BOOK_RESTING = 65536 };
enum book_side { BOOK_BUY, BOOK_SELL };

struct book_order {
    uint32_t side, account, quantity, price;
};

struct book {
    struct book_head {
        uint32_t best[2];      /* no order of that side has a higher level */
        uint32_t unused, made; /* of `resting`: a list of free ones; the highest that was used */
    } head;
    /* Higher levels trade first: high bids, and low offers. */
    struct book_level {
        uint32_t first, last;
    } level[2][BOOK_PRICES];
    struct book_resting {
        uint32_t next, account, quantity;
    } resting[BOOK_RESTING];         /* numbered from 1 */
    int64_t position[BOOK_ACCOUNTS]; /* bought, less sold */
};

static inline bool book_is_valid(const struct book_order *order)
{
    return order->side <= BOOK_SELL && order->account < BOOK_ACCOUNTS &&
           order->price < BOOK_PRICES && order->quantity != 0;
}

/* Returns the quantity that a valid order trades at once. The rest waits, unless the book is full.
 */
static inline uint32_t book_apply(struct book *book, const struct book_order *order)
{
    struct book_head *head = BOOK_WRITE(book, head);
    const uint32_t side = order->side, other = 1 - side;
    const uint32_t own = side == BOOK_BUY ? order->price : BOOK_PRICES - 1 - order->price;
    const int64_t sign = side == BOOK_BUY ? 1 : -1;
    uint32_t left = order->quantity;
    while (left > 0 && head->best[other] + own >= BOOK_PRICES - 1) {
        const uint32_t first = book->level[other][head->best[other]].first;
        if (first == 0 && head->best[other] == 0)
            break;
        if (first == 0) {
            head->best[other]--;
            continue;
        }
        struct book_resting *resting = BOOK_WRITE(book, resting[first]);
        const uint32_t traded = left < resting->quantity ? left : resting->quantity;
        left -= traded;
        resting->quantity -= traded;
        *BOOK_WRITE(book, position[resting->account]) -= sign * traded;
        *BOOK_WRITE(book, position[order->account]) += sign * traded;
        if (resting->quantity == 0) {
            BOOK_WRITE(book, level[other][head->best[other]])->first = resting->next;
            resting->next = head->unused;
            head->unused = first;
        }
    }
    if (left > 0 && (head->unused != 0 || head->made + 1 < BOOK_RESTING)) {
        const uint32_t added = head->unused != 0 ? head->unused : ++head->made;
        struct book_level *level = BOOK_WRITE(book, level[side][own]);
        head->unused = book->resting[added].next;
        head->best[side] = own > head->best[side] ? own : head->best[side];
        *BOOK_WRITE(book, resting[added]) = (struct book_resting){0, order->account, left};
        if (level->first == 0)
            level->first = added;
        else
            BOOK_WRITE(book, resting[level->last])->next = added;
        level->last = added;
    }
    return order->quantity - left;
}

#endif
