/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The part of fuzz-tool-texts for ranges: of partitions to restore, of documents that an import
 * omits, and of the segments that a data directory should have.
 */
#include "tests/fuzz/range_texts.h"

#include <stdio.h>

#include "drivers/disk/posix_roster.h"
#include "engine/base/assert.h"
#include "lib/backup/selection.h"
#include "tools/cli/table/ranges.h"

/* An empty list selects every partition, so no text but "all" may give one. */
static void try_lost_partitions(const char *text)
{
    struct lost_partitions lost, again;
    if (!lost_partitions_read(&lost, text))
        return;
    TORC_ASSERT((lost.ranges == 0) == (strcmp(text, "all") == 0));
    TORC_ASSERT(lost.ranges == 0 || text[strspn(text, "0123456789.,-")] == 0);
    for (const struct lost_range *i = lost.range; i < lost.range + lost.ranges; i++) {
        char printed[32];
        snprintf(printed, sizeof printed, "%u.%u-%u", i->first >> 16, i->first & UINT16_MAX,
            i->last & UINT16_MAX);
        const bool is_read = lost_partitions_read(&again, printed);
        TORC_ASSERT(is_read && again.range[0].first == i->first && again.range[0].last == i->last);
    }
}

/* The ranges must rise, and a lookup must find their ends but not the gaps between them. */
static void try_omitted_documents(const char *text)
{
    struct ranges all = {.rest = text}, lookup = all;
    for (uint64_t before = 0; ranges_next(&all); before = all.last) {
        TORC_ASSERT(before < all.first && all.first <= all.last);
        const bool has_gap = all.first - 1 > before && ranges_have(&lookup, all.first - 1);
        const bool has_ends = ranges_have(&lookup, all.first) && ranges_have(&lookup, all.last);
        TORC_ASSERT(has_ends && !has_gap);
    }
}

/* A mark belongs to one stream, and never moves a span back. Any other name changes nothing. */
static void try_span_mark(const char *name)
{
    const struct roster_span before = {{{.segment = 2}, {.segment = 4}}};
    unsigned owners = 0;
    for (uint32_t stream = 0; stream < 2; stream++) {
        struct roster_span span = before;
        if (roster_read_mark(name, stream, &span))
            owners++;
        else
            TORC_ASSERT(memcmp(&span, &before, sizeof span) == 0);
        TORC_ASSERT(span.end[0].segment <= span.end[1].segment);
        for (unsigned i = 0; i < 2; i++)
            TORC_ASSERT(span.end[i].segment >= before.end[i].segment);
    }
    TORC_ASSERT(owners == 0 || (owners == 1 && strlen(name) < ROSTER_MARK_NAME));
}

void try_range_texts(const char *text)
{
    try_lost_partitions(text);
    try_omitted_documents(text);
    try_span_mark(text);
}
