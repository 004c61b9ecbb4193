/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/table/csv_survey.h"

#include "tools/cli/table/doubt.h"

static bool has_lost_quotes(const struct csv_rows *rows)
{
    return rows->raw.quotes != 0 && rows->raw.quotes > csv_rows_count(rows, '"');
}

static bool has_lost_spaces(const struct csv_rows *rows)
{
    return rows->raw.blanks != 0 &&
           rows->raw.blanks > csv_rows_count(rows, ' ') + csv_rows_count(rows, '\t');
}

struct csv_survey csv_survey_begin(const struct csv_rows *rows, bool is_header)
{
    return (struct csv_survey){.columns = rows->cells,
        .quotes_header = is_header && has_lost_quotes(rows),
        .pads_header = is_header && has_lost_spaces(rows)};
}

void csv_survey_add(struct csv_survey *survey, const struct csv_rows *rows)
{
    const struct csv_raw *raw = &rows->raw;
    survey->has_long_line |= raw->cells_max > survey->columns;
    survey->has_short_line |= raw->cells_min < survey->columns;
    if (survey->trimmed_line == 0 && has_lost_spaces(rows))
        survey->trimmed_line = rows->line;
    if (!has_lost_quotes(rows))
        return;
    survey->doubles_quotes |= raw->has_doubled_quote && csv_rows_count(rows, '"') != 0;
    if (survey->quoted_line == 0)
        survey->quoted_line = rows->line;
    if (raw->lines < 2 || csv_rows_count(rows, rows->separator) == 0)
        return;
    if (survey->joined_line == 0)
        survey->joined_line = rows->line;
    if (survey->swallowing_line == 0 && raw->lines > 2)
        survey->swallowing_line = rows->line;
}

bool csv_survey_judge(const struct csv_survey *survey, const struct csv_rows *rows)
{
    const struct table_input_options *options = rows->options;
    const bool is_quoting_usual = rows->separator == ',' || rows->separator == ';';
    const bool may_be_unquoted =
        options->quotes == TABLE_QUOTES_ANY && !survey->quotes_header && !survey->has_long_line &&
        (!survey->has_short_line || options->short_rows || !is_quoting_usual);
    /* A text of several lines can look like rows by chance, as an address does between commas, or
     * indented code in the second of two columns. It cannot if each of its lines has the same
     * number of tabs as the header, and that is more than one. */
    const bool is_unquoted = may_be_unquoted && !is_quoting_usual && !survey->has_short_line &&
                             !survey->doubles_quotes && survey->columns > 2;
    if (is_unquoted && survey->swallowing_line != 0)
        return doubt_report(rows->file, survey->swallowing_line, DOUBT_QUOTES_SWALLOW_ROWS,
            "a quote would join this row with the next ones, although each of them is complete");
    if (may_be_unquoted && survey->joined_line != 0)
        doubt_report(rows->file, survey->joined_line, DOUBT_QUOTES_JOIN_LINES,
            "a quoted cell goes on in the next line, but each line may also be a row by itself");
    else if (may_be_unquoted && survey->quoted_line != 0 && !is_quoting_usual &&
             !survey->doubles_quotes)
        doubt_report(rows->file, survey->quoted_line, DOUBT_QUOTES_REMOVED,
            "the quotes around a cell are removed");
    if (options->spaces == TABLE_SPACES_ANY && survey->trimmed_line != 0 && !survey->pads_header)
        doubt_report(rows->file, survey->trimmed_line, DOUBT_SPACES_REMOVED,
            "the spaces around a cell are removed");
    return !rows->file->has_failed;
}
