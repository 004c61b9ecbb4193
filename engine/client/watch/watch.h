/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A watch (torc/watch.h) on a client core, without I/O. It has a position in each range of hashes.
 * One read carries the positions of many ranges to one worker, and waits there. So an idle watch
 * costs a few packets per worker and second, however many partitions there are.
 *
 *   idle --> in a call --> idle
 *                      --> paused: the rings differ, or a node refused --> idle
 *
 * Context: that of the core.
 */
#ifndef CLIENT_WATCH_WATCH_H
#define CLIENT_WATCH_WATCH_H

#include <torc/watch.h>

#include "engine/client/client.h"
#include "engine/wire/events.h"

#define WATCH_NONE UINT32_MAX

struct watch_part {
    uint64_t version, epoch; /* as in struct wire_position, like `range` and `skip` */
    uint64_t heard_ns;
    uint32_t range;
    uint32_t next;        /* in its list */
    uint32_t chain_epoch; /* the low bits of that for which `back` and `too_old` count */
    uint16_t skip;
    uint8_t back;    /* the member to ask, counted from the tail */
    uint8_t too_old; /* bit of each such member that lacks events */
    bool has_moved;  /* since the last of these said so */
    bool has_gap;    /* it begins again, and that is still to be reported */
    bool is_slow;    /* its last call got no answer */
};

struct watch_call {
    struct client_watch *watch;
    uint64_t begun_ns;
    uint32_t next; /* among the unused ones, or those that are being filled */
    uint32_t member;
    uint16_t worker;
    uint8_t count; /* of its parts; 0: it is unused */
    uint8_t asked; /* of them: all, or only the first, for a long event */
    uint32_t part[WIRE_POSITIONS_MAX];
    struct wire_position position[WIRE_POSITIONS_MAX];
};

struct watch_list {
    uint32_t first, last;
};

/* False ends the watch. It may be called from client_watch_step, and as done() of the core is. */
typedef bool (*client_watch_event)(void *context, const struct torc_event *event);

struct client_watch {
    struct client_core *core;
    client_watch_event event;
    void *context;
    uint64_t timeout_ns;
    uint64_t timed_out_ns; /* with outlasts_timeout: the last timeout; 0: none */
    uint64_t lacks_ns;     /* with lacks_ring: since when */
    uint64_t lacks_rings;  /* answers with a ring until then */
    uint64_t resume_ns;    /* of the paused parts; UINT64_MAX: there are none */
    uint32_t generation;   /* of the cluster that the positions are of, as in struct ring */
    uint32_t flags;        /* enum torc_watch_flag */
    uint32_t roots;        /* of the class that the ranges are of; 0: there are none yet */
    uint16_t bucket;
    bool has_begun;        /* the parts suit the ring, and are in lists or calls */
    bool is_single;        /* all its keys are in one partition */
    bool lacks_ring;       /* that suits it */
    bool outlasts_timeout; /* set by its owner, who asks client_watch_is_stalled instead */
    bool is_ready;
    bool has_ended;
    uint32_t starting; /* parts that READY waits for */
    struct watch_list idle, paused;
    struct watch_part *part;
    uint32_t parts, parts_max;
    struct watch_call *call;
    uint32_t calls_max, calls_fresh, calls_unused, calls_busy;
    uint32_t key_bytes;
    uint8_t key[TORC_KEY_BYTES_MAX];
};

/* Returns the bytes that the watch needs. */
size_t client_watch_bytes(const struct client_core *core, const struct torc_watch *wanted);

/* Makes a watch in so many zeroed bytes. 0, or an error as of torc_client_watch. */
int client_watch_init(struct client_watch *watch, struct client_core *core,
    const struct torc_watch *wanted, client_watch_event event, void *context);

/* Call after each step of the core. Returns when the core needs its next step for the watch. */
uint64_t client_watch_step(struct client_watch *watch);

/* True from a timeout that the watch has outlasted until all its partitions have answered again. */
bool client_watch_is_stalled(const struct client_watch *watch);

/* Ends the watch. Unless `status` is OK, it gets END. Its memory is in use until calls_busy is 0.
 */
void client_watch_end(struct client_watch *watch, enum torc_status status);

/* Call after client_core_restart: the watch goes on from its positions. */
void client_watch_restart(struct client_watch *watch);

/* ---- watch_cursor.c ---- */

/* As torc_watcher_cursor. */
size_t client_watch_cursor(const struct client_watch *watch, char *text, size_t bytes);
/* Sets roots and parts. False: the text is no cursor of this watch. */
bool client_watch_cursor_read(struct client_watch *watch, const char *text);

/* ---- between watch.c and watch_answer.c ---- */

void watch_answered(void *context, const struct client_result *result);
void watch_submit(struct watch_call *call);
void watch_call_release(struct watch_call *call);
void watch_push(struct client_watch *watch, struct watch_list *list, uint32_t part);
void watch_pause(struct client_watch *watch, uint32_t part);
/* Replaces a part by its halves. False: that needs a newer ring. */
bool watch_divide(struct client_watch *watch, uint32_t part);
void watch_report(struct client_watch *watch, const struct torc_event *event);

#endif
