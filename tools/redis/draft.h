/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A draft is a transaction that is not committed yet: the actions so far, and what the cluster has
 * said about them.
 *
 * The result of an action follows from its key's version and from the earlier writes to that key.
 * The draft remembers each result under these, so it stays right whatever else the transaction
 * does. That allows guesses: a runner goes on behind an action whose result is not known, asks the
 * cluster about all such actions at once, and goes back. A wrong guess only wastes a question.
 *
 * The commit expects the version of each key whose results were used.
 */
#ifndef REDIS_DRAFT_H
#define REDIS_DRAFT_H

#include "tools/redis/record.h"
#include "tools/redis/scratch.h"

#define DRAFT_KEYS_MAX (4 * TORC_LIST_KEYS_MAX) /* those of wrong guesses included */

enum draft_mark { DRAFT_SCRIPT, DRAFT_GUESS, DRAFT_MARKS };

/* Of draft->table. */
struct draft_link {
    struct draft_link *next;
    uint64_t hash;
};

/* An action at one place in the history of its key. */
struct draft_node {
    struct draft_link link;
    const struct draft_node *before; /* the last write to the key before it, or NULL */
    struct torc_bytes encoded;
    struct torc_action action;
    struct torc_done done;
    bool is_known;
};

struct draft_entry {
    struct draft_node *node;
    struct draft_key *key;
    uint32_t before;        /* the key's entry before this one, from 1; 0: none */
    bool is_question;       /* a read: it is no part of the commit */
    struct torc_done *into; /* gets its result from the commit; or NULL */
};

/* What the actions so far have made of a key. */
struct draft_state {
    struct record record;
    struct draft_value *value; /* has record.value, if that is written */
    const struct draft_node *last;
    uint32_t entry;  /* the last one, from 1 */
    bool has_record; /* else it is as `look` says */
    bool is_logged;  /* entries have changed it, so the record is outdated */
    bool is_read;    /* the commit expects its version */
    bool is_wanted;  /* a result is not known */
    bool wants_value;
};

struct draft_key {
    struct draft_link link;
    struct draft_key *next;
    struct torc_action name; /* only key and bucket */
    /* What the cluster has said. */
    bool is_watched, is_asked, has_look, has_value;
    uint64_t version; /* if is_watched or is_asked */
    struct torc_done look;
    struct torc_bytes value;
    struct draft_state state, saved[DRAFT_MARKS];
    uint32_t saved_at[DRAFT_MARKS]; /* the mark for which `saved` counts */
};

/* All 0 but for the budgets: empty. */
struct draft {
    struct scratch memory;
    struct buffer log;     /* struct draft_entry */
    struct buffer encoded; /* one action */
    struct draft_link **table;
    uint32_t slots, links;
    struct draft_key *keys;
    uint32_t key_count;
    uint32_t mark[DRAFT_MARKS];
    size_t log_at[DRAFT_MARKS];
    uint64_t now_ms;
    bool has_writes;   /* also among the guesses */
    bool lacks_memory; /* then nothing else counts */
    bool is_full;      /* it has DRAFT_KEYS_MAX, and another key was needed */
};

void draft_init(struct draft *draft, struct buffer_budget *budget, uint64_t now_ms);
void draft_free(struct draft *draft);

/* Lets the commit expect this version. False: it expects another one already. */
bool draft_watch(struct draft *draft, uint16_t bucket, struct torc_bytes key, uint64_t version);

enum draft_use {
    DRAFT_NEEDS_RESULTS,
    DRAFT_DEFERS,       /* the commit fills in those results that are not at hand */
    DRAFT_DEFERS_PARTLY /* the same, and a write may keep its flag TORC_PARTLY */
};

/* Adds actions, and fills in their results, whose bytes go to `memory`. False: not all are known.
 */
bool draft_apply(struct draft *draft, const struct torc_action *action, uint32_t count,
    enum draft_use use, struct torc_done *done, struct scratch *memory);

/* Notes the present state, and returns to it. A return to DRAFT_SCRIPT undoes no read. */
void draft_mark(struct draft *draft, enum draft_mark mark);
void draft_return(struct draft *draft, enum draft_mark mark);

/* Copies the bytes of a result. False: no memory. */
bool draft_keep(struct torc_done *done, struct scratch *memory);

/* ---- draft_lists.c ---- */

struct draft_list {
    struct torc_action *action;
    uint32_t count;
    bool writes;
    /* Of a question. */
    struct draft_key *key;
    struct draft_node **node; /* NULL for the LOOK and GET that are about the key as it is */
    /* Of a commit: the results of action i go to into[i], unless that is NULL. */
    struct torc_done **into;
    uint32_t watched, expected; /* it begins with so many EXPECTs, those of WATCH first */
};

enum draft_verdict { DRAFT_AGREES, DRAFT_CHANGED, DRAFT_WATCH_BROKEN };

/* Makes the list that asks for the unknown results of a key that is wanted. False: no memory. */
bool draft_question(const struct draft *draft, struct draft_key *key, struct scratch *memory,
    struct draft_list *list);

/* Takes the results of a question. */
enum draft_verdict draft_learn(
    struct draft *draft, const struct draft_list *list, const struct torc_done *done);

/* Returns how many keys the commit would have. */
uint32_t draft_keys_used(const struct draft *draft);

/* Makes the list that commits the draft. It has no action if none is needed. False: no memory. */
bool draft_commit(const struct draft *draft, struct scratch *memory, struct draft_list *list);

#endif
