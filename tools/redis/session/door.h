/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The door: Redis connections in front of a torc cluster. It makes no system calls but those of
 * sandbox.c. server.c gives it the bytes that came in and the time, and sends what it answers.
 *
 *   request.c -> connection.c -> plan.h -> run.c or job.c -> task.c -> libtorc
 *   bytes        order           actions   rounds            one list
 *
 * Context: one thread, the one of the event loop. A door has a torc client for each user (login.h).
 */
#ifndef SESSION_DOOR_H
#define SESSION_DOOR_H

#include <torc/client.h>

#include "tools/redis/commands/cluster.h"
#include "tools/redis/commands/command.h"
#include "tools/redis/commands/slowlog.h"
#include "tools/redis/executor/fence.h"
#include "tools/redis/executor/lanes.h"
#include "tools/redis/executor/pop_wait.h"
#include "tools/redis/failover/contact.h"
#include "tools/redis/failover/events.h"
#include "tools/redis/failover/liveness.h"
#include "tools/redis/protocol/buffer.h"
#include "tools/redis/scripts/sandbox.h"
#include "tools/redis/session/login.h"
#include "tools/redis/waiting/blocking.h"
#include "tools/redis/waiting/pubsub.h"

/* The default of the setting `timeout`: clients repeat what is not answered, some of them after
 * 2 s. */
#define DOOR_ANSWER_NS 1300000000u
#define DOOR_UNLIMITED UINT64_MAX /* in place of a time */

#define DOOR_REDIS_VERSION "7.2.4" /* whose commands and answers these are */

enum door_order {
    DOOR_ORDER_CONNECTION = 0, /* commands of a connection take effect one after the other */
    DOOR_ORDER_KEY,            /* only those on the same key do */
};

/* What becomes of a MULTI that cannot be one transaction. */
enum door_exec {
    DOOR_EXEC_ATOMIC = 0, /* it is refused */
    DOOR_EXEC_SPLIT,      /* it runs command by command */
};

enum door_channels {
    DOOR_CHANNELS_SHARED = 0, /* by all databases, as in Redis */
    DOOR_CHANNELS_DATABASE,   /* each has its own */
};

struct door_settings {
    enum door_order order;
    enum door_exec exec;
    uint64_t answer_ns;     /* that a command waits for the cluster; 0: DOOR_ANSWER_NS */
    uint64_t pop_wait_ns;   /* that a pop waits longer for its outcome; or DOOR_UNLIMITED */
    uint64_t slow_ns;       /* a command that takes so long enters the SLOWLOG */
    bool may_flush;         /* FLUSHDB and FLUSHALL work */
    bool wait_blocks;       /* WAIT waits for missing replicas */
    bool needs_login;       /* also without a password */
    const char *password;   /* of the user "default"; "": none */
    const char *seeds;      /* for the clients of accounts: addresses, since a name would block */
    const char *seed_names; /* as configured: those clients look them up if no address answers */
    struct torc_port *net;  /* for the same, as long as it has room; NULL: sockets */
    /* Called once a second. True if it has rewritten `seeds`. May be NULL. */
    bool (*renew_seeds)(void);
    uint32_t clients_max;
    struct cluster cluster;
    struct cluster sentinels;   /* count 0: only this one, as the client has reached it */
    const char *sentinel_names; /* of the master, with commas between them; or NULL */
    bool refuses_other_masters; /* false: the proxy answers to any name */
    bool agrees_on_master;      /* false: the proxy names itself */
    enum door_channels channels;
    uint64_t memory_max;     /* bytes of requests and answers under way */
    uint16_t port;           /* that it listens on */
    const char *version;     /* of torc */
    struct sandbox *sandbox; /* runs the scripts */
    /* Writes a line of the audit log; NULL: there is none. */
    __attribute__((format(printf, 1, 2))) void (*audit)(const char *format, ...);
};

struct door_command_counters {
    uint64_t calls, failed;
    uint64_t ns; /* from their arrival to their answer */
};

struct door_counters {
    uint64_t connections; /* that were accepted */
    uint64_t refused;     /* over clients_max */
    uint64_t commands;
    uint64_t unknown; /* answers UNKNOWN */
    uint64_t failed_logins;
    uint64_t failed_handshakes; /* of TLS */
    uint64_t errors;            /* answers */
    uint64_t bytes_in, bytes_out;
    uint64_t hits, misses; /* keys that reading commands found, or did not */
    struct door_command_counters of_kind[COMMAND_KINDS_MAX];
};

struct command;
struct connection;
struct scripts;

struct door {
    const struct door_settings *settings;
    struct buffer_budget budget;
    uint64_t now_ns; /* any clock that never goes back */
    uint64_t now_ms; /* since 1970 */
    uint64_t begun_ms;
    uint64_t certificate_end_s; /* when the TLS certificate expires, since 1970; 0: no TLS */
    struct door_counters counters;
    struct connection *connections; /* all of them */
    uint32_t clients;               /* how many */
    struct scripts *scripts;        /* that clients loaded; NULL: none */
    struct connection *touched;     /* with answers to send, or ended: for server.c */
    struct command *waiting;        /* see door_wait */
    struct command *spare;          /* for command_create */
    uint32_t spares;                /* how many */
    uint32_t busy;                  /* connections with a command under way */
    uint32_t writers;               /* connections with a write under way */
    uint64_t random;
    uint64_t lists_ns;     /* the cluster is believed to take no lists before */
    bool has_logged_parts; /* that a write was too large for one transaction */
    struct lanes lanes;
    struct slowlog slowlog;
    struct blocking blocking;
    struct pubsub pubsub;
    struct contact contact;
    struct liveness liveness;
    struct failover_events failover;
    struct unsettled_table unsettled;
    struct fences fences;
    struct pop_waits pop_waits;
    struct task *held, **held_last; /* whose calls wait for an earlier write, oldest first */
    uint64_t held_ns;               /* when they are looked at again */
    struct login *logins;           /* all that have a client; `own` is the last */
    struct login own;               /* of the user "default" */
};

/*
 * `door` is all 0. The settings and the client are used until the end. The client serves the user
 * "default". It is NULL if there is no such user: with needs_login, and without a password.
 */
void door_init(struct door *door, const struct door_settings *settings, struct torc_client *client);

/* All connections are closed. */
void door_end(struct door *door);

/* Returns the login of a connection that has sent no AUTH, or NULL if connections need one. */
struct login *door_open_login(struct door *door);

/*
 * Lets a running command wait for something that has no callback: a ring, a login, or a place for a
 * call. The next door_step calls `resume`, outside of any callback of a torc client.
 */
void door_wait(struct command *command, void (*resume)(struct command *command));

/* Logs an administrative command with its user and address. Call before it takes effect. */
void door_audit(const struct command *command, const char *name);

static inline uint64_t door_answer_ns(const struct door *door)
{
    return door->settings->answer_ns != 0 ? door->settings->answer_ns : DOOR_ANSWER_NS;
}

/* True if the cluster has lately refused a list, since its upgrade is not finished. */
static inline bool door_lacks_lists(const struct door *door)
{
    return door->now_ns < door->lists_ns;
}

/* Returns a number that is good for choosing elements, and for nothing secret. */
static inline uint64_t door_random(struct door *door)
{
    door->random = (door->random + door->now_ns) * UINT64_C(0x9e3779b97f4a7c15) + 1;
    return door->random ^ door->random >> 32;
}

/* True if commands wait for earlier writes or for their turn: door_step must then be called
 * without an event, too. */
bool door_has_held(const struct door *door);

/* Returns when door_step is due for blocked commands, pops, subscribers and probes. */
uint64_t door_wake_ns(const struct door *door);

/* Call after the torc clients were polled: resumes commands and calls that had to wait. */
void door_step(struct door *door);

#endif
