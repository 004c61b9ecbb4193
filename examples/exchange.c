/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An order book as a service with memory of its own. Each partition has one book, so give the
 * cluster `service: exchange` and `partitions: 1`.
 *
 *   torc call 32 book "7 10 99"        account 7 buys 10 at up to 99; prints how many it got
 *   torc call 33 book "8 4 98"         account 8 sells 4 at 98 or more
 *   torc call 129 book --argument 7    prints the position of account 7
 */
#define REGION_BYTES (3u << 19)
#include "region.h"

#define BOOK_WRITE(book, field)                                                                    \
    ((__typeof__(&(book)->field))region_touch(book, &(book)->field, sizeof((book)->field)))
#include "order_book.h"

_Static_assert(sizeof(struct book) <= REGION_BYTES, "the region holds the book");

enum { BUY = 32, SELL = 33, POSITION = 129 };

static uint16_t accepts(uint16_t operation, uint64_t argument)
{
    (void)argument;
    return operation == BUY || operation == SELL ? TORC_STATUS_OK : TORC_STATUS_NO_SERVICE;
}

/* Reads "ACCOUNT QUANTITY PRICE". */
static bool parse(const struct torc_command *command, struct book_order *order)
{
    uint32_t number[3] = {0}, field = 0, digits = 0;
    for (uint32_t i = 0; i < command->value_bytes; i++) {
        const uint32_t digit = (uint32_t)command->value[i] - '0';
        if (digit <= 9 && ++digits <= 9)
            number[field] = 10 * number[field] + digit;
        else if (command->value[i] == ' ' && digits != 0 && ++field < 3)
            digits = 0;
        else
            return false;
    }
    *order =
        (struct book_order){(uint32_t)command->operation - BUY, number[0], number[1], number[2]};
    return field == 2 && digits != 0 && book_is_valid(order);
}

static void apply(struct torc_service *service, uint32_t vnode, const struct torc_command *command,
    struct torc_answer *answer)
{
    struct book_order order;
    *answer = (struct torc_answer){.status = TORC_STATUS_INVALID};
    if (parse(command, &order))
        *answer = (struct torc_answer){.version = command->sequence,
            .bytes = sizeof answer->result,
            .result = book_apply(region_begin(service, vnode, command), &order)};
}

static void read_position(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, uint8_t *out, uint32_t room, struct torc_answer *answer)
{
    const struct book *book = region_of(service, vnode);
    const uint64_t account = command->argument >> 32;
    uint8_t digits[20];
    struct torc_record text = {.value = digits};
    if (command->operation != POSITION) {
        *answer = (struct torc_answer){.status = TORC_STATUS_NO_SERVICE};
    } else if (account >= BOOK_ACCOUNTS || (uint32_t)command->argument != 0) {
        *answer = (struct torc_answer){.status = TORC_STATUS_INVALID};
    } else {
        torc_record_set_number(&text, book->position[account]);
        *answer = (struct torc_answer){
            .total = text.bytes, .bytes = text.bytes < room ? text.bytes : room};
        memcpy(out, digits, answer->bytes);
    }
}

static const struct torc_service_ops ops = {
    .name = "exchange", .accepts = accepts, .apply = apply, .read = read_position, REGION_OPS};
TORC_SERVICE(.name = "exchange", .ops = &ops, .bytes = region_bytes, .create = region_create);
