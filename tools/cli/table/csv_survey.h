/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Looks at all rows of a CSV for signs that its quotes and spaces are part of the text.
 * Databases write tab-separated files without quoting, while spreadsheets quote.
 */
#ifndef CLI_TABLE_CSV_SURVEY_H
#define CLI_TABLE_CSV_SURVEY_H

#include "tools/cli/table/csv_rows.h"

/* A line is that of the first such row; 0: there is none. */
struct csv_survey {
    size_t columns;
    uint64_t joined_line;     /* a quoted cell has a line end and a separator */
    uint64_t swallowing_line; /* and a whole line lies between its quotes */
    uint64_t quoted_line;     /* quotes were removed */
    uint64_t trimmed_line;    /* spaces were removed */
    /* What the lines would be if quotes meant nothing. */
    bool has_long_line, has_short_line;
    /* What the program that wrote the file evidently does. */
    bool quotes_header, pads_header, doubles_quotes;
};

/* Call the first at the header or else the first row, and the second at each row of data. */
struct csv_survey csv_survey_begin(const struct csv_rows *rows, bool is_header);
void csv_survey_add(struct csv_survey *survey, const struct csv_rows *rows);
/* Reports the doubts (doubt.h). False: the import stops. */
bool csv_survey_judge(const struct csv_survey *survey, const struct csv_rows *rows);

#endif
