/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/diagnostics/repeats.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* FNV-1a of the line, in which every number counts as 0: decimal, or hexadecimal as in names of
 * files. */
static uint64_t kind_hash(const char *line)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    while (*line != 0) {
        const size_t number = *line >= '0' && *line <= '9' ? strspn(line, "0123456789abcdef") : 0;
        hash = (hash ^ (number > 0 ? '0' : (uint8_t)*line)) * UINT64_C(1099511628211);
        line += number > 0 ? number : 1;
    }
    return hash != 0 ? hash : 1;
}

/* Returns the line's kind, or else the one to replace: the oldest, preferably one that holds no
 * lines back. */
static struct repeats_kind *kind_find(struct repeats *repeats, uint64_t hash)
{
    struct repeats_kind *oldest = repeats->kind;
    for (struct repeats_kind *i = repeats->kind; i < repeats->kind + REPEATS_KINDS; i++) {
        if (i->hash == hash)
            return i;
        const bool rather =
            (i->suppressed == 0) > (oldest->suppressed == 0) ||
            ((i->suppressed == 0) == (oldest->suppressed == 0) && i->came_ns < oldest->came_ns);
        oldest = rather ? i : oldest;
    }
    return oldest;
}

bool repeats_take(struct repeats *repeats, const char *line, uint64_t now_ns)
{
    const uint64_t hash = kind_hash(line);
    struct repeats_kind *kind = kind_find(repeats, hash);
    const bool is_new = kind->hash != hash ||
                        (kind->suppressed == 0 && now_ns >= kind->came_ns + kind->interval_ns);
    if (is_new) {
        repeats->forgotten += kind->suppressed;
        *kind = (struct repeats_kind){
            .hash = hash, .written_ns = now_ns, .interval_ns = REPEATS_SHORTEST_NS};
    }
    const bool differs = !is_new && strncmp(kind->text, line, sizeof kind->text - 1) != 0;
    const bool recovers = repeats->shows_degraded && strcmp(line, "serving") == 0;
    const bool written = is_new || recovers || (differs && kind->numbers < REPEATS_NUMBERS);
    if (recovers || (written && strncmp(line, "degraded", strlen("degraded")) == 0))
        repeats->shows_degraded = !recovers;
    kind->numbers += differs && written;
    kind->suppressed += !written;
    kind->came_ns = now_ns;
    (void)snprintf(kind->text, sizeof kind->text, "%s", line);
    return written;
}

uint64_t repeats_due_ns(const struct repeats *repeats)
{
    uint64_t due_ns = UINT64_MAX;
    for (const struct repeats_kind *i = repeats->kind; i < repeats->kind + REPEATS_KINDS; i++) {
        if (i->suppressed > 0 && i->written_ns + i->interval_ns < due_ns)
            due_ns = i->written_ns + i->interval_ns;
    }
    return due_ns;
}

bool repeats_text(struct repeats *repeats, uint64_t now_ns, char *text, size_t bytes)
{
    struct repeats_kind *first = NULL;
    for (struct repeats_kind *i = repeats->kind; i < repeats->kind + REPEATS_KINDS; i++) {
        if (i->suppressed > 0 && (first == NULL || i->came_ns < first->came_ns))
            first = i;
    }
    if (first == NULL)
        return false;
    const uint64_t seconds = (now_ns - first->written_ns + 999999999) / 1000000000;
    (void)snprintf(text, bytes, "%s (repeated %" PRIu64 " time%s in %" PRIu64 " s)", first->text,
        first->suppressed, first->suppressed == 1 ? "" : "s", seconds);
    first->suppressed = 0;
    first->written_ns = now_ns;
    first->interval_ns *= 2;
    if (first->interval_ns > REPEATS_LONGEST_NS)
        first->interval_ns = REPEATS_LONGEST_NS;
    return true;
}
