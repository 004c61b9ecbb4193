/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transactions: torc/tx.h. A transaction has the version of each key that it has read, and a queue
 * of actions. Each of its requests is one list:
 *
 *   a read       EXPECT for its known keys | queued actions on its keys | its own actions, tried
 *   the commit   EXPECT for all known keys | all queued actions
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "lib/client/client_act.h"
#include "lib/client/client_host.h"

struct tx_key {
    struct wire_key key; /* allocated */
    uint64_t hash;
    uint64_t version;
    bool is_read;    /* `version` is known */
    bool is_written; /* by a list in flight */
    bool is_chosen;  /* while a list is being made */
};

struct tx_action {
    struct torc_action action; /* its key is that of `key`; its other bytes are in `bytes` */
    uint8_t *bytes;
    uint32_t key;
};

struct torc_transaction {
    struct torc_client *client;
    struct tx_key *key;
    struct tx_action *queue;
    size_t keys, keys_max, queued, queued_max;
    size_t planned; /* actions that the commit may have, with those of reads in flight */
    uint32_t reads; /* in flight */
    uint16_t bucket;
    bool has_conflict;
    bool is_over; /* rolled back while reads are in flight */
    /* The commit. */
    size_t expects;
    torc_acted_callback callback;
    void *context;
};

/* A list that is read within a transaction. */
struct tx_read {
    struct torc_transaction *tx;
    torc_acted_callback callback; /* NULL: it is a get */
    torc_callback got;
    void *context;
    uint64_t deadline_ns;
    size_t expects, before; /* actions before its own: EXPECTs, and all */
    size_t planned;         /* its share of tx->planned */
    bool queues;            /* its writes are to be queued */
    bool knows;             /* the list in flight has an EXPECT for each of its keys */
    bool learns;            /* the list in flight only asks for versions */
    size_t count;
    struct tx_action own[];
};

/* ---- keys and actions ---- */

/* Returns `array` with room for so many, or NULL. */
static void *with_room(void *array, size_t *most, size_t wanted, size_t bytes)
{
    if (wanted <= *most)
        return array;
    array = realloc(array, 2 * wanted * bytes);
    *most = array != NULL ? 2 * wanted : *most;
    return array;
}

/* Returns the index of a key, which it adds if it is new; or an error. */
static int key_index(struct torc_transaction *tx, struct wire_key key)
{
    const uint64_t hash = ring_hash_in(key.bucket, key.key.data, key.key.bytes);
    for (size_t i = 0; i < tx->keys; i++)
        if (tx->key[i].hash == hash && wire_key_equals(tx->key[i].key, key))
            return (int)i;
    if (tx->keys == TORC_LIST_KEYS_MAX || key.key.bytes > TORC_LIST_KEY_BYTES_MAX)
        return -TORC_ETOOBIG;
    struct tx_key *keys = with_room(tx->key, &tx->keys_max, tx->keys + 1, sizeof *keys);
    if (keys == NULL)
        return -TORC_ENOMEM;
    tx->key = keys;
    void *copy = malloc(key.key.bytes);
    if (copy == NULL)
        return -TORC_ENOMEM;
    key.key.data = memcpy(copy, key.key.data, key.key.bytes);
    keys[tx->keys] = (struct tx_key){.key = key, .hash = hash};
    return (int)tx->keys++;
}

static void drop_keys(struct torc_transaction *tx, size_t from)
{
    while (tx->keys > from)
        free((void *)tx->key[--tx->keys].key.key.data);
}

static void free_actions(struct tx_action *action, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(action[i].bytes);
}

static int copy_action(
    struct torc_transaction *tx, const struct torc_action *action, struct tx_action *copy)
{
    const enum torc_status fault = wire_action_fault(action);
    if (fault != TORC_STATUS_OK)
        return fault == TORC_STATUS_TOO_LARGE ? -TORC_ETOOBIG : -TORC_EINVAL;
    const int key = key_index(tx, wire_key_of(action));
    if (key < 0 || tx->key[key].is_written)
        return key < 0 ? key : -TORC_EINUSE;
    /* It begins with room for the id that an APPEND gets. */
    struct wire_writer writer = {.bytes = TORC_ID_BYTES,
        .capacity = TORC_ID_BYTES + action->name.bytes + action->last.bytes + action->value.bytes};
    writer.out = malloc(writer.capacity);
    if (writer.out == NULL)
        return -TORC_ENOMEM;
    *copy = (struct tx_action){.action = *action, .bytes = writer.out, .key = (uint32_t)key};
    copy->action.key = tx->key[key].key.key;
    copy->action.name.data = wire_bytes_put(&writer, action->name.data, action->name.bytes);
    copy->action.last.data = wire_bytes_put(&writer, action->last.data, action->last.bytes);
    copy->action.value.data = wire_bytes_put(&writer, action->value.data, action->value.bytes);
    return 0;
}

/* Copies all actions, or none and no key. */
static int copy_actions(struct torc_transaction *tx, const struct torc_action *action, size_t count,
    struct tx_action *copy)
{
    const size_t keys = tx->keys;
    if ((action->flags & TORC_THEN) != 0) /* it would depend on another call's action */
        return -TORC_EINVAL;
    for (size_t i = 0; i < count; i++) {
        const int status = copy_action(tx, &action[i], &copy[i]);
        if (status != 0) {
            free_actions(copy, i);
            drop_keys(tx, keys);
            return status;
        }
    }
    return 0;
}

/* Makes sure that the queue can take so many actions more than are planned. */
static int reserve(struct torc_transaction *tx, size_t count)
{
    if (count > TORC_LIST_ACTIONS_MAX - tx->planned)
        return -TORC_ETOOBIG;
    struct tx_action *queue =
        with_room(tx->queue, &tx->queued_max, tx->planned + count + 1, sizeof *queue);
    if (queue == NULL)
        return -TORC_ENOMEM;
    tx->queue = queue;
    return 0;
}

/* ---- beginning, ending, writing ---- */

int torc_tx_begin(struct torc_client *client, struct torc_transaction **tx)
{
    if (client == NULL || tx == NULL)
        return -TORC_EINVAL;
    *tx = malloc(sizeof **tx);
    if (*tx == NULL)
        return -TORC_ENOMEM;
    **tx = (struct torc_transaction){.client = client, .bucket = client->bucket};
    return 0;
}

void torc_tx_rollback(struct torc_transaction *tx)
{
    if (tx == NULL)
        return;
    tx->is_over = true;
    if (tx->reads != 0)
        return;
    free_actions(tx->queue, tx->queued);
    drop_keys(tx, 0);
    free(tx->queue);
    free(tx->key);
    free(tx);
}

struct torc_client *client_of_tx(const struct torc_transaction *tx)
{
    return tx != NULL ? tx->client : NULL;
}

void client_tx_drop_writes(struct torc_transaction *tx)
{
    free_actions(tx->queue, tx->queued);
    tx->planned -= tx->queued;
    tx->queued = 0;
}

int torc_tx_use(struct torc_transaction *tx, uint16_t bucket)
{
    if (tx == NULL)
        return -TORC_EINVAL;
    tx->bucket = bucket;
    return 0;
}

int torc_tx_queue(struct torc_transaction *tx, const struct torc_action *action, size_t count)
{
    int status = tx == NULL || action == NULL || count == 0 ? -TORC_EINVAL : reserve(tx, count);
    if (status != 0 || (status = copy_actions(tx, action, count, tx->queue + tx->queued)) != 0)
        return status;
    tx->queued += count;
    tx->planned += count;
    return 0;
}

static int queue_one(
    struct torc_transaction *tx, const void *key, size_t key_bytes, struct torc_action action)
{
    action.key = (struct torc_bytes){key, key_bytes};
    action.bucket = tx != NULL ? tx->bucket : 0;
    return torc_tx_queue(tx, &action, 1);
}

int torc_tx_put(struct torc_transaction *tx, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes)
{
    return queue_one(tx, key, key_bytes,
        (struct torc_action){.verb = TORC_DO_PUT, .value = {value, value_bytes}});
}

int torc_tx_delete(struct torc_transaction *tx, const void *key, size_t key_bytes)
{
    return queue_one(tx, key, key_bytes, (struct torc_action){.verb = TORC_DO_DELETE});
}

int torc_tx_add(struct torc_transaction *tx, const void *key, size_t key_bytes, int64_t number)
{
    return queue_one(tx, key, key_bytes,
        (struct torc_action){.verb = TORC_DO_ADD, .flags = TORC_MUST, .number = number});
}

bool client_tx_is_empty(const struct torc_transaction *tx)
{
    for (size_t i = 0; i < tx->keys; i++)
        if (tx->key[i].is_read)
            return false;
    return tx->queued == 0 && !tx->has_conflict;
}

bool client_tx_writes(const struct torc_transaction *tx)
{
    for (size_t i = 0; i < tx->queued; i++)
        if (wire_action_writes(&tx->queue[i].action))
            return true;
    return false;
}

bool torc_tx_is_conflict(const struct torc_acted *acted)
{
    return acted != NULL && acted->outcome == TORC_REFUSED &&
           acted->status == TORC_STATUS_MISMATCH && acted->refused == SIZE_MAX;
}

/* Writes an EXPECT for each chosen key that was read. Returns their number. */
static size_t put_expects(const struct torc_transaction *tx, struct torc_action *to)
{
    size_t count = 0;
    for (size_t i = 0; i < tx->keys; i++)
        if (tx->key[i].is_chosen && tx->key[i].is_read)
            to[count++] = (struct torc_action){.verb = TORC_DO_EXPECT,
                .bucket = tx->key[i].key.bucket,
                .key = tx->key[i].key.key,
                .number = (int64_t)tx->key[i].version};
    return count;
}

/* Returns a result as that of the list's actions from `first` on. */
static struct torc_acted from_action(const struct torc_acted *acted, size_t first)
{
    struct torc_acted part = *acted;
    part.refused =
        acted->refused == SIZE_MAX || acted->refused < first ? SIZE_MAX : acted->refused - first;
    if (acted->outcome == TORC_DONE) {
        part.done += first;
        part.count -= first;
    }
    return part;
}

/* ---- reading ---- */

static void read_ended(void *context, const struct torc_acted *acted);

static int submit_read(struct tx_read *read)
{
    struct torc_transaction *tx = read->tx;
    struct torc_action *action = malloc((tx->keys + tx->queued + read->count) * sizeof *action);
    if (action == NULL)
        return -TORC_ENOMEM;
    read->knows = true;
    for (size_t i = 0; i < read->count; i++) {
        tx->key[read->own[i].key].is_chosen = true;
        read->knows = read->knows && tx->key[read->own[i].key].is_read;
    }
    size_t count = read->expects = put_expects(tx, action);
    for (size_t i = 0; i < tx->queued && !read->learns; i++)
        if (tx->key[tx->queue[i].key].is_chosen)
            action[count++] = tx->queue[i].action;
    read->before = count;
    for (size_t i = 0; i < read->count; i++) {
        const struct torc_action *own = &read->own[i].action;
        tx->key[read->own[i].key].is_chosen = false;
        action[count++] = !read->learns
                              ? *own
                              : (struct torc_action){
                                    .verb = TORC_DO_LOOK, .bucket = own->bucket, .key = own->key};
    }
    const uint64_t now_ns = client_now_ns();
    const struct torc_list list = {.action = action,
        .count = count,
        .flags = TORC_LIST_TRY,
        .timeout_ns = read->deadline_ns > now_ns ? read->deadline_ns - now_ns : 0};
    const int status = torc_client_act(tx->client, &list, read_ended, read);
    free(action);
    return status;
}

/* Notes the versions in the results of a read's own actions. False: a key has had two. */
static bool note_versions(struct tx_read *read, const struct torc_done *done)
{
    bool is_same = true;
    for (size_t i = 0; i < read->count; i++) {
        struct tx_key *key = &read->tx->key[read->own[i].key];
        is_same = is_same && (!key->is_read || key->version == done[i].version);
        if (key->is_read)
            continue;
        key->is_read = true;
        key->version = done[i].version;
        read->planned--; /* its EXPECT stays planned */
    }
    return is_same;
}

/* Queues the actions that write, and those on whose status they depend. */
static void queue_writes(struct tx_read *read, const struct torc_done *done)
{
    struct torc_transaction *tx = read->tx;
    for (size_t i = 0; i < read->count; i++) {
        struct tx_action *own = &read->own[i];
        const bool is_awaited = i + 1 < read->count && (own[1].action.flags & TORC_THEN) != 0;
        if (!wire_action_writes(&own->action) && !is_awaited)
            continue;
        if (own->action.verb == TORC_DO_APPEND && done[i].value.bytes == TORC_ID_BYTES) {
            own->action.flags &= ~(uint32_t)TORC_CHAINED;
            own->action.name = (struct torc_bytes){
                memcpy(own->bytes, done[i].value.data, TORC_ID_BYTES), TORC_ID_BYTES};
        }
        tx->queue[tx->queued++] = *own;
        own->bytes = NULL;
        read->planned--;
    }
}

static void mark_written(const struct tx_read *read, bool is_written)
{
    for (size_t i = 0; i < read->count && read->queues; i++)
        if (wire_action_writes(&read->own[i].action))
            read->tx->key[read->own[i].key].is_written = is_written;
}

static struct torc_result result_of_get(const struct torc_acted *acted)
{
    struct torc_result result = {.outcome = acted->outcome, .status = acted->status};
    if (acted->outcome != TORC_DONE)
        return result;
    result.status = acted->done->status;
    result.version = acted->done->version;
    if (result.status == TORC_STATUS_OK) {
        result.value = acted->done->value.bytes != 0 ? acted->done->value.data : "";
        result.value_bytes = (uint32_t)acted->done->value.bytes;
    } else if (result.status != TORC_STATUS_NOT_FOUND) {
        result.outcome = TORC_REFUSED;
    }
    return result;
}

static void end_read(struct tx_read *read, const struct torc_acted *acted)
{
    struct torc_transaction *tx = read->tx;
    mark_written(read, false);
    tx->planned -= read->planned;
    tx->reads--;
    if (tx->is_over)
        torc_tx_rollback(tx);
    if (read->callback != NULL) {
        read->callback(read->context, acted);
    } else {
        const struct torc_result result = result_of_get(acted);
        read->got(read->context, &result);
    }
    free_actions(read->own, read->count);
    free(read);
}

/*
 * A refusal by an action tells the program something about its keys, but has no versions. So the
 * versions are learnt, and the list is tried again with them. If the list is refused again, the
 * commit checks the state that refused it.
 */
static void read_ended(void *context, const struct torc_acted *acted)
{
    struct tx_read *read = context;
    struct torc_acted own = from_action(acted, read->before);
    bool repeats = false;
    if (acted->outcome == TORC_DONE ? !note_versions(read, own.done)
                                    : acted->refused < read->expects) {
        read->tx->has_conflict = true;
        own = (struct torc_acted){
            .outcome = TORC_REFUSED, .status = TORC_STATUS_MISMATCH, .refused = SIZE_MAX};
    } else if (acted->outcome == TORC_DONE) {
        repeats = read->learns;
        if (read->queues && !read->learns)
            queue_writes(read, own.done);
        read->learns = false;
    } else if (acted->refused != SIZE_MAX && !read->learns) {
        repeats = read->learns = !read->knows;
    }
    const int status = repeats ? submit_read(read) : 0;
    if (status != 0)
        own = (struct torc_acted){.outcome = TORC_REFUSED,
            .status = status == -TORC_ESTOPPED ? TORC_STATUS_STOPPED : TORC_STATUS_BUSY,
            .refused = SIZE_MAX};
    if (!repeats || status != 0)
        end_read(read, &own);
}

/* Returns how many actions a read may add to the commit. */
static size_t plan_of(const struct tx_read *read)
{
    size_t count = 0;
    for (size_t i = 0; i < read->count; i++) {
        struct tx_key *key = &read->tx->key[read->own[i].key];
        count += read->queues + (!key->is_read && !key->is_chosen);
        key->is_chosen = true;
    }
    for (size_t i = 0; i < read->count; i++)
        read->tx->key[read->own[i].key].is_chosen = false;
    return count;
}

/* `head` has the transaction and the callback. */
static int begin_read(const struct tx_read *head, const struct torc_list *list)
{
    struct torc_transaction *tx = head->tx;
    if (tx == NULL || list == NULL || list->action == NULL || list->count == 0 ||
        (list->flags & ~(uint32_t)(TORC_LIST_TRY | TORC_LIST_NO_VERSIONS)) != 0)
        return -TORC_EINVAL;
    if (list->count > TORC_LIST_ACTIONS_MAX)
        return -TORC_ETOOBIG;
    struct tx_read *read = malloc(sizeof *read + list->count * sizeof *read->own);
    if (read == NULL)
        return -TORC_ENOMEM;
    const size_t keys = tx->keys;
    *read = *head;
    read->deadline_ns = client_deadline(list->timeout_ns);
    int status = copy_actions(tx, list->action, list->count, read->own);
    read->count = status == 0 ? list->count : 0;
    for (size_t i = 0; i < read->count && (list->flags & TORC_LIST_TRY) == 0; i++)
        read->queues = read->queues || wire_action_writes(&list->action[i]);
    read->planned = plan_of(read);
    if (status != 0 || (status = reserve(tx, read->planned)) != 0 ||
        (status = submit_read(read)) != 0) {
        free_actions(read->own, read->count);
        free(read);
        drop_keys(tx, keys);
        return status;
    }
    mark_written(read, true);
    tx->planned += read->planned;
    tx->reads++;
    return 0;
}

int torc_client_tx_act(struct torc_transaction *tx, const struct torc_list *list,
    torc_acted_callback callback, void *context)
{
    const struct tx_read head = {.tx = tx, .callback = callback, .context = context};
    return callback != NULL ? begin_read(&head, list) : -TORC_EINVAL;
}

int torc_client_tx_get(struct torc_transaction *tx, const void *key, size_t key_bytes,
    uint64_t timeout_ns, torc_callback callback, void *context)
{
    if (tx == NULL || callback == NULL)
        return -TORC_EINVAL;
    const struct torc_action get = {
        .verb = TORC_DO_GET, .bucket = tx->bucket, .key = {key, key_bytes}};
    const struct tx_read head = {.tx = tx, .got = callback, .context = context};
    return begin_read(
        &head, &(struct torc_list){.action = &get, .count = 1, .timeout_ns = timeout_ns});
}

/* ---- committing ---- */

static void commit_ended(void *context, const struct torc_acted *acted)
{
    struct torc_transaction *tx = context;
    struct torc_client *client = tx->client;
    struct torc_acted own = from_action(acted, tx->expects);
    if (acted->outcome == TORC_DONE)
        own.count = tx->queued;
    const struct client_call_slot *slot = client->list_slot;
    TORC_ASSERT(slot != NULL);
    tx->callback(tx->context, &own);
    /* After torc_client_settle this function runs again. */
    if (client->list_slot != NULL || slot->acted != commit_ended)
        torc_tx_rollback(tx);
}

static int submit_commit(struct torc_transaction *tx, struct wire_key anchor, uint64_t timeout_ns)
{
    struct torc_action *action = malloc((tx->keys + tx->queued + 1) * sizeof *action);
    if (action == NULL)
        return -TORC_ENOMEM;
    for (size_t i = 0; i < tx->keys; i++)
        tx->key[i].is_chosen = true;
    size_t count = tx->expects = put_expects(tx, action);
    for (size_t i = 0; i < tx->keys; i++)
        tx->key[i].is_chosen = false;
    for (size_t i = 0; i < tx->queued; i++)
        action[count++] = tx->queue[i].action;
    const struct torc_list list = {.action = action, .count = count, .timeout_ns = timeout_ns};
    const int status =
        count == 0 || tx->has_conflict
            ? client_list_answer(tx->client,
                  tx->has_conflict ? TORC_STATUS_MISMATCH : TORC_STATUS_OK, commit_ended, tx)
            : client_list_submit(tx->client, &list, anchor, commit_ended, tx);
    free(action);
    return status;
}

int client_tx_submit(struct torc_transaction *tx, struct wire_key anchor, uint64_t timeout_ns,
    torc_acted_callback callback, void *context)
{
    if (tx == NULL || tx->reads != 0)
        return tx == NULL ? -TORC_EINVAL : -TORC_EINUSE;
    tx->callback = callback;
    tx->context = context;
    const int status = callback != NULL ? submit_commit(tx, anchor, timeout_ns) : -TORC_EINVAL;
    if (status != 0 && status != -TORC_EAGAIN)
        torc_tx_rollback(tx);
    return status;
}

int torc_client_tx_commit(
    struct torc_transaction *tx, uint64_t timeout_ns, torc_acted_callback callback, void *context)
{
    return client_tx_submit(tx, (struct wire_key){0}, timeout_ns, callback, context);
}
