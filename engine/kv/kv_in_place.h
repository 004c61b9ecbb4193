/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Puts that need nothing but a value written, as most do: the rule for them, and what they do. One
 * at a time they come to kv.c, many to kv_burst.c.
 */
#ifndef KV_KV_IN_PLACE_H
#define KV_KV_IN_PLACE_H

#include "engine/kv/kv_store.h"
#include "engine/wire/wire.h"

static inline void kv_answer(struct torc_answer *answer, uint16_t status, uint64_t version)
{
    answer->status = status;
    answer->version = version;
    answer->total = 0;
    answer->bytes = 0; /* there is no result: what that says does not count */
}

static inline bool kv_words_same(const uint8_t *one, const uint8_t *other)
{
    uint64_t left, right;
    memcpy(&left, one, sizeof left);
    memcpy(&right, other, sizeof right);
    return left == right;
}

static inline bool kv_halves_same(const uint8_t *one, const uint8_t *other)
{
    uint32_t left, right;
    memcpy(&left, one, sizeof left);
    memcpy(&right, other, sizeof right);
    return left == right;
}

/*
 * Are two keys alike that are both so long, and not empty? Without a call or a loop over bytes, for
 * the sake of kv_is_in_place: what is compared last may overlap what was compared before.
 */
static inline bool kv_key_same(const uint8_t *one, const uint8_t *other, uint32_t bytes)
{
    if (TORC_LIKELY(bytes >= 8)) {
        const uint32_t last = bytes - 8;
        for (uint32_t i = 0; i < last; i += 8)
            if (!kv_words_same(one + i, other + i))
                return false;
        return kv_words_same(one + last, other + last);
    }
    if (bytes >= 4)
        return kv_halves_same(one, other) && kv_halves_same(one + bytes - 4, other + bytes - 4);
    return one[0] == other[0] && one[bytes / 2] == other[bytes / 2] &&
           one[bytes - 1] == other[bytes - 1];
}

/*
 * Is this such a put? Its key has that item, which takes one block before and after. `item` is the
 * first with the key's tag, or NULL; no snapshot looks at its vnode. False: it may be otherwise, as
 * always for an empty key, which no item has.
 */
static inline bool kv_is_in_place(const struct kv_item *item, const struct torc_command *command)
{
    return command->operation == KV_PUT && command->flags == 0 && item != NULL && item->next == 0 &&
           command->key_bytes + command->value_bytes <= KV_ITEM_PAYLOAD &&
           item->key_bytes == command->key_bytes && item->bucket == command->bucket &&
           kv_key_same(item->bytes, command->key, command->key_bytes) && !MUTANT(kv_keeps_tail);
}

static inline void kv_put_in_place(
    struct kv_item *item, const struct torc_command *command, struct torc_answer *answer)
{
    item->version = command->sequence;
    item->value_bytes = command->value_bytes;
    kv_answer(answer, TORC_STATUS_OK, command->sequence);
    wire_copy_any(item->bytes + command->key_bytes, command->value, command->value_bytes);
}

#endif
