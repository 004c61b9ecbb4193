/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/config_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/error.h>

#include "drivers/os.h"
#include "engine/raft/raft.h"
#include "engine/wire/messages.h"

#define BEGINNING "# torc server: this node belongs to generation "
#define MIDDLE    ", since epoch "

void config_record_format(const struct host_record *record, char line[CONFIG_RECORD_BYTES])
{
    snprintf(line, CONFIG_RECORD_BYTES, BEGINNING "%" PRIu32 MIDDLE "%" PRIu64, record->generation,
        record->epoch);
}

/* Copies the line that begins at *at, without the space around it, and moves on to the next one. It
 * leaves out zeros, so that the record is also found in UTF-16. */
static void take_line(const char *text, size_t bytes, size_t *at, char line[CONFIG_RECORD_BYTES])
{
    size_t used = 0;
    for (; *at < bytes && text[*at] != '\n'; ++*at) {
        const bool is_indent = used == 0 && (uint8_t)(text[*at] - '!') > '~' - '!';
        if (text[*at] != 0 && !is_indent && used + 1 < CONFIG_RECORD_BYTES)
            line[used++] = text[*at];
    }
    ++*at;
    while (used > 0 && strchr(" \t\r", line[used - 1]) != NULL)
        used--;
    line[used] = 0;
}

/* False unless the line is exactly what config_record_format writes. */
static bool parse(const char *line, struct host_record *record)
{
    char *end, again[CONFIG_RECORD_BYTES];
    record->generation = (uint32_t)strtoul(line + strlen(BEGINNING), &end, 10);
    if (strncmp(end, MIDDLE, strlen(MIDDLE)) == 0)
        record->epoch = strtoull(end + strlen(MIDDLE), NULL, 10);
    config_record_format(record, again);
    return strcmp(line, again) == 0;
}

int config_record_read(
    const char *name, const char *text, size_t bytes, struct host_record *record, char *error)
{
    char line[CONFIG_RECORD_BYTES];
    *record = (struct host_record){0};
    size_t at = 0;
    for (uint32_t number = 1; at < bytes; number++) {
        take_line(text, bytes, &at, line);
        if (strncmp(line, BEGINNING, strlen(BEGINNING)) != 0)
            continue;
        if (record->line != 0 || !parse(line, record))
            return FAIL_WITH(-TORC_ECONFIG, error, HOST_ERROR_BYTES,
                "%s:%" PRIu32 ":1: the record of torc server was %s; delete this line", name,
                number, record->line != 0 ? "given twice" : "edited");
        record->line = number;
    }
    return 0;
}

bool config_record_covers(const struct host_record *record, uint32_t generation)
{
    const bool was_forced =
        raft_recoveries_of(generation) != 0 || raft_recoveries_of(record->generation) != 0;
    return was_forced ? wire_lineage(generation) == wire_lineage(record->generation)
                      : generation == record->generation;
}
