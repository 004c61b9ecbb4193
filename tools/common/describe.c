/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The tables behind --help as JSON. The build makes the manual and completion for shells of them.
 */
#include "tools/common/options.h"

json_t *cli_describe_items(const struct cli_item *item)
{
    json_t *list = json_array();
    for (; item != NULL && item->name != NULL; item++)
        json_array_append_new(list, json_pack("{ss ss}", "name", item->name, "text", item->text));
    return list;
}

json_t *cli_describe(const struct cli_program *program, const struct cli_verb *verb)
{
    json_t *options = json_array(), *words = json_array();
    const struct cli_row *row;
    for (size_t i = 0; (row = cli_option_at(program, verb, i)) != NULL; i++)
        json_array_append_new(
            options, json_pack("{ss ss* ss? ss}", "name", row->name, "letter",
                         cli_letter(program, row), "value", row->value, "text", row->what));
    for (const struct cli_subcommand *sub = verb->subcommands; sub != NULL && sub->name != NULL;
         sub++)
        json_array_append_new(words,
            json_pack("{ss ss ss}", "name", sub->name, "text", sub->what, "options", sub->options));
    return json_pack("{ss* ss ss ss? ss* so so so so so}", "name", verb->name, "usage",
        cli_usage(verb), "what", verb->what, "more", verb->more, "notes", verb->notes, "words",
        words, "options", options, "exits", cli_describe_items(verb->exits), "fields",
        cli_describe_items(verb->fields), "examples", cli_describe_items(verb->examples));
}
