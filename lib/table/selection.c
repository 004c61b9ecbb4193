/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/selection.h"

#include <stdlib.h>

#include "lib/table/document.h"

_Static_assert(TORC_TABLE_SELECTED_MAX <= 64, "a set of fields is a uint64_t");

static bool fields_read(
    struct table_selection *selection, const char *text, struct table_fault *fault)
{
    bool includes = false;
    do {
        struct table_field field;
        text += strspn(text, " ");
        const bool excludes = *text == '-', is_json = *text == '{' || *text == '[';
        text = table_field_take(text + (excludes || *text == '+'), ",", &field, fault);
        if (text == NULL)
            return false;
        const bool is_id = table_field_is(&field, &table_field_id);
        includes |= !excludes;
        selection->excludes |= excludes && !is_id;
        selection->drops_id |= excludes && is_id;
        if (field.bytes == 1 || is_json || (includes && selection->excludes))
            return table_fault_set(fault, -TORC_EINVAL,
                "expected the fields to return, such as name,address.city, or those to leave out, "
                "such as -photo,-notes");
        if (is_id)
            continue;
        if (selection->count == TORC_TABLE_SELECTED_MAX)
            return table_fault_set(
                fault, -TORC_ETOOBIG, "a find selects at most %u fields", TORC_TABLE_SELECTED_MAX);
        selection->field[selection->count++] = field;
    } while (*text++ != 0);
    selection->excludes = !includes;
    return true;
}

struct table_selection *table_selection_read(const char *text, struct table_fault *fault)
{
    struct table_selection *selection = calloc(1, sizeof *selection);
    if (TABLE_ALLOCATED(fault, selection != NULL) && fields_read(selection, text, fault))
        return selection;
    free(selection);
    return NULL;
}

/* The first `from` bytes of each field in the set lead to `json`. False: nothing of it stays. */
static bool prune(const struct table_selection *selection, uint64_t set, size_t from, json_t *json)
{
    if (!table_is_container(json))
        return selection->excludes;
    size_t kept = 0;
    for (size_t i = 0; i < json_array_size(json); i++)
        if (prune(selection, set, from, json_array_get(json, i)))
            json_array_set(json, kept++, json_array_get(json, i));
    while (json_array_size(json) > kept)
        json_array_remove(json, json_array_size(json) - 1);
    for (void *at = json_object_iter(json), *next; at != NULL; at = next) {
        const char *key = json_object_iter_key(at);
        const size_t end = from + strlen(key) + 1;
        uint64_t inner = 0;
        bool is_named = false;
        for (uint32_t i = 0; i < selection->count; i++) {
            if ((set >> i & 1) == 0 || strcmp(selection->field[i].path + from, key) != 0)
                continue;
            inner |= UINT64_C(1) << i;
            is_named |= selection->field[i].bytes == end;
        }
        bool stays = is_named != selection->excludes;
        if (from == 0 && strcmp(key, "_id") == 0)
            stays = !selection->drops_id;
        else if (!is_named && inner != 0)
            stays = prune(selection, inner, end, json_object_iter_value(at));
        next = json_object_iter_next(json, at);
        if (!stays)
            json_object_del(json, key);
    }
    return true;
}

void table_selection_apply(const struct table_selection *selection, json_t *document)
{
    prune(selection, UINT64_MAX, 0, document);
}
