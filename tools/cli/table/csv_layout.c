/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/table/csv_layout.h"

#include <ctype.h>
#include <inttypes.h>
#include <strings.h>

#include "tools/cli/table/csv_columns.h"
#include "tools/cli/table/doubt.h"
#include "tools/cli/table/ranges.h"

#define SAMPLE_ROWS  200u
#define UNMARKED_MAX 3u /* lines without a mark that are suspected of being comments */
_Static_assert(
    5 * CSV_ROW_BYTES_MAX < TEXT_FILE_REWIND_MAX, "comments and a sample are read again");

/* ---- samples ---- */

/* The first rows that are not empty, as one separator divides them. */
struct sample {
    char separator, rival; /* another one that fits as well; 0: none */
    size_t rows;
    struct sampled_row {
        uint64_t line;
        size_t cells, filled, width;
        bool has_values, has_only_names;
        bool has_text;  /* a cell that is neither a figure nor missing */
        bool is_marked; /* it begins as a comment does */
        bool has_space; /* in that first cell, unlike "#id" */
    } row[SAMPLE_ROWS];
    size_t cells, votes; /* the most frequent number of cells above 1; the rows that have it */
};

static bool has_comment_mark(struct torc_bytes text)
{
    return (text.bytes >= 1 && memcmp(text.data, "#", 1) == 0) ||
           (text.bytes >= 2 && memcmp(text.data, "//", 2) == 0);
}

/* True for a number, date, time or boolean, but not for "12 Mill Lane". */
static bool is_figure(struct torc_bytes cell)
{
    const char *text = cell.data;
    if (strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0)
        return true;
    for (size_t i = 0; i < cell.bytes; i++) /* exponents and times have these letters */
        if (isalpha((unsigned char)text[i]) && strchr("eETZ", text[i]) == NULL)
            return false;
    return csv_is_value(cell);
}

static struct sampled_row row_describe(const struct csv_rows *rows)
{
    const struct torc_bytes first = csv_rows_cell(rows, 0);
    struct sampled_row row = {.line = rows->line,
        .cells = rows->cells,
        .filled = rows->filled,
        .width = rows->width,
        .is_marked = first.bytes > 1 && has_comment_mark(first)}; /* a lone # heads row numbers */
    row.has_space = row.is_marked && memchr(first.data, ' ', first.bytes) != NULL;
    bool lacks_name = false;
    for (size_t i = 0; i < rows->cells; i++) {
        const struct torc_bytes cell = csv_rows_cell(rows, i);
        row.has_values |= cell.bytes != 0 && csv_is_value(cell);
        row.has_text |=
            cell.bytes != 0 && !is_figure(cell) && !csv_may_mean_no_value(rows->options, cell.data);
        lacks_name |= cell.bytes == 0 ? i != 0 : csv_may_mean_no_value(rows->options, cell.data);
    }
    row.has_only_names = !row.has_values && !lacks_name;
    return row;
}

/* Samples from that line on, or with 0 from the file's position. Passes nothing. */
static struct sample sample_take(struct csv_rows *rows, char separator, uint64_t line)
{
    struct text_file *file = rows->file;
    struct sample sample = {.separator = separator};
    csv_rows_begin(rows, separator);
    text_file_mark(file);
    text_file_pass_to(file, line);
    const uint64_t end = file->at.offset + CSV_ROW_BYTES_MAX;
    while (sample.rows < SAMPLE_ROWS && file->at.offset < end &&
           text_file_peek(file, 1).bytes != 0 && csv_rows_read(rows) == NULL) {
        if (rows->filled == 0)
            continue;
        sample.row[sample.rows++] = row_describe(rows);
        size_t votes = 0;
        for (size_t i = 0; i < sample.rows; i++)
            votes += sample.row[i].cells == rows->cells;
        if (rows->cells > 1 && votes > sample.votes) {
            sample.cells = rows->cells;
            sample.votes = votes;
        }
    }
    text_file_rewind(file);
    size_t undivided = 0; /* rows below the first divided one */
    for (size_t i = 0, divided = 0; i < sample.rows; i++) {
        divided += sample.row[i].cells > 1;
        undivided += divided != 0 && sample.row[i].cells == 1;
    }
    /* Then it is a character in some cells of the only column. */
    if (sample.row[0].cells == 1 && (sample.votes == 1 || undivided >= sample.votes))
        sample.cells = sample.votes = 0;
    return sample;
}

/* Unless a separator is named, takes the one that gives the most rows one number of cells. */
static struct sample sample_choose(struct csv_rows *rows, char named, uint64_t line)
{
    if (named != 0)
        return sample_take(rows, named, line);
    struct sample best = sample_take(rows, ',', line);
    for (const char *separator = ";\t|"; *separator != 0; separator++) {
        const struct sample sample = sample_take(rows, *separator, line);
        if (sample.votes > best.votes)
            best = sample;
        else if (sample.votes == best.votes && sample.votes != 0)
            best.rival = *separator;
    }
    return best;
}

/* ---- the header ---- */

/* Returns the first row that is no title. A title fills at most half of the columns, or ends
 * before the last one and has an empty line below it. */
static size_t header_find(const struct sample *sample)
{
    size_t columns = 0;
    for (size_t i = 0; i < sample->rows; i++)
        if (sample->row[i].cells == sample->cells && sample->row[i].filled > columns)
            columns = sample->row[i].filled;
    for (size_t i = 0; i < sample->rows; i++) {
        const bool is_apart =
            i + 1 < sample->rows && sample->row[i + 1].line > sample->row[i].line + 1;
        if (is_apart && sample->row[i].width < columns)
            continue;
        if (2 * sample->row[i].filled > columns ||
            (sample->cells == 2 && sample->row[i].width == 2)) /* the first may have no name */
            return i;
    }
    return 0;
}

static bool has_spaced_comma(struct torc_bytes line)
{
    return line.bytes != 0 && (memmem(line.data, line.bytes, ", ", 2) != NULL ||
                                  memmem(line.data, line.bytes, "; ", 2) != NULL);
}

enum wording {
    WORDING_NAMES,   /* "# first name,age" or "# name, age" */
    WORDING_PHRASES, /* "# by me, today": names only if the rows have such spaces, too */
    WORDING_PROSE,   /* "# sent by me,today" or "# source: me,today" */
};

static enum wording wording_of(struct torc_bytes line)
{
    const char *text = line.data;
    size_t words = 0; /* of the present cell */
    bool is_first_cell = true, is_in_word = false, has_phrase = false;
    for (size_t i = 0; i < line.bytes; i++) {
        const bool is_separator = strchr(",;\t|", text[i]) != NULL;
        const bool is_mark = words == 0 && strchr("#/", text[i]) != NULL;
        const bool is_letter = !is_separator && !is_mark && strchr(" \r\n", text[i]) == NULL;
        words = is_separator ? 0 : words + (is_letter && !is_in_word);
        is_in_word = is_letter;
        is_first_cell &= !is_separator;
        has_phrase |= words > 1;
        if (is_first_cell && (words > 2 || text[i] == ':'))
            return WORDING_PROSE;
    }
    return has_phrase && has_spaced_comma(line) ? WORDING_PHRASES : WORDING_NAMES;
}

/* The lines at the start of a file that begin as comments do. */
struct marked_lines {
    uint64_t below;   /* the first line after them; 0: there are none */
    uint64_t fitting; /* the last one that could head the rows below; 0: none */
    bool end_with_prose;
};

/* They are not parsed, since a comment may have any separators and quotes. */
static struct marked_lines marked_lines_find(struct text_file *file)
{
    const uint64_t end = file->at.offset + CSV_ROW_BYTES_MAX;
    struct marked_lines marked = {0};
    enum wording last = WORDING_NAMES;
    text_file_mark(file);
    while (file->at.offset < end) {
        const struct torc_bytes line = text_file_peek_line(file, CSV_ROW_BYTES_MAX);
        const bool is_empty = line.bytes == 1 && strchr("\r\n", *(const char *)line.data) != NULL;
        if (line.bytes > CSV_ROW_BYTES_MAX)
            break;
        if (has_comment_mark(line)) {
            marked.below = file->at.line + 1;
            last = wording_of(line);
        } else if (!is_empty) {
            marked.end_with_prose =
                last == WORDING_PROSE || (last == WORDING_PHRASES && !has_spaced_comma(line));
            break;
        }
        text_file_pass(file, line.bytes);
    }
    text_file_rewind(file);
    return marked;
}

static bool may_head(
    const struct sampled_row *header, const struct sampled_row *row, bool allows_short)
{
    return row->width <= header->cells && (row->cells >= header->width || allows_short);
}

/* True if the row has only names, while all rows below it have values. */
static bool is_evident_header(const struct sample *sample, size_t index)
{
    for (size_t i = index + 1; i < sample->rows; i++)
        if (!sample->row[i].has_values)
            return false;
    return index + 1 < sample->rows && sample->row[index].has_only_names;
}

static bool has_text_below(const struct sample *sample, size_t index)
{
    for (size_t i = index + 1; i < sample->rows; i++)
        if (sample->row[i].has_text)
            return true;
    return false;
}

/* True if all rows above that line are divided alike, there are several, and the last one could be
 * data, unlike "# day, month, year". */
static bool is_table_above(const struct sample *sample, uint64_t line)
{
    size_t count = 0;
    for (; count < sample->rows && sample->row[count].line < line; count++)
        if (sample->row[count].cells != sample->cells)
            return false;
    return count > 1 && (sample->row[count - 1].has_values || !sample->row[count - 1].has_space);
}

/*
 * Some programs write the header itself as a comment, as in "#id,name" or "# id,name". So a marked
 * line that could head the first unmarked row is left out only if it reads like a comment, and that
 * row is evidently a header. For a line with a space, the columns decide: names above nothing but
 * figures are the header, whatever the line says. Where a column has text, those names may be a
 * row, as in "# name,age" above "anna,unknown". The line then reads like a comment unless it is
 * worded as names are, stands right above that row, and is the only one that fits.
 *
 * Leave this guess alone. The remaining cases have two readings, so any change that wins one file
 * loses another, on which somebody's script relies (tests/lab/csv_headers.py). They get a warning,
 * and --header decides them.
 */
static bool are_comments(
    struct csv_rows *rows, const struct sample *below, struct marked_lines *marked)
{
    if (below->rows == 0)
        return false;
    const size_t header = header_find(below);
    const struct sampled_row *next = &below->row[header];
    const bool is_evident = is_evident_header(below, header);
    const bool may_be_row = has_text_below(below, header);
    const struct sample all = sample_take(rows, below->separator, 0);
    if (header + 1 == below->rows && is_table_above(&all, marked->below))
        return false; /* the marked lines are the data, and the other one is a footer */
    for (size_t i = 0; i < all.rows && all.row[i].line < below->row[0].line; i++) {
        const struct sampled_row *row = &all.row[i];
        if (!may_head(row, next, rows->options->short_rows))
            continue;
        const bool stands_as_header =
            may_be_row && row->line + 1 == next->line && marked->fitting == 0;
        const bool is_comment = row->has_space && (marked->end_with_prose || !stands_as_header);
        if (!is_evident || (!is_comment && row->has_only_names && row->cells > 1))
            return false;
        marked->fitting = row->line;
    }
    return true;
}

/* A comment need not have a mark. Returns an early row that has only names while all rows below it
 * have values, as a header does. NULL: there is none, or it is omitted. */
static const struct sampled_row *second_header_find(
    const struct sample *sample, size_t header, const char *omit)
{
    size_t last = sample->rows - 1;
    while (last > header && sample->row[last].has_values)
        last--;
    const size_t above = last - header, below = sample->rows - 1 - last;
    const bool is_early = above != 0 && above <= UNMARKED_MAX && above <= below;
    const bool stands_out = is_early && sample->row[last].has_only_names;
    return stands_out && !ranges_have(&(struct ranges){.rest = omit}, above) ? &sample->row[last]
                                                                             : NULL;
}

/* Says so if the line that was taken for the header may be a comment above the real one. */
static void header_question(const struct csv_rows *rows, const struct sample *sample, size_t header)
{
    if (header + 1 >= sample->rows)
        return;
    const struct sampled_row *taken = &sample->row[header];
    const struct sampled_row *other = second_header_find(sample, header, rows->options->omit);
    for (size_t i = header + 1; other == NULL && taken->is_marked && i < sample->rows; i++)
        other = sample->row[i].is_marked ? NULL : &sample->row[i];
    if (other != NULL)
        doubt_report(rows->file, taken->line, DOUBT_HEADER_MAY_BE_COMMENT,
            "this line is taken for the header, but it may be a comment above the header in line "
            "%" PRIu64,
            other->line);
}

/* Passes a line such as "sep=;", which Excel reads. Returns its separator, or 0. */
static char declaration_take(struct text_file *file)
{
    const struct torc_bytes line = text_file_peek_line(file, 8);
    if (line.bytes != 6 || memcmp(line.data, "sep=", 4) != 0)
        return 0;
    text_file_pass(file, line.bytes);
    return ((const char *)line.data)[4];
}

bool csv_layout_find(
    struct csv_rows *rows, struct text_file *file, const struct table_input_options *options)
{
    char separator = declaration_take(file);
    if (options->separator != 0)
        separator = options->separator;
    rows->file = file;
    rows->options = options;
    if (options->header != TABLE_NO_HEADER)
        text_file_pass_to(file, options->header);
    struct marked_lines marked =
        options->header == 0 ? marked_lines_find(file) : (struct marked_lines){0};
    const uint64_t below = marked.below;
    struct sample sample = sample_choose(rows, separator, below);
    const bool has_comments = below != 0 && are_comments(rows, &sample, &marked);
    if (below != 0 && !has_comments)
        sample = sample_choose(rows, separator, 0);
    if (sample.rival != 0)
        return doubt_report(file, file->at.line, DOUBT_SEPARATOR,
            "both '%c' and '%c' may separate the cells of this CSV", sample.separator,
            sample.rival);
    if (sample.votes == 0 && options->format != TABLE_FORMAT_CSV)
        return text_file_fail(file, file->at.line,
            "expected a JSON object, or CSV with several columns; name its --separator, or read "
            "one column with --format csv");
    const size_t header = options->header == 0 ? header_find(&sample) : 0;
    if (header != 0 || has_comments) {
        text_file_pass_to(file, sample.row[header].line);
        char rival[96] = "";
        if (has_comments && marked.fitting != 0)
            snprintf(rival, sizeof rival,
                ", but the comment in line %" PRIu64 " fits the columns, and may be the header",
                marked.fitting);
        doubt_report(file, file->at.line, DOUBT_TITLE,
            "this line is taken for the header, and those above are left out%s", rival);
    }
    if (options->header == 0)
        header_question(rows, &sample, header);
    csv_rows_begin(rows, sample.separator);
    return !file->has_failed;
}
