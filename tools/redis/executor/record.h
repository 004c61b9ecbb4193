/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A record is what a transaction knows of a key. The verbs on whole keys run on it without a round
 * trip, and the cluster learns only of the outcome. So a script may count a million times, and
 * transactions on one string need no lists.
 */
#ifndef EXECUTOR_RECORD_H
#define EXECUTOR_RECORD_H

#include <torc/actions.h>

#define RECORD_NUMBER_BYTES 24u

struct record {
    uint8_t type;            /* enum torc_type */
    bool existed;            /* when it was read */
    bool is_written;         /* `value` is another one */
    bool is_moved;           /* `expiry` is another one; else the cluster is told to keep it */
    bool is_touched;         /* a cache is to store it again, even if it is as it was */
    bool is_long;            /* a string in pieces, whose value is never here */
    int64_t number;          /* as LOOK tells it */
    uint64_t expiry;         /* TORC_EXPIRY_NEVER, ms since 1970, or TORC_EXPIRY_IN(ms) */
    struct torc_bytes value; /* of a string, if it was needed; of a stream, its highest id */
};

/* Returns the record of a key for which LOOK had this result. */
struct record record_of(const struct torc_done *look);

/* True for GET, LOOK, PUT, DELETE, ADD and EXPIRE. */
static inline bool record_takes(const struct torc_action *action)
{
    return action->verb <= TORC_DO_EXPIRE;
}

/* True if such an action needs the value of a string. */
bool record_needs_value(const struct torc_action *action);

/* Runs such an action as a node does. A new value points into the action, or into `number`. */
struct torc_done record_run(struct record *record, const struct torc_action *action,
    uint64_t now_ms, char number[RECORD_NUMBER_BYTES]);

/* Fills in the action that makes the key as the record is, but for the key. False: none is needed.
 */
bool record_change(const struct record *record, struct torc_action *action);

/* True if an action on elements answers NOT_FOUND, since there is no such key. */
bool record_lacks(const struct record *record, const struct torc_action *action);

/* The cluster will get all that the record has changed, and then has such a key. */
void record_settle(struct record *record, uint8_t type, int64_t number);

/* What the cluster has told of the end of a collection whose record is outdated. With it, a loop
 * that fills a list or a stream waits for the cluster only once. All 0: nothing. */
struct record_tail {
    uint8_t type;              /* enum torc_type */
    int64_t length;            /* of a list */
    uint8_t id[TORC_ID_BYTES]; /* of a stream: the highest, which the cluster's time has given */
};

/* Notes an action that the cluster runs. `done` is NULL while its result is not known. */
void record_tail_learn(
    struct record_tail *tail, const struct torc_action *action, const struct torc_done *done);

/* True if the tail has the action's result. An APPEND then names its id, which is in the tail. */
bool record_tail_run(struct record_tail *tail, struct torc_action *action, struct torc_done *done);

#endif
