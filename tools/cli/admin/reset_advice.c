/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader's answer counts the partitions that it has reset, but names only the first few. The
 * others are taken from the ring, if that has exactly as many without a serving member.
 */
#include "tools/cli/admin/reset_advice.h"

#include <stdio.h>

#include "lib/backup/backup_counts.h"
#include "lib/backup/selection.h"
#include "lib/client/client_host.h"

json_t *reset_candidates(
    const struct cli *cli, struct torc_client *client, const struct torc_change *what)
{
    json_t *names = json_array();
    backup_renew_ring(client, cli->timeout_ns);
    const struct ring *ring = client_ring_table(client);
    for (uint32_t place = 0; ring != NULL && place < ring->partitions; place++) {
        const struct ring_class *class = ring_class_of(ring, place);
        const uint32_t name = (uint32_t) class->number << 16 | (place - class->first);
        if (name >= what->first && name <= what->last && !ring_class_is_retired(class) &&
            !backup_has_replica(ring, place))
            json_array_append_new(names, json_integer(name));
    }
    return names;
}

static uint32_t name_at(const json_t *names, size_t index)
{
    return (uint32_t)json_integer_value(json_array_get(names, index));
}

/* Returns the partitions that are known to have been reset. */
static json_t *find_reset(const json_t *candidates, const struct torc_changed *result)
{
    json_t *names = json_array();
    size_t named = 0, next = 0;
    for (; named < result->lost_count && named < CLI_COUNT(result->lost); named++) {
        json_array_append_new(names, json_integer(result->lost[named]));
        while (
            next < json_array_size(candidates) && name_at(candidates, next) <= result->lost[named])
            next++;
    }
    if (named + json_array_size(candidates) - next == result->lost_count)
        for (; next < json_array_size(candidates); next++)
            json_array_append(names, json_array_get(candidates, next));
    return names;
}

/* Prints one range of partitions, as --lost takes it. Returns the index behind it. */
static size_t print_range(const json_t *names, size_t index)
{
    const uint32_t first = name_at(names, index);
    uint32_t last = first;
    while (++index < json_array_size(names) && name_at(names, index) == last + 1)
        last++;
    if (first >> 16 != 0)
        fprintf(stderr, "%u.", first >> 16);
    fprintf(stderr, "%u", first & UINT16_MAX);
    if (last != first)
        fprintf(stderr, "-%u", last & UINT16_MAX);
    return index;
}

void reset_advise(
    const struct cli *cli, const json_t *candidates, const struct torc_changed *result)
{
    json_t *names = find_reset(candidates, result);
    const size_t count = json_array_size(names);
    for (size_t index = 0; index < count;) {
        fprintf(stderr,
            "torc %s: a partition that continues from a stale copy may have older values than your "
            "backup: torc restore FILE --lost ",
            cli->verb);
        for (unsigned i = 0; i < SELECTION_RANGES_MAX && index < count; i++) {
            fputs(i > 0 ? "," : "", stderr);
            index = print_range(names, index);
        }
        fputs(" keeps the newer of each\n", stderr);
    }
    if (count < result->lost_count)
        cli_say(cli, "%zu more partitions were reset: add those that the nodes' logs name",
            result->lost_count - count);
    json_decref(names);
}
