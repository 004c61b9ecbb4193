/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the plans of hashes, lists, sets, sorted sets and streams share. A plan first tries its
 * whole command in one round. If that is too large, a batch divides its words, and a selection
 * divides a range of elements. tools/common/redis_layout.h says how values are stored.
 */
#ifndef REDIS_TYPES_COLLECTION_H
#define REDIS_TYPES_COLLECTION_H

#include "tools/common/redis_layout.h"
#include "tools/redis/commands/command.h"
#include "tools/redis/protocol/numbers.h"

#define ERROR_NO_KEY       "ERR no such key"
#define ERROR_NOT_POSITIVE "ERR value is out of range, must be positive"
#define ERROR_LOWEST_NUMBER                                                                        \
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"

/* Flags for the tables of commands. */
#define READS       COMMAND_READONLY
#define READS_FAST  (COMMAND_READONLY | COMMAND_FAST)
#define WRITES      COMMAND_WRITE
#define WRITES_FAST (COMMAND_WRITE | COMMAND_FAST)

/* ---- words ---- */

/* Reads word `i` as a whole number. False, after an error. */
bool plan_number(struct plan *plan, uint32_t i, int64_t *number);

/* The same for a number of at least `min`, with `error` for anything else. */
bool plan_number_from(
    struct plan *plan, uint32_t i, int64_t min, const char *error, int64_t *number);

/* Replies that the command `name` has too few or too many words. */
enum plan_next plan_refuse_arity(struct plan *plan, const char *name);

/* ---- keys and members ---- */

static inline void plan_look(struct plan *plan, struct word key)
{
    (void)plan_add(plan, TORC_DO_LOOK, TORC_TYPE_NONE, key);
}

/* True, after an error, if the key of an action exists and has another type. */
bool plan_other_type(struct plan *plan, const struct torc_done *done, enum torc_type type);

/* True, after an error, if the first action of the round before has met another type. */
static inline bool plan_met_other_type(struct plan *plan)
{
    return plan->count != 0 && plan_wrong_type(plan, plan->done);
}

/* Adds an action on a field or member. */
struct torc_action *member_find(
    struct plan *plan, enum torc_do verb, enum torc_type type, struct word key, struct word text);

/* Adds a SET of a field or member. */
struct torc_action *member_set(
    struct plan *plan, enum torc_type type, struct word key, struct redis_member member);

/* Returns the value or score that an ELEMENT has found for `text`. */
struct torc_bytes member_payload(
    enum torc_type type, struct word text, const struct torc_done *done);

struct torc_bytes score_payload(struct plan *plan, double score);
double score_of(struct torc_bytes payload);

/* ---- batches: a command with one action for each of many items ---- */

struct batch {
    uint32_t from, to, total; /* items `from` to `to` - 1 are in the current round */
    int64_t sum;              /* for the plan */
};

/* Moves to the items of the next round. False: all are done. */
bool batch_next(const struct plan *plan, struct batch *batch, uint32_t total);

/* What a plan returns after it has added the actions of these items. */
enum plan_next batch_reads(const struct batch *batch);
enum plan_next batch_writes(const struct batch *batch);

/* ---- selections: the elements of a RANGE, in as many pieces as it takes ---- */

struct piece {
    const struct piece *next;
    struct torc_bytes elements;
};

struct selection {
    struct piece *first, *last;
    int64_t count; /* elements so far */
    bool is_asked, is_whole;
    bool exists; /* the key */
};

/* Returns a RANGE of all elements, which the caller may narrow. */
struct torc_action range_of(const struct plan *plan, enum torc_type type, struct word key);

/* Lets a range select nothing. It still tells whether the key exists, and has the type. */
void range_clear(struct torc_action *range);

/* Lets a range pass `skip` elements and take up to `limit`; a negative limit is none. */
void range_limit(struct torc_action *range, int64_t skip, int64_t limit);

/* Adds the action for what the selection still lacks of `range`, which is the same in all rounds.
 */
enum plan_next selection_ask(
    struct plan *plan, struct selection *selection, const struct torc_action *range);

/* Adds the elements of a result, and sets is_whole unless it has `more`. */
void selection_take(struct plan *plan, struct selection *selection, const struct torc_done *done);

/* Does both for a plan whose rounds have no other action. False: the plan returns `next`. */
bool selection_complete(struct plan *plan, struct selection *selection,
    const struct torc_action *range, enum plan_next *next);

/* For a plan that adds actions after these. */
static inline enum plan_next and_more(enum plan_next next)
{
    return next == PLAN_LAST ? PLAN_MORE : next;
}

struct walk {
    const struct piece *piece, *last;
    struct torc_bytes rest;
};

struct walk walk_of(const struct selection *selection);
/* False: there is no further element. */
bool walk_next(struct walk *walk, struct torc_element *element);

/* ---- replies ---- */

enum shape {
    SHAPE_COUNT,  /* only how many there are */
    SHAPE_TEXTS,  /* an array of fields or members */
    SHAPE_SET,    /* the same, as a set in RESP3 */
    SHAPE_VALUES, /* an array of the values of a hash or list */
    SHAPE_FLAT,   /* an array of each member and its value or score in turn */
    SHAPE_MAP,    /* the same, as a map in RESP3 */
    SHAPE_NESTED, /* an array of pairs */
    SHAPE_PAIRS,  /* NESTED in RESP3, else FLAT */
};

/* Announces `count` members, which follow by reply_member. */
void reply_members(struct reply *reply, enum shape shape, size_t count);
void reply_member(
    struct reply *reply, enum shape shape, enum torc_type type, struct redis_member member);
/* The elements of a selection, without and with their announcement. */
void reply_selected(
    struct reply *reply, enum shape shape, enum torc_type type, const struct selection *selection);
void reply_selection(
    struct reply *reply, enum shape shape, enum torc_type type, const struct selection *selection);

static inline void reply_bytes(struct reply *reply, struct torc_bytes bytes)
{
    reply_string(reply, bytes.data, bytes.bytes);
}

/* ---- whole plans on the key that is word 1 ---- */

/* Replies with the elements of a range. */
enum plan_next plan_range(struct plan *plan, struct torc_action range, enum shape shape);

/* Replies with the number of elements. */
enum plan_next plan_length(struct plan *plan, enum torc_type type);

/* Removes the members that are named from word 2 on, and replies with their number. */
enum plan_next plan_remove(struct plan *plan, enum torc_type type);

enum finding {
    FINDS_PRESENCE, /* 1 or 0 */
    FINDS_PAYLOAD,  /* the value or score, or null */
    FINDS_LENGTH,   /* of the value */
};

/* Finds the member that is word 2. */
enum plan_next plan_find_one(struct plan *plan, enum torc_type type, enum finding finding);
/* Finds those from word 2 on, and replies with an array. */
enum plan_next plan_find_each(struct plan *plan, enum torc_type type, enum finding finding);

/* members.c: HSCAN and its like, HRANDFIELD and its like, and SPOP. */
enum plan_next plan_scan_members(struct plan *plan, enum torc_type type);
enum plan_next plan_random_members(struct plan *plan, enum torc_type type);
enum plan_next plan_pop_random(struct plan *plan);

/* ---- algebra.c: a result that replaces the key of word 1 ---- */

struct item {
    struct word text;
    double score;
    uint32_t input; /* the index of the key that it came from */
};

/* Writes the next of the items, and at last replies with their number. `batch` is all 0 at first.
 */
enum plan_next plan_store(struct plan *plan, struct batch *batch, enum torc_type type,
    const struct item *item, uint32_t count);

#endif
