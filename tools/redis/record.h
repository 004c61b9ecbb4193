/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A record is what a transaction knows of a key. The verbs on whole keys run on it without a round
 * trip, and the cluster learns only of the outcome. So a script may count a million times, and
 * transactions on one string need no lists.
 */
#ifndef REDIS_RECORD_H
#define REDIS_RECORD_H

#include <torc/actions.h>

#define RECORD_NUMBER_BYTES 24u

struct record {
    uint8_t type;            /* enum torc_type */
    bool existed;            /* when it was read */
    bool is_written;         /* `value` is another one */
    bool is_moved;           /* `expiry` is another one; else the cluster is told to keep it */
    bool is_touched;         /* a cache is to store it again, even if it is as it was */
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

#endif
