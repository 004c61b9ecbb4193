/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lists of actions. An action is one operation on a key, or on the elements of a collection. A list
 * takes effect as a whole or not at all, in its order, at one moment. Its keys may be in any
 * partitions and buckets of the key-value store.
 *
 *   const struct torc_action list[] = {
 *       {.verb = TORC_DO_ADD, .key = TORC_TEXT("jobs:count"), .number = 1},
 *       {.verb = TORC_DO_INSERT, .type = TORC_TYPE_LIST, .key = TORC_TEXT("jobs"), .number = -1,
 *           .value = TORC_TEXT("job 7")}};
 *   struct torc_acted acted;
 *   torc_act(client, &(struct torc_list){.action = list, .count = 2, .timeout_ns = 1000000000},
 *       &acted);
 *
 * Keys in one partition take one write, keys in several take two round trips. A list that only
 * reads changes nothing, and needs no entry in a log unless it is long. torc/tx.h has transactions
 * that read, decide and then write.
 *
 * Threads, callbacks and errors are as in torc/client.h.
 */
#ifndef TORC_ACTIONS_H
#define TORC_ACTIONS_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_LIST_ACTIONS_MAX   4096u /* actions of a list */
#define TORC_LIST_KEYS_MAX      1024u /* different keys of a list */
#define TORC_LIST_KEY_BYTES_MAX 1000u /* of a collection, and of any key if there are several */
#define TORC_LIST_ELEMENTS_MAX  1280u /* that a list may add, change or remove in one partition */
#define TORC_NAME_BYTES_MAX     128u  /* of an element's name */
#define TORC_SCORE_BYTES        8u    /* torc_score_write */
#define TORC_ID_BYTES           16u   /* of a stream's ids: ms and a count, both big-endian */

/* Bytes that somebody else owns. `data` may be NULL if `bytes` is 0. */
struct torc_bytes {
    const void *data;
    size_t bytes;
};
/* Initialises a struct torc_bytes with a string literal. */
#define TORC_TEXT(literal)                                                                         \
    {                                                                                              \
        "" literal, sizeof(literal) - 1                                                            \
    }

/*
 * What a key holds. A collection is a sequence of elements, each with a name and a value. It comes
 * into being with its first element, and goes with its last one; only a stream stays.
 */
enum torc_type {
    TORC_TYPE_NONE = 0, /* there is no such key */
    TORC_TYPE_STRING = 1,
    TORC_TYPE_MAP = 2,    /* ordered by the bytes of the names */
    TORC_TYPE_HASH = 3,   /* ordered by a hash of the names, so that a number can be a cursor */
    TORC_TYPE_SET = 4,    /* the same under another name; values are usually empty */
    TORC_TYPE_LIST = 5,   /* without names, in the order in which INSERT places them */
    TORC_TYPE_SORTED = 6, /* each value begins with a score; ordered by score, then by name */
    TORC_TYPE_STREAM = 7, /* ordered by names that are rising ids; it remembers the highest */
    /* From level 3 on: a string above TORC_VALUE_BYTES_MAX, as torc-redis stores it. Verbs on
     * elements treat it as a map of up to 32 pieces, named by a byte from 0 on. Verbs on keys
     * report a string: LOOK sets `more`, and those that would return it refuse the list as
     * TOO_LARGE. Plain gets and adds answer WRONG_TYPE. */
    TORC_TYPE_PIECES = 8,
};

/*
 * Each verb names the fields of struct torc_action that it uses besides `bucket` and `key`, and
 * those of struct torc_done that it sets besides `status`, `type` and `version`. An action whose
 * status is not OK has changed nothing, and the list goes on unless it has TORC_MUST.
 *
 * Verbs on elements need `type`. They answer WRONG_TYPE for a key of another type, and NOT_FOUND
 * if they need a key that does not exist. They keep the key's expiry; one that creates the key
 * gives it `expiry`, as ADD does.
 */
enum torc_do {
    /* Sets `value`. NOT_FOUND; WRONG_TYPE for a collection. */
    TORC_DO_GET = 1,
    /* Sets `expiry_ms`, and `number`: the bytes of a string, or the elements. Of a stream it sets
     * `value` to the highest id so far. NOT_FOUND. */
    TORC_DO_LOOK = 2,
    /* Writes the string `value` with `expiry`, in place of a key of any type. IF_ABSENT and
     * IF_PRESENT: else MISMATCH. RETURNS: sets `value` to the old one, also with MISMATCH, and
     * answers WRONG_TYPE for a collection. Sets `number` to 1 if the key existed. */
    TORC_DO_PUT = 3,
    /* Removes a key of any type. RETURNS as for PUT. NOT_FOUND. */
    TORC_DO_DELETE = 4,
    /* Adds `number`, as torc_client_add does, and sets `number` to the sum. A new key gets
     * `expiry`. */
    TORC_DO_ADD = 5,
    /* Gives a key of any type `expiry`; one that is over removes it. NOT_FOUND. IF_ABSENT and
     * IF_PRESENT ask whether it has one, IF_GREATER and IF_LESS compare the new one with it, where
     * none is the greatest: else MISMATCH. */
    TORC_DO_EXPIRE = 6,
    /* Refuses the list with MISMATCH, unless the key had the version `number` when the list began;
     * 0: unless it did not exist. With IF_PRESENT: unless it existed. */
    TORC_DO_EXPECT = 7,
    /* Adds the message `value` to the feed of the key's partition (torc/watch.h). */
    TORC_DO_PUBLISH = 8,

    /* Finds the element `name`, or in a list the one at rank `number`. Sets `value`, unless the
     * flag is NO_VALUES, and `number` to its rank. NOT_FOUND. */
    TORC_DO_ELEMENT = 16,
    /* Refuses the list with MISMATCH, unless that element begins with `value`; with WHOLE, unless
     * it is `value`; with IF_ABSENT, unless there is none. */
    TORC_DO_EXPECT_ELEMENT = 17,
    /* Gives that element `value`, or adds it; in a list it must exist, else OUT_OF_RANGE. Sets
     * `number` to an enum torc_set_effect. IF_ABSENT, IF_PRESENT; IF_GREATER and IF_LESS compare
     * the bytes of the new value with an old one: else MISMATCH. */
    TORC_DO_SET = 18,
    /* Removes that element. NOT_FOUND. */
    TORC_DO_UNSET = 19,
    /* Adds `number` to the element `name` as ADD does, and sets `number`. In a sorted collection it
     * adds the score at the start of `value` instead, takes a new element's value from `value`,
     * sets `value` to the new score, and has the conditions and the `number` of SET; a sum that is
     * no number is NOT_A_NUMBER. */
    TORC_DO_INCREASE = 20,
    /* Adds `value` to a list, where it gets the rank `number`: 0 is the front, -1 the back. Sets
     * `number` to the new length. OUT_OF_RANGE. IF_PRESENT: NOT_FOUND if there is no list. */
    TORC_DO_INSERT = 21,
    /* Adds `value` to a stream, and sets `value` to its id. `name` is the id; or its first 8 bytes,
     * and the count is the next one; or empty, and the cluster's time gives the id. MISMATCH if it
     * is not above all earlier ones. IF_PRESENT as for INSERT. NO_VALUES: adds no element, but
     * makes the whole id `name` the highest so far; MISMATCH if an element is above it.
     * CHAINED, from level 3 on: the id's first half is that of the highest id plus 1. Its second
     * half is an odd hash of that id and the 8 bytes of `name`, so it depends on all before. */
    TORC_DO_APPEND = 22,
    /*
     * Selects the elements from rank `number` to rank `last_number`, both included; -1 is the last
     * one. Or, by flag, those between the bounds `name` and `last`, of which an empty one is open:
     *   BY_NAME    the bounds are names; not of a hash, set or list. In a sorted collection
     *              they select among the elements with the lowest score
     *   BY_SCORE   of a sorted collection: a score, which stands for all its elements; or a score
     *              and a name
     * Or, with BY_CURSOR, of a hash, set or sorted collection: those from the cursor `number` on,
     * which is 0 at first. It may exceed `limit`, and sets `number` to the next cursor; 0: the end.
     * An element that exists from the first of these actions to the last is returned once. The
     * exception is names with the same 32-bit hash that together exceed the limits of one list.
     * The cursor counts through those, so adding or removing one of them meanwhile can repeat or
     * skip another. That takes names which were chosen to collide, or values near 1 MiB.
     *
     * It passes `skip` of them and takes up to `limit`, with REVERSE from the upper end. Sets
     * `elements`, and `number` to their count. COUNTS: only `number`. REMOVES: also removes them.
     * FOLLOWS, in a map: returns in place of each value that of the element which it names, and an
     * empty one if there is none. If they are too many for one list, that is refused as TOO_LARGE;
     * with PARTLY the action takes the first ones, at least one, and sets `more`.
     */
    TORC_DO_RANGE = 23,
    /* Looks for `value` in a list, from rank `number` to `last_number`, with REVERSE from the upper
     * end. `skip`, `limit`, COUNTS and REMOVES as for RANGE; an element of the result has its rank
     * as an int64_t in `name`, and no value. With PARTLY it may set `more`, and `examined`. */
    TORC_DO_FIND = 24,
};

enum torc_action_flag {
    TORC_MUST = 1 << 0, /* any verb: a status other than OK refuses the whole list */
    TORC_IF_ABSENT = 1 << 1,
    TORC_IF_PRESENT = 1 << 2,
    TORC_IF_GREATER = 1 << 3,
    TORC_IF_LESS = 1 << 4,
    TORC_RETURNS = 1 << 5,
    TORC_WHOLE = 1 << 6,
    TORC_BY_NAME = 1 << 7,
    TORC_BY_SCORE = 1 << 8,
    TORC_BY_CURSOR = 1 << 9,
    TORC_AFTER_FIRST = 1 << 10, /* the bound `name` is not included */
    TORC_BEFORE_LAST = 1 << 11, /* the bound `last` is not included */
    TORC_REVERSE = 1 << 12,
    TORC_COUNTS = 1 << 13,
    TORC_NO_VALUES = 1 << 14, /* ELEMENT, RANGE: values are returned empty */
    TORC_REMOVES = 1 << 15,
    TORC_FOLLOWS = 1 << 16,
    TORC_PARTLY = 1 << 17,
    /* Any verb: skipped with MISMATCH, unless the action before has the same key and was OK. */
    TORC_THEN = 1 << 18,
    TORC_CHAINED = 1 << 19,
    /* From level 3 on: ELEMENT, SET, UNSET and RANGE on the records in which a stream stores the
     * consumer groups of torc-redis. Other actions do not see these, so copy them with the entries.
     * If a stream has any, a RANGE from 0 to -1 without flags and limit is TOO_LARGE. */
    TORC_GROUPS = 1 << 20,
    /* From level 3 on: BY_NAME selects among all elements of a sorted collection. Their names must
     * rise with their ranks; otherwise it is unspecified which are selected. */
    TORC_ANY_SCORE = 1 << 21,
};

/* What SET has done. */
enum torc_set_effect { TORC_SAME = 0, TORC_ADDED = 1, TORC_CHANGED = 2 };

/* Set the fields that a verb does not use to 0. */
struct torc_action {
    uint8_t verb;    /* enum torc_do */
    uint8_t type;    /* enum torc_type */
    uint16_t bucket; /* of the key; 0: "default". See torc_client_current_bucket */
    uint32_t flags;  /* enum torc_action_flag */
    struct torc_bytes key, name, last, value;
    int64_t number, last_number;
    uint32_t skip, limit; /* limit 0: all */
    uint64_t expiry;      /* as for torc_client_put_until */
};

/* The result of one action. */
struct torc_done {
    enum torc_status status;
    uint8_t type; /* enum torc_type: of the key before the action */
    bool more;
    uint32_t examined;  /* FIND: elements that it has looked at. RANGE: a stream's records */
    uint64_t version;   /* of the key when the list began; 0: it did not exist */
    uint64_t expiry_ms; /* since 1970; 0: none */
    int64_t number;
    struct torc_bytes value;
    struct torc_bytes elements; /* torc_elements_next reads them */
};

struct torc_element {
    struct torc_bytes name, value;
};

/* Takes the first of the elements. False: there is none. Any thread. */
bool torc_elements_next(struct torc_bytes *elements, struct torc_element *element);

/* Writes a score so that the order of the bytes is that of the numbers, and reads it. -0 becomes 0,
 * and a score must not be NaN. Any thread. */
void torc_score_write(double score, uint8_t bytes[TORC_SCORE_BYTES]);
double torc_score_read(const uint8_t bytes[TORC_SCORE_BYTES]);

enum torc_list_flag {
    /* The list answers as if it ran, but changes nothing. */
    TORC_LIST_TRY = 1,
    /* The versions in the results are 0. The results of a write are shorter then. */
    TORC_LIST_NO_VERSIONS = 2,
    /* A list over several partitions is refused as CHANGED if torc_client_loss_epoch of its first
     * key's bucket changes before the client sends the commit. Not within a torc_transaction. */
    TORC_LIST_UNLESS_LOSS = 4,
};

struct torc_list {
    const struct torc_action *action;
    size_t count;               /* 1 to TORC_LIST_ACTIONS_MAX */
    uint32_t flags;             /* enum torc_list_flag */
    enum torc_read_level level; /* of a list that only reads */
    uint64_t timeout_ns;        /* from the submission */
    uint64_t reserved[4];       /* 0 */
};

/* How a list ended. */
struct torc_acted {
    /*
     * DONE with status OK: all actions ran, and `done` has their results. REFUSED: none had an
     * effect. Then the status is that of the action `refused` (an EXPECT, or one with TORC_MUST),
     * or FULL, TOO_LARGE, FORBIDDEN, HELD (transactions held a key until the deadline), and so on.
     * UNKNOWN: all or none of them take effect; with TOO_OLD all did, but their results are lost.
     */
    enum torc_outcome outcome;
    enum torc_status status;
    size_t refused; /* index of the action that refused the list; SIZE_MAX: none did */
    /* If all keys are in one partition: the version of those that the list changed; else 0. */
    uint64_t version;
    const struct torc_done *done; /* one for each action if the outcome is DONE; else NULL */
    size_t count;
    uint64_t reserved[4];
};

/* `acted` and all that it points to are valid only during the callback. */
typedef void (*torc_acted_callback)(void *context, const struct torc_acted *acted);

/*
 * Submits a list. The client copies it with all its bytes, in memory that it allocates. The list
 * takes effect exactly once, or not at all. Its part in one partition has at most 1 MiB, and so
 * have the results of that part.
 *
 * A callback with an UNKNOWN outcome may call torc_client_settle, as that of a put may. The list
 * then ends as its last attempt did, and makes no other. With TOO_OLD there is nothing to settle.
 *
 * 0: submitted. -TORC_EINVAL: an action is malformed; -TORC_ETOOBIG: beyond the limits above;
 * -TORC_EAGAIN: `requests` calls are in flight; -TORC_ENOMEM. After an error there is no callback.
 */
int torc_client_act(struct torc_client *client, const struct torc_list *list,
    torc_acted_callback callback, void *context);

/*
 * The same, waiting. Returns as the synchronous calls of torc/client.h do. `acted` may be NULL;
 * what it points to is valid until the next call with this client. After -TORC_EUNKNOWN,
 * torc_settle tells the outcome, without the results.
 */
int torc_act(struct torc_client *client, const struct torc_list *list, struct torc_acted *acted);

#ifdef __cplusplus
}
#endif
#endif
