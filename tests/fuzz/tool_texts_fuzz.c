/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Any text as a script of torc tx, as a position of torc log, and as a node's status, counters and
 * ring. A refused script must have a message, and each status must get a verdict. No script runs:
 * nothing is connected. proxy_reports.c and range_texts.c get the same text.
 */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fuzz/memory_file.h"
#include "tests/fuzz/proxy_reports.h"
#include "tests/fuzz/range_texts.h"
#include "tools/cli/data/tx_run.h"
#include "tools/cli/log/ordered_log.h"
#include "tools/cli/log/site.h"
#include "tools/common/verdict.h"
#include "tools/daemon/http/metrics.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
__typeof__(cli_connect) connect_nowhere __asm__("__wrap_cli_connect");
__attribute__((format(printf, 2, 3))) __typeof__(cli_say) keep_message __asm__("__wrap_cli_say");

static char message[1024];

void keep_message(const struct cli *cli, const char *format, ...)
{
    va_list arguments;
    (void)cli;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
}

struct torc_client *connect_nowhere(const struct cli *cli, int *status)
{
    (void)cli;
    *status = CLI_UNREACHABLE;
    return NULL;
}

static json_t *judge(char *text)
{
    json_t *status = verdict_of_node(text, 1);
    TORC_ASSERT(json_is_string(json_object_get(status, "health")));
    return status;
}

/* Whatever the status says of a lagging member, its sample is one line that ends with a number. */
static void try_metrics(char *status)
{
    char *page = NULL, stats[] = "node.id 1";
    size_t bytes;
    FILE *out = open_memstream(&page, &bytes);
    TORC_ASSERT(out != NULL);
    const int error = metrics_write(out, stats, status, "0");
    fclose(out);
    TORC_ASSERT(error == 0 && page[bytes - 1] == '\n');
    for (char *at = page; (at = strstr(at, "\ntorc_member_lagging_seconds{")) != NULL;) {
        const char *line = at + 1, *end = strchr(line, '\n');
        const char *brace = memrchr(line, '}', (size_t)(end - line));
        TORC_ASSERT(brace != NULL && brace[1] == ' ');
        (void)strtod(brace + 1, &at);
        TORC_ASSERT(at == end);
    }
    free(page);
}

static bool is_position(const char *text)
{
    const struct cli_row *row = ordered_log_rows;
    while (strcmp(row->name, "--after") != 0)
        row++;
    return row->take(NULL, text) == NULL;
}

/* Whatever torc log follow --marks can print must be accepted again. */
static void try_positions(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), printed[SITE_MARK_BYTES];
    const char *colon = strchr(text, ':');
    if (is_position(text))
        TORC_ASSERT(colon == NULL || strlen(colon + 1) == 16);
    free(text);
    struct torc_log_mark mark = {0};
    memcpy(&mark, data, size < sizeof mark ? size : sizeof mark);
    const bool is_accepted = is_position(site_mark_text(mark, printed));
    TORC_ASSERT(is_accepted == (olog_number(mark.position) != 0 && mark.stamp != 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static json_t *(*const parsers[])(char *) = {judge, status_stats_json, status_ring_json};
    const struct memory_file file = memory_file_of(data, size);
    *message = 0;
    const int status = tx_run(&(struct cli){.verb = "tx"}, file.path);
    TORC_ASSERT(status == CLI_UNREACHABLE || (status == CLI_USAGE && *message != 0));
    close(file.fd);
    try_positions(data, size);
    for (size_t i = 0; i < CLI_COUNT(parsers); i++) {
        char *text = strndup((const char *)data, size);
        json_decref(parsers[i](text));
        free(text);
    }
    char *text = strndup((const char *)data, size);
    try_proxy_reports(text);
    try_range_texts(text);
    try_metrics(text); /* last, since it takes the text apart */
    free(text);
    return 0;
}
