/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What replication calls for lists of actions and transactions. The bodies of requests and answers
 * are those of engine/wire/tx.h. docs/internals/store.md explains the design.
 *
 * The store checks that a body is sound. The caller checks partitions, buckets and rights. Both
 * counts of a vnode (T19) are state of the store: its snapshots, digests and divisions have them.
 *
 * Context: the worker that owns the vnodes.
 */
#ifndef KV_TX_KV_ACTIONS_H
#define KV_TX_KV_ACTIONS_H

#include "engine/store/kv/kv.h"
#include "engine/wire/tx.h"

/* Of an answer to DOUBTS. A hold fits, with all its holders and the longest keys. */
#define KV_DOUBTS_BYTES_MAX 36864u

struct kv_call {
    /* As for any operation, with its times. `value` is the body; `expiry_ms` is not used. */
    struct torc_command command;
    uint32_t account;              /* DOUBTS: only those of this account; 0: all */
    uint32_t margin_ms;            /* is added to relative expiries */
    uint32_t out_bytes;            /* DOUBTS: of the answer, unless one hold needs more */
    uint32_t results_limit;        /* a list with more bytes of results is refused; 0: none is */
    struct wire_in_doubt in_doubt; /* VERDICT: goes into the answer */
};

struct kv_outcome {
    uint16_t status;
    uint64_t version;       /* with OK: `sequence` of the command; else 0 */
    struct torc_bytes body; /* valid until the next call of the store */
    uint64_t due_ms;        /* the first expiry that an entry has set or resumed; 0: none */
    uint32_t blocks;        /* FULL: how many more the entry needs than the vnode uses */
    /* HELD: the key. It points into the request. */
    struct torc_bytes key;
    uint16_t bucket;
    bool has_groups;       /* the batch has used consumer groups */
    bool may_use_headroom; /* FULL: the batch adds no data (C11) */
};

/* Applies a committed COMMIT, HOLD, VOID or END. After FULL the entry may be applied again. */
void kv_act(
    struct kv_store *kv, uint32_t vnode, const struct kv_call *call, struct kv_outcome *outcome);

/* Answers a LOOKUP, VERDICT or DOUBTS, and changes nothing. `command.sequence` is the version of
 * the last applied entry. */
void kv_ask(
    struct kv_store *kv, uint32_t vnode, const struct kv_call *call, struct kv_outcome *outcome);

/* In the flags of any read, also of a plain one: a held key shows its old value (T12). */
#define KV_READS_LOCALLY 0x80u

/* As torc_service_ops.due, but remains do not count, since no read shows them. While there are
 * remains, it may be earlier than the first key's expiry. */
uint64_t kv_keys_due(const struct kv_store *kv, uint32_t vnode);

/* What this member knows beyond the log. Only reads of held keys ask, never entries. */
struct kv_reader {
    /* T21: true if the anchor has lately answered that this transaction is prepared. */
    bool (*is_in_doubt)(void *context, const struct wire_tx_name *name);
    /* T17: true if a key with this expiry may be overdue by the clock, or is so `for_sure`. */
    bool (*is_overdue)(void *context, uint32_t vnode, uint64_t expiry_ms, bool for_sure);
};
void kv_read_with(struct kv_store *kv, const struct kv_reader *reader, void *context);

/* ---- for the resolver ---- */

struct kv_doubts {
    uint32_t holds;          /* held keys, and places */
    uint32_t records;        /* commit records */
    uint32_t open, prepared; /* of those */
    uint32_t marked;         /* of those: they were prepared at the last kv_branches_mark already */
};
struct kv_doubts kv_doubts_of(const struct kv_store *kv, uint32_t vnode);
/* `version` is that of the last applied entry. */
void kv_branches_mark(struct kv_store *kv, uint32_t vnode, uint64_t version);

/* Call it right after a plain read or a scan was HELD. The key is valid until the next kv_act or
 * kv_ask. */
struct wire_key kv_held_key(const struct kv_store *kv, const struct torc_command *read);

/* Finds the transaction that has held the command's key the longest, other than `except`, which may
 * be NULL. The command needs its times. The result is valid until the next call of the store.
 * False: there is none. */
bool kv_hold_of(struct kv_store *kv, uint32_t vnode, const struct torc_command *at,
    const struct wire_tx_name *except, struct wire_doubt *oldest);
/* True if the transaction is a holder of the command's key. */
bool kv_is_held_by(const struct kv_store *kv, uint32_t vnode, const struct torc_command *at,
    const struct wire_tx_name *name);

struct kv_record_facts {
    uint8_t state;     /* enum wire_tx_state; NEVER: there is no record now */
    uint32_t pieces;   /* of its keys */
    uint64_t since_ms; /* when it was last written, as in struct wire_doubt */
    uint64_t open_ms;  /* for how long it had been open by then; 0 once it is decided */
};
/* Find the commit record of a transaction, and the row of keys in one of its pieces. The command's
 * key is the anchor. The row is valid until the next call of the store. */
struct kv_record_facts kv_record_of(const struct kv_store *kv, uint32_t vnode,
    const struct torc_command *at, const struct wire_tx_name *name);
struct torc_bytes kv_record_keys(const struct kv_store *kv, uint32_t vnode,
    const struct torc_command *at, const struct wire_tx_name *name, uint32_t index);

/* V3: raises the void count to at least `count`, which refuses all undecided transactions. */
void kv_void_below(struct kv_store *kv, uint32_t vnode, uint64_t count);

/* ---- removed buckets ---- */

/* T9: `forget` spares committed records, which the resolver still needs. This says what has become
 * of them, since `forget` last began with the first share. */
enum kv_spared {
    KV_SPARED_NONE,
    KV_SPARED_WAIT,  /* at least one is still there */
    KV_SPARED_AGAIN, /* one has gone: another round shows whether it was the last */
};
enum kv_spared kv_spared(const struct kv_store *kv, uint32_t vnode);

/* Returns a bucket that `matches`, and of which `forget` would delete an item in that share; or 0.
 */
uint16_t kv_find_bucket(struct kv_store *kv, uint32_t vnode, const struct torc_forget *share,
    bool (*matches)(const void *context, uint16_t bucket), const void *context);

#endif
