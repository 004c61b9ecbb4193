/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The tables behind --help as JSON. The build makes the manual and completion for shells of them.
 */
#include "tools/cli/cli.h"

static json_t *items(const struct cli_item *item)
{
    json_t *list = json_array();
    for (; item != NULL && item->name != NULL; item++)
        json_array_append_new(list, json_pack("{ss ss}", "name", item->name, "text", item->text));
    return list;
}

static json_t *describe(const struct cli_verb *verb)
{
    json_t *options = json_array();
    const struct cli_row *row;
    for (size_t i = 0; (row = cli_option_at(verb, i)) != NULL; i++)
        json_array_append_new(options,
            json_pack("{ss ss? ss}", "name", row->name, "value", row->value, "text", row->what));
    return json_pack("{ss ss ss ss? so so so so so}", "name", verb->name, "usage", verb->usage,
        "what", verb->what, "more", verb->more, "words", items(verb->words), "options", options,
        "exits", items(verb->exits), "fields", items(verb->fields), "examples",
        items(verb->examples));
}

void cli_describe(const struct cli_verb *const *families, size_t count)
{
    json_t *verbs = json_array();
    for (size_t i = 0; i < count; i++)
        for (const struct cli_verb *verb = families[i]; verb->name != NULL; verb++)
            json_array_append_new(verbs, describe(verb));
    cli_print_json(json_pack("{so so}", "verbs", verbs, "exits", items(cli_exits)));
}
