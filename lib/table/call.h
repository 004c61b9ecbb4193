/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A call in flight. It runs in steps: a step sends lists, whose handlers may send more, and names
 * the next step, which runs when all lists are answered. Without a next step the call ends.
 */
#ifndef TABLE_CALL_H
#define TABLE_CALL_H

#include <sys/queue.h>

#include "engine/base/prng.h"
#include "lib/table/document.h"
#include "lib/table/plan.h"
#include "lib/table/selection.h"
#include "lib/table/store.h"
#include "lib/table/update.h"

#define TABLE_TIMEOUT_NS UINT64_C(5000000000) /* of a call that names none */
#define TABLE_ROOM_BYTES 256u /* of a buffer that most calls fill; more is allocated */

struct table_call;
typedef void table_step(struct table_call *call);
/* Gets the end of a list, also after the call has failed. False: the call fails by this end. */
typedef bool table_handler(struct table_call *call, void *subject, const struct torc_acted *acted);

TAILQ_HEAD(table_requests, table_request);

struct torc_table {
    struct table_store store;
    uint16_t bucket;
    bool bucket_has_ttl; /* when the description was last read */
    char name[TORC_TABLE_NAME_BYTES_MAX + 1];
    uint32_t users;              /* the program until it closes the handle, and each call */
    struct table_schema *schema; /* as it was last read; NULL: unknown */
    struct prng random;
    struct table_requests sent, queued; /* the store had no room for the latter */
    struct {
        int64_t last;         /* of the block */
        uint32_t left, block; /* ids */
        int64_t skip;         /* ids to pass before the next block */
        uint64_t asked_ns;
        STAILQ_HEAD(, table_call) waiting; /* the first one has asked for a block */
    } ids;
    STAILQ_HEAD(, table_call) spare; /* memory for further calls */
    uint32_t spares;
    struct table_fault refusal; /* of the last submit that failed */
    struct table_buffer kept;   /* the texts of the last torc_table_run */
};

/* A document that a search has found. */
struct table_match {
    uint8_t *data; /* its values of the query's order, then the value of its element */
    uint32_t key_bytes, value_bytes;
    uint32_t id_at; /* where the _id begins, with which those values end */
};

static inline struct torc_bytes table_match_value(const struct table_match *match)
{
    return (struct torc_bytes){match->data + match->key_bytes, match->value_bytes};
}

struct table_search {
    table_step *then;
    struct table_match *match; /* in order, when `then` runs */
    struct table_match only;   /* the match of a lookup, whose data is in `found` */
    struct table_buffer found;
    uint32_t matches, capacity;
    uint32_t wanted;
    size_t bytes;
    bool more; /* further documents match */
    /* TB14: whether a document may come twice: never; if it has moved; in the review, as a rule. */
    enum { TABLE_REPEATS_NONE, TABLE_REPEATS_FEW, TABLE_REPEATS_MANY } repeats;
    uint64_t *version;         /* of each shard, in a count that takes several lists per shard */
    struct table_buffer bound; /* if `more`: the least key that was dropped */
    uint32_t shard;            /* of a lookup */
    uint64_t claim_version;    /* of the claim that the lookup has followed; 0: none */
    struct table_name group;   /* of the last element */
    uint64_t examined, budget; /* elements; beyond a budget other than 0, another plan is better */
};

struct table_walk {
    struct table_plan plan;
    struct table_stream *stream;
    uint32_t *heap; /* the streams that have elements, by their first one */
    uint32_t streams, heaped;
    uint32_t piece;           /* elements to ask a shard for */
    uint32_t probed;          /* elements that are wanted of the names in flight; else 0 */
    uint64_t elements, bytes; /* received */
    enum { TABLE_WALK_FILLS, TABLE_WALK_GIVES, TABLE_WALK_ENDED } phase;
    const struct table_index *index; /* whose spans are read or listed */
    bool is_torn;     /* TB14: documents may have moved between two pieces of a shard */
    bool passes_lost; /* set by the caller: a missing shard counts as empty, */
    uint32_t lost;    /* and this is 1 + its number */
};

struct table_description {
    struct table_schema *found;   /* while it is being read */
    struct table_buffer refusers; /* a byte per shard; 1: it has refused the call's revision */
    uint32_t suspect;   /* 1 + a shard that is damaged unless the description has changed */
    bool is_read;       /* by this call; else the call has the cached one */
    bool is_published;  /* the last table_publish took effect */
    bool is_sent_alone; /* a full partition has refused the transaction of TB10 */
};

struct table_repair {
    enum {
        TABLE_REPAIR_SURVEY,
        TABLE_REPAIR_ELEMENTS,
        TABLE_REPAIR_DOCUMENTS,
        TABLE_REPAIR_ENDED
    } phase;
    /* As of the survey: */
    uint32_t incarnation, numbers, lost_shards;
    uint64_t loss_epoch, highest_revision;
    int64_t highest_id;
    bool has_misfit; /* a shard had another revision than the description */
};

struct table_sweep {
    struct table_lane *lane;
    uint32_t lanes, begun;
    uint64_t job, loss_epoch;
    struct table_name to;
    uint32_t flags;
    void (*visit)(struct table_call *call, struct table_lane *lane);
};

struct table_warning {
    struct table_buffer text;       /* the first one */
    table_step *then;               /* after table_warn_inspect */
    uint64_t selected;              /* bit i: a document had field i of the selection; */
    uint8_t keys;                   /* of the sort or the new index */
    bool has_sort;                  /* the caller has named one */
    bool has_filtered, has_ordered; /* any document */
    bool has_swept;                 /* the table, to build an index */
};

struct table_call {
    struct torc_table *table;
    struct torc_table_call given; /* without its texts */
    struct table_extras extras;
    torc_table_callback callback;
    void *context;
    json_t *document;                  /* NULL also while an insert is in flight */
    struct table_update *update;       /* NULL unless `document` has operators */
    struct table_selection *selection; /* NULL: all fields */
    uint64_t token;

    struct table_schema *schema; /* changes only between steps */
    uint32_t pending;            /* lists in flight; a wait for an id counts as one */
    table_step *begin;           /* the first step, and the one after the description was read */
    table_step *next;
    table_step *undo;      /* runs once after a failure */
    bool is_stale;         /* the next step reads the description */
    uint64_t conflicts_ns; /* since when it makes no progress; 0: it does */
    STAILQ_ENTRY(table_call) waiting;

    enum torc_status status;
    uint64_t count;
    struct table_buffer json, cursor, scratch;

    struct table_warning warning;
    struct table_description description;
    struct table_search search;
    struct table_walk walk;
    struct table_sweep sweep;
    struct table_write *write; /* a list */
    int64_t id;                /* that the call was given */
    uint32_t collisions;       /* of such ids with those that users chose */
    bool has_searched_again;   /* an upsert, after a duplicate */
    struct {
        bool is_used;
        uint64_t version, loss_epoch;
    } guard;
    uint16_t index; /* the number of the one that the call builds or removes */
    bool has_built; /* it has begun to build that index */
    struct {
        uint64_t documents, elements, claims, problems, repaired;
        json_t *examples;
    } check;
    struct table_repair repair;

    /* The rest is large and mostly unused, so a new call is zeroed only up to query.order.field. */
    struct table_query query;
    struct table_fields fields; /* of an index */
    struct table_fault fault;
    struct table_fault deferred; /* the call ends with it after its last step */
    uint8_t json_room[TABLE_ROOM_BYTES], scratch_room[TABLE_ROOM_BYTES],
        found_room[TABLE_ROOM_BYTES];
};

/* ---- call.c ---- */

/* Sends a list at the call's read level, in its transaction or outside of it. The actions get
 * the table's bucket. After a failure of the call it sends nothing. */
void table_send(struct table_call *call, struct torc_action *action, size_t count,
    table_handler *handler, void *subject);
void table_send_outside(struct table_call *call, struct torc_action *action, size_t count,
    table_handler *handler, void *subject);

/* The handler of a list whose results do not matter. */
table_handler table_ignore;

/* Returns the index of the action whose condition refused the list, or SIZE_MAX. */
size_t table_refuser(const struct torc_acted *acted);

/* Makes the call fail once its lists are answered. The first failure counts. */
__attribute__((format(printf, 3, 4))) void table_fail(
    struct table_call *call, int error, const char *format, ...);
/* The same for the end of a list that cannot have changed a document. */
void table_fail_by(struct table_call *call, const struct torc_acted *acted);

/* Fails for lack of memory unless `has`, which it returns. A macro, for the static analyzer. */
#define TABLE_HAS_MEMORY(call, has)                                                                \
    ((has) || (table_fail(call, -TORC_ENOMEM, "out of memory"), false))

/* Parses the value of a document's element. NULL: the call has failed. */
json_t *table_load(struct table_call *call, struct torc_bytes value);

/* Runs the steps of a call that has no list in flight, and ends it after the last one. */
void table_continue(struct table_call *call);

/* After a conflict. False: they have lasted too long, and the call has failed. */
bool table_may_retry(struct table_call *call);
void table_progress(struct table_call *call, uint64_t finished);

static inline struct torc_action table_action(
    enum torc_do verb, const struct table_key *key, struct torc_bytes name)
{
    return (struct torc_action){.verb = (uint8_t)verb,
        .type = verb >= TORC_DO_ELEMENT ? TORC_TYPE_MAP : TORC_TYPE_NONE,
        .key = table_key_bytes(key),
        .name = name};
}

#define TABLE_NO_NAME       ((struct torc_bytes){0})
#define TABLE_REVISION_NAME ((struct torc_bytes)TORC_TEXT("r"))

/* ---- warn.c ---- */

/* The first warning of a call counts. */
__attribute__((format(printf, 2, 3))) void table_warn(
    struct table_call *call, const char *format, ...);
/* True if the query matches a stored document. Notes what may deserve a warning. */
bool table_matches(struct table_call *call, const json_t *document);
/* Note that for call->document; a document that is sorted or indexed; one that is returned. */
void table_warn_of_update(struct table_call *call);
void table_warn_of_keys(struct table_call *call, const json_t *document);
void table_warn_of_selection(struct table_call *call, const json_t *document);
/* Reads some outliers of the query's index, and continues with warning.then. */
table_step table_warn_inspect;
/* Returns the warning of a call that has ended, or NULL. */
const char *table_warning(struct table_call *call);

/* ---- description.c ---- */

/* Reads the description, and continues with call->begin. */
table_step table_description_ask;
/* TB10, TB12: writes the description with its copies, and raises the first and the last shard. The
 * first action refuses the list unless the description has schema->version. */
void table_description_send(
    struct table_call *call, const struct table_schema *schema, table_handler *handler);
/* Replaces the description, unless another client was faster, and begins again. Frees `next`. */
void table_publish(struct table_call *call, struct table_schema *next);
void table_description_free(struct table_description *description);

/* TB11: the bucket's loss epoch; whether it differs from that of the description. */
uint64_t table_loss_epoch(const struct table_call *call);
bool table_has_new_loss(const struct table_call *call);
/* TB11: true if the index is unique, and only its elements tell which values are taken. */
bool table_may_lack_claims(const struct table_call *call, const struct table_index *index);

/* TB2: returns the action that refuses a list unless the shard has the call's revision. */
struct torc_action table_expect_revision(const struct table_call *call, const struct table_key *key,
    uint8_t revision[TABLE_REVISION_BYTES]);
/* TB2: checks a shard's element "r". False: the call will begin again, with a new description. */
bool table_revision_fits(struct table_call *call, uint32_t shard, const struct torc_done *done);
/* TB2: call when a shard has refused table_expect_revision. The call reads the description, raises
 * the shard to it, and begins again. */
void table_revision_refused(struct table_call *call, uint32_t shard);
/* Raises all shards to the call's revision, for the step `then`. */
void table_raise_all(struct table_call *call, table_step *then);

/* ---- walk.c ---- */

/* Begins to read the spans of a plan from all shards, at first about `wanted` elements. */
void table_walk_begin(struct table_call *call, struct table_plan plan, uint64_t wanted);
/* TB14: begins to read by rising _id, from about that in query.after on; the query gets this order.
 * The walk gives each document once that matches until its end, and maybe others. */
void table_walk_by_id(struct table_call *call);
/* TB14: replaces a torn walk by one that gives the documents in its spans again, for the shards
 * that have changed. It misses none that stays within the spans. */
void table_walk_review(struct table_call *call);
/* Gives the next element with its document, valid until the next call. False: the walk has ended,
 * or it waits for lists that it has sent. */
bool table_walk_next(struct table_call *call, struct torc_element *element);
void table_walk_free(struct table_walk *walk);
/* Returns the action that selects a span. */
struct torc_action table_span_action(const struct table_key *key, const struct table_span *span);

/* Begins a list on the spans of the walk's plan: reads the revision, and counts outliers. Returns
 * the number of actions. */
#define TABLE_HEAD_ACTIONS (1 + TABLE_OUTLIERS_MAX)
uint32_t table_head_put(
    const struct table_call *call, const struct table_key *key, struct torc_action *list);
/* TB2, TB15: returns the results behind those actions. NULL: the call will begin again. */
const struct torc_done *table_head_check(
    struct table_call *call, uint32_t shard, const struct torc_acted *acted);

/* ---- find.c ---- */

/* Finds the first `wanted` documents of the query, for the step `then`. */
void table_search(struct table_call *call, uint32_t wanted, table_step *then);
void table_search_free(struct table_search *search);
table_step table_find, table_count, table_explain;

/* ---- write.c ---- */

#define TABLE_WRITE_ACTIONS (5 + 5 * TORC_TABLE_INDEXES_MAX)

/* The change of one document. */
struct table_write {
    struct table_write *next;
    /* NULL: there is, or will be, no document. While the list is in flight, both exist only as
     * `old_value` and `value`, which take a fraction of the memory. */
    json_t *old, *new;
    struct table_buffer old_value; /* of the element of `old` */
    /* Runs if the document is no longer `old`; if `new` has an _id or unique value that is taken,
     * which `why` names. */
    void (*changed)(struct table_call *call, struct table_write *write);
    void (*taken)(struct table_call *call, struct table_write *write, const char *why);
    /* Set by table_write_send: */
    struct table_name name;
    uint32_t shard;
    struct table_buffer value;
    bool is_postponed; /* it has not taken effect, and the call reads the description */
    uint8_t unbuilt;   /* bit i: index i is known to lack the element of `old` */
    const struct table_index *index; /* in which a value is taken; NULL: the _id is */
    enum { TABLE_WITH_CLAIMS, TABLE_WITHOUT_CLAIMS, TABLE_LEAVING_CLAIMS } claims; /* its list */
    /* For claim.c. `owner` is the document that has the value; NULL: the claim has gone. */
    void (*judged)(struct table_call *call, struct table_write *write, const json_t *owner);
    uint64_t claim_version;
    /* TB11, for table_claims_verify: */
    uint64_t loss_epoch;
    struct table_write_shard {
        struct table_write *write;
    } * asked;        /* one per shard: the subjects of the lists */
    uint32_t pending; /* of those lists */
    json_t *owner;    /* of the new value; NULL: none was found */
    uint8_t unowned;  /* bit i: `old` does not own the claim of its value in index i */
    struct {
        uint8_t verb, index;
    } sent[TABLE_WRITE_ACTIONS];
    uint16_t items_at, items; /* the actions on elements of items, which `sent` leaves out */
    uint8_t old_room[TABLE_ROOM_BYTES], room[TABLE_ROOM_BYTES]; /* not zeroed */
};

/* TB1: sends the change. If it takes effect, the call's count rises. */
void table_write_send(struct table_call *call, struct table_write *write);
/* The same after table_claims_verify. */
void table_write_send_verified(struct table_call *call, struct table_write *write);
/* The same for a delete whose claims are loose. They are released afterwards. */
void table_write_send_alone(struct table_call *call, struct table_write *write);
/* Writes that two documents have the same values in a unique index. `owner` is an _id as JSON. */
void table_duplicate_text(const struct table_index *index, const json_t *document,
    struct torc_bytes owner, char text[TABLE_MESSAGE_BYTES]);
struct table_key table_guard_key(const struct table_call *call);

/* ---- claim.c ---- */

/* The value of a claim is one of these bytes, and the _id of its owner as JSON. */
#define TABLE_CLAIM_FIRM  '='
#define TABLE_CLAIM_LOOSE '?'

static inline struct torc_bytes table_claim_owner(struct torc_bytes claim)
{
    return claim.bytes != 0 ? (struct torc_bytes){(const char *)claim.data + 1, claim.bytes - 1}
                            : claim;
}

static inline bool table_claim_is_loose(struct torc_bytes claim)
{
    return claim.bytes != 0 && *(const char *)claim.data == TABLE_CLAIM_LOOSE;
}

/* Replaces the buffer's content by the value of a firm claim of this document. */
void table_claim_put(struct table_buffer *buffer, const json_t *document);
/* The following use call->scratch. */
bool table_claim_is_of(struct table_call *call, struct torc_bytes claim, const json_t *document);
/* Returns the key of a document's claim; an empty one if it has none, or is NULL. */
struct table_key table_claim_of(
    struct table_call *call, const struct table_index *index, const json_t *document);
/* Returns the name of the owner's element. */
struct table_name table_claim_document(struct table_call *call, struct torc_bytes claim);

/* Returns, or reads, the claim in write->index: of the new document, or of one that is deleted. */
struct table_key table_write_claim(struct table_call *call, const struct table_write *write);
void table_claim_ask(struct table_call *call, struct table_write *write, table_handler *handler);
/* Deletes that claim unless its owner has the value. Then calls write->judged. */
void table_claim_judge(
    struct table_call *call, struct table_write *write, const struct torc_done *claim);
/* TB11: searches the indexes that may lack claims for the new values. Calls write->judged with the
 * owner of one, or else table_write_send_verified. */
void table_claims_verify(struct table_call *call, struct table_write *write);
/* The steps before and after table_write_send_alone; the first one calls it. */
void table_claims_loosen(struct table_call *call, struct table_write *write);
void table_claims_release(struct table_call *call, struct table_write *write);

/* ---- change.c ---- */

table_step table_insert, table_upsert, table_change_one, table_change_many;
void table_writes_free(struct table_call *call);

/* ---- sweep.c ---- */

#define TABLE_LANE_ACTIONS 64u

/* The way through one shard. */
struct table_lane {
    uint32_t shard;
    struct table_key key;
    struct table_name done, taken; /* the last name that is done; that was taken */
    struct table_buffer piece;
    struct torc_bytes rest;
    uint32_t limit, batch; /* elements to ask for; that were taken and are not done */
    bool is_last, is_done;
    /* For the visitor: */
    uint32_t pending;
    bool has_conflict;
    struct table_subject {
        struct table_lane *lane;
        struct torc_element document;
        const struct table_index *index;
        enum table_lack { TABLE_LACKS_NOTHING, TABLE_LACKS_ELEMENT, TABLE_LACKS_CLAIM } lack;
        uint64_t expected; /* a hash of the value of that element or claim */
        uint64_t claim_version;
    } subject[TABLE_LANE_ACTIONS];
};

/*
 * Calls `visit` with the elements that have this prefix, in all shards. `flags` are for RANGE. The
 * visitor takes some elements, and at once or later calls table_lane_done or table_lane_repeat. A
 * sweep with the same `job` as the last one continues that, unless data was lost since.
 */
void table_sweep(struct table_call *call, uint32_t job, struct table_name prefix, uint32_t flags,
    void (*visit)(struct table_call *call, struct table_lane *lane));
bool table_lane_take(struct table_lane *lane, struct torc_element *element);
void table_lane_done(struct table_call *call, struct table_lane *lane);
/* Reads the elements again that were taken. */
void table_lane_repeat(struct table_call *call, struct table_lane *lane);
/* Does so if a condition or its size has refused the list. False: it ended for another reason. */
bool table_lane_refused(
    struct table_call *call, struct table_lane *lane, const struct torc_acted *acted);
void table_sweep_free(struct table_sweep *sweep);
/* Returns the action that refuses a list if this document has changed. */
struct torc_action table_expect_token(const struct table_key *key, struct torc_element document);

/* ---- index.c ---- */

table_step table_create_index, table_remove_index;
/* Removes the elements and claims of an index that no write maintains any more. */
void table_purge(struct table_call *call, const struct table_index *index);

/* ---- create.c ---- */

table_step table_create, table_describe, table_remove;

/* ---- check.c ---- */

table_step table_check;
/* Its parts, which correct what they find if the verb is TABLE_REPAIR. They name no next step. */
table_step table_check_clear, table_check_documents, table_check_elements, table_check_report;

/* ---- repair.c ---- */

table_step table_repair;
/* TB11: publishes the bucket's loss epoch if all shards fit the description, and begins again. */
table_step table_loss_record;
/* True if the call is a repair that completes this index. */
bool table_repair_covers(const struct table_call *call, const struct table_index *index);

#endif
