/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a draft sends to the cluster: questions, and the commit.
 */
#include "engine/base/mutant.h"
#include "engine/wire/actions.h"
#include "tools/redis/draft.h"

static const struct draft_entry *entry_at(const struct draft *draft, uint32_t number)
{
    return (const struct draft_entry *)(const void *)draft->log.bytes + (number - 1);
}

static struct torc_action action_of(const struct draft_entry *entry)
{
    const struct draft_node *node = entry->node;
    struct torc_action action = node->action;
    /* The time has given it an id, which the transaction may have used. */
    if (action.verb == TORC_DO_APPEND && action.name.bytes != TORC_ID_BYTES && node->is_known &&
        node->done.status == TORC_STATUS_OK && entry->key->state.is_read &&
        !MUTANT(draft_id_drawn_again))
        action.name = node->done.value;
    return action;
}

static struct torc_action verb_on(const struct draft_key *key, enum torc_do verb)
{
    struct torc_action action = key->name;
    action.verb = (uint8_t)verb;
    return action;
}

/* ---- questions ---- */

static bool is_asked(const struct draft_entry *entry)
{
    return !entry->is_question || !entry->node->is_known;
}

bool draft_question(const struct draft *draft, struct draft_key *key, struct scratch *memory,
    struct draft_list *list)
{
    const bool looks = !key->has_look, gets = key->state.wants_value && !key->has_value;
    uint32_t count = (uint32_t)looks + gets;
    for (uint32_t i = key->state.entry; i != 0; i = entry_at(draft, i)->before)
        count += is_asked(entry_at(draft, i));
    *list = (struct draft_list){.action = scratch_take(memory, count * sizeof *list->action),
        .count = count,
        .key = key,
        .node = scratch_take(memory, count * sizeof(struct draft_node *))};
    if (list->action == NULL || list->node == NULL)
        return false;
    for (uint32_t i = key->state.entry; i != 0; i = entry_at(draft, i)->before) {
        const struct draft_entry *entry = entry_at(draft, i);
        if (!is_asked(entry))
            continue;
        list->node[--count] = entry->node;
        list->action[count] = action_of(entry);
        list->writes |= wire_action_writes(&entry->node->action);
    }
    while (count != 0) {
        list->node[--count] = NULL;
        list->action[count] = verb_on(key, looks && count == 0 ? TORC_DO_LOOK : TORC_DO_GET);
    }
    return true;
}

enum draft_verdict draft_learn(
    struct draft *draft, const struct draft_list *list, const struct torc_done *done)
{
    struct draft_key *key = list->key;
    for (uint32_t i = 0; i < list->count; i++) {
        struct draft_node *node = list->node[i];
        struct torc_done result = done[i];
        if ((key->is_watched || key->is_asked) && result.version != key->version &&
            (list->action[i].flags & TORC_THEN) == 0 && !MUTANT(draft_mixes_versions))
            return key->is_watched ? DRAFT_WATCH_BROKEN : DRAFT_CHANGED;
        if (!key->is_asked)
            key->version = result.version;
        key->is_asked = true;
        if (node != NULL && node->is_known)
            continue;
        draft->lacks_memory |= !draft_keep(&result, &draft->memory);
        if (node != NULL) {
            node->done = result;
            node->is_known = true;
        } else if (list->action[i].verb == TORC_DO_LOOK) {
            key->look = result;
            key->has_look = true;
        } else {
            key->value = result.value;
            key->has_value = true;
        }
    }
    return DRAFT_AGREES;
}

/* ---- the commit ---- */

static void add(struct draft_list *list, struct torc_action action, struct torc_done *into)
{
    list->writes |= wire_action_writes(&action);
    list->into[list->count] = into;
    list->action[list->count++] = action;
}

static void expect(struct draft_list *list, const struct draft_key *key)
{
    struct torc_action action = verb_on(key, TORC_DO_EXPECT);
    action.number = (int64_t)key->version;
    list->key = (struct draft_key *)key;
    add(list, action, NULL);
}

/* A write that is known to fail is left out, so that a script which finds nothing only reads. */
static bool is_committed(const struct draft_entry *entry)
{
    const struct draft_node *node = entry->node;
    return !entry->is_question && (entry->into != NULL || !entry->key->state.is_read ||
                                      !node->is_known || node->done.status == TORC_STATUS_OK);
}

uint32_t draft_keys_used(const struct draft *draft)
{
    uint32_t count = 0;
    for (const struct draft_key *key = draft->keys; key != NULL; key = key->next)
        count += key->is_watched || key->state.is_read || key->state.is_logged;
    return count;
}

bool draft_commit(const struct draft *draft, struct scratch *memory, struct draft_list *list)
{
    const uint32_t entries = (uint32_t)(draft->log.used / sizeof(struct draft_entry));
    const size_t count = 2 * (size_t)draft->key_count + entries;
    *list = (struct draft_list){.action = scratch_take(memory, count * sizeof *list->action),
        .into = scratch_take(memory, count * sizeof(struct torc_done *))};
    if (list->action == NULL || list->into == NULL)
        return false;
    for (const struct draft_key *key = draft->keys; key != NULL; key = key->next)
        if (key->is_watched)
            expect(list, key);
    list->watched = list->count;
    for (const struct draft_key *key = draft->keys; key != NULL; key = key->next)
        if (key->state.is_read && !key->is_watched && !MUTANT(draft_expects_nothing))
            expect(list, key);
    list->expected = list->count;
    for (uint32_t i = 1; i <= entries; i++)
        if (is_committed(entry_at(draft, i)))
            add(list, action_of(entry_at(draft, i)), entry_at(draft, i)->into);
    for (const struct draft_key *key = draft->keys; key != NULL; key = key->next) {
        struct torc_action change = key->name;
        if (key->state.has_record && !key->state.is_logged &&
            record_change(&key->state.record, &change))
            add(list, change, NULL);
    }
    /* All that was read is of one version of one key. */
    if (list->count == 1 && list->expected == 1 && list->key->is_asked)
        list->count = 0;
    return true;
}
