/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/element.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "engine/wire/actions.h"
#include "tools/redis/executor/plan.h"
#include "tools/redis/executor/record.h"

#define SLOTS_MIN 32u

/* ---- the table ---- */

static void put_in_slot(struct elements *elements, struct element *element)
{
    element->next_in_slot = elements->slot[element->hash % elements->slots];
    elements->slot[element->hash % elements->slots] = element;
}

static bool add_slots(struct elements *elements, struct scratch *memory)
{
    const struct elements before = *elements;
    const size_t slots = before.slots != 0 ? 4 * before.slots : SLOTS_MIN;
    struct element **slot = scratch_take(memory, slots * sizeof(struct element *));
    if (slot == NULL)
        return false;
    elements->slot = memset(slot, 0, slots * sizeof(struct element *));
    elements->slots = slots;
    for (size_t i = 0; i < before.slots; i++) {
        for (struct element *element = before.slot[i], *next; element != NULL; element = next) {
            next = element->next_in_slot;
            put_in_slot(elements, element);
        }
    }
    return true;
}

struct element *element_of(struct elements *elements, uint64_t collection, int64_t position,
    const struct torc_action *action, struct scratch *memory)
{
    const struct torc_bytes name = action->type == TORC_TYPE_LIST
                                       ? (struct torc_bytes){&position, sizeof position}
                                       : action->name;
    const uint64_t hash =
        XXH3_64bits_withSeed(name.data, name.bytes, (uintptr_t)elements + collection);
    if (elements->count == elements->slots && !add_slots(elements, memory))
        return NULL;
    for (struct element *i = elements->slot[hash % elements->slots]; i != NULL; i = i->next_in_slot)
        if (i->collection == collection && i->type == action->type &&
            word_equals(word_from(i->name), word_from(name)))
            return i;
    struct element *element = scratch_take(memory, sizeof *element);
    const void *copy = scratch_copy(memory, name.data, name.bytes);
    if (element == NULL || copy == NULL)
        return NULL;
    *element = (struct element){
        .hash = hash, .collection = collection, .name = {copy, name.bytes}, .type = action->type};
    put_in_slot(elements, element);
    elements->count++;
    return element;
}

void element_ask(const struct element *element, int64_t front, struct torc_action *action)
{
    action->type = element->type;
    if (element->type == TORC_TYPE_LIST) {
        memcpy(&action->number, element->name.data, sizeof action->number);
        action->number -= front;
    } else {
        action->name = element->name;
    }
}

/* ---- the ends of lists ---- */

static bool is_at_end(const struct torc_action *action)
{
    if (action->verb == TORC_DO_RANGE)
        return (action->flags & ~(uint32_t)(TORC_REVERSE | TORC_PARTLY)) == TORC_REMOVES &&
               action->number == 0 && action->last_number == -1 && action->skip == 0 &&
               action->limit == 1;
    return (action->verb == TORC_DO_ELEMENT || action->verb == TORC_DO_INSERT ||
               action->verb == TORC_DO_UNSET) &&
           action->flags == 0 && (action->number == 0 || action->number == -1);
}

bool element_is_front(const struct torc_action *action)
{
    return action->type == TORC_TYPE_LIST && action->number == 0 &&
           (action->flags & TORC_REVERSE) == 0;
}

int64_t element_position(const struct torc_action *action, int64_t front, int64_t length)
{
    const bool is_new = action->verb == TORC_DO_INSERT;
    return element_is_front(action) ? front - is_new : front + length - 1 + is_new;
}

static bool pop(struct element *element, struct torc_done *done, struct scratch *memory)
{
    struct wire_writer writer = {.capacity = WIRE_ELEMENT_HEAD_MAX + element->value.bytes};
    writer.out = scratch_take(memory, writer.capacity);
    if (writer.out == NULL)
        return false;
    wire_element_head_put(&writer, 0, element->value.bytes);
    (void)wire_bytes_put(&writer, element->value.data, element->value.bytes);
    done->elements = (struct torc_bytes){writer.out, writer.bytes};
    done->number = 1;
    element->exists = false;
    return true;
}

/* ---- the verbs ---- */

bool element_takes(const struct torc_action *action)
{
    if (action->type == TORC_TYPE_LIST)
        return is_at_end(action) && action->expiry == TORC_EXPIRY_NEVER;
    return (action->type == TORC_TYPE_HASH || action->type == TORC_TYPE_SET ||
               action->type == TORC_TYPE_SORTED) &&
           (action->verb == TORC_DO_ELEMENT || action->verb == TORC_DO_SET ||
               action->verb == TORC_DO_UNSET || action->verb == TORC_DO_INCREASE) &&
           action->expiry == TORC_EXPIRY_NEVER;
}

static int compare(struct torc_bytes one, struct torc_bytes other)
{
    const size_t shared = one.bytes < other.bytes ? one.bytes : other.bytes;
    const int order = shared != 0 ? memcmp(one.data, other.data, shared) : 0;
    return order != 0 ? order : (one.bytes > other.bytes) - (one.bytes < other.bytes);
}

/* `order` is that of the old value, relative to the new one. */
static void set(struct element *element, uint32_t flags, struct torc_bytes value, int order,
    struct torc_done *done)
{
    if (element->exists && (((flags & TORC_IF_GREATER) != 0 && order >= 0) ||
                               ((flags & TORC_IF_LESS) != 0 && order <= 0))) {
        done->status = TORC_STATUS_MISMATCH;
        return;
    }
    done->number = !element->exists ? TORC_ADDED : order == 0 ? TORC_SAME : TORC_CHANGED;
    element->value = value;
    element->exists = true;
}

static bool increase_number(struct element *element, const struct torc_action *action,
    struct torc_done *done, struct scratch *memory)
{
    char *text = scratch_take(memory, RECORD_NUMBER_BYTES);
    int64_t old = 0, sum;
    if (text == NULL)
        return false;
    if (element->exists && !word_number(word_from(element->value), &old)) {
        done->status = TORC_STATUS_NOT_A_NUMBER;
    } else if (__builtin_add_overflow(old, action->number, &sum)) {
        done->status = TORC_STATUS_OUT_OF_RANGE;
    } else {
        snprintf(text, RECORD_NUMBER_BYTES, "%lld", (long long)sum);
        set(element, action->flags, word_bytes(word_of(text)), (old > sum) - (old < sum), done);
        done->number = sum;
    }
    return true;
}

/* SET, INSERT, or INCREASE of a score. */
static bool write_value(struct element *element, const struct torc_action *action,
    struct torc_done *done, struct scratch *memory)
{
    const bool adds = action->verb == TORC_DO_INCREASE && element->exists;
    struct torc_bytes value = adds ? element->value : action->value;
    uint8_t *copy = scratch_copy(memory, value.data, value.bytes);
    if (copy == NULL)
        return false;
    value.data = copy;
    if (adds) {
        const double sum = torc_score_read(action->value.data) + torc_score_read(copy);
        if (isnan(sum)) {
            done->status = TORC_STATUS_NOT_A_NUMBER;
            return true;
        }
        torc_score_write(sum, copy);
    }
    set(element, action->flags, value, compare(element->value, value), done);
    if (action->verb == TORC_DO_INCREASE && done->status == TORC_STATUS_OK)
        done->value = (struct torc_bytes){copy, TORC_SCORE_BYTES};
    return true;
}

bool element_run(struct element *element, const struct torc_action *action, struct torc_done *done,
    struct scratch *memory)
{
    if (action->verb == TORC_DO_RANGE)
        return pop(element, done, memory);
    if (action->verb == TORC_DO_ELEMENT || action->verb == TORC_DO_UNSET) {
        if (!element->exists)
            done->status = TORC_STATUS_NOT_FOUND;
        else if (action->verb == TORC_DO_UNSET)
            element->exists = false;
        else if ((action->flags & TORC_NO_VALUES) == 0)
            done->value = element->value;
        return true;
    }
    if ((action->flags & (element->exists ? TORC_IF_ABSENT : TORC_IF_PRESENT)) != 0) {
        done->status = TORC_STATUS_MISMATCH;
        return true;
    }
    return action->verb == TORC_DO_INCREASE && action->type != TORC_TYPE_SORTED
               ? increase_number(element, action, done, memory)
               : write_value(element, action, done, memory);
}
