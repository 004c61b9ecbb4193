/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/restore_usage.h"

#include <stdlib.h>
#include <string.h>

#include "lib/backup/backup_counts.h"
#include "lib/client/client_host.h"

static void take_groups(
    void *context, enum torc_status status, const struct torc_group_usage *group)
{
    struct restore_usage *usage = context;
    usage->is_waiting = false;
    usage->has_answer = status == TORC_STATUS_OK;
    if (usage->has_answer)
        memcpy(usage->group, group, sizeof usage->group);
}

static bool ask_groups(struct restore_usage *usage, struct torc_client *client, uint64_t timeout_ns)
{
    usage->has_answer = false;
    usage->is_waiting = torc_client_usage(client, timeout_ns, take_groups, usage) == 0;
    while (usage->is_waiting)
        torc_client_poll(client, RESTORE_PATIENCE_NS);
    return usage->has_answer;
}

bool restore_usage_read_groups(struct restore_usage *usage, const struct restore_buckets *buckets)
{
    const uint64_t timeout_ns = buckets->job->options.timeout_ns;
    if (ask_groups(usage, buckets->client, timeout_ns))
        return true;
    backup_renew_ring(buckets->client, timeout_ns); /* it may list a node that has just failed */
    return ask_groups(usage, buckets->client, timeout_ns);
}

/* Returns an upper bound for the size of the partitions that a node does not list. Each worker
 * lists its largest ones by falling size, so only a full list omits any, and none above its last.
 * Where two lists look like one, the result is only higher. */
static uint64_t unlisted_max_of(const struct wire_top *top, int rows)
{
    uint64_t most = 0;
    uint32_t falling = 0; /* rows of sizes, up to this one */
    for (int k = 0; k < rows; k++) {
        if (top[k].kind != WIRE_TOP_SIZE)
            falling = 0;
        else if (falling != 0 && top[k].usage.bytes > top[k - 1].usage.bytes)
            falling = 1;
        else if (++falling == WIRE_TOP_ROWS && top[k].usage.bytes > most)
            most = top[k].usage.bytes;
    }
    return most;
}

void restore_usage_read_partitions(
    struct restore_usage *usage, const struct restore_buckets *buckets)
{
    struct torc_client *client = buckets->client;
    memset(usage->class, 0, sizeof usage->class);
    memset(usage->partition, 0, sizeof usage->partition);
    usage->unlisted_max = 0;
    for (uint32_t i = 0; i < client_ring_table(client)->classes; i++)
        usage->class[i] = client_ring_table(client)->class[i];
    for (uint16_t i = 0; i < client_ring_table(client)->members; i++) {
        const struct ring_member member = client_ring_table(client)->member[i];
        if (!ring_member_serves(member.state))
            continue;
        const int bytes = client_top(client, member.id, buckets->job->options.timeout_ns,
            (char *)usage->top, sizeof usage->top);
        const int rows = bytes / (int)sizeof *usage->top;
        const uint64_t most = rows > 0 ? unlisted_max_of(usage->top, rows) : UINT64_MAX;
        usage->unlisted_max = most > usage->unlisted_max ? most : usage->unlisted_max;
        for (int k = 0; k < rows; k++) {
            const struct wire_top *row = &usage->top[k];
            if (row->kind == WIRE_TOP_SIZE && row->class < RING_CLASSES_MAX &&
                row->partition < usage->class[row->class].partitions)
                usage->partition[usage->class[row->class].first + row->partition] =
                    (struct partition_usage){.used = row->usage.bytes, .quota = row->usage.quota};
        }
    }
}

uint64_t restore_usage_read_largest(
    struct restore_usage *usage, const struct restore_buckets *buckets, uint32_t group)
{
    struct torc_client *client = buckets->client;
    uint64_t largest = 0;
    char name[32];
    snprintf(name, sizeof name, "\nclass.%u.largest ", group);
    for (uint16_t i = 0; i < client_ring_table(client)->members; i++) {
        const struct ring_member member = client_ring_table(client)->member[i];
        if (!ring_member_serves(member.state))
            continue;
        const int code = torc_client_stats(
            client, member.id, buckets->job->options.timeout_ns, usage->text, sizeof usage->text);
        const char *line = code >= 0 ? strstr(usage->text, name) : NULL;
        if (line == NULL)
            return UINT64_MAX;
        const uint64_t bytes = strtoull(line + strlen(name), NULL, 10);
        largest = bytes > largest ? bytes : largest;
    }
    return largest;
}
