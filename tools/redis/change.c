/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/change.h"

#include <string.h>

uint8_t *change_make_empty(struct change *change, size_t bytes)
{
    static uint8_t nothing[1];
    if (bytes > TORC_VALUE_BYTES_MAX) {
        reply_error(change->reply, "ERR the value would have %zu bytes; torc takes %u", bytes,
            TORC_VALUE_BYTES_MAX);
        return NULL;
    }
    uint8_t *made = bytes == 0 ? nothing : buffer_add(change->made, bytes);
    if (made == NULL) {
        reply_error(change->reply, ERROR_NO_MEMORY);
        return NULL;
    }
    record_write(&change->record, (struct word){made, bytes}, TORC_EXPIRY_KEPT);
    return made;
}

bool change_make(struct change *change, const void *first, size_t first_bytes, const void *last,
    size_t last_bytes)
{
    uint8_t *made = change_make_empty(change, first_bytes + last_bytes);
    if (made == NULL)
        return false;
    if (first_bytes != 0)
        memcpy(made, first, first_bytes);
    if (last_bytes != 0)
        memcpy(made + first_bytes, last, last_bytes);
    return true;
}
