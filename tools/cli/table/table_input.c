/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads JSON documents from a file of any size: in UTF-8, UTF-16 or UTF-32, with any line ends, one
 * after the other or in an array. Jansson finds the end of each document.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/table/document.h"
#include "tools/cli/table/table.h"

#define READ_BYTES   65536u
#define PAUSE_MS     100
#define SQLITE_MAGIC "SQLite format 3"

static bool fail(struct table_input *input, uint64_t line, const char *what, const char *detail)
{
    if (!input->has_failed)
        cli_say(input->cli, "%s:%" PRIu64 ": %s%s", input->path, line, what, detail);
    input->has_failed = true;
    return false;
}

/* ---- bytes ---- */

static bool raw_read(struct table_input *input)
{
    uint8_t bytes[READ_BYTES];
    struct pollfd ready = {.fd = input->file, .events = POLLIN};
    ssize_t count;
    do {
        if (input->waits != NULL && poll(&ready, 1, 0) <= 0 && !input->waits(input->context)) {
            input->has_failed = true;
            return false;
        }
        count = read(input->file, bytes, sizeof bytes);
    } while (count < 0 && errno == EINTR);
    if (count < 0)
        return fail(input, input->line, "cannot be read: ", strerror(errno));
    input->has_ended = count == 0;
    input->taken += (uint64_t)count;
    table_buffer_add(&input->raw, bytes, (size_t)count);
    return !input->raw.failed || fail(input, input->line, "out of memory", "");
}

/* Moves what is complete from `raw` to `text`. Bytes that are no character become 0xff, which
 * Jansson reports with its line. */
static void convert(struct table_input *input)
{
    char *in = (char *)input->raw.data, out[READ_BYTES];
    size_t left = input->raw.bytes;
    if (!input->converts) {
        table_buffer_add(&input->text, in, left);
        left = 0;
    }
    for (int error = E2BIG; left > 0 && error == E2BIG;) {
        char *at = out;
        size_t room = sizeof out;
        error = iconv(input->converter, &in, &left, &at, &room) == (size_t)-1 ? errno : 0;
        table_buffer_add(&input->text, out, sizeof out - room);
        if (error == EILSEQ || (error == EINVAL && input->has_ended)) {
            table_buffer_add(&input->text, "\xff", 1);
            in += left < 2 ? left : 2;
            left -= left < 2 ? left : 2;
            error = E2BIG;
        }
    }
    if (left > 0)
        memmove(input->raw.data, in, left);
    input->raw.bytes = left;
}

static size_t unread(const struct table_input *input)
{
    return input->text.bytes - input->at;
}

/* Reads until `bytes` of text are there, or the file has ended. */
static bool fill(struct table_input *input, size_t bytes)
{
    if (unread(input) >= bytes || input->has_ended)
        return true;
    if (input->at > 0)
        memmove(input->text.data, input->text.data + input->at, unread(input));
    input->text.bytes -= input->at;
    input->at = 0;
    while (unread(input) < bytes && !input->has_ended && !input->text.failed) {
        if (!raw_read(input))
            return false;
        convert(input);
    }
    return !input->text.failed || fail(input, input->line, "out of memory", "");
}

/* Doubles the unread text, since all of it is parsed again. A pipe that pauses gives less. */
static bool fill_more(struct table_input *input)
{
    const size_t wanted = 2 * unread(input);
    struct pollfd ready = {.fd = input->file, .events = POLLIN};
    do {
        if (!fill(input, unread(input) + 1))
            return false;
    } while (unread(input) < wanted && !input->has_ended && poll(&ready, 1, PAUSE_MS) > 0);
    return true;
}

/* JSON begins with ASCII, so its zeros show the encoding if there is no byte order mark. */
static const char *encoding_of(const uint8_t *head, size_t bytes)
{
    if (bytes >= 4 && head[0] == 0 && head[1] == 0)
        return "UTF-32BE";
    if (bytes >= 4 && head[2] == 0 && head[3] == 0)
        return "UTF-32LE";
    if (bytes >= 2 && (head[0] == 0 || (head[0] == 0xfe && head[1] == 0xff)))
        return "UTF-16BE";
    if (bytes >= 2 && (head[1] == 0 || (head[0] == 0xff && head[1] == 0xfe)))
        return "UTF-16LE";
    return NULL;
}

bool table_input_open(struct table_input *input, const struct cli *cli, const char *path)
{
    const bool is_standard = strcmp(path, "-") == 0;
    *input = (struct table_input){.cli = cli,
        .path = is_standard ? "standard input" : path,
        .file = is_standard ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC),
        .line = 1};
    struct stat status;
    if (input->file < 0 || fstat(input->file, &status) != 0) {
        input->has_failed = true;
        return CLI_FAIL(cli, false, "%s cannot be read: %s", path, strerror(errno));
    }
    input->size = S_ISREG(status.st_mode) ? (uint64_t)status.st_size : 0;
    while (input->raw.bytes < 4 && !input->has_ended)
        if (!raw_read(input))
            return false;
    const uint8_t *head = input->raw.data;
    input->is_sqlite = input->raw.bytes >= sizeof SQLITE_MAGIC &&
                       memcmp(head, SQLITE_MAGIC, sizeof SQLITE_MAGIC) == 0;
    if (input->raw.bytes >= 2 && head[0] == 0x1f && head[1] == 0x8b)
        return fail(input, 1, "it is compressed; pipe it through zcat, and name - as the file", "");
    if (input->is_sqlite && (is_standard || input->size == 0))
        return fail(input, 1, "an exported file cannot come from a pipe; name the file", "");
    const char *encoding = encoding_of(head, input->raw.bytes);
    if (encoding != NULL) {
        input->converter = iconv_open("UTF-8", encoding);
        input->converts = input->converter != (iconv_t)-1;
        if (!input->converts)
            return fail(input, 1, "this system cannot convert from ", encoding);
    }
    convert(input);
    return true;
}

void table_input_close(struct table_input *input)
{
    if (input->file > STDIN_FILENO)
        close(input->file);
    if (input->converts)
        iconv_close(input->converter);
    table_buffer_free(&input->raw);
    table_buffer_free(&input->text);
    table_buffer_free(&input->document);
}

/* ---- documents ---- */

/* A line ends with LF, CRLF or CR. */
static void pass(struct table_input *input, size_t bytes)
{
    for (const size_t end = input->at + bytes; input->at < end; input->at++) {
        const uint8_t byte = input->text.data[input->at];
        input->line += byte == '\r' || (byte == '\n' && !input->follows_return);
        input->follows_return = byte == '\r';
    }
}

/* Passes what stands between documents. True: one begins at `at`. */
static bool seek(struct table_input *input)
{
    while (!input->has_failed && fill(input, 1) && unread(input) > 0) {
        const uint8_t byte = input->text.data[input->at];
        /* Files that were joined have byte order marks in their middle. */
        if (byte == 0xef && fill(input, 3) && unread(input) >= 3 &&
            memcmp(input->text.data + input->at, "\xef\xbb\xbf", 3) == 0) {
            pass(input, 3);
            continue;
        }
        if (byte == '[' && input->place == INPUT_OUTSIDE)
            input->place = INPUT_WANTS_ITEM;
        else if (byte == ']' && input->place != INPUT_OUTSIDE)
            input->place = INPUT_OUTSIDE;
        else if (byte == ',' && input->place != INPUT_WANTS_ITEM)
            input->place = input->place == INPUT_OUTSIDE ? INPUT_OUTSIDE : INPUT_WANTS_ITEM;
        else if (byte == 0 || strchr(" \t\r\n\x1a\x1e", byte) == NULL)
            return input->place != INPUT_WANTS_COMMA ||
                   fail(input, input->line, "expected , or ] behind a document", "");
        pass(input, 1);
    }
    if (input->place != INPUT_OUTSIDE)
        fail(input, input->line, "the file ends within its array; it may be cut off", "");
    return false;
}

/* Returns the length of the value at `at`; 0: see `error`. */
static size_t measure(struct table_input *input, json_error_t *error)
{
    for (;;) {
        json_t *json = json_loadb((const char *)input->text.data + input->at, unread(input),
            TABLE_JSON_FLAGS | JSON_DISABLE_EOF_CHECK, error);
        json_decref(json);
        /* A character or a number may be cut off, too. */
        const bool is_cut = json == NULL && (size_t)error->position + 4 >= unread(input);
        if (!is_cut || input->has_ended)
            return json != NULL ? (size_t)error->position : 0;
        if (unread(input) > TABLE_TEXT_BYTES_MAX) {
            snprintf(error->text, sizeof error->text, "it has more than %u bytes",
                TORC_TABLE_DOCUMENT_BYTES_MAX);
            error->position = 0;
            return 0;
        }
        if (!fill_more(input))
            return 0;
    }
}

static void document_pass(struct table_input *input, size_t bytes)
{
    pass(input, bytes);
    if (input->place == INPUT_WANTS_ITEM)
        input->place = INPUT_WANTS_COMMA;
}

static void say_broken(struct table_input *input, const json_error_t *error)
{
    char detail[sizeof error->text + 160];
    pass(input, error->position > 0 ? (size_t)error->position - 1 : 0);
    const char *advice = "";
    if (json_error_code(error) == json_error_invalid_utf8)
        advice = "; save the file as UTF-8";
    else if (json_error_code(error) == json_error_numeric_overflow)
        advice = "; write a number that does not fit 64 bits as a string";
    if (input->line == input->document_line)
        snprintf(detail, sizeof detail, ": %s%s", error->text, advice);
    else
        snprintf(
            detail, sizeof detail, " in line %" PRIu64 ": %s%s", input->line, error->text, advice);
    fail(input, input->document_line, "the document cannot be read", detail);
}

const char *table_input_next(struct table_input *input)
{
    json_error_t error;
    if (!seek(input))
        return NULL;
    input->document_line = input->line;
    if (input->text.data[input->at] != '{') {
        fail(input, input->line, "expected a JSON object, such as {\"name\": \"Ada\"}", "");
        return NULL;
    }
    const size_t bytes = measure(input, &error);
    if (bytes == 0) {
        if (!input->has_failed)
            say_broken(input, &error);
        return NULL;
    }
    input->document.bytes = 0;
    table_buffer_add(&input->document, input->text.data + input->at, bytes);
    document_pass(input, bytes);
    return table_buffer_text(&input->document);
}

bool table_input_pass(struct table_input *input)
{
    json_error_t error;
    if (!seek(input))
        return false;
    const bool is_item = input->place != INPUT_OUTSIDE;
    const size_t bytes = is_item || input->text.data[input->at] == '{' ? measure(input, &error) : 0;
    if (bytes != 0) {
        document_pass(input, bytes);
    } else if (is_item) { /* its line may have other documents */
        input->document_line = input->line;
        say_broken(input, &error);
    } else {
        for (const uint64_t line = input->line;
             input->line == line && !input->has_failed && fill(input, 1) && unread(input) > 0;)
            pass(input, 1);
    }
    return !input->has_failed;
}
