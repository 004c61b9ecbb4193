/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A watch on a real client core in a world, and what it has reported.
 */
#ifndef TESTS_HARNESS_FOLLOWER_H
#define TESTS_HARNESS_FOLLOWER_H

#include "engine/client/watch/watch.h"
#include "tests/harness/caller.h"

#define FOLLOWER_EVENTS_MAX 4096u

struct followed {
    enum torc_event_kind kind;
    uint8_t type;
    char key[16];
    uint64_t version, at_ns;
    int64_t value_bytes; /* -1: it has none */
    uint64_t value_hash;
};

struct follower {
    struct caller *caller;
    struct client_watch *watch; /* NULL: it is stopped */
    struct torc_watch wanted;
    char cursor[1024];
    bool is_ready;
    enum torc_status end; /* OK: it has not ended */
    unsigned gaps, events;
    unsigned stops_at; /* the watch ends at so many events; 0: never */
    struct followed event[FOLLOWER_EVENTS_MAX];
};

/* Takes the caller over, begins a watch, and runs the world until it is ready or has ended. */
struct follower *follower_create(struct caller *caller, const char *key, uint32_t flags);
void follower_destroy(struct follower *follower);

/* Ends the watch and keeps its cursor; begins a new one at that cursor. */
void follower_stop(struct follower *follower);
void follower_resume(struct follower *follower);
/* The same, without awaiting READY. */
void follower_begin(struct follower *follower);

/* Runs the world until the watch has so many events, or a gap, or has ended. */
void follower_await(struct follower *follower, unsigned events);

/* Turns the feed of the first bucket on or off, and waits until all nodes know. */
enum torc_status follower_feed(struct world *world, bool is_on);

#endif
