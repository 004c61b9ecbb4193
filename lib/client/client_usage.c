/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc_client_usage. Each node counts the partitions whose head it is, in its statistics.
 */
#include <torc/admin.h>

#include <stdlib.h>
#include <string.h>

#include "lib/client/client_host.h"

struct client_usage {
    torc_usage_callback callback;
    void *context;
    uint64_t deadline_ns;
    uint32_t node; /* id of the one that is asked */
    struct torc_group_usage group[TORC_GROUPS_MAX];
    char text[256u << 10];
};
static_assert(TORC_GROUPS_MAX == RING_CLASSES_MAX, "a group is a class");

/* Adds the lines "class.GROUP.NAME NUMBER". */
static void add_lines(struct client_usage *usage)
{
    static const char start[] = "\nclass.";
    for (char *at = usage->text; (at = strstr(at, start)) != NULL;) {
        const unsigned long group = strtoul(at + strlen(start), &at, 10);
        if (group >= TORC_GROUPS_MAX)
            continue;
        struct torc_group_usage *sum = &usage->group[group];
        const struct {
            const char *name;
            uint64_t *sum;
        } lines[] = {{".keys ", &sum->keys}, {".bytes ", &sum->bytes}, {".quota ", &sum->quota},
            {".evicted ", &sum->evicted}};
        for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
            if (strncmp(at, lines[i].name, strlen(lines[i].name)) == 0)
                *lines[i].sum += strtoull(at + strlen(lines[i].name), NULL, 10);
    }
}

static void answered(void *context, enum torc_status status, uint32_t bytes);

/* Asks the serving node with the next higher id. -TORC_ENOTFOUND: there is none. */
static int ask_next(struct torc_client *client, struct client_usage *usage)
{
    const struct ring *ring = client_ring_table(client);
    uint16_t next = RING_NO_MEMBER;
    if (ring == NULL)
        return -TORC_EAGAIN;
    for (uint16_t i = 0; i < ring->members; i++)
        if (ring_member_serves(ring->member[i].state) && ring->member[i].id > usage->node &&
            (next == RING_NO_MEMBER || ring->member[i].id < ring->member[next].id))
            next = i;
    if (next == RING_NO_MEMBER)
        return -TORC_ENOTFOUND;
    usage->node = ring->member[next].id;
    client->wake_ns = 0;
    return client_core_info(client->core, next, WIRE_INFO_STATS, (uint8_t *)usage->text,
        sizeof usage->text - 1, usage->deadline_ns, answered, client);
}

static void answered(void *context, enum torc_status status, uint32_t bytes)
{
    struct torc_client *client = context;
    struct client_usage *usage = client->usage;
    const bool inside = client->inside;
    if (status == TORC_STATUS_OK) {
        usage->text[bytes] = 0;
        add_lines(usage);
        const int code = ask_next(client, usage);
        if (code == 0)
            return;
        status = code == -TORC_ENOTFOUND ? TORC_STATUS_OK : TORC_STATUS_STOPPED;
    }
    client->usage = NULL;
    client->ended++;
    client->inside = true;
    usage->callback(usage->context, status == TORC_STATUS_DENIED ? TORC_STATUS_FORBIDDEN : status,
        status == TORC_STATUS_OK ? usage->group : NULL);
    client->inside = inside;
    free(usage);
}

int torc_client_usage(
    struct torc_client *client, uint64_t timeout_ns, torc_usage_callback callback, void *context)
{
    if (client == NULL || callback == NULL)
        return -TORC_EINVAL;
    int status = client_ready(client);
    if (status != 0)
        return status;
    struct client_usage *usage = calloc(1, sizeof *usage);
    if (usage == NULL)
        return -TORC_ENOMEM;
    usage->callback = callback;
    usage->context = context;
    usage->deadline_ns = client_deadline(timeout_ns);
    status = ask_next(client, usage);
    if (status != 0) {
        free(usage);
        return status == -TORC_ENOTFOUND ? -TORC_EAGAIN : status;
    }
    free(client->usage); /* that of the parent of a fork */
    client->usage = usage;
    return 0;
}
