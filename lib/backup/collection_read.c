/* SPDX-License-Identifier: BSD-3-Clause */
#include <stdlib.h>
#include <string.h>

#include "engine/wire/groups.h"
#include "lib/backup/collection_read.h"

#define ATTEMPTS_MAX 16u

struct torc_action collection_action(uint8_t type, const struct torc_element *element)
{
    struct torc_action action = {.verb = type == TORC_TYPE_STREAM ? TORC_DO_APPEND : TORC_DO_SET,
        .type = type,
        .flags = TORC_MUST,
        .name = element->name,
        .value = element->value};
    if (type == TORC_TYPE_LIST) {
        action.verb = TORC_DO_INSERT;
        action.number = -1;
    } else if (wire_is_record(type, element->name)) {
        action.verb = TORC_DO_SET;
        action.flags |= TORC_GROUPS;
    }
    return action;
}

void collection_free(struct collection *collection)
{
    free((void *)collection->elements.data);
    collection->elements = (struct torc_bytes){0};
    collection->count = 0;
}

/* Runs one action on the key. The status is the action's, unless the list failed. */
static struct torc_result ask(struct torc_client *client, const struct collection *collection,
    struct torc_action action, struct torc_done *done)
{
    struct torc_acted acted = {.outcome = TORC_REFUSED, .status = TORC_STATUS_INVALID};
    action.key = collection->key;
    action.bucket = collection->bucket;
    const struct torc_list list = {.action = &action,
        .count = 1,
        .level = collection->level,
        .timeout_ns = collection->timeout_ns};
    (void)torc_act(client, &list, &acted);
    *done = acted.outcome == TORC_DONE ? acted.done[0] : (struct torc_done){.status = acted.status};
    return (struct torc_result){
        .outcome = acted.outcome, .status = done->status, .version = done->version};
}

static bool add_piece(struct collection *collection, const struct torc_done *done)
{
    struct torc_bytes *all = &collection->elements;
    uint8_t *longer = realloc((void *)all->data, all->bytes + done->elements.bytes + 1);
    if (longer == NULL)
        return false;
    if (done->elements.bytes != 0)
        memcpy(longer + all->bytes, done->elements.data, done->elements.bytes);
    *all = (struct torc_bytes){longer, all->bytes + done->elements.bytes};
    collection->count += (uint32_t)done->number;
    return true;
}

/* All pieces must have the version of the first one. That may be later than the version of the
 * LOOK, so a small collection can be read however often it changes. */
static struct torc_result read_once(struct torc_client *client, struct collection *collection)
{
    static const struct torc_result changed = {
        .outcome = TORC_REFUSED, .status = TORC_STATUS_CHANGED};
    struct torc_done done;
    struct torc_result result =
        ask(client, collection, (struct torc_action){.verb = TORC_DO_LOOK}, &done);
    if (result.status != TORC_STATUS_OK)
        return result;
    if (done.type == TORC_TYPE_STRING && !done.more)
        return changed;
    collection->type = done.more ? TORC_TYPE_PIECES : done.type;
    collection->version = done.version;
    collection->expiry_ms = done.expiry_ms;
    if (done.value.bytes == sizeof collection->last_id)
        memcpy(collection->last_id, done.value.data, sizeof collection->last_id);
    struct torc_action range = {
        .verb = TORC_DO_RANGE, .type = collection->type, .flags = TORC_PARTLY, .last_number = -1};
    for (;;) {
        result = ask(client, collection, range, &done);
        if (result.outcome != TORC_DONE)
            return result;
        if (done.status != TORC_STATUS_OK ||
            (collection->elements.data != NULL && done.version != collection->version))
            return changed;
        collection->version = done.version;
        if (!add_piece(collection, &done))
            return (struct torc_result){.outcome = TORC_REFUSED, .status = TORC_STATUS_TOO_LARGE};
        range.number = done.more ? range.number + done.number : 0;
        if (done.more)
            continue;
        if (!collection->with_groups || done.examined == 0 || (range.flags & TORC_GROUPS) != 0)
            return result;
        range.flags |= TORC_GROUPS;
    }
}

struct torc_result collection_read(struct torc_client *client, struct collection *collection)
{
    struct torc_result result;
    uint32_t attempts = 0;
    do {
        collection_free(collection);
        result = read_once(client, collection);
    } while (result.status == TORC_STATUS_CHANGED && ++attempts < ATTEMPTS_MAX);
    return result;
}
