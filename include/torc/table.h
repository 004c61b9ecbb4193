/* SPDX-License-Identifier: BSD-3-Clause
 *
 * libtorc-table: tables of JSON documents with indexes, in a torc cluster. Link with
 * `pkg-config --libs torc-table`. Queries, documents and results are JSON text in UTF-8.
 *
 *   struct torc_table *users;
 *   struct torc_table_result result;
 *   torc_table_open(client, 0, "users", &users);
 *   if (torc_table_run(users, &(struct torc_table_call){.verb = TORC_TABLE_FIND,
 *           .query = "{\"state\": \"uk\"}", .sort = "-name", .limit = 20}, &result) == 0)
 *       puts(result.json);
 *
 * A query is an object whose conditions must all hold. It may use $eq, $ne, $gt, $gte, $lt, $lte,
 * $in, $nin, $all, $exists, $elemMatch, $and and $or, which look into arrays as in MongoDB. A plain
 * value, or an object with eq, gt, gte, lt, lte or in, never matches an array. "a.b" names a nested
 * field, and a missing field counts as null. A range matches only values of its own type. Indexes
 * change the speed of a call, never its result.
 *
 * Threads: a table belongs to its client, so the rules of torc/client.h apply to both together.
 */
#ifndef TORC_TABLE_H
#define TORC_TABLE_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_TABLE_NAME_BYTES_MAX     64u
#define TORC_TABLE_SHARDS_MAX         1024u
#define TORC_TABLE_DOCUMENT_BYTES_MAX 524288u /* as it is stored: without white space */
#define TORC_TABLE_DEPTH_MAX          100u    /* of the arrays and objects in a document */
#define TORC_TABLE_ID_BYTES_MAX       40u     /* of an _id that is a string */
#define TORC_TABLE_INDEXES_MAX        8u
#define TORC_TABLE_ITEM_INDEXES_MAX   4u   /* of those, on the items of arrays */
#define TORC_TABLE_ITEMS_MAX          128u /* per document and index; more make queries slower */
#define TORC_TABLE_SELECTED_MAX       64u  /* fields that a find selects */
#define TORC_TABLE_FIELDS_MAX         4u   /* of an index or a sort */
#define TORC_TABLE_FIELD_BYTES_MAX    127u /* of a field that a query, index or sort names */
#define TORC_TABLE_QUERY_BYTES_MAX    1048576u
#define TORC_TABLE_CONDITIONS_MAX     32u       /* fields of a query */
#define TORC_TABLE_OPERATORS_MAX      4096u     /* of a query or an update */
#define TORC_TABLE_IN_MAX             1000u     /* values of one `in` */
#define TORC_TABLE_FOUND_MAX          100000u   /* documents that one find skips and returns, */
#define TORC_TABLE_FOUND_BYTES_MAX    67108864u /* and their bytes */

struct torc_table;
struct torc_transaction;

/*
 * Each verb names the fields of struct torc_table_call that it uses, and then its result. The verbs
 * for one document take the first one that FIND would return; their count is 0 or 1.
 */
enum torc_table_verb {
    /* document: gets an _id if it has none. Result: the document. */
    TORC_TABLE_INSERT_ONE = 1,
    /* query, document: UPDATE_ONE if a document matches. Else inserts the document, with the fields
     * for which the query names one value. Calls with the same query insert only one. */
    TORC_TABLE_UPSERT = 2,
    /* query, sort, skip, after, level, fields. Result: the document, or null. */
    TORC_TABLE_FIND_ONE = 3,
    /* query, sort, skip, limit, after, level, fields. Result: an array, and a cursor if more match.
     */
    TORC_TABLE_FIND = 4,
    /* query, sort, document: sets its top-level fields, and removes those in its array "_unset".
     * Or applies its operators $set, $unset, $inc, $push and $pull, which take nested fields.
     * Result: the new document, or null. */
    TORC_TABLE_UPDATE_ONE = 5,
    /* query, document: the same for each document that matches, each by itself. Result: a count. */
    TORC_TABLE_UPDATE = 6,
    /* query, sort, document: replaces all fields but _id. Result: the new document, or null. */
    TORC_TABLE_REPLACE_ONE = 7,
    /* query, sort. Result: a count. */
    TORC_TABLE_DELETE_ONE = 8,
    /* query: deletes each document that matches, each by itself. Result: a count. */
    TORC_TABLE_DELETE = 9,
    /* Deletes all documents; the indexes stay. Result: a count. */
    TORC_TABLE_MAKE_EMPTY = 10,
    /* query, level. Result: a count. */
    TORC_TABLE_COUNT = 11,
    /* As FIND. Result: an object that says how FIND would run. */
    TORC_TABLE_EXPLAIN = 12,

    /* The following verbs take no `tx`. All but REMOVE return the table's description. A call that
     * was interrupted is continued by the same call, from any client. */

    /* shards. -TORC_EINUSE if the table exists. */
    TORC_TABLE_CREATE = 32,
    TORC_TABLE_DESCRIBE = 33,
    /* index, unique: returns when the index is ready; clients may write meanwhile. A unique index
     * exempts documents in which one of its fields is null, missing, an array or an object.
     * "tags[]" covers the items of an array; programs of release 0.2 then refuse the table. */
    TORC_TABLE_CREATE_INDEX = 34,
    /* index */
    TORC_TABLE_REMOVE_INDEX = 35,
    /* Removes the table with its documents. */
    TORC_TABLE_REMOVE = 36,
};

/* Set the fields that a verb does not use to 0. The library keeps no pointer to the texts. */
struct torc_table_call {
    enum torc_table_verb verb;
    enum torc_read_level level;
    const char *query; /* NULL: all documents */
    const char *document;
    /*
     * Fields, as "+state-name" or "state,-name": ascending by state, then descending by name. A
     * backslash makes the next character part of the name. Without `sort`, documents come in the
     * order of the fields that have a range or `in`. Ties are broken by _id, in the direction of
     * the last field.
     */
    const char *sort, *index;
    const char *after;    /* the cursor of a FIND with the same query and sort */
    uint64_t skip, limit; /* limit 0: all; more than TORC_TABLE_FOUND_MAX are an error */
    uint32_t shards;      /* 0: 64 */
    bool unique;
    /* NULL, or a transaction of the table's client (torc/tx.h) that stays open until the call has
     * ended. The call sees its earlier writes, and its own take effect with the commit. After a
     * conflict it fails with -TORC_EREFUSED and MISMATCH. */
    struct torc_transaction *tx;
    /* For each request to the cluster, and for retries after conflicts; 0: 5 s. */
    uint64_t timeout_ns;
    /* The fields to return with _id, as "name,address.city", or to leave out, as "-photo,-_id".
     * NULL: all. */
    const char *fields;
    uint64_t reserved[3]; /* 0 */
};

/* How a call ended. */
struct torc_table_result {
    /*
     *   0                 done, also if no document matched
     *   -TORC_EINVAL      the call is malformed, an operator does not fit a document, or the
     *                     bucket cannot hold a table
     *   -TORC_ETOOBIG     it is beyond one of the limits above
     *   -TORC_ENOTFOUND   there is no such table or index
     *   -TORC_EINUSE      the _id, a unique value or the table's name is taken
     *   -TORC_EREFUSED    the cluster refused a request; `status` has the reason
     *   -TORC_ETIMEDOUT   no answer in time
     *   -TORC_EUNKNOWN    a write may have taken effect, or may still do so
     *   -TORC_EIO         the table is damaged
     *   -TORC_EAGAIN, -TORC_ENOMEM, -TORC_ESTOPPED   as in torc/client.h
     *
     * A call on one document that fails with another error than EUNKNOWN has changed nothing.
     */
    int error;
    enum torc_status status;
    const char *message; /* one line on the error, or "" */
    uint64_t count;      /* documents; after an error, those that were changed before it */
    const char *json;    /* the result, with a final 0; "null" after an error */
    size_t json_bytes;
    const char *cursor; /* FIND: for `after`; NULL: no more documents match */
    /* NULL, or one line: judging by the documents that it read, the call succeeded with another
     * meaning than was probably intended. */
    const char *warning;
    uint64_t reserved[3];
};

/*
 * Makes a handle for the table `name` in a bucket (torc_client_bucket; 0 is the first). It sends
 * nothing, so the table need not exist yet. Keep the handle: it caches the table's description.
 * Slashes may divide the name, as in "shop/carts". -TORC_EINVAL: the name is too long or no UTF-8,
 * or has a control character, an empty part, or c, g, s or u as a later part; -TORC_ENOMEM.
 */
int torc_table_open(
    struct torc_client *client, uint16_t bucket, const char *name, struct torc_table **table);

/* Frees the handle, before or after its client. Calls in flight go on. NULL is allowed. */
void torc_table_close(struct torc_table *table);

/* `result` and all that it points to are valid only during the callback. */
typedef void (*torc_table_callback)(void *context, const struct torc_table_result *result);

/*
 * Submits a call; torc_client_poll runs its callback. Two calls in flight may take effect in either
 * order. 0: submitted. After an error there is no callback, and torc_table_message says why.
 */
int torc_table_submit(struct torc_table *table, const struct torc_table_call *call,
    torc_table_callback callback, void *context);

/*
 * The same, waiting. Returns result->error. `result` may be NULL; what it points to is valid until
 * the next torc_table_run with this table, or its close.
 */
int torc_table_run(
    struct torc_table *table, const struct torc_table_call *call, struct torc_table_result *result);

/* Returns the message of the last torc_table_submit that returned an error. */
const char *torc_table_message(const struct torc_table *table);

#ifdef __cplusplus
}
#endif
#endif
