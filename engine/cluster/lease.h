/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Leases (rule 6): the leader's table of them (`book`), and the member's own lease (`keep`). Pure.
 *
 *   member                                leader
 *   asks (serial), notes its time  ---->  notes the request and the newest heartbeat round
 *                                         a majority answers a later round in its term
 *   until = own sending + length   <----  grants (serial, newest committed epoch)
 *
 * The leader may propose a ring without a member when that member's lease has ended here. The
 * member counts from its sending, which was before the request was noted, and this clock runs at
 * most `drift` faster than the member's. A new leader knows no earlier leases. They were granted
 * after a round that a majority answered before this leader's election, and requested before that
 * round. So they end one lease length after the election at the latest. If another leader may have
 * granted longer ones, call lease_book_inherit.
 *
 * The table's time advances by at most `stride_ns` between two calls. So a clock that jumps
 * forward, or a process that was paused, does not end leases early. One jump within a lease gains
 * at most one stride, and the leader waits that much longer.
 *
 * Context: control's thread.
 */
#ifndef CLUSTER_LEASE_H
#define CLUSTER_LEASE_H

#include <stdbool.h>

#include "engine/base/arena.h"

#define LEASE_REQUESTS 32u /* requests that a member remembers; a power of 2 */

struct lease_config {
    uint64_t length_ns; /* of the leases that this leader grants */
    uint32_t drift_ppm; /* by which any member's clock may be fast or slow */
    uint64_t stride_ns; /* largest advance of the book's time between two calls */
};

/* ---- the leader's book ---- */

struct lease_holder {
    uint64_t incarnation; /* of the member that sent the request */
    uint64_t serial;      /* of its newest request; 0: none is open */
    uint64_t round;       /* the request needs a round after this one */
    uint64_t asked_at;    /* the book's time */
    uint64_t end_at;      /* all leases granted to the slot have ended then, drift counted */
    bool blocked;         /* a proposed command removes the member */
};

struct lease_book {
    struct lease_config config;
    struct lease_holder *holder; /* [slots], by slot of the cluster state */
    uint16_t slots;
    bool leading;
    uint64_t at;      /* the book's time */
    uint64_t now_ns;  /* the clock when it was last looked at */
    uint64_t led_at;  /* the book's time at the election */
    uint64_t wait_at; /* leases that others granted, none longer than length_ns, have ended then */
};

void lease_book_create(struct lease_book *book, struct arena *arena,
    const struct lease_config *config, uint16_t slots);

/* Call at the start of each loop, before anything else. */
void lease_book_clock(struct lease_book *book, uint64_t now_ns);

/* Call after an election. Forgets all leases, and waits for those of earlier leaders. */
void lease_book_lead(struct lease_book *book);
void lease_book_follow(struct lease_book *book);
/* The slot's member may have a lease of that length from a leader before this one. */
void lease_book_inherit(struct lease_book *book, uint16_t slot, uint64_t length_ns);

/* Notes a member's request. `round` is the newest heartbeat round that was started. */
void lease_book_request(
    struct lease_book *book, uint16_t slot, uint64_t incarnation, uint64_t serial, uint64_t round);

/* Stops grants to a member whose removal is proposed; resumes them once that is decided. */
void lease_book_block(struct lease_book *book, uint16_t slot);
void lease_book_unblock(struct lease_book *book, uint16_t slot);

/*
 * Grants an open request, once. `confirmed`: the newest round that a majority answered in this
 * term; `incarnation`: the slot's, as far as entries are applied, if it is up, else 0. Returns the
 * serial of the request, 0: nothing to grant. Only for a leader that committed in its term.
 */
uint64_t lease_book_grant(
    struct lease_book *book, uint16_t slot, uint64_t confirmed, uint64_t incarnation);

/* True if this node leads and every lease of the slot has ended. */
bool lease_book_ended(const struct lease_book *book, uint16_t slot);

/* Returns when the slot's leases end, by the clock; now_ns if they have ended. */
uint64_t lease_book_ends_ns(const struct lease_book *book, uint16_t slot);

/* ---- the member's side ---- */

struct lease_keep {
    uint64_t serial;                  /* of the newest request */
    uint64_t void_to;                 /* requests up to this one are void: the clock went back */
    uint64_t sent_ns[LEASE_REQUESTS]; /* by serial */
    uint64_t now_ns;
    uint64_t until_ns; /* of the best lease granted; 0: none */
    uint64_t epoch;    /* that it names */
};

/* Takes the host's clock, which may go back. True if it did: then all leases are void. */
bool lease_keep_clock(struct lease_keep *keep, uint64_t now_ns);

/* Notes a request that is sent now. Returns its serial. */
uint64_t lease_keep_request(struct lease_keep *keep);

/* Sets *age_ns to the time since that request was sent. False: it is not known any more. */
bool lease_keep_age(const struct lease_keep *keep, uint64_t serial, uint64_t *age_ns);

/* Notes a grant. True if the lease has changed: then publish until_ns and epoch. */
bool lease_keep_granted(
    struct lease_keep *keep, uint64_t serial, uint64_t epoch, uint64_t length_ns);

#endif
