/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/common/safety.h"

#include <stdbool.h>
#include <string.h>

#include "engine/base/text.h"
#include "tools/common/status_json.h"

#define LINE_BYTES   512u
#define WEAKER_NAMED 3u

static bool is_on_disk(const json_t *group)
{
    return strcmp(status_text(group, "durability"), "disk") == 0;
}

static unsigned copies_of(const json_t *group)
{
    return (unsigned)status_number(group, "copies");
}

static void add_copies(struct text *text, const json_t *group)
{
    text_format(text, "%u %s %s", copies_of(group), copies_of(group) == 1 ? "copy" : "copies",
        is_on_disk(group) ? "on disk" : "in memory");
}

static void add_survival(struct text *text, const json_t *group)
{
    const unsigned copies = copies_of(group);
    if (copies == 0) {
        text_add(text, "some acknowledged writes have no copy in service");
        return;
    }
    text_add(text, "an acknowledged write survives ");
    if (copies == 1)
        text_add(text, is_on_disk(group) ? "a power failure, but not the loss of its node"
                                         : "neither the loss nor a restart of its node");
    else
        text_format(text, "the loss of %u node%s, %s a power failure of all", copies - 1,
            copies == 2 ? "" : "s", is_on_disk(group) ? "or" : "but not");
}

/* Names the buckets with partitions of their own that promise less than the default bucket. */
static void add_weaker(struct text *text, const json_t *groups)
{
    const json_t *first = json_array_get(groups, 0);
    unsigned count = 0;
    for (size_t i = 1; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const bool is_weaker =
            copies_of(group) < copies_of(first) || (is_on_disk(first) && !is_on_disk(group));
        if (!is_weaker || count++ >= WEAKER_NAMED)
            continue;
        text_format(
            text, "%s bucket %s has ", count == 1 ? "; but" : ",", status_text(group, "name"));
        add_copies(text, group);
    }
    if (count > WEAKER_NAMED)
        text_format(text, ", and so on for %u more", count - WEAKER_NAMED);
}

void safety_add_text(json_t *status)
{
    const json_t *groups = json_object_get(status, "safety"), *first = json_array_get(groups, 0);
    char line[LINE_BYTES];
    struct text text;
    if (first == NULL) {
        json_object_set_new(status, "safety_text", json_null());
        return;
    }
    text_init(&text, line, sizeof line);
    add_survival(&text, first);
    text_add(&text, " (");
    add_copies(&text, first);
    text_format(&text, ", min_members %u)", (unsigned)status_number(first, "min_members"));
    add_weaker(&text, groups);
    json_object_set_new(status, "safety_text", json_string(line));
}
