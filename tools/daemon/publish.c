/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The file is written only while the node is ready. A node on an old copy of its directory is not,
 * so the programs on its server keep the members that show them the real cluster. A thread of its
 * own writes it, because a disk that hangs must not keep the main thread from feeding the watchdog.
 */
#include "tools/daemon/publish.h"

#include <stdlib.h>
#include <string.h>

#include "drivers/config/known_members.h"
#include "drivers/host/host.h"

#define LOOK_NS 500000000u

static struct {
    struct host_watcher watcher;
    const char *folder;
    char written[HOST_SEEDS_BYTES];
    int logged_error;
} publisher;

/* Runs in control's thread. The node comes first, and the others follow in turn, so that the
 * servers of a large cluster do not all depend on the same few. */
static int list_members(struct torc_node *node, void *context)
{
    struct known_members *members = context;
    const struct ring *ring = node_ring(node->engine);
    const uint16_t self =
        ring != NULL ? ring_member_by_id(ring, torc_node_id(node)) : RING_NO_MEMBER;
    for (uint32_t i = 0; self != RING_NO_MEMBER && i < ring->members; i++) {
        const struct ring_member *member = &ring->member[(self + i) % ring->members];
        if (member->id != 0 && !ip_is_none(member->address.ip))
            known_members_add(members, address_text(member->address).text);
    }
    return 0;
}

static void look(struct torc_node *node)
{
    struct known_members members = {0};
    char seeds[HOST_SEEDS_BYTES];
    if (!torc_node_is_ready(node, NULL, 0) || host_question_ask(node, list_members, &members) != 0)
        return;
    known_members_join(&members, seeds);
    if (members.count == 0 || strcmp(seeds, publisher.written) == 0)
        return;
    const int error = known_members_write(publisher.folder, node->config.cluster.name, &members);
    if (error == 0)
        memcpy(publisher.written, seeds, sizeof seeds);
    else if (error != publisher.logged_error)
        host_trace(&node->trace,
            "%s/" KNOWN_MEMBERS_FILE " cannot be written: %s; while this node is down, programs on "
            "this server know only the members in its configuration",
            publisher.folder, strerror(error));
    publisher.logged_error = error;
}

void publish_start(struct torc_node *node)
{
    const char *cache = getenv("CACHE_DIRECTORY");
    const bool has_cache = cache != NULL && strcmp(cache, KNOWN_MEMBERS_CACHE) == 0;
    publisher.folder = has_cache ? KNOWN_MEMBERS_CACHE : node->config.data_dir;
    publisher.watcher =
        (struct host_watcher){.name = "members", .period_ns = LOOK_NS, .look = look, .node = node};
    if (publisher.folder[0] != 0 && host_watcher_start(&publisher.watcher) != 0)
        host_trace(&node->trace, "no thread can be started to write %s/" KNOWN_MEMBERS_FILE,
            publisher.folder);
}

void publish_end(void)
{
    host_watcher_end(&publisher.watcher);
}
