/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/filter.h"

#include <stdlib.h>

#include "lib/table/document.h"
#include "lib/table/path.h"

struct matching {
    const struct table_term *term;
    struct table_buffer *scratch;
};

/* As json_equal, but 1 equals 1.0. */
static bool are_equal(const json_t *one, const json_t *other, struct table_buffer *scratch)
{
    if (json_is_number(one) && json_is_number(other)) {
        scratch->bytes = 0;
        table_value_put(scratch, one, false);
        const size_t bytes = scratch->bytes;
        table_value_put(scratch, other, false);
        return !scratch->failed && scratch->bytes == 2 * bytes &&
               memcmp(scratch->data, scratch->data + bytes, bytes) == 0;
    }
    if (!table_is_container(one) || !table_is_container(other))
        return json_equal(one, other);
    bool equal = json_typeof(one) == json_typeof(other) &&
                 json_array_size(one) == json_array_size(other) &&
                 json_object_size(one) == json_object_size(other);
    for (size_t i = 0; equal && i < json_array_size(one); i++)
        equal = are_equal(json_array_get(one, i), json_array_get(other, i), scratch);
    json_t *object = (json_t *)one;
    for (void *at = json_object_iter(object); equal && at != NULL;
         at = json_object_iter_next(object, at))
        equal = are_equal(
            json_object_iter_value(at), json_object_get(other, json_object_iter_key(at)), scratch);
    return equal;
}

static bool is_allowed(void *context, const json_t *value)
{
    const struct matching *matching = context;
    const struct table_term *term = matching->term;
    struct table_buffer *scratch = matching->scratch;
    if (table_is_container(value)) {
        for (size_t i = 0; i < json_array_size(term->containers); i++)
            if (are_equal(json_array_get(term->containers, i), value, scratch))
                return true;
        return false;
    }
    scratch->bytes = 0;
    table_value_put(scratch, value, false);
    return table_condition_allows(&term->condition, table_buffer_bytes(scratch));
}

static bool exists(void *context, const json_t *value)
{
    (void)context;
    return value != NULL;
}

static bool all_hold(
    const struct table_term *term, const json_t *json, struct table_buffer *scratch);

static bool has_item(void *context, const json_t *value)
{
    const struct matching *matching = context;
    for (size_t i = 0; i < json_array_size(value); i++)
        if (all_hold(matching->term->child, json_array_get(value, i), matching->scratch))
            return true;
    return false;
}

static bool holds(const struct table_term *term, const json_t *json, struct table_buffer *scratch)
{
    struct matching matching = {term, scratch};
    struct table_visitor visitor = {is_allowed, &matching, term->takes_items};
    switch (term->kind) {
    case TABLE_TERM_PLAIN:
        return is_allowed(&matching, table_path_plain(&term->condition.field, term->from, json));
    case TABLE_TERM_VALUE:
        break;
    case TABLE_TERM_EXISTS:
        visitor.visit = exists;
        break;
    case TABLE_TERM_ITEM:
        visitor.visit = has_item;
        break;
    case TABLE_TERM_OBJECT:
        return json_is_object(json);
    case TABLE_TERM_AND:
        return all_hold(term->child, json, scratch);
    case TABLE_TERM_OR:
        for (const struct table_term *child = term->child; child != NULL; child = child->next)
            if (holds(child, json, scratch))
                return true;
        return false;
    case TABLE_TERM_HINT:
        return true;
    }
    return table_path_any(&term->condition.field, term->from, json, &visitor) != term->is_negated;
}

static bool all_hold(
    const struct table_term *term, const json_t *json, struct table_buffer *scratch)
{
    while (term != NULL && holds(term, json, scratch))
        term = term->next;
    return term == NULL;
}

bool table_filter_matches(
    const struct table_filter *filter, const json_t *json, struct table_buffer *scratch)
{
    return all_hold(filter->first, json, scratch) && !scratch->failed;
}

static void terms_free(struct table_term *term)
{
    for (struct table_term *next; term != NULL; term = next) {
        next = term->next;
        terms_free(term->child);
        json_decref(term->containers);
        table_condition_free(&term->condition);
        free(term);
    }
}

void table_filter_free(struct table_filter *filter)
{
    terms_free(filter->first);
}
