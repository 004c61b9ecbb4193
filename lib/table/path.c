/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/path.h"

#include <stdlib.h>

size_t table_path_position(const char *name)
{
    const size_t digits = strspn(name, "0123456789");
    if (digits == 0 || digits > 9 || name[digits] != 0 || (*name == '0' && digits > 1))
        return SIZE_MAX;
    return strtoul(name, NULL, 10);
}

const json_t *table_path_plain(const struct table_field *field, size_t from, const json_t *json)
{
    for (; from < field->bytes && !json_is_array(json); from += strlen(field->path + from) + 1)
        json = json_object_get(json, field->path + from);
    return json;
}

bool table_path_any(const struct table_field *field, size_t from, const json_t *json,
    const struct table_visitor *visitor)
{
    if (from == field->bytes) {
        bool found = visitor->visit(visitor->context, json);
        for (size_t i = 0; !found && visitor->takes_items && i < json_array_size(json); i++)
            found = visitor->visit(visitor->context, json_array_get(json, i));
        return found;
    }
    const char *name = field->path + from;
    const size_t next = from + strlen(name) + 1;
    if (!json_is_array(json))
        return table_path_any(field, next, json_object_get(json, name), visitor);
    const size_t position = table_path_position(name);
    for (size_t i = 0; i < json_array_size(json); i++) {
        const json_t *item = json_array_get(json, i), *member = json_object_get(item, name);
        const bool is_entered = member != NULL || (json_is_object(item) && position == SIZE_MAX);
        if ((i == position && table_path_any(field, next, item, visitor)) ||
            (is_entered && table_path_any(field, next, member, visitor)))
            return true;
    }
    return false;
}
