/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients that use one table at random, over any store, and check what its rules promise:
 *
 *   - An update that was answered is not lost to the update of another field (D1).
 *   - A query finds the documents whose values never change, whatever happens to indexes (D2, D3).
 *   - Upserts with the same query make one document (D5).
 *   - At the end, documents, index elements and claims agree (D1 to D4).
 *
 * Any call may time out or end as unknown.
 */
#ifndef HARNESS_TABLE_LOAD_H
#define HARNESS_TABLE_LOAD_H

#include "engine/base/prng.h"
#include "lib/table/schema.h"
#include "lib/table/store.h"

#define TABLE_LOAD_CLIENTS 16u
#define TABLE_LOAD_FIXED   6u /* documents that are never deleted */

struct table_load {
    bool stops;   /* set by the caller: no further random calls, and then the checks */
    bool is_calm; /* set by the caller: memory that is short stays so */
    bool has_ended;
    bool is_checked;                   /* else it has ended since the table found no memory */
    char refusal[TABLE_MESSAGE_BYTES]; /* of the last call that failed */
    char failure[640];                 /* "": no rule is broken */
    uint64_t timeout_ns;
    uint64_t calls, done, builds; /* that began; that ended well; of indexes */

    struct prng random;
    char name[TORC_TABLE_NAME_BYTES_MAX + 1];
    uint32_t clients, busy;
    uint32_t phase, at; /* of the steps before and after the random calls */
    uint32_t checker;   /* the client that made the last check */
    uint64_t upserts;
    struct table_key *claim;
    struct torc_bytes *claim_bytes;
    struct table_load_client {
        struct table_load *load;
        struct torc_table *table;
        bool is_busy;
        uint32_t kind, subject;                   /* of its call */
        int64_t sent, answered[TABLE_LOAD_FIXED]; /* its field in the fixed documents */
    } client[TABLE_LOAD_CLIENTS];
};

struct table_load *table_load_new(uint64_t seed, const char *name);
/* Adds a client; they are numbered from 0. */
void table_load_join(struct table_load *load, const struct table_store *store);
/* Lets a client begin a call, unless it is busy. */
void table_load_step(struct table_load *load, uint32_t client);
/* No call may be in flight. NULL is allowed. */
void table_load_free(struct table_load *load);

#endif
