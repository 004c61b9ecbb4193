/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The memory of a transaction, and its limits.
 */
#include <string.h>
#include <torc/error.h>

#include "engine/base/assert.h"
#include "engine/client/tx/txn_state.h"

#define FIRST_KEYS 8u /* a power of 2 */

static_assert(TXN_KEY_BYTES_MAX / (WIRE_PIECE_BYTES_MAX - TORC_LIST_KEY_BYTES_MAX - 4) <
                  WIRE_RECORD_PIECES_MAX,
    "all keys fit a commit record");

/* ---- limits ---- */

int txn_exceed(const struct torc_transaction *tx, enum torc_tx_limit limit)
{
    tx->acts->exceeded = (uint8_t)limit;
    return -TORC_ETOOBIG;
}

int txn_check_count(const struct torc_transaction *tx, size_t count)
{
    if (tx->attempts == NULL)
        return count <= TORC_LIST_ACTIONS_MAX ? 0 : txn_exceed(tx, TORC_TX_LIMIT_LIST);
    return count <= TORC_TX_ACTIONS_MAX ? 0 : txn_exceed(tx, TORC_TX_LIMIT_ACTIONS);
}

static int check_action(const struct torc_transaction *tx, const struct torc_action *action)
{
    const enum torc_status fault = wire_action_fault(action);
    if (fault == TORC_STATUS_INVALID)
        return -TORC_EINVAL;
    if (action->key.bytes > TORC_LIST_KEY_BYTES_MAX)
        return txn_exceed(tx, TORC_TX_LIMIT_KEY_BYTES);
    if (fault == TORC_STATUS_OK)
        return 0;
    return txn_exceed(
        tx, action->name.bytes > TORC_NAME_BYTES_MAX || action->last.bytes > TORC_NAME_BYTES_MAX
                ? TORC_TX_LIMIT_NAME_BYTES
                : TORC_TX_LIMIT_VALUE_BYTES);
}

/* ---- keys ---- */

/* Returns the slot that has the key, or the free one that would. */
static uint32_t *slot_of(const struct torc_transaction *tx, struct wire_key key, uint64_t hash)
{
    for (uint64_t at = hash;; at++) {
        uint32_t *slot = &tx->slot[at & (2 * tx->keys_max - 1)];
        if (*slot == 0 ||
            (tx->key[*slot - 1].hash == hash && wire_key_equals(tx->key[*slot - 1].key, key)))
            return slot;
    }
}

static bool grow_keys(struct torc_transaction *tx)
{
    const size_t most = tx->keys_max != 0 ? 2 * tx->keys_max : FIRST_KEYS;
    struct txn_key *old = tx->key,
                   *key = tx->memory.take(most * (sizeof *key + 2 * sizeof *tx->slot));
    if (key == NULL)
        return false;
    tx->key = key;
    tx->keys_max = most;
    tx->slot = memset(key + most, 0, 2 * most * sizeof *tx->slot);
    for (uint32_t i = 0; i < tx->keys; i++) {
        key[i] = old[i];
        *slot_of(tx, key[i].key, key[i].hash) = i + 1;
    }
    if (old != NULL)
        tx->memory.give(old);
    return true;
}

/* Returns the index of a key, which it adds if it is new; or an error. */
static int key_index(struct torc_transaction *tx, struct wire_key key)
{
    const uint64_t hash = ring_hash_in(key.bucket, key.key.data, key.key.bytes);
    if (tx->keys == tx->keys_max && tx->keys < TORC_TX_KEYS_MAX && !grow_keys(tx))
        return -TORC_ENOMEM;
    uint32_t *slot = slot_of(tx, key, hash);
    if (*slot != 0)
        return (int)*slot - 1;
    if (tx->keys == TORC_LIST_KEYS_MAX && tx->attempts == NULL)
        return txn_exceed(tx, TORC_TX_LIMIT_LIST);
    if (tx->keys == TORC_TX_KEYS_MAX)
        return txn_exceed(tx, TORC_TX_LIMIT_KEYS);
    if (tx->key_bytes + key.key.bytes + 4 * (tx->keys + 1) > TXN_KEY_BYTES_MAX)
        return txn_exceed(tx, TORC_TX_LIMIT_ALL_KEY_BYTES);
    void *copy = tx->memory.take(key.key.bytes);
    if (copy == NULL)
        return -TORC_ENOMEM;
    key.key.data = memcpy(copy, key.key.data, key.key.bytes);
    tx->key[tx->keys] = (struct txn_key){.key = key, .hash = hash};
    tx->key_bytes += key.key.bytes;
    *slot = (uint32_t)++tx->keys;
    return (int)*slot - 1;
}

/* The newest key goes first, so no other one has probed past its slot. */
void txn_drop_keys(struct torc_transaction *tx, size_t from)
{
    while (tx->keys > from) {
        const struct txn_key *key = &tx->key[--tx->keys];
        *slot_of(tx, key->key, key->hash) = 0;
        tx->key_bytes -= key->key.key.bytes;
        tx->memory.give((void *)key->key.key.data);
    }
}

/* ---- results ---- */

void txn_drop_result(struct torc_transaction *tx, struct txn_action *action)
{
    if (action->answer != NULL && --action->answer->users == 0) {
        tx->result_bytes -= action->answer->bytes;
        tx->memory.give(action->answer);
    }
    action->answer = NULL;
}

struct torc_done *txn_gather(
    const struct torc_transaction *tx, struct txn_action *const *action, size_t count)
{
    struct wire_writer bytes = {0};
    for (size_t i = 0; i < count; i++)
        bytes.capacity += action[i]->result_bytes;
    struct torc_done *done = tx->memory.take(count * sizeof *done + bytes.capacity + 1);
    if (done == NULL)
        return NULL;
    bytes.out = (uint8_t *)(done + count);
    for (size_t i = 0; i < count; i++) {
        const struct txn_action *one = action[i];
        struct torc_bytes result = {
            wire_bytes_put(&bytes, one->answer->data + one->offset, one->result_bytes),
            one->result_bytes};
        const bool is_sound = wire_done_next(&result, &done[i]);
        TORC_ASSERT(is_sound);
    }
    return done;
}

/* ---- actions ---- */

void txn_free_actions(struct torc_transaction *tx, struct txn_action **action, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (action[i] == NULL)
            continue;
        txn_drop_result(tx, action[i]);
        tx->bytes -= action[i]->bytes;
        tx->memory.give(action[i]);
    }
}

static int copy_action(
    struct torc_transaction *tx, const struct torc_action *action, struct txn_action **made)
{
    const int status = check_action(tx, action);
    const int key = status != 0 ? status : key_index(tx, wire_key_of(action));
    if (key < 0 || tx->key[key].is_written)
        return key < 0 ? key : -TORC_EINUSE;
    /* T34 repeats a read behind the whole queue, where it would see this later write. */
    if (tx->key[key].readers != 0 && tx->attempts != NULL && wire_action_writes(action))
        return -TORC_EINUSE;
    const size_t bytes = action->name.bytes + action->last.bytes + action->value.bytes;
    if (tx->attempts != NULL && tx->bytes + bytes > TORC_TX_BYTES_MAX)
        return txn_exceed(tx, TORC_TX_LIMIT_BYTES);
    /* The bytes of an APPEND begin with room for the id that it gets. */
    const size_t room = action->verb == TORC_DO_APPEND ? TORC_ID_BYTES : 0;
    struct txn_action *copy = *made = tx->memory.take(sizeof *copy + room + bytes);
    if (copy == NULL)
        return -TORC_ENOMEM;
    struct wire_writer writer = {.out = (uint8_t *)(copy + 1) + room, .capacity = bytes};
    *copy = (struct txn_action){.action = *action, .key = (uint32_t)key, .bytes = (uint32_t)bytes};
    copy->action.key = tx->key[key].key.key;
    copy->action.name.data = wire_bytes_put(&writer, action->name.data, action->name.bytes);
    copy->action.last.data = wire_bytes_put(&writer, action->last.data, action->last.bytes);
    copy->action.value.data = wire_bytes_put(&writer, action->value.data, action->value.bytes);
    tx->bytes += bytes;
    tx->has_writes = tx->has_writes || wire_action_writes(action);
    return 0;
}

int txn_copy_actions(struct torc_transaction *tx, const struct torc_action *action, size_t count,
    struct txn_action **copy)
{
    const size_t keys = tx->keys;
    if ((action->flags & TORC_THEN) != 0) /* it would depend on another call's action */
        return -TORC_EINVAL;
    for (size_t i = 0; i < count; i++) {
        const int status = copy_action(tx, &action[i], &copy[i]);
        if (status != 0) {
            txn_free_actions(tx, copy, i);
            txn_drop_keys(tx, keys);
            return status;
        }
    }
    return 0;
}

/* ---- the queue ---- */

int txn_reserve(struct torc_transaction *tx, size_t count)
{
    const size_t wanted = count <= TORC_TX_ACTIONS_MAX ? tx->planned + count : count;
    const int status = txn_check_count(tx, wanted);
    if (status != 0 || wanted <= tx->queued_max)
        return status;
    const size_t most = 2 * wanted + FIRST_KEYS;
    struct txn_action **queue = tx->memory.take(most * sizeof(struct txn_action *));
    if (queue == NULL)
        return -TORC_ENOMEM;
    if (tx->queue != NULL) {
        memcpy(queue, tx->queue, tx->queued * sizeof(struct txn_action *));
        tx->memory.give(tx->queue);
    }
    tx->queue = queue;
    tx->queued_max = most;
    return 0;
}

int txn_queue(struct torc_transaction *tx, const struct torc_action *action, size_t count)
{
    int status = action == NULL || count == 0 ? -TORC_EINVAL : txn_reserve(tx, count);
    if (status != 0 || (status = txn_copy_actions(tx, action, count, tx->queue + tx->queued)) != 0)
        return status;
    tx->queued += count;
    tx->planned += count;
    return 0;
}

bool txn_is_empty(const struct torc_transaction *tx)
{
    for (size_t i = 0; i < tx->keys; i++)
        if (tx->key[i].is_read)
            return false;
    return tx->queued == 0 && tx->failure == TORC_STATUS_OK;
}

bool txn_writes(const struct torc_transaction *tx)
{
    for (size_t i = 0; i < tx->queued; i++)
        if (wire_action_writes(&tx->queue[i]->action))
            return true;
    return false;
}

struct torc_transaction *txn_begin(struct client_acts *acts, struct client_memory memory)
{
    struct torc_transaction *tx = memory.take(sizeof *tx);
    if (tx != NULL)
        *tx = (struct torc_transaction){.acts = acts,
            .memory = memory,
            .calls_end = &tx->calls,
            .usual_attempts = &tx->first_attempt};
    return tx;
}

void txn_free(struct torc_transaction *tx)
{
    TORC_ASSERT(tx->open == NULL && tx->calls == NULL);
    txn_free_actions(tx, tx->queue, tx->queued);
    for (size_t i = 0; i < tx->keys; i++)
        tx->memory.give((void *)tx->key[i].key.key.data);
    if (tx->queue != NULL)
        tx->memory.give(tx->queue);
    if (tx->key != NULL)
        tx->memory.give(tx->key);
    tx->memory.give(tx);
}
